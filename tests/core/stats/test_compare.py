"""Comparisons of two sets of replications, checked by hand, against SciPy and for coverage."""

from __future__ import annotations

import math

import numpy as np
import pytest
from scipy import stats

from netsim.core.stats.compare import REASON_ZERO_BASELINE, adjust_p_values_holm, compare_means


def test_paired_comparison_matches_scipy() -> None:
    random = np.random.default_rng(1)
    a = random.normal(10, 2, 8)
    b = a + random.normal(0.3, 0.2, 8)
    result = compare_means(a, b, paired=True)
    scipy_result = stats.ttest_rel(b, a)
    bounds = scipy_result.confidence_interval(0.95)
    assert result.p_value == pytest.approx(scipy_result.pvalue)
    assert (result.difference.low, result.difference.high) == pytest.approx(
        (bounds.low, bounds.high)
    )
    assert result.relative.value == pytest.approx(b.mean() / a.mean() - 1)


def test_unpaired_comparison_matches_scipy_welch_test() -> None:
    random = np.random.default_rng(2)
    a = random.normal(10, 2, 8)
    b = random.normal(11, 0.5, 5)
    result = compare_means(a, b, paired=False)
    scipy_result = stats.ttest_ind(b, a, equal_var=False)
    bounds = scipy_result.confidence_interval(0.95)
    assert result.p_value == pytest.approx(scipy_result.pvalue)
    assert (result.difference.low, result.difference.high) == pytest.approx(
        (bounds.low, bounds.high)
    )


def test_constant_ratio_gives_interval_of_zero_width() -> None:
    a = [9.0, 10.0, 12.0, 13.0]
    result = compare_means(a, [1.05 * x for x in a], paired=True)
    assert result.relative.low == pytest.approx(0.05)
    assert result.relative.high == pytest.approx(0.05)
    assert result.p_value is not None
    assert result.p_value < 0.01


def test_identical_samples_show_no_change() -> None:
    same = compare_means([1.0, 2.0, 3.0], [1.0, 2.0, 3.0], paired=True)
    assert same.p_value == 1.0
    assert same.relative.value == 0.0
    assert same.difference.high == 0.0


def test_missing_samples_are_dropped_and_too_few_give_no_p_value() -> None:
    assert compare_means([None, None], [1.0, 2.0], paired=True).p_value is None
    assert compare_means([1.0], [2.0], paired=False).p_value is None
    assert compare_means([1.0, None, 3.0], [2.0, 5.0, 4.0], paired=True).difference.value == 1.0


def test_zero_baseline_has_no_relative_change() -> None:
    zero = compare_means([0.0, 0.0, 0.0], [0.1, 0.2, 0.3], paired=True)
    assert zero.relative.value is None
    assert zero.relative.reason == REASON_ZERO_BASELINE
    assert zero.difference.value
    assert compare_means([0.0, 0.0], [0.0, 0.0], paired=False).relative.value == 0.0


@pytest.mark.slow
@pytest.mark.parametrize("paired", [True, False])
def test_interval_of_relative_change_has_95_percent_coverage(*, paired: bool) -> None:
    """With 2,000 repetitions, the bounds are four standard deviations from 0.95."""
    random = np.random.default_rng(3)
    hits = 0
    for _ in range(2000):
        common = random.normal(0, 1, 8) if paired else np.zeros(8)
        a, b = (mean + common + random.normal(0, 0.3, 8) for mean in (10.0, 10.5))
        result = compare_means(a, b, paired=paired).relative
        hits += (
            result.low is not None and result.high is not None and result.low <= 0.05 <= result.high
        )
    assert 0.93 <= hits / 2000 <= 0.97


def test_holm_adjustment_matches_hand_calculation() -> None:
    assert adjust_p_values_holm([0.01, 0.04, 0.03, 0.005]) == pytest.approx(
        [0.03, 0.06, 0.06, 0.02]
    )
    assert adjust_p_values_holm([]) == []
    assert adjust_p_values_holm([0.9, 0.9]) == [1.0, 1.0]
    assert all(math.isclose(x, y) for x, y in zip(adjust_p_values_holm([0.2]), [0.2], strict=True))


def test_unpaired_sides_drop_their_own_missing_samples() -> None:
    change = compare_means([2.0, None, 4.0], [None, 9.0], paired=False)

    assert (change.difference.value, change.relative.value, change.p_value) == (6, 2, None)
    assert compare_means([3.0], [8.0, 10.0], paired=False).difference.value == 6
    assert compare_means([2.0, 4.0], [None], paired=False)[:2] == (3, None)


def test_relative_interval_is_that_of_the_residuals_over_the_baseline() -> None:
    """The ratio is 2, which leaves -1, 0 and 1 of the pairs. t(2) is 4.3027."""
    relative = compare_means([4.0, 5.0, 6.0], [7.0, 10.0, 13.0], paired=True).relative
    # Unpaired, the variances are 2^2 * 1 and 4, so there are four degrees of freedom.
    unpaired = compare_means([4.0, 5.0, 6.0], [8.0, 10.0, 12.0], paired=False).relative

    half_width = 4.302653 / math.sqrt(3) / 5
    assert (relative.low, relative.high) == pytest.approx((1 - half_width, 1 + half_width))
    assert unpaired.high == pytest.approx(1 + 2.776445 * math.sqrt(8 / 3) / 5)
