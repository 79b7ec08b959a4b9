"""Measures what one fault or operation cost at each place.

A failed request belongs to the event that its cause leads to. Other failures belong to the latest
event before them.

A *place* is a workload, an asynchronous call, a queue or the sessions of a workload. Its harm has
three parts:

1. The work that failed, beyond the errors that were usual before the first event.
2. The outages: the times in which more than 1% of the work failed for that reason.
3. The problem that remains at the end, if any. It is *final* if it is severe and still there a
   minute after the swarm has recovered.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

import numpy as np

from netsim.core.cause import Cause, CauseCode
from netsim.core.time_units import PS_PER_S
from netsim.network.linux.tcp import load_tcp_constants
from netsim.results.impact.causes import MIN_MENTIONED_SHARE, Loss, rank_causes
from netsim.results.impact.history import History
from netsim.results.impact.recovery import (
    MIN_TIME_TO_DECLARE_NOT_RECOVERED_PS,
    RECOVERY_CHECK_WINDOW_PS,
    ClientProblem,
    Recovery,
    get_fault_and_next_fault_times_ps,
    get_observation_end_ps,
    get_swarm_recovery_time_ps,
)
from netsim.results.records.run_record import RecordedEvent


class Harm(NamedTuple):
    """What an event did at one place in one run, beyond the errors that are usual there.

    Attributes:
        failed: The requests, calls or jobs that were not served, or the sessions that did not
            come back.
        outage_s: How long more than 1% were not served, or the longest disconnection.
        outages_ps: The start and end of each outage in the run.
        problem: Why the place is still badly served at the end, if it is.
        final_error_rate: The fraction that is not served at the end. None without any demand.
        rate_per_s: The requests, calls or jobs that the place has in a second.
        losses: For requests, `failed` by cause and time.
        delay_s: The longest that a successful request took, if the event held requests up.
        slow_periods_ps: The start and end of each time in which responses were far slower.
        own_history: If failures are attributed by their cause, the history with only the event's.
        may_go_on: Whether a light run has too few requests here to show that the errors have ended.
    """

    failed: float = 0.0
    outage_s: float = 0.0
    outages_ps: Sequence[tuple[int, int]] = ()
    problem: ClientProblem | None = None
    final_error_rate: float | None = None
    losses: Sequence[Loss] = ()
    delay_s: float = 0.0
    own_history: History | None = None
    slow_periods_ps: Sequence[tuple[int, int]] = ()
    rate_per_s: float = 0.0
    may_go_on: bool = False

    @property
    def is_ongoing(self) -> bool:
        """Whether work still fails at the end, so that the figures are lower bounds."""
        return self.problem is not None and self.problem.code == CauseCode.UNSERVED


def measure_work_harm(recovery: Recovery, index: int) -> Harm:
    """Return the harm to the requests, calls or jobs of one place."""
    record = recovery.record
    start_ps, next_ps = get_fault_and_next_fault_times_ps(record, index)
    until_ps = get_observation_end_ps(record, next_ps)

    own_history = None
    losses = recovery.list_event_losses(index)
    if losses is None:
        failures, losses = recovery.measure_failures(start_ps, next_ps)
    else:
        failures = sum((each.by_bucket for each in losses), np.zeros(len(recovery.history.demand)))
        own_history = recovery.history._replace(unserved=failures)

    if own_history is None:
        outages_ps = _list_outages_ps(recovery, start_ps, next_ps)
    else:
        outages_ps = own_history.list_outages_ps(start_ps, record.duration_ps)
    outage_s = sum(last_ps - first_ps for first_ps, last_ps in outages_ps) / PS_PER_S
    settled_ps = get_swarm_recovery_time_ps(record.failovers[index])
    problem = _find_remaining_problem(recovery, record.failovers[index], next_ps)
    return Harm(
        failed=round(float(failures.sum()), 4),
        outage_s=outage_s,
        outages_ps=outages_ps,
        problem=problem,
        final_error_rate=recovery.measure_final_error_rate(settled_ps, until_ps),
        rate_per_s=_measure_rate_per_s(recovery),
        losses=losses,
        delay_s=recovery.measure_delay_ps(start_ps, until_ps) / PS_PER_S,
        own_history=own_history,
        slow_periods_ps=recovery.list_slow_periods_ps(start_ps, until_ps),
    )


def _measure_rate_per_s(recovery: Recovery) -> float:
    return float(recovery.history.demand.sum()) * PS_PER_S / max(1, recovery.record.duration_ps)


def _list_outages_ps(
    recovery: Recovery, start_ps: int, next_ps: int | None
) -> list[tuple[int, int]]:
    """Return the start and end of each outage that an event has caused."""
    until_ps = get_observation_end_ps(recovery.record, next_ps)
    outages_ps = []
    for first_ps, last_ps in recovery.list_outages_ps(start_ps, max(start_ps, until_ps)):
        if last_ps == next_ps:
            # The next event also hits the requests that started shortly before it.
            began_ps = _find_first_error_ps(recovery.history, first_ps, last_ps)
            if began_ps > start_ps and last_ps - began_ps <= recovery.lead_ps:
                continue
        outages_ps.append((first_ps, last_ps))
    return outages_ps


def _find_first_error_ps(history: History, since_ps: int, until_ps: int) -> int:
    """Return when the errors of an outage begin. Its first window can start a second earlier."""
    first_bucket = since_ps // history.bucket_ps
    with_errors = np.flatnonzero(history.unserved[first_bucket : until_ps // history.bucket_ps])
    if not len(with_errors):
        return until_ps
    return since_ps + int(with_errors[0]) * history.bucket_ps


def _find_remaining_problem(
    recovery: Recovery, event: RecordedEvent, next_ps: int | None
) -> ClientProblem | None:
    """Return why the place is still badly served at the next event or the end of the run."""
    settled_ps = get_swarm_recovery_time_ps(event)
    until_ps = get_observation_end_ps(recovery.record, next_ps)
    problem = recovery.find_problem(settled_ps, until_ps)
    if problem is None:
        return None
    # If the next event left the clients no time to recover, the end of the run decides.
    is_interrupted = next_ps is not None and next_ps - settled_ps < RECOVERY_CHECK_WINDOW_PS
    if is_interrupted and _has_recovered_by_end_of_run(recovery):
        return None
    if problem.code != CauseCode.UNSERVED:
        return problem

    causes = _rank_causes_of_last_failures(recovery, settled_ps, next_ps)
    cause = next(iter(causes), None)
    has_dead_connections = cause is not None and cause.code == CauseCode.DEAD_CONNECTION
    is_severe = problem.is_severe or has_dead_connections or recovery.has_stuck_users(settled_ps)
    # If the swarm never recovers, its clients have been waiting since the event.
    since_ps = event["at_s"] * PS_PER_S if event.get("recovered_s") is None else settled_ps
    is_lasting = until_ps - since_ps >= MIN_TIME_TO_DECLARE_NOT_RECOVERED_PS
    is_lasting |= recovery.record.cut_short_by in ("collapse", "lasting")
    # Swarm does not replace an entry node, so there is nothing to wait for.
    is_locked_out = cause is not None and cause.code == CauseCode.NO_ENTRY_NODE
    if is_locked_out and problem.persists and next_ps is None:
        is_lasting |= until_ps - settled_ps >= RECOVERY_CHECK_WINDOW_PS
    ends_within_s = _find_end_by_timers_s(causes, settled_ps / PS_PER_S - event["at_s"])
    return problem._replace(
        cause=cause, is_final=is_severe and is_lasting, ends_within_s=ends_within_s
    )


def _find_end_by_timers_s(causes: Mapping[Cause, Sequence[Loss]], settled_s: float) -> float | None:
    """Return how long after an event timers end the main causes of its failures, if they all do.

    A caller can have looked up a task just before the swarm settled, `settled_s` after the event.
    """
    ends_s = list[float]()
    for cause, losses in causes.items():
        if ends_s and (cause.share or 0) < MIN_MENTIONED_SHARE:
            break
        timers_ps = [each.failure.timer_ps for each in losses]
        if cause.code == CauseCode.DEAD_CONNECTION:
            ends_s.append(load_tcp_constants().give_up_ps / PS_PER_S)
        elif all(timers_ps):
            ends_s.append(settled_s + max(timers_ps) / PS_PER_S)
        else:
            return None
    return max(ends_s, default=None)


def _has_recovered_by_end_of_run(recovery: Recovery) -> bool:
    """Return whether the place is served as usual after the swarm's last recovery in the run."""
    record = recovery.record
    settled_ps = max(get_swarm_recovery_time_ps(event) for event in record.failovers)
    if settled_ps >= record.duration_ps:
        return False
    return recovery.find_problem(settled_ps, record.duration_ps) is None


def _rank_causes_of_last_failures(
    recovery: Recovery, settled_ps: int, next_ps: int | None
) -> dict[Cause, list[Loss]]:
    """Return the known causes in the second half of the time since `settled_ps`.

    At most the last minute is used, so that causes which have ended do not count.
    """
    until_ps = get_observation_end_ps(recovery.record, next_ps)
    midpoint_ps = (settled_ps + until_ps) // 2
    since_ps = max(midpoint_ps, until_ps - MIN_TIME_TO_DECLARE_NOT_RECOVERED_PS)
    _, losses = recovery.measure_failures(since_ps, next_ps)
    ranked = rank_causes(losses)
    return {cause: x for cause, x in ranked.items() if cause.code != CauseCode.UNEXPLAINED}
