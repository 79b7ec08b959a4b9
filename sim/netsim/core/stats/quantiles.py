"""Intervals of a quantile within one run: order statistics, with the dependence between requests counted.

For n independent numbers, the ranks that enclose the p-quantile are those of a binomial distribution, whatever the
law of the numbers (Conover, Practical Nonparametric Statistics, 1999, 3.2). Requests of one run depend on their
neighbours, so n is replaced by the number of independent requests that would know the share below the quantile as
well: the share's variance comes from batches of the run (Woodruff, JASA 47, 1952; Korn and Graubard, Survey
Methodology 24, 1998, with their correction for few batches). No quantile of a single batch is needed, so tails can be
told from runs whose batches are too short to have one.
"""

from __future__ import annotations

import math
from collections.abc import Sequence

import numpy as np
import numpy.typing as npt

from netsim.core.messages import Message, message
from netsim.core.stats.intervals import (
    CONFIDENCE_LEVEL,
    MERGED_BATCH_COUNT,
    MIN_BATCHES,
    REASON_AUTOCORRELATED,
    REASON_TOO_FEW_BATCHES,
    is_autocorrelated,
    t_quantile,
)

#: Independent requests that must lie beyond a quantile.
MIN_TAIL_SAMPLES = 10
#: Dependence is judged at this level for higher quantiles: few requests are beyond those, and they come in clusters.
REFERENCE_QUANTILE = 0.9
CountMatrix = npt.NDArray[np.integer]


def min_samples_for_quantile(p: float) -> int:
    """Requests below which the p-quantile is only the largest of them: 1,000 for p999."""
    return 1 if p >= 1 else math.ceil(1 / (1 - p) - 1e-6)


def min_samples_for_interval(p: float) -> int:
    """Independent requests for the interval of the p-quantile: ten beyond it, 1,000 for p99.

    No rank bounds the quantile from above at 95 % with fewer than 367 (p99); between these, a run would have to be
    chosen by its own tail, and the intervals of the chosen ones miss too often (tests/core/stats/test_coverage.py).
    """
    return math.ceil(MIN_TAIL_SAMPLES / min(p, 1 - p) - 1e-6)


def find_quantile_interval_levels(batches: CountMatrix, p: float) -> tuple[float, float] | Message:
    """The levels (0 to 1) whose quantiles in the whole run are the ends of the 95 % interval of the p-quantile.

    ``batches`` counts requests: rows are consecutive, equally long parts of the run, columns are bins of rising
    values. Without an interval, the text says why.
    """
    if len(batches) < MIN_BATCHES:
        return REASON_TOO_FEW_BATCHES
    usual = _effective_sample_size(batches, min(max(p, 1 - REFERENCE_QUANTILE), REFERENCE_QUANTILE))
    own = _effective_sample_size(batches, p)
    if usual is None or own is None:
        return REASON_AUTOCORRELATED
    needed = min_samples_for_interval(p)
    if usual < needed:
        return message(
            "estimate.few_independent",
            requests=int(batches.sum()),
            independent=usual,
            needed=needed,
        )
    from scipy.special import betaincinv

    tail, hits = (1 + CONFIDENCE_LEVEL) / 2, own * p
    low = betaincinv(hits, own - hits + 1, 1 - tail)
    high = betaincinv(hits + 1, own - hits, tail)
    return float(low), float(high)


def _effective_sample_size(batches: CountMatrix, p: float) -> float | None:
    """How many independent requests would know the share below the p-quantile as well; None if even long
    parts of the run depend on each other."""
    counts = batches.sum(axis=1)
    n = int(counts.sum())
    cumulated = np.cumsum(batches.sum(axis=0))
    last = int(np.searchsorted(cumulated, math.ceil(p * n - 1e-9)))
    below = batches[:, : last + 1].sum(axis=1)
    share = int(below.sum()) / n
    excess = [float(x) for x in below - share * counts]
    if is_autocorrelated(excess):
        excess = _merge_batches(excess)
        if is_autocorrelated(excess):
            return None
    k = len(excess)
    variance = k / (k - 1) * math.fsum(e * e for e in excess) / n**2
    independent = float(n) if variance == 0 else min(n, share * (1 - share) / variance)
    tail = (1 + CONFIDENCE_LEVEL) / 2
    return independent * (t_quantile(tail, n - 1) / t_quantile(tail, k - 1)) ** 2


def _merge_batches(excess: Sequence[float]) -> list[float]:
    """Ten sums of neighbours; what is over at the front joins the first."""
    size = len(excess) // MERGED_BATCH_COUNT
    first = len(excess) - size * MERGED_BATCH_COUNT
    sums = [math.fsum(excess[k : k + size]) for k in range(first, len(excess), size)]
    sums[0] += math.fsum(excess[:first])
    return sums
