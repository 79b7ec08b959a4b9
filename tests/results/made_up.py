"""Small models, and records that are written down by hand. Times are in seconds."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import cache
from typing import Any, NamedTuple

import numpy as np
import pytest
from numpy.typing import ArrayLike

from netsim.analysis.inputs.loading import loads
from netsim.core.cause import Cause, CauseCode
from netsim.core.messages import message
from netsim.core.stats.intervals import Estimate
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.network.model.entities import Model
from netsim.results.metrics.run_metrics import RunMetrics, compute_run_metrics
from netsim.results.records.accounts import Account
from netsim.results.records.failures import FailedRequests
from netsim.results.records.histogram import BUCKET_COUNT, get_bucket_index
from netsim.results.records.latency_components import COLUMN_BY_LATENCY_COMPONENT, COMPONENT_COUNT
from netsim.results.records.run_record import (
    REQUEST_OUTCOMES,
    RecoveryOutcome,
    ResourceRecord,
    RunRecord,
    SessionRecord,
    WorkloadRecord,
)
from netsim.results.schema.outcome import Outcome
from netsim.results.schema.place import Place
from netsim.scenario.findings import make_finding

S = PS_PER_S
#: The length of an outage bucket. A time slice lasts a second.
BUCKET_PS = S // 10
USERS = Place("workload", "users")
#: The half-width of a 95% interval of three runs, in standard deviations: t(2) / sqrt(3).
T3 = 4.302653 / 3**0.5

_SECTIONS = {
    "netsim": "1",
    "duration": "100s",
    "nodes": "{node: {role: manager, count: 2, cores: 2}}",
    "services": "{web: {replicas: 2, ports: ['80:80'], work: {cpu: 1ms}}}",
    "load": "{users: {from: outside, to: 'web:80', rate: 200/s, connection: {pool: 50}}}",
}


@cache
def make_model(**sections: str) -> Model:
    """Return two nodes with two tasks of `web` and 200 req/s, with some sections replaced."""
    lines = (f"{key}: {value}\n" for key, value in (_SECTIONS | sections).items() if value)
    return build_model(loads("".join(lines), "made-up.yaml"))


def to_ps(seconds: ArrayLike) -> Any:
    return np.round(np.multiply(seconds, float(S))).astype(np.int64)


class Sent(NamedTuple):
    """Evenly spaced requests that end alike. With the outcome `hung`, they never end."""

    since_s: float
    until_s: float
    rps: float = 200
    outcome: str = "completed"
    latency_s: float = 0.001
    stage: str = "app.work"


def make_requests(*parts: Sent, duration_s: int = 100, **fields: Any) -> WorkloadRecord:
    """Return the record of `users`. A response has 1,000 bytes, and is late after a minute."""
    outcomes = np.zeros((duration_s, len(REQUEST_OUTCOMES) + 1), np.int64)
    ended = np.zeros((duration_s, 3), np.int64)
    latency = np.zeros((duration_s, 3), np.int64)
    histogram = np.zeros((duration_s, BUCKET_COUNT), np.int32)
    components = np.zeros((BUCKET_COUNT, COMPONENT_COUNT))
    buckets = np.zeros((10 * duration_s, 5), np.int64)
    ages_ps = [np.zeros(0, np.int64)]
    latency_us = np.zeros(len(buckets), np.int64)

    def count(times_ps: Any, width_ps: int) -> Any:
        length = duration_s * S // width_ps
        return np.bincount(times_ps // width_ps, minlength=length)[:length]

    for part in parts:
        total = round((part.until_s - part.since_s) * part.rps)
        starts_ps = to_ps(part.since_s + np.arange(total) / part.rps)
        latency_ps = int(to_ps(part.latency_s))
        by_slice = count(starts_ps, S)
        by_bucket = count(starts_ps, BUCKET_PS)
        buckets[:, 0] += by_bucket
        if part.outcome == "hung":
            outcomes[:, -1] += by_slice
            buckets[:, 2] += by_bucket
            ages_ps.append((duration_s + 10) * S - starts_ps)
            continue
        outcomes[:, REQUEST_OUTCOMES.index(part.outcome)] += by_slice
        by_end = count(starts_ps + latency_ps, S)
        if part.latency_s >= 10:
            buckets[:, 3] += by_bucket - count(starts_ps + latency_ps, BUCKET_PS)
        if part.outcome != "completed":
            buckets[:, 1] += by_bucket
            ended[:, 1] += by_end
            continue
        buckets[:, 4] += by_bucket * (part.latency_s >= 60)
        latency_us += by_bucket * (latency_ps // 1_000_000)
        ended += np.outer(by_end, (1, 0, 1000))
        latency[:, 1] += by_slice * latency_ps
        latency[:, 2] = np.maximum(latency[:, 2], latency_ps * (by_slice > 0))
        row = get_bucket_index(latency_ps)
        histogram[:, row] += by_slice
        components[row, COLUMN_BY_LATENCY_COMPONENT[part.stage]] += total * latency_ps
    latency[:, 0], latency[:, 1] = np.divmod(latency[:, 1], S)
    completed, _, size_bytes = ended.sum(axis=0).tolist()
    used = np.flatnonzero(histogram.any(axis=0))
    latencies = used, histogram[:, used], components[used]
    arrays = (outcomes, ended, latency, *latencies, buckets[:, :2], buckets[:, 2:])
    fields = {"unserved_ages_ps": np.concatenate(ages_ps)} | fields
    fields["latency_us_by_outage_bucket"] = latency_us
    return WorkloadRecord("users", S, BUCKET_PS, *arrays, completed, size_bytes, **fields)


def make_outage(
    since_s: float, until_s: float, share: float = 1, duration_s: int = 100
) -> WorkloadRecord:
    """Return 200 req/s, a share of which is refused for a time."""
    return make_requests(
        Sent(0, since_s),
        Sent(since_s, until_s, 200 * share, "refused"),
        Sent(since_s, until_s, 200 - 200 * share),
        Sent(until_s, duration_s),
        duration_s=duration_s,
    )


def make_run(
    users: WorkloadRecord | None = None, *busy: ResourceRecord, **fields: Any
) -> RunRecord:
    """Return a run as long as its workload, or of 100 s. The swarm recovers from its events."""
    duration_ps = len(users.histogram) * S if users else 100 * S
    defaults = {
        "seed": 1,
        "replication": 0,
        "duration_ps": duration_ps,
        "complete": True,
        "simulated_ps": duration_ps,
        "events": 1000,
        "slice_ps": S,
        "workloads": {"users": users} if users else {},
        "resources": {each.name: each for each in busy},
        "outcomes": [RecoveryOutcome(Outcome.RECOVERS) for _ in fields.get("failovers", ())],
    }
    return RunRecord(**defaults | fields)


@cache
def make_steady_requests() -> WorkloadRecord:
    """Return 200 req/s that succeed after 1 ms."""
    return make_requests(Sent(0, 100))


def make_busy_run(*busy: ResourceRecord, **fields: Any) -> RunRecord:
    """Return a run in which all requests succeed."""
    return make_run(make_steady_requests(), *busy, **fields)


def make_metrics(*runs: RunRecord, **sections: str) -> RunMetrics:
    return compute_run_metrics(make_model(**sections), runs)


def make_resource(
    name: str, kind: str, utilization: float | Sequence[float], servers: int = 1, **fields: Any
) -> ResourceRecord:
    """Return a resource in a run of 100 s. Several utilizations last equally long, in turn."""
    levels = np.atleast_1d(utilization)
    busy_ps = to_ps(np.repeat(levels, 100 // len(levels)) * servers).tolist()
    fields = {"node": name.partition("/")[0], "busy_by_slice_ps": busy_ps} | fields
    return ResourceRecord(name, kind, servers=servers, busy_ps=sum(busy_ps), **fields)


def make_event(at_s: float, recovered_s: float | None = 0, **fields: Any) -> Any:
    """Return the crash of node-2, unless `fields` say otherwise."""
    event = {"kind": "crash", "target": "node-2", "detail": "", "nodes": (), "services": ()}
    event |= {"at_s": at_s, "recovered_s": recovered_s} | fields
    return {"fault": f"{event['kind']} {event['target']}"} | event


def make_account(
    started: ArrayLike, failed: ArrayLike = 0, in_progress: ArrayLike = 0, waiting: ArrayLike = 0
) -> Account:
    """Return an account from running totals that are read every second."""
    started, failed, in_progress, waiting = np.broadcast_arrays(
        started, failed, in_progress, waiting
    )
    completed = started - failed - in_progress
    return Account(np.arange(len(started)) * S, started, completed, failed, in_progress, waiting)


def make_sessions(*outages_s: tuple[float, float, float], count: int = 100, **fields: Any) -> Any:
    """Return sessions from the times of loss, notice and return. An end above 1e9 is a constant."""
    rows = [[x if x > 1e9 else int(to_ps(x)) for x in each] for each in outages_s]
    fields = {"attempts_by_bucket": {}, "stopped_count": 0, "connections_by_task": {}} | fields
    return SessionRecord(count, np.array(rows, np.int64).reshape(-1, 3), **fields)


def make_cause(code: str, where: str = "web") -> Cause:
    """Return a cause whose message differs from that of any other."""
    text = message("impact.undetected_node", node=f"{code} {where}")
    return Cause(code=CauseCode(code), where=where, message=text)


def make_failure(
    code: str,
    since_s: float,
    until_s: float,
    counts: Sequence[int] = (20, 0, 0, 0),
    where: str = "web",
    **fields: Any,
) -> FailedRequests:
    """Return failures of `users` with the same counts in each bucket: by default, 200 a second."""
    by_bucket = dict.fromkeys(range(round(10 * since_s), round(10 * until_s)), list(counts))
    fields = {"workload": "users", "queue": None, "samples": ()} | fields
    return FailedRequests(cause=make_cause(code, where), counts=by_bucket, **fields)


def near(expected: Any) -> Any:
    """Match numbers that agree in five digits."""
    return pytest.approx(expected, rel=1e-5)


def get_ends(estimate: Estimate) -> tuple[float | None, ...]:
    return estimate.value, estimate.low, estimate.high


def add_finding(model: Model, code: str, service: str) -> Model:
    """Return a copy of a model whose stack file had a finding about a service."""
    finding = make_finding(code, ("stack.yml", 1), message("implicit.no_calls"))
    scenario = model.scenario.model_copy()
    scenario._findings += (finding.model_copy(update={"subjects": (service,)}),)
    return replace(model, scenario=scenario)
