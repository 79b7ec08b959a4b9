"""The steps of an answer, their budget, and what each effort includes."""

from __future__ import annotations

from dataclasses import fields, replace
from functools import cache
from itertools import permutations
from typing import Any
from unittest import mock

import pytest

import netsim
from netsim.analysis.answer.plan import STEPS, select_steps
from netsim.analysis.experiment.budget import Share, spend
from netsim.analysis.experiment.effort import EFFORTS, Effort
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import StoppingRule
from netsim.analysis.inputs.loading import loads
from netsim.analysis.run import open_run
from netsim.report.presentation import build_run_view
from netsim.simulation.runner import executor
from netsim.simulation.runner.cache import RunCache
from tests.analysis.experiments import set_effort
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


@pytest.mark.parametrize(
    ("effort", "failure_matrix", "names"),
    [
        ("verdict", None, {"thresholds"}),
        ("verdict", True, {"thresholds", "figures"}),
        ("quick", None, {step.name for step in STEPS}),
        ("full", False, {step.name for step in STEPS} - {"figures"}),
    ],
)
def test_options_select_the_steps(
    effort: str, names: set[str], *, failure_matrix: bool | None
) -> None:
    steps = select_steps(EFFORTS[effort], failure_matrix=failure_matrix)
    assert {step.name for step in steps} == names


def test_effort_stays_small() -> None:
    assert len(fields(Effort)) <= 15


def test_budget_grows_only_for_swarms_beyond_its_size() -> None:
    quick = EFFORTS["quick"]
    assert quick.for_tasks(10).budget_s == quick.budget_s
    assert quick.for_tasks(3 * quick.budget_tasks).budget_s == 3 * quick.budget_s


@pytest.mark.parametrize(("spent_s", "left_s"), [(5, 30), (20, 20), (500, 20)])
def test_verdict_passes_on_what_it_leaves_but_cannot_use_the_share_of_the_max_load(
    spent_s: float, left_s: float
) -> None:
    runner = Runner(effort=Effort(budget_s=100))
    with spend(Share.VERDICT):
        runner.ledger.charge(spent_s)

    with spend(Share.MAX_LOAD):
        assert runner.left_s == pytest.approx(left_s)


@pytest.mark.parametrize("order", list(permutations([Share.MAX_LOAD, Share.FAILURES])))
def test_run_that_two_parts_need_costs_the_earlier_one_in_any_order(order: list[Share]) -> None:
    runner = Runner(effort=Effort(budget_s=100))
    for share in order:
        with spend(share):
            if not runner.ledger.claim("pilot"):
                runner.ledger.charge(7, "pilot")

    with spend(Share.MAX_LOAD):
        assert (runner.work_s, runner.ledger.total_s) == (7, 7)


def test_work_outside_the_budget_leaves_it_untouched() -> None:
    runner = Runner(effort=Effort(budget_s=1))
    model = runner.models.get(loads(SHOP))

    with runner.outside_budget():
        runner.count_calculations(model, 1000)
        assert runner.work_s > 1
        assert not runner.is_over_budget()

    assert runner.left_s == pytest.approx(1)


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


@pytest.mark.full
def test_answer_without_a_budget_has_a_max_load_and_every_row(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    set_effort(monkeypatch, budget_s=0)

    result = run(effort="quick")

    assert result.thresholds == run_with("verdict").thresholds
    assert result.summary.capacity.factor.low < result.summary.capacity.factor.high
    assert result.summary.recommendations == ()
    assert "screened" not in {row.method for row in result.summary.failure_matrix}
    notes = build_run_view(result).recommendation_notes
    assert sum("--effort full" in note for note in notes) == 1


@pytest.mark.full
def test_rates_add_nothing_to_the_budget(monkeypatch: pytest.MonkeyPatch) -> None:
    set_effort(monkeypatch, budget_s=0)
    rates = {"availability": "{node: {mtbf: 365d, mttr: 1h}, update: {every: 7d}}"}

    result = run(rates, effort="quick")

    assert result.manifest.totals == run(effort="quick").manifest.totals
    (availability,) = result.summary.availability.values()
    assert availability.low < availability.value < 1
    assert not availability.missing


@pytest.mark.full
@pytest.mark.usefixtures("run_cache")
def test_steps_side_by_side_change_no_result(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(executor, "MIN_WORKER_CALL_S", 0)
    one, two = (netsim.Execution(jobs=jobs, cache=jobs > 1) for jobs in (1, 2))

    results = [run(effort="quick", execution=each) for each in (one, two)]

    assert results[0].summary == results[1].summary
    assert results[0].manifest.work_s == results[1].manifest.work_s


@pytest.mark.slow
@pytest.mark.usefixtures("run_cache")
def test_prefetched_run_is_simulated_once_and_charged_only_when_needed() -> None:
    base = Experiment(loads(SHOP))
    other_seed = replace(base, seed_offset=1)
    alone = Runner()
    expected = alone.decide(base), alone.work_s, alone.decide(other_seed), alone.work_s

    def later(runner: Runner) -> None:
        runner.decide(other_seed)
        raise ValueError("an error there costs nothing")

    with executor.Executor(2, call_time_s=1) as workers:
        runner = Runner(workers, cache=RunCache())
        runner.prefetch_during(lambda: runner.decide(base), later)
        assert (runner.runs, runner.work_s, len(runner.cache.missed)) == (1, expected[1], 2)
        with mock.patch.object(workers, "call", side_effect=AssertionError):
            found = runner.decide(other_seed)

    assert (found.checks, runner.work_s) == (expected[2].checks, expected[3])


@pytest.mark.slow
@pytest.mark.usefixtures("run_cache")
def test_prefetch_ends_in_the_middle_of_an_experiment() -> None:
    base = Experiment(loads(SHOP))
    finished = []

    def later(runner: Runner) -> None:
        finished.append(runner.decide(replace(base, seed_offset=1), StoppingRule.exactly(30)))

    with executor.Executor(2, call_time_s=1) as workers:
        runner = Runner(workers, cache=RunCache())
        runner.prefetch_during(lambda: runner.decide(base), later)

    assert finished == []
    assert len(runner.cache.missed) < 30


@pytest.mark.full
def test_threshold_on_the_matrix_gets_its_rows_at_any_effort_and_budget(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    set_effort(monkeypatch, budget_s=0)
    monkeypatch.setitem(EFFORTS, "full", Effort(level="full"))

    result = run(NODE_THRESHOLD, effort="verdict")

    assert result.thresholds[0].status == "pass"
    assert list_methods(result, "node") == {"simulated"}
    assert list_methods(result, "update") == {"screened"}


@pytest.mark.full
def test_option_gives_every_row_a_figure(monkeypatch: pytest.MonkeyPatch) -> None:
    set_effort(monkeypatch, rows_s=0, cheap_step_s=0)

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

    assert partial[-1].summary.capacity == result.summary.capacity
    assert partial[-1].summary.failure_matrix == ()
    assert partial[-1].manifest.totals.runs < result.manifest.totals.runs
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
