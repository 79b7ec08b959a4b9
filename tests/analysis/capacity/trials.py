"""Trials whose measurements are written down by hand. Each has two equal runs of 100 s."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from functools import cache
from typing import Any

from netsim.analysis.capacity.bottlenecks.base import BottleneckCandidate
from netsim.analysis.capacity.trial import Trial, get_trial
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.core.messages import message
from netsim.network.model.entities import Model
from netsim.results.records.accounts import ConnectionUsage
from netsim.results.records.run_record import EndpointRecord, ResourceRecord, TaskRecord
from netsim.results.schema.place import Place
from netsim.results.schema.thresholds import ThresholdResult
from netsim.scenario.problems import format_key_path
from tests.results.made_up import S, Sent, make_model, make_requests, make_resource, make_run

STEADY = (Sent(0, 100),)
_make_requests = cache(make_requests)


def make_web(keys: str = "", others: str = "", **sections: str) -> Model:
    """Return the made-up swarm with these keys in `web`, and with other services."""
    return make_model(services=f"{{web: {{ports: ['80:80'], {keys}}}, {others}}}", **sections)


def send(keys: str) -> str:
    """Return a `load` section in which `users` has these keys."""
    return f"{{users: {{from: outside, to: 'web:80', {keys}}}}}"


def make_trial(
    model: Model, *busy: ResourceRecord, sent: tuple[Sent, ...] = STEADY, **fields: Any
) -> Trial:
    """Return a trial in which each workload has sent the same requests."""
    users = _make_requests(*sent)
    fields = {"workloads": dict.fromkeys(model.scenario.load, users)} | fields
    return Trial(model.scenario, model, [make_run(users, *busy, **fields)] * 2)


def spend(times_s: Mapping[str, float]) -> tuple[Sent, ...]:
    """Return 200 req/s whose latency has these components."""
    total_s = sum(times_s.values())
    return tuple(
        Sent(0, 100, 200 * time_s / total_s, latency_s=total_s, stage=stage)
        for stage, time_s in times_s.items()
    )


def fail(share: float, outcome: str) -> tuple[Sent, ...]:
    """Return 200 req/s, a share of which end with an error."""
    return Sent(0, 100, 200 - 200 * share), Sent(0, 100, 200 * share, outcome)


def use_cpus(node: str, *utilizations: float) -> list[ResourceRecord]:
    return [make_resource(f"{node}/cpu{i}", "cpu", each) for i, each in enumerate(utilizations)]


def use_workers(task: str, rps: float, busy: float, servers: int = 100, **fields: Any) -> Any:
    """Return the pool of a task that gets `rps`, and has `busy` requests in progress on average."""
    fields = {"node": "node-1", "waits": round(100 * rps)} | fields
    return make_resource(f"{task}/workers", "workers", busy / servers, servers, **fields)


def make_task(requests: int = 0, cpus: float = 0, **fields: Any) -> TaskRecord:
    fields = {"cpu_limit": None, "pool_utilization": 0.0} | fields
    return TaskRecord(requests, round(cpus * 100 * S), **fields)


def make_endpoints(**tasks_by_service: Iterable[TaskRecord]) -> dict[str, EndpointRecord]:
    return {
        name: EndpointRecord(0, {}, {f"{name}.{slot}": x for slot, x in enumerate(tasks, 1)})
        for name, tasks in tasks_by_service.items()
    }


def connect(
    balancer: str = "ingress", requests: int = 20_000, opened: int = 50, **delayed: int
) -> dict[Place, ConnectionUsage]:
    """Return the connections of `users` to `web`."""
    return {Place("workload", "users"): ConnectionUsage("web", balancer, requests, opened, delayed)}


def make_candidate(
    code: str, utilization: float = 0.5, owner: str = "web", **fields: Any
) -> BottleneckCandidate:
    """Return a candidate whose relief has its cause and owner as the key path."""
    text = message("bottleneck.backlog", service=f"{code} {owner}")
    return BottleneckCandidate(code, owner, text, {(code, owner): None}, utilization, **fields)


def make_check(margin: float, kind: str = "latency", **fields: Any) -> ThresholdResult:
    """Return a check that passes if its margin is positive."""
    defaults = {
        "text": kind,
        "kind": kind,
        "value": 1 - margin,
        "low": None,
        "high": None,
        "status": "pass" if margin > 0 else "fail",
        "margin": margin,
        "limit": 1,
        "unit": "s" if kind == "latency" else "share",
        "implicit": message("implicit.healthy"),
    }
    return ThresholdResult(**defaults | fields)


def judge(
    trial: Trial,
    *checks: ThresholdResult,
    load: float = 1.0,
    candidates: list[BottleneckCandidate] | None = None,
) -> Evidence:
    """Return the evidence of a trial. `candidates` replace those that it would find."""
    evidence = Evidence(Experiment(trial.scenario, load_factor=load), checks, trial.metrics)
    if candidates is not None:
        get_trial(evidence).bottleneck_candidates = candidates
    return evidence


def get_relief(candidate: BottleneckCandidate) -> dict[str, Any]:
    overrides = candidate.relief
    return {format_key_path(path): value for path, value in overrides.items()}


def describe(candidates: Iterable[BottleneckCandidate]) -> list[tuple[str, str, float, Any]]:
    """Return the cause, owner, rounded utilization and relief of each candidate."""
    return [
        (each.cause_code, each.owner_name, round(each.utilization, 3), get_relief(each))
        for each in candidates
    ]
