#!/bin/sh
# podman 5.8.0 (PyPI) is the official Podman client for Python. It accepts the same arguments as the
# Docker client.
#
# Expected: `nano_cpus=1_500_000_000` limits a container to 1.5 CPUs, as the reference says.
#   Unsupported arguments (`tmpfs`, `blkio_weight`) are rejected with an error that names them.
# Actual: The argument is discarded, so the container can use every CPU of the host. Memory and
#   process limits in the same call are applied. `cpu_period` and `cpu_quota` work.
# Impact: After scripts are ported from Docker to Podman, one busy container can slow down all
#   others although the code sets a limit.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
python3 -m pip install --quiet --no-compile --no-deps --target "$dir/packages" \
    podman==5.8.0 requests==2.32.3 urllib3==2.2.3 idna==3.10 certifi==2024.8.30 charset-normalizer==3.4.0
PYTHONPATH=$dir/packages python3 -B - <<'PY'
import json
import pathlib
import socketserver
import threading
from http.server import BaseHTTPRequestHandler

from podman import PodmanClient

asked = []


class Engine(BaseHTTPRequestHandler):
    """A fake Podman service that records the body of each POST request."""

    def answer(self, status, body):
        text = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def do_POST(self):
        asked.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
        self.answer(201, {"Id": "c1", "Warnings": []})

    def do_GET(self):
        self.answer(200, {"Id": "c1"})

    def address_string(self):
        return "client"

    def log_message(self, *_):
        pass


socket = pathlib.Path.cwd() / "podman.sock"
server = socketserver.ThreadingUnixStreamServer(str(socket), Engine)
threading.Thread(target=server.serve_forever, daemon=True).start()
with PodmanClient(base_url=f"http+unix://{socket}") as client:
    client.containers.create("nginx:1.27", nano_cpus=1_500_000_000, mem_limit="512m", pids_limit=100)
    client.containers.create("nginx:1.27", cpu_period=100_000, cpu_quota=150_000)
    try:
        client.containers.create("nginx:1.27", tmpfs={"/run": "size=64m"})
    except TypeError as refused:
        print("tmpfs:", refused)
server.shutdown()
with_cpus, with_quota = (body["resource_limits"] for body in asked)
print("sent for nano_cpus:", with_cpus)
assert with_cpus["memory"]["limit"] == 512 * 2**20 and with_cpus["pids"]["limit"] == 100
assert "cpu" not in with_cpus and "1500000000" not in json.dumps(asked[0])
assert with_quota["cpu"]["quota"] == 150_000
PY
