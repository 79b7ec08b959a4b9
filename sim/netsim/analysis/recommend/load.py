"""Recommendations for a verdict that fails, and for more headroom."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import NamedTuple

from netsim.analysis.capacity.bottlenecks.base import BottleneckCandidate
from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.improvement import MIN_CHANGE_FACTOR
from netsim.analysis.experiment.needs import OutOfBudget
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import CHANGE, StoppingRule
from netsim.analysis.recommend.candidates import Candidate, iter_recommendations
from netsim.analysis.recommend.change import ScenarioChange, list_scaled_counts
from netsim.analysis.recommend.gain import choose_higher_load, find_higher_max_load
from netsim.analysis.recommend.harm import (
    build_recommendation,
    find_harmful_faults_and_operations,
    follow_recovery,
    recommend,
    repeat,
)
from netsim.analysis.recommend.performance import compare_performance
from netsim.analysis.recommend.search import Attempt, Objective
from netsim.analysis.recommend.violations import Misses, create_goal
from netsim.analysis.recommend.worth import is_worth_recommending
from netsim.core.messages import Message, message
from netsim.results.impact.outcome import is_missed
from netsim.results.schema.summary import Performance, Recommendation, Summary

#: Goals in the order in which they are pursued, each with its assessment if that is known.
Goals = dict[Objective[Misses], Misses | None]


class CapacityLimit(NamedTuple):
    """A max load, the summary with it, and the resources that recommendations should relieve."""

    found: MaxLoad
    summary: Summary
    suspects: list[BottleneckCandidate]

    @property
    def is_exceeded(self) -> bool:
        """Whether the current load is not sustained even while all nodes are up."""
        return self.summary.load_status in ("overloaded", "failing") and not self.is_outdated

    @property
    def is_outdated(self) -> bool:
        """Whether the scenario scales its bottleneck, so that it applies only before that."""
        names = {each.top_service or each.owner_name for each in self.suspects}
        return any(list_scaled_counts(self.found.peaks[0].system, name) for name in names)

    def propose_changes(self) -> Iterator[ScenarioChange]:
        """Yield the changes that may relieve the suspects, without a run."""
        evidence = self.found.lowest_failure or self.found.evidence[1.0]
        return Misses([evidence], self.suspects).propose_changes()


def iter_verdict_recommendations(
    runner: Runner,
    verdict: Sequence[Evidence],
    workload: str | None,
    limit: CapacityLimit | None,
    attempt: Attempt,
) -> Iterator[Recommendation]:
    """Yield alternative ways to pass at the current load: the plain change, then the cheapest.

    Args:
        runner: Decides the experiments.
        verdict: The evidence of `Runner.iter_verdict`.
        workload: The one whose latency and errors are reported.
        limit: The max load, if the current load exceeds it.
        attempt: The bounds of the search.
    """
    original = verdict[0]
    goals = _list_verdict_goals(runner, verdict, limit)
    event_index = None if limit else _find_worst_event(original)

    def describe(candidate: Candidate[Misses]) -> Recommendation | None:
        recommendation = _describe_candidate(runner, original, candidate, workload, event_index)
        if candidate.is_first_step:
            recommendation = recommendation.model_copy(update={"is_first_step": True})
        # On a large swarm, the thresholds say enough.
        elif limit and not (limit.found.is_costly and recommendation.before.thresholds):
            with suppress(OutOfBudget):  # The change has been tested at the current load.
                with_gain = _add_max_load(runner, original, recommendation, limit, candidate.change)
                recommendation = with_gain or recommendation
        passes = candidate.result.is_met and not Misses(verdict).is_met
        return (
            recommendation
            if is_worth_recommending(recommendation.before, recommendation.after, passes=passes)
            else None
        )

    return iter_recommendations(
        original.experiment,
        goals,
        attempt,
        describe,
        runner,
        starts_plain=True,
        load=1.0 if limit else None,
    )


def iter_headroom_recommendations(
    runner: Runner, verdict: Sequence[Evidence], limit: CapacityLimit, attempt: Attempt
) -> Iterator[Recommendation]:
    """Yield alternative ways to relieve the confirmed bottlenecks, the cheapest first."""
    original = verdict[0]
    # A higher load is only a direction, and no promise.
    load = choose_higher_load(limit.found)
    goals = _aim_at(runner, limit, load, CHANGE.at_most(1))

    def describe(candidate: Candidate[Misses]) -> Recommendation | None:
        change = _mention_full_client_pool(candidate)
        figures = [Performance(), Performance()]
        if first_run := _repeat_with(runner, original, change):
            after = repeat(runner, first_run, original.runs)
            figures = compare_performance(original, after, limit.summary.workload)
        recommendation = build_recommendation(
            "capacity", original.experiment.system, change, *figures
        )
        with_gain = _add_max_load(runner, original, recommendation, limit, change)
        if with_gain and is_worth_recommending(with_gain.before, with_gain.after):
            return with_gain
        return None

    return iter_recommendations(
        original.experiment, goals, attempt, describe, runner, shrinks=False, load=load
    )


def _mention_full_client_pool(candidate: Candidate[Misses]) -> ScenarioChange:
    """Return the change of a candidate, with a note if a load generator limits its effect."""
    change = candidate.change
    pool = candidate.result.find_full_client_pool()
    if pool is None:
        return change
    note = message("change.next_limit", resource=pool.description)
    return change._replace(notes=(*change.notes, note))


def _list_verdict_goals(
    runner: Runner, verdict: Sequence[Evidence], limit: CapacityLimit | None
) -> Goals:
    """Return the goals of a search. The first is the cheapest test, and the last the verdict."""
    original = verdict[0]
    repeats = runner.count_repeats(original)
    rule = CHANGE if repeats else CHANGE.at_most(1)
    goals: Goals = {}
    experiments = [evidence.experiment for evidence in verdict]
    if limit:  # Its peaks stand for those of the verdict.
        goals = _aim_at(runner, limit, 1.0, rule)
        experiments = [original.experiment]
    few_runs = CHANGE.at_most(min(original.runs, 1 + rule.runs))
    goals[create_goal(runner, experiments, few_runs)] = None
    if repeats == original.runs:  # The failure may be too rare for the first run.
        all_runs = StoppingRule.exactly(original.runs)._replace(may_extend=bool(original.longer))
        goals[create_goal(runner, experiments, all_runs)] = None
    return goals


def _aim_at(runner: Runner, limit: CapacityLimit, load: float, rule: StoppingRule) -> Goals:
    """Return the goal that all peaks pass at a load, starting with the bottlenecks."""
    peaks = limit.found.peaks
    goal = create_goal(runner, [peak.at_load(load) for peak in peaks], rule)
    known = limit.found.evidence.get(load)
    start = Misses([known]) if known and known.runs and len(peaks) == 1 else goal.assess(peaks[0])
    if start is None:
        return {goal: None}
    return {goal: replace(start, suspects=limit.suspects)}


def _describe_candidate(
    runner: Runner,
    original: Evidence,
    candidate: Candidate[Misses],
    workload: str | None,
    event_index: int | None,
) -> Recommendation:
    change = _mention_full_client_pool(candidate)
    if not candidate.result.is_met:
        change = change._replace(notes=(*change.notes, _name_next_problem(candidate.result)))
    after = candidate.result.evidence[0]
    if event_index is None:
        recommendation = recommend(runner, original, change, after, workload)
        return recommendation.model_copy(update={"goal": "thresholds"})
    if original.records[0].outcomes[event_index].state:
        after = follow_recovery(runner, after, event_index)
    return recommend(runner, original, change, after, workload, event_index)


def _name_next_problem(left: Misses) -> Message:
    """Return a note on the check that a change leaves missed, with its cause if that is known."""
    check = left.unmet[0].worst_check
    if check is None or not is_missed(check):
        return message("change.not_enough")
    cause = left.main_cause[0] if left.main_cause else None
    return message(
        "change.next_problem",
        threshold=check.implicit or check.text,
        cause=cause.message if cause else None,
        is_failure=bool(cause and cause.share),
    )


def _repeat_with(runner: Runner, original: Evidence, change: ScenarioChange) -> Evidence | None:
    """Return a run of the scenario with a change, if it is cheap and shows the steady state."""
    experiment = original.experiment
    if experiment.system.has_task_changes or runner.count_repeats(original) < original.runs:
        return None
    return runner.decide(experiment.with_changes([change]))


def _add_max_load(
    runner: Runner,
    original: Evidence,
    recommendation: Recommendation,
    limit: CapacityLimit,
    change: ScenarioChange,
) -> Recommendation | None:
    """Return a recommendation with the max load before and after, if it clearly rises."""
    before = limit.found
    is_hopeless = not before.factor.value and recommendation.after.error_rate == 1
    if is_hopeless:
        return None
    peaks = [peak.with_changes([change]) for peak in before.peaks]
    known = _repeat_with(runner, original, change)
    after = find_higher_max_load(runner, before, peaks, MIN_CHANGE_FACTOR, [known] if known else [])
    if after is None:
        return None
    load_rps = limit.summary.load_rps or 0
    old = _with_max_load(recommendation.before, before, load_rps)
    new = _with_max_load(recommendation.after, after, load_rps)
    return recommendation.model_copy(update={"goal": "capacity", "before": old, "after": new})


def _with_max_load(figures: Performance, found: MaxLoad, load_rps: float) -> Performance:
    return figures.model_copy(update={"factor": found.factor, "rps": found.compute_rps(load_rps)})


def _find_worst_event(original: Evidence) -> int | None:
    """Return the index of the fault or operation that did the most harm, if any did."""
    events = original.metrics.failovers if original.metrics else ()
    failing = (index for index, each in enumerate(events) if each.failed_requests)
    harmful = [*find_harmful_faults_and_operations(original).values(), *failing]
    return max(harmful, key=lambda index: events[index].failed_requests, default=None)
