#!/bin/sh
# uvicorn 0.58.0 (PyPI) describes --limit-concurrency as the most connections or tasks that it
# allows.
#
# Expected: With a limit of 1, it serves one request at a time.
# Actual: It answers every request with status 503, because the request's own connection already
#   reaches the limit. A limit of 2 serves it.
# Impact: A limit that equals the size of the caller's pool rejects all requests once that pool is
#   open.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
python3 -m venv env
env/bin/pip install --quiet --no-compile uvicorn==0.58.0
cat > shop.py <<'PY'
import asyncio

async def app(scope, receive, send):
    if scope["type"] == "http":
        await asyncio.sleep(float(scope["path"][1:]))
        await send({"type": "http.response.start", "status": 200, "headers": []})
        await send({"type": "http.response.body", "body": b"done"})
PY
python3 - <<'PY'
import contextlib, http.client, os, socket, subprocess, time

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

def send_one_request(limit):
    with serve(f"env/bin/uvicorn --port {port} --limit-concurrency {limit} shop:app"):
        status = get_status("/0")
    print(f"limit {limit}: the only request gets status {status}")
    return status

assert send_one_request(2) == 200
assert send_one_request(1) == 503
PY
