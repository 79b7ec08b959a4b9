"""Estimates a percentile of a workload that has too few requests for it in a single run."""

from __future__ import annotations

import math
from collections.abc import Sequence
from itertools import pairwise

from netsim.core.criteria import MIN_RUNS_FOR_T_INTERVAL
from netsim.core.messages import Message, message
from netsim.core.metrics import LATENCY_QUANTILES
from netsim.core.stats.intervals import Estimate
from netsim.core.stats.quantiles import min_samples_for_quantile
from netsim.core.time_units import PS_PER_S
from netsim.results.metrics.workloads import estimate_by_sectioning
from netsim.results.records.latency import compute_pooled_quantile_ps, count_timed_requests
from netsim.results.records.run_record import WorkloadRecord


def estimate_pooled_percentile(name: str, runs: Sequence[WorkloadRecord]) -> Estimate:
    """Estimate a latency percentile, such as `p99`, in seconds, from groups of whole runs.

    Each group has the requests that the percentile needs, and takes the place of one run. Without
    two such groups there is no value. At least one of the runs must have a request.
    """
    quantile = LATENCY_QUANTILES[name]
    needed = min_samples_for_quantile(quantile)
    completed = sum(map(count_timed_requests, runs))
    for count in range(min(len(runs), completed // needed), 1, -1):
        edges = [len(runs) * index // count for index in range(count + 1)]
        groups = [runs[start:end] for start, end in pairwise(edges)]
        if all(sum(map(count_timed_requests, group)) >= needed for group in groups):
            values_s = [_compute_quantile_s(group, quantile) for group in groups]
            return estimate_by_sectioning(_compute_quantile_s(runs, quantile), values_s)
    wanted = MIN_RUNS_FOR_T_INTERVAL * needed
    reason = message(
        "estimate.few_pooled",
        percentile=name,
        needed=wanted,
        completed=completed,
        runs=max(len(runs) + 1, math.ceil(len(runs) * wanted / completed)),
    )
    return Estimate(reason=reason)


def count_runs_for_percentile(reason: Message | None) -> int:
    """Return the total runs that a percentile without a value needs, or 0 for any other reason."""
    if reason is None or reason.code != "estimate.few_pooled":
        return 0
    runs = reason.params["runs"]
    assert isinstance(runs, int)
    return runs


def _compute_quantile_s(runs: Sequence[WorkloadRecord], quantile: float) -> float:
    return (compute_pooled_quantile_ps(runs, quantile) or 0.0) / PS_PER_S
