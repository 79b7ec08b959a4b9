"""The data behind a workload's charts: its latency distribution and its errors over time."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import groupby

import numpy as np

from netsim.core.time_units import PS_PER_S
from netsim.results.records.histogram import SUB_BUCKET_BITS, get_bucket_start
from netsim.results.records.run_record import REQUEST_OUTCOMES, WorkloadRecord
from netsim.results.schema.workloads import ErrorsOverTime, LatencyHistogram

#: The number of chart bins per doubling of latency. Bins that are 9% wide keep the report small.
BINS_PER_LATENCY_DOUBLING = 8


def build_latency_histogram(runs: Sequence[WorkloadRecord]) -> LatencyHistogram:
    """Combine the latency histograms of all runs into one with wider bins, for charts.

    Each bin consists of whole recorded buckets, so the counts are exact.
    """
    counts = np.sum([run.counts_by_bucket for run in runs], axis=0)
    used_buckets: list[int] = np.flatnonzero(counts).tolist()
    grouped = groupby(
        used_buckets, lambda bucket: (bucket * BINS_PER_LATENCY_DOUBLING) >> SUB_BUCKET_BITS
    )
    bins = [list(buckets) for _, buckets in grouped]
    return LatencyHistogram(
        low_s=[get_bucket_start(buckets[0]) / PS_PER_S for buckets in bins],
        high_s=[get_bucket_start(buckets[-1] + 1) / PS_PER_S for buckets in bins],
        counts=[int(counts[buckets].sum()) for buckets in bins],
    )


def count_errors_over_time(runs: Sequence[WorkloadRecord]) -> ErrorsOverTime:
    """Count the failed requests of all runs by error and by the time slice of their start."""
    outcomes = np.sum([run.outcome_counts_by_start_slice for run in runs], axis=0)
    counts = {
        error: outcomes[:, column].tolist()
        for column, error in enumerate(REQUEST_OUTCOMES[1:], start=1)
        if outcomes[:, column].any()
    }
    return ErrorsOverTime(slice_s=runs[0].slice_ps / PS_PER_S, counts=dict(sorted(counts.items())))
