"""Capacity: the load at which an expectation fails, 1 % of the requests fail or a backlog grows, found by trying."""

from __future__ import annotations

import math
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from netsim.analysis.advice.bisection import Edge, Look, Space, find_edge
from netsim.analysis.advice.objectives import Kept
from netsim.analysis.advice.steady_state import Span
from netsim.analysis.advice.sustainability import ERRORS, WAITS, Outcome, carried
from netsim.analysis.advice.trial import Trial
from netsim.scenario.problems import ScenarioError

if TYPE_CHECKING:
    from netsim.analysis.advice.bottlenecks import Suspect
    from netsim.analysis.advice.trial_runner import Bench
    from netsim.scenario.schema.root import Scenario

#: The search goes so many times up and down from the present load.
MAX_FACTOR = 1024.0
#: How near the ends of the interval are, as a share.
TOLERANCE = 0.08
MAX_TRIALS = 9
#: A table that ends so little after what trials showed is what ends it: a run that was long enough has met it.
SOONER = 1.1


@dataclass(slots=True)
class Capacity:
    """How many times the present load is carried, with its 95 % interval: it holds the last load that was carried and the first that
    was not, and what other random numbers would make of them.

    None where the search found no such load; ``low`` was carried then. ``counted``: a table that new connections fill over minutes, if that is what ends
    first. ``outcomes``: by factor, all that was tried; ``span``: how long these trials were.
    """

    value: float | None
    low: float | None
    high: float | None
    span: Span
    counted: Suspect | None = None
    outcomes: dict[float, Outcome] = field(default_factory=dict)

    @property
    def least(self) -> float:
        """What is surely carried where the end was not found."""
        return self.value or self.low or 0.0

    @property
    def full(self) -> float:
        """How much of what is fullest is in use where it ends, as the largest load that was carried tells it; 1 where waiting tells
        nothing."""
        good = {factor: one.fullest for factor, one in self.outcomes.items() if one.side == "good"}
        if not self.value or not good:
            return 1.0
        share = good[max(good)] * self.value / max(good)
        return share if WAITS < share < 1 else 1.0

    @property
    def beyond(self) -> float | None:
        """The smallest load that was tried and not carried."""
        return min((x for x, one in self.outcomes.items() if one.side == "bad"), default=None)


def expecting(scenario: Scenario, kept: Kept) -> Scenario:
    """The scenario with other expectations."""
    return scenario.model_copy(update={"thresholds": tuple(kept.texts)})


@dataclass(frozen=True, slots=True)
class Trials:
    """Tries loads on variants of one scenario, judged by what is ``kept``, all with the same random numbers."""

    bench: Bench
    kept: Kept
    span: Span

    def outcome(self, scenario: Scenario, factor: float) -> Outcome:
        """What the scenario does at ``factor`` times its load."""
        return self.bench.outcome(expecting(self.span.at(scenario, factor), self.kept), self.kept)

    def judged(self, one: Outcome) -> Outcome:
        """The same trial by what is kept here."""
        if one.trial is None:
            return one
        return carried(
            one.trial.expecting(expecting(one.trial.scenario, self.kept)), self.kept, False
        )


def find_capacity(
    bench: Bench,
    kept: Kept,
    scenario: Scenario,
    replications: int,
    usual: Trial | None = None,
    full: float = 1.0,
) -> Capacity | None:
    """The capacity of a scenario in normal times. ``replications``: of the run that asks, which trials are a part of; ``usual``: the
    first of them, if it is known; ``full``: `Capacity.full` of the scenario without a change. None if the scenario cannot be set up, or the search was stopped at once."""
    if usual is None:
        usual = bench.outcome(expecting(scenario, kept), kept).trial
    if usual is None:
        return None
    trials = Trials(bench, kept, Span.like(scenario, usual.records[0], replications))
    outcomes = {1.0: carried(usual, kept, False)}

    def look(factor: float) -> Look:
        if factor not in outcomes:
            try:
                outcomes[factor] = trials.outcome(scenario, factor)
            except ScenarioError:  # more than the language allows
                return Look("good")
        return outcomes[factor].look(factor, full)

    # What a table ends is known without trials beyond it, in which each new connection would look in vain for a place.
    table = _fullest_table(usual)
    ends = MAX_FACTOR if table is None else max(1.0, SOONER / table.share)
    highest = min(MAX_FACTOR, trials.span.highest, ends)
    space = Space(1 / MAX_FACTOR, highest, True, False, TOLERANCE, 4.0)
    edge = find_edge(look, space, 1.0, MAX_TRIALS, lambda: bench.stop() or bench.spent, check=False)
    value = _told(edge, outcomes)
    low, high = edge.good, edge.bad
    if value and low is not None and high is not None:
        chance = ERRORS * usual.spread * _shorter(usual, outcomes[low].trial, low)
        low, high = min(low, value / (1 + chance)), max(high, value * (1 + chance))
    return _with_tables(Capacity(value, low, high, trials.span, None, outcomes), usual)


def _shorter(usual: Trial, other: Trial | None, factor: float) -> float:
    """How many times as far chance moves a trial at ``factor`` times the load as it moves the usual one: by the root of the requests."""
    seconds = usual.seconds() if other is None else other.seconds()
    return math.sqrt(usual.seconds() / (seconds * factor))


def _told(edge: Edge, outcomes: dict[float, Outcome]) -> float | None:
    """The edge as the last good point sees it, if that is between the ends: its use of what is full next is known better than
    where between two trials it crossed the line."""
    if edge.good is None or edge.bad is None:
        return 0.0 if edge.ending == "all bad" else None
    told = outcomes[edge.good].look(edge.good).edge if edge.good in outcomes else None
    return told if told is not None and edge.good < told < edge.bad else edge.value


def _with_tables(capacity: Capacity, present: Trial) -> Capacity:
    """What new connections use up over minutes counts as well: it grows with the load."""
    fullest = _fullest_table(present)
    if fullest is None or capacity.value == 0:
        return capacity
    edge = 1 / fullest.share
    later = edge > MAX_FACTOR if capacity.value is None else capacity.value * SOONER <= edge
    return (
        capacity
        if later
        else Capacity(edge, edge / 1.02, edge * 1.02, capacity.span, fullest, capacity.outcomes)
    )


def _fullest_table(present: Trial) -> Suspect | None:
    """Of those that new connections fill over minutes; None if there is none."""
    tables = [one for one in present.suspects if one.counted and one.share > 0]
    return max(tables, key=lambda one: one.share, default=None)
