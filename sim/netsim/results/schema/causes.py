"""Why requests failed after an event. Failovers and rows of the failure matrix share this."""

from __future__ import annotations

from netsim.core.cause import Cause, get_cause_kind
from netsim.core.stats.intervals import RoundedFloat
from netsim.results.schema.base import ResultModel
from netsim.results.schema.event_series import EventSeries
from netsim.results.schema.phases import LongestPhase, Phase
from netsim.results.schema.place import Place


class SampleHop(ResultModel):
    """The last attempt of one call on the way to a failure."""

    caller: str
    """The service or workload that made the call."""
    callee: str
    """The service that it called."""
    node: str | None
    """The node that the call was sent to. Null if it got no connection."""
    start_s: RoundedFloat
    """When the attempt started, counted from the start of the request."""
    end_s: RoundedFloat
    """When it failed, or when its caller stopped waiting."""
    devices: tuple[str, ...] = ()
    """The kernel stages and links on its path, in order."""
    failed_at: str | None = None
    """For the last hop: the task, node, link or queue at which it failed."""


class SampleRequest(ResultModel):
    """One failed request."""

    workload: str
    """The workload that sent it."""
    at_s: RoundedFloat
    """When it started, counted from the end of the warm-up."""
    error: str
    """What the client saw, such as `timeout`. `stalled` if it got a response late or never."""
    hops: tuple[SampleHop, ...]
    """The chain of calls from the client to the failure. Each is nested in the one before."""


class ErrorsByCause(ResultModel):
    """The failed requests over time, by their start, in equal steps."""

    start_s: RoundedFloat = 0.0
    """The start of the first step after the event. It is negative if long requests were cut off."""
    step_s: RoundedFloat
    """The length of a step."""
    failed_per_s: tuple[tuple[RoundedFloat, ...], ...]
    """A series for each entry of `causes`, as a mean over the runs."""


class EventCauses(ResultModel):
    """The causes of the harm that a fault or operation did."""

    cause: Cause | None = None
    """The first of `causes`. Null if there is none."""
    causes: tuple[Cause, ...] = ()
    """Why requests failed, largest share first. The shares add up to 1. If no request failed, this
    is the cause of any other harm, with a share of 1."""
    outcome_cause: Cause | None = None
    """What prevented or delayed the recovery, such as a lost quorum. Null if nothing did."""
    errors_by_cause: ErrorsByCause | None = None
    """Null if no request failed."""
    sample_request: SampleRequest | None = None
    """A request that failed for the first cause. Null if no request failed."""

    @staticmethod
    def without_failures(cause: Cause | None, outcome_cause: Cause | None) -> EventCauses:
        """Return the explanation of an event that failed no request, but may have done harm."""
        cause = cause and cause.model_copy(update={"share": 1.0})
        return EventCauses(
            cause=cause, causes=(cause,) if cause else (), outcome_cause=outcome_cause
        )


class PlaceHarm(ResultModel):
    """What an event did at one place, as a mean over the runs."""

    place: Place
    """A workload, the asynchronous calls between two services, a queue, or a set of sessions."""
    failed: RoundedFloat
    """The requests, calls or jobs that were not served, or the sessions that did not come back."""
    outage_s: RoundedFloat
    """How long more than 1% were not served, or the longest disconnection of a session."""
    is_ongoing: bool
    """Whether they still failed at the end of any run."""
    final_error_rate: RoundedFloat = 0.0
    """The share that still failed at the end of those runs."""
    failing_per_s: RoundedFloat = 0.0
    """How many still failed in a second at the end, as a mean over all runs."""
    projected_failures: RoundedFloat | None = None
    """In a row of the failure matrix: this place's part of the row's `projected_failures`."""
    delay_s: RoundedFloat = 0.0
    """The longest that a successful request took in any run, if the event held requests up for
    seconds, as when retries outlast an outage. Otherwise 0."""


class RunTimeline(EventCauses):
    """An event as it went in one run. Times are in seconds after the event."""

    run: int = 1
    """Its position among the runs of the event, from 1."""
    runs: int = 1
    """The number of those runs."""
    failed: RoundedFloat | None = None
    """The requests, asynchronous calls and jobs that failed in it."""
    outage_s: RoundedFloat | None = None
    """Its error duration."""
    phases: tuple[Phase, ...] = ()
    """What clients waited for, in time order."""
    longest_phase: LongestPhase | None = None
    """The phase that took the most time."""
    milestones_s: dict[str, RoundedFloat] = {}
    """The steps of the recovery that it reached, such as `node_down_s`, in time order."""


class ExplainedEvent(EventCauses):
    """The causes and the phases of the outage after a fault or operation."""

    harms: tuple[PlaceHarm, ...] = ()
    """The places that were harmed."""
    phases: tuple[Phase, ...] = ()
    """What clients waited for during the outages of a typical run, in time order."""
    longest_phase: LongestPhase | None = None
    """The phase that took the most time. Null if there was no outage."""
    series: EventSeries | None = None
    """Throughput, errors, latency, tasks and utilization over time. Null without requests, or if
    the event was not simulated."""
    typical_timeline: RunTimeline | None = None
    """With several runs, the one that `phases` describes. The other figures are means."""

    @property
    def lasting_cause(self) -> Cause | None:
        """What fails the most requests at the end, or else what has held up the recovery.

        A task that Swarm cannot replace need not be one that requests are missing.
        """
        is_ongoing = any(each.is_ongoing and each.place.kind == "workload" for each in self.harms)
        if not (is_ongoing and self.errors_by_cause and self.causes):
            return self.outcome_cause
        # The last requests are still open when a run ends, so its last third counts.
        totals = [sum(each[2 * len(each) // 3 :]) for each in self.errors_by_cause.failed_per_s]
        largest = self.causes[totals.index(max(totals))]
        swarm = self.outcome_cause
        if swarm is None or not get_cause_kind(largest.code).proposals:
            return swarm
        return swarm if (swarm.code, swarm.where) == (largest.code, largest.where) else largest

    def count_failed(self, *kinds: str) -> float:
        """Return the failures at the places of these kinds."""
        return sum(each.failed for each in self.harms if each.place.kind in kinds)
