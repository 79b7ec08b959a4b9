#!/bin/sh
# Hypercorn 0.18.0 (PyPI) is an ASGI server.
#
# Expected: After SIGTERM, a request that needs two more seconds finishes within
#   --graceful-timeout 30, whatever the number of workers.
# Actual: It does with one worker. With two, the idle worker exits first, and the main process then
#   terminates the busy one. The connection is closed without a response, and the exit code is 0.
# Impact: Each rolling update of a service with several workers fails requests, however long the
#   grace periods are.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
python3 -m venv "$dir/venv"
"$dir/venv/bin/pip" install --quiet --no-compile hypercorn==0.18.0
cd "$dir"
cat > shop.py <<'PY'
import asyncio, os, pathlib

async def app(scope, receive, send):
    if scope["type"] == "lifespan":
        pathlib.Path(f"ready-{os.getppid()}-{os.getpid()}").touch()
        return
    await asyncio.sleep(3)
    await send({"type": "http.response.start", "status": 200, "headers": []})
    await send({"type": "http.response.body", "body": b"done"})
PY
venv/bin/python -B - <<'PY'
import glob, socket, subprocess, time

def stop_during_request(workers):
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    command = f"venv/bin/hypercorn -b 127.0.0.1:{port} -w {workers} --graceful-timeout 30 shop:app"
    server = subprocess.Popen(command.split(), stderr=subprocess.DEVNULL)
    try:
        while server.poll() is None and len(glob.glob(f"ready-{server.pid}-*")) < workers:
            time.sleep(0.1)
        time.sleep(1)
        with socket.create_connection(("127.0.0.1", port), timeout=20) as client:
            client.sendall(b"GET / HTTP/1.1\r\nHost: shop\r\nConnection: close\r\n\r\n")
            time.sleep(1)
            server.terminate()
            response = client.recv(12)
    finally:
        server.terminate()
    print(f"{workers} worker(s): response {response!r}, exit code {server.wait()}")
    return response, server.returncode

assert stop_during_request(1) == (b"HTTP/1.1 200", 0)
assert stop_during_request(2) == (b"", 0)
PY
