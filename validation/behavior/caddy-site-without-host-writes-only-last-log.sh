#!/bin/sh
# Caddy 2.11.2 (conda-forge) accepts several `log` directives in one site, for example to write the
# access log to two files or in two formats.
#
# Expected: Each log gets each request, whether or not the site's address has a host name.
# Actual: With the address `:PORT`, which is usual in containers, only the last log gets requests.
#   The other file stays empty, and Caddy prints no warning about it. With a host, both get them.
# Impact: Adding a second access log silently ends the first, so its readers see no traffic.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
micromamba create -q -y -p "$dir/env" -c conda-forge caddy=2.11.2 >/dev/null
python3 - <<'PY'
import http.client
import os
import socket
import subprocess
import time
from pathlib import Path


def count_logged_requests(host):
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    files = [Path(f"{name}-{host}.log") for name in ("first", "second")]
    logs = "".join(f"log {{\noutput file {file}\n}}\n" for file in files)
    Path("Caddyfile").write_text(
        f"{{\nadmin off\n}}\nhttp://{host}:{port} {{\nbind 127.0.0.1\nrespond ok\n{logs}}}\n"
    )
    caddy = subprocess.Popen(["env/bin/caddy", "run"], env={"HOME": os.getcwd()}, stderr=subprocess.DEVNULL)
    try:
        time.sleep(3)
        client = http.client.HTTPConnection("127.0.0.1", port)
        for _ in range(5):
            client.request("GET", "/")
            client.getresponse().read()
    finally:
        caddy.terminate()
        caddy.wait()
    return [len(file.read_text().splitlines()) for file in files]


with_host, without_host = count_logged_requests("127.0.0.1"), count_logged_requests("")
print(f"of 5 requests, the two logs got {with_host} with a host, and {without_host} without")
assert with_host == [5, 5] and without_host == [0, 5]
PY
