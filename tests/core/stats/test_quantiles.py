"""Confidence intervals for a quantile of one run. `test_coverage.py` checks their coverage."""

from __future__ import annotations

import numpy as np
import pytest
from scipy.stats import binom

from netsim.core.stats.intervals import REASON_AUTOCORRELATED, REASON_TOO_FEW_BATCHES
from netsim.core.stats.quantiles import (
    find_quantiles_bounding_quantile_ci,
    min_samples_for_quantile,
    min_samples_for_quantile_ci,
)


def make_batches(count: int, size: int, seed: int = 1) -> np.ndarray:
    """Return histograms of independent values in 1,000 equally likely bins."""
    random = np.random.default_rng(seed)
    return np.stack(
        [np.bincount(random.integers(0, 1000, size), minlength=1000) for _ in range(count)]
    )


@pytest.mark.parametrize(
    ("p", "value", "interval"),
    [(0.5, 2, 20), (0.9, 10, 100), (0.99, 100, 1000), (0.999, 1000, 10_000)],
)
def test_minimum_sample_size_grows_with_quantile(p: float, value: int, interval: int) -> None:
    assert min_samples_for_quantile(p) == value
    assert min_samples_for_quantile_ci(p) == interval


def test_independent_requests_give_binomial_ranks() -> None:
    """Estimating the variance from 20 batches can change the width by up to a quarter."""
    levels = find_quantiles_bounding_quantile_ci(make_batches(20, 1000), 0.5)
    assert isinstance(levels, tuple)
    low, high = (binom.ppf(q, 20_000, 0.5) / 20_000 for q in (0.025, 0.975))
    assert levels[1] - levels[0] == pytest.approx(high - low, rel=0.25)
    assert sum(levels) / 2 == pytest.approx(0.5, abs=0.001)


def test_duplicated_requests_do_not_narrow_interval() -> None:
    """Counting each request four times adds no information."""
    once = make_batches(20, 250)
    alone = find_quantiles_bounding_quantile_ci(once, 0.9)
    copied = find_quantiles_bounding_quantile_ci(4 * once, 0.9)
    assert isinstance(alone, tuple)
    assert isinstance(copied, tuple)
    assert copied[1] - copied[0] >= 0.97 * (alone[1] - alone[0])


def test_tail_quantile_has_interval_despite_short_batches() -> None:
    levels = find_quantiles_bounding_quantile_ci(make_batches(20, 60), 0.95)
    assert isinstance(levels, tuple)
    assert levels[0] < 0.95 < levels[1] < 1


def test_too_few_batches_give_no_interval() -> None:
    assert find_quantiles_bounding_quantile_ci(make_batches(19, 100), 0.5) == REASON_TOO_FEW_BATCHES


def test_too_few_requests_give_no_interval() -> None:
    reason = find_quantiles_bounding_quantile_ci(make_batches(20, 40), 0.99)
    assert not isinstance(reason, tuple)
    assert reason.params["requests"] == 800
    assert reason.params["needed"] == 1000


def test_trend_gives_no_interval() -> None:
    rising = np.zeros((20, 40), np.int64)
    for k in range(20):
        rising[k, k : k + 20] = 10
    assert find_quantiles_bounding_quantile_ci(rising, 0.5) == REASON_AUTOCORRELATED
