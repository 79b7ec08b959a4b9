"""The estimators of `intervals` for thousands of metrics at once, with one column for each."""

from __future__ import annotations

import math
from dataclasses import dataclass

import numpy as np
import numpy.typing as npt

from netsim.core.arrays import Float64Array, Int64Array
from netsim.core.messages import Message
from netsim.core.stats.intervals import (
    MIN_BATCHES_FOR_INTERVAL,
    REASON_AUTOCORRELATED,
    REASON_NO_DATA,
    REASON_SINGLE_RUN,
    REASON_TOO_FEW_BATCHES,
    Estimate,
    compute_std_to_ci_half_width_factor,
    list_batch_groups_to_merge,
    von_neumann_critical_ratio,
)

MissingReasonCodeArray = npt.NDArray[np.int8]
#: The possible values of `Estimate.reason`, so that an array can store them as indices.
MISSING_ESTIMATE_REASONS = (
    None,
    REASON_NO_DATA,
    REASON_SINGLE_RUN,
    REASON_TOO_FEW_BATCHES,
    REASON_AUTOCORRELATED,
)


@dataclass(slots=True)
class EstimateArray:
    """Many values with confidence intervals, stored as parallel NumPy arrays.

    NaN marks a missing value or bound. `reason` says why, as an index into
    `MISSING_ESTIMATE_REASONS`.
    """

    value: Float64Array
    low: Float64Array
    high: Float64Array
    reason: MissingReasonCodeArray

    def clip(self, minimum: float, maximum: float = math.inf) -> EstimateArray:
        """Return a copy whose confidence intervals are limited to `minimum` to `maximum`.

        For example, the bounds of a fraction must lie between 0 and 1.
        """
        low = np.clip(self.low, minimum, maximum)
        high = np.clip(self.high, minimum, maximum)
        return EstimateArray(self.value, low, high, self.reason)

    def set_intervals(self, columns: Int64Array, half_widths: Float64Array) -> None:
        """Give the values at the indices in `columns` confidence intervals of these half-widths."""
        self.low[columns] = self.value[columns] - half_widths
        self.high[columns] = self.value[columns] + half_widths
        self.reason[columns] = MISSING_ESTIMATE_REASONS.index(None)

    def __getitem__(self, index: int) -> Estimate:
        value = self.value.item(index)
        low = self.low.item(index)
        high = self.high.item(index)
        return Estimate(
            _nan_to_none(value),
            _nan_to_none(low),
            _nan_to_none(high),
            MISSING_ESTIMATE_REASONS[self.reason.item(index)],
        )

    def list_field_values_at_indices(self, field: str, columns: list[int]) -> list[float | None]:
        """Return one field of the estimates at the indices in `columns`, as a list.

        `field` is "value", "low" or "high". A missing number is returned as None.
        """
        numbers = getattr(self, field)[columns]
        objects = numbers.astype(object)
        objects[np.isnan(numbers)] = None
        return list(objects)


def _nan_to_none(value: float) -> float | None:
    return None if math.isnan(value) else value


def make_unknown_estimates(count: int, reason: Message | None = None) -> EstimateArray:
    """Return an array of `count` empty estimates, which have no value and no interval.

    `reason` is the explanation of why they are missing.
    """
    value, low, high = np.full((3, count), np.nan)
    return EstimateArray(
        value, low, high, np.full(count, MISSING_ESTIMATE_REASONS.index(reason), np.int8)
    )


def _sum_columns_compensated(rows: Float64Array) -> Float64Array:
    """Sum over the first axis as accurately as `math.fsum`, using Knuth's TwoSum."""
    total, error, next_total, added, scratch = np.zeros((5, *rows.shape[1:]))
    for row in np.ascontiguousarray(rows):  # In-place operations keep the rows in the CPU cache.
        np.subtract(np.add(total, row, out=next_total), total, out=added)
        total -= np.subtract(next_total, added, out=scratch)
        total += np.subtract(row, added, out=added)
        error += total
        total, next_total = next_total, total
    sums: Float64Array = total + error
    return sums


def estimate_column_means(samples: Float64Array) -> EstimateArray:
    """Estimate the mean and its confidence interval for each column of a matrix.

    Each column of `samples` is a metric, and each row is a replication. NaN marks a missing sample.
    This is the vectorized form of `estimate_mean`.
    """
    known = np.isfinite(samples)
    counts = known.sum(axis=0)
    estimates = make_unknown_estimates(samples.shape[1], REASON_NO_DATA)
    for count in sorted({*counts[counts > 0].tolist()}):
        columns = np.flatnonzero(counts == count)
        rows = samples[:, columns].T[known[:, columns].T].reshape(len(columns), count).T
        estimates.value[columns] = _sum_columns_compensated(rows) / count
        if count == 1:
            estimates.reason[columns] = MISSING_ESTIMATE_REASONS.index(REASON_SINGLE_RUN)
        else:
            squares = _sum_squared_deviations(rows, estimates.value[columns])
            estimates.set_intervals(columns, _compute_ci_half_widths(squares, count))
    return estimates


def estimate_columns_by_batch_means(values: Float64Array, batches: Float64Array) -> EstimateArray:
    """Compute confidence intervals for many metrics of one run, by the method of batch means.

    `values` holds each metric over the whole run. `batches` has a column for each metric and a row
    for each consecutive part of the run, and must have no missing values. This is the vectorized
    form of `estimate_by_batch_means`.
    """
    estimates = make_unknown_estimates(len(values), REASON_TOO_FEW_BATCHES)
    estimates.value = values.copy()
    if len(batches) < MIN_BATCHES_FOR_INTERVAL:
        return estimates
    estimates.reason[:] = MISSING_ESTIMATE_REASONS.index(REASON_AUTOCORRELATED)
    columns = np.arange(len(values))
    rows = batches
    for is_merged in (False, True):
        if is_merged:
            rows = np.array(
                [
                    _sum_columns_compensated(rows[group]) / len(rows[group])
                    for group in list_batch_groups_to_merge(len(rows))
                ]
            )
        squares = _sum_squared_deviations(rows, _sum_columns_compensated(rows) / len(rows))
        steps = _sum_columns_compensated(np.diff(rows, axis=0) ** 2)
        dependent = steps < squares * von_neumann_critical_ratio(len(rows))
        estimates.set_intervals(
            columns[~dependent], _compute_ci_half_widths(squares[~dependent], len(rows))
        )
        columns = columns[dependent]
        rows = rows[:, dependent]
    return estimates


def _sum_squared_deviations(rows: Float64Array, mean: Float64Array) -> Float64Array:
    return _sum_columns_compensated((rows - mean) ** 2)


def _compute_ci_half_widths(squares: Float64Array, count: int) -> Float64Array:
    half_width: Float64Array = np.sqrt(squares / (count - 1)) * compute_std_to_ci_half_width_factor(
        count
    )
    return half_width
