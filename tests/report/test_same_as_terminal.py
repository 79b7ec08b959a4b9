"""A page has all that the terminal has, and no table cuts a failure."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.compare.result import MetricChange
from netsim.report.html.documents import render_document
from netsim.report.messages import render
from netsim.report.text import compare, compare_options
from tests.report.html.parsed_page import ParsedPage
from tests.test_stored_data import STORED


def add_regressions(count: int) -> netsim.Comparison:
    """Return a comparison with an engine upgrade, whose largest regression is its last metric."""
    comparison = netsim.load_result(STORED / "9767af56/comparison.json")
    worse = [
        MetricChange.between(1, 10 + index, metric=f"metric{index}", verdict="worse")
        for index in range(count)
    ]
    return comparison.model_copy(update={"differences": (*comparison.differences, *worse)})


def test_every_regression_is_listed_and_the_largest_leads() -> None:
    comparison = add_regressions(25)

    table = compare.build_table(comparison, compare.list_changes(comparison))

    assert [row[0] for row in table.rows].count("FAIL") == len(comparison.regressions) > 25
    assert table.rows[0][1] == "metric24"


@pytest.mark.slow
def test_page_of_a_comparison_has_the_changes_of_the_engine_and_the_intervals() -> None:
    comparison = add_regressions(1)

    page = ParsedPage(render_document(comparison))

    assert comparison.upgrade
    strips = " ".join(page.get_texts(".strip"))
    assert all(render(each).replace("`", "")[:40] in strips for each in comparison.upgrade)
    assert page.get_texts(".tile dt")[0] == "metric0"
    assert any("95% CI" in cell for cell in page.get_texts("td"))


def test_options_name_the_thresholds_that_fail_today() -> None:
    file = STORED / "a496193b/scenario.yaml"
    slow = {"thresholds": ["users.latency.p50 < 1ms"], "duration": "1s"}

    comparison = netsim.compare_options(
        file, ["encrypted"], overrides=slow, runs=2, effort="verdict"
    )

    assert comparison.failures == ("users.latency.p50 < 1ms",)
    assert comparison.failures[0] in compare_options.describe_verdict(comparison)[1]
