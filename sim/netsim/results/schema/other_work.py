"""What an event did to work other than requests, and the figures by which that is judged."""

from __future__ import annotations

from typing import Any, NamedTuple

from netsim.core.cause import Cause, CauseCode
from netsim.core.stats.intervals import RoundedFloat
from netsim.results.schema.base import ResultModel


class JobImpact(ResultModel):
    """What a fault or operation did to the jobs of message queues, as a mean over the runs."""

    lost: RoundedFloat
    """The jobs that never run again."""
    redelivered: RoundedFloat
    """The jobs that return to their queue."""
    longest_redelivery_s: RoundedFloat
    """The time until the last job returns, in the runs in which any does. It can end after the
    run."""
    is_assumed: bool = False
    """Whether the consumers were assumed to be fully busy, because nothing publishes jobs."""
    cause: Cause | None = None
    """Why jobs were lost, or waited for more than a minute."""


class SessionImpact(ResultModel):
    """What a fault or operation did to the sessions of all workloads, as a mean over the runs."""

    disconnections: RoundedFloat
    """The number of times that a session was lost."""
    mean_disconnected_s: RoundedFloat
    """The mean length of a disconnection."""
    max_disconnected_s: RoundedFloat
    """The longest disconnection. It is a lower bound if `still_disconnected` is not 0."""
    peak_reconnects_per_s: RoundedFloat
    """The most attempts to reconnect within one second."""
    still_disconnected: RoundedFloat
    """The sessions that were not served again by the end of the run."""
    cause: Cause | None = None
    """Why clients stayed disconnected or reconnected in a storm, if they did."""


class OtherWork(ResultModel):
    """The harm of an event that no count of failed requests shows."""

    jobs: JobImpact | None = None
    """The effect on the jobs of message queues. Null if there was none."""
    sessions: SessionImpact | None = None
    """The effect on connections that stay open. Null if there was none."""

    @property
    def other_impacts(self) -> dict[str, Any]:
        """The effect on each kind of work that was harmed, by the name of its field."""
        return {name: getattr(self, name) for name in OtherWork.model_fields if getattr(self, name)}

    @property
    def other_causes(self) -> list[Cause]:
        """The causes of that harm, such as lost jobs."""
        return [each.cause for each in self.other_impacts.values() if each.cause]

    @property
    def disconnected_s(self) -> float | None:
        """The time for which clients were disconnected, summed over them. None if none was."""
        if self.sessions is None:
            return None
        return self.sessions.disconnections * self.sessions.mean_disconnected_s


class WorkFigure(NamedTuple):
    """One figure of `OtherWork`.

    Attributes:
        section: The field of `OtherWork`.
        field: The field within it.
        unit: Its unit, which is empty for a count.
        unfinished: A field that makes this one a lower bound, unless it is 0.
    """

    section: str
    field: str
    unit: str = ""
    unfinished: str = ""

    def read(self, event: OtherWork) -> float:
        """Return the figure, which is 0 if this work was not harmed."""
        return float(getattr(getattr(event, self.section), self.field, 0.0))

    def is_lower_bound(self, event: OtherWork) -> bool:
        """Return whether the figure would grow in a longer run."""
        return bool(getattr(getattr(event, self.section), self.unfinished, 0))


_LOST = WorkFigure("jobs", "lost")
_REDELIVERY = WorkFigure("jobs", "longest_redelivery_s", "s")
_DOWNTIME = WorkFigure("sessions", "mean_disconnected_s", "s")
_RECONNECT_RATE = WorkFigure("sessions", "peak_reconnects_per_s", "/s")

#: The figure that a recommendation for each cause must reduce.
FIGURE_BY_CAUSE = {
    CauseCode.JOBS_LOST: _LOST,
    CauseCode.SLOW_REDELIVERY: _REDELIVERY,
    CauseCode.SESSIONS_CLOSED: WorkFigure("sessions", "still_disconnected"),
    CauseCode.DEAD_SESSIONS: _DOWNTIME,
    CauseCode.RECONNECT_STORM: _RECONNECT_RATE,
}
#: The figures that a threshold on the failure matrix can limit, by the name of the metric.
FIGURE_BY_METRIC = {
    "jobs_lost": _LOST,
    "redelivery": _REDELIVERY,
    "disconnected": WorkFigure("sessions", "max_disconnected_s", "s", "still_disconnected"),
    "reconnect_rate": _RECONNECT_RATE,
}
#: The figures that `netsim compare` lists.
COMPARED_FIGURES = {"jobs_lost": _LOST, "session_downtime": _DOWNTIME}
