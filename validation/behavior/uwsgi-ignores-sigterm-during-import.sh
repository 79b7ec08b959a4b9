#!/bin/sh
# uWSGI 2.0.31 (pyuwsgi on PyPI) shuts down on SIGTERM if it has the option --die-on-term.
#
# Expected: After a SIGTERM during the import of the application, it exits at once or when the
#   import is done.
# Actual: The signal is lost. uWSGI starts its worker, and answers with status 200 five seconds after
#   the import. A second SIGTERM ends it.
# Impact: A task that is stopped while it starts uses its whole stop_grace_period, and is then killed.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
python3 -m venv env
env/bin/pip install --quiet --no-compile pyuwsgi==2.0.31
cat > shop.py <<'PY'
import pathlib, time

pathlib.Path("importing").touch()
while not pathlib.Path("signaled").exists():
    time.sleep(0.1)

def app(environ, start_response):
    start_response("200 OK", [("Content-Length", "4")])
    return [b"done"]
PY
python3 - <<'PY'
import http.client, os, pathlib, socket, subprocess, time

with socket.create_server(("127.0.0.1", 0)) as free:
    port = free.getsockname()[1]
command = f"env/bin/pyuwsgi --http-socket 127.0.0.1:{port} --master --die-on-term --module shop:app"
server = subprocess.Popen(command.split(), stderr=subprocess.DEVNULL, env={"HOME": os.getcwd()})
try:
    while server.poll() is None and not os.path.exists("importing"):
        time.sleep(0.1)
    server.terminate()
    pathlib.Path("signaled").touch()
    time.sleep(5)
    assert server.poll() is None
    client = http.client.HTTPConnection("127.0.0.1", port, timeout=20)
    client.request("GET", "/")
    status = client.getresponse().status
    print(f"after SIGTERM during the import: status {status}")
    assert status == 200
finally:
    server.terminate()
print(f"after a second SIGTERM: exit code {server.wait(20)}")
PY
