"""The check that a plan for more load holds, needs each step, and buys little more than it must."""

from __future__ import annotations

import json
import math
import random
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.analysis.plan.result import Purchase
from netsim.core.prices import HOURS_PER_MONTH
from netsim.network.build import build_model
from netsim.network.demand import compute_demand
from netsim.scenario.schema.nodes import NodeGroup
from tools.consistency.case import SCENARIO, Case
from tools.consistency.large_swarms import generate_swarm
from tools.consistency.long_run import CLEAR_MARGIN, SEED_OFFSET
from tools.consistency.registry import Figure, Observation, consistency_check

HAS_PLAN = Figure("a plan for the load is found", 0.9)
HOLDS = Figure("the plan meets its limits in a run of 130 s with another seed")
NEEDED = Figure("without any one of its steps, the load fails or is undecided")
CHEAP = Figure("no size and count of machines passes for 15% less", 10 / 12)
MAX_COST_RATIO = 1.15
LONG_RUN = {"warmup": "20s", "duration": "110s", "runs": 1}
MACHINES = ("aws/m5.large", "aws/m5.xlarge", "aws/m5.2xlarge")
USUAL_UTILIZATION, MAX_CPU_FACTOR = 0.65, 3
KEPT_NODE_KEYS = ("count", "role", "availability", "labels")


def generate_problem(seed: int) -> dict[str, Any]:
    """Return a swarm with prices, and a load that overloads it. Odd seeds have large swarms."""
    rng = random.Random(f"purchase {seed}")
    keys = generate_swarm(seed, rng.randrange(500, 700) if seed % 2 else rng.randrange(40, 160))
    for section in ("faults", "operations", "hypervisors"):
        keys.pop(section, None)
    for name, group in keys["nodes"].items():
        kept = {key: value for key, value in group.items() if key in KEPT_NODE_KEYS}
        keys["nodes"][name] = kept | {"machine": MACHINES[1]}
    # Heavier requests fill the swarm with fewer of them, which keeps the runs short.
    factor = min(MAX_CPU_FACTOR, max(1.0, USUAL_UTILIZATION / _find_peak_utilization(keys)))
    for service in keys["services"].values():
        if "healthcheck" in service:
            cpu = service["work"]["cpu"]["lognormal"]
            cpu["mean"] = f"{factor * float(cpu['mean'].removesuffix('ms')):.1f}ms"
    load = max(1.5, rng.uniform(1.1, 1.8) / _find_peak_utilization(keys))
    return {SCENARIO: keys, "load": round(load, 1)}


def _find_peak_utilization(keys: dict[str, Any]) -> float:
    return compute_demand(build_model(loads(json.dumps(keys)))).resources[0].utilization


def _join(sets: Iterator[Mapping[str, object]]) -> dict[str, object]:
    return {path: value for each in sets for path, value in each.items()}


def _iter_cheaper_machines(keys: dict[str, Any], plan: Purchase) -> Iterator[dict[str, object]]:
    """Yield the most nodes of each size that a group gets for clearly less than the plan costs."""
    prices = {x: NodeGroup.model_validate({"machine": x}).price.per_h for x in MACHINES}
    saving = plan.monthly_cost * (1 - 1 / MAX_COST_RATIO) / HOURS_PER_MONTH
    planned = _join(step.set for step in plan.steps)
    for name, today in keys["nodes"].items():
        count_path, machine_path = f"nodes.{name}.count", f"nodes.{name}.machine"
        if planned.keys().isdisjoint((count_path, machine_path)):
            continue
        machine = NodeGroup.model_validate({"machine": planned.get(machine_path, today["machine"])})
        left = int(planned.get(count_path, today["count"])) * machine.price.per_h - saving
        for other, price in prices.items():
            if count := math.floor(left / price):
                yield planned | {count_path: count, machine_path: other}


def _list_generous_changes(keys: dict[str, Any], load: float) -> dict[str, object]:
    """Return all that is free: replicas for the whole load, and connections that move on."""
    values: dict[str, object] = {}
    for name, service in keys["services"].items():
        if "healthcheck" in service and "autoscale" not in service:
            values[f"services.{name}.replicas"] = math.ceil(load * service["replicas"])
        for index, call in enumerate(service.get("calls", ())):
            if "healthcheck" in keys["services"].get(call.get("to"), ()):
                values[f"services.{name}.calls[{index}].connection.max_age"] = "5s"
    return values


def _run(file: Path, values: Mapping[str, object], load: float, seed: int | None = None) -> Any:
    """Return the result of a plain run, or None if the tasks do not fit."""
    try:
        scenario = netsim.load(file, netsim.Overrides(set=values, load=load))
        return netsim.run(scenario, seed=seed, effort="verdict")
    except netsim.ScenarioError as error:
        if error.problems[0].code != "NO_SUITABLE_NODE":
            raise
        return None


@consistency_check("purchase", cpu_limit_s=1200)
def check_purchase(case: Case) -> Iterator[Observation]:
    """Plan for a load, and then run the plan, the plan without each step, and cheaper swarms."""
    problem = case.draw(generate_problem)
    keys, load = problem[SCENARIO], problem["load"]
    file = case.write("problem.yaml", keys)
    answer = netsim.plan(file, overrides=netsim.Overrides(load=load))
    plan = answer.purchase
    yield HAS_PLAN.observe(answer.status == "pass", f"{answer.status}: {plan.limit}")
    if answer.status != "pass":
        return

    def passes(values: Mapping[str, object]) -> bool:
        first = _run(file, {**values, "runs": 1}, load)  # An overloaded run is slow.
        if first is None or first.status == "fail":
            return False
        is_far = any((each.margin or 0) < -CLEAR_MARGIN for each in first.thresholds)
        return not is_far and _run(file, values, load).status == "pass"

    def list_misses(values: Mapping[str, object]) -> list[str]:
        checks = _run(file, {**values, **LONG_RUN}, load, case.seed + SEED_OFFSET).thresholds
        return [x.text for x in checks if x.status == "fail" or (x.margin or 0) < 0]

    planned = _join(step.set for step in plan.steps)
    misses = list_misses(planned)
    yield HOLDS.observe(not misses, f"{planned}: {misses}")
    steps = [each for each in plan.steps if each.set]  # A forced update changes no file.
    needless = [x.set for x in steps if passes(_join(y.set for y in steps if y is not x))]
    yield NEEDED.observe(not needless, needless)
    generous = _list_generous_changes(keys, load)
    machines = _iter_cheaper_machines(keys, plan) if plan.monthly_cost else ()
    candidates = (each | free for each in machines for free in ({}, generous))
    cheaper = next((x for x in candidates if passes(x) and not list_misses(x)), None)
    yield CHEAP.observe(cheaper is None, f"{planned}, but {cheaper}")
