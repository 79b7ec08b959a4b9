"""An open-loop HTTP load generator with Poisson arrivals, behind an emulated load balancer.

Usage: `python load.py --nodes 10.77.0.11 10.77.0.12 --rate 20 --seconds 30`

Like netsim's default load balancer, it uses the nodes in round-robin order and skips a node after
three failed TCP checks, two seconds apart. As a script, it prints a JSON list
with the Unix start time, the latency in seconds and the success of each request. A wrong path ends
it with exit code 1.
"""

from __future__ import annotations

import argparse
import asyncio
import itertools
import json
import math
import random
import re
import sys
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

HEALTHCHECK_INTERVAL_S, HEALTHCHECK_TIMEOUT_S, MAX_FAILED_CHECKS = 2.0, 1.0, 3
#: Redirects and client errors, except for those that overload causes.
WRONG_PATH_STATUS_PATTERN = re.compile(r"(?!408|429)[34]\d\d")
#: Traefik sends this body until it has found a service. It looks for services every 15 s.
NO_ROUTE_BODY, ROUTE_DISCOVERY_S = b"404 page not found\n", 30.0
Connection = tuple[asyncio.StreamReader, asyncio.StreamWriter]


@dataclass
class Request:
    """A request, with Unix times. `result` is a status code or an error, and empty while open."""

    start_s: float
    end_s: float = math.inf
    result: str = ""

    @property
    def has_failed(self) -> bool:
        """Whether the request has ended without status 200."""
        return self.result not in ("", "200")


class NodeBalancer:
    """Selects the nodes that accept connections on `check_port`, in round-robin order."""

    def __init__(self, addresses: Sequence[str], check_port: int) -> None:
        self.check_port = check_port
        self.failures = dict.fromkeys(addresses, 0)
        self._rotation = itertools.cycle(addresses)

    def select_node(self) -> str:
        """Return the address of the next healthy node, or of any node if none is healthy."""
        candidates = itertools.islice(self._rotation, len(self.failures))
        healthy = (node for node in candidates if self.failures[node] < MAX_FAILED_CHECKS)
        return next(healthy, None) or next(self._rotation)

    async def monitor_health(self) -> None:
        """Check all nodes until canceled."""
        await asyncio.gather(*map(self._monitor_node, self.failures))

    async def _monitor_node(self, address: str) -> None:
        await asyncio.sleep(random.uniform(0, HEALTHCHECK_INTERVAL_S))
        while True:
            start_s = time.monotonic()
            try:
                async with asyncio.timeout(HEALTHCHECK_TIMEOUT_S):
                    _, writer = await asyncio.open_connection(address, self.check_port)
                    writer.close()
                self.failures[address] = 0
            except OSError:
                self.failures[address] += 1
            await asyncio.sleep(start_s + HEALTHCHECK_INTERVAL_S - time.monotonic())


@dataclass
class Client:
    """Sends the requests of one workload.

    Attributes:
        nodes: Selects the node for each new connection.
        port: The published port.
        get_rate_per_s: Returns the request rate at a time (s) since the start.
        pool_size: The number of keep-alive connections, which are used in turn. With 0, each
            request opens a connection.
        timeout_s: The time limit of an attempt, including the wait for a connection.
        retries: How often a failed attempt is repeated, without a delay.
        path_count: The requests go to random paths from `/0` to this number minus one.
        rng: Draws the arrival times and the paths.
        requests: All requests so far, in the order of their start.
        path_error: Why the client gave up, if a path was rejected before any request succeeded.
    """

    nodes: NodeBalancer
    port: int
    get_rate_per_s: Callable[[float], float]
    pool_size: int = 0
    timeout_s: float = 10.0
    retries: int = 0
    path_count: int = 1
    rng: random.Random = field(default_factory=random.Random)
    requests: list[Request] = field(default_factory=list)
    path_error: str = ""

    async def run(self, duration_s: float = math.inf) -> None:
        """Send requests for this long or until a `path_error`, and wait until all have ended."""
        pool: asyncio.Queue[Connection | None] = asyncio.Queue()
        for _ in range(self.pool_size):
            pool.put_nowait(None)
        start_s = time.monotonic()
        due_s = 0.0
        async with asyncio.TaskGroup() as pending:
            while (due_s := due_s + self.rng.expovariate(self.get_rate_per_s(due_s))) < duration_s:
                await asyncio.sleep(start_s + due_s - time.monotonic())
                if self.path_error:
                    break
                pending.create_task(self._send(pool, self.rng.randrange(self.path_count)))

    async def _send(self, pool: asyncio.Queue[Connection | None], path: int) -> None:
        request = Request(time.time())
        self.requests.append(request)
        for _ in range(1 + self.retries):
            if (result := await self._attempt(pool, path)) == "200":
                break
        request.end_s = time.time()
        request.result = result

    async def _attempt(self, pool: asyncio.Queue[Connection | None], path: int) -> str:
        connection, has_slot, is_reusable = None, False, False
        try:
            async with asyncio.timeout(self.timeout_s):
                if self.pool_size:
                    connection = await pool.get()
                    has_slot = True
                if connection and (connection[0].at_eof() or connection[0].exception()):
                    connection[1].close()
                    connection = None
                if connection is None:
                    connection = await asyncio.open_connection(self.nodes.select_node(), self.port)
                result, body, is_reusable = await _get(connection, path, keep_alive=has_slot)
                self._check_path(path, result, body)
        except (OSError, EOFError) as error:
            result = type(error).__name__
        if connection and not is_reusable:
            connection[1].close()
        if has_slot:
            pool.put_nowait(connection if is_reusable else None)
        return result

    def _check_path(self, path: int, status: str, body: bytes) -> None:
        if not WRONG_PATH_STATUS_PATTERN.fullmatch(status):
            return
        if body == NO_ROUTE_BODY and time.time() - self.requests[0].start_s < ROUTE_DISCOVERY_S:
            return
        if not any(request.result == "200" for request in self.requests):
            self.path_error = (
                f"GET /{path} on port {self.port} returned status {status}: "
                'make the stack answer this path with 200 for the host "lab"'
            )


async def _get(connection: Connection, path: int, *, keep_alive: bool) -> tuple[str, bytes, bool]:
    """Send a request, and return the status code, the body and whether the connection is kept."""
    reader, writer = connection
    writer.write(f"GET /{path} HTTP/1.{keep_alive:d}\r\nHost: lab\r\n\r\n".encode())
    head = (await reader.readuntil(b"\r\n\r\n")).decode().lower()
    length = re.search(r"content-length: (\d+)", head)
    body = await (reader.readexactly(int(length[1])) if length else reader.read())
    return head[9:12], body, keep_alive and bool(length) and "connection: close" not in head


async def _generate_load(options: argparse.Namespace) -> Client:
    slope = ((options.last_rate or options.rate) - options.rate) / options.seconds
    client = Client(
        NodeBalancer(options.nodes, options.port),
        options.port,
        lambda elapsed_s: options.rate + slope * elapsed_s,
        path_count=options.articles,
        rng=random.Random(options.seed),
    )
    checks = asyncio.create_task(client.nodes.monitor_health())
    await client.run(options.seconds)
    checks.cancel()
    return client


def main() -> None:
    """Generate the load and print the outcomes."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--nodes", nargs="+", required=True)
    parser.add_argument("--port", type=int, default=8080)
    parser.add_argument("--rate", type=float, required=True)
    parser.add_argument("--last-rate", type=float, help="ramp up to this rate")
    parser.add_argument("--seconds", type=float, required=True)
    parser.add_argument("--articles", type=int, default=4000)
    parser.add_argument("--seed", type=int, default=1)
    client = asyncio.run(_generate_load(parser.parse_args()))
    if client.path_error:
        sys.exit(client.path_error)
    rows = [
        (round(x.start_s, 4), round(x.end_s - x.start_s, 5), not x.has_failed)
        for x in client.requests
    ]
    print(json.dumps(rows))


if __name__ == "__main__":
    main()
