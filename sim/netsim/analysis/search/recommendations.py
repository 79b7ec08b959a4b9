"""Recommendations for a verdict that fails, and for more headroom."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

from netsim.analysis.advice.bottlenecks.base import BottleneckCandidate
from netsim.analysis.advice.change import ScenarioChange, list_scaled_counts
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import StoppingRule
from netsim.analysis.search.capacity import MaxLoad
from netsim.analysis.search.changes import Goal
from netsim.analysis.search.gain import choose_higher_load, find_higher_max_load
from netsim.analysis.search.harm import (
    build_recommendation,
    compare_performance,
    find_harmful_faults_and_operations,
    follow_recovery,
    recommend,
    repeat,
)
from netsim.analysis.search.threshold_fixes import Misses, create_goal, iter_cures
from netsim.core.messages import message
from netsim.results.schema.summary import Performance, Recommendation, Summary

# A change must multiply the maximum load by this much to be recommended.
MIN_CAPACITY_GAIN_FACTOR = 1.1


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

    @property
    def events(self) -> int:
        """The events of the search, with which the cost of testing a change grows."""
        return sum(x.events for each in self.found.evidence.values() for x in each.records)


@dataclass
class Advisor:
    """Finds changes, and measures their effect.

    Attributes:
        runner: Decides the experiments.
        verdict: The evidence of `Runner.iter_verdict`.
        workload: The one whose latency and errors are reported.
        budget: The events after which no further change is tried.
    """

    runner: Runner
    verdict: Sequence[Evidence]
    workload: str | None
    budget: float

    def iter_verdict_fixes(self, limit: CapacityLimit | None) -> Iterator[Recommendation]:
        """Yield alternative ways to pass at the current load, the cheapest first."""
        runner, effort, original = self.runner, self.runner.effort, self.verdict[0]
        limit = limit if limit and limit.is_exceeded else None
        is_large = original.records[0].events > effort.cheap_events
        rule = effort.change.at_most(1) if is_large else effort.change
        goals = self._aim_at(limit, 1.0, rule) if limit else {}
        experiments = [original.experiment, *(x.experiment for x in self.verdict[1:] if not limit)]
        goals[
            create_goal(
                runner, experiments, effort.change.at_most(min(original.runs, 1 + rule.runs))
            )
        ] = None
        if self._can_repeat:  # The failure may be too rare for the first run.
            rule = StoppingRule.exactly(original.runs)._replace(may_extend=bool(original.longer))
            goals[create_goal(runner, experiments, rule)] = None
        budget = max(self.budget, effort.min_cure_events)
        for change, result in iter_cures(runner, original.experiment, goals, budget):
            notes = () if result.is_met else (message("change.not_enough"),)
            change = change._replace(notes=change.notes + notes)
            after = result.evidence[0]
            event_index = None if limit else _find_worst_event(original)
            if event_index is not None and original.records[0].outcomes[event_index].state:
                after = follow_recovery(runner, after, event_index)
            fix = recommend(runner, original, change, after, self.workload, event_index)
            if event_index is None:
                fix = fix.model_copy(update={"goal": "thresholds"})
            # On a large swarm, the thresholds say enough.
            if limit and not (limit.found.is_low_precision and fix.before.thresholds):
                fix = self._add_max_load(fix, limit, change) or fix
            if fix.goal != "thresholds" or Misses(self.verdict).unmet:
                yield fix

    def iter_headroom_fixes(self, limit: CapacityLimit) -> Iterator[Recommendation]:
        """Yield alternative ways to relieve the confirmed bottlenecks, the cheapest first."""
        runner = self.runner
        original = self.verdict[0]
        if (
            not limit.suspects
            or limit.is_outdated
            or limit.events > runner.effort.max_advised_search_events
        ):
            return
        # A higher load is only a direction, and no promise.
        goals = self._aim_at(
            limit, choose_higher_load(limit.found), runner.effort.change.at_most(1)
        )
        for change, result in iter_cures(runner, original.experiment, goals, self.budget):
            if pool := result.find_full_client_pool():
                note = message("change.next_limit", resource=pool.description)
                change = change._replace(notes=(*change.notes, note))
            figures = [Performance()] * 2
            for after in self._repeat_with(change):
                figures = compare_performance(
                    original, repeat(runner, after, original.runs), limit.summary.workload
                )
            fix = build_recommendation("capacity", original.experiment.system, change, *figures)
            if with_gain := self._add_max_load(fix, limit, change):
                yield with_gain

    @property
    def _can_repeat(self) -> bool:
        return self.runner.effort.is_cheap_to_repeat(self.verdict[0].records)

    def _repeat_with(self, change: ScenarioChange) -> list[Evidence]:
        """Return a run of the scenario with a change, if it is cheap and shows the steady state."""
        original = self.verdict[0].experiment
        is_useful = self._can_repeat and not original.system.has_task_changes
        return [self.runner.decide(original.with_changes([change]))] if is_useful else []

    def _aim_at(
        self, limit: CapacityLimit, load: float, rule: StoppingRule
    ) -> dict[Goal[Misses], Misses | None]:
        """Return the goal that all peaks pass at a load, starting with the bottlenecks."""
        peaks = limit.found.peaks
        known = limit.found.evidence.get(load)
        goal = create_goal(self.runner, [each.at_load(load) for each in peaks], rule)
        start = Misses([known]) if known and known.runs and not peaks[1:] else goal.assess(peaks[0])
        return {goal: start and replace(start, suspects=limit.suspects)}

    def _add_max_load(
        self, fix: Recommendation, limit: CapacityLimit, change: ScenarioChange
    ) -> Recommendation | None:
        """Return a recommendation with the max load before and after, if it clearly rises."""
        before = limit.found
        effort = self.runner.effort
        is_hopeless = not before.factor.value and fix.after.error_rate == 1
        if is_hopeless or limit.events > effort.max_advised_search_events:
            return None
        peaks = [each.with_changes([change]) for each in before.peaks]
        known = self._repeat_with(change)
        load_rps = limit.summary.load_rps or 0
        after = find_higher_max_load(self.runner, before, peaks, MIN_CAPACITY_GAIN_FACTOR, known)
        if after is None:
            return None
        old, new = (
            figures.model_copy(update={"factor": x.factor, "rps": x.compute_rps(load_rps)})
            for figures, x in ((fix.before, before), (fix.after, after))
        )
        return fix.model_copy(update={"goal": "capacity", "before": old, "after": new})


def _find_worst_event(original: Evidence) -> int | None:
    """Return the index of the fault or operation that did the most harm, if any did."""
    events = original.metrics.failovers if original.metrics else ()
    failing = (index for index, each in enumerate(events) if each.failed_requests)
    harmful = [*find_harmful_faults_and_operations(original).values(), *failing]
    return max(harmful, key=lambda index: events[index].failed_requests, default=None)
