"""Step 6, continued: finds a change that raises a max load which is too close to the load."""

from __future__ import annotations

from itertools import islice

from netsim.analysis.answer.max_load import MAX_LOAD
from netsim.analysis.answer.state import Answer
from netsim.analysis.answer.step import Step
from netsim.analysis.cures.catalog import explain_lack_of_remedy
from netsim.analysis.cures.change import ScenarioChange
from netsim.analysis.cures.recommendations import CapacityLimit, iter_headroom_fixes
from netsim.core.criteria import BUSY_UTILIZATION
from netsim.results.schema.summary import OpenProblem


def _is_needed(answer: Answer) -> bool:
    if answer.summary.fails_by_guess:
        return False
    effort = answer.effort
    has_failure_fix = any(fix.goal == "failure_matrix" for fix in answer.summary.recommendations)
    limits = _list_tight_limits(answer)
    if has_failure_fix and not effort.is_thorough:  # A second change needs more urgency.
        return any(each.found.sustained * BUSY_UTILIZATION < 1 for each in limits)
    return bool(limits)


def _estimate_work_s(answer: Answer) -> float:
    """Return the work of another search for the max load, which a change needs."""
    return min(answer.max_load_work_s, MAX_LOAD.estimate_work_s(answer))


def _run(answer: Answer) -> None:
    runner = answer.runner
    tried = list[ScenarioChange]()
    for limit in _list_tight_limits(answer):
        fixes = iter_headroom_fixes(runner, answer.verdict, limit, tried.append)
        found = list(islice(fixes, answer.effort.max_recommendations))
        for fix in found:
            answer.recommend(fix)
        if not found and runner.is_over_budget():
            answer.skip("headroom")
    summary = answer.summary
    has_advice = summary.recommendations or summary.open_problems or summary.skipped_steps
    if tried and not has_advice and answer.original.status != "pass":
        reason = explain_lack_of_remedy(answer.base.scenario, (), [each.title for each in tried])
        answer.add_open_problem(OpenProblem(reason=reason))


def _list_tight_limits(answer: Answer) -> list[CapacityLimit]:
    """Return the max loads that should rise, except one that the cure has already raised."""
    limits = []
    for limit in answer.limits:
        is_cured = limit is answer.limits[0] and limit.is_exceeded
        if is_cured or limit.is_outdated or not limit.suspects:
            continue
        is_tight = limit.summary.load_status != "ok" or _lacks_room_for_lost_zone(answer, limit)
        if is_tight or answer.effort.is_thorough:
            limits.append(limit)
    return limits


def _lacks_room_for_lost_zone(answer: Answer, limit: CapacityLimit) -> bool:
    """Return whether a swarm that is spread over racks or zones is too small without one."""
    if answer.matrix is None or limit is not answer.limits[-1]:
        return False
    if any(fix.goal != "failure_matrix" for fix in answer.summary.recommendations):
        return False
    growth = []
    for series in answer.matrix.series:
        screening = series.prediction.screening
        if series.case.description.kind == "zone" and "utilization" in screening.doubts:
            growth.append(screening.utilization / series.screener.peaks.peak_before)
    return (limit.found.factor.low or 0) < max(growth, default=0)


HEADROOM = Step(
    name="headroom",
    is_needed=_is_needed,
    estimate_work_s=_estimate_work_s,
    run=_run,
    rests_on=("cpu", "load"),
)
