"""Tests of `netsim.check` and `netsim.trace`."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from tests.results.fake_results import SCENARIO_TEXT


@pytest.fixture
def file(tmp_path: Path) -> Path:
    (tmp_path / "tiny.yaml").write_text(SCENARIO_TEXT)
    return tmp_path / "tiny.yaml"


def test_check_counts_a_valid_scenario(file: Path) -> None:
    report = netsim.check(file)

    assert report.valid
    assert (report.nodes, report.services, report.tasks, report.workloads) == (3, 1, 2, 1)
    assert set(report.frame["status"]) <= {"ok", "near", "risk"}


def test_check_returns_problems_instead_of_raising(file: Path) -> None:
    report = netsim.check(file, {"services.www.replicas": 3, "seed": -1})

    assert not report.valid
    assert [problem.code for problem in report.problems] == ["BAD_PATH", "OUT_OF_RANGE"]
    assert "services.www" in report._repr_html_()


def test_check_reports_an_exceeded_limit_of_a_valid_scenario(file: Path) -> None:
    scenario = netsim.load(file, {"networks.net.subnet": "10.1.0.0/30", "services.web.replicas": 5})

    report = netsim.check(scenario)

    assert report.valid
    assert {limit.id for limit in report.exceeded} == {"addresses"}


def test_trace_total_is_the_sum_of_request_and_reply(file: Path) -> None:
    trace = netsim.trace(file, "outside", "web:8080")

    ns_by_part = trace.stages.groupby("part")["ns"].sum()
    assert trace.total_s == pytest.approx((ns_by_part["request"] + ns_by_part["reply"]) / 1e9)
    assert "ipvs.hit" in [stage.stage for stage in trace.request]


def test_trace_to_unknown_target_raises(file: Path) -> None:
    with pytest.raises(netsim.UnreachableError):
        netsim.trace(file, "outside", "missing")
