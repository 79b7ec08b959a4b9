"""The check that the gate on a lost node agrees with long plain runs of each crash."""

from __future__ import annotations

import random
from collections.abc import Iterator

import netsim
from netsim.results.schema.thresholds import Status, combine_statuses
from tools.consistency.case import Case
from tools.consistency.long_run import SEED_OFFSET, describe_unmet
from tools.consistency.registry import Figure, Observation, consistency_check
from tools.consistency.scenarios import Keys

IS_SAFE = Figure("a gate on a lost node that passes has no crash whose long runs fail")
IS_FAIR = Figure("one that fails has a crash whose long runs do not pass")
AGREES = Figure("it is decided, unless the long runs are not", at_least=0.8)

#: The long runs of a crash begin to measure this long after it.
SETTLING_S, LONG_DURATION_S, LONG_RUNS = 90, 120, 4


def generate_swarm(seed: int) -> Keys:
    """Return a swarm whose workers are 55% to 90% busy once one of them is lost."""
    rng = random.Random(seed)
    workers = rng.randint(3, 4)
    rps = 40
    busy_cpus = rng.uniform(0.55, 0.9) * 2 * (workers - 1)
    api_ms = round(1000 * 0.7 * busy_cpus / rps)
    job_ms = round(1000 * 0.2 * busy_cpus / (0.25 * rps))
    on_workers = {"placement": {"constraints": ["node.role == worker"]}}
    on_manager = {"placement": {"constraints": ["node.hostname == manager-1"]}}
    pool = {"pool": rng.choice((8, 32)), "max_age": rng.choice(("20s", "10m"))}
    web = {
        "replicas": workers,
        "ports": ["80:80"],
        "work": {"cpu": "3ms", "workers": 200},
        "calls": [
            {"to": "api", "connection": pool, "timeout": "3s"},
            {"publish": "jobs", "share": "25%", "timeout": "1s"},
        ],
    }
    api = {
        "replicas": rng.choice((workers, 2 * workers, workers + 2)),
        "work": {"cpu": {"lognormal": {"mean": f"{api_ms}ms", "cv": 0.7}}, "workers": 32},
    }
    consumer = {"replicas": workers, "consume": "jobs", "work": {"cpu": f"{job_ms}ms"}}
    users = {"to": "web:80", "rate": f"{rps}/s", "connection": {"pool": 100}, "timeout": "5s"}
    browsers = {"to": "chat:81", "sessions": 100, "client": "socket-io"}
    return {
        "netsim": 1,
        "seed": seed,
        "duration": "20s",
        "nodes": {
            "manager": {"count": 3, "role": "manager"},
            "worker": {"count": workers, "cores": 2},
        },
        "outside": {"load_balancer": {"healthcheck": {"interval": "2s", "failures": 2}}},
        "services": {
            "web": web | on_workers,
            "api": api | on_workers,
            "consumer": consumer | on_workers,
            "chat": {"replicas": 2, "ports": ["81:81"]} | on_workers,
            "broker": on_manager,
        },
        "queues": {"jobs": {"at": "broker"}},
        "load": {"users": {"from": "outside"} | users, "browsers": {"from": "outside"} | browsers},
        "thresholds": [f"users.latency.p95 < {rng.randint(6, 10) * api_ms}ms", "users.errors < 1%"],
    }


def judge_long_runs(case: Case, node: str) -> netsim.Result:
    """Return plain runs that begin to measure long after a crash, with other seeds."""
    values = {
        "warmup": f"{SETTLING_S + 5}s",
        "duration": f"{LONG_DURATION_S}s",
        "faults": f"[{{at: -{SETTLING_S}s, crash: {node}}}]",
    }
    scenario = netsim.load(case.file, values)
    return netsim.run(scenario, seed=scenario.seed + SEED_OFFSET, runs=LONG_RUNS, effort="verdict")


@consistency_check("spares")
def check_spares(case: Case) -> Iterator[Observation]:
    """Compare `redundancy.nodes >= 1` with the state after the crash of each worker."""
    case.draw_scenario(generate_swarm)
    texts = [*case.scenario.thresholds, "redundancy.nodes >= 1 except broker"]
    gate = netsim.run(case.scenario.with_thresholds(texts), effort="verdict")
    statuses: list[Status] = []
    details = [f"gate: {gate.status}", *describe_unmet(gate.thresholds)]
    for node in case.scenario.match_nodes("worker-*"):
        result = judge_long_runs(case, node)
        statuses.append(result.status)
        details += (f"{node}: {each}" for each in describe_unmet(result.thresholds))
        if result.status == "fail":
            break
    truth = combine_statuses(statuses)
    yield IS_SAFE.observe((gate.status, truth) != ("pass", "fail"), details)
    yield IS_FAIR.observe((gate.status, truth) != ("fail", "pass"), details)
    yield AGREES.observe(gate.status != "inconclusive" or truth == "inconclusive", details)
