"""Splits the outages after an event into phases, by the repair that clients were waiting for.

Phases cover the workload with the longest outage. If errors are sparse, they add up to less than
the error duration.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from statistics import fmean
from typing import NamedTuple, get_args

import numpy as np

from netsim.core.cause import CauseCode
from netsim.core.grouping import group_by_key, sum_by_key
from netsim.core.time_units import PS_PER_S
from netsim.results.impact.causes import Loss, list_losses
from netsim.results.impact.outcome import ClientImpact
from netsim.results.impact.recovery import WorkloadRecovery, get_fault_and_next_fault_times_ps
from netsim.results.records.columns import OutageColumn
from netsim.results.records.failures import FailedRequests, Mechanism
from netsim.results.records.recovery_steps import BALANCER_CHECK_SETTING, RecoveryStep, Repair
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.outcome import RECOVERY_STATES_WORST_FIRST
from netsim.results.schema.phases import LongestPhase, Phase, PhaseKind

_Period = tuple[int, int]
#: For groups of causes: the steps whose end removes them, and the phase while none is in progress.
_WAITS: tuple[tuple[str, tuple[PhaseKind, ...], PhaseKind], ...] = (
    ("task_stopped grace_period daemon_stop", ("stop", "detection"), "other"),
    ("not_ready", ("readiness",), "readiness"),
    ("undetected_node link_down partition", ("fault", "detection"), "detection"),
    ("dead_connection stale_backends failover", (), "reconnection"),
    ("overload", get_args(PhaseKind), "backlog"),
    ("cpu cpu_limit threads workers backlog imbalance", (), "backlog"),
    ("no_entry_node missing_entry", ("fault",), "other"),
    (
        "single_replica slow_writes no_suitable_node missing_dependency",
        get_args(PhaseKind),
        "other",
    ),
)
_WAITS_BY_CAUSE = {
    CauseCode(code): (steps, kind) for codes, steps, kind in _WAITS for code in codes.split()
}


class _Wait(NamedTuple):
    """The steps whose end removes a cause, and the phase and its setting outside those steps."""

    steps: tuple[PhaseKind, ...]
    kind: PhaseKind
    setting: str | None = None


def find_typical_run(impacts: Sequence[ClientImpact]) -> int:
    """Return the run that stands for all: it has the worst outcome, and is nearest to the mean."""
    mean = fmean(each.failed for each in impacts)
    ranks = [
        (
            RECOVERY_STATES_WORST_FIRST.index(each.outcome.state),
            not each.failed,  # A run without failures cannot show what the others lost.
            abs(each.failed - mean),
        )
        for each in impacts
    ]
    return ranks.index(min(ranks))


def find_longest_phase(runs: Sequence[Sequence[Phase]]) -> LongestPhase | None:
    """Return the kind of phase with the most time in all runs, and the setting for most of it."""
    totals_s = sum_by_key(((p.kind, p.setting), p.end_s - p.start_s) for run in runs for p in run)
    if not totals_s:
        return None
    by_kind_s = sum_by_key((kind, total_s) for (kind, _), total_s in totals_s.items())
    kind, setting = max(totals_s, key=lambda key: (by_kind_s[key[0]], totals_s[key]))
    return LongestPhase(kind=kind, setting=setting, duration_s=by_kind_s[kind] / len(runs))


def measure_phases(record: RunRecord, index: int, impact: ClientImpact) -> tuple[Phase, ...]:
    """Return the phases of the event at `index`, in time order and without overlap.

    They cover the outages of the workload that was down for longest, or else the time in which
    sessions were disconnected. In a run without load, they cover the recovery.
    """
    at_ps, next_ps = get_fault_and_next_fault_times_ps(record, index)
    until_ps = next_ps or record.duration_ps
    clients = (WorkloadRecovery(record, name) for name in record.workloads)
    harms = {place.name: harm for place, harm in impact.harms.items() if place.kind == "workload"}
    outages = {x: list(harms[x.place.name].outages_ps) for x in clients if x.place.name in harms}
    attributed = {name: harm for name, harm in harms.items() if harm.own_history}
    worst = max(outages, key=lambda w: sum(end - start for start, end in outages[w]), default=None)
    steps: list[RecoveryStep] = []
    if worst and outages[worst]:
        name = worst.workload.name
        losses = (
            attributed[name].losses
            if name in attributed
            else list_losses(record, name, at_ps, next_ps)
        )
        repairs = _select_repairs(record, losses)
        for outage in outages[worst]:
            steps += _split_outage(
                outage, repairs, losses, worst.history.bucket_ps, record.duration_ps
            )
    elif record.sessions:
        if disconnections := impact.interruptions.get("session"):
            name = max(disconnections, key=lambda each: sum(each.lengths_s)).workload
            steps = list(_split_disconnections(record, name, (at_ps, until_ps)))
    elif not record.workloads:
        end_ps = at_ps + round(impact.recovered_s * PS_PER_S) if impact.recovered_s else until_ps
        steps, _ = _cover((at_ps, end_ps), record.repairs)
    return tuple(
        Phase(
            kind=kind,
            setting=setting,
            start_s=(start_ps - at_ps) / PS_PER_S,
            end_s=(end_ps - at_ps) / PS_PER_S,
            service=service,
        )
        for kind, start_ps, end_ps, setting, service in _merge_adjacent(steps)
    )


def _merge_adjacent(steps: Iterable[RecoveryStep]) -> list[RecoveryStep]:
    merged: list[RecoveryStep] = []
    for step in sorted(steps, key=lambda each: each.start_ps):
        last = merged[-1] if merged else step
        if last._replace(start_ps=last.end_ps, end_ps=step.end_ps) == step and merged:
            merged[-1] = last._replace(end_ps=step.end_ps)
        else:
            merged.append(step)
    return merged


def _split_outage(
    outage: _Period, repairs: Sequence[Repair], losses: Sequence[Loss], bucket_ps: int, run_ps: int
) -> Iterator[RecoveryStep]:
    """Cover an outage with the repairs that block requests, and name the rest by its causes."""
    steps, gaps = _cover(outage, (each for each in repairs if each.is_blocking))
    yield from steps
    for gap in gaps:
        for (awaited, kind, setting), period in _split_by_cause(gap, losses, bucket_ps):
            is_endless = kind == "other" and outage[1] >= run_ps
            name: PhaseKind = "unrecovered" if is_endless else kind
            chains = (tuple(s for s in each.steps if s.kind in awaited) for each in repairs)
            steps, rest = _cover(period, (Repair(chain) for chain in chains if chain))
            yield from (*steps, *(RecoveryStep(name, *each, setting) for each in rest))


def _select_repairs(record: RunRecord, losses: Sequence[Loss]) -> list[Repair]:
    """Leave out the repairs of services at which no request failed. The worst hit comes first."""
    failed = sum_by_key((name, each.total) for each in losses for name in _list_places(each))
    repairs = (each for each in record.repairs if not each.callee or each.callee in failed)
    # Swarm and the load balancer need about as long to detect a crash, so timing cannot decide.
    totals = sum_by_key((each.failure.mechanism, each.total) for each in losses)
    inside = totals.get(Mechanism.SWARM_ROUTING, 0) + totals.get(Mechanism.CALLER_ROUTING, 0)
    if inside > totals.get(Mechanism.BALANCER, 0):
        repairs = (each for each in repairs if each.steps[0].setting != BALANCER_CHECK_SETTING)
    locked_out = sum(x.total for x in losses if x.failure.cause.code == CauseCode.NO_ENTRY_NODE)
    if locked_out > sum(totals.values()) / 2:  # With no other way in, a detection changes nothing.
        repairs = (each for each in repairs if each.callee or each.steps[0].kind != "detection")
    return sorted(repairs, key=lambda each: -failed.get(each.callee, 0))


def _list_places(loss: Loss) -> set[str]:
    last_hops = (hop for sample in loss.failure.samples for hop in sample.hops[-1:])
    return {loss.failure.cause.where, *(hop.callee for hop in last_hops)}


def _get_wait(failure: FailedRequests) -> _Wait:
    if failure.is_backlog or failure.mechanism is Mechanism.HUNG_CALLS:
        return _Wait((), "backlog")
    if failure.client_setting:
        return _Wait((), "reconnection", failure.client_setting)
    if failure.mechanism is Mechanism.UNCHECKED_BALANCER:  # It never detects anything.
        return _Wait(("fault",), "other")
    return _Wait(*_WAITS_BY_CAUSE.get(failure.cause.code, ((), "other")))


def _split_by_cause(
    period: _Period, losses: Sequence[Loss], bucket_ps: int
) -> Iterator[tuple[_Wait, _Period]]:
    """Yield each stretch of a period that has one main cause, from its first to its last error."""
    first = -(-period[0] // bucket_ps)
    end = -(-period[1] // bucket_ps)
    by_wait = group_by_key((_get_wait(x.failure), x.by_bucket[first:end]) for x in losses)
    waits = list(by_wait)
    counts = np.array([np.sum(each, axis=0) for each in by_wait.values()])
    failed = np.flatnonzero(counts.sum(axis=0) > 0).tolist()
    for wait, group in groupby(failed, lambda n: waits[counts[:, n].argmax()]):
        times_ps = [(first + n) * bucket_ps for n in group]
        yield wait, (times_ps[0], min(times_ps[-1] + bucket_ps, period[1]))


def _split_disconnections(record: RunRecord, name: str, period: _Period) -> Iterator[RecoveryStep]:
    """Split the longest disconnection of a session that began in a period."""
    losses = record.sessions[name].outages_ps.clip(max=record.duration_ps)
    since_ps, until_ps = period
    starts_ps = losses[:, OutageColumn.LOST]
    losses = losses[(since_ps <= starts_ps) & (starts_ps < until_ps)]
    if len(losses):
        lengths_ps = losses[:, OutageColumn.SERVED_AGAIN] - losses[:, OutageColumn.LOST]
        lost_ps, noticed_ps, served_ps = losses[np.argmax(lengths_ps)].tolist()
        noticed_ps = served_ps if noticed_ps < 0 else max(lost_ps, noticed_ps)
        steps, gaps = _cover((noticed_ps, served_ps), (r for r in record.repairs if r.is_blocking))
        steps.append(
            RecoveryStep("detection", lost_ps, noticed_ps, f"load.{name}.connection.keepalive")
        )
        steps += (
            RecoveryStep("reconnection", *gap, f"load.{name}.connection.reconnect") for gap in gaps
        )
        yield from (step for step in steps if step.start_ps < step.end_ps)


def _cover(period: _Period, repairs: Iterable[Repair]) -> tuple[list[RecoveryStep], list[_Period]]:
    """Return the steps that fall into a period, and the gaps that they leave.

    Of concurrent repairs, clients waited for the one whose end is nearest to that of the period.
    """
    steps = []
    gaps = [period]
    active = (
        r for r in repairs if r.steps[0].start_ps < period[1] and period[0] < r.steps[-1].end_ps
    )
    for repair in sorted(active, key=lambda each: abs(each.steps[-1].end_ps - period[1])):
        for step in repair.steps:
            for gap in list(gaps):
                start_ps = max(gap[0], step.start_ps)
                end_ps = min(gap[1], step.end_ps)
                if start_ps < end_ps:
                    steps.append(step._replace(start_ps=start_ps, end_ps=end_ps))
                    gaps.remove(gap)
                    gaps += [(a, b) for a, b in ((gap[0], start_ps), (end_ps, gap[1])) if a < b]
    return steps, gaps
