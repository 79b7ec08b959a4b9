"""The rule for whether a change is worth recommending."""

from __future__ import annotations

import pytest

from netsim.analysis.recommend.worth import is_worth_recommending, reduces_harm
from netsim.core.messages import message
from netsim.core.stats.intervals import Estimate
from netsim.results.schema.other_work import JobImpact
from netsim.results.schema.summary import Performance
from netsim.results.thresholds.verdict import (
    build_condition_verdict,
    judge_estimate_against_threshold,
)
from netsim.scenario.thresholds import Threshold
from tests.results.made_up import make_cause

LATENCY = Threshold("p99 < 800ms", "workload", "users", "latency", "p99", "<", 0.8)
ERRORS = Threshold("errors < 1%", "workload", "users", "errors", "", "<", 0.01)


def measure(p99_s: float, error_rate: float = 0.0, **figures: object) -> Performance:
    checks = [
        judge_estimate_against_threshold(threshold, Estimate(value, value, value), 5)
        for threshold, value in ((LATENCY, p99_s), (ERRORS, error_rate))
    ]
    return Performance(thresholds=checks, **figures)


@pytest.mark.parametrize(
    ("before", "after", "is_worth"),
    [
        pytest.param((2.16, 0), (2.1, 0), False, id="hardly-closer"),
        pytest.param((2.16, 0), (1.2, 0), True, id="most-of-the-way"),
        pytest.param((0.81, 0), (0.79, 0), True, id="met"),
        pytest.param((2.16, 0), (0.2, 0.02), False, id="breaks-another"),
        pytest.param((2.0, 0.3), (9.0, 0), False, id="turns-errors-into-delays"),
        pytest.param((2.0, 0.97), (None, 1), False, id="no-request-is-left-to-be-slow"),
    ],
)
def test_thresholds(before: tuple, after: tuple, *, is_worth: bool) -> None:
    assert is_worth_recommending(measure(*before), measure(*after)) == is_worth


@pytest.mark.parametrize(("p99_s", "is_worth"), [(1.3, True), (1.55, False)])
def test_undecided_threshold_is_worse_only_beyond_its_interval(
    p99_s: float, *, is_worth: bool
) -> None:
    def with_interval(value: float, error_rate: float) -> Performance:
        latency = judge_estimate_against_threshold(LATENCY, Estimate(value, 0.5, value + 0.5), 5)
        return Performance(thresholds=[latency, measure(value, error_rate).thresholds[1]])

    assert is_worth_recommending(with_interval(1.0, 0.1), with_interval(p99_s, 0)) == is_worth


def test_default_threshold_counts_only_if_the_users_own_are_met() -> None:
    text = message("implicit.healthy")
    missed, met = ([build_condition_verdict("health", "healthy", text, x)] for x in (text, None))

    def is_worth(p99_s: float) -> bool:
        before = measure(p99_s, default_thresholds=missed)
        return is_worth_recommending(before, measure(p99_s, default_thresholds=met))

    assert (is_worth(0.1), is_worth(2.0)) == (True, False)


@pytest.mark.parametrize(
    ("before", "after", "is_worth"),
    [
        (("recovered", 1000), ("recovered", 500), True),
        (("recovered", 1000), ("recovered", 800), False),
        (("recovered", 1000), ("not_recovered", 100), False),
        (("not_recovered", 431), ("recovered", 773), False),
        (("not_recovered", 10), ("recovered", 13), True),
        (("degraded", 7400), ("recovered", 8000), False),
        (("degraded", 7400), ("recovered", 7450), True),
    ],
)
def test_events(before: tuple, after: tuple, *, is_worth: bool) -> None:
    old, new = (Performance(outcome=state, failed_requests=n) for state, n in (before, after))

    assert is_worth_recommending(old, new) == is_worth


@pytest.mark.parametrize(
    ("before", "after", "is_worth"),
    [(1.2, 1.25, False), (1.2, 1.5, True), (0.02, 0.04, False), (0.4, 0.8, True)],
)
def test_max_load(before: float, after: float, *, is_worth: bool) -> None:
    old, new = (Performance(factor=Estimate(factor)) for factor in (before, after))

    assert is_worth_recommending(old, new) == is_worth


def test_max_load_without_a_failing_load_counts_with_its_lower_end() -> None:
    low, high = (Performance(factor=Estimate(None, bound)) for bound in (2.0, 3.0))

    assert is_worth_recommending(low, high)
    assert not is_worth_recommending(high, low)


def test_default_threshold_must_not_break() -> None:
    text = message("implicit.healthy")
    missed, met = ([build_condition_verdict("health", "healthy", text, x)] for x in (text, None))

    assert not is_worth_recommending(
        measure(2.0, default_thresholds=met), measure(0.1, default_thresholds=missed)
    )


@pytest.mark.parametrize(("p99_s", "is_worth"), [(0.7, True), (1.9, False)])
def test_change_that_passes_may_lose_more_requests_in_an_event(
    p99_s: float, *, is_worth: bool
) -> None:
    before, after = measure(2.0, failed_requests=100), measure(p99_s, failed_requests=900)

    assert is_worth_recommending(before, after, passes=True) == is_worth
    assert not is_worth_recommending(before, after)


@pytest.mark.parametrize(
    ("before", "after", "runs", "helps"),
    [
        (("recovered", 900), ("recovered", 590), 1, True),
        (("recovered", 900), ("recovered", 610), 1, False),
        (("recovered", 9), ("recovered", 4), 1, False),  # The difference has a deviation of 3.6.
        (("recovered", 9), ("recovered", 4), 3, True),
        (("not_recovered", 9), ("degraded", 90), 1, True),
        (("recovered", 900), ("degraded", 9), 1, False),
        (("recovered", 900), (None, 9), 1, True),
    ],
)
def test_step_must_end_lasting_damage_or_clearly_remove_a_third_of_the_harm(
    before: tuple, after: tuple, runs: int, *, helps: bool
) -> None:
    old, new = (Performance(outcome=state, failed_requests=n) for state, n in (before, after))

    assert reduces_harm(old, new, None, runs) == helps


@pytest.mark.parametrize(("outcome", "helps"), [("degraded", True), ("not_recovered", False)])
def test_lost_jobs_count_instead_of_requests_for_their_cause(outcome: str, *, helps: bool) -> None:
    old, new = (
        Performance(
            outcome=state,
            failed_requests=50,
            jobs=JobImpact(lost=lost, redelivered=0, longest_redelivery_s=0),
        )
        for state, lost in (("recovered", 5), (outcome, 3))
    )

    assert reduces_harm(old, new, make_cause("jobs_lost"), 1) == helps
    assert is_worth_recommending(old, new, make_cause("jobs_lost")) == helps


@pytest.mark.parametrize(
    ("outcome", "failed_jobs", "is_worth"),
    [("degraded", 35, True), ("degraded", 219, False), ("not_recovered", 219, True)],
)
def test_change_that_loses_more_jobs_must_end_a_lasting_outage(
    outcome: str, failed_jobs: int, *, is_worth: bool
) -> None:
    before = Performance(outcome=outcome, failed_requests=15_000, failed_jobs=33)
    after = Performance(outcome="recovered", failed_requests=9_000, failed_jobs=failed_jobs)

    assert is_worth_recommending(before, after) == is_worth
    assert reduces_harm(before, after, None, 1) == is_worth
