"""Confidence intervals, checked against published values and for coverage."""

from __future__ import annotations

import math
import subprocess
import sys

import numpy as np
import pytest
from pydantic import TypeAdapter

from netsim.core.stats.intervals import (
    Estimate,
    compute_poisson_interval,
    estimate_by_batch_means,
    estimate_mean,
    estimate_quantile_over_runs,
    round_for_output,
    t_quantile,
)


@pytest.mark.parametrize(
    ("degrees", "expected"),
    [
        (1, 12.7062),
        (2, 4.3027),
        (4, 2.7764),
        (9, 2.2622),
        (19, 2.0930),
        (30, 2.0423),
        (120, 1.9799),
    ],
)
def test_t_quantile_matches_published_table(degrees: int, expected: float) -> None:
    assert t_quantile(0.975, degrees) == pytest.approx(expected, abs=5e-5)


def test_interval_of_five_replications_matches_hand_calculation() -> None:
    # The variance is 0.5, so the half-width is 2.7764 * sqrt(0.5 / 5).
    result = estimate_mean([9.0, 10.0, 11.0, 10.0, 10.0])
    assert result.value == 10.0
    assert result.low == pytest.approx(10 - 2.776445 * math.sqrt(0.1), abs=1e-6)
    assert result.high == pytest.approx(10 + 2.776445 * math.sqrt(0.1), abs=1e-6)


def test_mean_handles_missing_single_and_equal_samples() -> None:
    assert estimate_mean([]) == Estimate(None, None, None)
    assert estimate_mean([None, math.nan]) == Estimate(None, None, None)
    assert estimate_mean([3.0]) == Estimate(3.0, None, None)
    assert estimate_mean([3.0, None]) == Estimate(3.0, None, None)
    assert estimate_mean([2.0, 2.0, 2.0]) == Estimate(2.0, 2.0, 2.0)


def test_t_interval_has_95_percent_coverage() -> None:
    random = np.random.default_rng(1)
    samples = random.normal(5.0, 2.0, (4000, 5))
    hits = sum(
        e.low <= 5.0 <= e.high
        for row in samples
        if (e := estimate_mean(row)).low is not None and e.high
    )
    assert hits / 4000 == pytest.approx(0.95, abs=0.012)


@pytest.mark.slow
def test_quantile_interval_has_95_percent_coverage() -> None:
    random = np.random.default_rng(2)
    truth = 5.0 + 2.0 * 1.6448536
    result = [estimate_quantile_over_runs(row, 0.95) for row in random.normal(5.0, 2.0, (2000, 8))]
    hits = sum(
        e.low is not None and e.high is not None and e.low <= truth <= e.high for e in result
    )
    assert hits / 2000 == pytest.approx(0.95, abs=0.02)


def test_quantile_over_runs_is_nearest_rank_sample() -> None:
    assert estimate_quantile_over_runs([4.0, 1.0, 3.0, 2.0, 5.0], 0.95).value == 5.0
    assert estimate_quantile_over_runs([4.0, 1.0, 3.0, 2.0, 5.0], 0.5).value == 3.0
    assert estimate_quantile_over_runs([4.0, 1.0, 3.0], 1.0) == Estimate(4.0, 4.0, 4.0)
    assert estimate_quantile_over_runs([0.0, 0.0, 0.0], 0.95) == Estimate(0.0, 0.0, 0.0)
    assert estimate_quantile_over_runs([7.0], 0.95) == Estimate(7.0, None, None)
    assert estimate_quantile_over_runs([], 0.95) == Estimate()


def test_batch_means_need_twenty_batches() -> None:
    batches = [1.0 + 0.1 * (k % 2) for k in range(20)]
    assert estimate_by_batch_means(1.05, batches[:19]) == Estimate(1.05, None, None)
    result = estimate_by_batch_means(1.05, batches)
    half = 2.093024 * math.sqrt(np.var(batches, ddof=1) / 20)
    assert result.low == pytest.approx(1.05 - half, abs=1e-7)
    assert result.high == pytest.approx(1.05 + half, abs=1e-7)
    assert estimate_by_batch_means(None, batches) == Estimate()
    assert estimate_by_batch_means(1.05, [*batches[:19], None]) == Estimate(1.05, None, None)


def test_clip_limits_bounds_but_not_value() -> None:
    assert Estimate(0.9, 0.7, 1.1).clip(0, 1) == Estimate(0.9, 0.7, 1.0)
    assert Estimate(0.1, None, None).clip(0, 1) == Estimate(0.1, None, None)


def test_decreasing_function_swaps_bounds() -> None:
    assert Estimate(0.5, 0.4, 0.8).map_decreasing(lambda u: 1 / u) == Estimate(2.0, 1.25, 2.5)


def test_output_is_rounded_and_non_finite_values_become_none() -> None:
    assert TypeAdapter(Estimate).dump_python(Estimate(1 / 3, None, math.inf)) == {
        "value": 0.333333333333,
        "low": None,
        "high": None,
    }
    assert round_for_output(math.nan) is None


@pytest.mark.slow
def test_estimators_do_not_import_scipy_stats_or_pandas() -> None:
    code = (
        "import sys; from netsim.core.stats.intervals import *;"
        "estimate_mean([1, 2]); estimate_quantile_over_runs([1, 2], 0.95);"
        "sys.exit('scipy.stats' in sys.modules or 'pandas' in sys.modules)"
    )
    assert subprocess.run([sys.executable, "-c", code], check=False).returncode == 0


def test_poisson_interval_matches_published_table() -> None:
    assert compute_poisson_interval(0) == pytest.approx((0, 3.689), abs=5e-4)
    assert compute_poisson_interval(10) == pytest.approx((4.795, 18.390), abs=5e-4)


def test_interval_of_the_median_over_runs_is_that_of_the_mean_and_includes_the_median() -> None:
    """Nine runs of 2 and one of 12 have a mean of 3 and a standard error of 1. t(9) is 2.2622."""
    median = estimate_quantile_over_runs([2.0] * 9 + [12.0, math.inf], 0.5)
    extreme = estimate_quantile_over_runs([2.0] * 9 + [12.0], 0.91)

    assert (median.value, median.low, median.high) == pytest.approx((2, 0.7378, 5.2622), abs=1e-4)
    assert extreme.value == extreme.high == 12
