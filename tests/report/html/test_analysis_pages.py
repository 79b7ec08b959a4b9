"""The HTML reports of plan, sweep, compare and verify."""

from __future__ import annotations

import pytest
from syrupy.assertion import SnapshotAssertion

from netsim.analysis.sweep.result import ParameterEffect, SensitivityRanking
from netsim.report.html.plan_page import build_metric_vs_load_or_nodes_chart
from netsim.report.html.sweep_page import render_sweep
from tests.analysis.sample_results import make_plan, make_sweep, make_verification
from tests.report.html.parsed_page import ParsedPage
from tests.report.html.sample_pages import ANALYSIS_PAGES

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("command", ANALYSIS_PAGES)
def test_wording_matches_snapshot(command: str, snapshot: SnapshotAssertion) -> None:
    page = ParsedPage(ANALYSIS_PAGES[command]())

    assert page.get_texts("h1, h2, .verdict, .tile, .panel > header > :not(a)") == snapshot


def test_plan_chart_shows_every_point_with_the_limit_and_the_answer() -> None:
    plan = make_plan()

    figure = build_metric_vs_load_or_nodes_chart(plan, 0)

    threshold_line, answer_line = figure.layout.shapes
    assert sorted(x for trace in figure.data for x in trace.x) == [each.at for each in plan.points]
    assert threshold_line.y0 == plan.points[0].thresholds[0].limit
    assert answer_line.x0 == plan.summary.value


def test_sweep_table_and_csv_have_a_row_for_each_point() -> None:
    page = ParsedPage(ANALYSIS_PAGES["sweep"]())

    assert page.count("#points tbody tr") == len(make_sweep().points)
    assert len(page.csv_downloads["points.csv"]) == 1 + len(make_sweep().points)


def test_sweep_comparison_has_a_bar_for_each_point_and_metric() -> None:
    page = ParsedPage(ANALYSIS_PAGES["sweep"]())

    # The columns are p50, p99 and the utilization.
    assert page.count(".bars .value") == 3 * len(make_sweep().simulated_points)


def test_sweep_charts_its_frontier_first_and_then_the_limit() -> None:
    frontier, curves, *_ = ParsedPage(ANALYSIS_PAGES["sweep"]()).figures

    best, *verdicts = frontier["data"]
    assert (best["x"], best["y"]) == ([0, 1, 2], [0, 1, 2])
    assert {each["marker"]["symbol"]: len(each["x"]) for each in verdicts} == {"circle": 6, "x": 4}
    assert curves["layout"]["shapes"][0]["y0"] == 0.025


def test_sweep_charts_its_sensitivity_ranking_first() -> None:
    effect = ParameterEffect(
        path="nodes.worker.count", effect=0.2, effect_standard_error=0.1, sigma=0
    )
    ranking = SensitivityRanking(
        method="morris", metric="users.latency.p99", samples=4, fields=(effect,)
    )

    page = ParsedPage(render_sweep(make_sweep().model_copy(update={"sensitivity": ranking})))

    assert page.figures[0]["data"][0]["x"] == [effect.effect]


def test_verification_charts_the_error_of_each_judged_metric() -> None:
    (figure,) = ParsedPage(ANALYSIS_PAGES["verify"]()).figures

    assert figure["data"][0]["x"] == [row.error for row in make_verification().rows if row.judged]
