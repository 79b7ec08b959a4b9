"""What holds a load back: each suspect is relieved alone, and the same load simulated again with the same random numbers."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from netsim.analysis.advice.capacity import Capacity, Trials
from netsim.analysis.advice.sustainability import HARDWARE
from netsim.core.old_formatting import quantity
from netsim.scenario.replace import replace_values

if TYPE_CHECKING:
    from netsim.analysis.advice.bottlenecks import Suspect
    from netsim.analysis.advice.sustainability import Outcome
    from netsim.analysis.advice.trial import Trial
    from netsim.scenario.schema.root import Scenario

#: The experiment is made so much beyond the capacity, where the cause shows and what would be next does not yet.
BEYOND = 1.2
BEYOND_ENOUGH, BEYOND_TOO_FAR = 1.05, 1.4
#: A suspect that is relieved has to leave what is expected so far behind (log of the ratio) that chance does not explain it.
CLEARLY = 0.1
#: What is full comes before what is only busy; and suspects that are less full than this share of the fullest are left out.
FULL, NEARLY = 0.97, 0.85
#: What fills because something behind it is full comes later: a core holds the workers, and workers hold connections.
DEPTH = (
    "cpu",
    "cpu_limit",
    "memory",
    "link",
    "burst_credit",
    "receive_queue",
    "backlog",
    "workers",
    "client_pool",
    "mtu",
    "dns",
    "timeout",
)
#: What goes wrong at any load comes behind what is full, and before what is only busy.
ANY_LOAD = ("backlog", "timeout", "dns", "mtu")


@dataclass(frozen=True, slots=True)
class Cause:
    """The suspect that changes most when it alone is relieved, and what that changes in words; ``sure``: with it relieved the load
    is carried."""

    suspect: Suspect
    effect: str
    sure: bool

    def to_dict(self) -> dict[str, str]:
        """``code``, ``where`` and ``text`` as in ``result.json``."""
        return {"code": self.suspect.code, "where": self.suspect.where, "text": self.suspect.full}


def find_cause(felt: Trials, scenario: Scenario, capacity: Capacity, most: int) -> Cause | None:
    """What ends a capacity. ``felt``: judges by what users feel; at most ``most`` suspects are tried. None where nothing that was
    tried helps."""
    if capacity.counted is not None:
        return Cause(capacity.counted, "", True)
    if capacity.value is None or capacity.beyond is None:
        return None
    if not capacity.value:
        return relieve(felt, scenario, 1.0, felt.judged(capacity.outcomes[1.0]), most)
    ends = felt.judged(capacity.outcomes[capacity.beyond])
    if (
        ends.side == "good" and ends.trial is not None
    ):  # nobody feels it: something is busier than it is to be
        return Cause(next(one for one in ends.trial.suspects if one.code in HARDWARE), "", True)
    cause = relieve(felt, scenario, *_beyond(felt, scenario, capacity), most)
    return None if cause is None else replace(cause, suspect=_at_the_end(cause.suspect, capacity))


def _at_the_end(suspect: Suspect, capacity: Capacity) -> Suspect:
    """As full as it is where the capacity ends, by the largest load that was carried; the trial beyond it overloads it."""
    good = [
        (factor, one.trial)
        for factor, one in capacity.outcomes.items()
        if one.side == "good" and one.trial
    ]
    if not good or not capacity.value or suspect.counted:
        return suspect
    factor, trial = max(good, key=lambda one: one[0])
    shares = [
        one.share
        for one in trial.suspects
        if (one.code, one.where) == (suspect.code, suspect.where)
    ]
    return (
        replace(suspect, share=min(1.0, max(shares) * capacity.value / factor))
        if shares
        else suspect
    )


def relieve(
    felt: Trials, scenario: Scenario, at: float, before: Outcome, most: int
) -> Cause | None:
    """The suspect that changes most of what goes wrong at ``at`` times the load."""
    tried = []
    for suspect in [] if before.trial is None else _likely(before.trial, most):
        after = felt.outcome(replace_values(scenario, suspect.relief), at)
        tried.append((after, suspect))
        if after.side == "good" and (after.distance or 0.0) <= -CLEARLY:
            break
    if not tried:
        return None
    after, suspect = min(tried, key=lambda one: _badness(one[0]))
    if after.side != "good" and _badness(after) >= _badness(before):
        return None
    return Cause(suspect, effect(at, before, after), after.side == "good")


def _beyond(felt: Trials, scenario: Scenario, capacity: Capacity) -> tuple[float, Outcome]:
    """A load that is surely too much, and what it does."""
    assert capacity.value is not None
    for factor, one in sorted(capacity.outcomes.items()):
        near = BEYOND_ENOUGH <= factor / capacity.value <= BEYOND_TOO_FAR
        if one.side == "bad" and near and one.trial is not None:
            return factor, felt.judged(one)
    at = capacity.value * BEYOND
    capacity.outcomes[at] = felt.outcome(scenario, at)
    return at, capacity.outcomes[at]


def _likely(trial: Trial, most: int) -> list[Suspect]:
    """Those that are about as full as the fullest, what others wait for first. What hardware would have to do for the requests
    that were not served counts as well: it is not full only because something else holds them."""
    served = trial.served

    def asked(one: Suspect) -> float:
        return min(1.0, one.share / served) if one.code in HARDWARE else one.share

    def order(one: Suspect) -> tuple[int, int, float]:
        held = asked(one) >= FULL  # all of it would be in use, if all were served
        full = (one.share >= (NEARLY if held else FULL), one.code in ANY_LOAD, held, True)
        return full.index(True), DEPTH.index(one.code), -one.share

    able = [one for one in trial.suspects if not one.counted]
    fullest = max((asked(one) for one in able), default=0.0)
    near = [one for one in able if asked(one) >= NEARLY * fullest or one.code in ANY_LOAD]
    return sorted(near, key=order)[:most]


def _badness(one: Outcome) -> tuple[int, float]:
    sides = {"good": 0, "open": 1, "bad": 2}
    return sides[one.side], 0.0 if one.distance is None else one.distance


def effect(at: float, before: Outcome, after: Outcome) -> str:
    """What relieving a suspect changed, in words."""
    load = "this load" if at == 1 else f"{at:.3g} times the load"
    return f"with far more of it, at {load} {_did(after)} (without {_did(before)})"


def _did(one: Outcome) -> str:
    """``0.3 % fail, p99 57 ms`` of the workload that fares worst."""
    if one.trial is None or not one.trial.numbers.workloads:
        return one.reason or "nothing ran"
    worst = max(
        one.trial.numbers.workloads.values(),
        key=lambda w: (w.error_rate.value or 0.0, w.latency_s["p99"].value or 0.0),
    )
    return f"{quantity(worst.error_rate.value or 0.0, 'share')} fail, p99 {quantity(worst.latency_s['p99'].value, 's')}"
