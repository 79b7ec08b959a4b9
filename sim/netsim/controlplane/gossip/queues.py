# mypy: disable-error-code="no-untyped-def,no-untyped-call"
"""What nodes still have to send, and what is in their packets: the loops of `netsim.controlplane.gossip.broadcasts`, compiled."""

from __future__ import annotations

from typing import NamedTuple

import numpy as np
import numpy.typing as npt

from netsim.controlplane.gossip.draws import below
from netsim.runtime.compiled import entry, vector_range

Ints = npt.NDArray[np.int64]
Bools = npt.NDArray[np.bool_]


class Queues(NamedTuple):
    """Rows are nodes; columns of ``left`` and ``known`` are messages."""

    left: npt.NDArray[np.int8]  # how often the node will still send it; -1: it came in this tick
    known: Bools
    what: Ints  # of each message, what it says
    waiting: Ints  # of how many messages that is more than 0
    packets: Ints  # of this tick: packets that each node sent, and messages in them
    messages: Ints
    active: Ints  # who sends now, and its place among those who did first in this tick
    place: Ints
    sizes: Ints  # what is in each one's packet
    contents: Ints
    now: Ints  # how many send now, and how many pairs have been found
    chosen: Ints  # of messages that one node has sent as often: which go


ACTIVE, FOUND = range(2)
WORDS = 4  # numbers that a message has at most


def queues(nodes: int, room: int, per_packet: int) -> Queues:
    """Those of so many nodes, with room for so many messages."""
    waiting, packets, messages, active, place, sizes = np.zeros((6, nodes), np.int64)
    return Queues(
        np.zeros((nodes, room), np.int8), np.zeros((nodes, room), np.bool_), np.zeros((room, WORDS), np.int64), waiting, packets, messages, active, place, sizes,
        np.zeros((nodes, per_packet), np.int64), np.zeros(2, np.int64), np.zeros(per_packet, np.int64),
    )  # fmt: skip


@entry
def lacking(q, known, owners, present):
    """Whether somebody present does not know a message whose owner is present, too, and ``known`` there."""
    for node in range(len(present)):
        if present[node]:
            for message in range(len(owners)):
                owner = owners[message]
                if present[owner] and known[node, owner] and not q.known[node, message]:
                    return True
    return False


@entry
def load(q, sends, receives, packet_bytes, message_bytes):
    """What nodes sent in this tick, in bits: to what each one ``sends``, and in equal shares to what all others have to receive. How much it was."""
    total = 0
    for node in range(len(q.packets)):
        bits = 8 * (q.packets[node] * packet_bytes + q.messages[node] * message_bytes)
        sends[node] += bits
        total += bits
    for node in range(len(q.packets)):
        receives[node] += total / len(q.packets)
    return total


def hold(q, message, node, times):
    """A node begins to spread a message so many times, unless it knows it already."""
    if not q.known[node, message]:
        q.known[node, message] = True
        q.left[node, message] = times
        q.waiting[node] += times > 0


@entry
def put(q, message, nodes, times):
    """Nodes begin to spread a message, each so many times; not those that know it already."""
    for k in range(len(nodes)):
        hold(q, message, nodes[k], times[k])


@entry
def renew(q, messages, nodes, times):
    """Each of these nodes sends its message so many times from now on."""
    for k in range(len(nodes)):
        node = nodes[k]
        q.waiting[node] += (times > 0) - (q.left[node, messages[k]] > 0)
        q.known[node, messages[k]] = True
        q.left[node, messages[k]] = times


def choose_alike(q, luck, count, of):
    """``count`` of so many that are alike, each of them as likely: their places in order, in ``chosen`` (Floyd, CACM 30:9, 1987)."""
    for size in range(count):
        last = of - count + size
        pick = below(luck, last + 1)
        for place in range(size):
            if q.chosen[place] == pick:
                pick = last
        place = size
        while place > 0 and q.chosen[place - 1] > pick:
            q.chosen[place] = q.chosen[place - 1]
            place -= 1
        q.chosen[place] = pick


def sent_as_often(left, node, count, times):
    """How many messages a node will still send so many times."""
    found = 0
    for message in vector_range(count):
        found += left[node, message] == times
    return found


def fill(q, luck, node, k, count):
    """The packet of the active node ``k``. If there are more messages than it has room for, the least transmitted go first: what has the most transmissions left, and of those
    that are alike any."""
    left, chosen, contents = q.left, q.chosen, q.contents
    least = alike = passed = size = 0
    waiting = q.waiting[node]
    room = min(waiting, contents.shape[1])
    if waiting > room:
        for message in vector_range(count):
            least = max(least, left[node, message])
        alike, of = room, sent_as_often(left, node, count, least)
        while of <= alike:
            alike, least = alike - of, least - 1
            of = sent_as_often(left, node, count, least)
        choose_alike(q, luck, alike, of)
    taken = message = 0
    while size < room:
        times = left[node, message]
        goes = times > least
        if times == least and taken < alike:
            goes = chosen[taken] == passed
            taken += goes
            passed += 1
        if goes:
            contents[k, size] = message
            size += 1
            left[node, message] -= 1
            waiting -= times == 1
        message += 1
    q.sizes[k], q.waiting[node] = size, waiting


def choose(q, luck, nodes, count):
    """Who of ``nodes`` sends now, and which of ``count`` messages."""
    found = 0
    for k in range(len(nodes)):
        if q.waiting[nodes[k]] > 0:
            q.active[found] = nodes[k]
            fill(q, luck, nodes[k], found, count)
            found += 1
    q.now[ACTIVE] = found


@entry
def begin(q, luck, nodes, count):
    """A tick of some nodes begins (see `choose`): how many send."""
    for node in range(len(q.packets)):
        q.packets[node] = q.messages[node] = 0
    q.now[FOUND] = 0
    choose(q, luck, nodes, count)
    for k in range(q.now[ACTIVE]):
        q.place[q.active[k]] = k
    return q.now[ACTIVE]


def deliver(q, number, to, there, keys):
    """The packet of each active node goes to its target of this number (-1: none), and is ``there`` or not. What is new where it comes to is noted once
    in ``keys``: message x nodes + node."""
    for k in range(q.now[ACTIVE]):
        sender = q.active[k]
        node = to[number, q.place[sender]]
        if node < 0:
            continue
        q.packets[sender] += 1
        q.messages[sender] += q.sizes[k]
        if not there[number, q.place[sender]]:
            continue
        for place in range(q.sizes[k]):
            message = q.contents[k, place]
            if q.left[node, message] == 0 and not q.known[node, message]:
                q.left[node, message] = -1
                keys[q.now[FOUND]] = message * len(q.packets) + node
                q.now[FOUND] += 1


@entry
def post(q, luck, nodes, count, each, first, last, to, there, keys):
    """Packets go to their targets from the ``first`` up to the ``last`` one: rows of ``to`` and ``there``, with a column for each node that was active first. With ``each``, every
    target but the very first gets a new packet. How many send to the next one."""
    for number in range(first, last):
        deliver(q, number, to, there, keys)
        if each and number + 1 < len(to):
            choose(q, luck, nodes, count)
    return q.now[ACTIVE]


@entry
def take(q, keys, messages, nodes):
    """Of pairs that came in this tick (see `deliver`) the messages and nodes."""
    for k in range(len(keys)):
        messages[k], nodes[k] = keys[k] // len(q.packets), keys[k] % len(q.packets)
        q.left[nodes[k], messages[k]] = 0
