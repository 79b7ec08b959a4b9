"""The first screen of a report: the verdict, what limits the load, what to change, what each fault costs, in words."""

from __future__ import annotations

import math
import shlex
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from netsim.core.old_formatting import duration, quantity, requests, times
from netsim.report.text.verdict import (
    comes_back_empty,
    finding_lines,
    guessed_span,
    headline,
    services_on,
    split_findings,
    unseen_risks,
    verdict_word,
)
from netsim.results.command_line import command_line
from netsim.results.result import Result
from netsim.scenario.overrides import to_yaml_text

#: A verdict or an outcome in a word or two, and how it looks: ``good``, ``care``, ``bad`` or ``plain``.
VERDICTS = {
    "fits": ("It fits", "good"),
    "tight": ("Tight", "care"),
    "full": ("Too much load", "bad"),
    "fails": ("Requests fail", "bad"),
    "idle": ("Nothing to do", "plain"),
    "about": ("About", "plain"),
    "unknown": ("Not searched", "plain"),
}
#: The worst first; without an outcome what follows the fault is still under way as the run ends.
OUTCOMES = {
    "never": ("never recovers", "bad"),
    "degraded": ("partly recovers", "care"),
    None: ("not over at the end", "care"),
    "recovered": ("recovers", "good"),
}
_WORST = list(OUTCOMES)
UNSEARCHED = "Nothing was searched for this result: how much more fits, what limits it and what to change are unknown."
#: What users feel from a fault until so shortly before the end of the measured time was not over then.
_AT_THE_END_S = 1.0
_LOSS_ENDS_S = 26
#: So many of them fit the first screen; the rest stand in a closed box below it.
MAX_SHOWN = 3


class Effect(NamedTuple):
    """One number before and after a change, as text. ``worse``: the change does harm there."""

    label: str
    before: str
    after: str
    worse: bool = False


class Advice(NamedTuple):
    """A change that was tried, with its effects; ``command`` tries it again."""

    text: str
    effects: Sequence[Effect]
    command: str


@dataclass(frozen=True, slots=True)
class Fault:
    """What one fault or operation costs."""

    what: str
    word: str
    look: str
    cost: str
    cause: str


@dataclass(frozen=True, slots=True)
class Answer:
    """All that the first screen tells. ``more``: how many times this load fits; ``relieved``: what changes with far more of
    what limits it; ``wrong``: what else goes wrong now, each with the same. ``stack``: what its stack files bring with them; ``blocking``: what
    keeps them from being deployed, each with a word and how it looks; ``risks``: what may go wrong although the run does not show it;
    ``guesses``: those that the answer hangs on."""

    word: str
    look: str
    text: str
    more: str = ""
    between: str = ""
    limit: str = ""
    relieved: str = ""
    wrong: Sequence[tuple[str, str]] = ()
    advice: Sequence[Advice] = ()
    faults: Sequence[Fault] = field(default=())
    stack: Sequence[str] = ()
    blocking: Sequence[tuple[str, str, str]] = ()
    risks: Sequence[str] = ()
    guesses: Sequence[str] = ()


def answer(result: Result) -> Answer:
    """The answer of a result; one of an earlier version says that nothing was searched."""
    before, others = split_findings(result)
    looks = {"refused": ("Will not deploy", "bad"), "assumed": ("Assumed", "plain")}
    return replace(
        _answer(result),
        blocking=[
            (*looks.get(word, ("First", "care")), text) for word, text in finding_lines(before)
        ],
        stack=[text for _, text in finding_lines(others)],
        risks=unseen_risks(result),
    )


def _answer(result: Result) -> Answer:
    said = result.data.get("answer")
    count = result.data["manifest"]["replications"]
    ends_s = (result.data.get("setup") or {}).get("duration_s", math.inf)
    faults = [fault(row, count, ends_s) for row in _worst_first(result)]
    if said is None:
        return Answer(*VERDICTS["unknown"], UNSEARCHED, faults=faults)
    advised = [advice(result, one) for one in said["advice"]]
    if (lost := said.get("node_loss")) is not None:
        there = ", ".join(services_on(result, lost["node"]))
        told = fault(lost, 1, _LOSS_ENDS_S)
        if empty := comes_back_empty(result, lost["node"]):
            told = replace(told, word="loses data", look="bad", cost=f"{told.cost}; {empty}")
        faults.append(replace(told, what=f"if {lost['node']} dies{f' ({there})' if there else ''}"))
        if lost.get("remedy"):
            advised.insert(0, _against_its_death(result, lost))
    word, look = VERDICTS[verdict_word(said)]
    more, between = capacity(said["capacity"])
    if span := guessed_span(said):  # times an invented load would say nothing
        more, between = f"between {span}", ""
    limit = ((said["capacity"] or {}).get("cause") or {}).get("text", "")
    effects = {cause["text"]: cause.get("effect") or "" for cause in said["causes"]}
    for row in result.data["failovers"]:
        effects.pop((row.get("cause") or {}).get("text"), None)  # told with the fault
    changes = tuple(f"with {one['text'].partition(': ')[0]} " for one in said["advice"])
    effects = {
        text: "" if effect.startswith(changes) else effect for text, effect in effects.items()
    }
    return Answer(
        word,
        look,
        headline(said),
        more,
        between,
        limit,
        relieved=effects.pop(limit, ""),
        wrong=list(effects.items()),
        advice=advised,
        faults=faults,
        guesses=[one["text"] for one in said.get("guesses", ())],
    )


def capacity(limit: Mapping[str, Any] | None) -> tuple[str, str]:
    """``2.3 times this load`` and the interval; a search that found no end says how far it went; empty without one."""
    factor = (limit or {}).get("factor") or {}
    value, low, high = (factor.get(end) for end in ("value", "low", "high"))
    if value is None and low is not None:
        return f"more than {times(low)} times this load", ""
    if value is None:
        return "" if high is None else f"not even {times(high)} times this load", ""
    between = "" if low is None or high is None else f"{times(low)} to {times(high)}"
    return f"{times(value)} times this load", between


def advice(result: Result, proposal: Mapping[str, Any]) -> Advice:
    """One tried change in words, with the numbers that it moves."""
    calm = (
        " in normal times"
        if result.data["failovers"] and "outcome" not in proposal["before"]
        else ""
    )
    before = _numbers(proposal["before"], result.price_per_h, calm)
    after = _numbers(proposal["after"], proposal.get("price_per_h"), calm)
    effects = [
        Effect(key, before[key][1], after[key][1], after[key][0] > before[key][0])
        for key in before
        if after.get(key, before[key])[1] != before[key][1]
    ]
    # The text goes on with the effects, as a terminal shows it: CHANGE: EFFECTS.
    return Advice(proposal["text"].partition(": ")[0], effects, _again(result, proposal["set"]))


def _numbers(
    state: Mapping[str, Any], price_per_h: float | None, calm: str = ""
) -> dict[str, tuple[float, str]]:
    """A swarm before or after a change, each number with what it is in words and the larger the worse: how it stands a fault, if that
    is what the change is for, or else a load. That more costs more is no harm done by a change."""
    told: dict[str, tuple[float, str]] = {}
    if "outcome" in state:
        recovered_s = state["recovered_s"] if state["outcome"] == "recovered" else None
        ends = "never" if state["outcome"] == "never" else "not by the end"
        told["all running again"] = (
            (math.inf, ends)
            if recovered_s is None
            else (recovered_s, f"after {duration(round(recovered_s))}")
        )
        if state["lost"] is not None:  # not known while it is not whole
            lost = round(state["lost"])
            told[f"requests lost in {duration(state['duration_s'])}"] = lost, quantity(lost, "")
    elif state["factor"] is not None:
        told["carries"] = -state["factor"], f"{times(state['factor'])} ×"
    if state.get("p99_s") is not None:
        told[f"p99{calm}"] = state["p99_s"], duration(state["p99_s"])
    if "outcome" not in state and state["errors"] is not None:
        told[f"failing{calm}"] = state["errors"], quantity(state["errors"], "share")
    if price_per_h is not None:
        told["costs"] = 0.0, f"{price_per_h:.4g}/h"
    return told


def _again(result: Result, changes: Mapping[str, object]) -> str:
    """The run with these changes as a line for a shell; the changes alone where the scenario was in no file."""
    settings = {path: to_yaml_text(value) for path, value in changes.items()}
    command = result.data["manifest"].get("command")
    if command and command["file"]:
        return command_line({**command, "set": {**command["set"], **settings}})
    return " ".join(f"--set {shlex.quote(f'{path}={value}')}" for path, value in settings.items())


def fault(row: Mapping[str, Any], replications: int, ends_s: float = math.inf) -> Fault:
    """One row of ``failovers`` in words; results of earlier versions have no outcome. ``ends_s``: when the measured time does."""
    word, look = OUTCOMES[row["outcome"]] if "outcome" in row else ("", "plain")
    cause = row.get("cause") or {}
    if cause.get("code") == "unserved":
        word, look = "users still suffer", "bad"
    return Fault(
        f"{row['fault']} at {duration(row['at_s'])}",
        word,
        look,
        _cost(row, replications, ends_s),
        cause.get("text", ""),
    )


def _against_its_death(result: Result, row: Mapping[str, Any]) -> Advice:
    """What was tried against the loss of a node."""
    remedy = row["remedy"]
    before, after = (quantity(round(state["lost"]), "") for state in (row, remedy))
    effect = Effect(f"requests lost if {row['node']} dies", before, after)
    return Advice(remedy["text"], [effect], _again(result, remedy["set"]))


def _cost(row: Mapping[str, Any], replications: int, ends_s: float) -> str:
    lost = row["lost"] if "lost" in row else row.get("failed", 0) / replications
    felt, whole = row["outage_s"]["value"], row["recovered_s"]["value"]
    told = []
    waits = (row.get("cause") or {}).get("code") == "unserved" and not round(
        lost
    )  # for ever: that is not lost
    if felt is not None and not waits:
        told.append(f"{requests(lost)} lost")
    if felt:
        over = row["at_s"] + felt < ends_s - _AT_THE_END_S
        told.append(
            f"users feel it for {duration(felt)}"
            if over
            else f"users feel it to the end of the run ({duration(felt)})"
        )
    if (
        whole is not None and (row.get("cause") or {}).get("code") != "unserved"
    ):  # whose cause says more of it
        told.append(f"all runs again after {duration(whole)}")
    return ", ".join(told)


def _worst_first(result: Result) -> list[Mapping[str, Any]]:
    return sorted(
        result.data.get("failovers", []),
        key=lambda row: (
            _WORST.index(row.get("outcome", "recovered")),
            -row.get("lost", 0.0),
            -(row["outage_s"]["value"] or 0.0),
        ),
    )
