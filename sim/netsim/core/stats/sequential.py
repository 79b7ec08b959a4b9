"""Sequential stopping: add replications until every confidence interval is narrow enough.

The rule is from Chow and Robbins, Annals of Mathematical Statistics 36 (1965). An interval from few
replications can be narrow through sampling error, which lowers its coverage. The first check
therefore waits for several replications, and each later one for as many as the observed variance
calls for.
tests/core/stats/test_sequential.py measures the coverage.
"""

from __future__ import annotations

import math
from collections.abc import Mapping

from netsim.core.stats.intervals import Estimate

#: The number of replications before the first check.
INITIAL_REPLICATIONS = 5
#: Limits on how much the total grows from one check to the next.
MIN_ADDED_REPLICATIONS = 2
MAX_REPLICATION_GROWTH_FACTOR = 4


def compute_relative_ci_half_width(estimate: Estimate) -> float | None:
    """Return the half-width of an interval as a fraction of its value, or None without either."""
    if not estimate.value or estimate.low is None or estimate.high is None:
        return None
    return max(estimate.high - estimate.value, estimate.value - estimate.low) / abs(estimate.value)


def find_least_precise_metric(estimates: Mapping[str, Estimate]) -> tuple[str, float] | None:
    """Find the metric whose confidence interval is widest relative to its mean.

    Return the metric's name and the half-width of its interval as a fraction of the mean. Return
    None if that fraction cannot be computed for any metric.
    """
    half_widths = {
        path: half_width
        for path, each in estimates.items()
        if (half_width := compute_relative_ci_half_width(each)) is not None
    }
    return max(half_widths.items(), key=lambda item: item[1]) if half_widths else None


def plan_next_replication_count(completed: int, half_width: float, precision: float) -> int:
    """Return how many replications to complete in total before checking the precision again.

    Args:
        completed: The number of replications so far.
        half_width: The half-width of their confidence interval, as a fraction of the mean.
        precision: The value of `half_width` to reach, such as 0.05.
    """
    needed = math.ceil(completed * (half_width / precision) ** 2)
    return max(
        completed + MIN_ADDED_REPLICATIONS, min(needed, MAX_REPLICATION_GROWTH_FACTOR * completed)
    )
