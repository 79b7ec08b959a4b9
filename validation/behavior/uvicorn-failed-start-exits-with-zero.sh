#!/bin/sh
# uvicorn 0.59.0 (PyPI) stops when the application reports that its startup has failed.
#
# Expected: The exit code shows the failure, whatever the number of workers.
# Actual: It is 3 with one worker. With two, the parent logs that a child failed to start, stops,
#   and exits with code 0.
# Impact: The restart condition on-failure does not replace a task that started before its database.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
python3 -m venv env
env/bin/pip install --quiet --no-compile uvicorn==0.59.0
cat > shop.py <<'PY'
async def app(scope, receive, send):
    await receive()
    await send({"type": "lifespan.startup.failed", "message": "the database is not ready"})
PY
python3 - <<'PY'
import subprocess

def start(workers):
    command = f"env/bin/uvicorn --port 0 --workers {workers} shop:app"
    server = subprocess.run(command.split(), capture_output=True, text=True, timeout=60)
    assert "the database is not ready" in server.stderr, server.stderr
    print(f"{workers} worker(s): exit code {server.returncode}")
    return server.returncode

assert start(1) == 3
assert start(2) == 0
PY
