#!/bin/sh
# uvicorn 0.59.0 (PyPI) ends a process after --limit-max-requests requests, which bounds the effect
# of a memory leak.
#
# Expected: With a limit of 5, the process ends after the application has handled 5 requests.
# Actual: It does if the clients wait for their responses. A request whose client has timed out is
#   not counted, although the application runs it to its end: the process is still up after 15.
# Impact: Workers are replaced less often, or not at all, while the service is too slow for its
#   clients.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
python3 -m venv env
env/bin/pip install --quiet --no-compile uvicorn==0.59.0
cat > shop.py <<'PY'
import asyncio

async def app(scope, receive, send):
    await asyncio.sleep(0.5)
    await send({"type": "http.response.start", "status": 200, "headers": []})
    await send({"type": "http.response.body", "body": b"done"})
    print("handled", flush=True)
PY
python3 - <<'PY'
import contextlib, http.client, socket, subprocess, time

def send_requests(timeout):
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    command = f"env/bin/uvicorn --port {port} --lifespan off --limit-max-requests 5 shop:app"
    server = subprocess.Popen(command.split(), stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    try:
        for _ in range(300):
            with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)):
                break
            time.sleep(0.1)
        for _ in range(15):
            client = http.client.HTTPConnection("127.0.0.1", port, timeout=timeout)
            with contextlib.closing(client), contextlib.suppress(OSError):
                client.request("GET", "/")
                client.getresponse().read()
            time.sleep(0.5)
        time.sleep(2)
        is_running = server.poll() is None
    finally:
        server.terminate()
    handled = server.communicate()[0].count(b"handled")
    print(f"client timeout {timeout} s: {handled} requests handled, still running: {is_running}")
    return handled, is_running

assert send_requests(20) == (5, False)
assert send_requests(0.1) == (15, True)
PY
