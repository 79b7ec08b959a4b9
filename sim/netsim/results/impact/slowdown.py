"""Decides whether requests that succeed take far longer than they did before an event."""

from __future__ import annotations

from itertools import pairwise

import numpy as np

from netsim.core.time_units import PS_PER_MS, PS_PER_US
from netsim.results.records.run_record import NEVER_FINISHED_COLUMN, WorkloadRecord

#: Responses are slow if a typical one takes this multiple of the usual mean, and if users can
#: notice the difference (Miller, Response Time in Man-Computer Conversational Transactions, 1968).
MIN_SLOWDOWN = 2
MIN_NOTICED_DELAY_PS = 100 * PS_PER_MS
#: Fewer requests do not show the latency of a period.
MIN_REQUESTS_FOR_LATENCY = 100


def is_slow(latency_ps: float | None, usual_ps: float | None) -> bool:
    """Return whether a typical latency is far above the usual mean. None is unknown."""
    if latency_ps is None or usual_ps is None:
        return False
    return latency_ps >= max(MIN_SLOWDOWN * usual_ps, usual_ps + MIN_NOTICED_DELAY_PS)


def measure_latency_ps(
    record: WorkloadRecord, buckets: slice = slice(None), *, is_typical: bool = True
) -> float | None:
    """Return the latency of the successes in some outage buckets, or None if they are too few.

    The typical latency is the median of the buckets' means, which a few retries do not move.
    Otherwise it is the mean.
    """
    sums_us = record.latency_us_by_outage_bucket[buckets]
    started, failed = record.started_and_failed_by_outage_bucket[buckets].T
    counts = started - failed - record.stalls_by_outage_bucket[buckets, NEVER_FINISHED_COLUMN]
    if not len(sums_us) or counts.sum() < MIN_REQUESTS_FOR_LATENCY:
        return None
    if not is_typical:
        return float(sums_us.sum() / counts.sum()) * PS_PER_US
    is_used = counts > 0
    return float(np.median(sums_us[is_used] / counts[is_used])) * PS_PER_US


def list_slow_periods_ps(
    record: WorkloadRecord, buckets: slice, usual_ps: float | None
) -> list[tuple[int, int]]:
    """Return the start and end of each slow stretch within some outage buckets, in time order."""
    if usual_ps is None:
        return []
    started, _ = record.started_and_failed_by_outage_bucket[buckets].T
    # Some of a stretch's requests may have failed.
    stretches = started.cumsum() // (2 * MIN_REQUESTS_FOR_LATENCY)
    edges = (buckets.start + np.flatnonzero(np.diff(stretches, prepend=-1, append=-1))).tolist()
    bucket_ps = record.outage_bucket_duration_ps
    periods_ps = []
    for first, end in pairwise(edges):
        if is_slow(measure_latency_ps(record, slice(first, end)), usual_ps):
            periods_ps.append((first * bucket_ps, end * bucket_ps))
    return periods_ps
