"""Step 3, continued: finds a change for each harmful fault or operation of the scenario itself."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

from netsim.analysis.answer.state import Answer, add_causes
from netsim.analysis.answer.step import Step
from netsim.analysis.cures.catalog import explain_lack_of_remedy
from netsim.analysis.cures.change import ScenarioChange
from netsim.analysis.cures.harm import (
    find_harmful_faults_and_operations,
    find_remedy,
    is_overload,
)
from netsim.analysis.cures.retry_storm import find_retry_storm, may_have_retry_storm
from netsim.analysis.cures.worth import is_about_requests, is_worth_recommending
from netsim.core.cause import Cause
from netsim.results.schema.summary import OpenProblem, Recommendation


def _is_needed(answer: Answer) -> bool:
    original = answer.original
    return bool(find_harmful_faults_and_operations(original)) or may_have_retry_storm(original)


def _estimate_work_s(answer: Answer) -> float:
    return answer.run_size.work_s


def _run(answer: Answer) -> None:
    cures = [fix for fix in answer.list_fixes() if fix.goal != "final_state"]
    has_storm = _fix_retry_storm(answer)
    for cause, event_index in find_harmful_faults_and_operations(answer.original).items():
        if has_storm and is_overload(cause):
            continue
        answer.summary = add_causes(answer.summary, [cause])
        if not _is_cured(cures, cause, event_index):
            _fix_event(answer, cause, event_index)


def _fix_retry_storm(answer: Answer) -> bool:
    """Add the cause and the fix of a retry storm, and return whether there is one."""
    if not may_have_retry_storm(answer.original):
        return False
    if not answer.runner.can_afford(answer.run_size.work_s):
        answer.skip("event_fixes")
        return False
    storm = find_retry_storm(answer.runner, answer.original, answer.summary.workload)
    if storm is None:
        return False
    cause, fix = storm
    answer.summary = add_causes(answer.summary, [cause])
    if is_worth_recommending(fix.before, fix.after):
        answer.recommend(fix)
    return True


def _is_cured(cures: Sequence[Recommendation], cause: Cause, event_index: int) -> bool:
    """Return whether the cure of the verdict covers an event. It ignores jobs and sessions."""
    if not is_about_requests(cause):
        return False
    return any(cure.failover_index in (event_index, None) for cure in cures)


def _fix_event(answer: Answer, cause: Cause, event_index: int) -> None:
    runner = answer.runner
    if not runner.can_afford(answer.run_size.work_s):
        answer.skip("event_fixes")
        return
    stop = runner.share_budget()
    workload = answer.summary.workload
    search = partial(find_remedy, runner, answer.original, cause, event_index, stop, workload)
    tried = list[ScenarioChange]()
    fix = search(on_try=tried.append) or search(may_edit_load=True)
    if fix:
        answer.recommend(fix)
    elif stop():
        answer.skip("event_fixes")
    else:
        titles = [change.title for change in tried]
        reason = explain_lack_of_remedy(answer.base.scenario, [(cause.code, cause.where)], titles)
        if all(reason != known.reason for known in answer.summary.open_problems):
            answer.add_open_problem(OpenProblem(reason=reason, failover_index=event_index))


EVENT_FIXES = Step(
    name="event_fixes",
    is_needed=_is_needed,
    estimate_work_s=_estimate_work_s,
    run=_run,
    always_starts=True,
)
