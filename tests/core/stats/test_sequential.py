"""Sequential stopping: the growth of the sample, and the coverage of the final interval."""

from __future__ import annotations

import numpy as np
import pytest

from netsim.core.stats.intervals import Estimate, estimate_mean
from netsim.core.stats.sequential import (
    INITIAL_REPLICATIONS,
    compute_relative_ci_half_width,
    find_least_precise_metric,
    plan_next_replication_count,
)


def test_relative_half_width_matches_hand_calculation() -> None:
    assert compute_relative_ci_half_width(
        estimate_mean([9.0, 10.0, 11.0, 10.0, 10.0])
    ) == pytest.approx(2.776445 * 0.1**0.5 / 10)
    assert compute_relative_ci_half_width(estimate_mean([5.0])) is None
    assert compute_relative_ci_half_width(estimate_mean([0.0, 0.0])) is None
    assert compute_relative_ci_half_width(estimate_mean([None, None])) is None
    assert compute_relative_ci_half_width(
        estimate_mean([-9.0, -11.0])
    ) == compute_relative_ci_half_width(estimate_mean([9.0, 11.0]))


def test_least_precise_metric_is_selected() -> None:
    samples = {"a": [1.0, 1.0, 1.0], "b": [9.0, 10.0, 11.0], "c": [0.0, 0.0, 0.0]}
    result = find_least_precise_metric({k: estimate_mean(v) for k, v in samples.items()})
    assert result is not None
    assert result[0] == "b"
    assert find_least_precise_metric({"c": estimate_mean([0.0, 0.0])}) is None
    assert find_least_precise_metric({}) is None


def test_next_total_grows_with_squared_half_width() -> None:
    assert (
        plan_next_replication_count(5, 0.10, 0.05) == 20
    )  # Halving the width takes four times as many.
    assert plan_next_replication_count(5, 0.50, 0.05) == 20  # The total grows at most fourfold.
    assert plan_next_replication_count(20, 0.051, 0.05) == 22  # It grows by at least two.
    assert plan_next_replication_count(20, 0.06, 0.05) == 29


@pytest.mark.full
@pytest.mark.parametrize("law", ["normal", "exponential"])
def test_sequentially_stopped_interval_has_95_percent_coverage(law: str) -> None:
    """Stop 1,000 experiments at 5% precision, with normal or with skewed replications."""
    random = np.random.default_rng(6)
    hits = 0
    counts = []
    for _ in range(1000):
        if law == "normal":
            numbers = 1 + 0.12 * random.standard_normal(4000)
        else:
            numbers = random.exponential(1.0, (4000, 50)).mean(axis=1)  # CV 14%, skewness 0.28.
        total = INITIAL_REPLICATIONS
        while (
            half := compute_relative_ci_half_width(estimate_mean(numbers[:total].tolist()))
        ) is not None and half > 0.05:
            total = plan_next_replication_count(total, half, 0.05)
        result = estimate_mean(numbers[:total])
        assert result.low is not None
        assert result.high is not None
        hits += result.low <= 1.0 <= result.high
        counts.append(total)
    assert 0.93 <= hits / 1000 <= 0.97, hits
    assert 15 < np.mean(counts) < 60


def test_longer_side_of_a_skewed_interval_is_its_half_width() -> None:
    skewed = Estimate(10, 9, 14), Estimate(10, 7, 11), Estimate(10, 9, None)

    assert list(map(compute_relative_ci_half_width, skewed)) == [0.4, 0.3, None]
