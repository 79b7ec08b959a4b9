"""Measures the CPU time and peak memory of simulating large swarms.

Usage: `python -m benchmarks.large_swarms [--rounds 2] [--only PREFIX ...]`

Each measurement is a whole process without advice. The fastest round counts, because the first one
may have to compile the engine.
"""

from __future__ import annotations

import argparse
from typing import NamedTuple

from rich.console import Console
from rich.progress import track
from rich.table import Table

from benchmarks.generated_scenarios import (
    generate_leader_failure,
    generate_rack_failure,
    generate_single_service,
    generate_two_tier,
)
from benchmarks.measure_process import ProcessUsage, measure_process


class SwarmCase(NamedTuple):
    """A scenario and the options that `measure_process` simulates it with."""

    scenario_yaml: str
    runs: int = 1
    use_cli: bool = False


SWARM_CASES = {
    "1,000 nodes, 10,000 tasks": SwarmCase(generate_single_service(1000)),
    "1,000 nodes, one crashes": SwarmCase(generate_single_service(1000, crash="worker-7")),
    "3,000 nodes, 30,000 tasks": SwarmCase(generate_single_service(3000)),
    "10,000 nodes, 100,000 tasks": SwarmCase(generate_single_service(10_000)),
    "1,000 idle nodes lose a rack": SwarmCase(generate_rack_failure(1000)),
    "10 nodes lose the leader, 200 runs": SwarmCase(generate_leader_failure(10), runs=200),
    "200 containers for 60 s": SwarmCase(generate_two_tier(200, 60)),
    "CLI with report, 1,000 nodes": SwarmCase(generate_single_service(1000), use_cli=True),
}


def main() -> None:
    """Measure the selected cases and print a table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=2)
    parser.add_argument("--only", nargs="+", default=[""], help="prefixes of the cases to run")
    options = parser.parse_args()
    names = [name for name in SWARM_CASES if name.startswith(tuple(options.only))]
    usages: dict[str, list[ProcessUsage]] = {name: [] for name in names}
    for name in track(names * options.rounds, "Measuring", console=Console(stderr=True)):
        case = SWARM_CASES[name]
        usages[name].append(measure_process(case.scenario_yaml, case.runs, use_cli=case.use_cli))
    table = Table("Swarm", "CPU time (s)", "Peak memory (MiB)", "Events")
    for name, rounds in usages.items():
        best = min(rounds, key=lambda usage: usage.cpu_s)
        table.add_row(name, f"{best.cpu_s:.1f}", f"{best.peak_mib:,.0f}", f"{best.events:,}")
    Console().print(table)


if __name__ == "__main__":
    main()
