"""Ranks the changes for an incident by what they save.

The search for a verdict stops at the cheapest change that helps. After an incident, the user wants
to choose, so each proposal is simulated alone, as far as the budget goes. If the best one leaves
much of the harm, the search goes on from there.

Of the changes that remove most of the harm and miss no more thresholds than another, those without
side effects come first, even if they leave a few more failures.
"""

from __future__ import annotations

import math
from typing import NamedTuple

from netsim.analysis.experiment.improvement import MIN_REMOVED_FRACTION
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.recommend.candidates import Candidate
from netsim.analysis.recommend.change import ScenarioChange, join_changes
from netsim.analysis.recommend.harm import EventGoal, EventImpact
from netsim.analysis.recommend.search import MAX_FURTHER_STEPS, Attempt, Changes, ChangeSearch
from netsim.analysis.recommend.worth import measure_harm
from netsim.core.cause import Cause
from netsim.core.criteria import MIN_NOTICEABLE_SLOWDOWN
from netsim.core.messages import Message, message
from netsim.results.impact.outcome import is_missed
from netsim.results.schema.outcome import RECOVERY_STATES_WORST_FIRST
from netsim.results.schema.summary import Performance, Recommendation, SimulatedChange

MAX_RECOMMENDATIONS = 4


_Rank = tuple[int, int, bool, int, float]


class Ranking(NamedTuple):
    """The changes that were simulated, each kind with the best first."""

    recommendations: list[Recommendation]
    others: list[SimulatedChange]


class ChangeRanker:
    """Simulates the changes for an event. Its ranking is valid at any time."""

    def __init__(self, runner: Runner, goal: EventGoal, attempt: Attempt) -> None:
        self._goal = goal
        self._attempt = attempt
        self._base = goal.before.evidence.experiment
        self._is_cheap = (
            runner.measure_work_s(goal.before.evidence) <= runner.allowances.cheap_step_s
        )
        self._tried = list[ScenarioChange]()
        self._recommendations = list[tuple[_Rank, Recommendation]]()
        self._search = ChangeSearch(
            self._base.with_changes,
            self._find_veto,
            self._note_try,
            runner if self._is_cheap else None,
            attempt.on_veto,
        )
        self._search.remember(goal.objective, (), goal.before)

    def simulate(self) -> None:
        """Try each proposal alone, the cheapest and likeliest first, and then add to the best."""
        search = self._search
        objective = self._goal.objective
        steps = []
        for step in search.iter_steps(objective):
            steps.append(step)
            self._recommend(step)
            if not self._is_cheap and search.meets(objective, step):
                break  # Another long run could save little more.
        if not steps:
            return
        best = min(steps, key=self._rank_step)
        extended = search.improve(objective, best, MAX_FURTHER_STEPS)
        if extended != best:
            self._recommend(search.prune([objective], extended))

    def rank(self) -> Ranking:
        """Return what has been simulated so far."""
        ranked = sorted(self._recommendations, key=lambda each: each[0])
        best = [recommendation for _, recommendation in ranked[:MAX_RECOMMENDATIONS]]
        others = {}
        for change in self._tried:
            alone = self._search.recall(self._goal.objective, change.split())
            if alone and all(change.cli_overrides != each.set for each in best):
                others[repr(change.cli_overrides)] = SimulatedChange(
                    title=change.title,
                    set=dict(change.cli_overrides),
                    failed_requests=alone.impact.failed_requests or 0.0,
                    failed_before=self._goal.before.impact.failed_requests or 0.0,
                )
        return Ranking(best, sorted(others.values(), key=lambda each: each.failed_requests))

    def _find_veto(self, earlier: Changes, new: ScenarioChange) -> Message | None:
        if reason := self._attempt.find_veto(self._base.system, new):
            return reason
        current = self._search.recall(self._goal.objective, earlier)
        return message("veto.not_worth") if current and not current.justifies(new) else None

    def _note_try(self, change: ScenarioChange) -> None:
        self._tried.append(change)
        self._attempt.on_try(change)

    def _assess(self, changes: Changes) -> EventImpact:
        impact = self._search.assess(self._goal.objective, changes)
        assert impact is not None  # The search has accepted them.
        return impact

    def _recommend(self, changes: Changes) -> None:
        change = join_changes(changes)
        found = self._goal.describe(Candidate(change, self._assess(changes)))
        if found and all(found.set != each.set for _, each in self._recommendations):
            rank = rank_recommendation(found, change, self._goal.before.cause)
            self._recommendations.append((rank, found))

    def _rank_step(self, changes: Changes) -> tuple[int, float]:
        return _rank_figures(self._assess(changes).impact, self._goal.before.cause)


def rank_recommendation(
    found: Recommendation, change: ScenarioChange, cause: Cause | None
) -> _Rank:
    """Return the key by which the best change for an incident sorts first."""
    before = found.before
    after = found.after
    state, harm = _rank_figures(after, cause)
    missed = sum(map(is_missed, after.thresholds))
    leaves_much = harm > MIN_REMOVED_FRACTION * measure_harm(before, cause)
    is_slower = (after.p99_s or 0) >= MIN_NOTICEABLE_SLOWDOWN * (before.p99_s or math.inf)
    has_caveat = any(kind.side_effects or kind.is_workaround for kind in change.kinds)
    drawback = 2 if is_slower or has_caveat else bool(found.manual_steps and found.proxy_settings)
    return state, missed, leaves_much, 0 if leaves_much else drawback, harm


def _rank_figures(figures: Performance, cause: Cause | None) -> tuple[int, float]:
    """Sort by how the event ends, and then by the harm that is left."""
    state = figures.outcome or "degraded"  # It was still recovering.
    return -RECOVERY_STATES_WORST_FIRST.index(state), measure_harm(figures, cause)
