"""Decides how a fault or operation ends. Nothing else sets or amends an outcome.

The control plane says whether all tasks run again. That is no recovery while work still fails or
piles up, so `measure_client_impact` adds the harm of one run. `classify` then judges all runs of an
event, together with what is known apart from them:

1. The worst run gives the state: recovered, degraded or not recovered.
2. A certain outage or a missed threshold can only make that state worse.
3. Short of those, a run that was cut short says only that.
4. If requests, jobs or calls keep failing, the event is named after them.
5. Otherwise, a recovery is named by how much the runs prove, and any other state by its damage.
   Without a run, nothing recovers.
6. Lost data, which no run shows, outranks all of that.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from statistics import fmean
from typing import Any, Literal, NamedTuple

from netsim.core.cause import Cause, CauseCode, get_cause_kind, has_trait
from netsim.core.criteria import MAX_NEGLIGIBLE_FAILURES
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.results.impact import meters
from netsim.results.impact.harm import Harm
from netsim.results.impact.health_checks import is_health_check_cause
from netsim.results.impact.recovery import (
    RECOVERY_CHECK_WINDOW_PS,
    ClientProblem,
    get_swarm_recovery_time_ps,
)
from netsim.results.records.accounts import WORK_KINDS
from netsim.results.records.run_record import (
    RecordedEvent,
    RecoveryOutcome,
    RunRecord,
    get_milestone_s,
)
from netsim.results.schema.failure_matrix import MatrixMethod
from netsim.results.schema.outcome import RECOVERY_STATES_WORST_FIRST, MatrixOutcome, Outcome
from netsim.results.schema.place import Place
from netsim.results.schema.resources import Bottleneck
from netsim.results.schema.thresholds import Status, ThresholdResult, combine_statuses


class ClientImpact(NamedTuple):
    """The effect of one fault or operation in one run.

    Attributes:
        outcome: The state of the recovery, of both the swarm and its clients.
        harms: What it cost at each place.
        recovered_s: The time until the swarm and its clients had recovered. None if they did not.
        interruptions: Those of each `HarmMeter`, by its kind of place.
    """

    outcome: RecoveryOutcome
    harms: Mapping[Place, Harm]
    recovered_s: float | None = None
    interruptions: Mapping[str, Sequence[Any]] = {}

    def select(self, *kinds: str) -> list[Harm]:
        """Return the harm at the places of these kinds."""
        return [harm for place, harm in self.harms.items() if place.kind in kinds]

    @property
    def failed(self) -> float:
        """The requests, asynchronous calls and jobs that were not served."""
        return sum(each.failed for each in self.select(*WORK_KINDS))

    @property
    def failed_requests(self) -> float:
        """The requests that were not served."""
        return sum(each.failed for each in self.select("workload"))

    @property
    def outage_s(self) -> float | None:
        """The longest total outage of any workload, call or queue. None if there is no load."""
        return max((each.outage_s for each in self.select(*WORK_KINDS)), default=None)

    @property
    def problem(self) -> ClientProblem | None:
        """The worst reason why a workload, call or queue is still badly served at the end."""
        return _find_worst_problem(self.select(*WORK_KINDS))

    @property
    def ends_within_s(self) -> float | None:
        """How long after the event timers end the failures that remain, if that is known."""
        return find_end_by_timers_s([self])


class Circumstances(NamedTuple):
    """What is known about an event apart from its runs.

    Attributes:
        kind: The kind of event, as in `FailureCase`.
        target: The node, service or other part that the event hits, as in `FailureCase`.
        method: How the runs came about.
        checks_after: The checks that held before the event, on the state that it leaves.
        is_unfinished: Whether a run reached the bound on its work before its outcome was known.
        awaited: The services that requests wait for.
        is_outage: Whether something that requests need is gone for good.
        overload: Why the calculated demand exceeds a capacity afterward, if it does.
        is_nearly_full: Whether the demand is so near a capacity that only `checks_after` can
            rule out an overload.
        coverage: Whether enough requests reach all, some or none of the affected services.
        has_too_few_runs: Whether there are too few runs to rule out a rare loss.
        lost_data: The data stores that restart without their data.
        is_in_doubt: Whether a part of the load or of the steps may not show what all of it would.
        has_exhausted_limit: Whether the runs of `checks_after` have a `limit_exhausted_by_events`.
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
    has_too_few_runs: bool = False
    lost_data: tuple[str, ...] = ()
    has_exhausted_limit: bool = False
    is_unfinished: bool = False
    is_in_doubt: bool = False

    @property
    def is_load_tested(self) -> bool:
        """Whether the runs would have shown an overload in the state that the event leaves."""
        return self.method == "simulated"


class Ending(NamedTuple):
    """How an event ends. `worst_run` gives its coarse form, and `FailureImpact` has the rest."""

    result: Outcome
    worst_run: Outcome | None
    outcome_cause: Cause | None = None
    is_ongoing: bool = False
    may_be_overloaded: bool = False
    lost_data: tuple[str, ...] = ()

    @property
    def outcome(self) -> MatrixOutcome:
        """The coarse form of `result`."""
        return self.result.summarize(self.worst_run)

    def to_row_fields(self) -> dict[str, Any]:
        """Return the fields of a `FailureImpact` that say how its event ends."""
        fields = self._asdict()
        del fields["worst_run"]
        return fields | {"outcome": self.outcome}


def measure_client_impact(
    record: RunRecord, index: int, adjust: Callable[[Place, Harm], Harm] = lambda _, harm: harm
) -> ClientImpact:
    """Measure the impact of the fault or operation at `index` in one run.

    The outcome follows from what `adjust` makes of the harm at each place.
    """
    event = record.failovers[index]
    harms = {x: adjust(x, harm) for x, harm in meters.measure_harms(record, index).items()}
    interruptions = {
        meter.place_kind: meter.list_interruptions(record, index) for meter in meters.METERS
    }
    swarm = _get_swarm_outcome(record, index)
    where = event["target"] or event["kind"]
    has_collapsed = record.cut_short_by == "collapse"
    worse = _downgrade_for_clients(swarm, harms, where, has_collapsed=has_collapsed)
    if worse is None:
        worse = _downgrade_for_interruptions(swarm, interruptions)
    if swarm.awaited_node and _may_need_node(worse or swarm):
        worse = _leave_open(swarm)
    if worse is not None:
        return ClientImpact(worse, harms, None, interruptions)
    has_milestone = get_milestone_s(event, "recovered_s") is not None
    is_over = swarm.result is Outcome.RECOVERS or (
        has_milestone and swarm.result is not Outcome.STUCK
    )
    recovered_s = _measure_recovery_s(event, harms) if is_over else None
    return ClientImpact(swarm, harms, recovered_s, interruptions)


def find_end_by_timers_s(runs: Iterable[ClientImpact]) -> float | None:
    """Return how long after an event timers end all that still fails in its runs, if they do."""
    problems = (x.problem for run in runs for x in run.harms.values() if x.is_ongoing)
    ends_s = [each.ends_within_s or 0.0 for each in problems if each and each.cause]
    return max(ends_s) if ends_s and all(ends_s) else None


def find_event_end_ps(record: RunRecord, index: int) -> int:
    """Return the end of an event's interval: when its clients were served as usual again.

    If they never were, that is when the swarm last came closer to a recovery.
    """
    event = record.failovers[index]
    recovered_s = measure_client_impact(record, index).recovered_s
    if recovered_s is None:
        return get_swarm_recovery_time_ps(event)
    return round((event["at_s"] + recovered_s) * PS_PER_S)


def _get_swarm_outcome(record: RunRecord, index: int) -> RecoveryOutcome:
    """Return the control plane's view of an event, which ignores the clients."""
    return record.outcomes[index] if index < len(record.outcomes) else RecoveryOutcome(None)


def _find_worst_problem(harms: Iterable[Harm]) -> ClientProblem | None:
    problems = (each.problem for each in harms if each.problem)
    return max(problems, key=lambda each: (each.is_final, each.error_rate), default=None)


def _downgrade_for_clients(
    swarm: RecoveryOutcome, harms: Mapping[Place, Harm], where: str, *, has_collapsed: bool
) -> RecoveryOutcome | None:
    """Return a worse outcome if the swarm's tasks run while its clients are still badly served."""
    code = swarm.cause.code if swarm.cause else None
    is_serving = swarm.result is Outcome.RECOVERS or has_trait(code, "tasks_run")
    problem = _find_worst_problem(harms.values())
    if problem is None:
        return None
    if has_trait(code, "lasting") and swarm.result is Outcome.DEGRADED and problem.is_severe:
        return _downgrade(swarm, Outcome.NO_RECOVERY, swarm.cause)
    if not (is_serving or (has_collapsed and swarm.state is None)):
        return None
    if code == CauseCode.BLOCKED or is_health_check_cause(swarm.cause):
        # A firewall or killed tasks explain the clients' problem, which is only the symptom.
        cause = swarm.cause
    else:
        cause = problem.cause or Cause(code=problem.code, where=where, message=problem.message)
        cause = cause.model_copy(update={"share": None})
    return _downgrade(swarm, Outcome.NO_RECOVERY if problem.is_final else Outcome.DEGRADED, cause)


def _downgrade_for_interruptions(
    swarm: RecoveryOutcome, interruptions: Mapping[str, Sequence[Any]]
) -> RecoveryOutcome | None:
    """Return a worse outcome if the swarm recovered, but interrupted work has lasting harm."""
    if swarm.result is not Outcome.RECOVERS:
        return None
    for meter in meters.METERS:
        if cause := meter.find_lasting_cause(interruptions[meter.place_kind]):
            return _downgrade(swarm, Outcome.DEGRADED, cause)
    return None


def summarize_interruptions(runs: Sequence[ClientImpact]) -> dict[str, Any]:
    """Return the fields of `OtherWork` for the runs of one event."""
    fields: dict[str, Any] = {}
    for meter in meters.METERS:
        fields |= meter.summarize([run.interruptions.get(meter.place_kind, ()) for run in runs])
    return fields


def downgrade_for_limit(impact: ClientImpact, exhausted: Bottleneck) -> ClientImpact:
    """Return the impact of an event that leaves too few ports or table entries for the load.

    These take minutes to run out, and come free in waves, so an error-free end proves nothing.
    """
    if impact.outcome.result is not Outcome.RECOVERS:
        return impact
    resource = exhausted.resource or ""
    usage = 1 / (1 + (exhausted.headroom.value or 0))  # Unlike the utilization, it can exceed 1.
    text = message("recovery.exhausted", resource=resource, usage=usage)
    cause = Cause(code=CauseCode.OVERLOAD, where=resource, message=text)
    outcome = _downgrade(impact.outcome, Outcome.OVERLOADED, cause)
    return impact._replace(outcome=outcome, recovered_s=None)


def _may_need_node(outcome: RecoveryOutcome) -> bool:
    """Return whether the return of a node could mend a bad outcome. It brings no data back."""
    return outcome.state in ("degraded", "not_recovered") and not _loses_data(outcome.cause)


def _loses_data(cause: Cause | None) -> bool:
    return cause is not None and get_cause_kind(cause.code).outcome == Outcome.DATA_LOST


def _leave_open(swarm: RecoveryOutcome) -> RecoveryOutcome:
    node = swarm.awaited_node
    text = message("cause.run_ended_in_boot", node=node)
    cause = Cause(code=CauseCode.RUN_ENDED, where=node, message=text)
    return _downgrade(swarm, None, cause)


def _downgrade(
    swarm: RecoveryOutcome, result: Outcome | None, cause: Cause | None
) -> RecoveryOutcome:
    missed = swarm.missed_milestones | {"recovered_s"}
    return replace(swarm, result=result, cause=cause, missed_milestones=missed)


def _measure_recovery_s(event: RecordedEvent, harms: Mapping[Place, Harm]) -> float:
    """Return the swarm's time to recover, extended by the errors and slow responses that follow.

    A time without errors ends the interval, which is never shorter than the event's outages.
    """
    swarm_ps = get_swarm_recovery_time_ps(event)
    periods_ps = (x for harm in harms.values() for x in (*harm.outages_ps, *harm.slow_periods_ps))
    recovered_ps = swarm_ps
    for begin_ps, end_ps in sorted(periods_ps):
        if begin_ps < recovered_ps + RECOVERY_CHECK_WINDOW_PS:
            recovered_ps = max(recovered_ps, end_ps)
    recovered_s = (recovered_ps - round(event["at_s"] * PS_PER_S)) / PS_PER_S
    return max([recovered_s, *(harm.outage_s for harm in harms.values())])


def merge_recovery_outcomes(
    outcomes: Sequence[RecoveryOutcome],
) -> tuple[Outcome | None, Cause | None]:
    """Combine the outcomes of one fault in several runs into one outcome and one cause.

    The outcome is the worst of any run, and the cause is the most frequent one among the runs in
    that state. If some runs do not have this cause, its message says how many runs do.
    """
    if not outcomes:
        return None, None
    worst = min(outcomes, key=lambda run: RECOVERY_STATES_WORST_FIRST.index(run.state))
    ranked = _count_causes(run.cause for run in outcomes if run.state == worst.state and run.cause)
    if not ranked:
        return worst.result, None
    cause, count = ranked[0]
    if count == len(outcomes):
        return worst.result, cause
    explanation = message(
        "recovery.in_some_runs",
        cause=cause.message,
        count=count,
        runs=len(outcomes),
        others=[(other.message, other_count) for other, other_count in ranked[1:]],
    )
    return worst.result, Cause(code=cause.code, where=cause.where, message=explanation)


def _count_causes(causes: Iterable[Cause]) -> list[tuple[Cause, int]]:
    """Return each distinct cause and how often it occurs, the most frequent first.

    Causes with the same code and location are the same, although their numbers may differ. The
    most common variant stands for them.
    """
    variants_by_key: dict[tuple[str, str], Counter[Cause]] = {}
    for cause in causes:
        variants = variants_by_key.setdefault((cause.code, cause.where), Counter())
        variants[cause] += 1
    ranked = []
    for variants in sorted(variants_by_key.values(), key=Counter.total, reverse=True):
        most_common, _ = variants.most_common(1)[0]
        ranked.append((most_common, variants.total()))
    return ranked


def classify(runs: Sequence[ClientImpact], known: Circumstances) -> Ending:
    """Decide how an event ends, from the worst of its runs and the state that it leaves."""
    ending = _classify_service(runs, known)
    if known.is_in_doubt:
        ending = ending._replace(may_be_overloaded=True)
    is_unfinished = ending.result in (Outcome.STUCK, Outcome.ROLLED_BACK)
    causes = (x for run in runs for x in (run.outcome.cause, run.outcome.two_copies) if x)
    emptied = {each.where for each in causes if _loses_data(each)} - set(known.lost_data)
    lost_data = (*known.lost_data, *sorted(emptied))
    if lost_data and not is_unfinished:
        return ending._replace(result=Outcome.DATA_LOST, lost_data=lost_data)
    return ending


def _classify_service(runs: Sequence[ClientImpact], known: Circumstances) -> Ending:
    """Decide how an event ends for the tasks and their clients."""
    worst, cause = _find_worst_outcome(runs, known)
    overload = _judge_overload(known, cause)

    failing_kinds = _find_failing_place_kinds(runs)
    if known.is_outage or overload == "fail":
        failing_kinds.add("workload")
    elif known.is_unfinished:
        return Ending(Outcome.UNFINISHED, None, cause)
    for meter in meters.METERS:
        if meter.failing_outcome and meter.place_kind in failing_kinds:
            return Ending(meter.failing_outcome, worst, cause, is_ongoing=True)

    is_final = worst is not None and worst.state == "not_recovered"
    may_be_overloaded = overload == "inconclusive"
    if worst is Outcome.RECOVERS:
        result = _classify_recovery(runs, known, may_be_overloaded=may_be_overloaded)
        worst = Outcome.NOT_SIMULATED if known.method == "screened" else worst
    elif is_final and failing_kinds:
        result = Outcome.NO_RECOVERY
    else:
        result = _name_damage(runs, known, cause, is_final=is_final)
    return Ending(result, worst, cause, may_be_overloaded=may_be_overloaded)


def _find_worst_outcome(
    runs: Sequence[ClientImpact], known: Circumstances
) -> tuple[Outcome | None, Cause | None]:
    """Return the outcome and cause of the worst run, made worse by what runs cannot show."""
    worst, cause = merge_recovery_outcomes([run.outcome for run in runs])
    has_recovered = worst is Outcome.RECOVERS
    if has_recovered and is_negligible([run.failed for run in runs]):
        cause = None
    if known.is_outage:
        return Outcome.NO_RECOVERY, cause
    if missed := [check for check in known.checks_after if is_missed(check)]:
        cause = _explain_missed(missed, cause, known, has_recovered=has_recovered)
        if has_recovered:
            return Outcome.MISSES_THRESHOLDS, cause
        return worst, cause
    if has_recovered and known.overload and not known.is_load_tested:
        return worst, known.overload
    return worst, cause


def _find_failing_place_kinds(runs: Sequence[ClientImpact]) -> set[str]:
    """Return the kinds of places whose work still fails at the end of any run."""
    return {place.kind for run in runs for place, harm in run.harms.items() if harm.is_ongoing}


def is_negligible(failed_by_run: Sequence[float]) -> bool:
    """Return whether the failures round to none, and no run had several."""
    return fmean(failed_by_run) < 0.5 and max(failed_by_run) <= MAX_NEGLIGIBLE_FAILURES


def is_missed(check: ThresholdResult) -> bool:
    """Return whether a check fails, or is undecided with a value beyond its limit."""
    if check.status == "inconclusive":
        return check.margin is not None and check.margin < 0
    return check.status == "fail"


def _classify_recovery(
    runs: Sequence[ClientImpact], known: Circumstances, *, may_be_overloaded: bool
) -> Outcome:
    """Name a recovery. "No impact" needs enough full runs, with requests to every affected part."""
    if known.is_in_doubt or (may_be_overloaded and not known.checks_after):
        return Outcome.MAY_BE_OVERLOADED
    is_harmless = _is_harmless(runs)
    if is_harmless and known.coverage == "none":
        return Outcome.NOT_TESTED
    if known.method == "screened":
        return Outcome.NOT_SIMULATED
    if is_harmless and any(harm.delay_s for run in runs for harm in run.select("workload")):
        return Outcome.DELAYS_REQUESTS
    if not is_harmless or known.has_too_few_runs or known.method == "approximate":
        return Outcome.RECOVERS
    if known.coverage == "all":
        return Outcome.NO_IMPACT
    return Outcome.PARTLY_TESTED


def _is_harmless(runs: Sequence[ClientImpact]) -> bool:
    """Return whether next to nothing failed, and no work was interrupted."""
    if not is_negligible([run.failed for run in runs]):
        return False
    return not any(any(run.interruptions.values()) for run in runs)


def _name_damage(
    runs: Sequence[ClientImpact], known: Circumstances, cause: Cause | None, *, is_final: bool
) -> Outcome:
    """Say how a swarm that serves its clients again differs from before."""
    if is_final and known.kind == "update":
        return Outcome.STUCK
    if any(each.outcome.is_rolled_back for each in runs):
        return Outcome.ROLLED_BACK
    if known.overload and not known.checks_after:
        return Outcome.MAY_BE_OVERLOADED
    if cause and get_cause_kind(cause.code).outcome:
        return Outcome(get_cause_kind(cause.code).outcome)
    if any(each.status == "fail" for each in known.checks_after):
        return Outcome.MISSES_THRESHOLDS
    if is_final or (cause and cause.code in (CauseCode.MEMBER_LOST, CauseCode.NO_SUITABLE_NODE)):
        if known.is_in_doubt or (known.is_nearly_full and not known.checks_after):
            return Outcome.MAY_BE_OVERLOADED
        return Outcome.FEWER_REPLICAS
    return Outcome.DEGRADED


def _explain_missed(
    missed: Sequence[ThresholdResult],
    cause: Cause | None,
    known: Circumstances,
    *,
    has_recovered: bool,
) -> Cause:
    """Return a cause that names the missed thresholds, after the event's own cause if any."""
    failed = [check for check in missed if check.status == "fail"]
    first = failed[0] if failed else missed[0]
    # The reason of an undecided value is about its precision, and not about the swarm.
    is_imprecise = first.status == "inconclusive" and first.value is not None
    text = message(
        "matrix.thresholds_unmet",
        thresholds=[each.text for each in missed],
        is_certain=first.status == "fail",
        reason=None if is_imprecise else first.reason,
    )
    if cause:
        text = message("cause.several", causes=[cause.message, text])
    # A past outage does not explain a missed threshold, but continuing kills do.
    is_only_slow = cause is not None and cause.code == CauseCode.HIGH_LATENCY
    if cause and not is_only_slow and (not has_recovered or cause.code == CauseCode.HEALTH_CHECK):
        return Cause(code=cause.code, where=cause.where, message=text)
    return Cause(code=CauseCode.THRESHOLD, where=known.target, message=text)


def _judge_overload(known: Circumstances, cause: Cause | None) -> Status:
    """Return whether requests are served as fast as they arrive after the event.

    A slight overload causes its first timeouts only minutes after the runs of the event have ended.
    """
    checks = known.checks_after
    if not checks:
        has_backlog = cause is not None and cause.code == CauseCode.BACKLOG
        if has_backlog or known.is_nearly_full or known.overload or known.is_in_doubt:
            return "inconclusive"
        return "pass"
    if known.has_exhausted_limit:  # This fails requests without any backlog.
        return "fail"

    backlog = combine_statuses(
        check.status for check in checks if check.kind == "backlog" and check.is_at("workload")
    )
    saturated = [check for check in checks if check.kind == "capacity" and check.status != "pass"]
    if backlog == "fail" or not saturated:
        return backlog
    capacity = saturated[0]
    if backlog != "pass":
        return capacity.status

    # A resource is full although no requests pile up yet. That matters if requests wait for it.
    owner = capacity.place
    if owner is None:
        return "inconclusive"  # Requests and jobs may share a node's CPU or link.
    if owner.kind == "workload" or owner.name in known.awaited:
        return capacity.status
    return "pass"  # Jobs can pile up without delaying requests.
