"""Measures what one fault or operation cost at each place, until the next one."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np

from netsim.core.arrays import Float64Array
from netsim.core.cause import CauseCode
from netsim.core.criteria import MAX_ERROR_RATE
from netsim.core.time_units import PS_PER_S
from netsim.results.impact.history import History
from netsim.results.impact.recovery import (
    MIN_TIME_TO_DECLARE_NOT_RECOVERED_PS,
    RECOVERY_CHECK_WINDOW_PS,
    ClientProblem,
    Recovery,
    get_fault_and_next_fault_times_ps,
    get_swarm_recovery_time_ps,
    list_recoveries,
)
from netsim.results.metrics.causes import Loss, rank_causes
from netsim.results.metrics.sessions import (
    SessionDisconnections,
    explain_session_disconnections,
    measure_session_disconnections,
)
from netsim.results.records.accounts import Place
from netsim.results.records.run_record import RunRecord


class Segment(NamedTuple):
    """A part of a shortened update or drain, which lasts until the next part.

    Attributes:
        since_ps: Its start.
        repeats: The tasks or nodes that it stands for, over those that it replaced or drained.
        width: How many times as many of them it handled at once as the real event does.
    """

    since_ps: int = 0
    repeats: float = 1.0
    width: float = 1.0


class Scale(NamedTuple):
    """How a run relates to the event that it stands for. By default, it is that event.

    Attributes:
        load: The real load over the simulated one.
        segments: The parts of the run, in time order.
        is_cut_off: Whether the run ended on purpose while the event went on.
        full_until_ps: Until this time, the run had the real load.
        connections: Takes the place of `load` for the failures that each connection has once.
    """

    load: float = 1.0
    segments: Sequence[Segment] = (Segment(),)
    is_cut_off: bool = False
    full_until_ps: int = 0
    connections: float = 1.0

    def compute_weights(self, history: History, *, is_per_connection: bool = False) -> Float64Array:
        """Return how many real failures a simulated one stands for, in each time bucket."""
        weights = np.ones(len(history.demand))
        for each in self.segments:
            weights[each.since_ps // history.bucket_ps :] = each.repeats
        weights[self.full_until_ps // history.bucket_ps :] *= (
            self.connections if is_per_connection else self.load
        )
        return weights

    def iter_periods(self, since_ps: int, until_ps: int) -> Iterator[tuple[int, int, Segment]]:
        """Yield the start and the end of each segment within a period, and the segment."""
        ends_ps = [*(each.since_ps for each in self.segments[1:]), until_ps]
        for each, end_ps in zip(self.segments, ends_ps, strict=True):
            yield max(since_ps, each.since_ps), max(since_ps, end_ps), each


UNSCALED = Scale()


class Harm(NamedTuple):
    """What an event did at one place in one run, beyond the errors that are usual there.

    Attributes:
        failed: The requests, calls or jobs that were not served, or the sessions that did not
            come back.
        counted: Those of them that were simulated. They are fewer in a scaled run.
        outage_s: How long more than 1% were not served, or the longest disconnection.
        outages_ps: The start and end of each outage in the run.
        problem: Why the place is still badly served at the end, if it is.
        final_error_rate: The fraction that is not served at the end. None without any demand.
        losses: For requests, `failed` by cause and time.
    """

    failed: float = 0.0
    counted: float = 0.0
    outage_s: float = 0.0
    outages_ps: Sequence[tuple[int, int]] = ()
    problem: ClientProblem | None = None
    final_error_rate: float | None = None
    losses: Sequence[Loss] = ()

    @property
    def is_ongoing(self) -> bool:
        """Whether work still fails at the end, so that the figures are lower bounds."""
        return self.problem is not None and self.problem.code == CauseCode.UNSERVED


def measure_harms(record: RunRecord, index: int, scale: Scale = UNSCALED) -> dict[Place, Harm]:
    """Return the harm of the event at `index` to each workload, call, queue and set of sessions.

    Calls that a request waits for count as that request, and optional calls may fail.
    """
    harms = {each.place: _measure(each, index, scale) for each in list_recoveries(record)}
    period_ps = get_fault_and_next_fault_times_ps(record, index)
    for name in record.sessions:
        losses = measure_session_disconnections(record, name, *period_ps)
        harms[Place("session", name)] = _measure_sessions(losses, period_ps[0])
    return harms


def _measure(recovery: Recovery, index: int, scale: Scale) -> Harm:
    record = recovery.record
    start_ps, next_ps = get_fault_and_next_fault_times_ps(record, index)
    until_ps = record.duration_ps if next_ps is None else next_ps
    failures, losses = recovery.measure_failures(start_ps, next_ps)
    counted = failed = float(failures.sum())
    if scale != UNSCALED:
        failed, losses = _scale_up(recovery, failures, losses, scale)
    outage_ps = 0.0
    outages_ps = []
    for begin_ps, end_ps, segment in scale.iter_periods(start_ps, until_ps):
        for first_ps, last_ps in recovery.list_outages_ps(begin_ps, end_ps, segment.width):
            outage_ps += (last_ps - first_ps) * segment.repeats * segment.width
            # The next event also hits the requests that started shortly before it.
            if last_ps != next_ps or last_ps - first_ps > recovery.lead_ps:
                outages_ps.append((first_ps, last_ps))
    settled_ps = get_swarm_recovery_time_ps(record.failovers[index])
    return Harm(
        round(failed, 4),
        round(counted, 4),
        outage_ps / PS_PER_S,
        outages_ps,
        None if scale.is_cut_off else _find_final_problem(recovery, settled_ps, next_ps),
        recovery.measure_excess_error_rate(settled_ps, until_ps),
        losses,
    )


def _scale_up(
    recovery: Recovery, failures: Float64Array, losses: Sequence[Loss], scale: Scale
) -> tuple[float, list[Loss]]:
    """Return the failures and losses of the real event, and correct the history's error rates."""
    history = recovery.history
    if not losses:
        return max(0.0, float((failures * scale.compute_weights(history)).sum())), []
    # Fewer requests need longer to use up the dead connections, which must not look like an outage.
    thin = slice(scale.full_until_ps // history.bucket_ps, None)
    unserved = history.unserved.copy()
    for each in (x for x in losses if x.failure.is_per_connection):
        unserved[thin] -= each.by_bucket[thin] * (1 - 1 / scale.load)
    recovery.history = history._replace(unserved=unserved)
    scaled = [
        x.weigh(scale.compute_weights(history, is_per_connection=x.failure.is_per_connection))
        for x in losses
    ]
    return sum(each.total for each in scaled), scaled


def _find_final_problem(
    recovery: Recovery, settled_ps: int, next_ps: int | None
) -> ClientProblem | None:
    record = recovery.record
    until_ps = record.duration_ps if next_ps is None else next_ps
    if not (problem := recovery.find_problem(settled_ps, until_ps)):
        return None
    if next_ps is not None and next_ps - settled_ps < RECOVERY_CHECK_WINDOW_PS:
        # The next event left the clients no time to recover, so the end of the run decides.
        last_ps = max(map(get_swarm_recovery_time_ps, record.failovers))
        if last_ps < record.duration_ps and not recovery.find_problem(last_ps, record.duration_ps):
            return None
    if problem.code != CauseCode.UNSERVED:
        return problem
    final_ps = max((settled_ps + until_ps) // 2, until_ps - MIN_TIME_TO_DECLARE_NOT_RECOVERED_PS)
    causes = rank_causes(recovery.measure_failures(final_ps, next_ps)[1])
    cause = next((each for each in causes if each.code != CauseCode.UNEXPLAINED), None)
    is_dead = cause is not None and cause.code == CauseCode.DEAD_CONNECTION
    is_severe = problem.error_rate > 0.5 or is_dead or recovery.has_stuck_users(settled_ps)
    is_lasting = until_ps - settled_ps >= MIN_TIME_TO_DECLARE_NOT_RECOVERED_PS
    return problem._replace(cause=cause, is_final=is_severe and is_lasting)


def _measure_sessions(losses: SessionDisconnections, start_ps: int) -> Harm:
    problem = None
    share = losses.ongoing / losses.session_count
    if losses.is_unresolved and (cause := explain_session_disconnections(losses)):
        is_final = losses.permanent > MAX_ERROR_RATE * losses.session_count
        problem = ClientProblem(
            CauseCode.UNSERVED, cause.message, share, cause=cause, is_final=is_final
        )
    outages_ps = [(start_ps, losses.last_end_ps)] if losses.lengths_s else []
    longest_s = max(losses.lengths_s, default=0.0)
    return Harm(losses.ongoing, losses.ongoing, longest_s, outages_ps, problem, share)
