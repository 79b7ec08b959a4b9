"""Compares `plan --cheapest` with simulating every type and count on generated problems.

The exhaustive search goes through the candidates by cost. Those after the first one that passes
cannot change its answer, so they are counted instead of simulated: `MAX_RUNS` runs for each one
whose tasks fit. That is a lower bound, because it leaves out the runs with a node down.

Run it as `python -m tools.validate_cheapest [PROBLEMS]`.
"""

from __future__ import annotations

import random
import sys
import tempfile
from pathlib import Path
from typing import Any, NamedTuple

import yaml

import netsim
from netsim.analysis.advice.objectives import parse_objectives
from netsim.analysis.advice.trial_runner import TrialRunner
from netsim.analysis.loading import loads
from netsim.analysis.plan.planner import CapacityPlanner

MAX_COUNT, MAX_RUNS, TYPE_COUNT = 10, 5, 8


class Comparison(NamedTuple):
    """The (machine, count) that each method found, and the runs that it simulated."""

    answer: tuple[str | None, int | None]
    exhaustive_answer: tuple[str | None, int | None]
    runs: int
    exhaustive_runs: int


def generate_problem(seed: int) -> tuple[dict[str, Any], dict[str, Any], int]:
    """Return a scenario, a catalog and the number of nodes that may be down."""
    rng = random.Random(seed)
    catalog = {}
    for index in range(TYPE_COUNT):
        cores, baseline = rng.choice([1, 2, 2, 4, 4, 8]), rng.choice([1, 1, 1, 0.4])
        catalog[f"type{index}"] = {
            "cores": cores,
            "cpu_baseline": baseline,
            "memory": f"{cores * rng.choice([1, 2, 4])}GiB",
            "nic": {"rate": rng.choice(["20Mbit", "1Gbit", "1Gbit"])},
            "price": f"{(1 + 4 * cores * baseline) * rng.uniform(0.7, 1.4):.2f} EUR/month",
        }
    cpu_ms, on_workers = rng.choice([20, 40, 60]), {"constraints": ["node.role == worker"]}
    web = {
        "ports": ["80:80"],
        "placement": on_workers,
        "resources": {"reservations": {"memory": rng.choice(["256M", "1G"])}},
        "work": {"cpu": f"{cpu_ms}ms", "workers": 32},
        "calls": [{"to": "api"}],
    } | rng.choice([{"mode": "global"}, {"replicas": rng.randint(4, 8)}])
    api = {"replicas": 2, "placement": on_workers, "work": {"cpu": "3ms", "workers": 32}}
    users = {
        "from": "outside",
        "to": "web:80",
        "rate": f"{rng.uniform(2, 7) * 1000 / cpu_ms:.0f}/s",
        "response_size": rng.choice(["1kB", "10kB"]),
        "connection": "new",
        "timeout": "2s",
    }
    scenario = {
        "netsim": 1,
        "duration": "3s",
        "warmup": "1s",
        "nodes": {"manager": {"role": "manager", "count": 3}, "worker": {"count": 2}},
        "services": {"web": web, "api": api},
        "load": {"users": users},
        "thresholds": [f"users.latency.p95 < {40 + cpu_ms * rng.choice([2, 3, 6])}ms"],
    }
    return scenario, catalog, int(seed % 3 == 2)


def compare_with_exhaustive_search(seed: int, directory: Path) -> Comparison:
    """Solve one generated problem both ways. The files are written to `directory`."""
    scenario, catalog, n_plus = generate_problem(seed)
    file, catalog_file = directory / "scenario.yaml", directory / "catalog.yaml"
    file.write_text(yaml.safe_dump(scenario))
    catalog_file.write_text(yaml.safe_dump(catalog))
    options = netsim.SearchOptions(max_runs=MAX_RUNS, seed=seed)
    plan = netsim.plan(file, cheapest="worker", catalog=catalog_file, n_plus=n_plus, search=options)
    by_cost = sorted(
        (round(count * float(keys["price"].split()[0]), 2), count, name)
        for name, keys in catalog.items()
        for count in range(1, MAX_COUNT + 1)
    )
    best: tuple[str | None, int | None] = (None, None)
    web, remaining_runs = scenario["services"]["web"], 0
    is_large = web["resources"]["reservations"]["memory"] == "1G"
    reserved_gib = web.get("replicas", 1) * (1 if is_large else 0.25)
    with TrialRunner("fast", seed, [MAX_RUNS], 1, lambda: False) as runner:
        for _, count, name in by_cost:
            memory_gib = count * int(catalog[name]["memory"].removesuffix("GiB"))
            if best[0] and count > n_plus and memory_gib >= reserved_gib:
                remaining_runs += MAX_RUNS
            elif not best[0]:
                scenario["nodes"]["worker"] = catalog[name] | {"count": count}
                variant = loads(yaml.safe_dump(scenario))
                objectives = parse_objectives(variant, (), None)
                planner = CapacityPlanner(runner, objectives, n_plus, options)
                planner.check_node_failure_tolerance(objectives.apply_to(variant))
                best = (name, count) if planner.status == "pass" else best
    answer = (plan.machine, plan.count)
    return Comparison(answer, best, plan.manifest.runs, runner.runs + remaining_runs)


def main(problem_count: int) -> None:
    """Print one line for each problem, and the totals."""
    results = []
    with tempfile.TemporaryDirectory() as directory:
        for seed in range(problem_count):
            results.append(compare_with_exhaustive_search(seed, Path(directory)))
            print(seed, results[-1], flush=True)
    same = sum(each.answer == each.exhaustive_answer for each in results)
    runs, all_runs = sum(r.runs for r in results), sum(r.exhaustive_runs for r in results)
    worst = max(each.runs / each.exhaustive_runs for each in results)
    print(f"{same} of {problem_count} equal; {runs} of {all_runs} runs; at most {worst:.1%}")


if __name__ == "__main__":
    main(int(sys.argv[1]) if sys.argv[1:] else 20)
