"""Finds the faults and operations that hurt, and simulates remedies with the same seeds."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Literal

from netsim.analysis.advice.change import ScenarioChange, join_changes
from netsim.analysis.advice.patch import describe_edits
from netsim.analysis.advice.remedies import choose_cause_to_fix, propose_remedies
from netsim.analysis.advice.search import Assessment, ChangeSearch, Goal
from netsim.analysis.advice.trial_runner import is_cheap_to_repeat
from netsim.analysis.experiment.steady_state import count_requests
from netsim.core.cause import Cause
from netsim.core.time_units import PS_PER_S
from netsim.results.metrics.failovers import compute_failover_metrics
from netsim.results.metrics.health_checks import list_unhealthy_services
from netsim.results.metrics.workloads import compute_workload_metrics
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.failovers import FailoverMetrics
from netsim.results.schema.summary import Performance, Recommendation
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario

# An event needs a remedy if more than this fraction of a run's requests fail because of it.
MIN_FAILED_REQUEST_FRACTION_FOR_REMEDY = 0.01
# A recommendation is complete once it leaves less than this fraction of the failed requests.
MAX_FAILURES_LEFT_BY_REMEDY_FRACTION = 0.5
# One change helps if it leaves less than this fraction of the harm. A count of failed requests must
# also fall by this many standard deviations.
MAX_HARM_LEFT_BY_STEP_FRACTION, MIN_FAILURE_DROP_Z_SCORE = 0.75, 2
# Causes with a smaller share of the failed requests get no remedy.
MIN_CAUSE_SHARE = 0.1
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


@dataclass(frozen=True)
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
        # The age of a polled task list at the time of the event is random, so one run is too few.
        runs = min(MIN_RUNS_TO_AVERAGE, len(self.records)) if cause.code == "stale_backends" else 1
        before = EventAssessment(replace(self, records=self.records[:runs]), event_index, cause)
        goal, search = _EventGoal(before), ChangeSearch.in_memory(self.scenario, max_tries)
        search.remember(goal, (), before)
        for changes in search.iter_steps(goal):
            changes = search.improve(goal, changes, 1)
            after = search.assess(goal, changes)
            assert after is not None
            old = before.run_as_long_as(after).runs
            longer = None if old.scenario is self.scenario else old
            fix = self.recommend(join_changes(changes), after.runs, event_index, longer)
            if _has_less_harm(fix.after, fix.before, cause):  # The first run can be a lucky one.
                return fix
        return None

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
        for change in propose_remedies(self.scenario, cause.code, cause.where):
            if not change.is_allowed(self.scenario):
                continue
            after = self.run_variant(change.apply_to(self.scenario))
            record = after and (self.simulate(after.scenario, index) if index else after.records[0])
            if after and record and cause.where not in list_unhealthy_services([record]):
                fix = self.recommend(change, after, None)
                if (fix.after.error_rate or 0.0) <= (fix.before.error_rate or 0.0):
                    return fix
        return None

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
        old = before._measure_event_impact(event_index, len(before.records))
        new = after._measure_event_impact(event_index, runs)
        return build_recommendation("fault", self.scenario, change, old, new).model_copy(
            update={
                "failover_index": event_index,
                "runs": runs if runs < len(self.records) else None,
                "duration_s": after.scenario.duration / PS_PER_S if is_extended else None,
            }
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


@dataclass
class EventAssessment(Assessment):
    """The harm that one fault or operation does.

    Attributes:
        runs: The runs with the event.
        event_index: Its position among the faults and operations, in time order.
        cause: The only cause to address. By default, all recorded causes are addressed.
        max_harm: The failed requests, or the harm that `cause` stands for, that are acceptable.
        metric_cause: The cause that decides which harm is measured. Defaults to `cause`.
    """

    runs: FaultRemedyExperiment
    event_index: int
    cause: Cause | None = None
    max_harm: float = 0.0
    metric_cause: Cause | None = None

    @cached_property
    def impact(self) -> Performance:
        """The outcome and the failed requests, as a mean over the runs."""
        return self.runs._measure_event_impact(self.event_index, len(self.runs.records))

    @property
    def harm(self) -> float:
        """The failed requests, or the figure of jobs or sessions that the cause stands for."""
        return _measure_harm(self.impact, self.metric_cause or self.cause)

    @property
    def is_met(self) -> bool:
        """Whether clients recovered with no more than the acceptable harm."""
        outcomes = ("recovered", "degraded") if self.max_harm else ("recovered",)
        return self.impact.outcome in outcomes and self.harm <= self.max_harm

    def improves_on(self, before: EventAssessment) -> bool:
        """Return whether the outcome is better, or the harm is clearly smaller."""
        old = before.run_as_long_as(self) if self.metric_cause else before
        return _has_less_harm(self.impact, old.impact, self.metric_cause, len(self.runs.records))

    def has_other_cause(self, before: EventAssessment) -> bool:
        """Return whether requests still fail, but no longer for the main reason of `before`."""
        old, new = ([(c.code, c.where) for c in each.list_causes()] for each in (before, self))
        return bool(old and new) and old[0] not in new

    def run_as_long_as(self, other: EventAssessment) -> EventAssessment:
        """Return this assessment, with longer runs if those of `other` had to be extended."""
        return (
            self._extended if other.runs.scenario.duration > self.runs.scenario.duration else self
        )

    @cached_property
    def _extended(self) -> EventAssessment:
        scenario = self.runs.scenario
        duration_ps = scenario.duration + RUN_EXTENSION_FOR_RECOVERY_PS
        longer = self.runs.run_variant(scenario.model_copy(update={"duration": duration_ps}))
        runs = longer and longer._copy_with_more_simulated_runs(len(self.runs.records))
        return replace(self, runs=runs or self.runs)

    def list_causes(self) -> list[Cause]:
        """Return what kept the swarm from recovering, and the main causes of the harm."""
        events = compute_failover_metrics(self.runs.records)[self.event_index :][:1]
        return (
            [self.cause] if self.cause else [c for each in events for c in list_main_causes(each)]
        )

    def propose_changes(self) -> Iterator[ScenarioChange]:
        """Yield the remedies for the causes."""
        for cause in self.list_causes():
            yield from propose_remedies(self.runs.scenario, cause.code, cause.where)


def list_main_causes(event: FailoverMetrics) -> list[Cause]:
    """Return the causes of an event's harm that are worth a remedy, the most important first."""
    large = (each for each in event.causes if (each.share or 0) >= MIN_CAUSE_SHARE)
    return list(
        dict.fromkeys(filter(None, (choose_cause_to_fix(event), *large, *event.other_causes)))
    )


@dataclass(eq=False)
class _EventGoal(Goal[EventAssessment]):
    """Halving the harm that an event did in `original`."""

    original: EventAssessment

    def assess(self, scenario: Scenario) -> EventAssessment | None:
        old = self.original
        if (runs := old.runs.run_variant(scenario)) is None:
            return None
        is_unfinished = runs._is_still_recovering_at_end(old.event_index)
        max_harm = MAX_FAILURES_LEFT_BY_REMEDY_FRACTION * old.harm
        new = EventAssessment(runs, old.event_index, None, max_harm, old.cause)
        new = new._extended if is_unfinished else new
        return replace(new, runs=new.runs._copy_with_more_simulated_runs(len(old.runs.records)))


def build_recommendation(
    goal: Literal["capacity", "fault"],
    scenario: Scenario,
    change: ScenarioChange,
    before: Performance,
    after: Performance,
) -> Recommendation:
    """Describe a change to a scenario that helped, with the edits of its files."""
    price = change.apply_to(scenario).price
    return Recommendation(
        goal=goal,
        title=change.title,
        notes=change.list_notes(),
        set=dict(change.cli_overrides),
        **describe_edits(scenario, change),
        before=before,
        after=after,
        price_per_h=price.per_h if price else None,
    )


def measure_p99_latency_and_error_rate(
    scenario: Scenario, records: Sequence[RunRecord], workload: str | None
) -> Performance:
    """Return the p99 latency and the error rate of a workload, as a result would report them."""
    if workload is None:
        return Performance()
    metrics = compute_workload_metrics(workload, scenario.load[workload], records, brief=True)
    return Performance(p99_s=metrics.latency_s["p99"].value, error_rate=metrics.error_rate.value)


def _measure_harm(impact: Performance, cause: Cause | None) -> float:
    if measure := cause and JOB_OR_SESSION_METRIC_BY_CAUSE.get(cause.code):
        return measure(impact)
    return impact.failed_requests or 0.0


def _has_less_harm(
    new: Performance, old: Performance, cause: Cause | None, runs: int | None = None
) -> bool:
    """Compare two impacts. With `runs`, a drop in failed requests must exceed Poisson noise."""
    new_harm, old_harm = _measure_harm(new, cause), _measure_harm(old, cause)
    is_smaller = new_harm < MAX_HARM_LEFT_BY_STEP_FRACTION * old_harm
    if cause and cause.code in JOB_OR_SESSION_METRIC_BY_CAUSE:
        return is_smaller and not new.outcome == "not_recovered" != old.outcome
    # A run that ends during recovery says nothing about the final outcome.
    if new.outcome not in (old.outcome, None):
        rank = RECOVERY_OUTCOMES_WORST_FIRST.index
        return rank(new.outcome) > rank(old.outcome)
    noise = math.sqrt((new_harm + old_harm) / runs) if runs else 0.0
    return is_smaller and old_harm - new_harm >= MIN_FAILURE_DROP_Z_SCORE * noise
