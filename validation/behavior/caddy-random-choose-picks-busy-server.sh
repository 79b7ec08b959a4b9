#!/bin/sh
# Caddy 2.11.2 (conda-forge) has the policy `random_choose 2`, which is documented to select two
# upstreams at random and to take the one with less load.
#
# Expected: Of two upstreams, one that holds a request gets no further one while the other is idle.
# Actual: If the busy upstream is listed second, it still gets half of the requests. If it is listed
#   first, it gets none. The second upstream overwrites the first candidate half of the time, instead
#   of taking the empty place.
# Impact: The policy does little against a slow server, depending on its position in the list.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
micromamba create -q -y -p "$dir/env" -c conda-forge caddy=2.11.2 >/dev/null
python3 - <<'PY'
import asyncio
import os
import socket
import subprocess
from pathlib import Path


async def count_requests_to_busy(position):
    arrivals, streams = asyncio.Queue(), []

    async def serve(reader, writer):
        await reader.readuntil(b"\r\n\r\n")
        streams.append(writer)
        is_busy = writer.get_extra_info("sockname")[1] == ports[position]
        if not is_busy:
            writer.write(b"HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")
        arrivals.put_nowait(is_busy)

    servers = [await asyncio.start_server(serve, "127.0.0.1", 0) for _ in range(2)]
    ports = [each.sockets[0].getsockname()[1] for each in servers]
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    Path("Caddyfile").write_text(
        f"{{\nadmin off\n}}\n:{port} {{\nbind 127.0.0.1\n"
        f"reverse_proxy 127.0.0.1:{ports[0]} 127.0.0.1:{ports[1]} {{\n"
        "lb_policy random_choose 2\n}\n}\n"
    )
    caddy = subprocess.Popen(["env/bin/caddy", "run"], env={"HOME": os.getcwd()}, stderr=subprocess.DEVNULL)
    try:
        await asyncio.sleep(3)
        count = 0
        for _ in range(200):
            reader, writer = await asyncio.open_connection("127.0.0.1", port)
            streams.append(writer)
            writer.write(b"GET / HTTP/1.1\r\nHost: app\r\n\r\n")
            if await arrivals.get():
                count += 1
            else:
                await reader.readuntil(b"\r\n\r\n")
        return count
    finally:
        caddy.kill()


first, second = (asyncio.run(count_requests_to_busy(position)) for position in (0, 1))
print(f"of 200 requests, the busy upstream got {first} when listed first, and {second} when second")
assert first <= 3 and 70 < second < 130
PY
