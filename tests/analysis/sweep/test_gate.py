"""A sweep as a CI gate: its verdict, JUnit report and Markdown summary."""

from __future__ import annotations

from xml.etree import ElementTree

import pytest

from netsim.analysis.sweep.result import SweepData, SweepPoint
from netsim.report.ci.junit import render_sweep_junit
from netsim.report.text.sweep import MAX_TABLE_ROWS_SHOWN, render_sweep_markdown
from netsim.report.text.sweep_labels import label_values


def make_sweep(*outcomes: str) -> SweepData:
    """Return a sweep with a variant for each threshold status or point status."""
    points = [
        {"status": "ok", "thresholds": {"p99 < 1s": outcome}}
        if outcome in ("pass", "fail", "inconclusive")
        else {"status": outcome}
        for outcome in outcomes
    ]
    return SweepData(
        scenario="shop.yaml",
        design="grid",
        varied=("variant",),
        points=tuple(
            SweepPoint.model_validate({"point": n, "values": {"variant": f"v{n}"}, **point})
            for n, point in enumerate(points)
        ),
    )


@pytest.mark.parametrize(
    ("outcomes", "on_any", "on_all"),
    [
        ("pass pass", "pass", "pass"),
        ("pass fail", "fail", "pass"),
        ("fail fail", "fail", "fail"),
        ("pass inconclusive", "inconclusive", "pass"),
        ("fail inconclusive", "fail", "inconclusive"),
        ("pass limit", "fail", "pass"),
        ("fail error", "fail", "fail"),
    ],
)
def test_gate_is_undecided_only_if_an_undecided_point_matters(
    outcomes: str, on_any: str, on_all: str
) -> None:
    sweep = make_sweep(*outcomes.split())

    assert (sweep.judge("any"), sweep.judge("all")) == (on_any, on_all)


def test_junit_has_a_test_case_for_each_point() -> None:
    suite = ElementTree.fromstring(render_sweep_junit(make_sweep("pass", "limit", "inconclusive")))

    cases = {case.get("name"): [child.tag for child in case] for case in suite}
    assert cases == {"v0": [], "v1": ["failure"], "v2": ["skipped"]}
    assert [suite.get(key) for key in ("tests", "failures", "skipped")] == ["3", "1", "1"]


def test_summary_of_a_large_sweep_keeps_the_failed_point() -> None:
    sweep = make_sweep(*["pass"] * MAX_TABLE_ROWS_SHOWN, "fail")

    assert f"| v{MAX_TABLE_ROWS_SHOWN} | FAIL |" in render_sweep_markdown(sweep)


def test_different_values_never_share_a_label() -> None:
    assert len(set(label_values(['["a", "b"]', '[["a"], ["b"]]', "[]"]).values())) == 3
