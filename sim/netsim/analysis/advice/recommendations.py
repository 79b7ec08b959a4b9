"""The first steps of the search for changes that raise the maximum load."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

from netsim.analysis.advice.bottlenecks.base import BottleneckCandidate
from netsim.analysis.advice.capacity import (
    CapacitySearchResult,
    LoadSearchOptions,
    LoadTester,
    find_capacity,
)
from netsim.analysis.advice.change import ScenarioChange, join_changes
from netsim.analysis.advice.load_goal import LoadAssessment, LoadGoal
from netsim.analysis.advice.objectives import ServiceLevelObjectives
from netsim.analysis.advice.root_cause import BOTTLENECK_TEST_OVERLOAD_FACTOR
from netsim.analysis.advice.search import ChangeSearch
from netsim.analysis.advice.trial import Trial
from netsim.core.messages import message
from netsim.scenario.schema.root import Scenario

# A change must multiply the maximum load by this much to be recommended.
MIN_CAPACITY_GAIN_FACTOR = 1.1
# Several changes may be tried, so their confidence intervals can be wider.
SEARCH_AFTER_CHANGE = LoadSearchOptions(tolerance=0.2, max_runs=4, may_be_coarse=True)
# If a change is not enough for the current load, up to this many others are added to it.
MAX_FURTHER_STEPS = 3
# Hardware comes last, after two sizes of each busy service's limits.
MAX_TRIES_PER_STEP = 10
# Half a remedy for an overload is of little use, so completing one may exceed the budget.
OVERLOAD_BUDGET_FACTOR = 2


class SimulatedChange(NamedTuple):
    """A change to the scenario, with the maximum load found before and after the change."""

    change: ScenarioChange
    capacity_before: CapacitySearchResult
    capacity_after: CapacitySearchResult


@dataclass(frozen=True, slots=True)
class CapacityExperiment:
    """Tries changes on a scenario whose maximum load is known.

    Attributes:
        scenario: The scenario with a constant load and without faults or operations.
        capacity_before: The maximum load of the unchanged scenario.
        objectives: The thresholds that define the maximum load.
        user_facing_load_tester: Simulates a load and checks the thresholds that users notice, which
            excludes those on utilization.
        measure_current_load: Simulates the current load after a change, or returns None to leave
            that to the search.
    """

    scenario: Scenario
    capacity_before: CapacitySearchResult
    objectives: ServiceLevelObjectives
    user_facing_load_tester: LoadTester
    measure_current_load: Callable[[ScenarioChange], Trial | None]

    def iter_changes_that_raise_capacity(
        self, bottlenecks: Sequence[BottleneckCandidate]
    ) -> Iterator[SimulatedChange]:
        """Yield alternative ways to relieve the confirmed bottlenecks, the cheapest first.

        The goal is the current load or, if that is sustained, a load above the maximum.
        """
        runner, before = self.user_facing_load_tester.runner, self.capacity_before
        search = ChangeSearch.in_memory(self.scenario, MAX_TRIES_PER_STEP)
        search.stop = lambda: runner.is_over_event_budget
        load, runs = self._choose_load(), SEARCH_AFTER_CHANGE.max_runs
        runs = runs if load == 1 else 1  # A higher load is only a direction, and no promise.
        goal = LoadGoal(
            runner, self.objectives, load, runs, is_estimate=True, run_length=before.run_length
        )
        known = before.outcome_by_load_factor.get(goal.factor)
        if known and known.trial:
            search.remember(goal, (), LoadAssessment(self.scenario, known))
        if not (bottlenecks and (start := search.assess(goal))):
            return
        search.remember(goal, (), replace(start, suspects=bottlenecks))
        budget = runner.event_budget * (OVERLOAD_BUDGET_FACTOR if load == 1 else 1)
        finisher, seen = replace(search, stop=lambda: runner.events > budget), []
        for changes in search.iter_steps(goal):
            changes = finisher.improve(goal, changes, MAX_FURTHER_STEPS)
            changes = (finisher.prune([], changes) if changes[1:] else ()) or changes
            change, result = join_changes(changes), search.assess(goal, changes)
            if change.cli_overrides in seen:  # Different first steps can have the same end.
                continue
            seen.append(change.cli_overrides)
            if result and (pool := result.find_full_client_pool()):
                note = message("change.next_limit", resource=pool.description)
                change = change._replace(notes=(*change.notes, note))
            elif result and load == 1 and not result.is_met:
                change = change._replace(notes=(*change.notes, message("change.not_enough")))
            variant, current = change.apply_to(self.scenario), self.measure_current_load(change)
            after = find_capacity(runner, self.objectives, variant, current, SEARCH_AFTER_CHANGE)
            if after and self._is_gain(after):
                yield SimulatedChange(change, before, after)

    def _choose_load(self) -> float:
        """Return the load to aim for. One that was already simulated is preferred."""
        capacity = self.capacity_before.sustained_load_factor
        if capacity < 1:
            return 1.0
        target = BOTTLENECK_TEST_OVERLOAD_FACTOR * capacity
        outcomes = self.capacity_before.outcome_by_load_factor.items()
        failing = (x for x, each in outcomes if each.trial and each.status == "fail")
        return max((x for x in failing if capacity < x <= target), default=target)

    def _is_gain(self, after: CapacitySearchResult) -> bool:
        """Return whether the maximum load has risen, or users no longer see any problem."""
        searches = (self.capacity_before, after)
        old, new = (each.sustained_load_factor for each in searches)
        judge = self.user_facing_load_tester.reevaluate_thresholds
        statuses = [judge(each.outcome_by_load_factor[1.0]).status for each in searches]
        return new > MIN_CAPACITY_GAIN_FACTOR * old or statuses == ["fail", "pass"]
