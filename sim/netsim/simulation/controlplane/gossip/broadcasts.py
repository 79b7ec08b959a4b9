# mypy: disable-error-code="no-untyped-def,no-untyped-call"
"""What memberlist and NetworkDB have in common: each node's queue of messages, of which the least transmitted go into its next packet, each up to a limit of
transmissions (ML queue.go TransmitLimitedQueue). A message has a number; a newer one of that number takes the place of the older."""

from __future__ import annotations

import math
from functools import cache
from typing import Any, NamedTuple

import numpy as np
import numpy.typing as npt

from netsim.core.arrays import Floats, Ints
from netsim.core.jit.compiled import entry_point
from netsim.core.jit.records import Row
from netsim.simulation.controlplane.gossip.draws import Draws, below

BITS = 8


@cache
def retransmits(multiplier: int, members: int) -> int:
    """How often a node sends a message: multiplier x ceil(log10(n + 1))."""
    return multiplier * math.ceil(math.log10(members + 1))


class Delayed(Row, line=False):
    """A message that takes longer than a step: when it gets to which node, and what it said when it was sent."""

    due_ps: int
    node: int
    message: int
    version: int  # of a member its incarnation, of a row which write it was
    state: int  # of a member alone, as is who accuses it
    accuser: int


class Counts(Row, line=False):
    """Of the queues of one protocol."""

    messages: int  # numbers in use are below it
    delayed: int  # messages under way
    message_bytes: int


class Broadcasts(NamedTuple):
    """The queues of all nodes (rows)."""

    counts: Counts
    draws: Draws
    left: npt.NDArray[np.int8]  # how often the node will still send each message
    alike: Ints  # of how many messages that is 1, 2, ...
    waiting: Ints  # of how many it is more than 0
    packet: Ints  # the messages of the packet that was filled last
    chosen: Ints  # of those that a node has sent as often, which go into it
    delayed: Any  # rows of `Delayed`
    sent_bits: Floats  # by each node and, at the end, by all, until `traffic` takes it


def broadcasts(
    key: int, sent_bits: Floats, max_times: int, packet_bytes: int, message_bytes: int
) -> Broadcasts:
    """Empty queues, from which no message is sent more than so many times; ``key``: of their chance."""
    nodes, per_packet = len(sent_bits) - 1, max(1, packet_bytes // message_bytes)
    return Broadcasts(
        Counts.one(message_bytes=message_bytes),
        Draws.one(key=key),
        np.zeros((nodes, 0), np.int8),
        np.zeros((nodes, max_times + 1), np.int64),
        np.zeros(nodes, np.int64),
        np.zeros(per_packet, np.int64),
        np.zeros(per_packet, np.int64),
        Delayed.array(0),
        sent_bits,
    )


def longer(array: Any, length: int, axis: int = 0) -> Any:
    """An array with zeros behind it, where it is shorter than that."""
    if array.shape[axis] >= length:
        return array
    new = np.zeros((*array.shape[:axis], length, *array.shape[axis + 1 :]), array.dtype)
    new[tuple(map(slice, array.shape))] = array
    return new


def with_room(queues: Broadcasts, messages: int, packets: int) -> Broadcasts:
    """The same with room for so many messages, and for so many more packets under way: powers of two, so that this is seldom needed."""
    left = longer(queues.left, 1 << max(4, messages.bit_length()), axis=1)
    delayed = queues.counts.delayed + packets * len(queues.packet)
    return queues._replace(left=left, delayed=longer(queues.delayed, 1 << delayed.bit_length()))


def has_room(queues, messages, packets):
    """Whether there is no need for `with_room`."""
    delayed = queues.counts.delayed + packets * len(queues.packet)
    return messages <= queues.left.shape[1] and delayed <= len(queues.delayed)


@entry_point
def enqueue(queues, node, message, times):
    """A node sends a message so many times from now on."""
    before = queues.left[node, message]
    queues.left[node, message] = times
    queues.alike[node, before] -= 1
    queues.alike[node, times] += 1
    queues.waiting[node] += int(times > 0) - int(before > 0)


def choose_alike(queues, count, of):
    """``count`` of so many that are alike, each of them as likely: their places in order, in ``chosen`` (Floyd, CACM 30:9, 1987)."""
    chosen = queues.chosen
    for size in range(count):
        last = of - count + size
        pick = below(queues.draws, last + 1)
        for place in range(size):
            if chosen[place] == pick:
                pick = last
        place = size
        while place > 0 and chosen[place - 1] > pick:
            chosen[place] = chosen[place - 1]
            place -= 1
        chosen[place] = pick


def fill(queues, node):
    """A node's next ``packet``: how many messages are in it. If there are more than it has room for, those with the most transmissions left go first, and of those that
    are alike any."""
    room, least, wanted = min(queues.waiting[node], len(queues.packet)), 0, 0
    if queues.waiting[node] > room:
        least, wanted = queues.alike.shape[1] - 1, room
        while queues.alike[node, least] <= wanted:
            least, wanted = least - 1, wanted - queues.alike[node, least]
        choose_alike(queues, wanted, queues.alike[node, least])
    size = taken = passed = message = 0
    while size < room:
        times = queues.left[node, message]
        goes = times > least
        if times == least and taken < wanted:
            goes = queues.chosen[taken] == passed
            taken += int(goes)
            passed += 1
        if goes:
            queues.packet[size] = message
            size += 1
            enqueue(queues, node, message, times - 1)
        message += 1
    return size


def count_sent(queues, node, header_bytes, messages):
    """A node has sent so much to a random other one."""
    bits = BITS * (header_bytes + messages * queues.counts.message_bytes)
    queues.sent_bits[node] += bits
    queues.sent_bits[-1] += bits


def postpone(queues, due_ps, node, message, version):
    """A message gets to a node later: its row of `Delayed`."""
    delayed = queues.delayed[queues.counts.delayed]
    queues.counts.delayed += 1
    delayed.due_ps, delayed.node, delayed.message, delayed.version = due_ps, node, message, version
    return delayed


def forget_arrived(queues, now):
    """What was due by now is under way no more."""
    kept = 0
    for k in range(queues.counts.delayed):
        old, new = queues.delayed[k], queues.delayed[kept]
        if old.due_ps > now:
            new.due_ps, new.node, new.message = old.due_ps, old.node, old.message
            new.version, new.state, new.accuser = old.version, old.state, old.accuser
            kept += 1
    queues.counts.delayed = kept
