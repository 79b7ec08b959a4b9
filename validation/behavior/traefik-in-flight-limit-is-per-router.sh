#!/bin/sh
# Traefik 3.7.1 (conda-forge) limits concurrent requests with the middleware inFlightReq, by default
# for each requested host.
#
# Expected: One middleware with an amount of 2 lets two requests for a host run at once.
# Actual: Each router that names the middleware counts for itself, so two routers let four run.
# Impact: A service with several routers, as for HTTP and HTTPS, gets a multiple of the concurrency
#   that it was sized for.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
micromamba create -q -y -p "$dir/env" -c conda-forge traefik=3.7.1 >/dev/null
python3 - <<'PY'
import contextlib, http.client, http.server, os, socket, subprocess, threading, time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

with socket.create_server(("127.0.0.1", 0)) as free:
    port = free.getsockname()[1]

@contextlib.contextmanager
def serve(command):
    with open("log", "w") as log:
        server = subprocess.Popen(command.split(), stdout=log, stderr=log, env={"HOME": os.getcwd()})
    try:
        for _ in range(300):
            with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)):
                break
            time.sleep(0.1)
        time.sleep(3)
        yield
    finally:
        server.terminate()
        server.wait()

def get_status(path):
    client = http.client.HTTPConnection("127.0.0.1", port, timeout=20)
    with contextlib.closing(client), contextlib.suppress(ConnectionResetError, TimeoutError):
        client.request("GET", path)
        response = client.getresponse()
        response.read()
        return response.status

class Backend(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        time.sleep(float(self.path.split("/")[-1]))
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\ndone")

def start_backend():
    backend = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Backend)
    backend.address = f"127.0.0.1:{backend.server_port}"
    backend.handle_error = lambda *_: None  # The proxy may have closed the connection.
    threading.Thread(target=backend.serve_forever, daemon=True).start()
    return backend

Path("routes.yml").write_text("""http:
  routers:
    a: {rule: PathPrefix(`/a`), service: shop, middlewares: [limit]}
    b: {rule: PathPrefix(`/b`), service: shop, middlewares: [limit]}
  middlewares: {limit: {inFlightReq: {amount: 2}}}
  services: {shop: {loadBalancer: {servers: [{url: "http://%s"}]}}}
""" % start_backend().address)
with serve(f"env/bin/traefik --entrypoints.web.address=127.0.0.1:{port} --providers.file.filename=routes.yml"):
    with ThreadPoolExecutor(6) as pool:
        one = list(pool.map(get_status, ["/a/3"] * 6)).count(200)
        time.sleep(1)
        two = list(pool.map(get_status, ["/a/3", "/b/3"] * 3)).count(200)
print(f"of 6 requests at once, {one} ran through one router, and {two} through two")
assert (one, two) == (2, 4)
PY
