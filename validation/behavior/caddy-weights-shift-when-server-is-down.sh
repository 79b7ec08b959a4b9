#!/bin/sh
# Caddy 2.11.2 (conda-forge) has the balancing policy weighted_round_robin.
#
# Expected: With the weights 5, 1 and 4 and the first server down, the other two share the requests
#   1 to 4.
# Actual: They share them 9 to 1: the server with the lowest weight gets nearly everything.
# Impact: The failure of one server overloads the smallest one, or sends most users to a canary.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
micromamba create -q -y -p "$dir/env" -c conda-forge caddy=2.11.2 >/dev/null
python3 - <<'PY'
import contextlib, http.client, http.server, os, socket, subprocess, threading, time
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
        self.server.request_count += 1
        time.sleep(float(self.path.split("/")[-1]))
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\ndone")

def start_backend():
    backend = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Backend)
    backend.request_count = 0
    backend.address = f"127.0.0.1:{backend.server_port}"
    backend.handle_error = lambda *_: None  # The proxy may have closed the connection.
    threading.Thread(target=backend.serve_forever, daemon=True).start()
    return backend

backends = [start_backend() for _ in range(3)]
Path("Caddyfile").write_text("""{
  admin off
}
:%d {
  bind 127.0.0.1
  reverse_proxy %s {
    lb_policy weighted_round_robin 5 1 4
    fail_duration 10m
    transport http {
      keepalive off
    }
  }
}""" % (port, " ".join(each.address for each in backends)))

def count_requests():
    for each in backends:
        each.request_count = 0
    for _ in range(100):
        get_status("/0")
    return [each.request_count for each in backends]

with serve("env/bin/caddy run"):
    before = count_requests()
    backends[0].shutdown()
    backends[0].server_close()
    count_requests()  # Caddy notices the failure.
    after = count_requests()
print(f"requests per server: {before} with all up, {after} with the first down")
assert (before, after) == ([50, 10, 40], [0, 90, 10])
PY
