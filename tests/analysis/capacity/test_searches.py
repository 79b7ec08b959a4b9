"""The searches and the guards against chance, on evidence from formulas."""

from __future__ import annotations

import math
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

import numpy as np
import pytest

import netsim
from netsim.analysis.capacity import interval, root_cause
from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.capacity.search import LoadSearch
from netsim.analysis.experiment.stopping import LOAD, StoppingRule
from netsim.analysis.fix.fixer import Fixer
from netsim.analysis.recommend.patch import Patcher
from netsim.results.metrics.backlog import measure_backlog_growth
from netsim.results.metrics.periods import Period
from netsim.scenario.goals import Goals
from tests.analysis.experiment.fake_runner import BASE, TEXT, FakeRunner, make_evidence


def find_max_load(runner: FakeRunner) -> MaxLoad:
    return LoadSearch(runner, runner.list_peaks(BASE), LOAD, 0.1).run()


@pytest.mark.parametrize("capacity", [0.2, 1.3, 40])
def test_max_load_is_bracketed_within_the_tolerance(capacity: float) -> None:
    factor = find_max_load(FakeRunner(lambda each: each.load_factor / capacity)).factor
    assert factor.low < capacity <= factor.high <= 1.15 * factor.low
    assert factor.value == pytest.approx(capacity, rel=0.01)


def test_load_is_judged_by_its_values_however_wide_their_intervals_are() -> None:
    factor = find_max_load(FakeRunner(lambda each: each.load_factor / 5, 0.2)).factor
    assert factor.value == pytest.approx(5, rel=0.01)


@pytest.mark.parametrize(("feedback_ps", "allowance"), [(0, 1), (10**12, 0.9)])
def test_low_end_falls_only_if_a_run_has_collapsed(feedback_ps: int, allowance: float) -> None:
    with mock.patch.object(interval, "find_feedback_period_ps", return_value=feedback_ps):
        found = find_max_load(FakeRunner(lambda each: each.load_factor / 5, metric="errors"))

    assert found.factor.low == pytest.approx(
        min(5 / 1.05, allowance * found.bracket.passing_bound), rel=0.02
    )
    assert found.low_end_reason == ("bursts" if feedback_ps else None)
    expected = 0.95 * found.bracket.passing_bound if feedback_ps else 5
    assert found.factor.value == pytest.approx(expected, rel=0.01)


def test_cause_of_a_rare_failure_is_sought_in_the_runs_that_had_it() -> None:
    found = find_max_load(FakeRunner(lambda each: each.load_factor / 5))
    failed_at = 1.01 * found.factor.value
    passes = {load: each for load, each in found.evidence.items() if each.status == "pass"}
    failure = make_evidence(BASE.at_load(failed_at), 4, 2, metric="healthy")
    lucky = FakeRunner(lambda _: 0.5)

    with mock.patch.object(root_cause, "find_cause_of_failure", return_value=None) as find_cause:
        root_cause.find_root_cause(lucky, replace(found, evidence=passes | {failed_at: failure}))

    _, examined = find_cause.call_args.args
    assert (examined.experiment.load_factor, examined.status) == (failed_at, "fail")


@pytest.mark.parametrize(("metric", "has_safe_load"), [("latency", True), ("healthy", False)])
def test_no_load_is_safe_if_an_idle_task_fails_its_health_check(
    metric: str, *, has_safe_load: bool
) -> None:
    found = find_max_load(FakeRunner(lambda each: each.load_factor / 5, metric=metric))
    assert (found.factor.low > 0) == has_safe_load


def test_fix_is_verified_with_a_seed_that_its_search_has_not_seen(tmp_path: Path) -> None:
    (file := tmp_path / "scenario.yaml").write_text(TEXT)
    lucky = FakeRunner(lambda each: 3 if each.seed_offset else 0.5)
    goals = Goals(zero_downtime=True, accept=["web"])
    fixer = Fixer(Patcher(netsim.load(file), netsim.Overrides()), goals, lucky, lambda _: None)
    fixer.find_patch()
    assert fixer.verify(fixer.aims[0]).status == "fail"


@pytest.mark.parametrize(("value", "runs"), [(0.85, 8), (0.8, 4), (1.15, 8), (1.2, 4)])
def test_early_verdict_needs_99_percent_confidence(value: float, runs: int) -> None:
    """With four runs, that interval is 5.84 / 3.18 = 1.84 times as wide as the one of 95%."""
    evidence = make_evidence(BASE, 4, value, 0.1)
    assert evidence.status != "inconclusive"
    assert StoppingRule(4, 8).count_runs(evidence) == runs


@pytest.mark.parametrize(
    ("growths", "is_certain"), [((400, 400), True), ((20, 20), False), ((900, 0), False)]
)
def test_backlog_must_grow_in_every_run_and_beyond_chance(
    growths: tuple[int, int], *, is_certain: bool
) -> None:
    """With 1,000 arrivals in the second halves, a stable backlog drifts by about 45."""
    times = np.linspace(0, 1, 101)
    accounts = [
        SimpleNamespace(
            times_ps=100 * times, started=1000 * times, waiting=x * times, in_progress=x * times
        )
        for x in growths
    ]
    assert measure_backlog_growth(accounts, Period(0, 100), math.inf).is_certain == is_certain
