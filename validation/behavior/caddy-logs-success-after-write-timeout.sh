#!/bin/sh
# Caddy 2.11.2 (conda-forge) limits the time for a response with the server's write timeout.
#
# Expected: If the timeout keeps a response from being sent, the log shows a failure.
# Actual: The client gets no response. The access log has status 200 and the full size, and no error
#   is logged.
# Impact: An error rate from the log is 0% while every slow request fails.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
micromamba create -q -y -p "$dir/env" -c conda-forge caddy=2.11.2 >/dev/null
python3 - <<'PY'
import contextlib, http.client, http.server, json, os, socket, subprocess, threading, time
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

Path("Caddyfile").write_text("""{
  admin off
  servers {
    timeouts {
      write 2s
    }
  }
}
:%d {
  bind 127.0.0.1
  log
  reverse_proxy %s
}""" % (port, start_backend().address))
with serve("env/bin/caddy run"):
    statuses = [get_status("/0"), get_status("/3")]
records = [json.loads(line) for line in Path("log").read_text().splitlines()]
logged = [(each["level"], each["status"], each["size"]) for each in records if "request" in each]
print(f"the client got {statuses}, and the log has {logged}")
assert statuses == [200, None] and logged == [("info", 200, 4)] * 2
assert all(each["level"] != "error" for each in records)
PY
