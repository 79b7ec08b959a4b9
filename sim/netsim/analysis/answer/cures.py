"""The one loop that seeks a cure for each problem, the worst first."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Sequence
from typing import NamedTuple

from netsim.analysis.answer.state import Answer
from netsim.analysis.cures.change import ScenarioChange
from netsim.analysis.cures.load_generator import edits_load_generator
from netsim.analysis.cures.search import Attempt
from netsim.core.messages import Message, message
from netsim.results.schema.summary import Problem, Recommendation, StepName

_STEP_BY_SOURCE: dict[str, StepName] = {
    "thresholds": "cure",
    "fault": "event_fixes",
    "final_state": "event_fixes",
    "failure_matrix": "failure_fix",
    "capacity": "headroom",
}


class Search(NamedTuple):
    """A problem, and how to seek its cure.

    Attributes:
        problem: The problem, without a cure.
        iter_fixes: Yields alternative changes that help.
        explain: Returns why there is none, given the titles of those that were tried.
        work_s: The work of a search in which the first change helps.
        max_work_s: The most work for it, whatever budget is left.
        is_required: Whether one change is simulated even if it does not fit.
        untested: What to do about the problem, if that is known without a run.
    """

    problem: Problem
    iter_fixes: Callable[[Attempt], Iterable[Recommendation]]
    explain: Callable[[Sequence[Message]], Message | None]
    work_s: float
    max_work_s: float = math.inf
    is_required: bool = False
    untested: Message | None = None


def seek_cures(answer: Answer, searches: Iterable[Search]) -> None:
    """Add each problem to the answer, with its cures or with the reason why it has none.

    `searches` is read lazily, so it can leave out a problem that an earlier cure has covered.
    """
    for search in searches:
        problem = _seek(answer, search)
        answer.update(problems=(*answer.summary.problems, problem))


def _seek(answer: Answer, search: Search) -> Problem:
    runner = answer.runner
    problem = search.problem
    fits = runner.can_afford(search.work_s) and search.work_s <= search.max_work_s
    if not (fits or search.is_required):
        return _give_up(answer, search)
    # Only the cure of the verdict may leave nothing for the later problems.
    budget_s = runner.left_s if problem.source == "thresholds" else runner.share_s
    limit_s = runner.work_s + min(max(budget_s, search.work_s / 2), search.max_work_s)
    tried = list[ScenarioChange]()
    attempt = Attempt(lambda: runner.work_s >= limit_s, tried.append)
    fixes = _take_fixes(answer, search, attempt)
    if not fixes and attempt.stop():
        return _give_up(answer, search)
    if not fixes and problem.source in ("thresholds", "fault"):
        with_clients = attempt._replace(may_edit_load=True, on_try=lambda change: None)
        fixes = _take_fixes(answer, search, with_clients)
    if not fixes:
        reason = search.untested or search.explain([each.title for each in tried])
        return problem.model_copy(update={"reason": reason})
    if edits_load_generator(answer.base.system, fixes[0].set):  # It is no part of the swarm.
        reason = message("no_change.clients", change=fixes[0].title)
        return problem.model_copy(update={"reason": reason, "client_change": fixes[0]})
    cures = dict.fromkeys(answer.recommend(fix) for fix in fixes)
    return problem.model_copy(update={"cures": tuple(cures)})


def _take_fixes(answer: Answer, search: Search, attempt: Attempt) -> list[Recommendation]:
    """Return one cure for an event. A problem of the load can get alternatives."""
    is_of_load = search.problem.source in ("thresholds", "capacity") and not attempt.may_edit_load
    wanted = answer.effort.max_recommendations if is_of_load else 1
    fixes = []
    for fix in search.iter_fixes(attempt):
        fixes.append(fix)
        if sum(not each.is_first_step for each in fixes) == wanted:
            break
    return fixes


def _give_up(answer: Answer, search: Search) -> Problem:
    answer.skip(_STEP_BY_SOURCE[search.problem.source])
    return search.problem.model_copy(update={"reason": search.untested})
