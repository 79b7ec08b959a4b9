# mypy: disable-error-code="no-untyped-def,no-untyped-call"
"""Suspicions and what ends them: how long they last, and the loops in which nodes hear of them, compiled."""

from __future__ import annotations

import math
from typing import NamedTuple

import numpy as np
import numpy.typing as npt

from netsim.controlplane.gossip.queues import Ints, hold
from netsim.controlplane.gossip.views import ALIVE, DEAD, FAR, SUSPECT
from netsim.runtime.compiled import entry


class Beliefs(NamedTuple):
    """Of each node (row) about each other one, as `netsim.controlplane.gossip.memberlist.Memberlist` has it; whom anybody may suspect, and a time before which no suspicion ends as long as the
    same nodes live; then by how many members a node knows: how often it sends a message, how many
    others have to confirm a suspicion before it ends soonest, and how long one lasts (ps) that so many have confirmed."""

    view: npt.NDArray[np.int8]
    heard: npt.NDArray[np.int32]
    dies: Ints
    began: Ints
    confirmed: npt.NDArray[np.int8]
    dead_since: Ints
    cluster_size: Ints
    suspected: npt.NDArray[np.bool_]
    soonest: Ints
    transmissions: Ints
    wanted: Ints
    lasts_ps: Ints


def suspicion_ps(table_min: int, most: int, members: int, probe_ps: int) -> tuple[int, int]:
    """Shortest and longest time from suspicion to death: multiplier x max(1, log10 n) probe intervals."""
    least = round(table_min * max(1.0, math.log10(max(1, members))) * probe_ps)
    return least, least * most


def suspicion_left(least: int, longest: int, confirmations: int, wanted: int) -> int:
    """The timeout after so many independent confirmations (memberlist suspicion.go remainingSuspicionTime)."""
    if wanted < 1:
        return least
    share = math.log(confirmations + 1.0) / math.log(wanted + 1.0)
    return max(least, round(longest - share * (longest - least)))


def suspicions(multiplier: int, most: int, members: int, probe_ps: int) -> tuple[Ints, Ints]:
    """``wanted`` and ``lasts_ps`` of `Beliefs`, for up to so many members."""
    enough = multiplier - 2
    wanted = [enough * (size - 2 >= enough) for size in range(members + 1)]
    lasts = [
        [
            suspicion_left(*suspicion_ps(multiplier, most, size, probe_ps), confirmations, of)
            for confirmations in range(max(1, enough + 1))
        ]
        for size, of in enumerate(wanted)
    ]
    return np.array(wanted), np.array(lasts)


def accused(b, q, message, i, j, number, since):
    """A node hears a message that suspects j in its incarnation ``number``, and sends on what is new in it, ``since`` when."""
    if i == j or b.heard[i, j] > number:
        return
    b.heard[i, j] = number
    size = b.cluster_size[i]
    if b.view[i, j] == ALIVE:
        b.view[i, j], b.confirmed[i, j], b.began[i, j] = SUSPECT, 0, since
    elif b.view[i, j] == DEAD or b.confirmed[i, j] >= b.wanted[size] or q.known[i, message]:
        return
    else:
        b.confirmed[i, j] += 1
    b.dies[i, j] = b.began[i, j] + b.lasts_ps[size, b.confirmed[i, j]]
    b.suspected[j], b.soonest[0] = True, min(b.soonest[0], b.dies[i, j])
    hold(q, message, i, b.transmissions[size])


@entry
def accuse(b, q, message, i, j, number, since):
    """A node suspects another by itself (see `accused`)."""
    accused(b, q, message, i, j, number, since)


@entry
def suspicions_heard(b, q, messages, nodes, first, now):
    """Nodes hear of suspicions: pairs from the ``first`` one on, up to one that says something else, or comes to whom it is about. Returns the place of that one."""
    for k in range(first, len(nodes)):
        message = messages[k]
        j = q.what[message, 1]
        if q.what[message, 0] != SUSPECT or nodes[k] == j:
            return k
        accused(b, q, message, nodes[k], j, q.what[message, 2], now)
    return len(nodes)


@entry
def condemn(b, q, message, nodes, j, number, now, found):
    """Nodes hear that j is dead in its incarnation ``number``: those that have not heard of a later one, nor that it is, hold it for dead and send that on. They are noted in
    ``found``; how many."""
    count = 0
    for k in range(len(nodes)):
        i = nodes[k]
        if i == j or b.view[i, j] == DEAD or b.heard[i, j] > number:
            continue
        b.view[i, j], b.dies[i, j], b.dead_since[i, j] = DEAD, FAR, now
        b.cluster_size[i] -= 1
        b.heard[i, j] = number
        hold(q, message, i, b.transmissions[b.cluster_size[i]])
        found[count] = i
        count += 1
    return count
