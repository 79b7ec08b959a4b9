"""Estimates in columns are those of one number at a time."""

from __future__ import annotations

import math

import numpy as np
from hypothesis import given, settings
from hypothesis import strategies as st

from netsim.core.stats import intervals
from netsim.core.stats import vectorized as columns
from netsim.core.stats.intervals import Estimate

SHARES = st.one_of(st.floats(0, 1), st.sampled_from([0.0, 0.1, 0.3, 1 / 3]))


def same(one: Estimate, other: Estimate) -> bool:
    """To the last digits, as sums in another order differ."""
    ends = [(getattr(one, name), getattr(other, name)) for name in ("value", "low", "high")]
    close = (
        a == b if a is None or b is None else math.isclose(a, b, rel_tol=1e-13, abs_tol=1e-15)
        for a, b in ends
    )
    return all(close) and one.reason == other.reason


@settings(deadline=None, max_examples=60)
@given(
    st.integers(1, 4).flatmap(
        lambda n: st.lists(st.lists(st.none() | SHARES, min_size=n, max_size=n), min_size=1)
    )
)
def test_over_replications(numbers: list[list[float | None]]) -> None:
    found = columns.estimate_column_means(np.array(numbers, np.float64).T).within(0, 1)
    for place, samples in enumerate(numbers):
        assert same(found[place], intervals.estimate_mean(samples).within(0, 1))


@settings(deadline=None, max_examples=60)
@given(
    st.sampled_from([0, 19, 20, 25]).flatmap(
        lambda n: st.lists(st.lists(SHARES, min_size=n, max_size=n), min_size=1, max_size=5)
    )
)
def test_within_one_replication(numbers: list[list[float]]) -> None:
    values = np.linspace(0, 1, len(numbers))
    found = columns.estimate_columns_by_batch_means(
        values, np.array(numbers, np.float64).reshape(len(numbers), -1).T
    )
    for place, batches in enumerate(numbers):
        assert same(found[place], intervals.estimate_by_batch_means(float(values[place]), batches))


def test_batches_that_rise_together_are_joined_or_told() -> None:
    chance = np.random.default_rng(1)
    walks = np.cumsum(chance.normal(size=(20, 300)), axis=0)
    mixed = np.where(
        np.arange(300) % 2,
        walks,
        chance.normal(size=(20, 300)) + 0.4 * np.repeat(chance.normal(size=(10, 300)), 2, axis=0),
    )
    found = columns.estimate_columns_by_batch_means(mixed.mean(axis=0), mixed)
    each = [
        intervals.estimate_by_batch_means(float(mixed[:, k].mean()), mixed[:, k].tolist())
        for k in range(300)
    ]
    assert {one.reason for one in each} == {None, intervals.REASON_AUTOCORRELATED}
    assert all(same(found[k], each[k]) for k in range(300))
