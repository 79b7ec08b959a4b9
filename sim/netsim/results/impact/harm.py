"""Measures what one fault or operation cost at each place.

A failed request belongs to the event that its cause leads to. Other failures belong to the latest
event before them.

A *place* is a workload, an asynchronous call, a queue or the sessions of a workload. Its harm has
three parts:

1. The work that failed, beyond the errors that were usual before the first event.
2. The outages: the times in which more than 1% of the work failed for that reason.
3. The problem that remains at the end, if any. It is *final* if it is severe and still there a
   minute after the swarm has recovered.

The failure matrix may simulate only some steps of a long update or drain. A `Scale` describes such
a run, and its harm is extrapolated to the whole event.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np

from netsim.core.arrays import Float64Array
from netsim.core.cause import Cause, CauseCode
from netsim.core.time_units import PS_PER_S
from netsim.results.impact.causes import Loss, rank_causes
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


class Segment(NamedTuple):
    """A part of a shortened update or drain, which lasts until the next part.

    Attributes:
        since_ps: Its start.
        repeats: The number of real tasks or nodes that each simulated one stands for.
    """

    since_ps: int = 0
    repeats: float = 1.0


class Scale(NamedTuple):
    """How a run relates to the event that it stands for. By default, it is that event.

    Attributes:
        segments: The parts of the run, in time order.
        is_cut_off: Whether the run ended on purpose while the event went on.
    """

    segments: Sequence[Segment] = (Segment(),)
    is_cut_off: bool = False

    @property
    def max_weight(self) -> float:
        """The most real failures that one simulated failure stands for."""
        return max(each.repeats for each in self.segments)

    def compute_weights(self, history: History) -> Float64Array:
        """Return how many real failures a simulated one stands for, in each time bucket."""
        weights = np.ones(len(history.demand))
        for segment in self.segments:
            first_bucket = segment.since_ps // history.bucket_ps
            weights[first_bucket:] = segment.repeats
        return weights

    def iter_periods(self, since_ps: int, until_ps: int) -> Iterator[tuple[int, int, Segment]]:
        """Yield the start and the end of each segment within a period, and the segment."""
        ends_ps = [segment.since_ps for segment in self.segments[1:]]
        ends_ps.append(until_ps)
        for segment, end_ps in zip(self.segments, ends_ps, strict=True):
            yield max(since_ps, segment.since_ps), max(since_ps, end_ps), segment


UNSCALED = Scale()


class Harm(NamedTuple):
    """What an event did at one place in one run, beyond the errors that are usual there.

    Attributes:
        failed: The requests, calls or jobs that were not served, or the sessions that did not
            come back.
        counted: The failures in the run itself, before they are extrapolated to `failed`.
        outage_s: How long more than 1% were not served, or the longest disconnection.
        outages_ps: The start and end of each outage in the run.
        problem: Why the place is still badly served at the end, if it is.
        final_error_rate: The fraction that is not served at the end. None without any demand.
        losses: For requests, `failed` by cause and time.
        delay_s: The longest that a successful request took, if the event held requests up.
        slow_periods_ps: The start and end of each time in which responses were far slower.
        own_history: If failures are booked by their cause, the history with only the event's.
    """

    failed: float = 0.0
    counted: float = 0.0
    outage_s: float = 0.0
    outages_ps: Sequence[tuple[int, int]] = ()
    problem: ClientProblem | None = None
    final_error_rate: float | None = None
    losses: Sequence[Loss] = ()
    delay_s: float = 0.0
    own_history: History | None = None
    slow_periods_ps: Sequence[tuple[int, int]] = ()

    @property
    def is_ongoing(self) -> bool:
        """Whether work still fails at the end, so that the figures are lower bounds."""
        return self.problem is not None and self.problem.code == CauseCode.UNSERVED


def measure_work_harm(recovery: Recovery, index: int, scale: Scale) -> Harm:
    """Return the harm to the requests, calls or jobs of one place."""
    record = recovery.record
    start_ps, next_ps = get_fault_and_next_fault_times_ps(record, index)
    until_ps = get_observation_end_ps(record, next_ps)

    own_history = None
    losses = recovery.list_event_losses(index) if scale == UNSCALED else None
    if losses is None:
        failures, losses = recovery.measure_failures(start_ps, next_ps)
    else:
        failures = sum((each.by_bucket for each in losses), np.zeros(len(recovery.history.demand)))
        own_history = recovery.history._replace(unserved=failures)
    counted = float(failures.sum())
    failed = counted
    if scale != UNSCALED:
        failed, losses = _extrapolate_failures(recovery.history, failures, losses, scale)

    if own_history is None:
        outage_s, outages_ps = _measure_outages(recovery, start_ps, next_ps, scale)
    else:
        outages_ps = own_history.list_outages_ps(start_ps, record.duration_ps)
        outage_s = sum(last_ps - first_ps for first_ps, last_ps in outages_ps) / PS_PER_S
    problem = (
        None
        if scale.is_cut_off
        else _find_remaining_problem(recovery, recovery.record.failovers[index], next_ps)
    )
    return Harm(
        failed=round(failed, 4),
        counted=round(counted, 4),
        outage_s=outage_s,
        outages_ps=outages_ps,
        problem=problem,
        final_error_rate=_measure_final_error_rate(recovery, index, losses, until_ps),
        losses=losses,
        delay_s=recovery.measure_delay_ps(start_ps, until_ps) / PS_PER_S,
        own_history=own_history,
        slow_periods_ps=recovery.list_slow_periods_ps(start_ps, until_ps),
    )


def _measure_final_error_rate(
    recovery: Recovery, index: int, losses: Sequence[Loss], until_ps: int
) -> float | None:
    """Return the unusual error rate that is left once the services that can come back have."""
    record = recovery.record
    settled_ps = get_swarm_recovery_time_ps(record.failovers[index])
    rate = recovery.measure_excess_error_rate(settled_ps, until_ps)
    cause = record.outcomes[index].cause if index < len(record.outcomes) else None
    if not rate or cause is None or cause.code != CauseCode.NO_SUITABLE_NODE:
        return rate
    running = {name for name, service in record.final_services.items() if service.nodes}
    temporary = [x for x in losses if x.failure.cause.where in running and x.by_bucket.any()]
    back_ps = max(
        (int(np.flatnonzero(x.by_bucket)[-1]) * x.bucket_ps for x in temporary), default=0
    )
    is_back_late = (settled_ps + until_ps) // 2 < back_ps < until_ps - PS_PER_S
    if not is_back_late:
        return rate
    # A few seconds without a failure do not show that the errors have ended.
    return recovery.measure_excess_error_rate(back_ps, until_ps) or rate


def _extrapolate_failures(
    history: History, failures: Float64Array, losses: Sequence[Loss], scale: Scale
) -> tuple[float, list[Loss]]:
    """Return the number of failures in the real event, and their causes if these are recorded."""
    weights = scale.compute_weights(history)
    if not losses:
        return max(0.0, float((failures * weights).sum())), []
    real_losses = [loss.weigh(weights) for loss in losses]
    return sum(loss.total for loss in real_losses), real_losses


def _measure_outages(
    recovery: Recovery, start_ps: int, next_ps: int | None, scale: Scale
) -> tuple[float, list[tuple[int, int]]]:
    """Return the seconds of outage in the real event, and the start and end of each in the run."""
    until_ps = get_observation_end_ps(recovery.record, next_ps)
    total_ps = 0.0
    outages_ps = []
    for begin_ps, end_ps, segment in scale.iter_periods(start_ps, until_ps):
        for first_ps, last_ps in recovery.list_outages_ps(begin_ps, end_ps):
            length_ps = last_ps - first_ps
            if last_ps == next_ps:
                # The next event also hits the requests that started shortly before it.
                began_ps = _find_first_error_ps(recovery.history, first_ps, last_ps)
                if began_ps > start_ps and last_ps - began_ps <= recovery.lead_ps:
                    continue
            total_ps += length_ps * segment.repeats
            outages_ps.append((first_ps, last_ps))
    return total_ps / PS_PER_S, outages_ps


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

    cause = _find_cause_of_last_failures(recovery, settled_ps, next_ps)
    has_dead_connections = cause is not None and cause.code == CauseCode.DEAD_CONNECTION
    is_severe = problem.is_severe or has_dead_connections or recovery.has_stuck_users(settled_ps)
    # If the swarm never recovers, its clients have been waiting since the event.
    since_ps = event["at_s"] * PS_PER_S if event.get("recovered_s") is None else settled_ps
    is_lasting = until_ps - since_ps >= MIN_TIME_TO_DECLARE_NOT_RECOVERED_PS
    is_lasting |= recovery.record.cut_short_by == "collapse"
    # Swarm does not replace an entry node, so there is nothing to wait for.
    is_locked_out = cause is not None and cause.code == CauseCode.NO_ENTRY_NODE
    if is_locked_out and problem.persists and next_ps is None:
        is_lasting |= until_ps - settled_ps >= RECOVERY_CHECK_WINDOW_PS
    return problem._replace(cause=cause, is_final=is_severe and is_lasting)


def _has_recovered_by_end_of_run(recovery: Recovery) -> bool:
    """Return whether the place is served as usual after the swarm's last recovery in the run."""
    record = recovery.record
    settled_ps = max(get_swarm_recovery_time_ps(event) for event in record.failovers)
    if settled_ps >= record.duration_ps:
        return False
    return recovery.find_problem(settled_ps, record.duration_ps) is None


def _find_cause_of_last_failures(
    recovery: Recovery, settled_ps: int, next_ps: int | None
) -> Cause | None:
    """Return the main known cause in the second half of the time since `settled_ps`.

    At most the last minute is used, so that causes which have ended do not count.
    """
    until_ps = get_observation_end_ps(recovery.record, next_ps)
    midpoint_ps = (settled_ps + until_ps) // 2
    since_ps = max(midpoint_ps, until_ps - MIN_TIME_TO_DECLARE_NOT_RECOVERED_PS)
    _, losses = recovery.measure_failures(since_ps, next_ps)
    for cause in rank_causes(losses):
        if cause.code != CauseCode.UNEXPLAINED:
            return cause
    return None
