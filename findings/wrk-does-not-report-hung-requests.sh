#!/bin/sh
# wrk 4.1.0 (Debian bookworm) is an HTTP load generator. `--timeout` sets how long it waits for a
# response.
#
# Expected: A request without a response within the timeout counts as a timeout under
#   "Socket errors", and wrk sends the next request.
# Actual: Only late responses are counted, at the time they arrive. If a server accepts a request
#   and never responds, wrk records neither an error nor a slow request, and the connection waits
#   until the test ends.
# Impact: If a node is powered off under load and a quarter of the connections hang, wrk reports no
#   errors.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
apt-get -qq -o APT::Sandbox::User=root download wrk=4.1.0-3+b2 libluajit-5.1-2
for package in *.deb; do dpkg -x "$package" "$dir"; done
LD_LIBRARY_PATH="$dir/usr/lib/x86_64-linux-gnu" python3 -B - <<'PY'
import asyncio
import re

asked = {"answered": 0, "never answered": 0}
connections = []


class Server(asyncio.Protocol):
    """Hangs on every fourth connection and responds on the others."""

    def connection_made(self, transport):
        connections.append(self)
        self.transport, self.hangs = transport, len(connections) % 4 == 0

    def data_received(self, data):
        asked["never answered" if self.hangs else "answered"] += 1
        if not self.hangs:
            self.transport.write(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")


async def main():
    server = await asyncio.get_running_loop().create_server(Server, "127.0.0.1", 0)
    port = server.sockets[0].getsockname()[1]
    command = f"usr/bin/wrk --threads 1 --connections 8 --duration 6s --timeout 1s http://127.0.0.1:{port}/"
    wrk = await asyncio.create_subprocess_exec(*command.split(), stdout=asyncio.subprocess.PIPE)
    reported = (await wrk.communicate())[0].decode()
    print(f"{reported}The servers: {len(connections)} connections, {asked}")
    assert asked["never answered"] == 2
    assert int(re.search(r"(\d+) requests in", reported)[1]) > 100
    assert "Socket errors" not in reported and "timeout" not in reported


asyncio.run(main())
PY
