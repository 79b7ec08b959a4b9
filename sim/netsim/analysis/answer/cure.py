"""Step 3: finds a change with which a failed verdict passes at the current load."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

from netsim.analysis.answer.state import Answer, add_causes
from netsim.analysis.answer.step import Step
from netsim.analysis.capacity.root_cause import find_cause_of_failure
from netsim.analysis.cures.catalog import explain_lack_of_remedy
from netsim.analysis.cures.change import ScenarioChange
from netsim.analysis.cures.recommendations import CapacityLimit, iter_verdict_fixes
from netsim.analysis.cures.violations import (
    list_causes_to_fix,
    list_exhausted,
    list_failed_findings,
)
from netsim.core.cause import has_trait
from netsim.core.messages import Message, message
from netsim.results.impact.outcome import is_missed
from netsim.results.schema.summary import OpenProblem

#: A change is tested in one run of the scenario, and confirmed in another.
MIN_RUNS = 2


def _find_exceeded_limit(answer: Answer) -> CapacityLimit | None:
    if answer.limits and answer.limits[0].is_exceeded:
        return answer.limits[0]
    return None


def _rests_on_assumed_cpu_times(answer: Answer) -> bool:
    """Return whether a cure would be advice on capacity, although no CPU time is known."""
    causes = answer.summary.causes
    has_other_cause = bool(causes) and not has_trait(causes[0].code, "queue")
    has_limit = bool(list_exhausted(answer.original))
    return "cpu" in answer.summary.unknowns and not (has_other_cause or has_limit)


def _is_needed(answer: Answer) -> bool:
    # The finding that fails the verdict of such a stack has its own fix.
    cannot_serve = any(check.kind == "stack" for check in answer.original.checks)
    if cannot_serve or answer.summary.fails_by_guess or _rests_on_assumed_cpu_times(answer):
        return False
    checks = (check for evidence in answer.verdict for check in evidence.checks)
    return _find_exceeded_limit(answer) is not None or any(map(is_missed, checks))


def _estimate_work_s(answer: Answer) -> float:
    return MIN_RUNS * answer.run_size.work_s


def _run(answer: Answer) -> None:
    runner = answer.runner
    if not runner.can_afford(_estimate_work_s(answer)):
        _skip(answer)
        return
    limit = _find_exceeded_limit(answer)
    if limit is None:
        _name_limit(answer)
    search = partial(iter_verdict_fixes, runner, answer.verdict, answer.summary.workload, limit)
    tried = list[ScenarioChange]()
    fixes = []
    for fix in search(on_try=tried.append):
        answer.recommend(fix)
        fixes.append(fix)
        if sum(not each.is_first_step for each in fixes) == answer.effort.max_recommendations:
            break
    if fixes:
        return
    if runner.is_over_budget():
        _skip(answer)
    elif on_clients := next(search(may_edit_load=True), None):
        answer.recommend(on_clients)
    else:
        reason = _quote_fix_of_finding(answer) or _explain_lack_of_cure(answer, tried)
        answer.add_open_problem(OpenProblem(reason=reason))


def _name_limit(answer: Answer) -> None:
    """Find the limit if no failed request and no max load has shown it, as for a slow transfer."""
    original = answer.original
    is_slow = any(check.is_at("workload") for check in original.missed)
    # A suspect is tested at the scenario's own length, which was too costly if it was shortened.
    if answer.summary.causes or not is_slow or original.experiment.period:
        return
    if cause := find_cause_of_failure(answer.runner, original):
        answer.summary = add_causes(answer.summary, [cause.to_cause()])


def _skip(answer: Answer) -> None:
    """Leave out the search. What to do about a calculated limit can be said without any run."""
    answer.skip("cure")
    if reason := _quote_fix_of_finding(answer):
        answer.add_open_problem(OpenProblem(reason=reason))


def _quote_fix_of_finding(answer: Answer) -> Message | None:
    """Return the fix of the first finding that fails the verdict, if any does."""
    for finding in list_failed_findings(answer.original):
        if finding.remedy:
            return message("no_change.finding", finding=finding.code, fix=finding.remedy)
    return None


def _explain_lack_of_cure(answer: Answer, tried: Sequence[ScenarioChange]) -> Message:
    """Return the reason for the main cause of the harm, or else what was tried."""
    of_events = list_causes_to_fix(answer.original)
    of_requests = [(cause.code.value, cause.where) for cause in answer.summary.causes]
    causes = [*of_events[:1], *of_requests[:1]]
    return explain_lack_of_remedy(answer.base.scenario, causes, [each.title for each in tried])


CURE = Step(
    name="cure",
    is_needed=_is_needed,
    estimate_work_s=_estimate_work_s,
    run=_run,
    always_starts=True,
)
