"""What a fault or operation did over time. Times are seconds after the event."""

from __future__ import annotations

from netsim.core.stats.intervals import RoundedFloat
from netsim.results.schema.base import ResultModel


class Series(ResultModel):
    """A quantity in equal steps of time."""

    start_s: RoundedFloat
    """The start of the first step. It is negative if it is before the event."""
    step_s: RoundedFloat
    """The length of a step."""
    values: tuple[RoundedFloat | None, ...]
    """The value in each step. Null where there is nothing to measure."""

    @property
    def end_s(self) -> float:
        """The end of the last step."""
        return self.start_s + self.step_s * len(self.values)

    @property
    def known(self) -> list[float]:
        """The values that are not null."""
        return [value for value in self.values if value is not None]

    @property
    def peak(self) -> float:
        """The highest value, or 0 if there is none."""
        return max(self.known, default=0.0)

    @property
    def lowest(self) -> float:
        """The lowest value, or 0 if there is none."""
        return min(self.known, default=0.0)


class WorkloadSeries(ResultModel):
    """The requests of one workload in all runs, by the time that they were sent."""

    succeeded_per_s: Series
    """The requests that succeeded."""
    error_rate: Series
    """The fraction that failed, got no response or was not sent by a blocked user."""
    error_limit: RoundedFloat
    """The limit of its threshold on errors, or else that of the default threshold."""
    percentile: str
    """The percentile in `latency_s`: `p99`, unless only another one has a threshold."""
    latency_s: Series
    """That percentile of the requests that succeeded."""
    latency_limit_s: RoundedFloat | None
    """The limit of its threshold, if it has one."""


class ServiceErrors(ResultModel):
    """The requests and calls to one service that failed, by the time that they were sent."""

    failed: RoundedFloat
    """Their number per run, beyond the usual ones. A request can make several calls that fail."""
    outage_s: RoundedFloat
    """How long more than 1% failed beyond the usual rate, per run."""
    has_calls: bool = True
    """Whether they may include calls from other services. If not, they are a part of the event's
    own figures."""
    is_ongoing: bool
    """Whether that was still so at the end of a run."""
    error_rate: Series
    """The fraction that failed, in all runs."""


class EventSeries(ResultModel):
    """The course of an event, from shortly before it to the next event or the end of the runs."""

    workloads: dict[str, WorkloadSeries]
    """What the clients of each workload saw."""
    services: dict[str, ServiceErrors]
    """The services and external services with failed requests or calls, the most failures first."""
    serving_tasks: dict[str, Series]
    """The fewest tasks that could answer requests in each step of the longest run, for the services
    that lost or gained any."""
    utilization: dict[str, Series]
    """The resource that was the busiest after the event in that run, by its name."""
