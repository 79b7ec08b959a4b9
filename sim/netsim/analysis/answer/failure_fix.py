"""Step 6: finds a change for the worst row of the failure matrix that one can help.

The rows are tried from the worst on, each for another cause, until one gets a recommendation.
After that, only cheap searches follow, unless a row fails many times as many requests.
"""

from __future__ import annotations

from collections.abc import Sequence

from netsim.analysis.answer.max_load import estimate_trial_work_s
from netsim.analysis.answer.state import Answer
from netsim.analysis.answer.step import Step
from netsim.analysis.cures.change import ScenarioChange
from netsim.analysis.cures.matrix_fixes import (
    RowProblem,
    estimate_fix_work_s,
    explain_lack_of_fix,
    fix_row,
    list_row_problems,
)
from netsim.analysis.experiment.runner import Runner
from netsim.core.criteria import MIN_FAR_WORSE_RATIO
from netsim.results.schema.summary import OpenProblem

#: Before the rows are known, a search is expected to cost as much as this many trials.
USUAL_TRIALS = 4


def _is_needed(answer: Answer) -> bool:
    if answer.matrix is None or not answer.matrix.series:
        return False
    # While users suffer with all nodes up, that comes first, and its cure changes every row.
    _, worst = answer.matrix.list_rows()[0]
    return worst.calm.for_users.status != "fail"


def _estimate_work_s(answer: Answer) -> float:
    return USUAL_TRIALS * estimate_trial_work_s(answer)


def _run(answer: Answer) -> None:
    search = _RowSearch(answer)
    problems = list_row_problems(answer.screen_matrix())
    for problem in problems:
        if search.is_worth_trying(problem):
            search.try_fix(_choose_affordable(answer.runner, problem, problems))


def _choose_affordable(
    runner: Runner, problem: RowProblem, problems: Sequence[RowProblem]
) -> RowProblem:
    """Return a problem, or the same one in another row if only that fits the share of a search.

    The crash of a pinned task's node, for example, tests the same changes as the loss of its zone.
    """
    same = [other for other in problems if other.key == problem.key]
    for candidate in (problem, *same):
        if estimate_fix_work_s(runner, candidate) <= runner.share_s:
            return candidate
    return problem


class _RowSearch:
    """The searches for fixes so far, which decide whether another one follows."""

    def __init__(self, answer: Answer) -> None:
        self._answer = answer
        self._runner = answer.runner
        self._started_s = answer.runner.work_s
        self._tried: list[RowProblem] = []
        self._fixed: list[RowProblem] = []
        self._explained: list[RowProblem] = []

    def is_worth_trying(self, problem: RowProblem) -> bool:
        """Return whether a problem is new, and its search is still part of the plan."""
        effort = self._runner.effort
        if any(problem.key == other.key for other in self._tried):
            return False
        outages = [other for other in self._tried if other.is_outage]
        # The worst update comes in addition, because updates happen far more often than crashes.
        is_first_update = problem.is_update and not any(other.is_update for other in outages)
        if problem.is_outage and problem.is_minor(is_first_update=is_first_update):
            return False
        has_room = len(outages) < effort.max_rows_with_fixes
        if problem.is_outage and not (has_room or is_first_update):
            return False
        if effort.is_thorough or not self._fixed:
            return True
        fixed = max(other.failed for other in self._fixed)
        if has_room and problem.failed > MIN_FAR_WORSE_RATIO * fixed:
            return True
        spent_s = self._runner.work_s - self._started_s
        return spent_s + estimate_fix_work_s(self._runner, problem) <= effort.cheap_step_s

    def try_fix(self, problem: RowProblem) -> None:
        """Search for a fix, and add it to the answer, or else why there is none."""
        runner = self._runner
        work_s = estimate_fix_work_s(runner, problem)
        # The worst row is always simulated, and so is one change for it.
        if self._tried and not runner.can_afford(work_s):
            self._skip(problem)
            return
        runs_before = runner.runs
        limit_s = runner.work_s + max(runner.share_s, work_s / 2)

        def stop() -> bool:
            return runner.work_s >= limit_s

        tried = list[ScenarioChange]()
        fix = fix_row(runner, problem, stop, tried.append)
        if runner.runs > runs_before:  # Otherwise it had no remedy to try.
            self._tried.append(problem)
        if fix:
            self._fixed.append(problem)
            self._explained.append(problem)
            self._answer.recommend(fix)
        elif stop():
            self._skip(problem)
        elif self._is_worst(problem):
            self._explained.append(problem)
            reason = explain_lack_of_fix(problem, [change.title for change in tried])
            open_problem = OpenProblem(reason=reason, failure_matrix_index=problem.row_index)
            self._answer.add_open_problem(open_problem)

    def _skip(self, problem: RowProblem) -> None:
        if self._is_worst(problem):
            self._explained.append(problem)
            self._answer.skip("failure_fix")

    def _is_worst(self, problem: RowProblem) -> bool:
        """Return whether no worse problem has had its turn. An external one hides none of ours."""
        if problem.is_external:
            return not self._explained
        return all(other.is_external for other in self._explained)


FAILURE_FIX = Step(
    name="failure_fix",
    is_needed=_is_needed,
    estimate_work_s=_estimate_work_s,
    run=_run,
    always_starts=True,
    rests_on=("load",),
)
