"""What an event did to sessions: how many it broke, for how long, and why they stayed down."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from statistics import fmean
from typing import Any, NamedTuple

import numpy as np
import numpy.typing as npt

from netsim.core.arrays import Int64Array
from netsim.core.cause import Cause, CauseCode
from netsim.core.criteria import MAX_ERROR_RATE
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.results.impact.harm import Harm
from netsim.results.impact.meter import HarmMeter
from netsim.results.impact.recovery import (
    ClientProblem,
    get_fault_and_next_fault_times_ps,
)
from netsim.results.records.columns import OutageColumn
from netsim.results.records.run_record import (
    OUTAGE_IS_PERMANENT,
    RECONNECT_BUCKET_PS,
    RunRecord,
)
from netsim.results.schema.other_work import SessionImpact
from netsim.results.schema.place import Place

#: Clients are slow to notice a dead server if they need this long on average. Swarm has replaced
#: the task by then.
SLOW_DISCONNECT_DETECTION_S = 20
#: Reconnections are a storm from this rate on, at which TLS handshakes alone keep a CPU busy.
MIN_RECONNECT_STORM_PER_S = 1000


class SessionDisconnections(NamedTuple):
    """The disconnections of one workload's long-lived connections (sessions) in part of a run.

    Attributes:
        workload: The name of the workload.
        lengths_s: The length of each disconnection, up to the end of the run.
        unnoticed_s: For each disconnection, the time until the client noticed it.
        attempts_by_bucket: The number of attempts to reconnect in each 100 ms interval.
        last_end_ps: When the last disconnection ended, or the end of the run if it did not.
        ongoing: The number of sessions that are still disconnected at the end of the run, for
            longer than they routinely are.
        permanent: The number of those sessions that will never reconnect.
        has_stopped: Whether any client has given up reconnecting.
        session_count: The number of sessions of the workload.
    """

    workload: str
    lengths_s: list[float]
    unnoticed_s: list[float]
    attempts_by_bucket: dict[int, int]
    last_end_ps: int
    ongoing: int
    permanent: int
    has_stopped: bool
    session_count: int

    @property
    def is_unresolved(self) -> bool:
        """Whether a significant part of the sessions is still disconnected at the end."""
        return self.ongoing > MAX_ERROR_RATE * self.session_count

    def scale_to(self, session_count: int) -> SessionDisconnections:
        """Return the disconnections of another number of sessions that fare the same."""
        factor = session_count / self.session_count
        count = round(factor * len(self.lengths_s))
        return self._replace(
            lengths_s=np.resize(self.lengths_s, count).tolist(),
            unnoticed_s=np.resize(self.unnoticed_s, count).tolist(),
            attempts_by_bucket={at: round(factor * x) for at, x in self.attempts_by_bucket.items()},
            ongoing=round(factor * self.ongoing),
            permanent=round(factor * self.permanent),
            session_count=session_count,
        )


class SessionMeter(HarmMeter):
    """Sessions are interrupted while they are disconnected, and fail if they never come back."""

    def measure_harms(self, record: RunRecord, index: int) -> dict[Place, Harm]:
        """Return the harm to each workload's sessions."""
        start_ps, next_ps = get_fault_and_next_fault_times_ps(record, index)
        harms = {}
        for name in record.sessions:
            disconnections = measure_session_disconnections(record, name, start_ps, next_ps)
            harms[Place(self.place_kind, name)] = _measure_session_harm(disconnections, start_ps)
        return harms

    def list_interruptions(self, record: RunRecord, index: int) -> list[SessionDisconnections]:
        """Return the disconnections of each workload, or nothing if no session was lost."""
        period_ps = get_fault_and_next_fault_times_ps(record, index)
        losses = [measure_session_disconnections(record, x, *period_ps) for x in record.sessions]
        return losses if any(each.lengths_s for each in losses) else []

    def summarize(self, runs: Sequence[Sequence[SessionDisconnections]]) -> dict[str, Any]:
        """Return the field `sessions`."""
        return {"sessions": summarize_fault_impact_on_sessions(runs)}


def _measure_session_harm(disconnections: SessionDisconnections, start_ps: int) -> Harm:
    """Return the harm to a workload's sessions. Only those that stay disconnected have failed."""
    disconnected_share = disconnections.ongoing / disconnections.session_count
    outages_ps = []
    if disconnections.lengths_s:
        outages_ps.append((start_ps, disconnections.last_end_ps))
    return Harm(
        failed=disconnections.ongoing,
        outage_s=max(disconnections.lengths_s, default=0.0),
        outages_ps=outages_ps,
        problem=_find_session_problem(disconnections, disconnected_share),
        final_error_rate=disconnected_share,
    )


def _find_session_problem(
    disconnections: SessionDisconnections, disconnected_share: float
) -> ClientProblem | None:
    """Return why sessions are still disconnected. It is final if over 1% can never come back."""
    if not disconnections.is_unresolved:
        return None
    cause = explain_session_disconnections(disconnections)
    if cause is None:
        return None
    is_final = disconnections.permanent > MAX_ERROR_RATE * disconnections.session_count
    return ClientProblem(
        CauseCode.UNSERVED, cause.message, disconnected_share, cause=cause, is_final=is_final
    )


def measure_session_disconnections(
    record: RunRecord, name: str, since_ps: int | None = None, until_ps: int | None = None
) -> SessionDisconnections:
    """Collect the disconnections of the long-lived connections of the workload `name`.

    Only those that began between `since_ps` and `until_ps` count. None means no limit.
    """
    sessions = record.sessions[name]
    end_ps = record.duration_ps
    until_ps = end_ps if until_ps is None else until_ps
    lost_ps = sessions.outages_ps[:, OutageColumn.LOST]
    is_in_period = (lost_ps < until_ps) & (since_ps is None or lost_ps >= since_ps)
    lost_ps, noticed_ps, served_ps = sessions.outages_ps[is_in_period].T
    lost_ps = np.maximum(lost_ps, 0)
    over_ps = np.minimum(served_ps, end_ps)
    noticed_ps = np.clip(
        np.where(noticed_ps < 0, over_ps * (lost_ps > 0), noticed_ps), lost_ps, end_ps
    )
    buckets = range((since_ps or 0) // RECONNECT_BUCKET_PS, -(-until_ps // RECONNECT_BUCKET_PS))
    return SessionDisconnections(
        name,
        ((over_ps - lost_ps) / PS_PER_S).tolist(),
        ((noticed_ps - lost_ps) / PS_PER_S).tolist(),
        {at: count for at, count in sessions.attempts_by_bucket.items() if at in buckets},
        int(over_ps.max(initial=0)),
        int(np.sum(_find_stuck_sessions(record, name, end_ps + 1)[is_in_period])),
        int(np.sum(served_ps == OUTAGE_IS_PERMANENT)),
        sessions.stopped_count > 0,
        sessions.count,
    )


def measure_disconnected_share(record: RunRecord, name: str, at_ps: int) -> float:
    """Return the share of a workload's sessions that are expected to be down at a time.

    A count at that instant would be chance if sessions keep being closed and reopened, as by a
    proxy's timeout. Such routine gaps therefore count by their share of the time.
    """
    stuck = int(_find_stuck_sessions(record, name, at_ps).sum()) / record.sessions[name].count
    return min(1.0, stuck + measure_routine_share(record, name))


def measure_routine_share(record: RunRecord, name: str) -> float:
    """Return the share of the time that sessions spend in gaps that recur without an event."""
    gaps_ps, period_ps = _list_routine_gaps_ps(record, name)
    return float((gaps_ps / period_ps).sum()) / record.sessions[name].count


def _list_routine_gaps_ps(record: RunRecord, name: str) -> tuple[Int64Array, int]:
    """Return the lengths of the gaps that recur before any event, and that of this period."""
    events_ps = [round(event["at_s"] * PS_PER_S) for event in record.failovers]
    period_ps = min([record.duration_ps, *(at_ps for at_ps in events_ps if at_ps >= 0)])
    lost_ps, _, served_ps = record.sessions[name].outages_ps.T
    is_routine = (lost_ps > 0) & (served_ps < period_ps)
    # With no more gaps than sessions, they may be those of one incident or of the first connect.
    is_routine &= is_routine.sum() > record.sessions[name].count
    return served_ps[is_routine] - lost_ps[is_routine], period_ps


def _find_stuck_sessions(record: RunRecord, name: str, at_ps: int) -> npt.NDArray[np.bool_]:
    """Return for each gap whether it is open at a time, and final or longer than is routine."""
    gaps_ps, _ = _list_routine_gaps_ps(record, name)
    lost_ps, _, served_ps = record.sessions[name].outages_ps.T
    is_open = (lost_ps < at_ps) & (served_ps >= at_ps)
    is_long = lost_ps < at_ps - gaps_ps.max(initial=0)
    return np.asarray(is_open & (is_long | (served_ps == OUTAGE_IS_PERMANENT)))


def find_peak_reconnects_per_s(counts_by_bucket: Mapping[int, int]) -> int:
    """Return the most reconnection attempts in any one second, given their counts per 100 ms."""
    window = range(PS_PER_S // RECONNECT_BUCKET_PS)
    sums = (sum(counts_by_bucket.get(at + step, 0) for step in window) for at in counts_by_bucket)
    return max(sums, default=0)


def summarize_fault_impact_on_sessions(
    runs: Sequence[Sequence[SessionDisconnections]],
) -> SessionImpact | None:
    """Return how many long-lived connections a fault broke and for how long, averaged over runs.

    `runs` has, for each run, the disconnections of each workload. Returns None if there were none.
    """
    lengths_s = [[length for each in run for length in each.lengths_s] for run in runs]
    if not any(lengths_s):
        return None
    attempts = (
        sum((Counter(each.attempts_by_bucket) for each in run), Counter[int]()) for run in runs
    )
    losses = sorted((each for run in runs for each in run), key=lambda each: -sum(each.lengths_s))
    return SessionImpact(
        disconnections=fmean(map(len, lengths_s)),
        mean_disconnected_s=fmean(length for run in lengths_s for length in run),
        max_disconnected_s=fmean(max(run, default=0) for run in lengths_s),
        peak_reconnects_per_s=fmean(map(find_peak_reconnects_per_s, attempts)),
        still_disconnected=fmean(sum(each.ongoing for each in run) for run in runs),
        cause=_find_first_cause(losses),
    )


def _find_first_cause(losses: Sequence[SessionDisconnections]) -> Cause | None:
    for each in losses:
        if cause := explain_session_disconnections(each):
            return cause
    return None


def explain_session_disconnections(losses: SessionDisconnections) -> Cause | None:
    """Return the main problem that a workload's long-lived connections had, or None.

    The problems are clients that gave up, were slow to notice a dead server, are still
    disconnected, or all reconnected at once.
    """
    name = losses.workload
    unnoticed_s = fmean(losses.unnoticed_s or [0])
    if losses.permanent and losses.has_stopped:
        code = CauseCode.SESSIONS_CLOSED
        text = message("sessions.stopped", workload=name)
    elif losses.permanent or unnoticed_s >= SLOW_DISCONNECT_DETECTION_S:
        # Rounded, so that runs which differ only by noise share one cause.
        delay_s = None if losses.permanent else float(f"{unnoticed_s:.2g}")
        code = CauseCode.DEAD_SESSIONS
        text = message("sessions.unnoticed", workload=name, delay_s=delay_s)
    elif losses.is_unresolved:
        code = CauseCode.SESSIONS_DOWN
        text = message("sessions.disconnected", workload=name)
    elif find_peak_reconnects_per_s(losses.attempts_by_bucket) >= MIN_RECONNECT_STORM_PER_S:
        code = CauseCode.RECONNECT_STORM
        text = message("sessions.storm", workload=name)
    else:
        return None
    return Cause(code=code, where=name, message=text)
