"""Finds the faults and operations that hurt, and simulates remedies with the same seeds."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

from netsim.analysis.advice.change import ScenarioChange
from netsim.analysis.advice.remedies import (
    REMEDY_PROPOSERS_BY_CAUSE,
    choose_cause_to_fix,
    get_remedy_proposer,
    propose_call_timeouts,
)
from netsim.analysis.advice.trial_runner import is_cheap_to_repeat
from netsim.analysis.experiment.steady_state import count_requests
from netsim.core.cause import Cause
from netsim.core.time_units import PS_PER_S
from netsim.results.metrics.failovers import compute_failover_metrics
from netsim.results.metrics.health_checks import list_unhealthy_services
from netsim.results.metrics.workloads import compute_workload_metrics
from netsim.results.records.run_record import RunRecord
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
        limit = MIN_FAILED_REQUEST_FRACTION_FOR_REMEDY * count_requests(records[0])
        is_harmful = event.outcome in ("not_recovered", "degraded") or event.failed_requests > limit
        cause = choose_cause_to_fix(event) if is_harmful else None
        for each in filter(None, (cause, *event.other_causes)):
            if all((each.code, each.where) != (c.code, c.where) for c in events):
                events.setdefault(each, index)
    return events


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
        propose = get_remedy_proposer(cause)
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
