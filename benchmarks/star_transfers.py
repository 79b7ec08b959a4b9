"""Generates random bulk transfers on a star network, for the flow engine and for SimGrid.

Usage: `python -m benchmarks.star_transfers HOSTS TRANSFERS FILE`
"""

from __future__ import annotations

import sys
from pathlib import Path

import numpy as np

from netsim.simulation.flow.fluid import Transfers

LINK_BYTES_PER_S = 1.25e9
LINK_UTILIZATION = 0.6


def generate_transfers(host_count: int, count: int, seed: int = 1) -> Transfers:
    """Return transfers that start within about one second and use 60% of the link capacity.

    Resource `2 * host` is the outbound link of a host, and `2 * host + 1` is its inbound link.
    """
    rng = np.random.default_rng(seed)
    starts = np.cumsum(rng.exponential(1 / count, count))
    source = rng.integers(0, host_count, count)
    target = (source + rng.integers(1, host_count, count)) % host_count
    sizes = (
        np.floor(rng.exponential(LINK_BYTES_PER_S * host_count * LINK_UTILIZATION / count, count))
        + 1
    )
    paths = np.stack([2 * source, 2 * target + 1], 1).ravel()
    return Transfers(
        starts,
        sizes,
        np.arange(0, 2 * count + 1, 2),
        paths,
        np.ones(2 * count),
        np.full(count, np.inf),
    )


def write_simgrid_input(host_count: int, transfers: Transfers, path: Path) -> None:
    """Write the input file of `peers/simgrid_star.cpp`."""
    lines = [f"{host_count} {len(transfers.start_times_s)}"]
    for start, size, source_link, target_link in zip(
        transfers.start_times_s,
        transfers.sizes_bytes,
        transfers.path_resources[::2],
        transfers.path_resources[1::2],
        strict=True,
    ):
        lines.append(f"{float(start)!r} {source_link // 2} {target_link // 2} {size:.0f}")
    path.write_text("\n".join(lines) + "\n")


if __name__ == "__main__":
    write_simgrid_input(
        int(sys.argv[1]), generate_transfers(int(sys.argv[1]), int(sys.argv[2])), Path(sys.argv[3])
    )
