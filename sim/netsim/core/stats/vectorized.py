"""The estimators of `intervals` for thousands of metrics at once, with one column for each."""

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
#: The possible values of `Estimate.reason`, so that an array can store them as indices.
REASONS = (None, REASON_NO_DATA, REASON_SINGLE_RUN, REASON_TOO_FEW_BATCHES, REASON_AUTOCORRELATED)


@dataclass(slots=True)
class EstimateArray:
    """One `Estimate` for each column. NaN means missing, and `reason` indexes `REASONS`."""

    value: Floats
    low: Floats
    high: Floats
    reason: ReasonIndices

    def clip(self, minimum: float, maximum: float = math.inf) -> EstimateArray:
        """Limit the intervals to the possible range, such as 0 to 1 for a fraction."""
        low, high = np.clip(self.low, minimum, maximum), np.clip(self.high, minimum, maximum)
        return EstimateArray(self.value, low, high, self.reason)

    def __getitem__(self, index: int) -> Estimate:
        value, low, high = self.value.item(index), self.low.item(index), self.high.item(index)
        return Estimate(
            _nan_to_none(value),
            _nan_to_none(low),
            _nan_to_none(high),
            REASONS[self.reason.item(index)],
        )

    def select_field(self, field: str, columns: list[int]) -> list[float | None]:
        """Return `value`, `low` or `high` for the selected columns, with None in place of NaN."""
        numbers = getattr(self, field)[columns]
        objects = numbers.astype(object)
        objects[np.isnan(numbers)] = None
        return list(objects)


def _nan_to_none(value: float) -> float | None:
    return None if math.isnan(value) else value


def make_unknown_estimates(count: int, reason: Message | None = None) -> EstimateArray:
    """Return this many estimates that have neither a value nor an interval."""
    missing = np.full(count, np.nan)
    return EstimateArray(missing, missing, missing, np.full(count, REASONS.index(reason), np.int8))


def _compensated_sum(rows: Floats) -> Floats:
    """Sum over the first axis as accurately as `math.fsum`, using Knuth's TwoSum."""
    total, error, next_total, added, scratch = np.zeros((5, *rows.shape[1:]))
    for row in np.ascontiguousarray(rows):  # In-place operations keep the rows in the CPU cache.
        np.subtract(np.add(total, row, out=next_total), total, out=added)
        total -= np.subtract(next_total, added, out=scratch)
        total += np.subtract(row, added, out=added)
        error += total
        total, next_total = next_total, total
    sums: Floats = total + error
    return sums


def estimate_column_means(samples: Floats) -> EstimateArray:
    """Apply `estimate_mean` to each column. Rows are replications, and NaN means missing."""
    known = np.isfinite(samples)
    counts = known.sum(axis=0)
    estimates = make_unknown_estimates(samples.shape[1], REASON_NO_DATA)
    for count in sorted({*counts[counts > 0].tolist()}):
        columns = np.flatnonzero(counts == count)
        rows = samples[:, columns].T[known[:, columns].T].reshape(len(columns), count).T
        mean = _compensated_sum(rows) / count
        half_width = None if count == 1 else _half_width(_sum_squared_deviations(rows, mean), count)
        estimates = _update_columns(estimates, columns, mean, half_width, REASON_SINGLE_RUN)
    return estimates


def estimate_columns_by_batch_means(values: Floats, batches: Floats) -> EstimateArray:
    """Apply `estimate_by_batch_means` to each column. Rows are batches, with none missing."""
    estimates = make_unknown_estimates(len(values), REASON_TOO_FEW_BATCHES)
    estimates.value = values.copy()
    if len(batches) < MIN_BATCHES:
        return estimates
    estimates.reason[:] = REASONS.index(REASON_AUTOCORRELATED)
    columns, rows = np.arange(len(values)), batches
    for is_merged in (False, True):
        if is_merged:
            rows = np.array(
                [
                    _compensated_sum(rows[group]) / len(rows[group])
                    for group in list_merge_groups(len(rows))
                ]
            )
        squares = _sum_squared_deviations(rows, _compensated_sum(rows) / len(rows))
        steps = _compensated_sum(np.diff(rows, axis=0) ** 2)
        dependent = steps < squares * von_neumann_critical_ratio(len(rows))
        independent = columns[~dependent]
        estimates = _update_columns(
            estimates,
            independent,
            values[independent],
            _half_width(squares[~dependent], len(rows)),
            None,
        )
        columns, rows = columns[dependent], rows[:, dependent]
    return estimates


def _update_columns(
    estimates: EstimateArray,
    columns: Ints,
    mean: Floats,
    half_width: Floats | None,
    reason: Message | None,
) -> EstimateArray:
    """Return a copy with these columns set. `reason` applies if they have no half-width."""
    value, reasons = estimates.value.copy(), estimates.reason.copy()
    low, high = estimates.low.copy(), estimates.high.copy()
    value[columns], reasons[columns] = mean, REASONS.index(reason if half_width is None else None)
    if half_width is not None:
        low[columns], high[columns] = mean - half_width, mean + half_width
    return EstimateArray(value, low, high, reasons)


def _sum_squared_deviations(rows: Floats, mean: Floats) -> Floats:
    return _compensated_sum((rows - mean) ** 2)


def _half_width(squares: Floats, count: int) -> Floats:
    half_width: Floats = np.sqrt(squares / (count - 1)) * t_half_width_factor(count)
    return half_width
