"""The steps of an answer, their budget, and what each effort includes."""

from __future__ import annotations

from functools import cache
from typing import Any
from unittest import mock

import pytest

import netsim
from netsim.analysis.answer.plan import select_steps
from netsim.analysis.inputs.loading import loads
from netsim.analysis.run import open_run
from netsim.report.presentation import build_run_view
from tests.analysis.experiments import set_allowances, set_budget
from tests.analysis.failures.scenarios import SHOP
from tests.results.made_up import make_model

NODE_THRESHOLD = {"thresholds": "['failure_matrix.node.errors_for < 10m']"}


def run(overrides: dict[str, str] | None = None, **options: Any) -> netsim.Result:
    return netsim.run(loads(SHOP, overrides=overrides or {}), **options)


@cache
def run_with(effort: str) -> netsim.Result:
    return run(effort=effort)


def list_methods(result: netsim.Result, kind: str) -> set[str]:
    return {row.method for row in result.summary.failure_matrix if row.kind == kind}


def test_option_leaves_out_the_steps_of_the_matrix() -> None:
    names = [{step.name for step in select_steps(failure_matrix=x)} for x in (None, False)]

    assert names[0] - names[1] == {"figures"}


@pytest.mark.slow
def test_verdict_counts_only_its_own_runs() -> None:
    manifest = run_with("verdict").manifest
    assert (manifest.totals.runs, manifest.totals.events) == (manifest.runs, manifest.events)


@pytest.mark.full
def test_higher_effort_has_the_same_thresholds_and_more_runs() -> None:
    verdict = run_with("verdict")
    quick = run_with("quick")

    assert quick.thresholds == verdict.thresholds
    assert quick.manifest.totals.runs == verdict.manifest.totals.runs + quick.summary.trials
    assert quick.summary.capacity is not None
    assert quick.summary.skipped_steps == ()


@pytest.mark.slow
def test_answer_without_a_budget_has_its_verdict_and_says_what_is_open(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    set_budget(monkeypatch, 1)

    result = run(effort="quick")

    assert result.thresholds == run_with("verdict").thresholds
    assert result.manifest.totals == run_with("verdict").manifest.totals
    assert (result.summary.capacity, result.summary.recommendations) == (None, ())
    assert "--effort full" in build_run_view(result).open_parts


@pytest.mark.full
def test_rates_add_no_runs() -> None:
    rates = {"availability": "{node: {mtbf: 365d, mttr: 1h}, update: {every: 7d}}"}

    result = run(rates, effort="quick")

    assert result.manifest.totals == run_with("quick").manifest.totals
    (availability,) = result.summary.availability.values()
    assert availability.low < availability.value < 1
    assert not availability.missing


@pytest.mark.full
def test_threshold_on_the_matrix_gets_its_rows_at_any_effort_and_budget(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    set_budget(monkeypatch, 1)

    result = run(NODE_THRESHOLD, effort="verdict")

    assert result.thresholds[0].status == "pass"
    assert list_methods(result, "node") == {"simulated"}
    assert list_methods(result, "update") == {"screened"}


@pytest.mark.full
def test_option_gives_every_row_a_figure(monkeypatch: pytest.MonkeyPatch) -> None:
    set_allowances(monkeypatch, rows_s=0, cheap_step_s=0)

    result = run(effort="verdict", failure_matrix=True)

    assert result.summary.failure_matrix_skipped == ()


@pytest.mark.full
def test_max_load_is_shown_before_the_matrix_starts() -> None:
    partial = list[netsim.Result]()
    fractions = list[float]()
    progress = netsim.ProgressCallbacks(
        on_partial_result=partial.append, on_progress=fractions.append
    )

    result = run(effort="quick", progress=progress)

    _, bracket, confirmed = (each.summary.capacity for each in partial)
    assert (bracket.is_confirmed, confirmed) == (False, result.summary.capacity)
    assert bracket.rps.low <= confirmed.rps.low
    assert partial[1].manifest.totals.runs < partial[2].manifest.totals.runs
    assert fractions == sorted(fractions)
    assert fractions[-1] == 1


@pytest.mark.parametrize(
    ("sections", "is_single"),
    [
        ({}, True),
        ({"runs": "3"}, False),
        ({"thresholds": "[users.errors < 1%]"}, False),
        ({"faults": "[{at: 1s, crash: node-2}]"}, False),
        ({"assumed": "{load.users.rate: {value: 200/s}}"}, False),
    ],
)
def test_scenario_whose_load_and_cpu_times_are_guesses_gets_one_run_unless_it_asks_for_more(
    sections: dict[str, str], *, is_single: bool
) -> None:
    assumed = "{load.users.rate: {value: 200/s}, services.web.work.cpu: {value: 1ms}}"
    model = make_model(**{"assumed": assumed} | sections)
    estimates = []
    progress = netsim.ProgressCallbacks(on_estimate=estimates.append)

    with open_run(model, effort="quick", engine="reference", progress=progress) as opened:
        assert (opened.answer.rule.runs == 1) == is_single

    assert len(estimates) == ("assumed" in sections)  # It needs the CPU times.


def test_baseline_can_be_the_path_of_a_result() -> None:
    with (
        mock.patch("netsim.analysis.run.load_result") as load_result,
        open_run(make_model(), engine="reference", baseline="before.json", first_run=4) as opened,
    ):
        base = opened.answer.base

    load_result.assert_called_once_with("before.json")
    assert (base.baseline, base.first_run) == (load_result.return_value, 3)
