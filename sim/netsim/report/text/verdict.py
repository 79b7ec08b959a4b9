"""The answer of a result in a few lines: what it says, what ends it, what to change, what faults cost."""

from __future__ import annotations

import os
import shlex
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from netsim.core.old_formatting import found_text, limit_text, quantity, requests, roughly
from netsim.results.docker_releases import mended_later
from netsim.results.result import ResultData
from netsim.scenario.overrides import to_yaml_text

MAX_CAUSES = 2
MAX_FINDINGS = 4
#: Kinds of what is found in stack files that the first screen tells, in this order, and the word in front; `netsim check` tells all.
FINDINGS = {
    "WILL_NOT_DEPLOY": "refused",
    "EMPTY_SECRET": "first",
    "NEEDED_BEFORE": "first",
    "NEEDS_LABEL": "first",
    "ASSUMED": "assumed",
    "HEALTH_OWN_NAME": "never",
    "NO_NODE": "never",
    "NO_COMMON_NETWORK": "never",
    "COPIED_DATA": "data",
    "LOCAL_DATA": "data",
    "SHARED_VOLUME": "data",
    "PINNED_DATA": "data",
    "TRAEFIK_NETWORK": "network",
    "SINGLE_TASK": "single",
    "UPDATE_DOWNTIME": "update",
    "NOT_READY": "update",
    "SLOW_START": "start",
    "OPEN_PORT": "open",
    "SOCKET_ON_WORKER": "place",
    "FOLDER_ON_NODES": "place",
}
#: Kinds whose text begins with the service that it is about.
OF_ONE = ("COPIED_DATA", "LOCAL_DATA", "PINNED_DATA", "OPEN_PORT", "SLOW_START")
#: Kinds that come before any capacity: with the first three nothing runs, and on the last it rests.
BLOCKING = ("WILL_NOT_DEPLOY", "EMPTY_SECRET", "NEEDED_BEFORE", "ASSUMED")
#: Risks whose harm a run does not show, or does not explain, by the names of their limits.
UNSEEN = (
    "heartbeats",
    "memory.unknown",
    "arp",
    "udp-before-service",
    "invalid-packets",
    "dns-lookups",
    "encrypted-gso",
    "not-modelled.store",
)
MAX_ADVICE = 3
MAX_EVENTS = 3
MAX_EXPECTATIONS = 3

#: What did not end well, by outcome, the worst first.
_ENDINGS = {
    "not_recovered": "never whole again",
    "degraded": "not as before",
    None: "not whole as the run ends",
}

#: What a line is about, and the line.
Line = tuple[str, str]


def answer_lines(result: ResultData) -> list[Line]:
    """What did not end well, verdict, causes, advice that was tried, and what other faults cost; each with a word for what it is."""
    answer, events = result.data.get("answer") or {}, result.data["failovers"]
    text = headline(answer)
    if text and events and answer["verdict"] != "idle":
        text = f"In normal times: {text[0].lower()}{text[1:]}"
    blocking, others = split_findings(result)
    return [
        *finding_lines(blocking),
        *_ended_badly(events, text),
        *([(verdict_word(answer), text)] if text else []),
        *finding_lines(others),
        *(("risk", text) for text in unseen_risks(result)),
        *(("guess", one["text"]) for one in answer.get("guesses", ())),
        *_causes(answer.get("causes", []), text, bool(answer.get("advice"))),
        *_advice(answer.get("advice", []), result.price_per_h, bool(events)),
        *_ended_well(events),
        *(("docker", text) for text in mended_later(result.data["setup"]) if events),
        *([("node", node_loss_text(result))] if answer.get("node_loss") else []),
    ]


def verdict_word(answer: Mapping[str, Any]) -> str:
    """``answer.verdict``; but ``about`` where the load is a guess, and ``unknown`` where somebody asked and nothing was tried without the faults."""
    if answer["verdict"] == "idle" and answer.get("workload"):
        return "unknown"
    return "about" if answer.get("load_guessed") else str(answer["verdict"])


def unseen_risks(result: ResultData) -> list[str]:
    """What may go wrong although the run does not show it, or does not tell why: where, how much, and what helps."""
    told = []
    for limit in result.data.get("limits", ()):
        if limit["id"] in UNSEEN and limit["status"] == "risk":
            help = f" (what helps: {limit['fix']})" if limit["fix"] else ""
            told.append(f"{limit['where']}: {limit_text(limit)}{help}")
    return told


def node_loss_text(result: ResultData) -> str:
    """What the death of a node costs, with what runs there, and what comes back without its data."""
    loss = result.data["answer"]["node_loss"]
    node, text = loss["node"], str(loss["text"])
    there = services_on(result, node)
    if there:
        text = text.replace(f"if {node} dies", f"if {node} dies ({', '.join(there)})", 1)
    text = text.replace(
        "s later not all tasks run again", "s later tasks are still starting elsewhere"
    )
    empty = comes_back_empty(result, node)
    return f"{text.replace('all is whole again', 'all runs again')}; {empty}" if empty else text


def services_on(result: ResultData, node: str) -> list[str]:
    """Services with a task on a node, as far as requests reach them."""
    tasks = [
        name
        for name, one in result.data["stations"].items()
        if one.get("node") == node and "/workers" in name
    ]
    return sorted({name.partition("/")[0].rpartition(".")[0] for name in tasks})


def comes_back_empty(result: ResultData, node: str) -> str:
    """``postgres comes back EMPTY``: of what runs on a node, with its data on that node's disk."""
    local = {
        one["text"].partition(" ")[0]
        for one in result.data.get("findings", ())
        if one["code"] == "LOCAL_DATA"
    }
    names = [name for name in services_on(result, node) if name in local]
    return f"{' and '.join(names)} come{'s' if len(names) == 1 else ''} back EMPTY" if names else ""


def headline(answer: Mapping[str, Any]) -> str:
    """The sentence on top of an answer. Where the load itself is a guess, it begins with how far the capacity may be."""
    text, span = str(answer.get("text", "")), guessed_span(answer)
    if not span:
        return text
    return f"Somewhere between {span} fit: measure first. {text.partition(' That rests on guesses')[0]}"


def guessed_span(answer: Mapping[str, Any]) -> str:
    """``81/s and 15,000/s``, where nobody said how much is asked and the capacity hangs on guesses; else empty."""
    span = answer.get("range_per_s") or {}
    if not answer.get("load_guessed") or not span or span["low"] == span["high"]:
        return ""
    return f"{roughly(span['low'])} and {roughly(span['high'])}"


def finding_lines(findings: Sequence[Mapping[str, Any]], most: int = MAX_FINDINGS) -> list[Line]:
    """What is true of a stack whatever its load is: of each kind the first one, with how many more there are."""
    kinds: dict[str, list[Mapping[str, Any]]] = {}
    for one in findings:
        if one["code"] in FINDINGS:
            kinds.setdefault(one["code"], []).append(one)
    lines = []
    for code in sorted(kinds, key=list(FINDINGS).index)[:most]:
        first, more = kinds[code][0], len(kinds[code]) - 1
        place = f"{os.path.basename(first['file'])}:{first['line']}" if first["line"] else ""
        others = f"{more} more like it" if more else ""
        if more and code in OF_ONE:
            names = [one["text"].partition(" ")[0] for one in kinds[code][1:]]
            others = f"also {', '.join(names[:3])}{f' and {more - 3} more' if more > 3 else ''}"
        told = "; ".join(part for part in (place, others) if part)
        lines.append((FINDINGS[code], f"{first['text']} ({told})" if told else first["text"]))
    if len(kinds) > most:
        lines.append(("", f"{len(kinds) - most} more of its stack: netsim check"))
    return lines


def split_findings(result: ResultData) -> tuple[list[Mapping[str, Any]], list[Mapping[str, Any]]]:
    """What is found in stack files: what comes before any capacity, and the rest."""
    listed = result.data.get("findings", ())
    return [one for one in listed if one["code"] in BLOCKING], [
        one for one in listed if one["code"] not in BLOCKING
    ]


def _causes(causes: Sequence[Mapping[str, Any]], told: str, advised: bool) -> Iterator[Line]:
    """Those that are not ``told`` already; what relieving them does stands with the advice, if there is any."""
    for cause in [one for one in causes if one["text"] not in told][:MAX_CAUSES]:
        effect = "" if advised else cause.get("effect")
        yield "cause", f"{cause['text']}: {effect}" if effect else cause["text"]


def _advice(
    advice: Sequence[Mapping[str, Any]], price_per_h: float | None, eventful: bool
) -> Iterator[Line]:
    """What to change, with what that gave when it was tried, what it costs if that is not ``price_per_h`` as now, and how to try
    it again. ``eventful``: faults and operations have numbers of their own, so it is said which hold without them."""
    for one in advice[:MAX_ADVICE]:
        now, then = (
            None if price is None else f"{price:.4g}/h"
            for price in (price_per_h, one.get("price_per_h"))
        )
        cost = "" if then in (None, now) else f"; all nodes then cost {then}"
        again = " ".join(
            f"--set {shlex.quote(f'{path}={to_yaml_text(value)}')}"
            for path, value in one["set"].items()
        )
        change, colon, effect = one["text"].partition(": ")
        calm = "in normal times " if eventful and "outcome" not in one["before"] else ""
        yield "tried", f"{change}{colon}{calm if colon else ''}{effect}{cost} ({again})"


def _ended_badly(rows: Sequence[Mapping[str, Any]], told: str) -> Iterator[Line]:
    """Faults and operations after which not all was well again, the worst first, and why, if that is not ``told`` already."""
    bad = [row for ending in _ENDINGS for row in rows if row.get("outcome", "recovered") == ending]
    for row in bad[:MAX_EVENTS]:
        why = (row.get("cause") or {}).get("text", "")
        cause = f": {why}" if why and why not in told else ""
        yield (
            "event",
            f"{row['fault']} at {quantity(row['at_s'], 's')}: {_ENDINGS[row['outcome']]}{cause}{_lost(row)}",
        )
    if len(bad) > MAX_EVENTS:
        more = len(bad) - MAX_EVENTS
        yield (
            "",
            f"{more} more event{'s' if more > 1 else ''} did not end well: result.json, failovers",
        )


def _ended_well(rows: Sequence[Mapping[str, Any]]) -> Iterator[Line]:
    """Those after which it was: one by one where requests were lost, most first, or somebody can do something about it; the others share a line."""
    well = [row for row in rows if row.get("outcome") == "recovered"]
    costly = [row for row in well if row.get("lost") or row.get("cause")]
    told = sorted(costly, key=lambda row: -(row.get("lost") or 0.0))[:MAX_EVENTS]
    rest = [row for row in well if row not in told]
    if len(rest) == 1:
        told, rest = [*told, *rest], []
    for row in told:
        whole, cause = row["recovered_s"]["value"], row.get("cause")
        after = "" if whole is None else f" after {quantity(whole, 's')}"
        each = row["recovered_s"].get("samples") or ()
        if whole is not None and None in each:
            after += f", but in {each.count(None)} of {len(each)} replications not by the end"
        but = f", but {cause['text']}" if cause else ""
        yield (
            "event",
            f"{row['fault']} at {quantity(row['at_s'], 's')}: whole again{after}{but}{_lost(row)}",
        )
    if rest:
        slowest, other = (
            max(row["recovered_s"]["value"] or 0.0 for row in rest),
            "other " if told else "",
        )
        lost = _lost({"lost": sum(row.get("lost") or 0.0 for row in rest)})
        yield (
            "events",
            f"whole again after {len(rest)} {other}events, at most {quantity(slowest, 's')} later{lost}",
        )


def _lost(row: Mapping[str, Any]) -> str:
    lost = row.get("lost")
    return "" if not lost else f"; {requests(max(1, lost))} lost"


def expectation_lines(rows: Sequence[Mapping[str, Any]]) -> Iterator[Line]:
    """Those that do not hold, one by one; the others are a number."""
    held = [e for e in rows if e["status"] == "pass"]
    open_ones = sorted(
        (e for e in rows if e["status"] != "pass"), key=lambda e: e["status"] != "fail"
    )
    for e in open_ones[:MAX_EXPECTATIONS]:
        yield (
            {"fail": "fails", "inconclusive": "open"}[e["status"]],
            f"{e['text']}: {found_text(e)}",
        )
    if len(open_ones) > MAX_EXPECTATIONS:
        yield (
            "",
            f"{len(open_ones) - MAX_EXPECTATIONS} more do not hold or are open: result.json, expectations",
        )
    if held and len(held) == len(rows):
        yield (
            "holds",
            "; ".join(e["text"] for e in held)
            if len(held) <= 2
            else f"all {len(held)} expectations",
        )
    elif held:
        yield "holds", f"{len(held)} of {len(rows)} expectations"
