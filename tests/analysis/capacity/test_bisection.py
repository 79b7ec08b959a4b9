"""Tests the boundary search on exact and noisy functions whose boundary is known."""

from __future__ import annotations

import math

import numpy as np
import pytest

from netsim.analysis.capacity.bisection import (
    SearchPointVerdict,
    SearchSpace,
    find_pass_fail_boundary,
)
from netsim.analysis.experiment.stopping import INTERIM_CONFIDENCE_LEVEL
from netsim.core.stats.intervals import t_quantile

LOADS = SearchSpace(easiest=1e-3, hardest=1e6, tolerance=0.02)
USERS = SearchSpace(easiest=1, hardest=1000, tolerance=0.0, steps_per_unit=1)
# The half-width of a confidence interval in standard deviations, by the runs at each checkpoint.
HALF_WIDTHS = {
    runs: t_quantile((1 + level) / 2, runs - 1) / math.sqrt(runs)
    for runs, level in (dict.fromkeys((4, 12, 36), INTERIM_CONFIDENCE_LEVEL) | {40: 0.95}).items()
}


def make_exact_evaluator(boundary: float):
    """Return an evaluator without noise, for which the boundary itself passes."""

    def evaluate(x: float) -> SearchPointVerdict:
        distance = x / boundary - 1
        return SearchPointVerdict("fail" if distance > 0 else "pass", {"p99": -distance})

    return evaluate


def make_noisy_evaluator(boundary: float, noise: float, correlation: float, seed: int):
    """Return an evaluator with normal noise that is partly shared by all points."""
    shared = math.sqrt(correlation) * np.random.default_rng([seed, 0]).normal(size=40)

    def evaluate(x: float) -> SearchPointVerdict:
        rng = np.random.default_rng([seed, *divmod(int(x * 1e9), 2**32)])
        errors = shared + math.sqrt(1 - correlation) * rng.normal(size=40)
        distances = (math.log(x / boundary) + noise * errors).tolist()
        for runs, half_width in HALF_WIDTHS.items():
            mean = math.fsum(distances[:runs]) / runs
            variance = math.fsum((each - mean) ** 2 for each in distances[:runs]) / (runs - 1)
            if abs(mean) > half_width * math.sqrt(variance):
                return SearchPointVerdict("fail" if mean > 0 else "pass", {"p99": -mean})
        return SearchPointVerdict("inconclusive", {"p99": -mean})

    return evaluate


@pytest.mark.parametrize("boundary", [0.013, 0.9, 1.0, 1.37, 77.7, 12_345.6])
def test_exact_boundary_is_bracketed_within_the_tolerance(boundary: float) -> None:
    result = find_pass_fail_boundary(make_exact_evaluator(boundary), LOADS, [1.0])

    assert result.end_reason == "found"
    assert result.passing_bound <= boundary <= result.failing_bound
    assert result.failing_bound / result.passing_bound <= 1.02 * (1 + 1e-9)
    assert result.crossing == pytest.approx(boundary, rel=1e-6)


@pytest.mark.parametrize("boundary", [1, 2, 3, 7, 8, 9, 31, 500, 999])
@pytest.mark.parametrize("start", [1, 8, 700])
def test_integer_search_finds_the_most_users_that_pass(boundary: int, start: int) -> None:
    result = find_pass_fail_boundary(make_exact_evaluator(boundary), USERS, [start])

    assert (result.passing_bound, result.failing_bound) == (boundary, boundary + 1)


@pytest.mark.parametrize(("boundary", "ending"), [(1e9, "all_pass"), (1e-9, "all_fail")])
def test_boundary_outside_the_space_is_reported(boundary: float, ending: str) -> None:
    assert (
        find_pass_fail_boundary(make_exact_evaluator(boundary), LOADS, [1.0]).end_reason == ending
    )


def test_inconclusive_points_stay_inside_the_bracket() -> None:
    def evaluate(x: float) -> SearchPointVerdict:
        return SearchPointVerdict("pass" if x < 4 else "fail" if x > 6 else "inconclusive")

    result = find_pass_fail_boundary(evaluate, LOADS, [5.0])

    assert result.end_reason == "wide"
    assert 3.4 < result.passing_bound < 4
    assert 6 < result.failing_bound < 7


@pytest.mark.full
@pytest.mark.parametrize("correlation", [0.0, 0.8])
@pytest.mark.parametrize("noise", [0.02, 0.2])
def test_bracket_has_95_percent_coverage(noise: float, correlation: float) -> None:
    """At a true 95%, less than 93% occurs once in 30 times."""
    searches, covered, narrow = 400, 0, 0
    for seed in range(searches):
        boundary = 100 * math.exp(np.random.default_rng([seed, 1]).uniform(-1, 1))
        evaluate = make_noisy_evaluator(boundary, noise, correlation, seed)
        result = find_pass_fail_boundary(evaluate, LOADS, [100.0])
        covered += result.passing_bound <= boundary <= result.failing_bound
        narrow += result.end_reason == "found"

    assert covered / searches >= 0.93
    # 40 runs reach the tolerance of 2% with 2% noise, but not with 20%.
    assert (narrow / searches > 0.9) == (noise == 0.02)


def test_each_point_is_evaluated_once() -> None:
    points: list[float] = []

    find_pass_fail_boundary(
        lambda x: points.append(x) or make_exact_evaluator(3.3)(x), LOADS, [1.0]
    )

    assert len(points) == len(set(points)) <= 16


def test_search_that_has_to_stop_looks_for_a_pass_in_wide_steps() -> None:
    points: list[float] = []

    def evaluate(x: float) -> SearchPointVerdict:
        points.append(x)
        return make_exact_evaluator(2.5)(x)

    result = find_pass_fail_boundary(evaluate, LOADS, [3.0], stop=lambda: True)

    assert (result.passing_bound, result.failing_bound, len(points)) == (pytest.approx(2.4), 3, 2)
