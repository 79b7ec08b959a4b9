"""What an answer hangs on: each value that was only guessed is set to both of its ends, and the capacity is looked for again.

First one trial each tells which of them matter at all: dearer, and at most of the load that is carried. Only those are searched.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from netsim.analysis.advice.capacity import MAX_FACTOR, Capacity, Trials
from netsim.core.old_formatting import roughly
from netsim.core.stats.intervals import round_for_output
from netsim.importers.stack.assumption_comments import replace_assumptions
from netsim.scenario.problems import PathTuple, ScenarioError, format_key_path

if TYPE_CHECKING:
    from netsim.scenario.assumptions import Assumption
    from netsim.scenario.schema.root import Scenario

#: Each guess has to leave so much of the capacity, or it counts.
SPARED = 0.8
#: So many that count are searched, and told.
MAX_DECIDING = 3
MAX_TRIALS = 4
#: A trial at the load tells an end that is up to so many times as far.
NEAR = 5.0


class Deciding(NamedTuple):
    """A guess on which the capacity hangs: requests per second at its low and its high end."""

    guess: Assumption
    at_low: float
    at_high: float

    @property
    def ratio(self) -> float:
        """How many times the better end carries what the worse one does."""
        return max(self.at_low, self.at_high) / max(min(self.at_low, self.at_high), 1e-9)

    def to_dict(self) -> dict[str, Any]:
        """As in ``result.json``."""
        one = self.guess
        return {
            "path": format_key_path(one.path),
            "value": one.value,
            "low": one.low,
            "high": one.high,
            "why": one.reason,
            "at_low_per_s": round_for_output(self.at_low),
            "at_high_per_s": round_for_output(self.at_high),
            "text": self.text,
        }

    @property
    def text(self) -> str:
        """What it does, and how to know it better."""
        one = self.guess
        if one.path[0] == "services":
            what = f"a request takes {one.value} of processor time at {one.path[1]}"
        else:
            what = f"each {one.path[1]} has {one.value} cores"
        ends = f"{roughly(self.at_low)} fit with {one.low}, {roughly(self.at_high)} with {one.high}"
        return f"{what}: {ends}. {_measure(one.path)}"


def _measure(path: PathTuple) -> str:
    """How to replace a guess by what is."""
    if path[:1] == ("services",):
        return "Measure it: CPU % of a task (docker stats) / 100 / its requests per second"
    return "docker node inspect tells which there are"


class Range(NamedTuple):
    """How much is carried if all guesses that count are at their worse or better ends (1/s), and these, the most important first."""

    low: float
    high: float
    deciding: Sequence[Deciding]


def vary(trials: Trials, scenario: Scenario, capacity: Capacity, per_s: float) -> Range | None:
    """The range of a capacity. ``per_s``: requests at the present load. None where there is nothing to vary, or no capacity."""
    guesses = [one for one in scenario.assumptions if one.low != one.high]
    if not guesses or not capacity.value:
        return None
    base, deciding = capacity.value, []
    for guess in guesses:
        worse = replace_assumptions(scenario, {guess: _worse(guess)})
        if worse is not None and not _carries(trials, worse, SPARED * base):
            least = min(base, _capacity(trials, worse, SPARED * base))
            most = max(
                base,
                _capacity(
                    trials, replace_assumptions(scenario, {guess: _better(guess)}), SPARED * base
                ),
            )
            ends = (least, most) if _worse(guess) == guess.low else (most, least)
            deciding.append(Deciding(guess, ends[0] * per_s, ends[1] * per_s))
        if len(deciding) == 2 * MAX_DECIDING or trials.bench.stop():
            break
    deciding = sorted(deciding, key=lambda one: -one.ratio)[:MAX_DECIDING]
    low = min((min(one.at_low, one.at_high) for one in deciding), default=base * per_s)
    high = max((max(one.at_low, one.at_high) for one in deciding), default=base * per_s)
    if len(deciding) > 1:
        worst = replace_assumptions(scenario, {one.guess: _worse(one.guess) for one in deciding})
        best = replace_assumptions(scenario, {one.guess: _better(one.guess) for one in deciding})
        low = min(low, _capacity(trials, worst, low / per_s) * per_s)
        high = max(high, _capacity(trials, best, high / per_s) * per_s)
    return Range(low, high, deciding)


def _worse(guess: Assumption) -> str:
    """Dearer requests, but fewer cores."""
    return guess.high if guess.path[0] == "services" else guess.low


def _better(guess: Assumption) -> str:
    return guess.low if guess.path[0] == "services" else guess.high


def _carries(trials: Trials, scenario: Scenario, factor: float) -> bool:
    try:
        return trials.outcome(scenario, factor).look(factor).side != "bad"
    except ScenarioError:
        return True


def _capacity(trials: Trials, scenario: Scenario | None, start: float) -> float:
    """Times the present load that is carried, as a trial that carries its load sees it by how much of what is fullest is in use: that is near
    enough for a range. ``start``: the load of the first."""
    factor, seen_from_below = start, None
    highest = min(MAX_FACTOR, max(trials.span.highest, start))
    for _ in range(MAX_TRIALS if scenario is not None else 0):
        assert scenario is not None
        try:
            seen = trials.outcome(scenario, factor).look(factor)
        except ScenarioError:
            break
        if seen.side == "bad":
            if seen_from_below is not None:
                return min(seen_from_below, factor)
            factor = max(0.5 * (seen.edge or factor / 2), 1 / MAX_FACTOR)
        elif seen.edge is None and factor < highest:
            factor = min(4 * factor, highest)
        else:
            seen_from_below = seen.edge or factor
            if seen_from_below < NEAR * factor or factor == highest:
                return seen_from_below
            factor = min(0.8 * seen_from_below, highest)
    return seen_from_below or factor
