"""The rows of `timeseries.csv`: each workload's rates and latency over time."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np

from netsim.core.arrays import Int64Array
from netsim.core.time_units import PS_PER_S
from netsim.results.records.columns import OutcomeColumn
from netsim.results.records.histogram import get_bucket_midpoint
from netsim.results.records.latency import find_quantile_bucket
from netsim.results.records.run_record import RunRecord


class WorkloadTimeSeriesRow(NamedTuple):
    """One workload in the time slice that begins at `t_s`.

    Each figure describes the requests that started in the slice, whenever they ended. The rates are
    means over the runs. The percentiles pool all runs, and are None if no request completed.
    """

    t_s: float
    workload: str
    started_per_s: float
    completed_per_s: float
    failed_per_s: float
    p50_s: float | None
    p99_s: float | None


def compute_timeseries(records: Sequence[RunRecord]) -> list[WorkloadTimeSeriesRow]:
    """Return a row for each time slice and workload, sorted by time and then by workload."""
    return sorted(
        row for name in records[0].workloads for row in _compute_timeseries_rows(name, records)
    )


def _compute_timeseries_rows(
    workload: str, records: Sequence[RunRecord]
) -> Iterator[WorkloadTimeSeriesRow]:
    runs = [record.workloads[workload] for record in records]
    slice_ps = runs[0].slice_ps
    outcomes = np.sum([run.outcome_counts_by_start_slice for run in runs], axis=0)
    buckets = np.flatnonzero(np.any([run.counts_by_bucket for run in runs], axis=0))
    histograms = np.sum([run.read_histogram(buckets) for run in runs], axis=0)
    for index, histogram in enumerate(histograms):
        start_ps = index * slice_ps
        observed_s = min(slice_ps, records[0].duration_ps - start_ps) / PS_PER_S * len(runs)
        yield WorkloadTimeSeriesRow(
            t_s=start_ps / PS_PER_S,
            workload=workload,
            started_per_s=float(outcomes[index].sum()) / observed_s,
            completed_per_s=float(outcomes[index, OutcomeColumn.COMPLETED]) / observed_s,
            failed_per_s=float(outcomes[index, OutcomeColumn.FAILED].sum()) / observed_s,
            p50_s=compute_quantile_s(histogram, buckets, 0.5),
            p99_s=compute_quantile_s(histogram, buckets, 0.99),
        )


def compute_quantile_s(counts: Int64Array, buckets: Int64Array, quantile: float) -> float | None:
    """Return a latency quantile in seconds from a histogram, or None if it is empty.

    `counts[i]` is the number of requests in the histogram bucket whose index is `buckets[i]`.
    """
    if not np.count_nonzero(counts):
        return None
    return get_bucket_midpoint(int(buckets[find_quantile_bucket(counts, quantile)])) / PS_PER_S
