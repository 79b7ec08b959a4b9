"""Which problems get a search for a recommendation, and what becomes of its results."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from types import SimpleNamespace
from typing import Any
from unittest import mock

import pytest

from netsim.analysis.answer import possible_problems, present_problems
from netsim.analysis.answer.advice import Advice, add_advice, explain_first_row
from netsim.analysis.answer.plan import Agenda
from netsim.analysis.answer.recommendations import ALTERNATIVES, Search, seek_recommendations
from netsim.analysis.answer.state import Answer
from netsim.analysis.answer.step import Step
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.needs import Need, OutOfBudget
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.recommend.change import change_replicas
from netsim.core.harm_levels import HarmLevel
from netsim.core.messages import message
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.results.schema.summary import Problem, Recommendation, Summary
from netsim.simulation.runner.work import RunSize
from tests.analysis.capacity.trials import judge, make_check, make_trial
from tests.report.text.sample_results import make_matrix_row
from tests.results.made_up import USERS, make_cause, make_model

NO_CHANGE = message("summary.low_precision")
ROW_CURES = possible_problems.FIRST_ROW_CURE, possible_problems.FURTHER_ROW_CURES
HEADROOM = possible_problems.HEADROOM, possible_problems.ALL_HEADROOM


def start_answer() -> Answer:
    return Answer(Runner(), Experiment(make_model().scenario), mock.Mock(work_s=1))


def run_steps(answer: Answer, *steps: Step, last_need: Need = Need.DETAIL) -> None:
    Agenda(answer, steps).run(last_need)


def make_fix(*keys: str, **fields: Any) -> Recommendation:
    fields = {"goal": "thresholds", "title": NO_CHANGE} | fields
    return Recommendation.model_construct(set=dict.fromkeys(keys, "2"), **fields)


def seek(
    answer: Answer, iter_recommendations: Any, source: str = "thresholds", **fields: Any
) -> Problem:
    problem = Problem(source=source, harm=HarmLevel.LOST_RESERVE)
    seek_recommendations(
        answer, [Search(problem, iter_recommendations, lambda _: NO_CHANGE, **fields)]
    )
    return answer.summary.problems[-1]


@pytest.mark.parametrize(("source", "count"), [("thresholds", 3), ("capacity", 3), ("fault", 1)])
def test_only_a_problem_of_the_load_gets_alternatives_and_only_in_the_end(
    source: str, count: int
) -> None:
    answer = start_answer()
    fixes = [make_fix(key) for key in ("seed", "runs", "duration")]

    first = seek(answer, lambda _: fixes, source)
    run_steps(answer, ALTERNATIVES, last_need=Need.PRECISION)

    assert (first.cures, answer.summary.problems[0].cures) == ((0,), tuple(range(count)))


def test_change_that_an_earlier_one_includes_is_not_repeated() -> None:
    answer = start_answer()

    fixes = make_fix("seed", "runs"), make_fix("seed", "duration"), make_fix("runs")

    assert [seek(answer, lambda _, x=each: [x]).cures for each in fixes] == [(0,), (1,), (0,)]
    assert [x.set for x in answer.summary.recommendations] == [x.set for x in fixes[:2]]


def end_search(note_progress: Any) -> Answer:
    """Return an answer whose budget has ended a search with two proposals."""
    answer = start_answer()
    answer.verdict = [mock.Mock(experiment=answer.base)]
    answer.run_size = RunSize(nodes=3, tasks=3, services=1)
    proposals = [change_replicas("web", 1, count) for count in (2, 3)]

    def iter_recommendations(attempt: Any) -> Any:
        note_progress(attempt, proposals)
        raise OutOfBudget

    with pytest.raises(OutOfBudget):
        seek(answer, iter_recommendations, propose=lambda: proposals)
    return answer


@pytest.mark.parametrize(("failed_trials", "replicas"), [(0, "2"), (1, "3")])
def test_search_that_the_budget_ends_names_the_next_change_as_untested(
    failed_trials: int, replicas: str
) -> None:
    answer = end_search(lambda attempt, x: [attempt.on_vain(each) for each in x[:failed_trials]])

    (problem,) = answer.summary.problems
    assert (problem.cures, problem.untested_cure.set) == ((), {"services.web.replicas": replicas})


def test_search_that_the_budget_ends_keeps_the_last_step_that_it_can_describe() -> None:
    def note_steps(attempt: Any, _: object) -> None:
        for describe in (lambda: make_fix("seed"), mock.Mock(side_effect=OutOfBudget)):
            attempt.on_step(describe)

    summary = end_search(note_steps).summary

    assert [each.set for each in summary.recommendations] == [{"seed": "2"}]
    assert summary.problems[0].untested_cure is None


def test_partial_result_without_the_matrix_has_no_advice_on_its_rows() -> None:
    answer = start_answer()
    answer.verdict = [mock.Mock(metrics=None)]
    series = mock.Mock()
    answer.matrix = mock.Mock(list_rows=lambda: [(None, series)])
    for source, key, row in (("thresholds", "seed", None), ("failure_matrix", "runs", series)):
        problem = Problem(source=source, harm=HarmLevel.BRIEF_OUTAGE)
        answer.advise(source, Advice(problem, [make_fix(key)], row))

    partial = replace(answer, matrix=None).build_summary()

    assert len(answer.summary.recommendations) == 2
    assert [each.source for each in partial.problems] == ["thresholds"]
    assert [each.set for each in partial.recommendations] == [{"seed": "2"}]


def test_problem_lists_the_changes_that_have_a_veto() -> None:
    change, reason = change_replicas("web", 1, 7), message("veto.memory")

    problem = seek(start_answer(), lambda attempt: attempt.on_veto(change, reason) or [])

    assert [(x.title, x.reason) for x in problem.untried_changes] == [(change.title, reason)]


@pytest.mark.parametrize(("source", "is_named"), [("fault", True), ("capacity", False)])
def test_change_of_the_clients_is_named_last_and_not_recommended(
    source: str, *, is_named: bool
) -> None:
    fix = make_fix("load.users.timeout")

    problem = seek(start_answer(), lambda attempt: [fix] * attempt.may_edit_load, source)

    assert (problem.cures, problem.client_change) == ((), fix if is_named else None)
    assert problem.reason.code == ("no_change.clients" if is_named else NO_CHANGE.code)


def list_searched_rows(rows: list[tuple[str, str, int]], work_s: float = 1) -> dict[int, bool]:
    """Return which searched rows get a recommendation. A row is its kind, cause and failures."""
    answer = start_answer()
    problems = []
    for kind, code, failed in rows:
        row = mock.Mock(kind=kind, harm=HarmLevel.BRIEF_OUTAGE, failed=mock.Mock(value=failed))
        series = mock.Mock(row=row, peak=answer.base, runs=[])
        problems.append(possible_problems.RowProblem(series, make_cause(code)))
    answer.matrix = mock.Mock(list_rows=lambda: [(0, each.series) for each in problems])

    def iter_recommendations(_: Any, row: Any, attempt: Any) -> Iterator[Recommendation]:
        attempt.on_try(change_replicas("web", 1, 2))
        yield make_fix(row.cause.code)

    with (
        mock.patch.object(possible_problems.RowProblem, "is_minor", return_value=False),
        mock.patch.multiple(
            possible_problems,
            list_row_problems=lambda _: problems,
            iter_row_recommendations=iter_recommendations,
            estimate_search_work_s=lambda *_: work_s,
        ),
    ):
        run_steps(answer, *ROW_CURES)
    return {each.failure_matrix_index: bool(each.cures) for each in answer.summary.problems}


def test_two_causes_of_outages_the_worst_update_and_lost_jobs_get_a_recommendation() -> None:
    rows = [
        ("node", "single_replica", 900),
        ("node", "single_replica", 800),
        ("node", "undetected_node", 700),
        ("node", "no_majority", 600),
        ("update", "not_ready", 500),
        ("update", "task_stopped", 400),
        ("node", "jobs_lost", 0),
    ]

    assert list_searched_rows(rows) == dict.fromkeys((0, 2, 4, 6), True)


@pytest.mark.parametrize(("failed", "is_solved"), [(499, False), (501, True)])
def test_further_rows_share_six_seconds_unless_one_is_ten_times_worse(
    failed: int, *, is_solved: bool
) -> None:
    rows = [("node", "no_majority", 50), ("node", "overload", 9), ("update", "not_ready", failed)]

    assert list_searched_rows(rows, work_s=4) == dict.fromkeys(range(2 + is_solved), True)


@pytest.mark.parametrize(
    ("sustained", "goal", "level", "is_sought"),
    [
        (1.2, None, "quick", True),
        (1.2, "failure_matrix", "quick", False),
        (1.1, "failure_matrix", "quick", True),  # The load is above 90% of the maximum.
        (3, None, "quick", False),
        (3, "failure_matrix", "full", True),
    ],
)
def test_headroom_is_sought_if_it_is_tight_and_no_other_problem_matters_more(
    sustained: float, goal: str | None, level: str, *, is_sought: bool
) -> None:
    answer = start_answer()
    answer.update(recommendations=(make_fix("seed", goal=goal),) if goal else ())
    limit = mock.Mock(is_exceeded=False, is_outdated=False, found=mock.Mock(sustained=sustained))
    limit.suspects = [mock.Mock(cause_code="cpu", owner_name="node")]
    limit.summary.load_status = "ok" if sustained > 2 else "near_capacity"
    limit.found.peaks = [answer.base]
    answer.limits = [limit]

    with mock.patch.multiple(
        possible_problems,
        iter_headroom_recommendations=lambda *_: [make_fix("runs")],
    ):
        run_steps(answer, *HEADROOM, last_need=Need.DETAIL if level == "quick" else Need.PRECISION)

    assert [(x.source, x.cause) for x in answer.summary.problems] == [
        ("capacity", "cpu")
    ] * is_sought


@pytest.mark.parametrize(
    ("kind", "margin", "summary", "is_needed"),
    [
        ("latency", 0.5, {}, False),
        ("latency", -0.5, {}, True),
        ("stack", -0.5, {}, False),
        ("latency", -0.5, {"fails_by_guess": True}, False),
        ("latency", -0.5, {"unknowns": ("cpu",), "causes": (make_cause("workers"),)}, False),
        ("latency", -0.5, {"unknowns": ("cpu",), "causes": (make_cause("mtu"),)}, True),
    ],
)
def test_failed_verdict_gets_a_recommendation_unless_it_rests_on_guessed_cpu_times(
    kind: str, margin: float, summary: dict[str, Any], *, is_needed: bool
) -> None:
    answer = start_answer()
    answer.verdict = [judge(make_trial(make_model()), make_check(margin, kind))]
    answer.update(**summary)

    assert present_problems.PRESENT_PROBLEMS.is_needed(answer) == is_needed


def test_harmful_event_gets_a_search_unless_a_recommendation_has_solved_it() -> None:
    answer = start_answer()
    events = [mock.Mock(outcome=x) for x in ("recovered", "recovered", "not_recovered")]
    answer.verdict = [mock.Mock(checks=[], metrics=mock.Mock(failovers=events))]
    answer.update(recommendations=(make_fix("seed", failover_index=1),))
    codes = "not_ready", "task_stopped", "no_majority"
    harmful = {make_cause(code): index for index, code in enumerate(codes)}

    with mock.patch.multiple(
        present_problems,
        find_harmful_faults_and_operations=lambda _: harmful,
        may_have_retry_storm=lambda _: False,
        iter_event_recommendations=lambda *_, **__: [make_fix("runs")],
    ):
        assert present_problems.PRESENT_PROBLEMS.is_needed(answer)
        present_problems.PRESENT_PROBLEMS.run(answer)

    assert {each.code for each in answer.summary.causes} == set(codes)
    assert [(x.cause, x.failover_index, x.harm) for x in answer.summary.problems] == [
        ("not_ready", 0, HarmLevel.BRIEF_OUTAGE),
        ("no_majority", 2, HarmLevel.LASTING_OUTAGE),
    ]


@pytest.mark.parametrize(
    ("factor", "after", "is_judged"), [(3, 0.49, True), (3, 0.47, False), (0.9, 0.49, False)]
)
def test_final_placement_is_judged_from_80_percent_of_the_utilization_at_the_max_load(
    factor: float, after: float, *, is_judged: bool
) -> None:
    answer = start_answer()
    answer.update(
        final_placement=mock.Mock(utilization_before=0.2, utilization_after=after),
        capacity=mock.Mock(factor=mock.Mock(value=factor)),
    )

    assert present_problems.FINAL_STATE.is_needed(answer) == is_judged


@pytest.mark.parametrize(("margin", "indices"), [(-0.5, [(0,)]), (0.5, [])])
def test_final_placement_that_misses_a_threshold_gets_a_forced_update(
    margin: float, indices: list[tuple[int]]
) -> None:
    answer = start_answer()
    state = judge(make_trial(make_model()), make_check(margin), make_check(0.5, "errors"))
    answer.verdict = [state]

    with mock.patch.multiple(
        present_problems,
        judge_final_state=lambda *_: state,
        try_forced_update=lambda *_: make_fix("operations", goal="final_state"),
    ):
        present_problems.FINAL_STATE.run(answer)

    assert [each.cures for each in answer.summary.problems] == indices
    assert answer.summary.missed_in_final_state == tuple(state.missed)


@pytest.mark.parametrize("is_helpful", [True, False])
def test_retry_storm_takes_the_place_of_the_overload_that_it_causes(*, is_helpful: bool) -> None:
    answer = start_answer()
    answer.verdict = [mock.Mock(checks=[], metrics=mock.Mock(failovers=[mock.Mock()]))]
    fix = make_fix("seed", before=None, after=None)

    with mock.patch.multiple(
        present_problems,
        find_harmful_faults_and_operations=lambda _: {make_cause("overload"): 0},
        may_have_retry_storm=lambda _: True,
        find_retry_storm=lambda *_: (make_cause("retry_storm"), fix),
        is_worth_recommending=lambda *_: is_helpful,
    ):
        present_problems.PRESENT_PROBLEMS.run(answer)

    assert [each.code for each in answer.summary.causes] == ["retry_storm"]
    assert [(x.cause, bool(x.cures)) for x in answer.summary.problems] == [
        ("retry_storm", is_helpful)
    ]


@pytest.mark.parametrize(
    ("goal", "sought"), [("thresholds", ["jobs_lost"]), ("final_state", ["not_ready", "jobs_lost"])]
)
def test_change_for_the_verdict_covers_the_requests_of_all_events_but_not_their_jobs(
    goal: str, sought: list[str]
) -> None:
    answer = start_answer()
    answer.verdict = [mock.Mock(checks=[], metrics=mock.Mock(failovers=[mock.Mock()]))]
    answer.update(recommendations=(make_fix("seed", goal=goal),))
    harmful = {make_cause(code): 0 for code in ("not_ready", "jobs_lost")}

    with mock.patch.multiple(
        present_problems,
        find_harmful_faults_and_operations=lambda _: harmful,
        may_have_retry_storm=lambda _: False,
        iter_event_recommendations=lambda *_, **__: [make_fix("runs")],
    ):
        present_problems.PRESENT_PROBLEMS.run(answer)

    assert [each.cause for each in answer.summary.problems] == sought


@pytest.mark.parametrize(("place", "cause"), [(USERS, "link"), (None, "")])
def test_slow_workload_without_a_known_cause_gets_one_before_the_search(
    place: Any, cause: str
) -> None:
    answer = start_answer()
    answer.verdict = [judge(make_trial(make_model()), make_check(-0.5, place=place))]

    with mock.patch.multiple(
        present_problems,
        find_cause_of_failure=lambda *_: mock.Mock(to_cause=lambda: make_cause("link")),
        may_have_retry_storm=lambda _: False,
        iter_verdict_recommendations=lambda *_: [make_fix("runs")],
    ):
        present_problems.PRESENT_PROBLEMS.run(answer)

    assert [(x.source, x.cause, x.is_present) for x in answer.summary.problems] == [
        ("thresholds", cause, True)
    ]


@pytest.mark.parametrize(
    ("kind", "low", "summary", "is_sought"),
    [
        ("zone", 1.9, {}, True),
        ("zone", 2.1, {}, False),
        ("node", 1.9, {}, False),
        ("zone", 1.9, {"fails_by_guess": True}, False),
        ("zone", 1.9, {"recommendations": (SimpleNamespace(goal="thresholds", set={}),)}, False),
    ],
)
def test_headroom_is_sought_for_a_swarm_that_is_too_small_without_a_zone(
    kind: str, low: float, summary: dict[str, Any], *, is_sought: bool
) -> None:
    """The loss of the zone doubles the utilization, from 45% to 90%."""
    series = mock.Mock()
    series.case.description.kind = kind
    series.prediction.screening.configure_mock(utilization=0.9, doubts=["utilization"])
    series.screener.peaks.peak_before = 0.45
    limit = mock.Mock(is_exceeded=False, is_outdated=False, summary=mock.Mock(load_status="ok"))
    limit.found.configure_mock(sustained=2.2, factor=mock.Mock(low=low))
    limit.suspects = [mock.Mock(cause_code="cpu", owner_name="node")]
    answer = start_answer()
    answer.matrix = mock.Mock(series=[series], list_rows=lambda: [(0, mock.Mock())])
    limit.found.peaks = [answer.base]
    answer.limits = [limit]
    answer.update(**summary)

    with mock.patch.multiple(
        possible_problems,
        list_row_problems=lambda _: [],
        iter_headroom_recommendations=lambda *_: [make_fix("runs")],
    ):
        run_steps(answer, *ROW_CURES, *HEADROOM)

    assert [each.source for each in answer.summary.problems] == ["capacity"] * is_sought


def test_rows_get_no_search_while_users_suffer_with_all_nodes_up() -> None:
    answer = start_answer()
    worst = mock.Mock(**{"no_fault.for_users.status": "fail"})
    answer.matrix = mock.Mock(list_rows=lambda: [(0, worst)])

    with mock.patch.object(possible_problems, "list_row_problems") as list_problems:
        run_steps(answer, *ROW_CURES, *HEADROOM)

    assert not list_problems.called


def test_first_step_does_not_count_as_one_of_the_recommendations() -> None:
    fixes = [make_fix("seed", is_first_step=True), make_fix("runs"), make_fix("duration")]

    assert seek(start_answer(), lambda _: fixes, "fault").cures == (0, 1)


def test_minor_first_row_gets_a_reason_if_a_later_row_gets_a_recommendation() -> None:
    first = FailureImpact.model_validate(make_matrix_row("worker-1", 1, 30))
    later = Problem(source="failure_matrix", harm=HarmLevel.BRIEF_OUTAGE, failure_matrix_index=1)

    summary = explain_first_row(Summary(failure_matrix=(first,), problems=(later,)))

    reasons = {x.failure_matrix_index: x.reason and x.reason.code for x in summary.problems}
    assert reasons == {0: "no_change.minor", 1: None}


def test_advice_follows_its_row_when_a_later_run_moves_that() -> None:
    problem = Problem(source="failure_matrix", harm=HarmLevel.BRIEF_OUTAGE)
    advice = Advice(problem, [make_fix("seed")], series="crash")

    summary = add_advice(Summary(), [advice], {"zone": 0, "crash": 1})

    places = summary.problems[0], summary.recommendations[0]
    assert [each.failure_matrix_index for each in places] == [1, 1]
