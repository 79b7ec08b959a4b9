"""Finds the faults and operations that hurt, and simulates proposals with the same seeds.

The impact of an event is its outcome (whether clients recovered) and its harm: the requests that
failed, or a figure of jobs or sessions. A change helps if the outcome is better, or if the outcome
is the same and the harm is clearly smaller.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any, NamedTuple

from netsim.analysis.capacity.diagnosis import Diagnosis
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Event, Experiment
from netsim.analysis.experiment.improvement import (
    MIN_COUNT_Z_SCORE,
    MIN_REMOVED_FRACTION,
    is_removed,
)
from netsim.analysis.experiment.rates import count_requests
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import RUNS_TO_AVERAGE, StoppingRule
from netsim.analysis.failures.resolving import resolve_event
from netsim.analysis.failures.series import CaseSeries
from netsim.analysis.recommend.candidates import Candidate, iter_recommendations
from netsim.analysis.recommend.change import ScenarioChange
from netsim.analysis.recommend.event_causes import (
    choose_cause_to_fix,
    identify_cause,
    iter_event_causes,
    list_causes_of_hangs,
    list_main_causes,
    propose_changes_for_warnings,
    propose_for_silent_connections,
    propose_shorter_phases,
)
from netsim.analysis.recommend.performance import (
    compare_performance,
    extrapolate_outage,
    find_common_period_s,
    find_event,
    measure_performance,
)
from netsim.analysis.recommend.proposals import propose_changes
from netsim.analysis.recommend.proxy_cures import describe_files_and_lines
from netsim.analysis.recommend.rebalancing import list_rebalancing_notes
from netsim.analysis.recommend.search import (
    Assessment,
    Attempt,
    Objective,
)
from netsim.analysis.recommend.worth import (
    is_about_requests,
    is_worth_recommending,
    measure_harm,
    reduces_harm,
)
from netsim.core.cause import Cause, has_trait
from netsim.core.messages import Message
from netsim.core.time_units import PS_PER_S
from netsim.results.cost import estimate_price
from netsim.results.records.accounts import WORK_KINDS
from netsim.results.schema.failovers import FailoverMetrics
from netsim.results.schema.outcome import is_better_state
from netsim.results.schema.summary import Performance, Recommendation, RecommendationGoal
from netsim.scenario.fan_out import list_unreached_services
from netsim.scenario.safety import can_move
from netsim.scenario.schema.root import Scenario

# An event needs a change if more than this fraction of a run's requests fail because of it.
MIN_FAILED_REQUEST_FRACTION_FOR_PROPOSAL = 0.01


def is_overload(cause: Cause) -> bool:
    """Return whether a cause means that there is too little capacity."""
    code, _ = identify_cause(cause)
    return has_trait(code, "queue", "overload")


def find_harmful_faults_and_operations(evidence: Evidence) -> dict[Cause, int]:
    """Find the faults and operations that did harm, and the cause of the harm.

    An event did harm if the swarm did not fully recover from it, or if many requests failed.

    Returns:
        For each distinct cause, the first fault or operation that it explains, as an index into the
        list of all faults and operations in time order.
    """
    if not evidence.metrics:
        return {}
    first_event_by_cause: dict[Cause, int] = {}
    seen = set()
    events = evidence.metrics.failovers
    has_outage = any(harm.is_ongoing for event in events for harm in event.harms)
    for index, event in enumerate(events):
        if has_outage and event.outcome == "degraded" and not (event.harms or event.other_causes):
            continue  # A change for it would seem to end an outage in which it had no part.
        for cause in _list_causes_of_harm(event, count_requests(evidence.records[0])):
            if (cause.code, cause.where) not in seen:
                seen.add((cause.code, cause.where))
                first_event_by_cause[cause] = index
    return first_event_by_cause


def _list_causes_of_harm(event: FailoverMetrics, requests: float) -> list[Cause]:
    """Return the main cause of an event if it did harm, followed by its other causes."""
    is_harmful = (
        event.outcome in ("not_recovered", "degraded")
        or event.count_failed(*WORK_KINDS) > MIN_FAILED_REQUEST_FRACTION_FOR_PROPOSAL * requests
    )
    main_cause = choose_cause_to_fix(event) if is_harmful else None
    if main_cause is None:
        return list(event.other_causes)
    return [main_cause, *event.other_causes]


@dataclass
class EventImpact(Assessment):
    """The impact of one fault or operation on the clients.

    Attributes:
        runner: Extends the runs, if they are compared with longer ones.
        evidence: The runs with the event.
        event_index: Its position among the faults and operations, in time order.
        cause: Decides which harm is measured. By default, that is the failed requests.
        original: The impact without any change, nearly all of which should go. With None, all.
        series: If the event is a row of the matrix, that row in the scenario of `evidence`.
    """

    runner: Runner
    evidence: Evidence
    event_index: int = 0
    cause: Cause | None = None
    original: EventImpact | None = None
    series: CaseSeries | None = None

    @cached_property
    def impact(self) -> Performance:
        """The outcome and the failed requests, as a mean over the runs."""
        return self.add_row_outcome(measure_performance(self.evidence, None, self.event_index))

    def add_row_outcome(self, figures: Performance) -> Performance:
        """Return figures with the damage that only the row knows of, such as a missed threshold."""
        state = self.series.row.outcome if self.series else None
        if state not in ("degraded", "not_recovered") or figures.outcome is None:
            return figures
        if not is_better_state(figures.outcome, state):
            return figures
        return figures.model_copy(update={"outcome": state, "recovered_s": None})

    @property
    def harm(self) -> float:
        """The failed requests, or the figure of jobs or sessions that the cause stands for."""
        return measure_harm(self.impact, self.cause)

    @property
    def is_met(self) -> bool:
        """Whether clients recovered with no more than the acceptable harm."""
        if self._must_be_lossless:
            return self.evidence.status == "pass"
        original_harm = self.original.harm if self.original else 0.0
        outcomes = ("recovered", "degraded") if original_harm else ("recovered",)
        return self._outcome in outcomes and is_removed(original_harm, self.harm)

    def justifies(self, change: ScenarioChange) -> bool:
        """Return whether a change is worth its cost, after earlier ones have led to this impact."""
        original = self.original or self
        is_down = any(each.code == "single_replica" for each in original.list_causes())
        lacks_capacity = self.cause and is_overload(self.cause) and not is_down
        if self._outcome == "recovered":
            if original._outcome not in ("recovered", None):
                return False  # The earlier changes have ended the lasting outage.
            if change.cost == "hardware" and not (
                lacks_capacity or change in self._warning_proposals
            ):
                return False  # More hardware hardly shortens any other outage that ends by itself.
        # A costly change must be able to help by itself, measured against the original harm.
        is_little_left = self.harm < MIN_REMOVED_FRACTION * original.harm
        is_costly = change.cost == "hardware" or any(
            kind.manual == "clients" or kind.is_workaround for kind in change.kinds
        )
        return not (is_little_left and is_costly)

    def improves_on(self, before: EventImpact) -> bool:
        """Return whether the outcome is better, or the harm is clearly smaller."""
        known = match_length(self.runner, before.evidence, self.evidence)
        if known is not before.evidence:
            before = replace(before, evidence=known)
        period_s = find_common_period_s(known, self.evidence)
        old = extrapolate_outage(before.impact, known, period_s)
        new = extrapolate_outage(self.impact, self.evidence, period_s)
        return reduces_harm(old, new, self.cause, self.evidence.runs)

    def has_other_cause(self, before: EventImpact) -> bool:
        """Return whether requests still fail, but no longer for the main reason of `before`."""
        old = [(cause.code, cause.where) for cause in before.list_causes()]
        new = [(cause.code, cause.where) for cause in self.list_causes()]
        if not old or not new:
            return False
        return old[0] not in new

    def is_like(self, other: EventImpact) -> bool:
        """Return whether both have each other's main cause, and this harm is not clearly larger."""
        if self.has_other_cause(other) or other.has_other_cause(self):
            return False
        return not other.improves_on(self)

    def list_causes(self) -> list[Cause]:
        """Return what kept the swarm from recovering, and the main causes of the harm."""
        event = self._event
        if event is None:
            return []
        causes = list(list_main_causes(event))
        if not self.cause:
            return causes
        # A service without requests has no part in the harm that another one's outage does.
        unrelated = set(list_unreached_services(self.evidence.scenario)) - {self.cause.where}
        causes = [cause for cause in causes if cause.where not in unrelated]
        # Fewer failed requests are not enough while the swarm itself cannot recover.
        is_damaged = event.outcome != "recovered" and not event.rolled_back
        is_damaged &= not any(harm.is_ongoing for harm in event.harms)  # That is worse still.
        lasting = event.outcome_cause if is_damaged else None
        scenario = self.evidence.scenario
        if lasting and lasting.where in scenario.services and lasting.code == "no_suitable_node":
            lasting = lasting if can_move(scenario, lasting.where) else None  # It never could.
        if lasting and lasting.code == self.cause.code and not is_overload(lasting):
            return [cause for cause in causes if cause.code == lasting.code]
        if self._is_costly_and_endless:
            return [cause for cause in causes if cause.code == self.cause.code] or causes
        of_same_harm = [x for x in causes if is_about_requests(x) == is_about_requests(self.cause)]
        return of_same_harm or causes

    def propose_changes(self) -> Iterator[ScenarioChange]:
        """Yield changes for silent connections, long phases, warnings on the way, and causes."""
        scenario = self.evidence.scenario
        overload = self.series.prediction.overload if self.series else None
        causes = [identify_cause(x) for x in (overload, *self.list_causes()) if x]
        # Fewer failures than this can disappear by chance, whatever the change is.
        is_significant = self.harm * self.evidence.runs >= MIN_COUNT_Z_SCORE**2
        if self._must_be_lossless:
            restarts = [("restart", where) for code, where in causes if code == "single_replica"]
            if is_significant:
                causes.append(("update", ""))
            if scenario.operations:
                causes.extend(restarts)
        if is_significant and is_about_requests(self.cause) and self._event:
            records = self.evidence.records
            causes += list_causes_of_hangs(records)
            yield from propose_for_silent_connections(scenario, records)
            yield from propose_shorter_phases(scenario, self._event)
            yield from self._warning_proposals
        for code, where in dict.fromkeys(iter_event_causes(causes)):
            yield from propose_changes(Diagnosis(scenario, code, where))

    @property
    def _outcome(self) -> str | None:
        """How the event ends. A search for fewer failed requests leaves lost sessions aside."""
        is_aside = self.series is not None and self.series.row.loses_only_sessions
        return "recovered" if is_aside and is_about_requests(self.cause) else self.impact.outcome

    @property
    def _is_costly_and_endless(self) -> bool:
        """Whether a service is lost for good, so that no long run should go to its other causes."""
        is_endless = self.series is not None and self.series.prediction.is_ongoing
        max_work_s = self.runner.allowances.cheap_step_s
        return is_endless and self.runner.measure_work_s(self.evidence, 1) > max_work_s

    @cached_property
    def _warning_proposals(self) -> list[ScenarioChange]:
        if self._event is None:
            return []
        model = self.runner.models.get(self.evidence.experiment.loaded)
        return list(propose_changes_for_warnings(self.evidence.scenario, model, self._event))

    @cached_property
    def _event(self) -> FailoverMetrics | None:
        return find_event(self.evidence, self.event_index)

    @property
    def _must_be_lossless(self) -> bool:
        event = self.evidence.experiment.event
        return isinstance(event, Event) and event.is_lossless


def repeat(runner: Runner, evidence: Evidence, runs: int) -> Evidence:
    """Return the evidence of the same experiment with exactly this many runs."""
    if runs == evidence.runs:
        return evidence
    return runner.decide(evidence.experiment, StoppingRule.exactly(runs))


def match_length(runner: Runner, evidence: Evidence, other: Evidence) -> Evidence:
    """Return some evidence, with longer runs if those of `other` had to be extended."""
    if other.case_runs or other.scenario.duration <= evidence.scenario.duration:
        return evidence
    return runner.decide(evidence.experiment.await_recovery(), StoppingRule.exactly(other.runs))


def follow_recovery(runner: Runner, evidence: Evidence, event_index: int) -> Evidence:
    """Return some evidence, with longer runs if these ended during the recovery from an event."""
    if not evidence.metrics:
        return evidence
    outcomes = evidence.records[0].outcomes
    if event_index >= len(outcomes) or outcomes[event_index].state is not None:
        return evidence
    return runner.decide(evidence.experiment.await_recovery(), StoppingRule.exactly(evidence.runs))


class EventGoal(NamedTuple):
    """The goal that an event does no harm.

    Attributes:
        objective: Simulates and assesses a changed scenario.
        before: The impact without a change.
        describe: Returns the recommendation for a change, or None if it is not worth one.
    """

    objective: Objective[EventImpact]
    before: EventImpact
    describe: Callable[[Candidate[EventImpact]], Recommendation | None]


def iter_event_recommendations(
    runner: Runner,
    known: Evidence,
    cause: Cause,
    event_index: int,
    attempt: Attempt,
    workload: str | None = None,
    guards: Sequence[Objective[Any]] = (),
    series: CaseSeries | None = None,
    veto: Callable[[CaseSeries], Message | None] = lambda changed: None,
) -> Iterator[Recommendation]:
    """Yield alternative changes that remove most of the harm of an event.

    `guards` are what a change must not make worse. `create_event_goal` has the other arguments.
    """
    goal = create_event_goal(runner, known, cause, event_index, attempt, workload, series, veto)
    goals = {goal.objective: goal.before}
    # Changes are tried side by side, unless a trial is so long that none may be wasted.
    is_cheap = (
        not known.case_runs or runner.measure_work_s(known, 1) <= runner.allowances.cheap_step_s
    )
    batches = runner if is_cheap else None
    return iter_recommendations(
        known.experiment, goals, attempt, goal.describe, batches, guards=guards
    )


def create_event_goal(
    runner: Runner,
    known: Evidence,
    cause: Cause,
    event_index: int,
    attempt: Attempt,
    workload: str | None = None,
    series: CaseSeries | None = None,
    veto: Callable[[CaseSeries], Message | None] = lambda changed: None,
) -> EventGoal:
    """Return the goal of a search for changes that remove the harm of an event.

    Args:
        runner: Decides the experiments.
        known: The runs with the event. Each change gets the same kind of run.
        cause: Decides which harm is measured.
        event_index: The position of the event in time order.
        attempt: The bounds of the search.
        workload: The one whose latency and errors are reported.
        series: The row of the matrix, if the event is one. A change is judged by its own row.
        veto: Returns why the calculation for a changed row makes its run needless.
    """
    # The age of a polled task list at the time of the event is random, so one run is too few.
    runs = min(RUNS_TO_AVERAGE, known.runs) if cause.code == "stale_backends" else 1
    before = EventImpact(runner, repeat(runner, known, runs), event_index, cause, series=series)
    rows = dict[Experiment, CaseSeries]()

    def gather(base: Experiment, rule: StoppingRule) -> list[Evidence]:
        experiment = resolve_event(runner.models, base, cause.where)
        row = series and series.screen(runner, experiment)
        if row and (reason := veto(row)):
            if isinstance(change := base.changes[-1], ScenarioChange):
                attempt.on_veto(change, reason)
            return []
        found = follow_recovery(runner, runner.decide(experiment, rule), event_index)
        if row and found.runs:
            row.add(found)
            rows[found.experiment] = row
        return [found]

    def read(found: Sequence[Evidence]) -> EventImpact | None:
        if not (found and found[0].runs):
            return None
        row = rows.get(found[0].experiment)
        return replace(before, evidence=found[0], original=before, series=row)

    def describe(candidate: Candidate[EventImpact]) -> Recommendation | None:
        rec = recommend(
            runner, known, candidate.change, candidate.result.evidence, workload, event_index
        )
        old, new = before.add_row_outcome(rec.before), candidate.result.add_row_outcome(rec.after)
        if not is_worth_recommending(old, new, cause):
            return None
        return rec.model_copy(update={"before": old, "after": new})

    return EventGoal(Objective(gather, read, StoppingRule.exactly(runs)), before, describe)


def recommend(
    runner: Runner,
    known: Evidence,
    change: ScenarioChange,
    after: Evidence,
    workload: str | None,
    event_index: int | None = None,
) -> Recommendation:
    """Describe a change, after adding runs to `after` so that the comparison rests on averages."""
    is_extended = after.experiment.period != known.experiment.period
    runs = runner.count_repeats(known)
    runs = min(runs, RUNS_TO_AVERAGE if is_extended else runs) or after.runs
    after = repeat(runner, after, runs)
    before = match_length(runner, known, after)
    old, new = compare_performance(before, after, workload, event_index)
    recommendation = build_recommendation("fault", known.experiment.system, change, old, new)
    return recommendation.model_copy(
        update={
            "failover_index": event_index,
            "period_s": find_common_period_s(before, after),
            "is_approximate": any(run.sample for run in after.case_runs),
            "runs": runs if runs < known.runs else None,
            "duration_s": after.scenario.duration / PS_PER_S if is_extended else None,
        }
    )


def build_recommendation(
    goal: RecommendationGoal,
    scenario: Scenario,
    change: ScenarioChange,
    before: Performance,
    after: Performance,
) -> Recommendation:
    """Describe a change to a scenario that helped, with the edits of its files."""
    changed = change.apply_to(scenario)
    price = estimate_price(changed)
    return Recommendation(
        goal=goal,
        title=change.title,
        notes=change.list_notes() + list_rebalancing_notes(scenario, changed),
        set=dict(change.cli_overrides),
        **describe_files_and_lines(scenario, change),
        before=before,
        after=after,
        price_per_h=price.per_h if price else None,
    )
