"""Plans on made-up runs, against the arithmetic of `tests.analysis.ideal_swarm`.

Each CPU serves 80 req/s within the threshold.
"""

from __future__ import annotations

import math
from datetime import date
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest

import netsim
from netsim.analysis.plan.nodes import GroupSizer
from netsim.analysis.plan.planner import CapacityPlanner
from netsim.analysis.plan.result import PlanPoint, PlanSummary
from netsim.api.plan import _convert_to_monthly
from netsim.core.errors import EngineError, Interrupted
from netsim.scenario.goals import Goals

CATALOG = """small: {cores: 2, price: 7 EUR/month}
medium: {cores: 4, price: 13 EUR/month}
burstable: {cores: 4, cpu_baseline: 30%, price: 8 EUR/month}
"""
ONE_NODE = {
    "nodes": "{box: {role: manager, cores: 2, profile: zero.yaml}}",
    "services.web.placement": "{}",
}


def list_notes(plan: netsim.Plan) -> list[str]:
    return [note.code for note in plan.notes]


def test_max_load_has_a_price_for_each_request(ideal_shop: Path) -> None:
    plan = netsim.plan(ideal_shop, max_load="users", thresholds=["p99 < 25ms"])

    summary = plan.summary
    assert (plan.status, summary.current) == ("found", 100)
    assert summary.low <= 240 <= summary.high
    assert summary.value == pytest.approx(240, rel=0.03)
    assert plan.limited_by.worst_threshold.text == "users.latency.p99 < 25ms"
    assert plan.limited_by.utilization == pytest.approx(plan.limited_by.at / 400, rel=0.01)
    assert plan.price.per_h == pytest.approx(0.6)
    assert plan.price.per_million_requests == pytest.approx(0.6e6 / 3600 / summary.value)


@pytest.mark.slow
def test_max_load_of_one_workload_leaves_the_others_as_they_are(ideal_shop: Path) -> None:
    other = "{from: outside, to: 'web:80', rate: {constant: 120/s}, connection: {pool: 200}}"
    overrides = netsim.Overrides(add={"load.robots": other})

    summary = netsim.plan(ideal_shop, max_load="users", overrides=overrides).summary

    assert summary.low <= 320 - 120 <= summary.high <= 1.15 * summary.low


@pytest.mark.parametrize(("load", "count"), [(1, 1), (7, 5)])
def test_fewest_nodes_are_found_and_priced(ideal_shop: Path, load: float, count: int) -> None:
    plan = netsim.plan(ideal_shop, min_nodes="app", overrides=netsim.Overrides(load=load))

    summary = plan.summary
    assert (plan.status, summary.current) == ("found", 2)
    assert (summary.low, summary.value, summary.high) == (count, count, count)
    assert (plan.price.per_h, plan.price.current_per_h) == pytest.approx((0.1 + 0.25 * count, 0.6))
    assert plan.monotone
    assert ("analysis.no_redundancy" in list_notes(plan)) == (count < 2)


@pytest.mark.parametrize(
    ("margin", "answer", "max_rps"),
    [
        pytest.param(0.0, ("medium", 1, 13), 320, marks=pytest.mark.slow),
        (None, ("small", 3, 21), 480),
    ],
)
def test_cheapest_machines_serve_the_load_with_its_margin(
    ideal_shop: Path, margin: float | None, answer: tuple[str, int, int], max_rps: float
) -> None:
    """280 req/s need 3.5 CPUs, and 4.2 with the usual margin of 20%."""
    catalog = ideal_shop.with_name("catalog.yaml")
    catalog.write_text(CATALOG)
    overrides = netsim.Overrides(set={"nodes.manager.price": "1 EUR/month"}, load=2.8)
    ideal_shop.write_text(ideal_shop.read_text().replace("0.25/h", "9 EUR/month"))
    search = netsim.SearchOptions(max_runs=2)

    plan = netsim.plan(
        ideal_shop,
        cheapest="app",
        catalog=catalog,
        margin=margin,
        overrides=overrides,
        search=search,
    )

    document = plan.to_dict()
    assert (document["machine"], document["count"], document["monthly_cost"]) == answer
    best = next(each for each in plan.candidates if each.status == "pass")
    assert 1 + best.headroom == pytest.approx(max_rps / 280, rel=0.07)
    cheaper = [each for each in plan.candidates if each.monthly_cost < best.monthly_cost]
    assert {each.status for each in cheaper} == {"fail"}
    reasons = {each.machine: each.reason for each in cheaper}
    assert reasons["burstable"].code == "analysis.too_few_cpus"


def plan_for_one_type(file: Path, **options: Any) -> netsim.Plan:
    """Find the number of small machines for two tasks, which each have a single worker."""
    catalog = file.with_name("catalog.yaml")
    catalog.write_text(CATALOG.splitlines()[0])
    text = file.read_text().replace("mode: global", "replicas: 2")
    file.write_text(text.replace("workers: 100", "workers: 1"))
    search = netsim.SearchOptions(max_runs=2)
    return netsim.plan(file, cheapest="app", catalog=catalog, search=search, **options)


@pytest.mark.slow
def test_cheapest_machines_come_with_the_changes_that_no_machine_replaces(ideal_shop: Path) -> None:
    """Two workers serve 160 req/s, but next month's load with its margin is 180 req/s."""
    plan = plan_for_one_type(ideal_shop, growth=(0.5, "month"), months=1)

    assert (plan.status, plan.count, plan.currency) == ("found", 2, "EUR")
    assert list(plan.set) == ["services.web.replicas"]
    assert (len(plan.changes), "replicas" in plan.diff) == (1, True)


@pytest.mark.slow
def test_cheapest_is_impossible_below_the_service_time(ideal_shop: Path) -> None:
    plan = plan_for_one_type(ideal_shop, thresholds=["p99 < 5ms"], margin=0)

    assert (plan.status, plan.machine) == ("impossible", None)
    assert plan.limited_by.runs > 0
    assert "analysis.one_group" in list_notes(plan)


@pytest.mark.slow
def test_forecast_buys_cores_in_the_last_month_that_passes(ideal_shop: Path) -> None:
    """Two CPUs serve 1.6 times the load, which 15% a month reach in month 3.4."""
    plan = netsim.plan(
        ideal_shop, growth=(0.15, "month"), months=5, start=date(2029, 11, 30), overrides=ONE_NODE
    )

    forecast = plan.forecast
    today = forecast.today
    (step,) = forecast.steps
    assert (plan.status, forecast.load_rps) == ("found", 100)
    assert (today.status, today.last_month, today.bottleneck.code) == ("pass", 3, "cpu")
    assert today.single_points == ("box-1",)
    assert forecast.months_left == pytest.approx(math.log(1.6, 1.15), abs=0.2)
    assert 1.15**3 <= today.capacity.factor.low <= 1.6 <= today.capacity.factor.high <= 1.15**4
    assert (step.month, step.due, step.last_month) == (3, date(2030, 2, 28), 5)
    cores = int(step.set["nodes.box.cores"])
    assert step.capacity.factor.low <= 0.8 * cores <= step.capacity.factor.high


@pytest.mark.slow
def test_forecast_of_a_swarm_that_fails_today_starts_with_a_purchase(ideal_shop: Path) -> None:
    overrides = netsim.Overrides(set=ONE_NODE, load=1.8)

    plan = netsim.plan(ideal_shop, growth=(0.02, "month"), months=1, overrides=overrides)

    assert (plan.status, plan.forecast.months_left) == ("fail", 0)
    assert [(step.month, step.last_month) for step in plan.forecast.steps] == [(0, 1)]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("load", "status"), [pytest.param(0.15, "pass", marks=pytest.mark.slow), (0.21, "fail")]
)
def test_two_nodes_must_serve_the_load_of_three_after_a_crash(
    ideal_shop: Path, load: float, status: str
) -> None:
    """With ten times the CPU time, two nodes serve 20 req/s."""
    values = {
        "nodes": "{node: {count: 3, role: manager, cores: 1, profile: zero.yaml}}",
        "services.web.placement": "{}",
        "services.web.work.cpu": "100ms",
        "load.users.connection": "new",
        "load.users.timeout": "2s",
        "thresholds": "[users.latency.p99 < 500ms]",
    }
    overrides = values | {"load.users.rate": f"{{constant: {100 * load}/s}}"}
    search = netsim.SearchOptions(max_runs=2)

    plan = netsim.plan(ideal_shop, n_plus=1, overrides=overrides, search=search)

    assert (plan.status, len(plan.limited_by.nodes_down)) == (status, 1)
    assert plan.limited_by.utilization == pytest.approx(min(1, 100 * load * 0.1 / 2), rel=0.01)


def test_single_manager_fails_the_redundancy_without_a_crash(ideal_shop: Path) -> None:
    thresholds = Goals(n_plus=2).list_thresholds()
    search = netsim.SearchOptions(seed=7)

    plan = netsim.plan(ideal_shop, n_plus=1, accept="web", thresholds=thresholds, search=search)

    assert (plan.question.n_plus, plan.manifest.seed) == (2, 7)
    assert (plan.status, plan.limited_by.reason.code) == ("fail", "analysis.quorum_lost")


@pytest.mark.parametrize(
    "options",
    [
        {},
        {"max_load": "users", "min_nodes": "app"},
        {"max_load": "users", "months": 3},
        {"max_load": "users", "margin": 0.1},
        {"max_load": "users", "accept": ["web"]},
        {"growth": (0.1, "month"), "months": 121},
        {"growth": (1.1, "month")},
        {"growth": (0.1, "decade")},
        {"n_plus": 3},
        {"n_plus": 1, "accept": ["mail"]},
        {"max_load": "all"},
        {"min_nodes": "app", "catalog": "hetzner"},
        {"min_nodes": "app", "start": date(2030, 1, 15)},
        {"cheapest": "app", "margin": -0.1},
        {"cheapest": "app", "catalog": "nowhere"},
        {"spine_down": True},
    ],
)
def test_question_that_has_no_answer_is_an_error(ideal_shop: Path, options: dict) -> None:
    with pytest.raises(EngineError):
        netsim.plan(ideal_shop, **options)


@pytest.mark.parametrize(
    ("period", "months"), [("day", 12 / 365), ("week", 7 * 12 / 365), ("quarter", 3), ("year", 12)]
)
def test_growth_compounds_over_its_period(period: str, months: float) -> None:
    assert (1 + _convert_to_monthly(0.02, period).per_month) ** months == pytest.approx(1.02)


def test_updates_limit_the_max_load_only_with_zero_downtime(ideal_shop: Path) -> None:
    found, lowered = (PlanSummary(unit="/s", current=100, value=rps) for rps in (300, 200))

    with (
        patch.object(CapacityPlanner, "find_max_load", return_value=found),
        patch.object(CapacityPlanner, "limit_by_updates", return_value=lowered),
    ):
        plain = netsim.plan(ideal_shop, max_load="users")
        strict = netsim.plan(ideal_shop, max_load="users", zero_downtime=True, accept="web")

    assert (plain.summary, strict.summary) == (found, lowered)


def test_interrupted_search_keeps_the_highest_load_that_several_runs_passed(
    ideal_shop: Path,
) -> None:
    def search_loads(planner: CapacityPlanner, *_: object) -> None:
        tested = [(90, "pass", 3), (150, "pass", 3), (200, "pass", 1), (400, "fail", 3)]
        planner.evaluated_points = [PlanPoint(at=x, status=s, runs=n) for x, s, n in tested]
        raise Interrupted

    with patch.object(CapacityPlanner, "search_loads", search_loads):
        plan = netsim.plan(
            ideal_shop, max_load="users", search=netsim.SearchOptions(tolerance=0.07)
        )

    assert (plan.status, plan.summary.value, plan.summary.low) == ("inconclusive", None, 150)
    assert (plan.manifest.tolerance, plan.price) == (0.07, None)


def test_fewest_nodes_are_sized_for_the_load_of_the_last_month(ideal_shop: Path) -> None:
    with patch.object(GroupSizer, "find_min_nodes", autospec=True) as search:
        for months in (None, 2):
            netsim.plan(ideal_shop, min_nodes="app", growth=(0.1, "month"), months=months)

    loads = [call.args[0].base.loaded.load["users"] for call in search.call_args_list]
    assert [x.rate.peak_per_s for x in loads] == pytest.approx([100 * 1.1**12, 121], rel=1e-3)


def test_growth_needs_a_load_that_can_grow(ideal_shop: Path) -> None:
    overrides = {"load.users": "{from: outside, to: 'web:80', users: 9}"}

    with pytest.raises(EngineError, match="think_time"):
        netsim.plan(ideal_shop, growth=(0.1, "month"), overrides=overrides)


def test_plan_that_runs_out_of_time_keeps_its_calculated_steps(ideal_shop: Path) -> None:
    stages = []
    search = netsim.SearchOptions(max_time_s=1e-6, on_stage=lambda x, _: stages.append(x.stage))

    plan = netsim.plan(ideal_shop, overrides=netsim.Overrides(load=7), search=search)

    (line,) = (each for step in plan.purchase.steps for each in step.order)
    assert (plan.status, stages, plan.purchase.verified_rps) == (
        "inconclusive",
        ["calculated"],
        None,
    )
    assert (line.group, line.unit_monthly_cost) == ("app", pytest.approx(0.25 * 730))
    assert f"count: {2 + line.quantity}" in plan.purchase.patch


@pytest.mark.slow
def test_commands_with_equal_restrictions_give_equal_hardware(ideal_shop: Path) -> None:
    overrides = netsim.Overrides(load=7)

    purchase = netsim.plan(ideal_shop, overrides=overrides).purchase
    fewest = netsim.plan(ideal_shop, min_nodes="app", overrides=overrides).summary.value

    assert [step.set for step in purchase.steps] == [{"nodes.app.count": "5"}]
    assert fewest == 5


def test_price_of_the_max_load_has_the_further_traffic_of_its_workload(ideal_shop: Path) -> None:
    """Of two equal workloads, one triples, which doubles the traffic. The nodes cost 0.6."""
    load = "{from: outside, to: 'web:80', rate: 100/s, response_size: 20kB}"
    values = {"load": f"{{users: {load}, robots: {load}}}", "traffic_prices": "{outbound: 0.1/GB}"}
    found = PlanSummary(unit="/s", current=100, value=300)

    with patch.object(CapacityPlanner, "find_max_load", return_value=found):
        price = netsim.plan(ideal_shop, max_load="users", overrides=values).price

    traffic_per_h = price.current_per_h - 0.6
    assert traffic_per_h == pytest.approx(200 * 20e3 * 3600 * 0.1e-9, rel=0.05)  # Without headers.
    assert price.per_h == pytest.approx(0.6 + 2 * traffic_per_h)
    assert price.per_million_requests == pytest.approx(price.per_h * 1e6 / 3600 / 300)


def test_each_step_of_a_forecast_builds_on_the_one_before(ideal_shop: Path) -> None:
    """Each CPU serves 80 req/s, and the load grows from 100 req/s to 535."""
    plan = netsim.plan(ideal_shop, growth=(0.15, "month"), months=12, overrides=ONE_NODE)

    steps = plan.forecast.steps
    assert (plan.status, len(steps) > 1, steps[-1].last_month) == ("found", True, 12)
    assert [step.month for step in steps[1:]] == [step.last_month for step in steps[:-1]]
    for step in steps:
        cpus = int(step.set.get("nodes.box.cores", 2)) * int(step.set.get("nodes.box.count", 1))
        assert 80 * cpus > 100 * 1.15**step.last_month
