"""Estimates with 95% confidence intervals, across replications or by batch means within one."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from typing import Annotated

from pydantic import Field, PlainSerializer
from pydantic.json_schema import SkipJsonSchema

from netsim.core.messages import Message, message

CONFIDENCE_LEVEL = 0.95
#: The method of batch means needs this many batches. More than 30 gain little, and shorter batches
#: are more strongly correlated (Schmeiser, Operations Research 30, 1982).
MIN_BATCHES_FOR_INTERVAL = 20
#: Autocorrelated batches are merged into this many. If those are still correlated, the run is too
#: short for an interval.
BATCH_COUNT_AFTER_MERGING = 10
#: The significance level of the one-sided test for autocorrelation.
AUTOCORRELATION_ALPHA = 0.1

#: Reasons why an estimate has no value or no interval.
REASON_NO_DATA = message("estimate.no_data")
REASON_SINGLE_RUN = message("estimate.single_run")
REASON_TOO_FEW_BATCHES = message("estimate.few_batches", batches=MIN_BATCHES_FOR_INTERVAL)
REASON_AUTOCORRELATED = message("estimate.autocorrelated")
#: The suffix of the table column that holds each field of an estimate.
COLUMN_SUFFIX_BY_ESTIMATE_FIELD = {"value": "", "low": "_low", "high": "_high"}


def round_for_output(value: float | None) -> float | None:
    """Round a number to 12 significant digits to hide floating-point noise.

    Return None if the value is None, infinite or NaN.
    """
    return None if value is None or not math.isfinite(value) else float(f"{value:.12g}")


#: A float that keeps its full precision in memory and is rounded when written as JSON.
RoundedFloat = Annotated[float, PlainSerializer(round_for_output)]


@dataclass(frozen=True, slots=True)
class Estimate:
    """A value with its 95% confidence interval.

    Attributes:
        value: The point estimate, or None if nothing was observed.
        low: The lower bound of the interval, in the unit of the value, or None if it is unknown.
        high: The upper bound of the interval, or None if it is unknown.
        reason: Why the value or the interval is missing. It is not serialized.
    """

    value: RoundedFloat | None = None
    low: RoundedFloat | None = None
    high: RoundedFloat | None = None
    reason: Annotated[SkipJsonSchema[Message | None], Field(exclude=True)] = field(
        default=None, compare=False
    )

    def clip(self, minimum: float, maximum: float = math.inf) -> Estimate:
        """Return a copy whose confidence interval is limited to the range `minimum` to `maximum`.

        For example, the bounds of a fraction must lie between 0 and 1.
        """

        def cut(bound: float | None) -> float | None:
            return None if bound is None else min(max(bound, minimum), maximum)

        return Estimate(self.value, cut(self.low), cut(self.high), self.reason)

    def map_increasing(self, function: Callable[[float], float]) -> Estimate:
        """Apply a function that never decreases to the value and to both bounds."""
        value, low, high = (
            None if x is None else function(x) for x in (self.value, self.low, self.high)
        )
        return Estimate(value, low, high, self.reason)

    def map_decreasing(self, function: Callable[[float], float]) -> Estimate:
        """Return the estimate that results from applying a strictly decreasing function.

        The function is applied to the value and to both bounds. Because it is decreasing, the old
        upper bound gives the new lower bound, and vice versa.
        """
        return Estimate(self.value, self.high, self.low, self.reason).map_increasing(function)


def compute_mean_and_variance(values: Sequence[float]) -> tuple[float, float]:
    """Return the mean and the unbiased sample variance of at least two values."""
    mean = math.fsum(values) / len(values)
    return mean, math.fsum((x - mean) ** 2 for x in values) / (len(values) - 1)


def t_quantile(p: float, degrees: float) -> float:
    """Return the p-quantile of Student's t distribution with these degrees of freedom."""
    from scipy.special import stdtrit

    return float(stdtrit(degrees, p))


def estimate_mean(samples: Iterable[float | None]) -> Estimate:
    """Estimate a mean from independent replications, with a Student's t interval.

    Samples that are None or not finite are ignored. A single sample gives no interval.
    """
    values = [float(x) for x in samples if x is not None and math.isfinite(x)]
    if not values:
        return Estimate(reason=REASON_NO_DATA)
    mean = math.fsum(values) / len(values)
    if len(values) == 1:
        return Estimate(mean, reason=REASON_SINGLE_RUN)
    half_width = _compute_ci_half_width(values)
    return Estimate(mean, mean - half_width, mean + half_width)


def compute_poisson_interval(count: float) -> tuple[float, float]:
    """Return the exact confidence interval of a Poisson mean (Garwood, Biometrika 28, 1936)."""
    from scipy.special import gammaincinv

    tail = (1 - CONFIDENCE_LEVEL) / 2
    low = float(gammaincinv(count, tail)) if count else 0.0
    return low, float(gammaincinv(count + 1, 1 - tail))


def estimate_by_batch_means(value: float | None, batches: Sequence[float | None]) -> Estimate:
    """Attach an interval to a metric of a single long run, by the method of batch means.

    Args:
        value: The metric over the whole run.
        batches: The same metric for consecutive parts of equal length. None marks a missing value.

    Returns:
        The estimate. It has no interval if there are fewer than `MIN_BATCHES_FOR_INTERVAL` batches,
        or if they are autocorrelated even after merging, which would make the interval too narrow.
    """
    if value is None or not math.isfinite(value):
        return Estimate(reason=REASON_NO_DATA)
    values = [float(x) for x in batches if x is not None and math.isfinite(x)]
    if len(values) < MIN_BATCHES_FOR_INTERVAL:
        return Estimate(value, reason=REASON_TOO_FEW_BATCHES)
    independent = _decorrelate_batches(values)
    if independent is None:
        return Estimate(value, reason=REASON_AUTOCORRELATED)
    half_width = _compute_ci_half_width(independent)
    return Estimate(value, value - half_width, value + half_width)


def _decorrelate_batches(batches: Sequence[float]) -> list[float] | None:
    """Return batch means that are independent enough to compute a confidence interval.

    If the given batch means are autocorrelated, neighboring ones are averaged into longer batches.
    Return None if the longer batches are still autocorrelated.
    """
    if not is_autocorrelated(batches):
        return list(batches)
    merged = [
        math.fsum(batches[group]) / (group.stop - group.start)
        for group in list_batch_groups_to_merge(len(batches))
    ]
    return None if is_autocorrelated(merged) else merged


def list_batch_groups_to_merge(batch_count: int) -> list[slice]:
    """Return slices that divide a list of batches into `BATCH_COUNT_AFTER_MERGING` equal groups.

    If the batches do not divide evenly, the earliest ones are left out.
    """
    size = batch_count // BATCH_COUNT_AFTER_MERGING
    return [
        slice(k, k + size)
        for k in range(batch_count - BATCH_COUNT_AFTER_MERGING * size, batch_count, size)
    ]


def is_autocorrelated(batches: Sequence[float]) -> bool:
    """Return whether consecutive batches are positively correlated, by von Neumann's test."""
    mean = math.fsum(batches) / len(batches)
    squares = math.fsum((x - mean) ** 2 for x in batches)
    steps = math.fsum((b - a) ** 2 for a, b in zip(batches, batches[1:], strict=False))
    return steps < squares * von_neumann_critical_ratio(len(batches))


def von_neumann_critical_ratio(n: int) -> float:
    """Return the von Neumann ratio below which n values count as autocorrelated.

    The ratio is the sum of squared successive differences divided by the sum of squared deviations
    (Annals of Mathematical Statistics 12, 1941). For independent normal values, 1 - ratio / 2 has
    mean 0 and variance (n - 2) / (n^2 - 1), and is nearly normal for n >= 8 (Fishman, Management
    Science 24, 1978).
    """
    from scipy.special import ndtri

    return 2 - 2 * float(ndtri(1 - AUTOCORRELATION_ALPHA)) * math.sqrt((n - 2) / (n * n - 1))


def estimate_quantile_over_runs(samples: Iterable[float | None], p: float) -> Estimate:
    """Estimate the p-quantile of a metric that has one value for each replication.

    The value is the sample quantile. The interval assumes a normal population and uses the
    noncentral t distribution. For p = 1, the observed maximum, the interval has zero width.
    """
    values = sorted(float(x) for x in samples if x is not None and math.isfinite(x))
    if not values:
        return Estimate(reason=REASON_NO_DATA)
    n = len(values)
    value = values[get_quantile_index(p, n)]
    if n == 1:
        return Estimate(value, reason=REASON_SINGLE_RUN)
    mean, variance = compute_mean_and_variance(values)
    std_dev = math.sqrt(variance)
    if p >= 1 or std_dev == 0:
        return Estimate(value, value, value)
    from scipy.special import nctdtrit, ndtri

    shift = float(ndtri(p)) * math.sqrt(n)
    tail = (1 - CONFIDENCE_LEVEL) / 2
    low, high = (
        mean + std_dev * float(nctdtrit(n - 1, shift, q)) / math.sqrt(n) for q in (tail, 1 - tail)
    )
    return Estimate(value, min(low, value), max(high, value))


def get_quantile_index(q: float, n: int) -> int:
    """Return the index of the q-quantile among n sorted values, by the nearest-rank method."""
    return min(max(math.ceil(q * n - 1e-9), 1), n) - 1


def _compute_ci_half_width(values: Sequence[float]) -> float:
    _, variance = compute_mean_and_variance(values)
    return math.sqrt(variance) * compute_std_to_ci_half_width_factor(len(values))


def compute_std_to_ci_half_width_factor(n: int) -> float:
    """Return the factor that turns the standard deviation of n values into a 95% half-width.

    The half-width is that of the Student's t confidence interval of their mean.
    """
    return t_quantile((1 + CONFIDENCE_LEVEL) / 2, n - 1) / math.sqrt(n)
