"""Lists the problems that the scenario's own runs show, and recommends changes."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial

from netsim.analysis.answer.recommendations import Search, seek_recommendations
from netsim.analysis.answer.state import Answer, add_causes
from netsim.analysis.answer.step import Step
from netsim.analysis.capacity.root_cause import find_cause_of_failure
from netsim.analysis.experiment.needs import Need
from netsim.analysis.recommend.catalog import explain_lack_of_change
from netsim.analysis.recommend.final_state import judge_final_state, try_forced_update
from netsim.analysis.recommend.harm import (
    EventImpact,
    find_harmful_faults_and_operations,
    is_overload,
    iter_event_recommendations,
)
from netsim.analysis.recommend.load import CapacityLimit, iter_verdict_recommendations
from netsim.analysis.recommend.retry_storm import find_retry_storm, may_have_retry_storm
from netsim.analysis.recommend.violations import (
    Misses,
    list_causes_to_fix,
    list_exhausted,
    list_failed_findings,
)
from netsim.analysis.recommend.worth import is_about_requests, is_worth_recommending
from netsim.core.cause import Cause, has_trait
from netsim.core.harm_levels import HarmLevel
from netsim.core.messages import Message, message
from netsim.results.impact.outcome import is_missed
from netsim.results.schema.summary import Problem, RecommendationGoal

#: A placement is in doubt if its busiest node has this fraction of its work at the max load.
MIN_FRACTION_OF_MAX_LOAD = 0.8


def _describe(source: RecommendationGoal, causes: Sequence[Cause]) -> Problem:
    problem = Problem(source=source, harm=HarmLevel.LASTING_OUTAGE, is_present=True)
    if not causes:
        return problem
    return problem.model_copy(update={"cause": causes[0].code, "subjects": (causes[0].where,)})


def _is_final_state_in_doubt(answer: Answer) -> bool:
    """Return whether the scenario's own events leave a placement that may be too uneven."""
    placement = answer.summary.final_placement
    factor = answer.summary.capacity.factor.value if answer.summary.capacity else None
    if placement is None or factor is None or factor < 1:  # The first one would be no better.
        return False
    at_max_load = factor * placement.utilization_before
    return placement.utilization_after > MIN_FRACTION_OF_MAX_LOAD * at_max_load


def _iter_final_state(answer: Answer) -> Iterator[Search]:
    state = judge_final_state(answer.runner, answer.original)
    missed = tuple(filter(is_missed, state.checks))
    if state.runs and missed:
        answer.update(missed_in_final_state=missed)
        recommendation = try_forced_update(
            answer.runner, answer.original, state, answer.summary.workload
        )
        yield Search(
            _describe("final_state", ()),
            lambda _: [recommendation] if recommendation else [],
            lambda _: None,
        )


def _find_exceeded_limit(answer: Answer) -> CapacityLimit | None:
    return next((limit for limit in answer.limits[:1] if limit.is_exceeded), None)


def _misses_thresholds(answer: Answer) -> bool:
    """Return whether the current load fails, for a reason that is no guess."""
    causes = answer.summary.causes
    has_other_cause = bool(causes) and not has_trait(causes[0].code, "queue")
    # Otherwise, a recommendation would be about capacity, although no CPU time is known.
    is_known = "cpu" not in answer.summary.unknowns or has_other_cause
    # The finding that fails the verdict of such a stack has its own fix.
    cannot_serve = any(check.kind == "stack" for check in answer.original.checks)
    if cannot_serve or answer.summary.fails_by_guess:
        return False
    checks = (check for evidence in answer.verdict for check in evidence.checks)
    is_failing = _find_exceeded_limit(answer) is not None or any(map(is_missed, checks))
    return is_failing and (is_known or bool(list_exhausted(answer.original)))


def _iter_verdict(answer: Answer) -> Iterator[Search]:
    if not _misses_thresholds(answer):
        return
    original = answer.original
    limit = _find_exceeded_limit(answer)
    if limit is None:
        _name_limit(answer)
    summary = answer.summary
    of_requests = [(cause.code.value, cause.where) for cause in summary.causes]
    causes = [*list_causes_to_fix(original)[:1], *of_requests[:1]]
    yield Search(
        _describe("thresholds", summary.causes),
        partial(
            iter_verdict_recommendations, answer.runner, answer.verdict, summary.workload, limit
        ),
        partial(explain_lack_of_change, answer.base.scenario, causes),
        limit.propose_changes if limit else Misses([original]).propose_changes,
        untested=_quote_fix_of_finding(answer),
    )


def _name_limit(answer: Answer) -> None:
    """Find the limit if no failed request and no max load has shown it, as for a slow transfer."""
    original = answer.original
    is_slow = any(check.is_at("workload") for check in original.missed)
    # A suspect is tested at the scenario's own length, which was too costly if it was shortened.
    if answer.summary.causes or not is_slow or original.experiment.period:
        return
    if cause := find_cause_of_failure(answer.runner, original):
        answer.summary = add_causes(answer.summary, [cause.to_cause()])


def _quote_fix_of_finding(answer: Answer) -> Message | None:
    """Return the fix of the first finding that fails the verdict, if any does."""
    for finding in list_failed_findings(answer.original):
        if finding.remedy:
            return message("no_change.finding", finding=finding.code, fix=finding.remedy)
    return None


def _iter_events(answer: Answer) -> Iterator[Search]:
    runner = answer.runner
    original = answer.original
    workload = answer.summary.workload
    on_clients = (each.client_change for each in answer.summary.problems if each.client_change)
    recommendations = [*answer.summary.recommendations, *on_clients]
    solved = [each.failover_index for each in recommendations if each.goal != "final_state"]
    storm = None
    if may_have_retry_storm(original):
        storm = find_retry_storm(runner, original, workload)
    if storm:
        cause, recommendation = storm
        answer.summary = add_causes(answer.summary, [cause])
        helpful = (
            [recommendation]
            if is_worth_recommending(recommendation.before, recommendation.after)
            else []
        )
        yield Search(_describe("fault", [cause]), lambda _: helpful, lambda _: None)
    for cause, index in find_harmful_faults_and_operations(original).items():
        if storm and is_overload(cause):
            continue
        answer.summary = add_causes(answer.summary, [cause])
        # The recommendation for the verdict ignores jobs and sessions.
        if is_about_requests(cause) and (index in solved or None in solved):
            continue
        assert original.metrics is not None
        is_brief = original.metrics.failovers[index].outcome == "recovered"
        harm = HarmLevel.BRIEF_OUTAGE if is_brief else HarmLevel.LASTING_OUTAGE
        yield Search(
            _describe("fault", [cause]).model_copy(update={"failover_index": index, "harm": harm}),
            partial(iter_event_recommendations, runner, original, cause, index, workload=workload),
            partial(explain_lack_of_change, answer.base.scenario, [(cause.code, cause.where)]),
            EventImpact(runner, original, index, cause).propose_changes,
        )


def _run(answer: Answer) -> None:
    seek_recommendations(answer, _iter_verdict(answer))
    seek_recommendations(answer, _iter_events(answer))


def _is_needed(answer: Answer) -> bool:
    original = answer.original
    has_event = find_harmful_faults_and_operations(original) or may_have_retry_storm(original)
    return bool(has_event) or _misses_thresholds(answer)


FINAL_STATE = Step(
    name="event_fixes",
    need=Need.ADVICE,
    is_needed=_is_final_state_in_doubt,
    run=lambda answer: seek_recommendations(answer, _iter_final_state(answer)),
)
PRESENT_PROBLEMS = Step(
    name="cure",
    need=Need.ADVICE,
    is_needed=_is_needed,
    run=_run,
)
