"""The goal options are short for thresholds, on which `run`, `fix` and `plan` agree."""

from __future__ import annotations

import json
from pathlib import Path
from statistics import fmean

import pytest

import netsim
from netsim.cli.options import parse_overrides
from netsim.report.presentation.failure_matrix import describe_failure_matrix
from netsim.results.schema.summary import Summary
from netsim.results.thresholds.failure_matrix import evaluate_failure_matrix_threshold
from netsim.scenario.goals import Goals
from netsim.scenario.thresholds import parse_threshold
from tests.cli.helpers import invoke
from tests.report.text.sample_results import make_matrix_row

# The load needs 1.2 CPUs, which is 40% of three workers, 60% of two, and too much for one.
SCENARIO = """netsim: 1
duration: 5s
nodes:
  manager: {role: manager, count: 5, cores: 1}
  worker: {count: 3, cores: 1}
services:
  web:
    mode: global
    placement: {constraints: [node.role == worker]}
    ports: [{published: 80, target: 80, mode: host}]
    work: {cpu: 60ms}
load:
  users: {from: outside, to: "web:80", rate: {constant: 20/s}, connection: new, timeout: 2s}
"""


@pytest.fixture(autouse=True)
def input_file(workspace: None) -> None:
    Path("web.yaml").write_text(SCENARIO)


@pytest.mark.parametrize(
    "goals",
    [
        Goals(zero_downtime=True),
        Goals(spine_down=True),
        Goals(zero_downtime=True, n_plus=2, accept=("db", "cache"), spine_down=True),
    ],
)
def test_thresholds_give_the_goals_back(goals: Goals) -> None:
    thresholds = [parse_threshold(text, ["users"], []) for text in goals.list_thresholds()]

    assert Goals().include(thresholds) == goals


def test_option_cannot_accept_an_outage_that_a_threshold_forbids() -> None:
    threshold = parse_threshold("redundancy.nodes >= 1 except db", [], [])

    assert Goals(n_plus=1, accept=("db", "web")).include([threshold]).accept == ("db",)


@pytest.mark.parametrize(
    ("text", "code"),
    [
        ("redundancy.nodes < 1", "BAD_EXPECTATION"),
        ("redundancy.nodes >= 1.5", "BAD_EXPECTATION"),
        ("redundancy.spines >= 1", "MISSING"),
        ("redundancy.nodes >= 1 except wbe", "UNKNOWN_SERVICE"),
        ("users.errors < 1% except web", "BAD_THRESHOLD"),
    ],
)
def test_invalid_goal_is_rejected(text: str, code: str) -> None:
    report = netsim.check("web.yaml", {"thresholds": [text]})

    assert [problem.code for problem in report.problems] == [code]


@pytest.mark.full
@pytest.mark.parametrize(("spares", "status"), [(1, "pass"), (2, "fail")])
def test_run_checks_the_threshold_that_plan_lists(spares: int, status: str) -> None:
    plan = netsim.plan("web.yaml", n_plus=spares)

    output = invoke(f"run web.yaml --threshold '{plan.thresholds[0]}' --format json").stdout

    check = json.loads(output)["thresholds"][0]
    assert (check["kind"], check["status"], plan.status) == ("redundancy", status, status)


@pytest.mark.full
def test_plan_sizes_for_a_threshold_on_the_redundancy() -> None:
    plan = netsim.plan("web.yaml", min_nodes="worker", thresholds=["redundancy.nodes >= 1"])

    assert plan.summary.value == 3


@pytest.mark.slow
def test_run_fails_updates_that_stop_a_task_first() -> None:
    assert invoke("run web.yaml --zero-downtime").exit_code == 99


@pytest.mark.full
def test_row_that_fails_a_threshold_is_shown_before_worse_ones() -> None:
    thresholds = Goals(zero_downtime=True).list_thresholds()
    scenario = netsim.load("web.yaml", {"thresholds": thresholds, "nodes.manager.count": 1})

    result = netsim.run(scenario, failure_matrix=True)

    assert result.summary.failure_matrix[0].kind != "update"
    first, *others = (row.impact for row in describe_failure_matrix(result).rows)
    assert (first.kind, first.fails_threshold) == ("update", True)
    assert not any(row.fails_threshold for row in others)
    assert ("errors", "pass") in [(check.kind, check.status) for check in result.thresholds]


@pytest.mark.full
@pytest.mark.usefixtures("only_max_load")
def test_plan_and_run_find_the_same_max_load() -> None:
    planned = netsim.plan("web.yaml", max_load="users").summary
    found = netsim.run("web.yaml", effort="quick", failure_matrix=False).summary.capacity.rps

    assert (planned.value, planned.low) == pytest.approx((found.value, found.low), rel=1e-4)
    # The runs that name the bottleneck can show that a load within the interval fails.
    assert found.value < found.high <= planned.high * (1 + 1e-4)


@pytest.mark.parametrize("values", [["30/s", "2x"], ["2x", "30/s"]])
def test_load_takes_a_rate_and_a_factor_together(values: list[str]) -> None:
    scenario = netsim.load("web.yaml", parse_overrides(None, loads=values))

    assert scenario.load["users"].rate.peak_per_s == 60


@pytest.mark.parametrize(
    ("samples", "result", "status"),
    [
        ([0, 0, 0], "no_impact", "pass"),
        ([0], "no_impact", "inconclusive"),
        ([0, 0, 1], "no_impact", "fail"),
        ([0, 0, 0], "stuck", "fail"),
    ],
)
def test_zero_downtime_needs_complete_updates_without_any_loss(
    samples: list[int], result: str, status: str
) -> None:
    (text,) = Goals(zero_downtime=True, accept=["db"]).list_thresholds()
    failed = {"value": fmean(samples), "low": 0, "high": 2, "samples": samples}
    rows = [
        make_matrix_row("web", 0, 0, kind="update") | {"failed": failed, "result": result},
        make_matrix_row("db", 5, 100, kind="update"),
    ]

    check = evaluate_failure_matrix_threshold(
        parse_threshold(text, [], []), Summary(failure_matrix=rows)
    )

    assert check.status == status
