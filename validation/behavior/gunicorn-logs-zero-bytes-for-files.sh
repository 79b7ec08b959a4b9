#!/bin/sh
# gunicorn 27.0.1 (PyPI) logs the length of each response.
#
# Expected: A file of 5,000 bytes is logged with that length.
# Actual: It is logged with 0 if the application returns it through wsgi.file_wrapper. With
#   --no-sendfile, the length is right.
# Impact: A bandwidth that is computed from the log leaves out the downloads.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
python3 -m venv env
env/bin/pip install --quiet --no-compile gunicorn==27.0.1
head -c 5000 /dev/zero > download
cat > shop.py <<'PY'
def app(environ, start_response):
    start_response("200 OK", [("Content-Length", "5000")])
    return environ["wsgi.file_wrapper"](open("download", "rb"))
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

def download(option):
    with serve(f"env/bin/gunicorn -b 127.0.0.1:{port} --access-logfile - {option} shop:app"):
        client = http.client.HTTPConnection("127.0.0.1", port, timeout=20)
        client.request("GET", "/")
        received = len(client.getresponse().read())
        client.close()
    logged = int(re.search(r'" 200 (\d+)', Path("log").read_text())[1])
    print(f"{option or 'default'}: received {received} bytes, logged {logged}")
    return received, logged

assert download("--no-sendfile") == (5000, 5000)
assert download("") == (5000, 0)
PY
