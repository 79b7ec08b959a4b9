"""What one more visit costs in a small swarm and in a large one, set-up apart: ``python benchmarks/visits.py [--containers 20000]``.

Both run in one process, in turn, since a machine's speed changes from second to second; the medians count. The large one runs with and without its rows being
fetched ahead (`netsim.simulation.dataplane.handlers.prefetch`).
"""

from __future__ import annotations

import argparse
import time
from statistics import median

from rich.console import Console
from rich.progress import track
from rich.table import Table
from scale import scenario

from netsim.analysis.loading import loads
from netsim.network.build import build_model
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.dataplane.setup.world import World
from netsim.simulation.dataplane.tables import NEVER

SMALL, TURNS = 200, 15
#: Seconds times containers: of a turn, which is half a million visits, and of the time in which connections are opened before.
TURN, SETTLING = 400, 16_000


def settled(containers: int) -> DataPlane:
    """A data plane whose pools have their connections."""
    written = loads(scenario(containers, (SETTLING + 3 * TURNS * TURN) / containers))
    plane = DataPlane(World(written, build_model(written), 1, 0))
    plane.advance(SETTLING * 10**12 // containers)
    return plane


def visit_ns(plane: DataPlane, ahead: bool = True) -> float:
    """Of one more turn."""
    run = plane.memory.run
    run.looked_until = -NEVER if ahead and run.lookahead_code else NEVER
    visits, began = run.visits, time.process_time()
    plane.advance(plane.now_ps + TURN * 10**12 // len(plane.world.model.tasks))
    return 1e9 * (time.process_time() - began) / (plane.memory.run.visits - visits)


def table(containers: int = 20_000) -> Table:
    """Measure."""
    small, large = settled(SMALL), settled(containers)
    turns = [
        (visit_ns(small), visit_ns(large), visit_ns(large, ahead=False))
        for _ in track(range(TURNS), "measuring", console=Console(stderr=True))
    ]
    told = Table("containers", "a visit: ns", f"times that at {SMALL}")
    for k, name in enumerate(
        (f"{SMALL}", f"{containers:,}", f"{containers:,}, nothing fetched ahead")
    ):
        told.add_row(
            name,
            f"{median(turn[k] for turn in turns):.0f}",
            f"{median(turn[k] / turn[0] for turn in turns):.2f}",
        )
    return told


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--containers", type=int, default=20_000)
    Console().print(table(parser.parse_args().containers))
