"""What the steps of an answer do with the results of their searches."""

from __future__ import annotations

from dataclasses import replace
from typing import Any
from unittest import mock

import pytest

from netsim.analysis.answer import curve, figures, max_load, other_values, plan, thresholds
from netsim.analysis.answer.defaults import alternatives, table
from netsim.analysis.answer.defaults.signs import UnwrittenKey
from netsim.analysis.answer.state import Answer
from netsim.analysis.capacity import ramp
from netsim.analysis.capacity.bisection import SearchResult
from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.cures.recommendations import CapacityLimit
from netsim.analysis.experiment.effort import EFFORTS, Effort
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.run_length import RunLength
from netsim.analysis.experiment.runner import Runner
from netsim.core.stats.intervals import Estimate
from netsim.results.schema.place import Place
from netsim.results.schema.summary import Summary
from tests.analysis.capacity.trials import judge, make_check, make_trial, make_web
from tests.analysis.experiment.fake_runner import BASE, FakeRunner, make_evidence
from tests.results.made_up import S, make_model, make_run


def make_max_load(factor: float, *loads: float, events: float = 1, **fields: Any) -> MaxLoad:
    """Return a max load with runs at the current load and at `loads`, which have 20 req/s."""
    peak = replace(BASE, length=RunLength(9 * S, S / 1000, 0, events / S, make_run()))
    evidence = {x: make_evidence(peak.at_load(x), 1, 0.5) for x in (1.0, *loads)}
    bracket = SearchResult("found", 1.0, None, None)
    return MaxLoad(
        Estimate(factor, 0.9 * factor, 1.1 * factor), bracket, [peak], evidence, **fields
    )


def test_curve_gets_short_runs_at_the_fractions_of_the_max_load_that_it_lacks() -> None:
    """Of 5, 8 and 2.5, only 8 is within a quarter of a load that was tested."""
    runner = FakeRunner(lambda _: 0)

    curve.fill_curve(runner, make_max_load(10, 9.9), is_thorough=False)

    assert [(x.load_factor, x.length.duration_ps) for x in runner.asked] == [
        (5, pytest.approx(3 * S)),
        (2.5, pytest.approx(3 * S)),
    ]


def test_curve_gets_no_runs_without_a_max_load_and_expensive_ones_only_on_request() -> None:
    def count_runs(found: MaxLoad, *, is_thorough: bool) -> int:
        runner = FakeRunner(lambda _: 0)
        curve.fill_curve(runner, found, is_thorough=is_thorough)
        return len(runner.asked)

    assert count_runs(make_max_load(0), is_thorough=True) == 0
    with mock.patch.object(RunLength, "is_expensive", return_value=True):
        assert [count_runs(make_max_load(10), is_thorough=x) for x in (False, True)] == [0, 3]


def test_steps_of_a_ramp_fill_the_gaps_of_the_curve_below_the_max_load() -> None:
    users = ramp.StepFigures(41, 39, 0.05, {"p50": 0.2, "p95": 0.3, "p99": 0.4})
    steps = [ramp.Step(x, 0.5, {"users": users}) for x in (0.5, 1.11, 1.13, 2.9, 3.1)]

    points = curve.draw_curve(make_max_load(3, steps=steps), "users")

    first = points[0]
    assert [each.factor for each in points] == [0.5, 1, 1.13, 2.9]
    assert [each.load_rps for each in points] == pytest.approx([10, 20, 22.6, 58])
    assert (first.offered_per_s, first.throughput_per_s, first.error_rate) == (41, 39, 0.05)
    assert (first.p50_s, first.p95_s, first.p99_s) == (0.2, 0.3, 0.4)


@pytest.mark.parametrize(
    ("failing", "left_out"), [(["admin"], ("admin",)), (["users", "admin"], ())]
)
def test_search_is_repeated_without_a_workload_that_fails_at_any_load(
    failing: list[str], left_out: tuple[str, ...]
) -> None:
    load = "{from: outside, to: 'web:80', rate: 200/s}"
    trial = make_trial(make_model(load=f"{{users: {load}, admin: {load}}}"))
    checks = (make_check(-0.5, place=Place("workload", name)) for name in failing)
    lowest = judge(trial, *checks)
    hidden = replace(make_max_load(0), evidence={0.1: lowest, 1.0: judge(trial)})
    answer = Answer(mock.Mock(work_s=0), lowest.experiment, None, verdict=[lowest])
    answer.update(workload="users", load_workloads=("users", "admin"))

    def search(_: Answer, base: Experiment, summary: Summary) -> CapacityLimit:
        found, status = (make_max_load(3), "ok") if base.left_out else (hidden, "failing")
        return CapacityLimit(found, summary.model_copy(update={"load_status": status}), [])

    with mock.patch.multiple(max_load, _search=search, fill_curve=mock.DEFAULT):
        max_load.MAX_LOAD.run(answer)

    summary = answer.summary
    assert (summary.failing_workloads, summary.load_status) == (left_out, "failing")
    assert len(answer.limits) == 1 + len(left_out)
    assert set(summary.load_workloads) == {"users", "admin"} - set(left_out)


def test_max_load_needs_requests_whose_rate_can_grow() -> None:
    def is_needed(workload: str | None, keys: str) -> bool:
        model = make_model(load=f"{{users: {{from: outside, to: 'web:80', {keys}}}}}")
        answer = Answer(None, Experiment(model.scenario), None, summary=Summary(workload=workload))
        return max_load.MAX_LOAD.is_needed(answer)

    assert is_needed("users", "rate: 9/s")
    assert not is_needed(None, "rate: 9/s")
    assert not is_needed("users", "users: 5")


@pytest.mark.parametrize(
    ("higher", "count", "work_s", "results"),
    [
        (5, 1, 2, [(60, 100)]),
        (None, 1, 2, []),
        (None, 2, 2, [None, None]),  # Each may hide the gain of the other.
        (5, 2, 4, [(60, 100), None]),  # Only one search fits into 6 s.
    ],
)
def test_default_that_limits_the_max_load_gets_that_of_its_other_value(
    higher: float | None, count: int, work_s: float, results: list[tuple[int, int] | None]
) -> None:
    (default,) = (each for each in table.DEFAULTS if each.name == "kept_connections")
    keys = [UnwrittenKey(("load", "users", "connection", "max_age"), x) for x in "ab"[:count]]
    answer = Answer(Runner(effort=Effort(cheap_step_s=6)), BASE, None, max_load_work_s=work_s)
    answer.defaults = [table.DefaultUse(default, (key,), "max_load") for key in keys]
    answer.limits = [CapacityLimit(make_max_load(3), Summary(), [])]
    answer.update(load_rps=20)

    after = higher and make_max_load(higher)
    with mock.patch.object(alternatives, "find_higher_max_load", return_value=after) as find:
        other_values.OTHER_VALUES.run(answer)

    _, _, (peak,), min_gain = find.call_args.args
    assert (peak.system.load["users"].connection.max_age, min_gain) == (5 * S, 1.25)
    found = [each.result for each in answer.defaults]
    assert [each and (each.with_default, each.with_alternative) for each in found] == results


def test_unknown_inputs_and_options_remove_their_steps() -> None:
    def list_removed(**options: Any) -> set[str]:
        steps = plan.select_steps(EFFORTS["quick"], failure_matrix=None, **options)
        return {each.name for each in plan.STEPS if each not in steps}

    assert list_removed(unknowns=["cpu"]) == {"max_load", "capacity_range"}
    assert list_removed(unknowns=["load"]) == {"failure_fix"}
    assert list_removed(tries_changes=False) == {"cure", "other_values", "failure_fix"}


@pytest.mark.parametrize("has_threshold", [False, True])
def test_threshold_on_the_matrix_gets_crashes_even_of_assumed_nodes(*, has_threshold: bool) -> None:
    model = make_web(
        assumed="{nodes.node.count: {value: 2}, load.users.rate: {value: 200/s}}",
        thresholds="[failure_matrix.node.errors_for < 9s]" if has_threshold else "",
    )
    original = judge(make_trial(model), make_check(-0.5, "errors"))
    answer = Answer(Runner(), original.experiment, None, verdict=[original])
    answer.update(failing_workloads=("admin",))

    with (
        mock.patch("netsim.analysis.answer.state.FailureMatrix") as create,
        mock.patch.object(thresholds, "decide_thresholds") as decide,
    ):
        thresholds.MATRIX_THRESHOLDS.run(answer)

    decide.assert_called_once_with(answer.matrix)
    assert create.call_args.args[1].left_out == ("admin",)
    assert create.call_args.kwargs == {"only_updates": not has_threshold}
    steps = thresholds.MATRIX_THRESHOLDS, figures.FIGURES
    assert [each.is_needed(answer) for each in steps] == [has_threshold] * 2


def test_rows_of_the_matrix_and_their_defaults_come_before_the_rows_by_service() -> None:
    original = judge(make_trial(make_web("image: example/shop")))
    update = mock.Mock(kind="update", target="web", causes=())
    matrix = mock.Mock(add_to=lambda x: x.model_copy(update={"failure_matrix": (update,)}))
    answer = Answer(None, original.experiment, None, verdict=[original], matrix=matrix)
    answer.rows_by_service = [mock.sentinel.row]

    summary = answer.build_summary()

    assert summary.failure_matrix == (update, mock.sentinel.row)
    assert [(x.default.name, x.default.decides) for x in summary.assumptions] == [
        ("stop", "failure_matrix")
    ]
