"""The estimates of `netsim.stats.intervals` for thousands of numbers at once: a column for each, NaN where nothing is known."""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import starmap

import numpy as np
import numpy.typing as npt

from netsim.stats.intervals import (
    ALONE,
    DEPENDENT,
    FEW_BATCHES,
    MIN_BATCHES,
    NOTHING,
    Estimate,
    fewest_steps,
    neighbours,
    spreads,
)

Floats = npt.NDArray[np.float64]
Ints = npt.NDArray[np.int64]
Places = npt.NDArray[np.int8]
#: By number, why something is unknown.
REASONS = (None, NOTHING, ALONE, FEW_BATCHES, DEPENDENT)


@dataclass(slots=True)
class Estimates:
    """An `Estimate` for each column. ``reason``: a place in `REASONS`."""

    value: Floats
    low: Floats
    high: Floats
    reason: Places

    def within(self, least: float, most: float = math.inf) -> Estimates:
        """See `Estimate.within`."""
        low, high = np.clip(self.low, least, most), np.clip(self.high, least, most)
        return Estimates(self.value, low, high, self.reason)

    def __getitem__(self, number: int) -> Estimate:
        value, low, high = (_known(column[number].item()) for column in (self.value, self.low, self.high))
        return Estimate(value, low, high, REASONS[self.reason[number]])

    def rounded(self, places: list[int]) -> Iterator[dict[str, float | None]]:
        """`Estimate.to_dict` of those at some places."""
        ends = (column[places].tolist() for column in (self.value, self.low, self.high))
        return starmap(_to_dict, zip(*ends, strict=True))


def _known(number: float) -> float | None:
    return None if math.isnan(number) else number


def _to_dict(value: float, low: float, high: float) -> dict[str, float | None]:
    if value == low == high:  # of what is idle
        value = low = high = float(f"{value:.12g}")
        return {"value": value, "low": low, "high": high}
    return {
        "value": None if value != value else float(f"{value:.12g}"),
        "low": None if low != low else float(f"{low:.12g}"),
        "high": None if high != high else float(f"{high:.12g}"),
    }


def unknown(count: int, reason: str | None = None) -> Estimates:
    """Nothing is known."""
    nothing = np.full(count, np.nan)
    return Estimates(nothing, nothing, nothing, np.full(count, REASONS.index(reason), np.int8))


def _sum(rows: Floats) -> Floats:
    """Over the first axis, as ``math.fsum``: what each addition loses is added in the end (Knuth's TwoSum)."""
    total, lost, new, added, kept = np.zeros((5, *rows.shape[1:]))
    for row in np.ascontiguousarray(rows):  # in place: rows of thousands of stations stay in the cache
        np.subtract(np.add(total, row, out=new), total, out=added)
        total -= np.subtract(new, added, out=kept)
        total += np.subtract(row, added, out=added)
        lost += total
        total, new = new, total
    sums: Floats = total + lost
    return sums


def across(samples: Floats) -> Estimates:
    """See `netsim.stats.intervals.across`; a row for each replication."""
    known = np.isfinite(samples)
    counts = known.sum(axis=0)
    estimates = unknown(samples.shape[1], NOTHING)
    for count in sorted({*counts[counts > 0].tolist()}):
        columns = np.flatnonzero(counts == count)
        rows = samples[:, columns].T[known[:, columns].T].reshape(len(columns), count).T
        mean = _sum(rows) / count
        estimates = _with(estimates, columns, mean, None if count == 1 else _half_width(rows, mean), ALONE)
    return estimates


def batch_means(values: Floats, batches: Floats) -> Estimates:
    """See `netsim.stats.intervals.batch_means`; a row for each batch, all of them known."""
    estimates = unknown(len(values), FEW_BATCHES)
    estimates.value = values.copy()
    if len(batches) < MIN_BATCHES:
        return estimates
    joined = np.array([_sum(some) / len(some) for some in map(batches.__getitem__, neighbours(len(batches)))])
    alone, together = ~_dependent(batches), ~_dependent(joined)
    estimates.reason[:] = REASONS.index(DEPENDENT)
    for columns, rows in ((np.flatnonzero(alone), batches), (np.flatnonzero(~alone & together), joined)):
        rows = rows[:, columns]
        half = _half_width(rows, _sum(rows) / len(rows))
        estimates = _with(estimates, columns, values[columns], half, None)
    return estimates


def _with(
    estimates: Estimates, columns: Ints, mean: Floats, half: Floats | None, reason: str | None
) -> Estimates:
    """The same with what is known of some columns. ``reason``: why they have no interval."""
    value, reasons = estimates.value.copy(), estimates.reason.copy()
    low, high = estimates.low.copy(), estimates.high.copy()
    value[columns], reasons[columns] = mean, REASONS.index(reason if half is None else None)
    if half is not None:
        low[columns], high[columns] = mean - half, mean + half
    return Estimates(value, low, high, reasons)


def _half_width(rows: Floats, mean: Floats) -> Floats:
    half: Floats = np.sqrt(_sum((rows - mean) ** 2) / (len(rows) - 1)) * spreads(len(rows))
    return half


def _dependent(rows: Floats) -> npt.NDArray[np.bool_]:
    """See `netsim.stats.intervals.dependent`."""
    squares, steps = _sum((rows - _sum(rows) / len(rows)) ** 2), _sum(np.diff(rows, axis=0) ** 2)
    mask: npt.NDArray[np.bool_] = steps < squares * fewest_steps(len(rows))
    return mask
