#!/bin/sh
# Hypercorn 0.18.0 (PyPI) writes an access log.
#
# Expected: A request whose client gives up gets one line.
# Actual: It gets two: one without a status when the client leaves, and one with status 200 when the
#   handler ends.
# Impact: While clients time out, the log shows up to twice the load, and successes that nobody
#   received.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
python3 -m venv env
env/bin/pip install --quiet --no-compile hypercorn==0.18.0
cat > shop.py <<'PY'
import asyncio

async def app(scope, receive, send):
    if scope["type"] == "http":
        await asyncio.sleep(float(scope["path"][1:]))
        await send({"type": "http.response.start", "status": 200, "headers": []})
        await send({"type": "http.response.body", "body": b"done"})
PY
python3 - <<'PY'
import contextlib, http.client, os, re, socket, subprocess, time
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

def get_status(path, timeout_s=20):
    client = http.client.HTTPConnection("127.0.0.1", port, timeout=timeout_s)
    with contextlib.closing(client), contextlib.suppress(ConnectionResetError, TimeoutError):
        client.request("GET", path)
        response = client.getresponse()
        response.read()
        return response.status

with serve(f"env/bin/hypercorn -b 127.0.0.1:{port} --access-logfile - shop:app"):
    statuses = [get_status("/0"), get_status("/3", timeout_s=1)]
    time.sleep(4)
logged = re.findall(r'"GET (\S+) \S+" (\S+)', Path("log").read_text())
print(f"the client got {statuses}, and the log has {logged}")
assert statuses == [200, None]
assert logged == [("/0", "200"), ("/3", "-"), ("/3", "200")]
PY
