#!/bin/sh
# Hypercorn 0.18.0 (PyPI) stops when its worker cannot load the application.
#
# Expected: If the import raises an error, the exit code is not 0.
# Actual: With the default of one worker, it prints the traceback and exits with code 0. The main
#   process reads the worker's code, and then overwrites it. With --workers 0, which starts no child
#   process, the code is 1.
# Impact: The restart condition on-failure does not replace a task that started before its database.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
python3 -m venv env
env/bin/pip install --quiet --no-compile hypercorn==0.18.0
cat > shop.py <<'PY'
raise ConnectionError("the database is not ready")
PY
python3 - <<'PY'
import subprocess

def start(options):
    command = f"env/bin/hypercorn --bind 127.0.0.1:0 {options} shop:app"
    server = subprocess.run(command.split(), capture_output=True, text=True, timeout=60)
    assert "ConnectionError: the database is not ready" in server.stderr, server.stderr
    print(f"{options or 'default options'}: exit code {server.returncode}")
    return server.returncode

assert start("--workers 0") == 1
assert start("") == 0
PY
