"""Decides how a fault or operation ends. Nothing else sets or amends an outcome.

The control plane says whether all tasks run again. That is no recovery while work still fails or
piles up, so `measure_client_impact` adds the harm of one run. `classify` then judges all runs of an
event, together with what is known apart from them.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from statistics import fmean
from typing import Literal, NamedTuple

from netsim.core.cause import Cause, CauseCode
from netsim.core.criteria import MAX_NEGLIGIBLE_FAILURES
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.results.impact.harm import UNSCALED, Harm, Scale, measure_harms
from netsim.results.impact.recovery import (
    RECOVERY_CHECK_WINDOW_PS,
    ClientProblem,
    get_fault_and_next_fault_times_ps,
    get_swarm_recovery_time_ps,
)
from netsim.results.metrics.health_checks import is_health_check_cause
from netsim.results.metrics.queues import explain_job_interruptions
from netsim.results.metrics.sessions import SessionDisconnections, measure_session_disconnections
from netsim.results.records.accounts import WORK_KINDS, Place
from netsim.results.records.run_record import (
    JobInterruption,
    RecordedEvent,
    RecoveryOutcome,
    RunRecord,
    get_milestone_s,
)
from netsim.results.schema.failovers import RecoveryState
from netsim.results.schema.failure_matrix import MatrixMethod, MatrixOutcome, Outcome
from netsim.results.schema.thresholds import Status, ThresholdResult
from netsim.results.thresholds.verdict import combine_statuses

#: None (still in progress) is last, so that it is only reported if no run has a definite outcome.
RECOVERY_STATES_WORST_FIRST = ("not_recovered", "degraded", "recovered", None)
_OUTCOME_BY_CAUSE = {
    CauseCode.NO_MAJORITY: Outcome.NO_QUORUM,
    CauseCode.JOBS_LOST: Outcome.LOSES_JOBS,
    CauseCode.THRESHOLD: Outcome.MISSES_THRESHOLDS,
}
#: What it is called if the work of a place keeps failing, the worst first.
_OUTCOME_BY_FAILING_PLACE = {
    "workload": Outcome.NO_RECOVERY,
    "queue": Outcome.LOSES_JOBS,
    "async_call": Outcome.LOSES_CALLS,
}


class ClientImpact(NamedTuple):
    """The effect of one fault or operation in one run, until the next fault or operation.

    Attributes:
        outcome: The state of the recovery, of both the swarm and its clients.
        harms: What it cost at each place.
        recovered_s: The time until the swarm and its clients had recovered. None if they did not.
        job_interruptions: The exits of consumers and brokers that affected jobs.
        session_losses: The disconnections of each workload that has sessions.
    """

    outcome: RecoveryOutcome
    harms: Mapping[Place, Harm]
    recovered_s: float | None = None
    job_interruptions: Sequence[JobInterruption] = ()
    session_losses: Sequence[SessionDisconnections] = ()

    def select(self, *kinds: str) -> list[Harm]:
        """Return the harm at the places of these kinds."""
        return [harm for place, harm in self.harms.items() if place.kind in kinds]

    @property
    def failed(self) -> float:
        """The requests, asynchronous calls and jobs that were not served."""
        return sum(each.failed for each in self.select(*WORK_KINDS))

    @property
    def failed_requests(self) -> float:
        """The requests among them."""
        return sum(each.failed for each in self.select("workload"))

    @property
    def outage_s(self) -> float | None:
        """The longest total outage of any of their places. None if there is no load."""
        return max((each.outage_s for each in self.select(*WORK_KINDS)), default=None)

    @property
    def problem(self) -> ClientProblem | None:
        """The worst reason why any of them is still badly served at the end."""
        return _find_worst_problem(self.select(*WORK_KINDS))


class Circumstances(NamedTuple):
    """What is known about an event apart from its runs.

    Attributes:
        kind: As in `FailureCase`.
        target: Likewise.
        method: How the runs came about.
        checks_after: The checks that held before the event, on the state that it leaves.
        awaited: The services that requests wait for.
        is_outage: Whether something that requests need is gone for good.
        overload: Why the calculated demand exceeds a capacity afterward, if it does.
        is_nearly_full: Whether it comes close, so that only `checks_after` can rule that out.
        coverage: Whether enough requests reach all, some or none of the affected services.
        has_hot_spot: Whether `checks_after` are on the aligned round robins of an update alone.
        may_be_lucky: Whether there are too few runs to rule out a rare loss.
    """

    kind: str = "node"
    target: str = ""
    method: MatrixMethod = "simulated"
    checks_after: Sequence[ThresholdResult] = ()
    awaited: Collection[str] = ()
    is_outage: bool = False
    overload: Cause | None = None
    is_nearly_full: bool = False
    coverage: Literal["all", "some", "none"] = "all"
    has_hot_spot: bool = False
    may_be_lucky: bool = False

    @property
    def is_load_tested(self) -> bool:
        """Whether the runs would have shown an overload. TCP hides a full uplink as latency."""
        return bool(self.checks_after) if self.kind == "spine" else self.method == "simulated"


class Ending(NamedTuple):
    """How an event ends. `FailureImpact` describes the fields."""

    result: Outcome
    outcome: MatrixOutcome
    outcome_cause: Cause | None = None
    is_ongoing: bool = False
    may_be_overloaded: bool = False


def measure_client_impact(record: RunRecord, index: int, scale: Scale = UNSCALED) -> ClientImpact:
    """Measure the impact of the fault or operation at `index` in one run."""
    event = record.failovers[index]
    harms = measure_harms(record, index, scale)
    start_ps, next_ps = get_fault_and_next_fault_times_ps(record, index)
    until_ps = record.duration_ps if next_ps is None else next_ps
    jobs = [each for each in record.job_interruptions if start_ps <= each.at_ps < until_ps]
    swarm = record.outcomes[index] if index < len(record.outcomes) else RecoveryOutcome(None)
    if scale.is_cut_off and swarm.state is None:  # The other batches would go as the first did.
        swarm = RecoveryOutcome("recovered")
    outcome = _add_harm(swarm, harms, jobs, event["target"] or event["kind"])
    return ClientImpact(
        outcome,
        harms,
        _measure_recovery_s(event, harms) if outcome is swarm else None,
        jobs,
        [measure_session_disconnections(record, x, start_ps, next_ps) for x in record.sessions],
    )


def _find_worst_problem(harms: Iterable[Harm]) -> ClientProblem | None:
    problems = (each.problem for each in harms if each.problem)
    return max(problems, key=lambda each: (each.is_final, each.error_rate), default=None)


def _add_harm(
    swarm: RecoveryOutcome, harms: Mapping[Place, Harm], jobs: Sequence[JobInterruption], where: str
) -> RecoveryOutcome:
    """Return the swarm's own outcome, unless its tasks run while its clients still suffer."""
    code = swarm.cause and swarm.cause.code
    missed = swarm.missed_milestones | {"recovered_s"}
    is_serving = swarm.state == "recovered" or code in (CauseCode.MEMBER_LOST, CauseCode.BLOCKED)
    if is_serving and (problem := _find_worst_problem(harms.values())):
        cause = problem.cause or Cause(code=problem.code, where=where, message=problem.message)
        # A firewall or killed tasks explain the clients' problem, which is only the symptom.
        is_explained = code == CauseCode.BLOCKED or is_health_check_cause(swarm.cause)
        return replace(
            swarm,
            state="not_recovered" if problem.is_final else "degraded",
            cause=swarm.cause if is_explained else cause.model_copy(update={"share": None}),
            missed_milestones=missed,
        )
    cause_of_jobs = explain_job_interruptions(each for each in jobs if not each.is_assumed)
    if swarm.state == "recovered" and cause_of_jobs:
        return replace(swarm, state="degraded", cause=cause_of_jobs, missed_milestones=missed)
    return swarm


def _measure_recovery_s(event: RecordedEvent, harms: Mapping[Place, Harm]) -> float | None:
    """Return the swarm's time to recover, extended by the outages that follow without a pause."""
    if (swarm_s := get_milestone_s(event, "recovered_s")) is None:
        return None
    recovered_ps = swarm_ps = get_swarm_recovery_time_ps(event)
    for begin_ps, end_ps in sorted(x for each in harms.values() for x in each.outages_ps):
        if begin_ps < recovered_ps + RECOVERY_CHECK_WINDOW_PS:
            recovered_ps = max(recovered_ps, end_ps)
    return float(swarm_s) + (recovered_ps - swarm_ps) / PS_PER_S


def merge_recovery_outcomes(
    outcomes: Sequence[RecoveryOutcome],
) -> tuple[RecoveryState | None, Cause | None]:
    """Combine the outcomes of one fault in several runs into one recovery state and one cause.

    The state is the worst of any run, and the cause is the most frequent one among the runs with
    that state. If some runs do not have this cause, its message says how many runs do.
    """
    state = min(
        (run.state for run in outcomes), key=RECOVERY_STATES_WORST_FIRST.index, default=None
    )
    # Causes with the same code and location are the same, although their numbers may differ.
    groups: dict[tuple[str, str], Counter[Cause]] = {}
    for run in outcomes:
        if run.state == state and run.cause is not None:
            groups.setdefault((run.cause.code, run.cause.where), Counter())[run.cause] += 1
    if not groups:
        return state, None
    ranked = sorted(groups.values(), key=Counter.total, reverse=True)
    (cause, count), *others = [(group.most_common(1)[0][0], group.total()) for group in ranked]
    if count == len(outcomes):
        return state, cause
    explanation = message(
        "recovery.in_some_runs",
        cause=cause.message,
        count=count,
        runs=len(outcomes),
        others=[(other.message, other_count) for other, other_count in others],
    )
    return state, Cause(code=cause.code, where=cause.where, message=explanation)


def classify(runs: Sequence[ClientImpact], known: Circumstances) -> Ending:
    """Decide how an event ends, from the worst of its runs and the state that it leaves."""
    state, cause = merge_recovery_outcomes([each.outcome for each in runs])
    if state == "recovered" and is_negligible([each.failed for each in runs]):
        cause = None
    if known.is_outage:
        state = "not_recovered"
    elif missed := [each for each in known.checks_after if is_missed(each)]:
        cause = _explain_missed(missed, cause, known, has_recovered=state == "recovered")
        state = "degraded" if state == "recovered" else state
    elif known.overload and not known.is_load_tested and state == "recovered":
        state = "degraded"
        cause = known.overload
    overload = _judge_overload(known, cause)
    failing = {place.kind for run in runs for place, harm in run.harms.items() if harm.is_ongoing}
    if known.is_outage or overload == "fail":
        failing.add("workload")
    outcome: MatrixOutcome = state or "degraded"
    is_in_doubt = overload == "inconclusive"
    for kind, result in _OUTCOME_BY_FAILING_PLACE.items():
        if kind in failing:
            return Ending(result, outcome, cause, is_ongoing=True)
    if outcome == "recovered":
        result, outcome = _classify_recovery(runs, known, is_in_doubt=is_in_doubt)
    elif outcome == "not_recovered" and "session" in failing:
        result = Outcome.NO_RECOVERY
    else:
        result = _name_damage(runs, known, cause, is_final=outcome == "not_recovered")
    return Ending(result, outcome, cause, may_be_overloaded=is_in_doubt)


def is_negligible(failed_by_run: Sequence[float]) -> bool:
    """Return whether the failures round to none, and no run had several."""
    return fmean(failed_by_run) < 0.5 and max(failed_by_run) <= MAX_NEGLIGIBLE_FAILURES


def is_missed(check: ThresholdResult) -> bool:
    """Return whether a check fails, or is undecided with a value beyond its limit."""
    return check.status == "fail" or (check.status == "inconclusive" and (check.margin or 0) < 0)


def _classify_recovery(
    runs: Sequence[ClientImpact], known: Circumstances, *, is_in_doubt: bool
) -> tuple[Outcome, MatrixOutcome]:
    is_harmless = is_negligible([each.failed for each in runs]) and not any(
        run.job_interruptions or any(each.outages_ps for each in run.select("session"))
        for run in runs
    )
    if is_in_doubt and not known.checks_after:
        return Outcome.MAY_BE_OVERLOADED, "recovered"
    if is_harmless and known.coverage == "none":
        return Outcome.NOT_TESTED, "not_simulated"
    if known.method == "screened":
        return Outcome.SHOULD_RECOVER, "recovered"
    if not is_harmless or known.may_be_lucky or known.method == "estimated":
        return Outcome.RECOVERS, "recovered"
    return Outcome.NO_IMPACT if known.coverage == "all" else Outcome.PARTLY_TESTED, "unaffected"


def _name_damage(
    runs: Sequence[ClientImpact], known: Circumstances, cause: Cause | None, *, is_final: bool
) -> Outcome:
    """Say how a swarm that serves its clients again differs from before."""
    if is_final and known.kind == "update":
        return Outcome.STUCK
    if any(each.outcome.is_rolled_back for each in runs):
        return Outcome.ROLLED_BACK
    if known.overload and not known.checks_after:
        return Outcome.MAY_BE_OVERLOADED if known.is_load_tested else Outcome.OVERLOADED
    if cause and cause.code in _OUTCOME_BY_CAUSE:
        return _OUTCOME_BY_CAUSE[cause.code]
    if any(each.status == "fail" for each in known.checks_after):
        return Outcome.MISSES_THRESHOLDS
    if is_final or (cause and cause.code == CauseCode.MEMBER_LOST):
        is_in_doubt = known.is_nearly_full and not known.checks_after
        return Outcome.MAY_BE_OVERLOADED if is_in_doubt else Outcome.FEWER_REPLICAS
    return Outcome.DEGRADED


def _explain_missed(
    missed: Sequence[ThresholdResult],
    cause: Cause | None,
    known: Circumstances,
    *,
    has_recovered: bool,
) -> Cause:
    first = min(missed, key=lambda each: each.status != "fail")
    # The reason of an undecided value is about its precision, and not about the swarm.
    is_imprecise = first.status == "inconclusive" and first.value is not None
    text = message(
        "matrix.thresholds_unmet",
        thresholds=[each.text for each in missed],
        is_certain=first.status == "fail",
        reason=None if is_imprecise else first.reason,
    )
    if known.has_hot_spot:
        text = message("matrix.hot_spot", service=known.target, effect=text)
    if cause:
        text = message("cause.several", causes=[cause.message, text])
    # A past outage does not explain a missed threshold, but continuing kills do.
    if cause and (not has_recovered or cause.code == CauseCode.HEALTH_CHECK):
        return Cause(code=cause.code, where=cause.where, message=text)
    return Cause(code=CauseCode.THRESHOLD, where=known.target, message=text)


def _judge_overload(known: Circumstances, cause: Cause | None) -> Status:
    """Return whether requests are served as fast as they arrive after the event.

    A slight overload causes its first timeouts only minutes after the runs of the event have ended.
    """
    if not (checks := known.checks_after):
        is_queued = cause is not None and cause.code == CauseCode.BACKLOG
        return "inconclusive" if is_queued or known.is_nearly_full or known.overload else "pass"
    backlog = combine_statuses(
        x.status for x in checks if x.kind == "backlog" and x.is_at("workload")
    )
    capacity = next((x for x in checks if x.kind == "capacity" and x.status != "pass"), None)
    if capacity is None or backlog == "fail":
        return backlog
    owner = capacity.place
    if backlog != "pass" or (owner and (owner.kind == "workload" or owner.name in known.awaited)):
        return capacity.status
    # Jobs can pile up without delaying requests, unless both share a node's CPU or link.
    return "pass" if owner else "inconclusive"
