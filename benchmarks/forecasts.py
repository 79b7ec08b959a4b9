"""Forecasts of time and memory against what runs take: ``python benchmarks/forecasts.py [--only NAME] [--json FILE]``.

All shipped scenarios that can work, the swarms of `swarms` and `sizes`, those of `scale`, and services that call each other, each in a process of its own, without advice and with compiled code at hand.
It ends with exit code 1 if a forecast is beyond half to twice. ``--json`` keeps the numbers with what was counted, to which ``data/run_costs.yaml`` is fitted.
"""

from __future__ import annotations

import argparse
import json
import sys
from collections.abc import Iterator
from pathlib import Path

import scale
import swarms
from rich.console import Console
from rich.progress import track
from rich.table import Table

from netsim.analysis.loading import load, loads
from netsim.network.build import build_model
from netsim.network.limits import check_limits
from netsim.simulation.runner.cost_model import estimate_cost
from netsim.simulation.runner.precompile import precompile_engine
from netsim.simulation.runner.workload_size import estimate_workload_size

SCENARIOS = Path(__file__).parents[1] / "scenarios"
MB = 1 << 20


def shop(nodes: int, each: int, crash: str) -> str:
    """Services that call each other, in ten racks; two of them have so many tasks on each node."""
    return f"""netsim: 1
duration: 30s
warmup: 2s
swarm: {{default_addr_pool_mask_length: 14}}
nodes:
  manager: {{count: 5, role: manager, cores: 8}}
  worker: {{count: {nodes}, cores: 8, labels: {{rack: [a, b, c, d, e, f, g, h, i, j]}}}}
networks: {{app: {{subnet: 10.64.0.0/14}}}}
services:
  web: {{replicas: {each * nodes}, networks: [app], ports: ["8080:80"], work: {{cpu: 1ms}}, calls: [{{to: api}}]}}
  api: {{replicas: {each * nodes}, networks: [app], work: {{cpu: 1ms}}, calls: [{{to: db}}, {{to: cache}}]}}
  cache: {{replicas: {nodes // 3}, networks: [app], work: {{cpu: 100us}}}}
  db: {{replicas: {nodes // 6}, networks: [app], work: {{cpu: 1ms}}}}
load:
  users: {{from: outside, to: "web:8080", rate: {{poisson: 500/s}}, connection: new, timeout: 2s}}
faults: [{f"{{at: 5s, crash: {crash}}}" if crash else ""}]
"""


def cases() -> Iterator[tuple[str, Path | str, int | None]]:
    """A name, the file or its text, and replications if they are not the scenario's."""
    for file in sorted(SCENARIOS.glob("*.yaml")):
        if not any(
            limit.blocks_simulation for limit in check_limits(build_model(load(file), audit=True))
        ):
            yield file.stem, file, None
    for name, (kind, nodes, crash, replications, _) in swarms.CASES.items():
        if kind != "command":
            yield name, swarms.scenario(kind, nodes, crash), replications
    yield "3,000 nodes, a node dies", swarms.scenario("load", 3000, "worker-7"), 1
    yield "1,000 nodes, 10 replications", swarms.scenario("load", 1000, ""), 10
    for each, per_s in ((1, 1000), (100, 1000), (10, 30_000)):
        yield (
            f"1,000 nodes with {each}, {per_s:,}/s",
            swarms.scenario("load", 1000, "", each, per_s),
            1,
        )
    for nodes, each in ((200, 5), (600, 3), (2000, 3)):
        yield f"{nodes:,} nodes, four services", shop(nodes, each, ""), 1
    for nodes, crash in ((200, "rack=b"), (600, "rack=b"), (2000, "worker-7")):
        yield f"{nodes:,} nodes, four services, {crash} dies", shop(nodes, 3, crash), 1
    for containers, seconds in ((5000, 2), (20_000, 1)):
        yield f"{containers:,} containers for {seconds} s", scale.scenario(containers, seconds), 1


def main() -> int:
    """Measure, and print the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", default="", help="cases whose name begins so")
    parser.add_argument("--json", type=Path)
    options = parser.parse_args()
    precompile_engine(everything=True)
    table, kept, wrong = Table("run", "s", "foretold", "times", "MB", "foretold", "times"), {}, 0
    chosen = [case for case in cases() if case[0].startswith(options.only)]
    for name, source, replications in track(chosen, "measuring", console=Console(stderr=True)):
        scenario = load(source) if isinstance(source, Path) else loads(source)
        count, asked = replications or scenario.runs, estimate_workload_size(build_model(scenario))
        took = swarms.measure(swarms.SIM, source, count)
        foretold = estimate_cost(asked, str(took["engine"]))
        pairs = (
            (took["cpu_s"], foretold.total_time_s(count)),
            (took["peak_mb"], foretold.total_memory_bytes(count) / MB),
        )
        table.add_row(
            name,
            *(
                text
                for real, told in pairs
                for text in (f"{real:,.1f}", f"{told:,.1f}", f"{told / real:.2f}")
            ),
        )
        wrong += not all(0.5 <= told / real <= 2 for real, told in pairs)
        kept[name] = {**took, "replications": count, "demand": asked}
    Console().print(table, f"{wrong} of {len(chosen)} are beyond half to twice")
    if options.json:
        options.json.write_text(json.dumps(kept, indent=1) + "\n", encoding="utf-8")
    return int(wrong > 0)


if __name__ == "__main__":
    sys.exit(main())
