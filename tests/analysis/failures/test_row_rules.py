"""The row that a case gets from made-up runs, and the command that repeats it."""

from __future__ import annotations

from dataclasses import replace

import pytest
import yaml

from netsim.analysis.experiment.replay import list_commands
from netsim.analysis.failures.series import CaseSeries
from netsim.core.messages import message
from netsim.network.model.entities import PlacedService
from netsim.results.schema.outcome import Outcome
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.thresholds.verdict import build_condition_verdict
from tests.analysis.failures.scripted_matrix import (
    Errors,
    add_runs,
    find_series,
    predict_utilization,
    screen,
)
from tests.analysis.failures.test_availability_rules import SWARM, get
from tests.results.made_up import T3, get_ends, near


def make_check(name: str, status: str, kind: str = "health") -> ThresholdResult:
    text = message("implicit.healthy")
    return build_condition_verdict(kind, name, text, None if status == "pass" else text, status)


def test_three_runs_that_differ_give_a_t_interval() -> None:
    row = add_runs(get("worker-2"), Errors(9), Errors(10), Errors(11)).row

    assert get_ends(row.errors_for_s) == near((10, 10 - T3, 10 + T3))
    assert get_ends(row.failed) == near((2000, 200 * (10 - T3), 200 * (10 + T3)))
    assert (row.observed_s, row.simulated_fraction, row.has_interval) == (80, 1, True)
    # Each step has 2 s.
    assert row.error_rates == pytest.approx([1] * 4 + [5 / 6, 1 / 6] + [0] * 34, abs=1e-4)


def test_three_runs_that_agree_keep_the_interval_of_their_count() -> None:
    """The 95% interval of a Poisson count of 30 is 20.24 to 42.83."""
    row = add_runs(get("worker-2"), *[Errors(0.5, 0.1)] * 3).row

    assert get_ends(row.failed) == pytest.approx((10, 20.24 / 3, 42.83 / 3), rel=0.01)


def test_runs_without_a_failure_bound_it_by_the_poisson_limit() -> None:
    row = add_runs(get("worker-2"), *[Errors()] * 3).row

    assert get_ends(row.failed) == pytest.approx((0, 0, 3.689 / 3), rel=0.01)


@pytest.mark.parametrize(
    ("target", "runs", "result"),
    [
        ("web", 2, Outcome.RECOVERS),
        ("web", 3, Outcome.NO_IMPACT),
        ("worker-2", 1, Outcome.NO_IMPACT),
        ("all", 3, Outcome.PARTLY_TESTED),
        ("admin", 1, Outcome.NOT_TESTED),
    ],
)
def test_no_impact_needs_enough_runs_and_requests_to_every_service(
    target: str, runs: int, result: Outcome
) -> None:
    """Two thirds of the updates of web could fail a request, and (1 / 3)^3 is below 5%."""
    series = add_runs(add_runs(get(target), Errors()), *[Errors()] * runs)

    assert (series.row.result, series.row.has_few_requests) == (result, target == "admin")


@pytest.mark.parametrize(("runs", "is_tested"), [(1, False), (2, True)])
def test_rare_calls_test_a_service_only_in_several_runs(runs: int, *, is_tested: bool) -> None:
    """Db gets 0.4 req/s."""
    series = find_series(screen({"services.web.calls[0].share": "0.2%"}, only_updates=True), "db")

    assert add_runs(series, *[Errors()] * runs).row.is_tested == is_tested


@pytest.mark.parametrize(
    ("errors", "result"),
    [
        (None, Outcome.NO_RECOVERY),
        (Errors(80, 0.005, Outcome.FEWER_REPLICAS), Outcome.NO_RECOVERY),
        (Errors(3, 1, Outcome.FEWER_REPLICAS), Outcome.FEWER_REPLICAS),
        (Errors(3), Outcome.RECOVERS),
    ],
)
def test_lost_service_is_an_outage_unless_requests_succeed_without_it(
    errors: Errors | None, result: Outcome
) -> None:
    series = add_runs(get("worker-1"), errors) if errors else get("worker-1")

    assert (series.row.result, series.row.is_ongoing) == (result, result is Outcome.NO_RECOVERY)


def test_row_has_only_the_checks_that_held_before_the_event() -> None:
    series = get("worker-2")
    series.no_fault = replace(
        series.no_fault, checks=[make_check("old", "fail"), make_check("new", "pass")]
    )
    after = [make_check("old", "fail"), make_check("new", "fail"), make_check("x", "fail", "data")]

    row = add_runs(series, Errors(3), after=after).row

    assert [each.text for each in row.thresholds] == ["new"]
    assert (row.result, row.outcome) == (Outcome.MISSES_THRESHOLDS, "degraded")


def read_events(series: CaseSeries, key: str) -> list[dict[str, object]]:
    return yaml.safe_load(series.describe_typical_run().set[key])


@pytest.mark.parametrize(
    ("target", "event"),
    [
        ("worker-2", {"crash": "worker-2"}),
        ("pay", {"degrade_task": "pay", "delay": "1d", "for": "30s"}),
    ],
)
def test_command_of_a_calculated_row_has_its_fault(target: str, event: dict[str, str]) -> None:
    assert read_events(get(target), "faults") == [{"at": "5s", **event}]


def test_command_of_an_update_deploys_an_image_with_the_same_timings() -> None:
    (operation,) = read_events(get("web"), "operations")

    image = operation["update"]["web"]["image"]
    assert (image["size"], image["startup_time"]) == ("250MB", "4s")
    assert image["name"].endswith("-next")


def test_command_of_a_simulated_row_repeats_the_run_nearest_to_the_mean() -> None:
    series = add_runs(get("worker-2"), Errors(9), Errors(11), Errors(10))

    typical = series.describe_typical_run()

    assert (typical.run, typical.failed_requests) == (3, 2000)
    assert read_events(series, "faults") == [{"at": "20s", "crash": "worker-2"}]
    assert [(x.first_run, x.runs) for x in list_commands(series.during)] == [(1, 1), (2, 1), (3, 1)]


def test_matrix_has_a_row_for_each_kind_of_event() -> None:
    rows = {(row.kind, row.target) for row, _ in screen(SWARM).list_rows()}

    assert rows == {
        *(("node", name) for name in ("worker-1", "worker-2", "manager-1", "leader")),
        *(("update", name) for name in ("web", "db", "admin")),
        ("drain", "all"),
        ("external", "pay"),
    }


def test_drain_has_the_placement_that_its_run_leaves() -> None:
    series = add_runs(find_series(screen(), "all"), Errors(3))
    specs = series.screener.model.scenario.services
    series.runs[0].record.final_services = {
        name: PlacedService(spec, ("worker-2",) * spec.replicas) for name, spec in specs.items()
    }

    imbalance = series.row.imbalance

    assert imbalance.emptied_nodes == ("worker-1", "worker-3")
    assert (imbalance.max_tasks_before, imbalance.max_tasks_after) == (2, 4)


def test_update_that_starts_a_second_writer_loses_data() -> None:
    values = {"services.db.storage": "local", "services.db.update_config": "{order: start-first}"}
    matrix = screen(values, only_updates=True)

    rows = [find_series(matrix, x).row for x in ("db", "web")]

    assert [(x.result, x.lost_data, x.has_two_writers) for x in rows] == [
        (Outcome.DATA_LOST, ("db",), True),
        (Outcome.NOT_SIMULATED, (), False),
    ]


def test_check_that_had_no_value_before_the_event_is_not_blamed_on_it() -> None:
    series = get("worker-2")
    unmeasured = make_check("own", "inconclusive").model_copy(update={"implicit": None})
    series.no_fault = replace(
        series.no_fault, checks=[unmeasured, make_check("default", "inconclusive")]
    )
    after = [make_check("own", "fail"), make_check("default", "fail")]

    row = add_runs(series, Errors(3), after=after).row

    assert [each.text for each in row.thresholds] == ["default"]


def test_run_rules_out_the_calculated_overload_of_an_update() -> None:
    series = add_runs(predict_utilization(get("web"), 1.2), Errors(3))

    assert series.row.result is Outcome.RECOVERS


def test_matrix_has_a_row_for_a_spine() -> None:
    values = {
        "nodes.worker.labels": "{rack: a}",
        "nodes.manager.labels": "{rack: b}",
        "fabric": "{leaf_spine: {spines: 2, uplink: 10Gbit}}",
    }

    assert [row.kind for row, _ in screen(values).list_rows()].count("spine") == 1
