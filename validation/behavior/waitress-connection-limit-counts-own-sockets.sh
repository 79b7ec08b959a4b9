#!/bin/sh
# waitress 3.0.2 (PyPI) stops accepting connections at --connection-limit.
#
# Expected: With 8 threads and a limit of 8, eight requests run at once.
# Actual: Six do, because the listening socket and an internal pipe count as connections. Eight need
#   a limit of 10.
# Impact: A limit that equals the number of threads leaves two of them unused, while requests wait.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
python3 -m venv env
env/bin/pip install --quiet --no-compile waitress==3.0.2
cat > shop.py <<'PY'
import time

def app(environ, start_response):
    time.sleep(float(environ["PATH_INFO"][1:]))
    start_response("200 OK", [("Content-Length", "4")])
    return [b"done"]
PY
python3 - <<'PY'
import contextlib, http.client, os, socket, subprocess, time
from concurrent.futures import ThreadPoolExecutor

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

def measure_latency_s(path):
    start_s = time.monotonic()
    assert get_status(path) == 200
    return time.monotonic() - start_s

def count_concurrent(limit):
    options = f"--listen 127.0.0.1:{port} --threads 8 --connection-limit {limit}"
    with serve(f"env/bin/waitress-serve {options} shop:app"), ThreadPoolExecutor(8) as pool:
        count = sum(each < 5 for each in pool.map(measure_latency_s, ["/3"] * 8))
    print(f"limit {limit}: {count} of 8 requests ran at once")
    return count

assert count_concurrent(8) == 6
assert count_concurrent(10) == 8
PY
