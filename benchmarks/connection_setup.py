"""Measures how fast the model opens connections through IPVS, conntrack and NAT.

Usage: `python -m benchmarks.connection_setup [--open 100000] [--count 2000000]`

Each connection allocates a client port, is balanced over 100 tasks, and gets conntrack entries in
three namespaces. The oldest connection is closed at the same time and stays in TIME_WAIT. A Python
dictionary with the same access pattern serves as a reference for the speed of the machine.
"""

from __future__ import annotations

import argparse
import resource
import time
from typing import Any

import numpy as np

from netsim.core.jit.compiled import entry_point
from netsim.network.linux.conntrack import steps, timers
from netsim.network.linux.conntrack.layout import conntrack_state_at
from netsim.network.linux.conntrack.table import FlowTable

FIRST_PORT, PORT_COUNT = 32768, 28232
TASK_COUNT = 100
CONNTRACK_MAX = 1 << 30
#: At one connection per millisecond, 120,000 closed connections are in TIME_WAIT.
GAP_PS = 10**9


@entry_point
def open_connections(
    table: Any,
    ring: Any,
    first_index: Any,
    count: Any,
    balancer: Any,
    namespaces: Any,
    gap_ps: Any,
    client_count: Any,
) -> Any:
    """Open `count` connections, one every `gap_ps`, and return how many failed.

    Each new connection replaces the oldest one in `ring`.
    """
    tables, failed = conntrack_state_at(table), 0
    for i in range(first_index, first_index + count):
        now_ps = i * gap_ps
        slot = i % len(ring)
        if ring[slot] >= 0:
            steps.end_connection(tables, ring[slot], now_ps, 0)
        row = steps.begin_connection(
            tables,
            i % client_count,
            balancer,
            i % client_count,
            balancer,
            FIRST_PORT,
            PORT_COUNT,
            now_ps,
        )
        ring[slot] = row
        if row < 0:
            failed += 1
        elif (
            steps.choose_destination(tables, row, now_ps) < 0
            or steps.create_conntrack_entries_for_syn(tables, row, namespaces, 1, now_ps) < 0
        ):
            failed += 1
            steps.end_connection(tables, row, now_ps, 0)
            ring[slot] = -1
        else:
            timers.establish_connection(tables, row, now_ps)
    return failed


def measure_connection_rate(
    open_count: int, count: int, client_count: int, gap_ps: int
) -> tuple[float, int, int]:
    """Return connections per second, the number of failures and the table size in bytes."""
    table = FlowTable(client_count)
    node = table.add_node()
    namespaces = table.get_or_store_namespace_id_list(
        [
            table.add_namespace(node, CONNTRACK_MAX, has_ipvs=has_ipvs)
            for has_ipvs in (False, True, False)
        ]
    )
    balancer = table.add_balancer(
        1,
        "rr",
        0,
        1,
        [(task, 1) for task in range(TASK_COUNT)],
        reuse_mode=0,
        drops_syn_with_reused_port=False,
        expire_nodest=True,
    )
    in_time_wait = min(count, int(120e12 / gap_ps))
    table.reserve_records(open_count + in_time_wait + 1024)
    ring = np.full(open_count, -1, np.int64)
    failed = int(
        open_connections(
            table.memory, ring, 0, open_count, balancer, namespaces, gap_ps, client_count
        )
    )
    start = time.perf_counter()
    failed += int(
        open_connections(
            table.memory, ring, open_count, count, balancer, namespaces, gap_ps, client_count
        )
    )
    return count / (time.perf_counter() - start), failed, table.memory.nbytes


def measure_dictionary_rate(open_count: int, count: int) -> float:
    """Return how many entries per second a dictionary inserts, looks up and deletes."""
    entries = {(i, i & 65535): i for i in range(open_count)}
    start = time.perf_counter()
    for i in range(open_count, open_count + count):
        del entries[i - open_count, (i - open_count) & 65535]
        entries[i, i & 65535] = i
        entries.get((i, i & 65535))
    return count / (time.perf_counter() - start)


def main() -> None:
    """Print the connection rate and the memory usage."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--open", type=int, default=100_000)
    parser.add_argument("--count", type=int, default=2_000_000)
    parser.add_argument("--clients", type=int, default=1000)
    options = parser.parse_args()
    measure_connection_rate(
        1000, 1000, options.clients, GAP_PS
    )  # The first call compiles the code.
    rate, failed, size_bytes = max(
        measure_connection_rate(options.open, options.count, options.clients, GAP_PS)
        for _ in range(3)
    )
    dictionary_rate = measure_dictionary_rate(options.open, min(options.count, 1_000_000))
    peak_mib = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 2**10
    print(f"{options.open:,} open connections: {rate / 1e6:.2f}M new per second, {failed} failed")
    print(f"{rate / dictionary_rate:.2f}x the rate of a Python dictionary")
    print(f"Tables: {size_bytes / 2**20:.0f} MiB, peak memory of the process: {peak_mib:.0f} MiB")


if __name__ == "__main__":
    main()
