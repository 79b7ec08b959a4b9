#!/bin/sh
# docker 7.1.0 (PyPI) is the official Docker client for Python. This script replays real Docker
# Engine responses, which are the same from 20.10 to 29.
#
# Expected: `network.containers` lists the network's containers on this node.
# Actual: On a Swarm node it raises NotFound for every overlay network that has a service. Docker
#   Engine lists the network's load balancer under `Containers` with the ID `lb-NETWORK`
#   (`ingress-sbox` for ingress), but reports no such container when that ID is inspected. The
#   package inspects every ID, so even the real containers cannot be listed. They are available in
#   `network.attrs["Containers"]`.
# Impact: Code that lists the members of a network works on bridge networks, and on an overlay
#   network only until the first service is attached.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
python3 -m pip install --quiet --no-compile --no-deps --target "$dir" \
    docker==7.1.0 requests==2.32.3 urllib3==2.2.3 idna==3.10 certifi==2024.8.30 charset-normalizer==3.4.0
PYTHONPATH=$dir NO_PROXY=127.0.0.1 python3 -B - <<'PY'
import json
from http.server import BaseHTTPRequestHandler, HTTPServer
from threading import Thread

import docker

WEB = "1c89f0a0c36f"
ANSWERS = {  # Docker Engine responses, without the irrelevant fields.
    "/networks/back": {
        "Name": "back",
        "Id": "66x7qy31f1tx",
        "Driver": "overlay",
        "Containers": {
            WEB: {"Name": "shop_web.1.ow66p0afi011", "IPv4Address": "10.20.0.6/24"},
            "lb-back": {"Name": "back-endpoint", "IPv4Address": "10.20.0.4/24"},
        },
    },
    f"/containers/{WEB}/json": {"Id": WEB, "Name": "/shop_web.1.ow66p0afi011"},
}


class Engine(BaseHTTPRequestHandler):
    def do_GET(self):
        path = self.path.split("?")[0].removeprefix("/v1.41")
        answer = ANSWERS.get(path, {"message": f"No such container: {path.split('/')[2]}"})
        body = json.dumps(answer).encode()
        self.send_response(200 if path in ANSWERS else 404)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


server = HTTPServer(("127.0.0.1", 0), Engine)
Thread(target=server.serve_forever, daemon=True).start()
client = docker.DockerClient(f"tcp://127.0.0.1:{server.server_port}", version="1.41")
network = client.networks.get("back")
print("in the answer:", list(network.attrs["Containers"]))
assert client.containers.get(WEB).id == WEB
try:
    print("network.containers:", network.containers)
except docker.errors.NotFound as error:
    print("network.containers raises NotFound:", error.explanation)
    assert error.explanation == "No such container: lb-back"
else:
    raise SystemExit("The problem no longer reproduces: network.containers did not raise NotFound")
PY
