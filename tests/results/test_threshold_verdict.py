"""The comparison of a confidence interval with a limit."""

from __future__ import annotations

import numpy as np
import pytest

from netsim.core.stats.intervals import Estimate, estimate_mean
from netsim.results.schema.thresholds import ThresholdResult, combine_statuses
from netsim.results.thresholds.verdict import (
    estimate_additional_runs,
    judge_confidence_interval_against_limit,
    judge_estimate_against_threshold,
    select_worst_verdict,
)
from netsim.scenario.thresholds import parse_threshold

CPU_BY_NODE = {
    "idle": Estimate(0.5, 0.4, 0.6),
    "busy": Estimate(0.7, 0.65, 0.75),
    "borderline": Estimate(0.79, 0.75, 0.83),
    "overloaded": Estimate(0.9, 0.85, 0.95),
}


def evaluate_nodes(comparison: str, nodes: list[str]) -> ThresholdResult:
    """Return the combined verdict of `nodes.*.cpu COMPARISON` on some of `CPU_BY_NODE`."""
    threshold = parse_threshold(f"nodes.*.cpu {comparison}", [], nodes)
    verdicts = [
        judge_estimate_against_threshold(threshold, CPU_BY_NODE[node], 5, node) for node in nodes
    ]
    return select_worst_verdict(threshold, verdicts)


@pytest.mark.parametrize(
    ("low", "high", "op", "status"),
    [
        (1.0, 2.0, "<", "pass"),
        (1.0, 3.0, "<", "inconclusive"),
        (1.0, 3.0, "<=", "pass"),
        (3.0, 4.0, "<", "fail"),
        (3.0, 4.0, "<=", "inconclusive"),
        (3.1, 4.0, "<=", "fail"),
        (2.0, 4.0, "<", "inconclusive"),
        (4.0, 5.0, ">", "pass"),
        (3.0, 5.0, ">", "inconclusive"),
        (3.0, 5.0, ">=", "pass"),
        (1.0, 3.0, ">", "fail"),
        (1.0, 2.0, ">=", "fail"),
        (None, None, "<", "inconclusive"),
        (1.0, None, "<", "inconclusive"),
    ],
)
def test_status_depends_on_both_ends_of_the_interval(
    low: float | None, high: float | None, op: str, status: str
) -> None:
    assert judge_confidence_interval_against_limit(Estimate(2.0, low, high), op, 3.0) == status


@pytest.mark.parametrize(
    ("statuses", "combined"),
    [
        ([], "pass"),
        (["pass", "inconclusive"], "inconclusive"),
        (["inconclusive", "fail", "pass"], "fail"),
    ],
)
def test_combined_status_is_the_worst(statuses: list[str], combined: str) -> None:
    assert combine_statuses(statuses) == combined


@pytest.mark.parametrize(
    ("limit", "more_runs"), [(10.5, 13), (9.5, 13), (10.0, None), (10.000001, None)]
)
def test_additional_runs_match_a_calculation_by_hand(limit: float, more_runs: int | None) -> None:
    # Mean 10 and deviation 1. t(n - 1) / sqrt(n) is 0.5142 for n = 17 and 0.4973 for n = 18.
    estimate = estimate_mean([8.735089, 9.367544, 10.0, 10.632456, 11.264911])

    assert estimate_additional_runs(estimate, limit, 5) == more_runs


def test_no_additional_runs_are_suggested_without_an_interval() -> None:
    assert estimate_additional_runs(Estimate(10.0), 10.5, 1) is None


@pytest.mark.slow
def test_suggested_runs_decide_most_inconclusive_thresholds() -> None:
    rng = np.random.default_rng(4)
    is_decided = []
    while len(is_decided) < 200:
        samples = rng.normal(10.0, 1.0, 5)
        estimate = estimate_mean(samples)
        more_runs = estimate_additional_runs(estimate, 10.8, 5) or 1000
        if (
            judge_confidence_interval_against_limit(estimate, "<", 10.8) == "inconclusive"
            and more_runs < 1000
        ):
            extra = rng.normal(samples.mean(), samples.std(ddof=1), more_runs)
            status = judge_confidence_interval_against_limit(
                estimate_mean([*samples, *extra]), "<", 10.8
            )
            is_decided.append(status != "inconclusive")

    assert sum(is_decided) > 120


@pytest.mark.parametrize(
    ("comparison", "nodes", "status", "worst"),
    [
        ("< 80%", ["idle", "overloaded", "borderline"], "fail", "overloaded"),
        ("< 80%", ["idle", "borderline"], "inconclusive", "borderline"),
        ("< 80%", ["idle", "busy"], "pass", "busy"),
        ("> 10%", ["idle", "busy"], "pass", "idle"),
    ],
)
def test_worst_of_several_verdicts_is_reported(
    comparison: str, nodes: list[str], status: str, worst: str
) -> None:
    verdict = evaluate_nodes(comparison, nodes)

    assert (verdict.status, verdict.worst_match) == (status, worst)


def test_combined_verdict_suggests_the_runs_that_its_inconclusive_part_needs() -> None:
    assert evaluate_nodes("< 80%", ["idle", "borderline"]).more_runs > 5


def test_value_of_twice_the_limit_fails_unless_it_is_a_burst() -> None:
    threshold = parse_threshold("users.errors < 1%", ["users"], [])

    def judge(rate: float, *, is_burst: bool) -> str:
        estimate = Estimate(rate, 0, 0.1)
        return judge_estimate_against_threshold(threshold, estimate, 3, is_burst=is_burst).status

    assert judge(0.02, is_burst=False) == "fail"
    assert judge(0.0199, is_burst=False) == "inconclusive"
    assert judge(0.05, is_burst=True) == "inconclusive"
