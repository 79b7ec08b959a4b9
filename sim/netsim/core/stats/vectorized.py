"""The estimates of `netsim.core.stats.intervals` for thousands of numbers at once: a column for each, NaN where nothing is known."""

from __future__ import annotations

import math
from dataclasses import dataclass

import numpy as np
import numpy.typing as npt

from netsim.core.arrays import Floats, Ints
from netsim.core.stats.intervals import (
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
        value, low, high = self.value.item(number), self.low.item(number), self.high.item(number)
        return Estimate(_known(value), _known(low), _known(high), REASONS[self.reason.item(number)])

    def known(self, end: str, places: list[int]) -> list[float | None]:
        """``value``, ``low`` or ``high`` of those at some places; None where it is unknown."""
        numbers = getattr(self, end)[places]
        told = numbers.astype(object)
        told[np.isnan(numbers)] = None
        return list(told)


def _known(number: float) -> float | None:
    return None if math.isnan(number) else number


def unknown(count: int, reason: str | None = None) -> Estimates:
    """Nothing is known."""
    nothing = np.full(count, np.nan)
    return Estimates(nothing, nothing, nothing, np.full(count, REASONS.index(reason), np.int8))


def _sum(rows: Floats) -> Floats:
    """Over the first axis, as ``math.fsum``: what each addition loses is added in the end (Knuth's TwoSum)."""
    total, lost, new, added, kept = np.zeros((5, *rows.shape[1:]))
    for row in np.ascontiguousarray(
        rows
    ):  # in place: rows of thousands of stations stay in the cache
        np.subtract(np.add(total, row, out=new), total, out=added)
        total -= np.subtract(new, added, out=kept)
        total += np.subtract(row, added, out=added)
        lost += total
        total, new = new, total
    sums: Floats = total + lost
    return sums


def across(samples: Floats) -> Estimates:
    """See `netsim.core.stats.intervals.across`; a row for each replication."""
    known = np.isfinite(samples)
    counts = known.sum(axis=0)
    estimates = unknown(samples.shape[1], NOTHING)
    for count in sorted({*counts[counts > 0].tolist()}):
        columns = np.flatnonzero(counts == count)
        rows = samples[:, columns].T[known[:, columns].T].reshape(len(columns), count).T
        mean = _sum(rows) / count
        half = None if count == 1 else _half_width(_squares(rows, mean), count)
        estimates = _with(estimates, columns, mean, half, ALONE)
    return estimates


def batch_means(values: Floats, batches: Floats) -> Estimates:
    """See `netsim.core.stats.intervals.batch_means`; a row for each batch, all of them known."""
    estimates = unknown(len(values), FEW_BATCHES)
    estimates.value = values.copy()
    if len(batches) < MIN_BATCHES:
        return estimates
    estimates.reason[:] = REASONS.index(DEPENDENT)
    columns, rows = np.arange(len(values)), batches
    for joined in (False, True):
        if joined:
            rows = np.array([_sum(rows[some]) / len(rows[some]) for some in neighbours(len(rows))])
        squares = _squares(rows, _sum(rows) / len(rows))
        # As `netsim.core.stats.intervals.dependent`.
        dependent = _sum(np.diff(rows, axis=0) ** 2) < squares * fewest_steps(len(rows))
        alone = columns[~dependent]
        estimates = _with(
            estimates, alone, values[alone], _half_width(squares[~dependent], len(rows)), None
        )
        columns, rows = columns[dependent], rows[:, dependent]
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


def _squares(rows: Floats, mean: Floats) -> Floats:
    return _sum((rows - mean) ** 2)


def _half_width(squares: Floats, count: int) -> Floats:
    half: Floats = np.sqrt(squares / (count - 1)) * spreads(count)
    return half
