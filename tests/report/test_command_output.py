"""Snapshots of the terminal output of check, trace, import, plan, sweep, compare and verify."""

from __future__ import annotations

from pathlib import Path

import pytest
from syrupy.assertion import SnapshotAssertion

import netsim
from netsim.analysis.plan.result import PlanPoint, PlanQuestion, PlanSummary
from netsim.analysis.sweep.result import ParameterEffect, SensitivityRanking, SweepPoint
from netsim.core.messages import message
from netsim.report.presentation.capacity import MAX_SLOWDOWNS_PER_KIND
from netsim.report.text.check import render_check
from netsim.report.text.compare import render_comparison_markdown, render_comparison_text
from netsim.report.text.imports import render_import
from netsim.report.text.plan import describe_verdict, list_plan_notes, render_plan_text
from netsim.report.text.sweep import render_sweep_text
from netsim.report.text.trace import render_trace
from netsim.report.text.verify import render_verification_text
from netsim.results.schema.summary import Slowdown
from tests.analysis.sample_results import (
    change_sweep,
    make_plan,
    make_sweep,
    make_verification,
    scale_samples,
)
from tests.results.fake_results import SCENARIO_TEXT, make_result

HOSTNAMES = {"nodes.worker.hostnames": ["fra-app-01", "fra-app-02"]}
STACK = """services:
  web:
    image: nginx
    ports: ["80:80"]
    environment: {DATABASE_HOST: db}
  db:
    image: postgres
    restart: always
    volumes: ["data:/var/lib/postgresql/data"]
volumes: {data: {}}
"""
NO_QUORUM = PlanPoint(
    at=None,
    status="fail",
    nodes_down=("worker-1",),
    reason=message("analysis.quorum_lost", remaining=0, managers=1),
)
NO_EXTRAS = {"price": None}
PLAN_CHANGES = {
    "max_load": {},
    "min_nodes": NO_EXTRAS
    | {
        "question": PlanQuestion(max_load=None, min_nodes="worker", n_plus=1),
        "summary": PlanSummary(unit="nodes", current=6, value=4, low=4, high=4),
        "limited_by": make_plan()
        .points[-1]
        .model_copy(update={"at": 3, "nodes_down": ("worker-1",), "errors": {"timeout": 12}}),
        "notes": (message("analysis.steady_state_only"),),
    },
    "redundancy_fails": NO_EXTRAS
    | {
        "question": PlanQuestion(max_load=None, min_nodes=None, n_plus=1),
        "status": "fail",
        "summary": PlanSummary(unit="nodes"),
        "points": (NO_QUORUM,),
        "limited_by": NO_QUORUM,
    },
    "inconclusive": NO_EXTRAS
    | {"status": "inconclusive", "notes": (message("analysis.too_few_runs", runs=5),)},
    "impossible": NO_EXTRAS
    | {"status": "impossible", "summary": PlanSummary(unit="/s", current=100)},
}
EFFECT = ParameterEffect(
    path="load.users.rate",
    effect=0.8,
    effect_half_width=0.05,
    effect_standard_error=0.025,
    sigma=0.2,
    first_order=0.7,
    first_order_half_width=0.04,
)
SWEEP_CHANGES = {
    "grid": {},
    "one_load": {"points": make_sweep().points[1::3]},
    "no_thresholds": {"points": make_sweep(with_thresholds=False, with_prices=False).points[:2]},
    "interrupted": {
        "interrupted": True,
        "points": (
            make_sweep().points[0],
            SweepPoint(point=1, values=make_sweep().points[1].values),
        ),
    },
    **{
        method: {
            "design": method,
            "sensitivity": SensitivityRanking(
                method=method, metric="users.latency.p99", samples=4, fields=(EFFECT,)
            ),
        }
        for method in ("morris", "sobol")
    },
}


@pytest.fixture(autouse=True)
def workspace(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "100")
    monkeypatch.chdir(tmp_path)
    Path("tiny.yaml").write_text(SCENARIO_TEXT)
    Path("stack.yml").write_text(STACK)


@pytest.mark.parametrize("verbose", [False, True])
def test_check_of_valid_scenario(snapshot: SnapshotAssertion, *, verbose: bool) -> None:
    report = netsim.check("tiny.yaml", HOSTNAMES)

    assert render_check(report, "tiny.yaml", verbose=verbose) == snapshot


def test_check_with_exceeded_limit(snapshot: SnapshotAssertion) -> None:
    report = netsim.check("tiny.yaml", {"services.web.replicas": 300})

    assert render_check(report, "tiny.yaml") == snapshot


def test_check_of_stack_file(snapshot: SnapshotAssertion) -> None:
    assert render_check(netsim.check("stack.yml"), "stack.yml") == snapshot


def test_import_summary(snapshot: SnapshotAssertion) -> None:
    assert render_import(netsim.import_stack("stack.yml"), "swarm.yaml", ["nodes"]) == snapshot


def test_import_lists_each_input_that_its_file_marks_as_assumed() -> None:
    Path("stack.yml").write_text(
        "services:\n"
        "  web: {image: shop/web, environment: {API_URL: 'http://api'}, ports: ['80:80']}\n"
        "  api: {image: shop/api}\n"
    )
    imported = netsim.import_stack("stack.yml")

    text = render_import(imported, "swarm.yaml", [], verbose=True)

    assert "services.web.calls[to=api].share" in text
    assert f"{len(imported.assumptions)} assumed inputs" in text


def test_plan_names_the_other_places_of_a_slowdown_in_one_note() -> None:
    names = [f"api-{number}" for number in range(4)]
    slowdowns = [Slowdown.at(name, message("analysis.steady_state_only")) for name in names]
    point = make_plan().points[-1].model_copy(update={"slowdowns": slowdowns})

    notes = list(list_plan_notes(make_plan().model_copy(update={"limited_by": point, "notes": ()})))

    assert len(notes) == MAX_SLOWDOWNS_PER_KIND < len(names)
    assert [name for name in names if name in notes[-1]] == names[len(notes) :]


def test_trace_from_outside(snapshot: SnapshotAssertion) -> None:
    trace = netsim.trace("tiny.yaml", "outside", "web:8080", overrides=HOSTNAMES)

    assert render_trace(trace) == snapshot


@pytest.mark.parametrize("case", PLAN_CHANGES)
def test_plan_answer(case: str, snapshot: SnapshotAssertion) -> None:
    assert render_plan_text(make_plan().model_copy(update=PLAN_CHANGES[case])) == snapshot


@pytest.mark.parametrize(("unit", "value"), [("/s", 3), ("nodes", 5)])
def test_answer_that_the_scenario_misses_is_no_pass(unit: str, value: int) -> None:
    workload, group = ("users", None) if unit == "/s" else (None, "worker")
    changes = {
        "question": PlanQuestion(max_load=workload, min_nodes=group, n_plus=0),
        "summary": PlanSummary(unit=unit, current=4, value=value),
    }
    assert describe_verdict(make_plan().model_copy(update=changes))[0] == "DONE"


def test_verbose_plan_with_report(snapshot: SnapshotAssertion) -> None:
    assert render_plan_text(make_plan(), "out/report.html", verbose=True) == snapshot


@pytest.mark.parametrize("case", SWEEP_CHANGES)
def test_sweep_table(case: str, snapshot: SnapshotAssertion) -> None:
    assert render_sweep_text(change_sweep(make_sweep(), **SWEEP_CHANGES[case])) == snapshot


@pytest.mark.slow
@pytest.mark.parametrize(
    "factor", [1.0, 0.8, 1.5, (1.05, 1.6, 2.27)], ids=["same", "better", "worse", "noisy"]
)
def test_comparison_verdict(factor: float | tuple[float, ...], snapshot: SnapshotAssertion) -> None:
    changed = scale_samples(make_result(), {"workloads.users.latency_s.p99": factor})

    assert render_comparison_text(netsim.compare(make_result(), changed)) == snapshot


def test_comparison_as_markdown(snapshot: SnapshotAssertion) -> None:
    changed = make_result(errors=30)
    changed = changed.model_copy(update={"inputs": changed.inputs | {"duration": "20s"}})

    assert render_comparison_markdown(netsim.compare(make_result(), changed)) == snapshot


@pytest.mark.parametrize("verbose", [False, True])
def test_verification_with_mismatches(snapshot: SnapshotAssertion, *, verbose: bool) -> None:
    assert render_verification_text(make_verification(), verbose=verbose) == snapshot
