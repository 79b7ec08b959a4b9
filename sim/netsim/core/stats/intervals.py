"""Estimates with 95 % intervals: across replications, or by batch means within one."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from typing import Annotated

from pydantic import Field, PlainSerializer
from pydantic.json_schema import SkipJsonSchema

from netsim.core.messages import Message, message

CONFIDENCE_LEVEL = 0.95
#: Batch means need this many batches; with fewer, the ends of the interval are unknown. More than 30 gain little
#: and are shorter, so that they depend on each other more (Schmeiser, Operations Research 30, 1982).
MIN_BATCHES = 20
#: Batches that depend on each other are joined to half as many; where those still do, the run is too short.
MERGED_BATCH_COUNT = 10
#: One-sided level of the test for dependence between neighbours.
AUTOCORRELATION_ALPHA = 0.1

#: Why a number or its ends are unknown.
REASON_NO_DATA = message("estimate.no_data")
REASON_SINGLE_RUN = message("estimate.single_run")
REASON_TOO_FEW_BATCHES = message("estimate.few_batches", batches=MIN_BATCHES)
REASON_AUTOCORRELATED = message("estimate.autocorrelated")
#: How the names of an estimate's columns end, in all tables.
COLUMN_SUFFIXES = {"value": "", "low": "_low", "high": "_high"}


def round_for_output(value: float | None) -> float | None:
    """Round to 12 significant digits to hide floating-point noise. Infinity becomes None."""
    return None if value is None or not math.isfinite(value) else float(f"{value:.12g}")


#: A float that keeps its full precision in memory and is rounded when written as JSON.
RoundedFloat = Annotated[float, PlainSerializer(round_for_output)]


@dataclass(frozen=True, slots=True)
class Estimate:
    """A number with the ends of its 95 % interval, in the unit of the number; None where unknown, and why."""

    value: RoundedFloat | None = None
    low: RoundedFloat | None = None
    high: RoundedFloat | None = None
    reason: Annotated[SkipJsonSchema[Message | None], Field(exclude=True)] = field(
        default=None, compare=False
    )

    def to_dict(self) -> dict[str, float | None]:
        """``{value, low, high}``, rounded to 12 significant digits."""
        return {
            "value": round_for_output(self.value),
            "low": round_for_output(self.low),
            "high": round_for_output(self.high),
        }

    def within(self, least: float, most: float = math.inf) -> Estimate:
        """The same with its ends cut to what is possible: a share is never below 0."""

        def cut(end: float | None) -> float | None:
            return None if end is None else min(max(end, least), most)

        return Estimate(self.value, cut(self.low), cut(self.high), self.reason)

    def falling(self, function: Callable[[float], float]) -> Estimate:
        """A strictly falling function of the number, and so of the ends, which change places."""
        value, low, high = (
            None if x is None else function(x) for x in (self.value, self.high, self.low)
        )
        return Estimate(value, low, high, self.reason)


def t_quantile(p: float, degrees: float) -> float:
    """The p-quantile of Student's t distribution."""
    from scipy.special import stdtrit

    return float(stdtrit(degrees, p))


def estimate_mean(samples: Iterable[float | None]) -> Estimate:
    """Mean over replications with its t interval. Unknown samples are left out; one has no interval."""
    known = [float(x) for x in samples if x is not None and math.isfinite(x)]
    if not known:
        return Estimate(reason=REASON_NO_DATA)
    mean = math.fsum(known) / len(known)
    if len(known) == 1:
        return Estimate(mean, reason=REASON_SINGLE_RUN)
    half = _half_width(known)
    return Estimate(mean, mean - half, mean + half)


def estimate_by_batch_means(value: float | None, batches: Sequence[float | None]) -> Estimate:
    """A number of one long run, with the interval that the spread of its batches gives.

    ``batches`` is the same number for consecutive, equally long parts of the run. With fewer than
    20 known ones the ends are unknown. Batches that depend on their neighbours are joined in pairs; if the
    pairs still do, the ends are unknown, since the interval would be too narrow.
    """
    if value is None or not math.isfinite(value):
        return Estimate(reason=REASON_NO_DATA)
    known = [float(x) for x in batches if x is not None and math.isfinite(x)]
    if len(known) < MIN_BATCHES:
        return Estimate(value, reason=REASON_TOO_FEW_BATCHES)
    independent = _decorrelate_batches(known)
    if independent is None:
        return Estimate(value, reason=REASON_AUTOCORRELATED)
    half = _half_width(independent)
    return Estimate(value, value - half, value + half)


def _decorrelate_batches(batches: Sequence[float]) -> list[float] | None:
    """The batches, or the means of neighbours if they depend on each other, or None if those do too."""
    if not is_autocorrelated(batches):
        return list(batches)
    joined = [
        math.fsum(batches[some]) / (some.stop - some.start)
        for some in list_merge_groups(len(batches))
    ]
    return None if is_autocorrelated(joined) else joined


def list_merge_groups(batches: int) -> list[slice]:
    """Which batches are joined to half as many or fewer; the first ones are left out where they do not go up."""
    size = batches // MERGED_BATCH_COUNT
    return [slice(k, k + size) for k in range(batches - MERGED_BATCH_COUNT * size, batches, size)]


def is_autocorrelated(batches: Sequence[float]) -> bool:
    """Whether neighbours are alike (`von_neumann_critical_ratio`)."""
    mean = math.fsum(batches) / len(batches)
    squares = math.fsum((x - mean) ** 2 for x in batches)
    steps = math.fsum((b - a) ** 2 for a, b in zip(batches, batches[1:], strict=False))
    return steps < squares * von_neumann_critical_ratio(len(batches))


def von_neumann_critical_ratio(n: int) -> float:
    """The least that n independent numbers step from one to the next, as squares, to their squares around the mean.

    Von Neumann's ratio (Annals of Mathematical Statistics 12, 1941), one-sided: 1 less half of it has mean 0 and
    variance (n - 2) / (n^2 - 1) for independent normal numbers, and is close to normal from n = 8 on (Fishman,
    Management Science 24, 1978).
    """
    from scipy.special import ndtri

    return 2 - 2 * float(ndtri(1 - AUTOCORRELATION_ALPHA)) * math.sqrt((n - 2) / (n * n - 1))


def estimate_quantile_over_runs(samples: Iterable[float | None], p: float) -> Estimate:
    """The p-quantile over replications (p = 1: the largest one), with a 95 % interval.

    The value is the sample's own (rank ``ceil(p n)``); the interval is that of a normal population's
    quantile, by the noncentral t distribution. The largest of the replications that ran is a fact, so
    its interval is the point. One replication has no interval.
    """
    known = sorted(float(x) for x in samples if x is not None and math.isfinite(x))
    if not known:
        return Estimate(reason=REASON_NO_DATA)
    n = len(known)
    value = known[get_quantile_index(p, n)]
    if n == 1:
        return Estimate(value, reason=REASON_SINGLE_RUN)
    mean = math.fsum(known) / n
    spread = math.sqrt(math.fsum((x - mean) ** 2 for x in known) / (n - 1))
    if p >= 1 or spread == 0:
        return Estimate(value, value, value)
    from scipy.special import nctdtrit, ndtri

    shift = float(ndtri(p)) * math.sqrt(n)
    tail = (1 - CONFIDENCE_LEVEL) / 2
    low, high = (
        mean + spread * float(nctdtrit(n - 1, shift, q)) / math.sqrt(n) for q in (tail, 1 - tail)
    )
    return Estimate(value, min(low, value), max(high, value))


def get_quantile_index(q: float, n: int) -> int:
    """Index of the q-quantile in n sorted values: the smallest with at least the share q at or below it."""
    return min(max(math.ceil(q * n - 1e-9), 1), n) - 1


def _half_width(known: Sequence[float]) -> float:
    mean = math.fsum(known) / len(known)
    variance = math.fsum((x - mean) ** 2 for x in known) / (len(known) - 1)
    return math.sqrt(variance) * t_half_width_factor(len(known))


def t_half_width_factor(n: int) -> float:
    """Half the t interval of a mean of n numbers, in their standard deviations."""
    return t_quantile((1 + CONFIDENCE_LEVEL) / 2, n - 1) / math.sqrt(n)
