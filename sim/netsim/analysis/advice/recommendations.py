"""Simulates changes that could raise the maximum load, and keeps those that do."""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

from netsim.analysis.advice.bottlenecks.base import BottleneckCandidate
from netsim.analysis.advice.capacity import (
    CapacitySearchResult,
    LoadSearchOptions,
    LoadTester,
    find_capacity,
)
from netsim.analysis.advice.change import ScenarioChange
from netsim.analysis.advice.objectives import ServiceLevelObjectives
from netsim.analysis.advice.root_cause import RootCause, find_bottleneck
from netsim.analysis.advice.trial import Trial
from netsim.core.messages import message
from netsim.scenario.schema.root import Scenario

# A change must multiply the maximum load by this much to be recommended.
MIN_CAPACITY_GAIN_FACTOR = 1.1
# Several changes may be tried, so their confidence intervals can be wider.
SEARCH_AFTER_CHANGE = LoadSearchOptions(tolerance=0.2, max_runs=4)
# If a change is not enough for the current load, up to this many others are added to it.
MAX_EXTRA_CHANGES_PER_RECOMMENDATION = 3
MAX_BOTTLENECKS_TESTED_PER_EXTRA_CHANGE = 2


class SimulatedChange(NamedTuple):
    """A change to the scenario, with the maximum load found before and after the change."""

    change: ScenarioChange
    capacity_before: CapacitySearchResult
    capacity_after: CapacitySearchResult

    @property
    def capacity_gain_factor(self) -> float:
        """The ratio between the maximum loads after and before the change."""
        if not self.capacity_before.sustained_load_factor:
            return math.inf if self.capacity_after.sustained_load_factor else 1.0
        return (
            self.capacity_after.sustained_load_factor / self.capacity_before.sustained_load_factor
        )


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

    def find_changes_that_raise_capacity(
        self, changes: Sequence[ScenarioChange], max_count: int
    ) -> list[SimulatedChange]:
        """Simulate the changes and return up to `max_count` that help, the most effective first.

        A change helps if it raises the maximum load or ends the problems that users see now. A
        change that uses idle tasks costs nothing, so it comes before all others.
        """
        helpful: list[SimulatedChange] = []
        users_suffer = (
            self.user_facing_load_tester.reevaluate_thresholds(
                self.capacity_before.outcome_by_load_factor[1.0]
            ).status
            == "fail"
        )
        for change in changes:
            if (
                len(helpful) == max_count
                or self.user_facing_load_tester.runner.is_over_event_budget
            ):
                break
            keys = change.cli_overrides.keys()
            if any(each.change.cli_overrides.keys() == keys for each in helpful):
                continue  # A smaller step has already helped.
            after = self._find_capacity_after_change(change)
            if after is None:  # For example, the additional tasks cannot be placed.
                continue
            simulated = SimulatedChange(change, self.capacity_before, after)
            if simulated.capacity_gain_factor >= MIN_CAPACITY_GAIN_FACTOR or (
                users_suffer
                and self.user_facing_load_tester.reevaluate_thresholds(
                    after.outcome_by_load_factor[1.0]
                ).status
                == "pass"
            ):
                helpful.append(self._add_changes_until_load_is_sustained(change, after))
        return sorted(
            helpful, key=lambda s: (not s.change.uses_idle_capacity, -s.capacity_gain_factor)
        )

    def _find_capacity_after_change(self, change: ScenarioChange) -> CapacitySearchResult | None:
        """Find the maximum load after a change."""
        return find_capacity(
            self.user_facing_load_tester.runner,
            self.objectives,
            change.apply_to(self.scenario),
            self.measure_current_load(change),
            SEARCH_AFTER_CHANGE,
        )

    def _add_changes_until_load_is_sustained(
        self, change: ScenarioChange, after: CapacitySearchResult
    ) -> SimulatedChange:
        """Add further fixes to a change if it is not enough to sustain the current load.

        Each added fix targets the bottleneck that remains. `after` is the search for the maximum
        load with `change` alone applied.
        """
        for _ in range(MAX_EXTRA_CHANGES_PER_RECOMMENDATION):
            if (
                after.sustained_load_factor >= 1
                or self.user_facing_load_tester.runner.is_over_event_budget
            ):
                break
            tester = replace(self.user_facing_load_tester, run_length=after.run_length)
            variant = change.apply_to(self.scenario)
            cause = find_bottleneck(tester, variant, after, MAX_BOTTLENECKS_TESTED_PER_EXTRA_CHANGE)
            proposed = cause.bottleneck.proposed_changes if cause else ()
            allowed = [each for each in proposed if each.is_allowed(variant)]
            if cause is None or not allowed:
                break
            if cause.bottleneck.is_on_load_generator:
                # Changing the clients is no part of fixing the swarm.
                note = message("change.next_limit", resource=cause.bottleneck.description)
                change = change._replace(notes=(*change.notes, note))
                break
            combined = change.combine(allowed[0])
            search = self._find_capacity_after_change(combined)
            if (
                not search
                or search.sustained_load_factor
                < MIN_CAPACITY_GAIN_FACTOR * after.sustained_load_factor
            ):
                break
            change, after = combined, search
        return SimulatedChange(change, self.capacity_before, after)


def propose_changes_to_relieve_bottlenecks(
    search: CapacitySearchResult, current_cause: RootCause | None, bottleneck: RootCause | None
) -> list[ScenarioChange]:
    """Propose scenario changes, such as more replicas, that could relieve the bottlenecks.

    `current_cause` is what causes problems at the current load, and `bottleneck` is what limits the
    maximum load. If the system is overloaded, the changes are sized to handle the current load.
    """
    causes = filter(None, (current_cause, bottleneck))
    candidates = list({each.bottleneck.description: each.bottleneck for each in causes}.values())

    current, factor = search.outcome_by_load_factor[1.0].trial, search.max_load_factor.value
    scaled: Sequence[BottleneckCandidate] = ()
    if current is not None and factor and factor < 1:
        scaled = current.find_bottlenecks_with_fixes_for_overload(search.estimate_overload())
    return [
        change
        for candidate in candidates
        for change in (
            candidate.find_candidate_for_same_resource(scaled) or candidate
        ).proposed_changes
    ]
