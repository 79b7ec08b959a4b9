"""The default check that work is served again after the last fault or operation.

How much an outage may cost is the user's decision, so errors during a fault do not fail a run.
Errors that outlast it do.
"""

from __future__ import annotations

from collections.abc import Sequence

from netsim.core.cause import CauseCode
from netsim.core.messages import message
from netsim.results.impact.recovery import get_recovery, get_swarm_recovery_time_ps
from netsim.results.metrics.periods import MIN_NO_FAULT_PERIOD_PS
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.schema.failovers import FailoverMetrics
from netsim.results.schema.place import Place
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.thresholds.verdict import build_condition_verdict


def judge_recovery(
    place: Place, metrics: RunMetrics, events: Sequence[FailoverMetrics]
) -> ThresholdResult | None:
    """Fail if the requests, calls or jobs of a place still fail at the end of any run.

    The check is inconclusive if the swarm is still recovering or the problem is subsiding. It is
    also if most runs recover, until the problem of the others has lasted too long to be a burst or
    a slow recovery. Otherwise, more runs would make any scenario with bursts of errors fail.

    Returns:
        The verdict. None if a fault that is still active, such as a slow link, causes the problem.
    """
    scenario = metrics.model.scenario
    problems = []
    has_lasted = False
    fault_ends_ps = [fault.at + (fault.for_ or 0) for fault in scenario.faults]
    is_workload = place.kind == "workload"
    # Users who get slower responses send less, but are still served. Queued jobs are no failure.
    codes = (CauseCode.UNSERVED, CauseCode.BACKLOG) if is_workload else (CauseCode.UNSERVED,)
    for run in metrics.records:
        is_counted = (
            scenario.load[place.name].bulk is None if is_workload else place in run.accounts
        )
        if run.failovers and is_counted:
            times_ps = [*fault_ends_ps, *map(get_swarm_recovery_time_ps, run.failovers)]
            clients = get_recovery(run, place)
            # A change that no request follows must not hide an earlier problem.
            followed = (
                t for t in times_ps if clients.measure_second_half(t, run.duration_ps).demand
            )
            has_no_fault = not any(
                0 <= run.duration_ps - t < MIN_NO_FAULT_PERIOD_PS for t in times_ps
            )
            settled_ps = max(followed, default=0)
            problem = clients.find_problem(settled_ps, run.duration_ps)
            if problem and problem.code in codes:
                problems.append((problem, has_no_fault))
                has_lasted |= clients.had_problem_earlier(settled_ps, run.duration_ps)
    reason, is_final = None, False
    if problems:
        worst, has_no_fault = max(problems, key=lambda x: (x[0].persists, x[1], x[0].error_rate))
        unresolved = [each for each in events if each.outcome != "recovered"]
        if unresolved and all(
            e.outcome_cause and e.outcome_cause.code == CauseCode.PERMANENT_FAULT
            for e in unresolved
        ):
            return None
        # An event that is in progress, or has only just ended, can explain the errors.
        is_over = has_no_fault and all(each.outcome for each in events[-1:])
        is_clear = has_lasted or 2 * len(problems) >= len(metrics.records)
        final = ("not_recovered", "degraded") if is_over and is_clear else ("not_recovered",)
        lasting = [each for each in unresolved if each.outcome in final]
        is_final = worst.persists and bool(lasting)
        # Several events can be unresolved, such as a firewall rule that has done no harm so far.
        suspects = sorted(lasting or unresolved, key=lambda each: -each.count_failed(place.kind))
        reason = message(
            "implicit.still_failing",
            event=next((each.fault for each in (*suspects, *events[::-1])), ""),
            error_rate=worst.error_rate,
            is_final=is_final,
        )
    condition = message("implicit.recovers", workload=place.name)
    if not is_workload:
        condition = message("implicit.succeeds_again", name=place.name, caller=place.caller)
    return build_condition_verdict(
        "recovery",
        f"{place.path}.recovers",
        condition,
        reason,
        "fail" if is_final else "inconclusive",
        place=place,
    )
