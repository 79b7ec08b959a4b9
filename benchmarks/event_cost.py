"""Measures the CPU time per simulation event in a small and a large swarm, excluding setup.

Usage: `python -m benchmarks.event_cost [--containers 20000]`

The swarms take turns in one process, because the speed of a shared machine varies from second to
second. The large swarm is measured with and without prefetching.
"""

from __future__ import annotations

import argparse
import time
from statistics import median

from rich.console import Console
from rich.progress import track
from rich.table import Table

from benchmarks.generated_scenarios import generate_two_tier
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.dataplane.setup.topology import Topology
from netsim.simulation.dataplane.tables import NEVER

SMALL_CONTAINER_COUNT = 200
ROUND_COUNT = 15
#: Simulated time multiplied by the number of containers. A round has about 500,000 events.
ROUND_CONTAINER_SECONDS = 400
WARMUP_CONTAINER_SECONDS = 16_000


def create_warm_data_plane(container_count: int) -> DataPlane:
    """Return a data plane that has run long enough to fill its connection pools."""
    container_seconds = WARMUP_CONTAINER_SECONDS + 3 * ROUND_COUNT * ROUND_CONTAINER_SECONDS
    scenario = loads(generate_two_tier(container_count, container_seconds / container_count))
    plane = DataPlane(Topology(scenario, build_model(scenario), 1, 0))
    plane.advance(WARMUP_CONTAINER_SECONDS * 10**12 // container_count)
    return plane


def measure_event_ns(plane: DataPlane, *, prefetch: bool = True) -> float:
    """Simulate one round and return the CPU time per event."""
    run = plane.memory.run
    run.prefetch.until_ps = -NEVER if prefetch and run.units.prefetch else NEVER
    start_events = run.handled_resource_event_count
    start_s = time.process_time()
    plane.advance(
        plane.now_ps + ROUND_CONTAINER_SECONDS * 10**12 // len(plane.topology.model.tasks)
    )
    return (
        1e9
        * (time.process_time() - start_s)
        / (plane.memory.run.handled_resource_event_count - start_events)
    )


def main() -> None:
    """Print the median time per event and its ratio to the small swarm."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--containers", type=int, default=20_000, help="size of the large swarm")
    container_count = parser.parse_args().containers
    small = create_warm_data_plane(SMALL_CONTAINER_COUNT)
    large = create_warm_data_plane(container_count)
    rounds = [
        (measure_event_ns(small), measure_event_ns(large), measure_event_ns(large, prefetch=False))
        for _ in track(range(ROUND_COUNT), "Measuring", console=Console(stderr=True))
    ]
    table = Table("Containers", "Time per event (ns)", "Ratio")
    labels = f"{SMALL_CONTAINER_COUNT}", f"{container_count:,}", f"{container_count:,}, no prefetch"
    for index, label in enumerate(labels):
        table.add_row(
            label,
            f"{median(times_ns[index] for times_ns in rounds):.0f}",
            f"{median(times_ns[index] / times_ns[0] for times_ns in rounds):.2f}",
        )
    Console().print(table)


if __name__ == "__main__":
    main()
