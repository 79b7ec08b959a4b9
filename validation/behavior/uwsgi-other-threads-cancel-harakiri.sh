#!/bin/sh
# uWSGI 2.0.31 (pyuwsgi on PyPI) ends a request that takes longer than --harakiri.
#
# Expected: With --harakiri 2, a request of 8 s is cut off, whatever else the server does.
# Actual: It is on an idle server. If another thread of the worker serves a single request in the
#   meantime, the slow one runs to its end.
# Impact: With --threads, the timeout works in a test, but not under load.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
python3 -m venv env
env/bin/pip install --quiet --no-compile pyuwsgi==2.0.31
cat > shop.py <<'PY'
import time

def app(environ, start_response):
    time.sleep(float(environ["PATH_INFO"][1:]))
    start_response("200 OK", [("Content-Length", "4")])
    return [b"done"]
PY
python3 - <<'PY'
import contextlib, http.client, os, socket, subprocess, threading, time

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

options = "--master --die-on-term --threads 4 --harakiri 2 --module shop:app"
with serve(f"env/bin/pyuwsgi --http-socket 127.0.0.1:{port} {options}"):
    threading.Timer(1, get_status, ["/0"]).start()
    with_other = get_status("/8")
    alone = get_status("/8")
print(f"status of the slow request: {alone} alone, {with_other} beside a fast one")
assert (alone, with_other) == (None, 200)
PY
