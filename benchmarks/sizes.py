"""What a run costs over the size of a swarm, as a picture: ``python benchmarks/sizes.py --out docs/images/cost-over-size.svg``.

From one swarm in the middle, one thing at a time grows a hundredfold: nodes, tasks on each, and load. Each run is a process of its own, measured as in
`swarms`. The exponents are those at the large end, between the two largest sizes: with 1, twice the size costs twice as much.
Needs matplotlib.
"""

from __future__ import annotations

import argparse
import math
from collections.abc import Sequence
from pathlib import Path

import matplotlib
from matplotlib import pyplot
from rich.console import Console
from rich.progress import track
from rich.table import Table
from swarms import SIM, measure, scenario

#: What grows -> its sizes, and where among nodes, tasks on a node and requests a second it stands.
AXES = {
    "nodes": ((100, 300, 1_000, 3_000, 10_000), 0),
    "tasks on a node": ((1, 3, 10, 30, 100), 1),
    "requests/s": ((1_000, 3_000, 10_000, 30_000, 100_000), 2),
}
MIDDLE = (1_000, 10, 1_000)
COSTS = {"cpu_s": "processor time (s)", "peak_mb": "memory at most (MB)"}

Rows = list[tuple[int, dict[str, float]]]


def swarm(place: int, size: int) -> str:
    """The swarm in the middle, with one of its numbers changed."""
    nodes, each, per_s = (size if k == place else usual for k, usual in enumerate(MIDDLE))
    return scenario("load", nodes, "", each, per_s)


def exponent(rows: Sequence[tuple[int, dict[str, float]]], cost: str) -> float:
    """How a cost grows with size between the two largest."""
    (less, before), (more, after) = rows[-2:]
    return math.log(after[cost] / before[cost]) / math.log(more / less)


def draw(found: dict[str, Rows], out: Path) -> None:
    """One picture for each thing that grows, with both costs."""
    matplotlib.rcParams["svg.hashsalt"] = "sizes"  # the same picture from the same numbers
    figure, pictures = pyplot.subplots(
        1, len(found), figsize=(11, 3.6), sharey=True, layout="constrained"
    )
    for picture, (name, rows) in zip(pictures, found.items(), strict=True):
        for cost, label in COSTS.items():
            sizes, values = [size for size, _ in rows], [numbers[cost] for _, numbers in rows]
            picture.loglog(
                sizes, values, marker="o", label=f"{label}, as size^{exponent(rows, cost):.2f}"
            )
        picture.set_xlabel(name)
        picture.grid(alpha=0.3)
        picture.legend(fontsize="small", loc="upper left")
    pictures[0].set_ylim(top=5 * pictures[0].get_ylim()[1])  # room for the legends
    figure.savefig(out, metadata={"Date": None})


def main() -> None:
    """Measure, print the numbers, and draw them."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", type=Path, default=Path("cost-over-size.svg"))
    options = parser.parse_args()
    runs = [(name, place, size) for name, (sizes, place) in AXES.items() for size in sizes]
    found: dict[str, Rows] = {name: [] for name in AXES}
    for name, place, size in track(runs, "measuring", console=Console(stderr=True)):
        found[name].append((size, measure(SIM, swarm(place, size))))
    table = Table("what grows", "size", *COSTS.values(), "visits")
    for name, rows in found.items():
        for size, numbers in rows:
            costs = (f"{numbers[cost]:,.1f}" for cost in COSTS)
            table.add_row(name, f"{size:,}", *costs, f"{numbers['visits']:,}")
    Console().print(table)
    draw(found, options.out)


if __name__ == "__main__":
    main()
