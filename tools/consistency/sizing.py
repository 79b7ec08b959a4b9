"""The checks that `run` confirms the max load and each answer of `plan` and `fix`.

The swarms are of the kinds in which a search is most likely to simulate another system than a plain
run does: limited by the network, with several load profiles, autoscaled, or with a large TLS pool.
"""

from __future__ import annotations

import random
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import netsim
from tools.consistency.case import Case, run_until_max_load
from tools.consistency.long_run import SEED_OFFSET, describe_unmet, is_clear_failure, measure_unmet
from tools.consistency.registry import Figure, Observation, consistency_check

ANSWER_HOLDS = Figure("a passed answer of plan or fix does not clearly fail in run")
ANSWERED = Figure("plan or fix passes an answer", at_least=0.5)
LOW_END_RUNS = Figure("run --load passes at the low end of the max load", at_least=0.95)
HIGH_END_STOPS = Figure("run --load does not pass 10% above its high end", at_least=0.95)
KINDS = ("link", "profiles", "autoscaler", "tls-pool", "conntrack")
CATALOG = {
    "small": {"cores": 1, "memory": "1GiB", "nic": {"rate": "10Mbit"}, "price": "5 EUR/month"},
    "large": {"cores": 2, "memory": "4GiB", "nic": {"rate": "20Mbit"}, "price": "12 EUR/month"},
}


def generate_swarm(seed: int) -> dict[str, Any]:
    """Return a scenario whose three workers are 35% to 90% utilized in the way of its kind."""
    rng = random.Random(seed)
    kind = KINDS[seed % len(KINDS)]
    rps = rng.choice([30, 45])
    busy = 3 * rng.uniform(0.35, 0.9)
    time = {"lognormal": {"mean": f"{1000 * busy / rps:.1f}ms", "cv": rng.choice([0.3, 1])}}
    worker: dict[str, Any] = {"count": 3, "cores": 1}
    web: dict[str, Any] = {
        "ports": ["80:80"],
        "placement": {"constraints": ["node.role == worker"]},
    }
    on_each = {"mode": "global", "ports": [{"published": 80, "target": 80, "mode": "host"}]}
    users = {"from": "outside", "to": "web:80", "rate": f"{rps}/s", "timeout": "5s"}
    load: dict[str, Any] = {"users": users | {"connection": "new"}}
    if kind == "link":
        worker["nic"] = {"rate": "2Mbit"}
        web |= on_each
        load["users"] |= {"response_size": f"{0.9 * busy * 250_000 / rps:.0f}B"}
    elif kind == "conntrack":  # A node with 1 GiB takes 68 new connections per second.
        worker["memory"] = "1GiB"
        web |= on_each
        load["users"]["rate"] = f"{68 * busy:.0f}/s"
    elif kind == "autoscaler":
        rule = {"target": {"requests": f"{rng.uniform(0.4, 0.8) * rps / busy:.1f}/s"}, "max": 8}
        web |= {"replicas": 4, "work": {"io_wait": time, "workers": 1}, "autoscale": rule}
        load["users"]["connection"] = rng.choice(["new", "new", {"pool": 72}])
    else:
        web |= rng.choice([{"mode": "global"}, {"replicas": 6}]) | {"work": {"cpu": time}}
    if kind == "tls-pool":
        load["users"]["connection"] = {"pool": rng.choice([100, 300, 600]), "tls": True}
    if kind == "profiles":
        low = f"{0.2 * rps}/s"
        high = f"{0.6 * rps}/s"
        for name in ("users", "apps"):
            top_s = rng.choice([4, 12, 3600])
            peak = [[f"{top_s}s", high], [f"{top_s + 3}s", high]]
            points = [["0s", low], *peak, [f"{top_s + 6}s", low]]
            load[name] = users | {"rate": {"poisson": points}}
    return {
        "netsim": 1,
        "seed": seed,
        "duration": "20s",
        "nodes": {"manager": {"role": "manager", "count": 3}, "worker": worker},
        "services": {"web": web},
        "load": load,
        "thresholds": [f"*.latency.p95 < {rng.choice([500, 800, 1500])}ms"],
    }


def _run(file: Path, seed: int, values: dict[str, Any], load: float = 1.0) -> netsim.Result:
    """Return the verdict of a default run with another seed."""
    scenario = netsim.load(file, netsim.Overrides(set=values, load=load))
    stopping = netsim.Stopping(until_decided=True)
    return netsim.run(scenario, seed=seed + SEED_OFFSET, effort="verdict", stopping=stopping)


def _confirm(name: str, results: Sequence[netsim.Result]) -> Iterator[Observation]:
    failed = [each for result in results for each in result.thresholds if is_clear_failure(each)]
    yield ANSWERED.observe(float(bool(results)), name)
    if results:
        yield ANSWER_HOLDS.observe(not failed, f"{name}: {describe_unmet(failed)}")


@consistency_check("load-interval")
def check_load_interval(case: Case) -> Iterator[Observation]:
    """Run the loads at both ends of the max load's interval."""
    file = case.write("swarm.yaml", case.draw_scenario(generate_swarm))
    factor = run_until_max_load(file, case.seed).summary.capacity.factor
    if factor.low:
        checks = _run(file, case.seed, {}, factor.low).thresholds
        unmet = describe_unmet(checks)
        yield LOW_END_RUNS.observe(not unmet, f"{factor}: {unmet}", measure_unmet(checks))
    if factor.high:
        status = _run(file, case.seed, {}, 1.1 * factor.high).status
        yield HIGH_END_STOPS.observe(status != "pass", factor)


@consistency_check("answers")
def check_answers(case: Case) -> Iterator[Observation]:
    """Apply the answers of `plan --min-nodes`, `plan --cheapest` and `fix --n-plus 1`."""
    file = case.write("swarm.yaml", case.draw_scenario(generate_swarm))
    seed = case.seed
    plan = netsim.plan(file, min_nodes="worker")
    values = {"nodes.worker.count": round(plan.summary.value or 0)}
    yield from _confirm("min-nodes", [_run(file, seed, values)] if plan.status == "found" else [])

    plan = netsim.plan(file, cheapest="worker", catalog=case.write("catalog.yaml", CATALOG))
    machines = {"nodes.worker": CATALOG.get(plan.machine, {}) | {"count": plan.count}}
    load = 1 + plan.question.margin
    yield from _confirm(
        "cheapest", [_run(file, seed, machines | plan.set, load)] if plan.count else []
    )

    fix = netsim.fix(file, n_plus=1)
    patch = {path: value for change in fix.changes for path, value in change.set.items()}
    crash = {"warmup": "90s", "faults": [{"at": "-70s", "crash": f"worker-{1 + seed % 3}"}]}
    variants = (patch, patch | crash) if fix.status == "pass" else ()
    yield from _confirm("n-plus", [_run(file, seed, each) for each in variants])
