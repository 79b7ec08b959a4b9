"""Limits and risks that no simulation is needed for: those that matter with what they mean, the others in one line."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, NamedTuple

from netsim.core.old_formatting import limit_text
from netsim.results.result import Result

#: What a limit counts, and what happens beyond it, by the pattern of its name.
MEANINGS = {
    r"addresses": ("addresses", "without a free address no task can start"),
    r"addresses\.update": ("addresses during an update", "without a free address the update waits"),
    r"addresses\.scale": ("addresses when it grows", "without a free address no task can be added"),
    r"addresses\.lost": (
        "addresses while a node is down",
        "its tasks keep theirs, and without a free one they are not replaced",
    ),
    r"card\.packets": ("packets per second of a card", "what is above it is dropped"),
    r"card\.baseline": ("what a card always passes", "above it the burst credit is used up"),
    r"conntrack": ("tracked connections", "when the table is full, new connections are dropped"),
    r"snat-ports": (
        "source ports towards one task",
        "without a free port no new connection reaches it",
    ),
    r"client-ports": ("ports of a client", "without a free port it cannot connect"),
    r"connections": ("connections that a program takes", "the next one gets an error"),
    r"masqueraded-ports": (
        "ports by which containers go out",
        "without a free port no new connection reaches its target",
    ),
    r"arp": (
        "ports that hear a broadcast",
        "containers beyond them are not found by their neighbours",
    ),
    r"dns-lookups": ("look-ups of names outside", "what is beyond them waits, and fails after 4 s"),
    r"udp-before-service": (
        "senders that were there first",
        "what they send never reaches the service",
    ),
    r"invalid-packets": ("packets that come late", "they reset the connection"),
    r"encrypted-gso": (
        "nodes whose Linux loses large units of encrypted overlays",
        "a hundredth of their throughput is left",
    ),
    r"ipvs-idle": (
        "rest of kept connections",
        "one that rests for longer is forgotten, and its next request fails",
    ),
    r"balance\.first-tasks": (
        "balance between tasks",
        "few kept connections meet the same first tasks, and the others idle",
    ),
    r"bridge-ports": ("ports of a bridge", "no more containers fit on it"),
    r"neighbours": ("neighbours of an overlay", "what is beyond the table is not reached"),
    r"fdb": ("forwarding entries", "what is beyond the table is not reached"),
    r"mtu": ("size of packets", "larger packets are lost, and what sends them hangs"),
    r"fragments": (
        "packets cut in pieces",
        "each piece costs as much as a packet, and one lost piece loses all",
    ),
    r"passthru": ("containers on one card", "the card can be passed to one container only"),
    r"hypervisor\.cores": (
        "cores promised to nodes",
        "nodes that are busy at once slow each other down",
    ),
    r"hypervisor\.card": (
        "virtual cards on one real card",
        "nodes that send at once slow each other down",
    ),
    r"oversubscription": (
        "links between racks",
        "nodes that send at once to other racks slow each other down",
    ),
    r"single-point\.managers": (
        "managers",
        "if one fails, nothing is replaced or changed any more",
    ),
    r"single-point\.store": ("nodes of the store", "if it fails, nothing can join a network"),
    r"single-point\.service": (
        "a service in one place",
        "if its node fails, it is away until it is replaced",
    ),
    r"single-point\.entry": ("the way in", "if this node fails, nobody outside reaches anything"),
    r"single-point\.switch": ("a single switch", "if it fails, everything is away"),
    r"single-point\..+-quorum": (
        "managers that fail together",
        "without them nothing is replaced or changed any more",
    ),
    r"single-point\..+-replicas": (
        "replicas that fail together",
        "without them the service is away",
    ),
    r"single-point\.place": (
        "tasks that no other node takes",
        "they stay away for as long as their node does",
    ),
    r"single-point\.addresses": (
        "addresses when a node dies",
        "without a free one its tasks are not replaced",
    ),
    r"memory\.limit": ("memory of a task", "a task above its limit is killed by the kernel"),
    r"memory\.unknown": ("reserved memory", "a task finds no node with room, and stays pending"),
    r"memory\.node": ("memory of a node", "when it is full, the kernel kills a process"),
    r"heartbeats": (
        "full processors and dockerd",
        "a node that misses three heartbeats has all its containers replaced",
    ),
    r"open-files": ("open files of a task", "beyond them it accepts and opens no connection"),
    r"not-modelled\.store": (
        "what real engines did beside a store",
        "the simulation is more hopeful there",
    ),
    r"published-port": ("a port published twice", "only one of them gets it"),
    r"published-ports": ("published ports", "no more can be published"),
    r"reserved-port": ("a port that Docker needs", "only one of them gets it"),
    r"dynamic-ports": ("ports that the swarm chooses", "no more can be published"),
}
_LOOKS = {"exceeded": "bad", "risk": "care", "near": "care"}


class Risk(NamedTuple):
    """A limit that is exceeded or near, or a risk: where, how much of it is used, what that means and what helps."""

    status: str
    look: str
    what: str
    where: str
    used: str
    meaning: str
    help: str


def meaning(name: str) -> tuple[str, str]:
    """What a limit counts and what happens beyond it; its name and nothing for one that is not known."""
    return next(
        (told for pattern, told in MEANINGS.items() if re.fullmatch(pattern, name)), (name, "")
    )


def risks(result: Result) -> list[Risk]:
    """All limits that are not simply kept, in the order of the result: the worst first."""
    return [_risk(limit) for limit in result.data.get("limits", []) if limit["status"] != "ok"]


def _risk(limit: Mapping[str, Any]) -> Risk:
    what, happens = meaning(limit["id"])
    return Risk(
        limit["status"],
        _LOOKS.get(limit["status"], "plain"),
        what,
        limit["where"],
        limit_text(limit),
        happens,
        limit.get("fix") or "",
    )


def kept_text(result: Result) -> str:
    """One sentence for all limits that are kept, and which of them is nearest; empty without any."""
    kept = [limit for limit in result.data.get("limits", []) if limit["status"] == "ok"]
    if not kept:
        return ""
    kinds = list(dict.fromkeys(meaning(limit["id"])[0] for limit in kept))
    return f"Far from their limit: {', '.join(kinds)} ({len(kept)} checked)."
