"""The one loop that seeks a recommendation for each problem, the worst first.

`quick` gives a failed verdict one recommendation, and then treats the two worst causes, the worst
update, and harm to jobs and sessions. The searches after the first share a few seconds, unless a
row has 10x the failed requests. `full` gives a failed verdict up to four.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from typing import NamedTuple

from netsim.analysis.answer.state import Answer
from netsim.analysis.goals.spares import NPlus
from netsim.analysis.hardware.more_nodes import size_more_nodes
from netsim.analysis.recommend.change import ScenarioChange
from netsim.analysis.recommend.load_generator import edits_load_generator
from netsim.analysis.recommend.search import Attempt, OnVeto
from netsim.core.messages import Message, message
from netsim.results.schema.summary import Problem, Recommendation, StepName, UntriedChange

_STEP_BY_SOURCE: dict[str, StepName] = {
    "thresholds": "cure",
    "fault": "event_fixes",
    "final_state": "event_fixes",
    "failure_matrix": "failure_fix",
    "capacity": "headroom",
}


class Search(NamedTuple):
    """A problem, and how to seek a recommendation for it.

    Attributes:
        problem: The problem, without a recommendation.
        iter_recommendations: Yields alternative changes that help.
        explain: Returns why there is none, given the titles of those that were tried.
        work_s: The work of a search in which the first change helps.
        max_work_s: The most work for it, whatever budget is left.
        untested: What to do about the problem, if that is known without a run.
    """

    problem: Problem
    iter_recommendations: Callable[[Attempt], Iterable[Recommendation]]
    explain: Callable[[Sequence[Message]], Message | None]
    work_s: float
    max_work_s: float = math.inf
    untested: Message | None = None


def seek_recommendations(answer: Answer, searches: Iterable[Search]) -> None:
    """Add each problem to the answer, with its recommendations or the reason why it has none.

    `searches` is read lazily, so it can leave out a problem that an earlier change has solved.
    """
    for search in searches:
        vetoes: dict[Message, Message] = {}
        problem = _seek(answer, search, partial(_note_veto, vetoes))
        untried = (UntriedChange(title=title, reason=why) for title, why in vetoes.items())
        problem = problem.model_copy(update={"untried_changes": tuple(untried)})
        answer.update(problems=(*answer.summary.problems, problem))


def _note_veto(vetoes: dict[Message, Message], change: ScenarioChange, reason: Message) -> None:
    vetoes.setdefault(change.title, reason)


def _seek(answer: Answer, search: Search, on_veto: OnVeto) -> Problem:
    runner = answer.runner
    problem = search.problem
    # A later problem gets half of what is left, so that those after it have some too.
    is_first = problem.source == "thresholds" or not answer.summary.problems
    budget_s = runner.left_s if is_first else max(runner.left_s / 2, search.work_s)
    budget_s = min(budget_s, runner.left_s, search.max_work_s)
    last_start_s = runner.work_s + budget_s - search.work_s
    tried = list[ScenarioChange]()
    # The worst problem gets a trial even if the budget is used up.
    is_due = is_first and search.work_s <= answer.effort.experiment_s
    attempt = Attempt(
        lambda: runner.work_s > last_start_s and bool(tried or not is_due),
        tried.append,
        on_veto,
        size_nodes=partial(size_more_nodes, runner, NPlus()),
    )
    recommendations = (
        [] if search.work_s and attempt.stop() else _take_recommendations(answer, search, attempt)
    )
    if not recommendations and search.work_s and attempt.stop():
        answer.skip(_STEP_BY_SOURCE[problem.source])
        if not (tried or search.untested):
            return problem
    elif not recommendations and problem.source in ("thresholds", "fault"):
        with_clients = attempt._replace(may_edit_load=True, on_try=lambda change: None)
        recommendations = _take_recommendations(answer, search, with_clients)
    if not recommendations:
        reason = search.untested or search.explain([each.title for each in tried])
        return problem.model_copy(update={"reason": reason})
    if edits_load_generator(
        answer.base.system, recommendations[0].set
    ):  # It is no part of the swarm.
        reason = message("no_change.clients", change=recommendations[0].title)
        return problem.model_copy(update={"reason": reason, "client_change": recommendations[0]})
    indices = dict.fromkeys(answer.recommend(recommendation) for recommendation in recommendations)
    return problem.model_copy(update={"cures": tuple(indices)})


def _take_recommendations(answer: Answer, search: Search, attempt: Attempt) -> list[Recommendation]:
    """Return one recommendation for an event. A problem of the load can get alternatives."""
    is_of_load = search.problem.source in ("thresholds", "capacity") and not attempt.may_edit_load
    wanted = answer.effort.max_recommendations if is_of_load else 1
    recommendations = []
    for recommendation in search.iter_recommendations(attempt):
        recommendations.append(recommendation)
        if sum(not each.is_first_step for each in recommendations) == wanted:
            break
    return recommendations
