"""Simulates changes that could raise the maximum load, and keeps those that do."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

from netsim.analysis.advice.capacity import CapacitySearch, LoadTester, find_capacity
from netsim.analysis.advice.change import ScenarioChange
from netsim.analysis.advice.objectives import Objectives
from netsim.analysis.advice.root_cause import find_bottleneck
from netsim.core.messages import message
from netsim.scenario.schema.root import Scenario

# A change must multiply the maximum load by this much to be recommended.
MIN_CAPACITY_GAIN = 1.1
# If a change is not enough for the current load, up to this many others are added to it.
MAX_FOLLOW_UPS = 3
MAX_FOLLOW_UP_CANDIDATES = 2


class SimulatedChange(NamedTuple):
    """A change with the capacity searches before and after it."""

    change: ScenarioChange
    before: CapacitySearch
    after: CapacitySearch

    @property
    def gain(self) -> float:
        """The ratio between the maximum loads after and before the change."""
        if not self.before.sustained_factor:
            return math.inf if self.after.sustained_factor else 1.0
        return self.after.sustained_factor / self.before.sustained_factor


@dataclass(frozen=True, slots=True)
class CapacityExperiment:
    """Tries changes on a scenario whose maximum load is known.

    Attributes:
        scenario: The scenario in steady state.
        before: Its capacity search.
        objectives: The thresholds that define the maximum load.
        user_tester: Judges trials by the user-facing thresholds only.
        runs: The number of original runs.
    """

    scenario: Scenario
    before: CapacitySearch
    objectives: Objectives
    user_tester: LoadTester
    runs: int

    def find_helpful(
        self, changes: Sequence[ScenarioChange], max_count: int
    ) -> list[SimulatedChange]:
        """Return the first `max_count` changes that help, by decreasing gain.

        A change helps if it raises the maximum load or ends the problems that users see now.
        """
        helpful: list[SimulatedChange] = []
        users_suffer = self.user_tester.rejudge(self.before.outcomes[1.0]).status == "fail"
        for change in changes:
            if len(helpful) == max_count or self.user_tester.runner.is_over_budget:
                break
            after = self._search_with(change, self.before)
            if after is None:  # For example, the additional tasks cannot be placed.
                continue
            simulated = SimulatedChange(change, self.before, after)
            if simulated.gain >= MIN_CAPACITY_GAIN or (
                users_suffer and self.user_tester.rejudge(after.outcomes[1.0]).status == "pass"
            ):
                helpful.append(self._add_follow_ups(change, after))
        return sorted(helpful, key=lambda simulated: -simulated.gain)

    def _search_with(self, change: ScenarioChange, guide: CapacitySearch) -> CapacitySearch | None:
        """Search for the maximum load after a change, starting from what `guide` found."""
        return find_capacity(
            self.user_tester.runner,
            self.objectives,
            change.apply_to(self.scenario),
            self.runs,
            max_utilization=guide.utilization_at_capacity,
        )

    def _add_follow_ups(self, change: ScenarioChange, after: CapacitySearch) -> SimulatedChange:
        """Also relieve the next bottlenecks, until the current load is sustained."""
        for _ in range(MAX_FOLLOW_UPS):
            if after.sustained_factor >= 1 or self.user_tester.runner.is_over_budget:
                break
            tester = replace(self.user_tester, length=after.length)
            variant = change.apply_to(self.scenario)
            cause = find_bottleneck(tester, variant, after, MAX_FOLLOW_UP_CANDIDATES)
            if cause is None or not cause.candidate.changes:
                break
            if cause.candidate.is_load_generator:
                # Changing the clients is no part of fixing the swarm.
                note = message("change.next_limit", resource=cause.candidate.description)
                change = change._replace(notes=(*change.notes, note))
                break
            combined = change.combine(cause.candidate.changes[0])
            search = self._search_with(combined, after)
            if not search or search.sustained_factor < MIN_CAPACITY_GAIN * after.sustained_factor:
                break
            change, after = combined, search
        return SimulatedChange(change, self.before, after)
