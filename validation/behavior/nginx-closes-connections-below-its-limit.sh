#!/bin/sh
# nginx 1.31.1 (conda-forge) allows each worker the number of connections in worker_connections.
#
# Expected: With a limit of 512, 490 clients keep their connections until the keep-alive timeout.
# Actual: Once only a sixteenth of the limit is free, nginx closes idle connections, 32 at a time.
# Impact: Requests on kept connections can fail from 94% of the limit on.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
micromamba create -q -y -p "$dir/env" -c conda-forge nginx=1.31.1 >/dev/null
python3 - <<'PY'
import contextlib, http.client, os, socket, subprocess, time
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

Path("nginx.conf").write_text("""daemon off; master_process off; pid pid;
user daemon;  # The default group does not exist everywhere.
events { worker_connections 512; }
http { access_log off; server { listen 127.0.0.1:%d; return 204; } }
""" % port)

def try_request(client):
    with contextlib.suppress(ConnectionError):
        client.request("GET", "/")
        return client.getresponse().read() == b""
    return False

def count_closed(client_count):
    with serve(f"env/bin/nginx -e stderr -c {os.getcwd()}/nginx.conf"):
        clients = [http.client.HTTPConnection("127.0.0.1", port) for _ in range(client_count)]
        assert all(map(try_request, clients))
        closed = sum(not try_request(each) for each in clients)
    print(f"{client_count} clients: {closed} found their connection closed")
    return closed

assert count_closed(470) == 0
assert count_closed(490) >= 32
PY
