"""The check that the max load is neither higher nor lower than long plain runs show.

The true max load is where long runs miss a threshold or build a backlog. A full resource is
neither, so its default check is not read.
"""

from __future__ import annotations

import json
import math
import random
from collections.abc import Iterator

import netsim
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.run_length import RunPeriod
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import StoppingRule
from netsim.analysis.inputs.loading import loads
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.network.demand import compute_demand
from netsim.results.impact.outcome import is_missed
from tools.consistency.case import Case
from tools.consistency.long_run import SEED_OFFSET
from tools.consistency.registry import Figure, Observation, consistency_check
from tools.consistency.scenarios import Keys

IS_NEAR = Figure("the max load is within 10% of that of long runs", at_least=0.9)
LOW_END_HOLDS = Figure("a long run passes at its low end", at_least=0.95)
LOW_END_IS_NEAR = Figure("its low end is at least 0.8 of that of long runs", at_least=0.9)
PASSES_BELOW = Figure("run passes at 0.85 of the max load of long runs", at_least=0.9)
NO_PASS_ABOVE = Figure("run does not pass at 1.1 of it")

LONG_RUNS, REQUESTS_PER_LONG_RUN = 4, 15_000
#: The search covers these multiples of the calculated max load, and is good to 2.5%.
LOWEST, HIGHEST, STEPS = 0.25, 1.15, 6


def generate_loaded_swarm(seed: int) -> Keys:
    """Return a swarm at 40% to 100% of its calculated max load. Even seeds reuse connections."""
    rng = random.Random(seed)
    mean_ms = rng.choice((10, 20, 35, 60))
    draw = _draw_reusing_swarm if seed % 2 == 0 else _draw_balanced_swarm
    document = {"netsim": 1, "seed": seed, "duration": rng.choice(("20s", "30s"))}
    document |= draw(rng, mean_ms)
    users = {"from": "outside", "to": "web:80", "rate": "100/s", "timeout": "10s"}
    document["load"] = {"users": users | rng.choice(({}, {"connection": {"pool": 200}}))}
    latency = f"users.latency.p99 < {rng.choice((15, 25, 40)) * mean_ms}ms"
    median = f"users.latency.p50 < {rng.choice((4, 8)) * mean_ms}ms"
    if thresholds := rng.choice(([latency], [latency, "users.errors < 0.1%"], [median], [])):
        document["thresholds"] = thresholds
    rps = 100 * _calculate_max_load(loads(json.dumps(document))) * rng.uniform(0.4, 1.0)
    document["load"]["users"]["rate"] = f"{rps:.0f}/s"
    return document


def _draw_time(rng: random.Random, mean_ms: float) -> Keys:
    mean = f"{mean_ms}ms"
    return rng.choice(({"exponential": {"mean": mean}}, {"lognormal": {"mean": mean, "cv": 0.7}}))


def _draw_front(rng: random.Random, call: Keys) -> Keys:
    work = {"cpu": "1ms", "workers": rng.choice((8, 16, 64))}
    return {"replicas": rng.randint(2, 6), "ports": ["80:80"], "work": work, "calls": [call]}


def _draw_reusing_swarm(rng: random.Random, mean_ms: int) -> Keys:
    """Draw callers that keep their connections, to tasks that share nodes unevenly."""
    nodes = {
        "old": {"role": "manager", "count": rng.choice((1, 3)), "cores": 2},
        "new": {"count": rng.randint(1, 4), "cores": rng.choice((2, 4))},
    }
    work = {"cpu": _draw_time(rng, mean_ms), "workers": rng.choice((1, 4, 8))}
    call = {"to": "app", "timeout": "5s"}
    call |= rng.choice(({}, {}, {"connection": {"pool": 16, "order": "lifo"}}))
    app = {"replicas": rng.randint(3, 9), "work": work}
    return {"nodes": nodes, "services": {"web": _draw_front(rng, call), "app": app}}


def _draw_balanced_swarm(rng: random.Random, mean_ms: int) -> Keys:
    """Draw callers with a new connection for each request, and one of several bottlenecks."""
    time = _draw_time(rng, mean_ms)
    app = rng.choice(
        (
            {"work": {"cpu": time, "workers": 8}},
            {"work": {"cpu": time, "threads": 1}},
            {"work": {"cpu": "1ms", "io_wait": time, "workers": rng.choice((2, 4))}},
            {"work": {"cpu": time, "workers": 8}, "resources": {"limits": {"cpus": 1}}},
        )
    )
    app["replicas"] = rng.randint(2, 6)
    call = {"to": "app", "timeout": "5s", "connection": "new"}
    document = {"nodes": {"node": {"role": "manager", "count": 3, "cores": rng.choice((2, 4))}}}
    services = {"app": app}
    if rng.random() < 0.25:
        call = {"publish": "jobs", "timeout": "5s"}
        app["consume"] = "jobs"
        services["broker"] = {"work": {"cpu": "100us"}}
        document["queues"] = {"jobs": {"at": "broker"}}
    return document | {"services": {"web": _draw_front(rng, call), **services}}


def _calculate_max_load(scenario: netsim.Scenario) -> float:
    return compute_demand(build_model(scenario)).max_load_factor


def holds_in_long_runs(scenario: netsim.Scenario, load: float) -> bool:
    """Return whether long runs at a multiple of the load meet the thresholds without a backlog."""
    rps = load * sum(each.rate.peak_per_s for each in scenario.load.values() if each.rate)
    duration_ps = round(REQUESTS_PER_LONG_RUN / rps * PS_PER_S)
    period = RunPeriod(duration_ps // 5, duration_ps)
    experiment = Experiment(scenario, load_factor=load, event="none", period=period)
    runner = Runner(seed=scenario.seed + SEED_OFFSET)
    checks = runner.decide(experiment, StoppingRule.exactly(LONG_RUNS)).checks
    return not any(is_missed(check) for check in checks if check.kind != "capacity")


def find_true_max_load(scenario: netsim.Scenario) -> float | None:
    """Return the max load of long runs as a multiple of the load, or None if all of them fail."""
    calculated = _calculate_max_load(scenario)
    low = LOWEST * calculated
    high = HIGHEST * calculated
    for _ in range(STEPS):
        middle = math.sqrt(low * high)
        if holds_in_long_runs(scenario, middle):
            low = middle
        else:
            high = middle
    return math.sqrt(low * high) if low > LOWEST * calculated else None


def _judge_at(scenario: netsim.Scenario, load: float) -> str:
    return netsim.run(Experiment(scenario, load_factor=load).loaded, effort="verdict").status


@consistency_check("true-max-load")
def check_true_max_load(case: Case) -> Iterator[Observation]:
    """Compare the max load, its low end and the verdicts around it with long runs."""
    case.draw_scenario(generate_loaded_swarm)
    scenario = case.scenario
    truth = find_true_max_load(scenario)
    if truth is None:
        return
    capacity = case.result.summary.capacity
    assert capacity is not None
    value = (capacity.factor.value or 0.0) / truth
    low = capacity.factor.low or 0.0
    yield IS_NEAR.observe(abs(value - 1) <= 0.1, f"{value:.2f} of {truth:.3g}x")
    detail = f"{low / truth:.2f} ({capacity.low_end_reason})"
    yield LOW_END_HOLDS.observe(bool(low) and holds_in_long_runs(scenario, low), detail)
    yield LOW_END_IS_NEAR.observe(low >= 0.8 * truth, detail)
    below = _judge_at(scenario, 0.85 * truth)
    yield PASSES_BELOW.observe(below == "pass", below)
    above = _judge_at(scenario, 1.1 * truth)
    yield NO_PASS_ABOVE.observe(above != "pass", above)
