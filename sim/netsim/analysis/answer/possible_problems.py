"""Step 6: lists the problems that a failure or more load would cause, and recommends changes."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from functools import partial
from itertools import islice

from netsim.analysis.answer.max_load import MAX_LOAD, estimate_trial_work_s
from netsim.analysis.answer.recommendations import Search, seek_recommendations
from netsim.analysis.answer.state import Answer
from netsim.analysis.answer.step import Step
from netsim.analysis.experiment.budget import Share
from netsim.analysis.failures.series import CaseSeries
from netsim.analysis.recommend.catalog import explain_lack_of_change
from netsim.analysis.recommend.load import CapacityLimit, iter_headroom_recommendations
from netsim.analysis.recommend.matrix_rows import (
    RowProblem,
    estimate_search_work_s,
    explain_unchanged_row,
    explain_unsearched_row,
    iter_row_recommendations,
    list_row_problems,
)
from netsim.core.criteria import BUSY_UTILIZATION, MIN_FAR_WORSE_RATIO
from netsim.core.harm_levels import HarmLevel
from netsim.core.messages import Message
from netsim.results.schema.summary import Problem

#: Before the rows are known, a search is expected to cost as much as this many trials.
USUAL_TRIALS = 4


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


def _iter_rows(answer: Answer) -> Iterator[Search]:
    """Yield a search for each cause.

    After one recommendation, further searches share a small budget, unless a row is far worse.
    """
    runner = answer.runner
    effort = answer.effort
    tried = list[RowProblem]()
    max_improved = None
    is_explained = False
    further_s = math.inf if effort.is_thorough else effort.cheap_step_s
    for row in _list_rows(answer):
        if not _is_wanted(row, tried, effort.max_rows_with_recommendations):
            continue
        is_major = max_improved is None or row.failed > MIN_FAR_WORSE_RATIO * max_improved
        runs = runner.runs
        started_s = runner.work_s
        yield Search(
            row.describe(),
            partial(iter_row_recommendations, runner, row),
            (lambda _: None) if is_explained else partial(explain_unchanged_row, row),
            estimate_search_work_s(runner, row),
            max_work_s=math.inf if is_major else further_s,
        )
        if not is_major:
            further_s -= runner.work_s - started_s
        is_explained |= not row.is_external  # An external outage hides none of the swarm's own.
        # Otherwise it had no proposal to try.
        if runner.runs > runs or "failure_fix" in answer.summary.skipped_steps:
            tried.append(row)
        if answer.summary.problems[-1].cures:
            max_improved = max(max_improved or 0.0, row.failed)


def list_first_searched_row(answer: Answer) -> list[CaseSeries]:
    """Return the row for which changes are tried first, if there is one."""
    rows = (row for row in _list_rows(answer) if not row.is_external and _is_wanted(row, (), 1))
    return [row.series for row in islice(rows, 1)]


def _explain_first_row(answer: Answer) -> None:
    """Say why the search has passed over the worst row, if it went on to a later one."""
    problems = answer.summary.problems
    searched = [each for each in problems if each.source == "failure_matrix"]
    if not searched or any(x.is_present or x.failure_matrix_index == 0 for x in searched):
        return
    assert answer.matrix is not None
    row, _ = answer.matrix.list_rows()[0]
    if row.lost_data:  # The report says how to keep the data.
        return
    problem = Problem(
        source="failure_matrix",
        harm=row.harm,
        cause=row.cause.code if row.cause else "",
        subjects=(row.cause.where if row.cause else row.target,),
        failure_matrix_index=0,
        reason=explain_unsearched_row(row),
    )
    answer.update(problems=(*problems, problem))


def _iter_limits(answer: Answer) -> Iterator[Search]:
    """Yield a search for each max load that is too close to the load."""
    summary = answer.summary
    limits = [] if summary.fails_by_guess else _list_tight_limits(answer)
    has_row_recommendation = any(
        recommendation.goal == "failure_matrix" for recommendation in summary.recommendations
    )
    is_urgent = any(each.found.sustained * BUSY_UTILIZATION < 1 for each in limits)
    if has_row_recommendation and not (is_urgent or answer.effort.is_thorough):
        return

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
            # A change needs another search for the max load.
            min(answer.max_load_work_s, MAX_LOAD.estimate_work_s(answer)),
        )


def _list_tight_limits(answer: Answer) -> list[CapacityLimit]:
    """Return the max loads that should rise, except one that a recommendation has raised."""
    limits = []
    for limit in answer.limits:
        is_raised = limit is answer.limits[0] and limit.is_exceeded
        if is_raised or limit.is_outdated or not limit.suspects:
            continue
        is_tight = limit.summary.load_status != "ok" or _lacks_room_for_lost_zone(answer, limit)
        if is_tight or answer.effort.is_thorough:
            limits.append(limit)
    return limits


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


def seek_row_recommendations(answer: Answer) -> None:
    """Add the problems of the rows so far to an answer, with their recommendations."""
    seek_recommendations(answer, _iter_rows(answer))


def _run(answer: Answer) -> None:
    seek_row_recommendations(answer)
    _explain_first_row(answer)
    seek_recommendations(answer, _iter_limits(answer))


POSSIBLE_PROBLEMS = Step(
    name="failure_fix",
    share=Share.RECOMMENDATIONS,
    is_needed=lambda answer: answer.matrix is not None or bool(answer.limits),
    estimate_work_s=lambda answer: USUAL_TRIALS * estimate_trial_work_s(answer),
    run=_run,
    always_starts=True,
    requires=("load",),
)
