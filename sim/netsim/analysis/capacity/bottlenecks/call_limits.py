"""Bottleneck candidates: the rate limits and concurrency limits of calls."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.analysis.capacity.bottlenecks.base import BottleneckCandidate, TrialMeasurements
from netsim.core.grouping import group_by_key
from netsim.core.messages import message
from netsim.network.demand import compute_demand
from netsim.scenario.schema.call_limits import CallLimit, RateLimit


def find_call_limit_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield a bottleneck candidate for each limit that has rejected or delayed calls.

    Random arrivals are rejected long before a limit is fully used, so a limit that rejects ranks as
    saturated. Otherwise its rank is the fraction of the calls that waited.
    """
    groups = group_by_key(((x.caller, x.limit), x) for r in trial.records for x in r.call_limits)
    for (caller, limit), records in groups.items():
        rank = max(1.0 if x.rejected else x.delayed / max(1, x.calls) for x in records)
        if rank < 1 and _is_overloaded_in_the_long_run(trial, caller, limit):
            rank = 1.0
        calls = {
            (*call.path, limit.key): call.spec
            for call in trial.model.graph.calls_by_caller[caller]
            if limit in call.spec.limits
        }
        if rank and calls:
            yield BottleneckCandidate(
                limit.kind,
                caller,
                message(
                    "bottleneck.call_limit",
                    is_rate=isinstance(limit, RateLimit),
                    service=caller,
                    callees=sorted({call.to.short_label for call in calls.values()}),
                    size=limit.size,
                    per=limit.per,
                ),
                dict.fromkeys(calls),
                rank,
                calls=[path[:-1] for path in calls],
                demand=max(x.calls / max(1, x.calls - x.rejected) for x in records),
            )


def _is_overloaded_in_the_long_run(trial: TrialMeasurements, caller: str, limit: CallLimit) -> bool:
    """Return whether the demand exceeds such a limit, which a large `burst` can hide in a run."""
    names = {f"{task.name}/{limit.kind}" for task in trial.model.tasks_of(caller)}
    return any(x.name in names and x.utilization > 1 for x in compute_demand(trial.model).limiting)
