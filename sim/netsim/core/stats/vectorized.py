"""The estimates of `netsim.core.stats.intervals` for thousands of numbers at once: a column for each, NaN where nothing is known."""

from __future__ import annotations

import math
from dataclasses import dataclass

import numpy as np
import numpy.typing as npt

from netsim.core.arrays import Floats, Ints
from netsim.core.messages import Message
from netsim.core.stats.intervals import (
    MIN_BATCHES,
    REASON_AUTOCORRELATED,
    REASON_NO_DATA,
    REASON_SINGLE_RUN,
    REASON_TOO_FEW_BATCHES,
    Estimate,
    list_merge_groups,
    t_half_width_factor,
    von_neumann_critical_ratio,
)

ReasonIndices = npt.NDArray[np.int8]
#: By number, why something is unknown.
REASONS = (None, REASON_NO_DATA, REASON_SINGLE_RUN, REASON_TOO_FEW_BATCHES, REASON_AUTOCORRELATED)


@dataclass(slots=True)
class EstimateArray:
    """An `Estimate` for each column. ``reason``: a place in `REASONS`."""

    value: Floats
    low: Floats
    high: Floats
    reason: ReasonIndices

    def within(self, least: float, most: float = math.inf) -> EstimateArray:
        """See `Estimate.within`."""
        low, high = np.clip(self.low, least, most), np.clip(self.high, least, most)
        return EstimateArray(self.value, low, high, self.reason)

    def __getitem__(self, number: int) -> Estimate:
        value, low, high = self.value.item(number), self.low.item(number), self.high.item(number)
        return Estimate(
            _nan_to_none(value),
            _nan_to_none(low),
            _nan_to_none(high),
            REASONS[self.reason.item(number)],
        )

    def known(self, end: str, places: list[int]) -> list[float | None]:
        """``value``, ``low`` or ``high`` of those at some places; None where it is unknown."""
        numbers = getattr(self, end)[places]
        told = numbers.astype(object)
        told[np.isnan(numbers)] = None
        return list(told)


def _nan_to_none(number: float) -> float | None:
    return None if math.isnan(number) else number


def make_unknown_estimates(count: int, reason: Message | None = None) -> EstimateArray:
    """Nothing is known."""
    nothing = np.full(count, np.nan)
    return EstimateArray(nothing, nothing, nothing, np.full(count, REASONS.index(reason), np.int8))


def _compensated_sum(rows: Floats) -> Floats:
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


def estimate_column_means(samples: Floats) -> EstimateArray:
    """See `netsim.core.stats.intervals.estimate_mean`; a row for each replication."""
    known = np.isfinite(samples)
    counts = known.sum(axis=0)
    estimates = make_unknown_estimates(samples.shape[1], REASON_NO_DATA)
    for count in sorted({*counts[counts > 0].tolist()}):
        columns = np.flatnonzero(counts == count)
        rows = samples[:, columns].T[known[:, columns].T].reshape(len(columns), count).T
        mean = _compensated_sum(rows) / count
        half = None if count == 1 else _half_width(_sum_squared_deviations(rows, mean), count)
        estimates = _update_columns(estimates, columns, mean, half, REASON_SINGLE_RUN)
    return estimates


def estimate_columns_by_batch_means(values: Floats, batches: Floats) -> EstimateArray:
    """See `netsim.core.stats.intervals.estimate_by_batch_means`; a row for each batch, all of them known."""
    estimates = make_unknown_estimates(len(values), REASON_TOO_FEW_BATCHES)
    estimates.value = values.copy()
    if len(batches) < MIN_BATCHES:
        return estimates
    estimates.reason[:] = REASONS.index(REASON_AUTOCORRELATED)
    columns, rows = np.arange(len(values)), batches
    for joined in (False, True):
        if joined:
            rows = np.array(
                [
                    _compensated_sum(rows[some]) / len(rows[some])
                    for some in list_merge_groups(len(rows))
                ]
            )
        squares = _sum_squared_deviations(rows, _compensated_sum(rows) / len(rows))
        # As `netsim.core.stats.intervals.is_autocorrelated`.
        dependent = _compensated_sum(
            np.diff(rows, axis=0) ** 2
        ) < squares * von_neumann_critical_ratio(len(rows))
        alone = columns[~dependent]
        estimates = _update_columns(
            estimates, alone, values[alone], _half_width(squares[~dependent], len(rows)), None
        )
        columns, rows = columns[dependent], rows[:, dependent]
    return estimates


def _update_columns(
    estimates: EstimateArray,
    columns: Ints,
    mean: Floats,
    half: Floats | None,
    reason: Message | None,
) -> EstimateArray:
    """The same with what is known of some columns. ``reason``: why they have no interval."""
    value, reasons = estimates.value.copy(), estimates.reason.copy()
    low, high = estimates.low.copy(), estimates.high.copy()
    value[columns], reasons[columns] = mean, REASONS.index(reason if half is None else None)
    if half is not None:
        low[columns], high[columns] = mean - half, mean + half
    return EstimateArray(value, low, high, reasons)


def _sum_squared_deviations(rows: Floats, mean: Floats) -> Floats:
    return _compensated_sum((rows - mean) ** 2)


def _half_width(squares: Floats, count: int) -> Floats:
    half: Floats = np.sqrt(squares / (count - 1)) * t_half_width_factor(count)
    return half
