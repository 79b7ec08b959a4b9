"""`summary.availability`: the share of each workload's requests that succeed in the long run."""

from __future__ import annotations

from netsim.core.messages import Message
from netsim.core.stats.intervals import Estimate, RoundedFloat
from netsim.results.schema.base import ResultModel
from netsim.results.schema.failure_matrix import FailureCase


class BudgetUse(FailureCase):
    """The part of a workload's requests that one class of events costs."""

    per_year: RoundedFloat
    """How often any event of the class happens."""
    downtime_s: RoundedFloat
    """The failed requests of one event, as the time in which as many arrive."""
    unavailability: RoundedFloat
    """The share of all requests that fail for this reason."""
    lasts_until_repair: bool
    """Whether requests keep failing until the repair."""


class Availability(ResultModel):
    """The availability of a workload at its peak load. Overlapping events are left out."""

    value: RoundedFloat | None
    """The share of the requests that succeed. Null if an event with a rate lacks a figure."""
    low: RoundedFloat
    """The lower end of the range that the rows of the matrix give. It is no confidence interval."""
    high: RoundedFloat
    """The upper end."""
    caveat: Message | None = None
    """Why it cannot pass a threshold, such as a row that was not simulated."""
    missing: tuple[FailureCase, ...] = ()
    """The events with a rate that were not simulated in full. `high` is then the only bound."""
    usual_error_rate: RoundedFloat
    """The share of the requests that fail without any event."""
    events: tuple[BudgetUse, ...]
    """What the events add, the largest first."""
    kinds_without_rate: tuple[str, ...]
    """The kinds of event that the swarm can have, but that are left out for lack of a rate."""

    @property
    def estimate(self) -> Estimate:
        """The value with its range."""
        return Estimate(self.value, self.low, self.high)

    @property
    def unavailability(self) -> float:
        """The share that fails, from the usual errors and the events that have a figure."""
        return min(1.0, sum(each.unavailability for each in self.events) + self.usual_error_rate)
