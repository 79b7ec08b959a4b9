"""The totals of the series of an event."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import NamedTuple

from netsim.results.schema.event_series import Series, WorkloadSeries


class ServingTasks(NamedTuple):
    """The fewest and the usual number of serving tasks, and each step's share of the latter."""

    lowest: float
    usual: float
    shares: Series

    @property
    def lowest_share(self) -> float:
        """The share that serves in the worst step."""
        return self.lowest / self.usual


def sum_throughput(workloads: Collection[WorkloadSeries]) -> Series:
    """Return the successful requests per second of all workloads."""
    rates = [each.succeeded_per_s for each in workloads]
    steps = zip(*(each.values for each in rates), strict=True)
    totals = tuple(None if step[0] is None else sum(filter(None, step)) for step in steps)
    return rates[0].model_copy(update={"values": totals})


def measure_serving_tasks(series: Series) -> ServingTasks:
    """Return the tasks of one service. It usually has those before the event, or else its most."""
    counts = series.known
    usual = (series.start_s < 0 and counts[0]) or series.peak
    return _relate(series, counts, usual)


def sum_serving_tasks(services: Sequence[Series]) -> ServingTasks:
    """Return the tasks of several services together. They usually have their highest total."""
    totals = [sum(step) for step in zip(*(each.known for each in services), strict=True)]
    return _relate(services[0], totals, max(totals))


def _relate(steps: Series, counts: Sequence[float], usual: float) -> ServingTasks:
    shares = tuple(count / usual for count in counts)
    return ServingTasks(min(counts), usual, steps.model_copy(update={"values": shares}))
