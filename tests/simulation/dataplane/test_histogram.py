"""Tests the bucket bounds and quantiles of the logarithmic histogram."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from netsim.results.records.histogram import (
    compute_sparse_quantile,
    get_bucket_index,
    get_bucket_midpoint,
    get_bucket_start,
)


@given(st.integers(0, 10**19))
def test_value_lies_in_bucket_at_most_one_64th_wide(value: int) -> None:
    index = get_bucket_index(value)
    assert get_bucket_start(index) <= value < get_bucket_start(index + 1)
    assert get_bucket_start(index + 1) - get_bucket_start(index) <= max(1, value / 64)


@pytest.mark.slow
@given(
    st.lists(st.integers(0, 10**15), min_size=1, max_size=200), st.sampled_from([0.5, 0.9, 0.99])
)
def test_quantile_is_within_one_percent_of_exact_value(values: list[int], quantile: float) -> None:
    counts: dict[int, int] = {}
    for value in values:
        counts[get_bucket_index(value)] = counts.get(get_bucket_index(value), 0) + 1
    estimate = compute_sparse_quantile(counts, quantile)
    rank = max(1, -(-int(quantile * len(values) * 1_000_000) // 1_000_000))
    exact = sorted(values)[rank - 1]
    assert estimate is not None
    assert abs(estimate - exact) <= max(1, exact * 0.01)


def test_empty_histogram_has_no_quantile() -> None:
    assert compute_sparse_quantile({}, 0.5) is None


def test_small_value_is_midpoint_of_its_bucket() -> None:
    assert get_bucket_midpoint(get_bucket_index(100)) == 100.0
