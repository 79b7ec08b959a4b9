#!/bin/sh
# wrk 4.1.0 (Debian bookworm) is an HTTP load generator. `-t 4 -c 10` requests 4 threads and 10 open
# connections.
#
# Expected: The server sees 10 concurrent connections, as the header of wrk's report says.
# Actual: Each thread opens 10 / 4 connections, rounded down. That makes 8, although the header says
#   "4 threads and 10 connections". `-t 8 -c 50` opens 48.
# Impact: A fifth of the load is missing in this example, which distorts calculations with Little's
#   law and comparisons with tools that open all connections.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
apt-get -qq -o APT::Sandbox::User=root download wrk=4.1.0-3+b2 libluajit-5.1-2
for package in *.deb; do dpkg -x "$package" "$dir"; done
LD_LIBRARY_PATH="$dir/usr/lib/x86_64-linux-gnu" python3 -B - <<'PY'
import asyncio

asking = set()


class Server(asyncio.Protocol):
    """Responds immediately. Only connections with a request count, since wrk probes first."""

    def connection_made(self, transport):
        self.transport = transport

    def data_received(self, data):
        asking.add(self)
        self.transport.write(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")


async def main():
    server = await asyncio.get_running_loop().create_server(Server, "127.0.0.1", 0)
    port = server.sockets[0].getsockname()[1]
    for threads, connections, seen in ((4, 10, 8), (8, 50, 48), (2, 10, 10)):
        asking.clear()
        command = f"usr/bin/wrk -t {threads} -c {connections} -d 2s http://127.0.0.1:{port}/"
        wrk = await asyncio.create_subprocess_exec(*command.split(), stdout=asyncio.subprocess.PIPE)
        reported = (await wrk.communicate())[0].decode()
        print(f"{reported.splitlines()[1].strip()}; the server saw {len(asking)}")
        assert f"{threads} threads and {connections} connections" in reported
        assert len(asking) == seen


asyncio.run(main())
PY
