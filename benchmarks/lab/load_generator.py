"""An open-loop HTTP load generator with Poisson arrivals and a new connection per request.

Usage: `python load_generator.py --nodes 10.77.0.11 10.77.0.12 --rate 20 --seconds 30`

Like a load balancer, it uses the nodes in round-robin order and skips a node after three failed
health checks, two seconds apart. It prints a JSON list with the Unix start time, the latency in
seconds and the success of each request.
"""

from __future__ import annotations

import argparse
import asyncio
import json
import random
import time

HEALTHCHECK_INTERVAL_S, HEALTHCHECK_TIMEOUT_S, MAX_FAILED_CHECKS = 2.0, 1.0, 3
REQUEST_TIMEOUT_S = 10.0


class NodeBalancer:
    """Selects healthy nodes in round-robin order."""

    def __init__(self, addresses: list[str], port: int) -> None:
        self.addresses, self.port = addresses, port
        self.failures = dict.fromkeys(addresses, 0)
        self.request_count = 0

    def select_node(self) -> str:
        """Return the address of the next healthy node, or of any node if none is healthy."""
        alive = [
            address for address in self.addresses if self.failures[address] < MAX_FAILED_CHECKS
        ] or self.addresses
        self.request_count += 1
        return alive[self.request_count % len(alive)]

    async def monitor_health(self, address: str) -> None:
        """Run TCP health checks against one node until canceled."""
        while True:
            start_s = time.monotonic()
            try:
                async with asyncio.timeout(HEALTHCHECK_TIMEOUT_S):
                    _, writer = await asyncio.open_connection(address, self.port)
                    writer.close()
                self.failures[address] = 0
            except OSError:
                self.failures[address] += 1
            await asyncio.sleep(start_s + HEALTHCHECK_INTERVAL_S - time.monotonic())


async def send_request(
    nodes: NodeBalancer, article_id: int, outcomes: list[tuple[float, float, bool]]
) -> None:
    """Request one article and append the outcome to `outcomes`."""
    start_s, succeeded = time.time(), False
    try:
        async with asyncio.timeout(REQUEST_TIMEOUT_S):
            reader, writer = await asyncio.open_connection(nodes.select_node(), nodes.port)
            writer.write(f"GET /{article_id} HTTP/1.0\r\n\r\n".encode())
            response = await reader.read(-1)
            writer.close()
            succeeded = b" 200 " in response[:20]
    except OSError:
        pass
    outcomes.append((round(start_s, 4), round(time.time() - start_s, 5), succeeded))


async def generate_load(options: argparse.Namespace) -> list[tuple[float, float, bool]]:
    """Send requests for the configured duration and return their outcomes by start time."""
    nodes, rng = NodeBalancer(options.nodes, options.port), random.Random(options.seed)
    outcomes: list[tuple[float, float, bool]] = []
    checks = [asyncio.create_task(nodes.monitor_health(item)) for item in options.nodes]
    pending, start_s, offset_s = set(), time.monotonic(), 0.0
    rate_slope = ((options.last_rate or options.rate) - options.rate) / options.seconds
    while (
        offset_s := offset_s + rng.expovariate(options.rate + rate_slope * offset_s)
    ) < options.seconds:
        await asyncio.sleep(start_s + offset_s - time.monotonic())
        task = asyncio.create_task(send_request(nodes, rng.randrange(options.articles), outcomes))
        pending.add(task)
        task.add_done_callback(pending.discard)
    if pending:
        await asyncio.wait(pending)
    for item in checks:
        item.cancel()
    return sorted(outcomes)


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
    print(json.dumps(asyncio.run(generate_load(parser.parse_args()))))


if __name__ == "__main__":
    main()
