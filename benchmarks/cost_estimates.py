"""Compares the estimated CPU time and memory of a simulation with measured processes.

Usage: `python -m benchmarks.cost_estimates [--only PREFIX] [--json FILE]`

The cases are the shipped scenarios and generated swarms of up to 10,000 nodes. The script exits
with code 1 if an estimate is off by more than a factor of two. `--json` saves the measurements and
workload sizes that `data/run_costs.yaml` is fitted to.
"""

from __future__ import annotations

import argparse
import json
import sys
from collections.abc import Iterator
from pathlib import Path

from rich.console import Console
from rich.progress import track
from rich.table import Table

from benchmarks.generated_scenarios import (
    generate_four_services,
    generate_leader_failure,
    generate_rack_failure,
    generate_single_service,
    generate_two_tier,
)
from benchmarks.measure_process import measure_process
from netsim.analysis.inputs.loading import load, loads
from netsim.network.build import build_model
from netsim.network.limits import check_limits
from netsim.simulation.runner.cost_model import estimate_run_time_and_memory
from netsim.simulation.runner.precompile import precompile_engine
from netsim.simulation.runner.workload_size import estimate_workload_size
from tools.examples import EXAMPLE_FILES

BYTES_PER_MIB = 1 << 20


def list_cases() -> Iterator[tuple[str, Path | str, int]]:
    """Yield the name, the scenario file or YAML text, and the number of runs of each case."""
    for path in EXAMPLE_FILES.values():
        scenario = load(path)
        limits = check_limits(build_model(scenario, audit=True))
        if not any(limit.blocks_simulation for limit in limits):
            yield path.stem, path, scenario.runs
    for nodes in (1000, 3000, 10_000):
        yield f"{nodes:,} nodes", generate_single_service(nodes), 1
    for nodes in (1000, 3000):
        yield f"{nodes:,} nodes, one crashes", generate_single_service(nodes, crash="worker-7"), 1
    yield "1,000 idle nodes lose a rack", generate_rack_failure(1000), 1
    yield "10 nodes lose the leader, 200 runs", generate_leader_failure(10), 200
    yield "1,000 nodes, 10 runs", generate_single_service(1000), 10
    for tasks_per_node, rate_per_s in ((1, 1000), (100, 1000), (10, 30_000)):
        name = f"1,000 nodes, {1000 * tasks_per_node:,} tasks, {rate_per_s:,} req/s"
        yield name, generate_single_service(1000, tasks_per_node, rate_per_s), 1
    for nodes, tasks_per_node in ((200, 5), (600, 3), (2000, 3)):
        yield f"{nodes:,} nodes, four services", generate_four_services(nodes, tasks_per_node), 1
    for nodes, crash in ((200, "rack=b"), (600, "rack=b"), (2000, "worker-7")):
        name = f"{nodes:,} nodes, four services, {crash} crashes"
        yield name, generate_four_services(nodes, 3, crash), 1
    for containers, duration_s in ((200, 60), (5000, 2), (20_000, 1)):
        name = f"{containers:,} containers for {duration_s} s"
        yield name, generate_two_tier(containers, duration_s), 1


def main() -> int:
    """Print measured and estimated costs, and return the exit code."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", default="", help="prefix of the cases to run")
    parser.add_argument("--json", type=Path, help="file to save the measurements to")
    options = parser.parse_args()
    precompile_engine(everything=True)
    table = Table("Case", "CPU time (s)", "Estimate", "Ratio", "Memory (MiB)", "Estimate", "Ratio")
    measurements = {}
    miss_count = 0
    cases = [case for case in list_cases() if case[0].startswith(options.only)]
    for name, source, runs in track(cases, "Measuring", console=Console(stderr=True)):
        scenario = load(source) if isinstance(source, Path) else loads(source)
        workload_size = estimate_workload_size(build_model(scenario))
        usage = measure_process(source, runs)
        cost = estimate_run_time_and_memory(workload_size, usage.engine)
        pairs = (
            (usage.cpu_s, cost.total_time_s(runs)),
            (usage.peak_mib, cost.total_memory_bytes(runs) / BYTES_PER_MIB),
        )
        cells = []
        for measured, estimated in pairs:
            cells += [f"{measured:,.1f}", f"{estimated:,.1f}", f"{estimated / measured:.2f}"]
        table.add_row(name, *cells)
        miss_count += not all(0.5 <= estimated / measured <= 2 for measured, estimated in pairs)
        measurements[name] = {**usage._asdict(), "runs": runs, "workload_size": workload_size}
    Console().print(table)
    print(f"Cases with an estimate that is off by more than 2x: {miss_count} of {len(cases)}")
    if options.json:
        options.json.write_text(json.dumps(measurements, indent=1) + "\n", encoding="utf-8")
    return int(miss_count > 0)


if __name__ == "__main__":
    sys.exit(main())
