"""The packet star in idiomatic SimPy: a process per packet and a resource per transmitter."""

from __future__ import annotations

import json
import sys
import time
from collections.abc import Generator
from typing import Any

import simpy

PAYLOAD_BYTES, HEADER_BYTES, GAP_S, RATE_BPS, LATENCY_S = 1448, 42, 11.584e-6, 10e9, 5e-6
TRANSMISSION_TIME_S = (PAYLOAD_BYTES + HEADER_BYTES) * 8 / RATE_BPS


def send_packet(
    env: simpy.Environment, path: list[simpy.Resource], hop_count: list[int]
) -> Generator[Any, Any, None]:
    """Send one packet through the transmitters on its path."""
    for transmitter in path:
        with transmitter.request() as request:
            yield request
            yield env.timeout(TRANSMISSION_TIME_S)
        hop_count[0] += 1
        yield env.timeout(LATENCY_S)


def generate_packets(
    env: simpy.Environment, path: list[simpy.Resource], until_s: float, hop_count: list[int]
) -> Generator[Any, Any, None]:
    """Start a packet every `GAP_S` seconds."""
    while env.now < until_s:
        env.process(send_packet(env, path, hop_count))
        yield env.timeout(GAP_S)


def main(hosts: int, until_s: float) -> None:
    """Simulate the star and print the packet hops and the CPU time as JSON."""
    env = simpy.Environment()
    hop_count = [0]
    nics, ports = ([simpy.Resource(env) for _ in range(hosts)] for _ in range(2))
    for i in range(hosts):
        env.process(generate_packets(env, [nics[i], ports[(i + 1) % hosts]], until_s, hop_count))
    start_s = time.process_time()
    env.run(until_s * 2)
    print(json.dumps({"work": hop_count[0], "cpu_s": time.process_time() - start_s}))


if __name__ == "__main__":
    main(int(sys.argv[1]), float(sys.argv[2]))
