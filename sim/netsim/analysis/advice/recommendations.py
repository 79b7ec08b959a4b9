"""What to change: each proposal has been tried, and stands with what was before and after."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any, NamedTuple

from netsim.analysis.advice.capacity import Capacity, Trials, find_capacity
from netsim.analysis.advice.objectives import Kept
from netsim.analysis.advice.root_cause import find_cause
from netsim.core.old_formatting import quantity, times
from netsim.core.stats.intervals import round_for_output
from netsim.scenario.replace import replace_values

if TYPE_CHECKING:
    from netsim.analysis.advice.bottlenecks import Change
    from netsim.scenario.schema.root import Scenario

#: A change has to carry so much more than before to be advised.
WORTH = 1.1
#: So many further changes go on top of one that is not enough, and so many suspects are relieved for each.
MAX_ON_TOP, SUSPECTS_ON_TOP = 3, 2


class Tried(NamedTuple):
    """A change, and the capacity without and with it; ``workload``: whose latency and errors at the present load are told."""

    change: Change
    before: Capacity
    after: Capacity
    workload: str
    price_per_h: float | None

    @property
    def gain(self) -> float:
        """How many times as much is carried."""
        if not self.before.least:
            return float("inf") if self.after.least else 1.0
        return self.after.least / self.before.least

    def to_dict(self) -> dict[str, Any]:
        """As in ``result.json``."""
        before, after = _state(self.before, self.workload), _state(self.after, self.workload)
        told = []
        if self.gain >= WORTH:
            now = _carries(self.before).removeprefix("carries ").removesuffix(" the present load")
            told.append(f"{_carries(self.after)} (now {now})")
        if before["p99_s"] is not None and after["p99_s"] is not None:
            told.append(
                f"p99 {quantity(after['p99_s'], 's')} (now {quantity(before['p99_s'], 's')})"
            )
        if self.gain < WORTH and before["errors"]:
            told.append(
                f"{quantity(after['errors'], 'share')} fail (now {quantity(before['errors'], 'share')})"
            )
        text = f"{self.change.text}: {', '.join(told)}"
        return {
            "set": dict(self.change.words),
            "text": text,
            "before": before,
            "after": after,
            "price_per_h": round_for_output(self.price_per_h),
        }


def _carries(capacity: Capacity) -> str:
    """``carries 2.2 times the present load``."""
    if capacity.value == 0:
        return "fails at any load"
    return f"carries {'' if capacity.value else 'at least '}{times(capacity.least)} times the present load"


def _state(capacity: Capacity, workload: str) -> dict[str, Any]:
    """Latency and errors at the present load, and the capacity, with the ends of their intervals."""
    present = capacity.outcomes.get(1.0)
    numbers = (
        None
        if present is None or present.trial is None
        else present.trial.numbers.workloads.get(workload)
    )
    p99 = None if numbers is None else numbers.latency_s["p99"]
    return {
        "p99_s": None if p99 is None else round_for_output(p99.value),
        "p99_low_s": None if p99 is None else round_for_output(p99.low),
        "p99_high_s": None if p99 is None else round_for_output(p99.high),
        "errors": None if numbers is None else round_for_output(numbers.error_rate.value),
        "factor": round_for_output(capacity.value),
        "factor_low": round_for_output(capacity.low),
        "factor_high": round_for_output(capacity.high),
    }


def try_changes(
    felt: Trials,
    kept: Kept,
    scenario: Scenario,
    before: Capacity,
    changes: Sequence[Change],
    workload: str,
    replications: int,
    most: int,
) -> list[Tried]:
    """The first ``most`` changes that help, the best first: those with which more is carried, or that end what users feel of the
    present load. Each is asked what a run of the changed scenario asks, so it gives the same numbers."""
    helpful: list[Tried] = []
    suffers = felt.judged(before.outcomes[1.0]).side == "bad"
    for change in changes:
        if len(helpful) == most or felt.bench.spent:
            break
        variant = replace_values(scenario, change.values)
        after = find_capacity(felt.bench, kept, variant, replications, full=before.full)
        if after is None:
            continue  # it does not fit, like one task more than a constraint allows
        tried = Tried(change, before, after, workload, variant.price_per_h)
        cured = suffers and felt.judged(after.outcomes[1.0]).side == "good"
        if tried.gain >= WORTH or cured:
            helpful.append(_topped_up(felt, kept, scenario, tried, replications))
    return sorted(helpful, key=lambda one: -one.gain)


def _topped_up(
    felt: Trials, kept: Kept, scenario: Scenario, tried: Tried, replications: int
) -> Tried:
    """The change with others on top against what is full next, until the present load is carried: half of a remedy is none."""
    for _ in range(MAX_ON_TOP):
        if tried.after.least >= 1 or felt.bench.spent:
            break
        variant = replace_values(scenario, tried.change.values)
        cause = find_cause(
            replace(felt, span=tried.after.span), variant, tried.after, SUSPECTS_ON_TOP
        )
        if cause is None or not cause.suspect.changes:
            break
        both = tried.change.plus(cause.suspect.changes[0])
        more = replace_values(scenario, both.values)
        after = find_capacity(felt.bench, kept, more, replications, full=tried.after.full)
        if after is None or after.least < WORTH * tried.after.least:
            break
        tried = Tried(both, tried.before, after, tried.workload, more.price_per_h)
    return tried
