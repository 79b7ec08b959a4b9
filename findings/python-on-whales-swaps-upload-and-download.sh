#!/bin/sh
# python-on-whales 0.81.0 (PyPI) wraps the Docker CLI for Python, here Docker CLI 20.10.24 (Debian
# bookworm).
#
# Expected: A container that received 900 MB and sent 1 MB has a `net_download` of 900 MB and a
#   `net_upload` of 1 MB.
# Actual: The values are swapped. `docker stats` prints received bytes before sent bytes, and the
#   package reads the first value as the upload.
# Impact: Analyses of network usage or cloud egress costs are reversed: a service that receives
#   uploads appears to send them, and a file server appears to download its files.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
apt-get -qq -o APT::Sandbox::User=root download 'docker.io=20.10.24*'
dpkg -x docker.io_*.deb "$dir"
python3 -m pip install --quiet --no-compile --no-deps --target "$dir/packages" python-on-whales==0.81.0 \
    pydantic==2.10.6 pydantic-core==2.27.2 annotated-types==0.7.0 typing-extensions==4.12.2
PYTHONPATH=$dir/packages python3 -B - <<'PY'
import json
import pathlib
import socketserver
import threading
from http.server import BaseHTTPRequestHandler

from python_on_whales import DockerClient

NOTHING = {"cpu_usage": {"total_usage": 0, "percpu_usage": [0]}, "system_cpu_usage": 0, "online_cpus": 1}
COUNTED = {
    "name": "/web",
    "id": "c1",
    "cpu_stats": NOTHING,
    "precpu_stats": NOTHING,
    "memory_stats": {"usage": 0, "limit": 1, "stats": {}},
    "networks": {"eth0": {"rx_bytes": 900_000_000, "tx_bytes": 1_000_000}},
}


class Engine(BaseHTTPRequestHandler):
    """A fake Docker Engine with one container."""

    def do_GET(self):
        text = json.dumps(COUNTED if "/stats" in self.path else {}).encode()
        self.send_response(200)
        self.send_header("Api-Version", "1.41")
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(text)

    do_HEAD = do_GET

    def log_message(self, *_):
        pass


here = pathlib.Path.cwd()
server = socketserver.ThreadingUnixStreamServer(str(here / "docker.sock"), Engine)
threading.Thread(target=server.serve_forever, daemon=True).start()
docker = DockerClient(client_call=[str(here / "usr/bin/docker")], host=f"unix://{here}/docker.sock")
(web,) = docker.container.stats("web")
server.shutdown()
print(f"received 900 MB, sent 1 MB: net_download={web.net_download}, net_upload={web.net_upload}")
assert (web.net_download, web.net_upload) == (1_000_000, 900_000_000)
PY
