"""Lists the problems that a failure or more load would cause, and recommends changes.

The cure for the worst row is the only urgent one. The second cause, the worst update, and harm to
jobs and sessions follow as details, if their searches are cheap or their rows are far worse.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator, Sequence
from functools import partial
from itertools import chain, islice

from netsim.analysis.answer.recommendations import Search, seek_recommendations
from netsim.analysis.answer.state import Answer
from netsim.analysis.answer.step import Step
from netsim.analysis.experiment.needs import Need
from netsim.analysis.failures.series import CaseSeries
from netsim.analysis.recommend.catalog import explain_lack_of_change
from netsim.analysis.recommend.change import ScenarioChange
from netsim.analysis.recommend.load import CapacityLimit, iter_headroom_recommendations
from netsim.analysis.recommend.matrix_rows import (
    RowProblem,
    estimate_search_work_s,
    explain_unchanged_row,
    iter_row_recommendations,
    list_row_problems,
    propose_row_changes,
)
from netsim.analysis.recommend.search import Attempt
from netsim.core.criteria import BUSY_UTILIZATION, MIN_FAR_WORSE_RATIO
from netsim.core.harm_levels import HarmLevel
from netsim.core.messages import Message
from netsim.results.schema.summary import Problem, Recommendation

#: The causes of outages that get a search, apart from the worst update: at first, and in the end.
MAX_OUTAGES, MAX_OUTAGES_IN_THE_END = 2, 6


def _list_rows(answer: Answer) -> list[RowProblem]:
    if answer.matrix is None or not answer.matrix.series:
        return []
    # While users suffer with all nodes up, that comes first, and solving it changes every row.
    _, worst = answer.matrix.list_rows()[0]
    return [] if worst.no_fault.for_users.status == "fail" else list_row_problems(answer.matrix)


def _is_wanted(row: RowProblem, tried: Sequence[RowProblem], max_outages: int) -> bool:
    """Return whether a row has a new cause, and is among those that matter most."""
    if any(row.key == other.key for other in tried):
        return False
    outages = [other for other in tried if other.is_outage]
    # The worst update comes in addition, because updates happen far more often than crashes.
    has_update = any(other.is_update for other in outages)
    is_first_update = row.is_update and not has_update
    has_room = len(outages) - has_update < max_outages or is_first_update
    return not row.is_outage or (has_room and not row.is_minor(is_first_update=is_first_update))


def _list_tried(answer: Answer) -> list[RowProblem]:
    """Return the problems that have had a search. One without a proposal does not count."""
    return [row for row, runs in answer.searched_rows.items() if runs]


def _iter_unsearched(answer: Answer, max_outages: int) -> Iterator[RowProblem]:
    searched = {row.key for row in answer.searched_rows}
    tried = _list_tried(answer)
    for row in _list_rows(answer):
        if row.key not in searched and _is_wanted(row, tried, max_outages):
            yield row


def _find_first(answer: Answer) -> RowProblem | None:
    """Return the worst problem that a change may help, unless it has had its search."""
    tried = {row.key for row in _list_tried(answer)}
    searched = {row.key for row in answer.searched_rows}
    for row in _list_rows(answer):
        if row.key in tried:
            return None
        if row.key not in searched and _is_wanted(row, (), 1):
            return row
    return None


def _find_further(answer: Answer) -> RowProblem | None:
    """Return the next problem whose search is cheap, or whose row is far worse than those cured."""
    tried = _list_tried(answer)
    advised = (row for row in tried if row.key in answer.advice)
    cured = (row.failed for row in advised if answer.advice[row.key].recommendations)
    max_cured = max(cured, default=-1.0)
    spent_s = sum(estimate_search_work_s(answer.runner, row) for row in tried[1:])
    for row in _iter_unsearched(answer, MAX_OUTAGES):
        work_s = spent_s + estimate_search_work_s(answer.runner, row)
        is_major = row.failed > MIN_FAR_WORSE_RATIO * max_cured
        if is_major or work_s <= answer.runner.allowances.cheap_step_s:
            return row
    return None


def _find_last(answer: Answer) -> RowProblem | None:
    """Return any further problem, or one whose row has had more runs since its search."""
    searched = answer.searched_rows.items()
    outdated = (row for row, runs in searched if 0 < runs < _count_runs(row))
    return next(chain(outdated, _iter_unsearched(answer, MAX_OUTAGES_IN_THE_END)), None)


def _count_runs(row: RowProblem) -> int:
    return 1 + len(row.series.runs)


def _seek_cure(answer: Answer, row: RowProblem, later_need: Need | None) -> None:
    runner = answer.runner
    # An external outage hides none of the swarm's own.
    is_explained = any(x.key != row.key and not x.is_external for x in answer.searched_rows)
    runs = _count_runs(row)
    answer.searched_rows[row] = runs
    tried = list[ScenarioChange]()

    def iter_recommendations(attempt: Attempt) -> Iterator[Recommendation]:
        def note_try(change: ScenarioChange) -> None:
            tried.append(change)
            attempt.on_try(change)

        return iter_row_recommendations(runner, row, attempt._replace(on_try=note_try))

    search = Search(
        row.describe(),
        iter_recommendations,
        (lambda _: None) if is_explained else partial(explain_unchanged_row, row),
        partial(propose_row_changes, runner, row),
        series=row.series,
        key=row.key,
    )
    seek_recommendations(answer, [search], later_need)
    answer.searched_rows[row] = runs if tried else 0


def _define_cure_step(
    need: Need, find: Callable[[Answer], RowProblem | None], later_need: Need | None = None
) -> Step:
    def run(answer: Answer) -> None:
        row = find(answer)
        assert row is not None
        _seek_cure(answer, row, later_need)

    return Step(
        name="failure_fix",
        need=need,
        is_needed=lambda answer: find(answer) is not None,
        run=run,
        repeats=True,
        requires=("load",),
    )


def list_first_searched_row(answer: Answer) -> list[CaseSeries]:
    """Return the row for which changes are tried first, if there is one."""
    rows = (row for row in _list_rows(answer) if not row.is_external and _is_wanted(row, (), 1))
    return [row.series for row in islice(rows, 1)]


def _list_urgent_limits(answer: Answer) -> list[CapacityLimit]:
    """Return the max loads that are too close to the load, unless a row's cure matters more."""
    limits = [each for each in _list_limits(answer) if _is_tight(answer, each)]
    has_row_cure = any(each.goal == "failure_matrix" for each in answer.summary.recommendations)
    is_urgent = any(each.found.sustained * BUSY_UTILIZATION < 1 for each in limits)
    return limits if is_urgent or not has_row_cure else []


def _iter_searches(answer: Answer, limits: Sequence[CapacityLimit]) -> Iterator[Search]:
    """Yield a search for more headroom at each max load."""
    summary = answer.summary

    def explain(tried: Sequence[Message]) -> Message | None:
        is_answered = summary.recommendations or summary.open_problems or summary.skipped_steps
        if is_answered or not tried or answer.original.status == "pass":
            return None
        return explain_lack_of_change(answer.base.scenario, (), tried)

    for limit in limits:
        suspect = limit.suspects[0]
        yield Search(
            Problem(
                source="capacity",
                harm=HarmLevel.LOST_RESERVE,
                cause=suspect.cause_code,
                subjects=(suspect.owner_name,),
            ),
            partial(iter_headroom_recommendations, answer.runner, answer.verdict, limit),
            explain,
            key=_identify(limit),
        )


def _identify(limit: CapacityLimit) -> Hashable:
    return "headroom", limit.found.peaks[0].waived


def _list_limits(answer: Answer) -> list[CapacityLimit]:
    """Return the max loads that may rise, except those that have had a search."""
    limits = []
    for limit in [] if answer.summary.fails_by_guess else answer.limits:
        is_raised = limit is answer.limits[0] and limit.is_exceeded
        is_searched = _identify(limit) in answer.advice
        if limit.suspects and not (is_raised or is_searched or limit.is_outdated):
            limits.append(limit)
    return limits


def _is_tight(answer: Answer, limit: CapacityLimit) -> bool:
    return limit.summary.load_status != "ok" or _lacks_room_for_lost_zone(answer, limit)


def _lacks_room_for_lost_zone(answer: Answer, limit: CapacityLimit) -> bool:
    """Return whether a swarm that is spread over racks or zones is too small without one."""
    if answer.matrix is None or limit is not answer.limits[-1]:
        return False
    if any(
        recommendation.goal != "failure_matrix" for recommendation in answer.summary.recommendations
    ):
        return False
    growth = []
    for series in answer.matrix.series:
        screening = series.prediction.screening
        if series.case.description.kind == "zone" and "utilization" in screening.doubts:
            growth.append(screening.utilization / series.screener.peaks.peak_before)
    return (limit.found.factor.low or 0) < max(growth, default=0)


def _define_headroom_step(need: Need, select: Callable[[Answer], list[CapacityLimit]]) -> Step:
    return Step(
        name="headroom",
        need=need,
        is_needed=lambda answer: bool(select(answer)),
        run=lambda answer: seek_recommendations(answer, _iter_searches(answer, select(answer))),
        requires=("load",),
    )


FIRST_ROW_CURE = _define_cure_step(Need.ADVICE, _find_first, later_need=Need.DETAIL)
FURTHER_ROW_CURES = _define_cure_step(Need.DETAIL, _find_further)
ALL_ROW_CURES = _define_cure_step(Need.PRECISION, _find_last)
HEADROOM = _define_headroom_step(Need.DETAIL, _list_urgent_limits)
ALL_HEADROOM = _define_headroom_step(Need.PRECISION, _list_limits)
