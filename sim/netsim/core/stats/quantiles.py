"""Confidence intervals for a quantile of a single run, allowing for autocorrelation.

For n independent values, the ranks that enclose the p-quantile follow a binomial distribution
(Conover, Practical Nonparametric Statistics, 1999, section 3.2). Consecutive requests are
correlated, so n is replaced by an effective sample size. It is derived from the variance, between
batches, of the fraction of requests below the quantile (Woodruff, JASA 47, 1952; Korn and Graubard,
Survey Methodology 24, 1998, with their correction for few batches). This works even if a single
batch is too short to contain the quantile.
"""

from __future__ import annotations

import math
from collections.abc import Sequence

import numpy as np
import numpy.typing as npt

from netsim.core.messages import Message, message
from netsim.core.stats.intervals import (
    BATCH_COUNT_AFTER_MERGING,
    CONFIDENCE_LEVEL,
    MIN_BATCHES_FOR_INTERVAL,
    REASON_AUTOCORRELATED,
    REASON_TOO_FEW_BATCHES,
    is_autocorrelated,
    t_quantile,
)

#: An interval needs this many effectively independent requests beyond the quantile.
MIN_TAIL_SAMPLES = 10
#: For more extreme quantiles, the sample size is judged at this one. The few requests beyond them
#: come in clusters, which makes their own estimate unreliable.
MAX_QUANTILE_FOR_EFFECTIVE_SAMPLE_SIZE = 0.9
HistogramCountMatrix = npt.NDArray[np.integer]


def min_samples_for_quantile(p: float) -> int:
    """Return the minimum number of samples needed to estimate the p-quantile.

    For example, p99.9 needs 1,000 samples. With fewer, the estimate is just the largest sample.
    """
    return 1 if p >= 1 else math.ceil(1 / (1 - p) - 1e-6)


def min_samples_for_quantile_ci(p: float) -> int:
    """Return how many independent samples a confidence interval of the p-quantile needs.

    `MIN_TAIL_SAMPLES` of them must lie beyond the quantile, so p99 needs 1,000. The theoretical
    minimum for p99 is 367, but intervals from so few samples miss the true value too often (see
    tests/core/stats/test_coverage.py).
    """
    return math.ceil(MIN_TAIL_SAMPLES / min(p, 1 - p) - 1e-6)


def find_quantiles_bounding_quantile_ci(
    batches: HistogramCountMatrix, p: float
) -> tuple[float, float] | Message:
    """Find the two quantiles of a run that bound the 95% confidence interval of its p-quantile.

    Args:
        batches: A histogram of requests for each batch. Rows are consecutive parts of the run of
            equal length, and columns are bins of increasing value.
        p: The quantile, from 0 to 1.

    Returns:
        The lower and upper quantile, each from 0 to 1, or the reason why there is no interval.
    """
    if len(batches) < MIN_BATCHES_FOR_INTERVAL:
        return REASON_TOO_FEW_BATCHES
    reference_size = _effective_sample_size(
        batches,
        min(
            max(p, 1 - MAX_QUANTILE_FOR_EFFECTIVE_SAMPLE_SIZE),
            MAX_QUANTILE_FOR_EFFECTIVE_SAMPLE_SIZE,
        ),
    )
    effective_size = _effective_sample_size(batches, p)
    if reference_size is None or effective_size is None:
        return REASON_AUTOCORRELATED
    needed = min_samples_for_quantile_ci(p)
    if reference_size < needed:
        return message(
            "estimate.few_independent",
            requests=int(batches.sum()),
            independent=round(reference_size, 3),  # Further digits depend on the library versions.
            needed=needed,
        )
    from scipy.special import betaincinv

    tail = (1 + CONFIDENCE_LEVEL) / 2
    hits = effective_size * p
    low = betaincinv(hits, effective_size - hits + 1, 1 - tail)
    high = betaincinv(hits + 1, effective_size - hits, tail)
    return float(low), float(high)


def _effective_sample_size(batches: HistogramCountMatrix, p: float) -> float | None:
    """Return how many independent requests would estimate the p-quantile as well as this run.

    Consecutive requests are correlated, so they carry less information than independent ones.
    `batches` has one histogram of requests for each consecutive part of the run. Return None if
    these parts are too strongly correlated for an estimate.
    """
    counts = batches.sum(axis=1)
    n = int(counts.sum())
    cumulative = np.cumsum(batches.sum(axis=0))
    last = int(np.searchsorted(cumulative, math.ceil(p * n - 1e-9)))
    below = batches[:, : last + 1].sum(axis=1)
    fraction_below = int(below.sum()) / n
    excess = [float(x) for x in below - fraction_below * counts]
    if is_autocorrelated(excess):
        excess = _merge_batches(excess)
        if is_autocorrelated(excess):
            return None
    k = len(excess)
    variance = k / (k - 1) * math.fsum(e * e for e in excess) / n**2
    independent = (
        float(n) if variance == 0 else min(n, fraction_below * (1 - fraction_below) / variance)
    )
    tail = (1 + CONFIDENCE_LEVEL) / 2
    return independent * (t_quantile(tail, n - 1) / t_quantile(tail, k - 1)) ** 2


def _merge_batches(excess: Sequence[float]) -> list[float]:
    """Shorten a list of per-batch values to `BATCH_COUNT_AFTER_MERGING` sums of neighbors.

    If the list does not divide evenly, the first sum includes the extra values.
    """
    size = len(excess) // BATCH_COUNT_AFTER_MERGING
    first = len(excess) - size * BATCH_COUNT_AFTER_MERGING
    sums = [math.fsum(excess[k : k + size]) for k in range(first, len(excess), size)]
    sums[0] += math.fsum(excess[:first])
    return sums
