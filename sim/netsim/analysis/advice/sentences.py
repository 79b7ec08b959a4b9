"""What an answer says in a sentence: whether a load is carried, how much more would be, and what ends it."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Literal

from netsim.analysis.advice.objectives import IMPLIED
from netsim.analysis.advice.remedies import listed
from netsim.core.old_formatting import quantity, roughly, times

if TYPE_CHECKING:
    from netsim.analysis.advice.capacity import Capacity
    from netsim.analysis.advice.root_cause import Cause
    from netsim.analysis.advice.sustainability import Outcome
    from netsim.analysis.advice.trial import Trial
    from netsim.network.limits import Limit
    from netsim.scenario.schema.root import Scenario

Verdict = Literal["fits", "tight", "full", "fails", "idle"]

#: Users without a pause who find something as busy as this take all there is.
BUSY = 0.9


def unsearched(present: Outcome | None) -> tuple[Verdict, str]:
    """Verdict and sentence where no other load was tried; ``present``: what the run itself did, if nothing happened in it."""
    if present is None:
        return "idle", "What it carries in normal times was not looked for."
    if present.side == "bad":
        return (
            "fails",
            f"It does not carry this load: {why(present)}. What holds it back was not looked for.",
        )
    return "fits", "It carries this load. How much more it would was not looked for."


def without_a_pause(trial: Trial, workload: str) -> str:
    """What users get who ask again at once: all there is, if something is full, or what their number and the latency make."""
    rate = quantity(trial.numbers.workloads[workload].throughput_per_s.value, "/s")
    asks = f"The clients of {workload} ask again as soon as they are answered"
    full = next((one for one in trial.suspects if one.share >= BUSY and not one.counted), None)
    if full is not None:
        return f"{asks}, so they get all there is: {rate}, since {full.full}. More clients only share that."
    return f"{asks}: {rate}. Nothing is full, so more clients would get more."


def guessed_sentence(scenario: Scenario, per_s: float, cause: Cause | None) -> str:
    """The sentence on top where nobody said how much is asked: how much may be, and no verdict."""
    ends = "" if cause is None else f"; then {cause.suspect.full}"
    users = any(load.from_ == "outside" for load in scenario.load.values())
    return f"As assumed, {roughly(per_s)} of {'users' if users else 'what its services ask each other'} fit{ends}."


def sentence(
    scenario: Scenario,
    capacity: Capacity,
    verdict: Verdict,
    cause: Cause | None,
    trouble: Cause | None,
) -> str:
    """The sentence on top of everything. ``cause``: of the end of the capacity; ``trouble``: of what users feel now."""
    load, present = load_text(scenario), capacity.outcomes.get(1.0)
    if capacity.value is None:
        return f"It carries {load}, and at least {times(capacity.least)} times as much."
    if verdict in ("fits", "tight"):
        ends = (
            "what ends it then was not found" if cause is None else f"then {_ends(capacity, cause)}"
        )
        most = f"{times(capacity.value)} times as much ({times(capacity.low or 0)} to {times(capacity.high or 0)})"
        much = "and up to" if verdict == "fits" else "but not much more: up to"
        return f"It carries {load}, {much} {most}; {ends}."
    nearest = trouble or (cause if capacity.value else None)
    since = (
        nearest.suspect.full
        if nearest is not None
        else "unknown"
        if present is None
        else why(present)
    )
    if capacity.value == 0:
        return f"It fails at any load: {since}."
    part = f"{quantity(capacity.value, 'share')} of it ({quantity(capacity.low, 'share')} to {quantity(capacity.high, 'share')})"
    short = f"{load[0].upper()}{load[1:]} does not fit"
    if trouble is not None and cause is not None and trouble.suspect.text != cause.suspect.text:
        # What users feel now is not what ends the capacity, which may be an expectation on something else.
        return f"{short}, since {since}. The swarm carries {part}; then {_ends(capacity, cause)}."
    return f"{short}: the swarm carries {part}, since {since}."


def _ends(capacity: Capacity, cause: Cause) -> str:
    """``users.latency.p99 < 500ms fails: the cores of worker-4 are too busy``: what does not hold first beyond the capacity, and why."""
    beyond = (
        None if capacity.beyond is None or capacity.counted else capacity.outcomes[capacity.beyond]
    )
    if beyond is None or beyond.worst is None or beyond.reason is not None:
        return cause.suspect.full
    text = beyond.expectations[beyond.worst]["text"]
    return cause.suspect.full if text == IMPLIED else f"{text} fails, since {cause.suspect.full}"


def anyway(failing: Sequence[str], text: str, others: str) -> str:
    """The sentence ``text`` of workloads that fail at any load, and that of the others without them."""
    fail, them = ("fails", "it") if len(failing) == 1 else ("fail", "them")
    reason = text.partition(": ")[2]
    return f"{listed(failing)} {fail} at any load: {reason} Without {them}: {others[0].lower()}{others[1:]}"


def load_text(scenario: Scenario) -> str:
    """``this load``, or at which time it is judged, if it changes or the swarm does."""
    peaks = [
        f"{name} at its peak of {quantity(max(rate for _, rate in load.rate.points), '/s')}"
        for name, load in scenario.load.items()
        if load.rate is not None and len({rate for _, rate in load.rate.points}) > 1
    ]
    scaled = [
        f"before {name} is scaled to {count}"
        for one in scenario.operations
        for name, count in (one.scale or {}).items()
    ]
    when = ", ".join([*peaks, *scaled])
    return f"this load ({when})" if when else "this load"


def _behind(trial: Trial, cause: str) -> Limit | None:
    """The limit that is exceeded where requests fail for want of ports, look-ups or connections, which no queue shows."""
    from netsim.network.limits import connections as flows
    from netsim.network.limits import dns as names
    from netsim.network.limits import max_connections as programs

    rules = {
        "ports_exhausted": (flows.check_client_ports,),
        "snat_exhausted": (flows.check_masquerade_ports, flows.check_snat_ports),
        "dns": (names.check_dns_lookups,),
        "refused": (programs.enforced_connection_limits,),
    }.get(cause, ())
    limits = [
        limit
        for rule in rules
        for limit in rule(trial.model)
        if limit.max and limit.used > limit.max
    ]
    return max(limits, key=lambda limit: limit.used / (limit.max or 1), default=None)


def why(present: Outcome) -> str:
    """Why a load is not carried."""
    if present.reason is not None:
        return present.reason
    if present.worst is None:
        return "unknown"
    told = present.expectations[present.worst]
    if told["text"] == IMPLIED and present.trial is not None:
        loads = present.trial.numbers.workloads
        worst = max(loads, key=lambda name: loads[name].error_rate.value or 0.0)
        causes = sorted(loads[worst].errors, key=lambda cause: (-loads[worst].errors[cause], cause))
        limit = _behind(present.trial, causes[0]) if causes else None
        told_by = (
            ""
            if limit is None
            else f"; {limit.where}: {limit.used:,} of {limit.max:,} {limit.detail}"
        )
        return f"{quantity(told['value'], 'share')} of the requests of {worst} fail ({', '.join(causes[:2])}{told_by})"
    return f"{told['text']} does not hold ({quantity(told['value'], told['unit'])})"
