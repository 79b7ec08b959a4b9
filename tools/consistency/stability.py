"""Checks that the verdict of a generated scenario holds still. This needs no judge.

Each scenario is asked again with another seed, with its nodes in another order, with a warm-up of
five minutes, and at the low end of its max load.

Usage: `python -m tools.consistency.stability FIRST_SEED COUNT`.
"""

from __future__ import annotations

import json
import sys
from collections import Counter
from collections.abc import Iterator
from typing import Any

from netsim.analysis.loading import loads
from netsim.analysis.run import run
from netsim.scenario.load_factor import scale_scenario_load
from tools.consistency.scenarios import generate_scenario

OTHER_SEED = 4711


def judge(keys: dict[str, Any], load_factor: float = 1.0, seed: int | None = None) -> str:
    """Return the verdict on a scenario."""
    scenario = loads(json.dumps(keys))
    if load_factor != 1:
        scenario = scale_scenario_load(scenario, load_factor)
    return run(scenario, seed=seed, effort="verdict").status


def iter_outcomes(keys: dict[str, Any]) -> Iterator[str]:
    """Yield the verdict on a scenario, and each way in which it does not hold still."""
    options = {"effort": "quick", "failure_matrix": False, "tries_changes": False}
    result = run(loads(json.dumps(keys)), **options)
    yield result.status
    renumbered = keys | {"nodes": dict(reversed(keys["nodes"].items()))}
    if {"pass", "fail"} <= {result.status, judge(keys, seed=OTHER_SEED), judge(renumbered)}:
        yield "goes between pass and fail"
    if result.status == "pass" and judge(keys | {"warmup": "5m"}) == "fail":
        yield "fails after a long warm-up"
    capacity = result.summary.capacity
    if capacity and capacity.factor.low and not result.summary.failing_workloads:
        # The max load is for all nodes up, and ignores a minimum throughput.
        calm = {key: keys[key] for key in keys if key not in ("faults", "operations", "thresholds")}
        limits = [each for each in keys.get("thresholds", ()) if "throughput" not in each]
        calm |= {"thresholds": limits} if limits else {}
        status = judge(calm, capacity.factor.low, OTHER_SEED)
        yield f"low end: {status}"


def main(first_seed: int, count: int) -> None:
    """Print the outcomes of each scenario, and their totals."""
    totals = Counter[str]()
    for seed in range(first_seed, first_seed + count):
        outcomes = list(iter_outcomes(generate_scenario(seed) | {"seed": seed}))
        print(f"{seed}: {', '.join(outcomes)}", flush=True)
        totals.update(outcomes)
    for outcome, total in sorted(totals.items()):
        print(f"{total} of {count}: {outcome}")


if __name__ == "__main__":
    main(int(sys.argv[1]), int(sys.argv[2]))
