#!/bin/sh
# Granian 3.0.0 (PyPI) queues WSGI requests for its threads, and rejects those beyond
# --backpressure.
#
# Expected: The access log has a line for each response, with the time that the server took for it.
# Actual: Responses with status 503 are not logged, and the logged times leave out the wait in the
#   queue.
# Impact: The log of an overloaded server shows no errors, a normal latency and too little load.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
python3 -m venv env
env/bin/pip install --quiet --no-compile granian==3.0.0
cat > shop.py <<'PY'
import time

def app(environ, start_response):
    time.sleep(float(environ["PATH_INFO"][1:]))
    start_response("200 OK", [("Content-Length", "4")])
    return [b"done"]
PY
python3 - <<'PY'
import contextlib, http.client, os, re, socket, subprocess, time
from concurrent.futures import ThreadPoolExecutor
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

options = "--interface wsgi --blocking-threads 1 --backpressure 2 --access-log"
with serve(f"env/bin/granian --port {port} {options} shop:app"), ThreadPoolExecutor(6) as pool:
    start_s = time.monotonic()
    statuses = sorted(pool.map(get_status, ["/2"] * 6))
    slowest_s = time.monotonic() - start_s
logged = re.findall(r'HTTP/1.1" (\d+) (\d+)', Path("log").read_text())
print(f"the clients got {statuses} within {slowest_s:.1f} s; logged status and ms: {logged}")
assert 503 in statuses and slowest_s > 4
assert [status for status, _ in logged] == ["200"] * statuses.count(200)
assert all(int(time_ms) < 3000 for _, time_ms in logged)
PY
