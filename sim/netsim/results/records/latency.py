"""Latency statistics of a single run, computed from its histograms."""

from __future__ import annotations

import math
from collections.abc import Sequence
from itertools import chain

import numpy as np
import numpy.typing as npt

from netsim.core.stats.intervals import get_quantile_index
from netsim.core.time_units import PS_PER_S
from netsim.results.records.columns import LatencyColumn, OutcomeColumn
from netsim.results.records.histogram import get_bucket_midpoint
from netsim.results.records.run_record import WorkloadRecord


def ps_to_seconds(time_ps: float | None) -> float | None:
    """Convert picoseconds to seconds, passing None through."""
    return None if time_ps is None else time_ps / PS_PER_S


def find_quantile_bucket(counts: npt.NDArray[np.integer], quantile: float) -> int:
    """Return the index of the bucket that contains a quantile of a non-empty histogram."""
    cumulative = counts.cumsum(dtype=np.int64)
    return int(cumulative.searchsorted(get_quantile_index(quantile, int(cumulative[-1])) + 1))


def count_timed_requests(record: WorkloadRecord) -> int:
    """Return the number of measured requests that succeeded or never finished."""
    return record.completed_count + len(record.unserved_ages_ps)


def compute_mean_latency_ps(
    record: WorkloadRecord, first_slice: int = 0, end_slice: int | None = None
) -> float | None:
    """Return the exact mean latency of the requests that started in a range of time slices.

    Args:
        record: One run of a workload.
        first_slice: The index of the first time slice.
        end_slice: The index after the last time slice. None means the end of the run.

    Returns:
        The mean, or None if none of those requests completed.
    """
    part = slice(first_slice, end_slice)
    count = int(record.outcome_counts_by_start_slice[part, OutcomeColumn.COMPLETED].sum())
    if not count:
        return None
    sums = record.latency_sum_and_max_by_start_slice[part, LatencyColumn.SUM]
    seconds, remainder_ps = map(int, sums.sum(axis=0))
    return (seconds * PS_PER_S + remainder_ps) / count


def compute_latency_quantile_ps(record: WorkloadRecord, quantile: float) -> float | None:
    """Return `compute_pooled_quantile_ps` of one run."""
    return compute_pooled_quantile_ps([record], quantile)


def compute_pooled_quantile_ps(runs: Sequence[WorkloadRecord], quantile: float) -> float | None:
    """Return a latency quantile of the measured requests of all runs, or None if all failed.

    The value is the mean latency within the quantile's bucket, so its error is at most 1.6%. A
    request that never finished ranks above all that did. A quantile among those is a lower bound,
    from the time that they had waited.
    """
    count = sum(map(count_timed_requests, runs))
    if not count:
        return None
    buckets, counts = runs[0].used_buckets, runs[0].used_counts
    if len(runs) > 1:
        counts = np.sum([run.counts_by_bucket for run in runs], axis=0)
        buckets = np.flatnonzero(counts)
        counts = counts[buckets]
    rank = get_quantile_index(quantile, count)
    row = int(counts.cumsum().searchsorted(rank + 1))
    if row == len(counts) or quantile >= 1:
        ages_ps = np.concatenate([run.unserved_ages_ps for run in runs])
        longest_ps = max(
            int(run.latency_sum_and_max_by_start_slice[:, LatencyColumn.MAX_PS].max())
            for run in runs
        )
        return max(longest_ps, int(np.sort(ages_ps)[rank - count]) if len(ages_ps) else 0)
    bucket = int(buckets[row])
    total_ps = math.fsum(chain.from_iterable(run.read_components_ps(bucket) for run in runs))
    return total_ps / int(counts[row]) if total_ps > 0 else get_bucket_midpoint(bucket)


def measure_max_latency_ps(record: WorkloadRecord, until_ps: int) -> int:
    """Return the highest latency of the successes in the time slices that end by a time, or 0."""
    slices = record.latency_sum_and_max_by_start_slice[: until_ps // record.slice_ps]
    return int(slices[:, 2].max(initial=0))
