"""Detects an initial transient with the MSER-5 rule, to warn about a warm-up that is too short.

MSER truncates a series where the standard error of the remainder is smallest (White, Simulation 69,
1997; White, Cobb and Spratt, Winter Simulation Conference 2000). It also truncates stationary
series a little, so a truncation is reported only if the removed part differs significantly from the
remainder and biases the mean noticeably.
"""

from __future__ import annotations

import math
from collections.abc import Sequence

from netsim.core.stats.intervals import compute_mean_and_variance, t_quantile

#: MSER-5 works on means of at least five observations.
OBSERVATIONS_PER_BATCH = 5
MIN_MSER_BATCHES = 10
#: The truncated part must differ from the remainder by this many standard errors.
#: tests/core/stats/test_mser.py measures the resulting rate of false alarms.
MIN_TRANSIENT_Z_SCORE = 4.0
#: From this many replications on, they must also agree in a one-sided t-test. With fewer, the
#: difference must be larger instead.
MIN_REPLICATIONS_FOR_T_TEST = 3
MIN_TRANSIENT_Z_SCORE_WITHOUT_T_TEST = 8.0
T_TEST_CONFIDENCE_LEVEL = 0.995
#: The truncated part must shift the overall mean by at least this fraction.
MIN_RELATIVE_WARMUP_BIAS = 0.01


def find_mser_truncation(series: Sequence[float]) -> int:
    """Return how many leading values to discard as warm-up, by the marginal standard error rule.

    At most half of the series is discarded.
    """
    best = math.inf
    cut = 0
    n = len(series)
    for first in range(n // 2 + 1):
        remainder = series[first:]
        mean = math.fsum(remainder) / len(remainder)
        statistic = math.fsum((x - mean) ** 2 for x in remainder) / len(remainder) ** 2
        if statistic < best * (1 - 1e-12):
            best, cut = statistic, first
    return cut


def detect_initial_transient(replications: Sequence[Sequence[float]]) -> int:
    """Return how many leading time slices still belong to the warm-up.

    Args:
        replications: For each replication, the means of consecutive time slices of equal length.
            Each mean should cover at least `OBSERVATIONS_PER_BATCH` observations.

    Returns:
        The number of slices, or 0 if the series is stationary or too short to judge.
    """
    count = len(replications)
    n = min(map(len, replications), default=0)
    if n < MIN_MSER_BATCHES:
        return 0
    series = [math.fsum(values) / count for values in zip(*replications, strict=True)]
    cut = find_mser_truncation(series)
    if cut == 0:
        return 0
    mean = math.fsum(series[cut:]) / (n - cut)
    difference = math.fsum(series[:cut]) / cut - mean
    if abs(difference) * cut / n <= MIN_RELATIVE_WARMUP_BIAS * abs(mean):
        return 0
    min_z_score = (
        MIN_TRANSIENT_Z_SCORE
        if count >= MIN_REPLICATIONS_FOR_T_TEST
        else MIN_TRANSIENT_Z_SCORE_WITHOUT_T_TEST
    )
    if abs(difference) <= min_z_score * _standard_error_of_difference(series, cut):
        return 0
    return (
        cut
        if count < MIN_REPLICATIONS_FOR_T_TEST or _is_mean_shift_significant(replications, cut)
        else 0
    )


def _standard_error_of_difference(series: Sequence[float], cut: int) -> float:
    """Return the standard error of the difference between two means of a time series.

    They are the means of the values before the index `cut` and of those from it on. The noise is
    assumed to be first-order autoregressive, AR(1).
    """
    remainder = series[cut:]
    mean = math.fsum(remainder) / len(remainder)
    squares = math.fsum((x - mean) ** 2 for x in remainder)
    if squares == 0:
        return 0.0
    lag1_correlation = (
        math.fsum((a - mean) * (b - mean) for a, b in zip(remainder, remainder[1:], strict=False))
        / squares
    )
    lag1_correlation = min(max(lag1_correlation, 0.0), 0.9)
    variance = squares / (len(remainder) - 1) * (1 + lag1_correlation) / (1 - lag1_correlation)
    return math.sqrt(variance * (1 / cut + 1 / len(remainder)))


def _is_mean_shift_significant(replications: Sequence[Sequence[float]], cut: int) -> bool:
    """Return whether the mean of a time series differs before and after the index `cut`.

    This is a t-test with one difference from each replication. Replications are independent, so
    autocorrelation within a run cannot distort the test.
    """
    gaps = [
        math.fsum(series[:cut]) / cut - math.fsum(series[cut:]) / (len(series) - cut)
        for series in replications
    ]
    mean, variance = compute_mean_and_variance(gaps)
    if variance == 0:
        return mean != 0
    return abs(mean) > t_quantile(T_TEST_CONFIDENCE_LEVEL, len(gaps) - 1) * math.sqrt(
        variance / len(gaps)
    )
