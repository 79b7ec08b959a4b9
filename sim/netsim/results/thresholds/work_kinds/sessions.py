"""Sessions, which are connections that clients keep open."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from statistics import fmean
from typing import Any, ClassVar

from netsim.core.criteria import MAX_ERROR_RATE
from netsim.core.messages import message
from netsim.core.stats.intervals import Estimate, estimate_mean
from netsim.results.impact.sessions import (
    measure_disconnected_share,
    measure_routine_share,
    measure_session_disconnections,
)
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.metrics.sessions import compute_session_metrics
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.place import Place
from netsim.results.schema.thresholds import Status, ThresholdResult
from netsim.results.thresholds.verdict import (
    build_condition_verdict,
)
from netsim.results.thresholds.work_kinds.base import Reader, WorkKind
from netsim.scenario.fan_out import count_session_calls
from netsim.scenario.schema.root import Scenario

#: Fewer sessions that keep being closed can all be connected by chance when a run ends.
MIN_SESSIONS = 20


def _read_sessions_per_task(name: str, metrics: RunMetrics) -> Estimate:
    counts = (run.sessions[name].connections_by_task.values() for run in metrics.records)
    return estimate_mean(max(each, default=0) for each in counts).clip(0)


class Sessions(WorkKind):
    """The workloads that have `sessions`."""

    place_kind = "session"
    noun = "session workload"
    readers: ClassVar[Mapping[str, Reader]] = {
        "disconnected": lambda name, metrics: compute_session_metrics(
            name, metrics.records
        ).disconnected_s["max"],
        "disconnections": lambda name, metrics: (
            compute_session_metrics(name, metrics.records).disconnections
        ),
        "reconnect_rate": lambda name, metrics: (
            compute_session_metrics(name, metrics.records).peak_reconnects_per_s
        ),
        "per_task": _read_sessions_per_task,
    }
    is_noticed_by_users = True

    def list_names(self, scenario: Scenario) -> Collection[str]:
        """Return the workloads."""
        return scenario.sessions

    def summarize(self, records: Sequence[RunRecord]) -> dict[str, Any]:
        """Return the section `sessions`."""
        names = records[0].sessions
        return {"sessions": {name: compute_session_metrics(name, records) for name in names}}

    def list_stateful_services(self, scenario: Scenario) -> Iterable[str]:
        """Return all services if there are sessions, because each may hold or admit some."""
        return scenario.services if scenario.sessions else ()

    def find_min_load(self, scenario: Scenario, missed: ThresholdResult) -> float:
        """Return the fraction of the load that has `MIN_SESSIONS`, if these do not stay open."""
        if missed.kind != "sessions" or missed.place is None:
            return 0.0
        return min(1.0, MIN_SESSIONS / (scenario.sessions[missed.place.name].sessions or 1))

    def list_default_checks(self, metrics: RunMetrics) -> Iterator[ThresholdResult]:
        """Yield the check that each workload's sessions stay connected."""
        for name in metrics.model.scenario.sessions:
            yield _judge_sessions_stay_connected(name, metrics)

    def needs_whole_warmup(self, scenario: Scenario) -> bool:
        """Sessions connect during the warm-up, so a shorter one would be a larger burst."""
        return bool(scenario.sessions)

    def is_steady(self, scenario: Scenario) -> bool:
        """Return whether all sessions connect in the warm-up, and no proxy closes idle ones."""
        length_ps = scenario.warmup_ps + scenario.duration
        for name, load in scenario.sessions.items():
            if load.start:
                return False
            keepalive = load.connection.keepalive
            ping_interval_ps = keepalive.interval if keepalive else 0
            for proxied in count_session_calls(scenario, name):
                timeout_ps = proxied.spec.timeout
                if timeout_ps and timeout_ps < min(ping_interval_ps, length_ps):
                    return False
        return True

    def is_unsettled(self, record: RunRecord) -> bool:
        """Return whether many sessions are still disconnected at the end of a run."""
        losses = (measure_session_disconnections(record, name) for name in record.sessions)
        return any(each.is_unresolved for each in losses)


def _judge_sessions_stay_connected(name: str, metrics: RunMetrics) -> ThresholdResult:
    """Check that the long-lived connections (sessions) of the workload `name` stay connected.

    The check fails if more than 1% are disconnected just before the first fault or operation, or at
    the end of the run. It is inconclusive if they may still be recovering from an event.
    """
    scenario = metrics.model.scenario
    events = metrics.failovers
    may_be_recovering = bool(events) and all(event.outcome != "not_recovered" for event in events)
    violation = None
    status: Status = "fail"
    for at_ps in (scenario.undisturbed_ps, scenario.duration):
        fraction = fmean(measure_disconnected_share(run, name, at_ps) for run in metrics.records)
        if fraction > MAX_ERROR_RATE:
            is_before = at_ps < scenario.duration
            routine = fmean(measure_routine_share(run, name) for run in metrics.records)
            is_routine = routine > fraction / 2
            is_final = is_before or not may_be_recovering
            status = "fail" if is_final else "inconclusive"
            violation = message(
                "sessions.not_connected",
                fraction=fraction,
                is_before=is_before,
                is_final=is_final,
                is_routine=is_routine,
            )
            break
    return build_condition_verdict(
        "sessions",
        f"sessions.{name}.connected",
        message("sessions.connected", workload=name),
        violation,
        status,
        place=Place("session", name),
    )
