#!/bin/sh
# Caddy 2.11.2 (conda-forge) limits the wait for a backend's data with read_timeout.
#
# Expected: With a timeout of 5 s, a request that takes 3 s succeeds, and runs once.
# Actual: The timer starts when the pooled connection becomes idle. After a pause of 3 s, a GET runs
#   twice on the backend, and a POST gets status 504.
# Impact: At a low load, requests fail or are repeated although they are well within the timeout.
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

def get_status(path, method="GET"):
    client = http.client.HTTPConnection("127.0.0.1", port, timeout=20)
    with contextlib.closing(client), contextlib.suppress(ConnectionResetError, TimeoutError):
        client.request(method, path)
        response = client.getresponse()
        response.read()
        return response.status

class Backend(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        self.server.request_count += 1
        time.sleep(float(self.path.split("/")[-1]))
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\ndone")

    do_POST = do_GET

def start_backend():
    backend = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Backend)
    backend.request_count = 0
    backend.address = f"127.0.0.1:{backend.server_port}"
    backend.handle_error = lambda *_: None  # The proxy may have closed the connection.
    threading.Thread(target=backend.serve_forever, daemon=True).start()
    return backend

backend = start_backend()
Path("Caddyfile").write_text("""{
  admin off
}
:%d {
  bind 127.0.0.1
  reverse_proxy %s {
    transport http {
      read_timeout 5s
    }
  }
}""" % (port, backend.address))

def send_after_pause(method, pause_s):
    get_status("/0")
    time.sleep(pause_s)
    backend.request_count = 0
    status = get_status("/3", method)
    print(f"{method} after {pause_s} s: status {status}, ran {backend.request_count} time(s)")
    return status, backend.request_count

with serve("env/bin/caddy run"):
    assert send_after_pause("POST", 0) == (200, 1)
    assert send_after_pause("GET", 3) == (200, 2)
    assert send_after_pause("POST", 3) == (504, 1)
PY
