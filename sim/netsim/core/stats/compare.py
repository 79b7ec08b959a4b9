"""Tests whether two sets of replications differ, and estimates by how much."""

from __future__ import annotations

import math
from collections.abc import Sequence
from statistics import fmean
from typing import NamedTuple

from netsim.core.messages import message
from netsim.core.stats.intervals import (
    CONFIDENCE_LEVEL,
    Estimate,
    compute_mean_and_variance,
    t_quantile,
)

#: Reasons why a comparison has no confidence interval.
REASON_ZERO_BASELINE = message("estimate.zero_baseline")
REASON_TOO_FEW_RUNS = message("estimate.single_pair")
#: Relative changes up to this size count as no change, even if they are significant.
MAX_NEGLIGIBLE_RELATIVE_CHANGE = 0.01

PerRunValues = Sequence[float | None]


class MeanComparison(NamedTuple):
    """The change of a metric from a baseline to a candidate.

    Attributes:
        baseline_mean: The baseline's mean, or None if it has no samples.
        candidate_mean: The candidate's mean, or None if it has no samples.
        difference: Candidate minus baseline, in the unit of the metric.
        relative: The difference as a fraction of the baseline: 0.05 is an increase of 5%.
        p_value: The two-sided p-value, or None if there are too few samples.
    """

    baseline_mean: float | None
    candidate_mean: float | None
    difference: Estimate
    relative: Estimate
    p_value: float | None


def compare_means(
    baseline: PerRunValues, candidate: PerRunValues, *, paired: bool
) -> MeanComparison:
    """Compare the means of a metric in two sets of replications.

    The relative change is a ratio of means with a linearized variance, which approximates
    Fieller's interval when the relative error is small.

    Args:
        baseline: One value for each replication. None marks a missing value.
        candidate: The values to compare with the baseline.
        paired: Whether replications with the same index used the same random numbers. If so, a
            paired t-test cancels their common noise. Otherwise Welch's t-test is used
            (Biometrika 34, 1947).
    """
    if paired:
        pairs = zip(baseline, candidate, strict=False)
        complete = [(x, y) for x, y in pairs if x is not None and y is not None]
        a = [x for x, _ in complete]
        b = [y for _, y in complete]
    else:
        a = [x for x in baseline if x is not None]
        b = [y for y in candidate if y is not None]
    mean_a, mean_b = (fmean(side) if side else None for side in (a, b))
    if mean_a is None or mean_b is None:
        unknown = Estimate(reason=REASON_TOO_FEW_RUNS)
        return MeanComparison(mean_a, mean_b, unknown, unknown, None)
    difference, p_value = _estimate_difference(a, b, 1.0, paired=paired)
    if mean_a == 0:
        is_unchanged = difference == Estimate(0.0, 0.0, 0.0)
        relative = difference if is_unchanged else Estimate(reason=REASON_ZERO_BASELINE)
        return MeanComparison(mean_a, mean_b, difference, relative, p_value)
    ratio = mean_b / mean_a
    scaled, _ = _estimate_difference(a, b, ratio, paired=paired)
    if scaled.low is None or scaled.high is None:
        relative = Estimate(ratio - 1, reason=REASON_TOO_FEW_RUNS)
    else:
        half_width = (scaled.high - scaled.low) / 2 / abs(mean_a)
        relative = Estimate(ratio - 1, ratio - 1 - half_width, ratio - 1 + half_width)
    return MeanComparison(mean_a, mean_b, difference, relative, p_value)


def compute_p_value(
    baseline: PerRunValues, candidate: PerRunValues, *, paired: bool, margin: float = 0.0
) -> float | None:
    """Return the p-value for a change by more than a fraction, or None for too few runs.

    Positive values are compared by their logarithms, because their noise grows with them. A paired
    test of three runs has two degrees of freedom, and Welch's test can have four. Paired runs
    therefore get both, with Bonferroni's correction. The arguments are as for `compare_means`.
    """
    means = compare_means(baseline, candidate, paired=False)
    if means.p_value is None or means.baseline_mean is None or means.candidate_mean is None:
        return None
    change = means.candidate_mean - means.baseline_mean
    if abs(change) <= margin * abs(means.baseline_mean):
        return 1.0
    factor = 1 + math.copysign(margin, change)
    sides: list[PerRunValues] = [[value and factor * value for value in baseline], candidate]
    if all(value is None or value > 0 for side in sides for value in side):
        sides = [[value and math.log(value) for value in side] for side in sides]
    tests = (compare_means(*sides, paired=each) for each in {False, paired})
    p_values = [test.p_value for test in tests if test.p_value is not None]
    return min(1.0, len(p_values) * min(p_values))


def _estimate_difference(
    a: Sequence[float], b: Sequence[float], factor: float, *, paired: bool
) -> tuple[Estimate, float | None]:
    """Estimate `mean(b) - factor * mean(a)`, and return it with its two-sided p-value.

    If `paired` is true, the samples are matched by index in a paired t-test. Otherwise Welch's
    t-test is used. The p-value is None if `a` or `b` has fewer than two samples.
    """
    if min(len(a), len(b)) < 2:
        return Estimate(
            math.fsum(b) / len(b) - factor * math.fsum(a) / len(a), reason=REASON_TOO_FEW_RUNS
        ), None
    if paired:
        mean, variance = compute_mean_and_variance(
            [y - factor * x for x, y in zip(a, b, strict=True)]
        )
        variance = variance / len(a)
        degrees = len(a) - 1.0
    else:
        (mean_a, variance_a) = compute_mean_and_variance(a)
        (mean_b, variance_b) = compute_mean_and_variance(b)
        mean = mean_b - factor * mean_a
        parts = (factor**2 * variance_a / len(a), variance_b / len(b))
        variance = sum(parts)
        weights = parts[0] ** 2 / (len(a) - 1) + parts[1] ** 2 / (len(b) - 1)
        degrees = variance**2 / weights if weights > 0 else 1.0
    error = math.sqrt(variance)
    if error <= 1e-12 * abs(mean) or error == 0:  # The spread is only rounding error.
        return Estimate(mean, mean, mean), 1.0 if mean == 0 else 0.0
    from scipy.special import stdtr

    half_width = t_quantile((1 + CONFIDENCE_LEVEL) / 2, degrees) * error
    return Estimate(mean, mean - half_width, mean + half_width), 2 * float(
        stdtr(degrees, -abs(mean) / error)
    )


def adjust_p_values_holm(p_values: Sequence[float]) -> list[float]:
    """Correct p-values for multiple testing, and return them in their original order.

    This is Holm's step-down method (Scandinavian Journal of Statistics 6, 1979).
    """
    order = sorted(range(len(p_values)), key=lambda k: p_values[k])
    adjusted = [0.0] * len(p_values)
    running_max = 0.0
    for rank, k in enumerate(order):
        running_max = max(running_max, min(1.0, (len(p_values) - rank) * p_values[k]))
        adjusted[k] = running_max
    return adjusted
