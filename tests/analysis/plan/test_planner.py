"""The decisions of the searches for a load, a node count and a month, on made-up evidence."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator
from dataclasses import replace
from datetime import date
from typing import Any
from unittest.mock import Mock, patch

import pytest

from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Event, Experiment
from netsim.analysis.experiment.stopping import StoppingRule
from netsim.analysis.goals.spares import NPlus
from netsim.analysis.inputs.loading import loads
from netsim.analysis.plan import planner as planner_module
from netsim.analysis.plan.forecast import Forecaster, _cap
from netsim.analysis.plan.planner import CapacityPlanner, SearchOptions
from netsim.analysis.plan.result import Growth, PlanSummary, add_months
from netsim.analysis.recommend.violations import Violations
from netsim.core.stats.intervals import Estimate
from tests.analysis.experiment.fake_runner import BASE, TEXT, FakeRunner, make_evidence
from tests.helpers import split_command

#: The value of a check whose limit is 1.
Formula = Callable[[Experiment], float]


def make_planner(
    formula: Formula, half_width: float = 0, n_plus: int = 0, **options: Any
) -> CapacityPlanner:
    return CapacityPlanner(FakeRunner(formula, half_width), NPlus(n_plus), SearchOptions(**options))


def list_notes(planner: CapacityPlanner) -> list[str]:
    return [note.code for note in planner.notes]


def test_max_load_is_found_within_the_tolerance() -> None:
    planner = make_planner(lambda x: x.load_factor / 3.3, tolerance=0.01)

    summary = planner.find_max_load(BASE, "users")

    assert (planner.status, summary.unit, summary.current) == ("found", "/s", 20)
    assert summary.low <= 66 <= summary.high <= 1.02 * summary.low  # It is 1% to each side.
    assert (planner.limiting_point.status, planner.limiting_point.at <= summary.high) == (
        "fail",
        True,
    )


def test_max_load_is_impossible_if_all_loads_fail() -> None:
    planner = make_planner(lambda _: 1.4, tolerance=0.3)

    summary = planner.find_max_load(BASE, "users")

    assert (planner.status, summary.value) == ("impossible", None)


@pytest.mark.parametrize("safe_rps", [30, 90])
def test_max_load_is_lowered_until_updates_fail_no_request(
    safe_rps: float, monkeypatch: pytest.MonkeyPatch
) -> None:
    def verify_matrix(_: object, variant: Experiment, __: object) -> Evidence:
        return make_evidence(variant, 3, variant.system.load["users"].rate.peak_per_s / safe_rps)

    monkeypatch.setattr(planner_module, "verify_matrix", verify_matrix)
    found = PlanSummary(unit="/s", current=20, value=66, low=64, high=68)

    planner = make_planner(lambda _: 0.3)

    summary = planner.limit_by_updates(BASE, "users", found)

    if safe_rps > 64:
        assert summary == found
    else:
        assert summary.value == summary.low <= 30 <= summary.high <= 1.1 * summary.low
        assert (planner.status, planner.limiting_point.at) == ("found", summary.high)


# Four times the nodes do not help. With spares, they grow by one for the task, and two per crash.


def run_forecast(formula: Formula, months: int | None, base: Experiment = BASE) -> Forecaster:
    """Grow the load by 10% a month, in a swarm that no change improves."""
    forecaster = Forecaster(make_planner(formula), Growth(per_month=0.1), date(2030, 1, 15))
    with patch.object(Violations, "propose_changes", return_value=[]):
        forecaster.run(base, months)
    return forecaster


@pytest.mark.parametrize(("limit", "months"), [(2, 12), (5.1, 18)])
def test_forecast_covers_a_year_and_its_first_limit(limit: float, months: int) -> None:
    forecaster = run_forecast(lambda x: x.load_factor / limit, None)

    forecast = forecaster.forecast
    months_left = math.log(limit, 1.1)
    assert (forecast.months, forecast.today.last_month) == (months, int(months_left))
    assert forecast.months_left == pytest.approx(months_left, abs=0.3)
    assert forecaster.planner.status == "inconclusive"


@pytest.mark.parametrize(
    ("limit", "last_month", "status"),
    [(1.5, 4, "inconclusive"), (2.8, 10, "inconclusive"), (0.5, None, "fail")],
)
def test_plain_runs_overrule_the_search_for_the_max_load(
    limit: float, last_month: int | None, status: str
) -> None:
    """The runs of the search, which leave out the scenario's own faults, pass until month 7."""
    forecaster = run_forecast(lambda x: x.load_factor / (2 if x.length else limit), 12)

    today = forecaster.forecast.today
    assert (forecaster.planner.status, today.last_month) == (status, last_month)
    low, high = (0, 1) if last_month is None else (1.1**last_month, 1.1 ** (last_month + 1))
    factor = today.capacity.factor
    expected = (low, math.sqrt(low * high), high)
    assert (factor.low, factor.value, factor.high) == pytest.approx(expected, rel=1e-3)


def test_forecast_that_needs_no_change_has_a_cost_and_a_command_for_its_last_month() -> None:
    text = TEXT.replace("manager}", "manager, price: 0.1/h}").replace("4}", "4, price: 0.2/h}")
    base = Experiment(loads(text), thresholds=("users.latency.p99 < 2s",))

    forecaster = run_forecast(lambda x: x.load_factor / 9, 2, base)

    (today,) = forecaster.forecast.stages
    assert (forecaster.planner.status, today.last_month) == ("found", 2)
    assert today.monthly_cost == pytest.approx(0.9 * 730)
    assert {"1.21x", 'thresholds=["users.latency.p99 < 2s"]'} <= {*split_command(today.command)}


def test_forecast_has_the_max_load_after_the_crash_of_a_worker() -> None:
    def formula(experiment: Experiment) -> float:
        return experiment.load_factor / (1.5 if isinstance(experiment.event, Event) else 2)

    def decide(runner: FakeRunner, experiment: Experiment, rule: object = None) -> Evidence:
        evidence = decide_at_once(runner, experiment, rule)
        event = experiment.event
        if isinstance(event, Event) and not event.after:
            run = Mock(case=event.case, record=evidence.records[0], at_ps=0)
            run.scenario = experiment.build()
            return replace(evidence, case_runs=[run])
        return evidence

    decide_at_once = FakeRunner.decide
    with patch.object(FakeRunner, "decide", decide):
        down = run_forecast(formula, 2).forecast.today.node_down

    assert down.node.startswith("worker-")
    assert down.factor.low <= 1.5 <= down.factor.high < 1.7
    assert down.months.value == pytest.approx(math.log(1.5, 1.1), abs=0.3)


def test_max_load_after_a_crash_is_at_most_that_before_it() -> None:
    assert _cap(Estimate(2.5, 1.8, None), Estimate(2.2, 2, 2.4)) == Estimate(2.2, 1.8, 2.4)


def test_months_keep_their_day_and_are_never_negative() -> None:
    assert add_months(date(2030, 11, 15), 14) == date(2032, 1, 15)
    assert [Growth(per_month=0.1).count_months(x) for x in (None, 0.5, 1.21)] == [None, 0, 2]


def test_max_load_with_a_spare_node_is_that_after_a_crash(monkeypatch: pytest.MonkeyPatch) -> None:
    def iter_crashes(
        _: object, __: object, peak: Experiment, rule: StoppingRule, skip: object = ()
    ) -> Iterator[Evidence]:
        yield make_evidence(peak, rule.runs, peak.load_factor / 2.2)

    monkeypatch.setattr(planner_module, "iter_crashes", iter_crashes)
    planner = make_planner(lambda x: x.load_factor / 3.3, n_plus=1)

    summary = planner.find_max_load(BASE, "users")
    forecast = Forecaster(planner, Growth(per_month=0.1), date(2030, 1, 15))._find_max_load(BASE)

    assert summary.low <= 44 <= summary.high <= 1.2 * summary.low
    assert forecast.factor.low <= 2.2 <= forecast.factor.high
