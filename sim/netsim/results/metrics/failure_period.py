"""Divides the failed requests of an event into those during it and those after it."""

from __future__ import annotations

import math
from collections.abc import Sequence
from statistics import fmean

import numpy as np

from netsim.core.time_units import PS_PER_S
from netsim.results.impact.outcome import ClientImpact
from netsim.results.records.run_record import RecordedEvent, RunRecord, get_milestone_s
from netsim.results.schema.failovers import FailurePeriod


def measure_failure_period(
    runs: Sequence[RunRecord], index: int, impacts: Sequence[ClientImpact]
) -> FailurePeriod | None:
    """Return when the event at `index` failed requests, or None if it failed none."""
    events = [run.failovers[index] for run in runs]
    samples = [_measure_run(event, x) for event, x in zip(events, impacts, strict=True)]
    during, after, span_s = (fmean(column) for column in zip(*samples, strict=True))
    if not during + after:
        return None
    event_s = fmean(map(_get_length_s, events))
    return FailurePeriod(
        during=during, after=after, event_s=event_s if event_s < math.inf else None, span_s=span_s
    )


def _get_length_s(event: RecordedEvent) -> float:
    length_s = get_milestone_s(event, "ended_s" if "ended_s" in event else "recovered_s")
    return math.inf if length_s is None else length_s


def _measure_run(event: RecordedEvent, impact: ClientImpact) -> tuple[float, float, float]:
    """Return the failed requests during an event and after it, and the time that they span."""
    end_s = event["at_s"] + _get_length_s(event)
    early = total = 0.0
    first_s, last_s = math.inf, 0.0
    for loss in (x for harm in impact.select("workload") for x in harm.losses):
        buckets = np.flatnonzero(loss.by_bucket > 0)
        if not len(buckets):
            continue
        bucket_s = loss.bucket_ps / PS_PER_S
        starts_s = buckets * bucket_s
        early += float(loss.by_bucket[buckets[starts_s < end_s]].sum())
        total += float(loss.by_bucket[buckets].sum())
        first_s = min(first_s, max(event["at_s"], float(starts_s[0])))
        last_s = max(last_s, float(starts_s[-1]) + bucket_s)
    if not total:
        return 0.0, 0.0, 0.0
    during = impact.failed_requests * early / total
    return during, impact.failed_requests - during, max(0.0, last_s - first_s)
