"""Finds the faults and operations that hurt, and simulates remedies with the same seeds."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace

from netsim.analysis.advice.change import ScenarioChange
from netsim.analysis.advice.outage_causes import (
    explain_long_outage_after_crash,
    explain_overload,
    explain_slow_reconnection,
)
from netsim.analysis.advice.remedies import (
    REMEDY_PROPOSERS_BY_CAUSE,
    find_services_discovered_by_polling,
    get_unready_traffic_period_ps,
    propose_call_timeouts,
)
from netsim.analysis.advice.replica_sets import explain_errors_by_primary_election
from netsim.analysis.advice.trial_runner import is_cheap_to_repeat
from netsim.analysis.experiment.steady_state import count_requests
from netsim.core.cause import Cause, CauseCode
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import OUTSIDE_ENDPOINT
from netsim.results.metrics.failovers import compute_failover_metrics
from netsim.results.metrics.health_checks import is_health_check_cause, list_unhealthy_services
from netsim.results.metrics.workloads import compute_workload_metrics
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.failovers import FailoverMetrics
from netsim.results.schema.summary import Performance, Recommendation
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario

# An event needs a remedy if more than this fraction of a run's requests fail because of it.
MIN_FAILED_REQUEST_FRACTION_FOR_REMEDY = 0.01
# A remedy helps if it leaves less than this fraction of the failed requests.
MAX_FAILURES_LEFT_BY_REMEDY_FRACTION = 0.5
# Timeouts on top of a remedy can save less, because nothing is served until the tasks are back.
MAX_FAILURES_LEFT_BY_TIMEOUTS_FRACTION = 0.75
# The same applies to a remedy for jobs or sessions.
MAX_JOB_OR_SESSION_HARM_FRACTION = 0.75
# The time to detect a failure is random, so figures are averaged over at least this many runs.
MIN_RUNS_TO_AVERAGE = 3
# Runs are extended by this much if recovery is still in progress at their end.
RUN_EXTENSION_FOR_RECOVERY_PS = 60 * PS_PER_S
RECOVERY_OUTCOMES_WORST_FIRST = ("not_recovered", "degraded", None, "recovered")
#: For causes that do not show as failed requests: the figure that a remedy must reduce.
JOB_OR_SESSION_METRIC_BY_CAUSE: dict[str, Callable[[Performance], float]] = {
    "jobs_lost": lambda each: each.jobs.lost if each.jobs else 0,
    "slow_redelivery": lambda each: each.jobs.longest_redelivery_s if each.jobs else 0,
    "sessions_closed": lambda each: each.sessions.still_disconnected if each.sessions else 0,
    "dead_sessions": lambda each: each.sessions.mean_disconnected_s if each.sessions else 0,
    "reconnect_storm": lambda each: each.sessions.peak_reconnects_per_s if each.sessions else 0,
}


def find_harmful_faults_and_operations(
    scenario: Scenario, records: Sequence[RunRecord]
) -> dict[Cause, int]:
    """Find the faults and operations that did harm, and the cause of the harm.

    An event did harm if the swarm did not fully recover from it, or if many requests failed.

    Returns:
        For each distinct cause, the first fault or operation that it explains, as an index into the
        list of all faults and operations in time order.
    """
    events: dict[Cause, int] = {}
    for index, event in enumerate(compute_failover_metrics(records)):
        cause = event.cause if event.outcome in ("not_recovered", "degraded") else None
        if cause and cause.code == "member_lost" and event.failed_requests:
            cause = explain_failed_requests(scenario, event, records) or cause
        if cause and cause.code == "backlog":
            # Requests also pile up while a proxy still sends them to tasks that have stopped.
            cause = next(
                (each for _, each in _explain_stale_task_list(scenario, cause.where)), cause
            )
        if (
            not cause
            and event.failed_requests
            > MIN_FAILED_REQUEST_FRACTION_FOR_REMEDY * count_requests(records[0])
        ):
            cause = explain_failed_requests(scenario, event, records)
        for each in filter(None, (cause, *event.other_causes)):
            if each is cause or all((each.code, each.where) != (c.code, c.where) for c in events):
                events.setdefault(each, index)
    return events


def explain_failed_requests(
    scenario: Scenario, event: FailoverMetrics, records: Sequence[RunRecord]
) -> Cause | None:
    """Return why requests failed before the swarm recovered from a fault or operation.

    If several mechanisms apply, the one that lasts longest is named. Return None if none is known.
    """
    if is_health_check_cause(event.cause) or (event.cause and event.cause.code == "blocked"):
        return event.cause
    cause = explain_errors_by_primary_election(scenario, event, records)
    cause = cause or explain_long_outage_after_crash(scenario, event)
    if cause is None or cause.code == "single_replica":
        cause = explain_slow_reconnection(event, records, waits_for_task=bool(cause)) or cause
    if cause := cause or explain_overload(scenario, event, records):
        return cause
    service = None if event.nodes else next(iter(event.services), None)
    causes = [
        *_explain_stale_task_list(scenario, service),
        *(_explain_task_replacement(scenario, service, event) if service else ()),
    ]
    if causes:
        return max(causes, key=lambda pair: pair[0])[1]
    return _explain_undetected_node(scenario, event)


def _explain_stale_task_list(
    scenario: Scenario, target: str | None
) -> Iterator[tuple[float, Cause]]:
    """Yield a proxy's outdated task list as a possible cause of failed requests.

    A proxy that polls for the tasks of the service `target` keeps using stopped ones until its next
    poll. The cause is paired with that mean delay in picoseconds.
    """
    polled = find_services_discovered_by_polling(scenario)
    if (service := target or next(iter(polled), None)) in polled:
        caller, interval_ps = polled[service]
        stale = message(
            "impact.stale_task_list",
            caller=caller,
            service=service,
            interval_s=interval_ps / PS_PER_S,
        )
        yield interval_ps / 2, Cause(code=CauseCode.STALE_BACKENDS, where=service, message=stale)


def _explain_task_replacement(
    scenario: Scenario, service: str, event: FailoverMetrics
) -> Iterator[tuple[float, Cause]]:
    """Yield the reasons why requests fail while the tasks of a service are being replaced.

    Each reason is paired with roughly how long it lasts, in picoseconds.
    """
    spec = scenario.services[service]
    is_rollout = event.kind in ("update", "rollback")
    is_alone = spec.replicas == 1 and not spec.is_global and event.kind != "scale"
    startup_ps = get_unready_traffic_period_ps(scenario, service)
    if startup_ps and (is_rollout or not is_alone):
        text = message("impact.not_ready", service=service, startup_s=startup_ps / PS_PER_S)
        yield startup_ps, Cause(code=CauseCode.NOT_READY, where=service, message=text)
    elif is_alone and (not is_rollout or spec.update_config.order == "stop-first"):
        text = message("impact.only_task_stopped", service=service, is_rollout=is_rollout)
        gap_ps = spec.image.startup_time + (0 if is_rollout else spec.restart_policy.delay)
        yield gap_ps, Cause(code=CauseCode.SINGLE_REPLICA, where=service, message=text)
    text = message("impact.task_stopped", service=service)
    yield 0, Cause(code=CauseCode.TASK_STOPPED, where=service, message=text)


def _explain_undetected_node(scenario: Scenario, event: FailoverMetrics) -> Cause | None:
    if event.gossip_removed_s.value is None:
        return None
    node, balancer = event.target or event.kind, scenario.outside.load_balancer
    is_behind_balancer = (
        balancer.vrrp is None
        and any(balancer.nodes == "all" or each in balancer.nodes for each in event.nodes)
        and any(load.from_ == OUTSIDE_ENDPOINT for load in scenario.workloads.values())
    )
    healthcheck_ps = balancer.healthcheck.mean_detection_time_ps if balancer.healthcheck else 0
    detection_s = max(event.gossip_removed_s.value, healthcheck_ps / PS_PER_S)
    # Each idle connection of a pool fails when it is next used, which can be long after detection.
    has_late_errors = (event.outage_s.value or 0) > 2 * detection_s and any(
        load.connection.kind != "new" for load in scenario.workloads.values()
    )
    undetected = message(
        "impact.undetected_node",
        node=node,
        # Rounded, so that events which differ only by noise share one cause.
        gossip_s=float(f"{event.gossip_removed_s.value:.3g}"),
        is_behind_balancer=is_behind_balancer,
        healthcheck_s=healthcheck_ps / PS_PER_S,
        has_late_errors=has_late_errors,
    )
    return Cause(code=CauseCode.UNDETECTED_NODE, where=node, message=undetected)


@dataclass(frozen=True, slots=True)
class FaultRemedyExperiment:
    """Runs of a scenario with faults or operations, on which remedies can be tried.

    Attributes:
        scenario: The scenario.
        records: The runs of the scenario that have been simulated so far.
        workload: The workload whose latency and errors are reported, if there is one.
        simulate: Simulates one run, given a scenario and a run index. Returns None if it is
            interrupted.
    """

    scenario: Scenario
    records: Sequence[RunRecord]
    workload: str | None
    simulate: Callable[[Scenario, int], RunRecord | None]

    def find_remedy(self, cause: Cause, event_index: int, max_tries: int) -> Recommendation | None:
        """Simulate up to `max_tries` fixes for a fault, and recommend the first one that helps.

        `event_index` is the position of the fault among the scenario's faults and operations, in
        time order. Return None if no fix helps.
        """
        propose = REMEDY_PROPOSERS_BY_CAUSE.get(cause.code)
        proposed = propose(self.scenario, cause.where) if propose else ()
        changes = [change for change in proposed if change.is_allowed(self.scenario)][:max_tries]
        tries = (self._try_remedy(change, cause, event_index) for change in changes)
        return next(filter(None, tries), None)

    def find_remedy_for_unhealthy_tasks(self, cause: Cause) -> Recommendation | None:
        """Recommend a fix for a service whose tasks fail their health checks under load.

        `cause.where` names the service. Each fix is tried on the first run that had an unhealthy
        task. Return the first fix that keeps the tasks healthy without raising the error rate, or
        None if there is none.
        """
        index = next(
            index
            for index, record in enumerate(self.records)
            if cause.where in list_unhealthy_services([record])
        )
        for change in REMEDY_PROPOSERS_BY_CAUSE[cause.code](self.scenario, cause.where):
            if not change.is_allowed(self.scenario):
                continue
            after = self.run_variant(change.apply_to(self.scenario))
            record = after and (self.simulate(after.scenario, index) if index else after.records[0])
            if after and record and cause.where not in list_unhealthy_services([record]):
                fix = self.recommend(change, after, None)
                if (fix.after.error_rate or 0.0) <= (fix.before.error_rate or 0.0):
                    return fix
        return None

    def _try_remedy(
        self, change: ScenarioChange, cause: Cause, event_index: int
    ) -> Recommendation | None:
        before: FaultRemedyExperiment | None = self
        after = self.run_variant(change.apply_to(self.scenario))
        if after is not None and after._is_still_recovering_at_end(event_index):
            duration_ps = self.scenario.duration + RUN_EXTENSION_FOR_RECOVERY_PS
            before = self.run_variant(self.scenario.model_copy(update={"duration": duration_ps}))
            after = before and before.run_variant(change.apply_to(before.scenario))
        if before is None or after is None:
            return None
        runs = min(MIN_RUNS_TO_AVERAGE, len(self.records))
        if measure_harm := JOB_OR_SESSION_METRIC_BY_CAUSE.get(cause.code):
            fix = self.recommend(change, after, event_index, before)
            limit = MAX_JOB_OR_SESSION_HARM_FRACTION * measure_harm(fix.before)
            is_worse = fix.after.outcome == "not_recovered" != fix.before.outcome
            return fix if measure_harm(fix.after) < limit and not is_worse else None
        # The age of a polled task list at the time of the event is random, so one run is too few.
        deciding_runs = runs if cause.code == "stale_backends" else 1
        before = before._copy_with_more_simulated_runs(deciding_runs)
        after = after._copy_with_more_simulated_runs(deciding_runs)
        old, new = (
            each._measure_event_impact(event_index, deciding_runs) for each in (before, after)
        )
        # Safe settings shorten an election only so much.
        is_election = cause.code == "failover"
        max_left = (
            MAX_FAILURES_LEFT_BY_TIMEOUTS_FRACTION
            if is_election
            else MAX_FAILURES_LEFT_BY_REMEDY_FRACTION
        )
        if not _is_improvement(old, new, max_left):
            return None
        failed = new.failed_requests or 0.0
        if failed >= MAX_FAILURES_LEFT_BY_REMEDY_FRACTION * (old.failed_requests or 0.0) > 0:
            # The tasks are back, but calls to the dead ones may still be blocked.
            for timeouts in propose_call_timeouts(after.scenario):
                both = after.run_variant(timeouts.apply_to(after.scenario))
                limit = MAX_FAILURES_LEFT_BY_TIMEOUTS_FRACTION * failed
                if (
                    both
                    and (both._measure_event_impact(event_index, 1).failed_requests or 0.0) < limit
                ):
                    change, after = change.combine(timeouts), both
        recommendation = self.recommend(change, after, event_index, before)
        # The first run can be a lucky one.
        has_helped = _is_improvement(
            recommendation.before, recommendation.after, MAX_FAILURES_LEFT_BY_TIMEOUTS_FRACTION
        )
        return recommendation if has_helped else None

    def recommend(
        self,
        change: ScenarioChange,
        after: FaultRemedyExperiment,
        event_index: int | None,
        before: FaultRemedyExperiment | None = None,
    ) -> Recommendation:
        """Build the recommendation for a fix, with a fault's impact before and after the fix.

        More runs are simulated first, so that the comparison rests on averages.

        Args:
            change: The fix.
            after: The runs with the fix that have been simulated so far.
            event_index: The position of the fault or operation that the fix is for, in time order.
                None if it is not for a particular one.
            before: Longer runs without the fix, if this experiment's own runs were too short.
                Defaults to this experiment.
        """
        before, runs = before or self, min(MIN_RUNS_TO_AVERAGE, len(self.records))
        is_extended = before.scenario is not self.scenario
        if not is_extended and is_cheap_to_repeat(self.records):
            runs = len(self.records)
        before = before._copy_with_more_simulated_runs(runs)
        after = after._copy_with_more_simulated_runs(runs)
        return Recommendation(
            goal="fault",
            title=change.title,
            notes=change.notes,
            set=dict(change.cli_overrides),
            before=before._measure_event_impact(event_index, len(before.records)),
            after=after._measure_event_impact(event_index, runs),
            price_per_h=after.scenario.price.per_h if after.scenario.price else None,
            failover_index=event_index,
            runs=runs if runs < len(self.records) else None,
            duration_s=after.scenario.duration / PS_PER_S if is_extended else None,
        )

    def run_variant(self, scenario: Scenario) -> FaultRemedyExperiment | None:
        """Simulate one run of a modified scenario and return it as a new experiment.

        Return None if the scenario is invalid or the simulation is interrupted.
        """
        try:
            record = self.simulate(scenario, 0)
        except ScenarioError:
            return None
        return None if record is None else replace(self, scenario=scenario, records=[record])

    def _copy_with_more_simulated_runs(self, runs: int) -> FaultRemedyExperiment:
        """Return a copy of this experiment after simulating more runs, to reach `runs` in total.

        The copy has fewer runs if the simulation is interrupted.
        """
        records = list(self.records)
        while len(records) < runs and (record := self.simulate(self.scenario, len(records))):
            records.append(record)
        return replace(self, records=records)

    def _is_still_recovering_at_end(self, event_index: int) -> bool:
        """Return whether recovery from an event was still in progress when the first run ended."""
        outcomes = self.records[0].outcomes
        return event_index < len(outcomes) and outcomes[event_index].state is None

    def _measure_event_impact(self, event_index: int | None, runs: int) -> Performance:
        """Return the recovery, failures and latency for one fault, over the first `runs` runs."""
        records = self.records[:runs]
        performance = measure_p99_latency_and_error_rate(self.scenario, records, self.workload)
        if event_index is None:
            return performance
        for event in compute_failover_metrics(records)[event_index : event_index + 1]:
            impact = {
                "outcome": event.outcome,
                "recovered_s": event.recovered_s.value,
                "failed_requests": event.failed_requests,
                "jobs": event.jobs,
                "sessions": event.sessions,
            }
            return performance.model_copy(update=impact)
        # The change has prevented the event itself, such as an OOM kill.
        return performance.model_copy(update={"outcome": "recovered", "failed_requests": 0.0})


def measure_p99_latency_and_error_rate(
    scenario: Scenario, records: Sequence[RunRecord], workload: str | None
) -> Performance:
    """Return the p99 latency and the error rate of a workload, as a result would report them."""
    if workload is None:
        return Performance()
    metrics = compute_workload_metrics(workload, scenario.load[workload], records, brief=True)
    return Performance(p99_s=metrics.latency_s["p99"].value, error_rate=metrics.error_rate.value)


def _is_improvement(
    old: Performance, new: Performance, max_left: float = MAX_FAILURES_LEFT_BY_REMEDY_FRACTION
) -> bool:
    # A run that ends during recovery says nothing about the final outcome.
    if new.outcome not in (old.outcome, None):
        return RECOVERY_OUTCOMES_WORST_FIRST.index(
            new.outcome
        ) > RECOVERY_OUTCOMES_WORST_FIRST.index(old.outcome)
    if old.failed_requests is None or new.failed_requests is None:
        return (new.error_rate or 0.0) < max_left * (old.error_rate or 0.0)
    return new.failed_requests < max_left * old.failed_requests
