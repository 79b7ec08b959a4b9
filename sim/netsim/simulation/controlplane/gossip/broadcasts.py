# mypy: disable-error-code="no-untyped-def,no-untyped-call"
"""The per-node broadcast queues of memberlist and NetworkDB (memberlist's TransmitLimitedQueue).

Each packet carries the messages that the node has transmitted least often, and each message is
transmitted a limited number of times. A new message replaces an older one with the same index.
"""

from __future__ import annotations

import math
from functools import cache
from typing import Any, NamedTuple

import numpy as np
import numpy.typing as npt

from netsim.core.arrays import Float64Array, Int64Array
from netsim.core.jit.compiled import entry_point
from netsim.core.jit.records import Row
from netsim.network.model.gossip_load import BITS_PER_BYTE
from netsim.simulation.controlplane.gossip.draws import GossipRandomGenerator, draw_integer_below


@cache
def compute_retransmit_limit(multiplier: int, member_count: int) -> int:
    """Return how many times a node transmits each gossip message before it discards it.

    The limit is `multiplier * ceil(log10(member_count + 1))` (memberlist util.go, retransmitLimit).
    """
    return multiplier * math.ceil(math.log10(member_count + 1))


class DelayedMessage(Row, line=False):
    """A gossip message that is still in flight at the end of the simulation step that sent it."""

    arrival_ps: int
    receiver: int
    message_index: int
    version: int  # The member's incarnation, or the version of the NetworkDB entry.
    state: int  # The member's state, or 1 if the NetworkDB entry is sent as a creation.
    accuser: int  # Only for memberlist.


class BroadcastQueueCounters(Row, line=False):
    """Counters that the gossip queues of all nodes share, and the size of one message."""

    message_count: int  # All message indices in use are below this.
    delayed_message_count: int
    message_bytes: int


class BroadcastQueues(NamedTuple):
    """Each node's queue of outgoing gossip messages, for either memberlist or NetworkDB."""

    counters: BroadcastQueueCounters
    rng: GossipRandomGenerator
    remaining_transmit_counts: npt.NDArray[np.int8]  # By node and message.
    # By node and n: the number of messages with n transmissions left.
    message_count_by_transmits_left: Int64Array
    queue_length: Int64Array  # By node: the number of messages with any transmissions left.
    message_indices_in_last_packet: Int64Array  # The messages in the packet that was filled last.
    sampled_indices: Int64Array  # The result of `pick_distinct_random_indices`.
    delayed_messages: Any  # An array of `DelayedMessage`.
    sent_bits: Float64Array  # By node, followed by the total. `GossipTraffic` resets it.


def create_broadcast_queues(
    rng_key: int, sent_bits: Float64Array, max_transmits: int, packet_bytes: int, message_bytes: int
) -> BroadcastQueues:
    """Create an empty gossip broadcast queue for each node.

    Args:
        rng_key: The seed of the queues' random number generator.
        sent_bits: The traffic counters to add to: one for each node, followed by the total.
        max_transmits: The most times that a node transmits one message.
        packet_bytes: The space for messages in one packet.
        message_bytes: The size of one message.
    """
    node_count = len(sent_bits) - 1
    messages_per_packet = max(1, packet_bytes // message_bytes)
    return BroadcastQueues(
        BroadcastQueueCounters.one(message_bytes=message_bytes),
        GossipRandomGenerator.one(stream_key=rng_key),
        np.zeros((node_count, 0), np.int8),
        np.zeros((node_count, max_transmits + 1), np.int64),
        np.zeros(node_count, np.int64),
        np.zeros(messages_per_packet, np.int64),
        np.zeros(messages_per_packet, np.int64),
        DelayedMessage.array(0),
        sent_bits,
    )


def pad_with_zeros(array: Any, length: int, axis: int = 0) -> Any:
    """Return a copy of an array that is padded with zeros to `length` along `axis`.

    If the array is already long enough, it is returned itself.
    """
    if array.shape[axis] >= length:
        return array
    padded = np.zeros((*array.shape[:axis], length, *array.shape[axis + 1 :]), array.dtype)
    padded[tuple(map(slice, array.shape))] = array
    return padded


def grow_broadcast_queues(
    queues: BroadcastQueues, message_count: int, packet_count: int
) -> BroadcastQueues:
    """Return gossip queues whose arrays are enlarged as needed, with their contents kept.

    The result can hold `message_count` different messages. It also has room for `packet_count` more
    packets in flight than there are now.
    """
    delayed_count = queues.counters.delayed_message_count + packet_count * len(
        queues.message_indices_in_last_packet
    )
    columns = 1 << max(4, message_count.bit_length())
    return queues._replace(
        remaining_transmit_counts=pad_with_zeros(queues.remaining_transmit_counts, columns, axis=1),
        delayed_messages=pad_with_zeros(queues.delayed_messages, 1 << delayed_count.bit_length()),
    )


def has_room_for_messages(queues, message_count, packet_count):
    """Return whether the gossip queues are large enough for the next simulation step.

    They must hold `message_count` different messages and `packet_count` more packets in flight.
    """
    delayed_count = queues.counters.delayed_message_count + packet_count * len(
        queues.message_indices_in_last_packet
    )
    return message_count <= queues.remaining_transmit_counts.shape[1] and delayed_count <= len(
        queues.delayed_messages
    )


@entry_point
def set_transmits_left(queues, node, message, count):
    """Set how many more times a node will transmit a queued gossip message.

    A `count` of 0 removes the message from the node's queue.
    """
    assert message < queues.remaining_transmit_counts.shape[1], "the gossip queues are full"
    previous = queues.remaining_transmit_counts[node, message]
    queues.remaining_transmit_counts[node, message] = count
    queues.message_count_by_transmits_left[node, previous] -= 1
    queues.message_count_by_transmits_left[node, count] += 1
    queues.queue_length[node] += int(count > 0) - int(previous > 0)


def pick_distinct_random_indices(queues, count, population):
    """Draw `count` distinct random integers from 0 to `population - 1`.

    They are written to `queues.sampled_indices` in ascending order.

    This is Floyd's sampling algorithm (CACM 30:9, 1987).
    """
    picks = queues.sampled_indices
    for size in range(count):
        highest = population - count + size
        pick = draw_integer_below(queues.rng, highest + 1)
        for position in range(size):
            if picks[position] == pick:
                pick = highest
        position = size
        while position > 0 and picks[position - 1] > pick:
            picks[position] = picks[position - 1]
            position -= 1
        picks[position] = pick


def fill_packet_from_broadcast_queue(queues, node):
    """Select the queued messages for a node's next gossip packet, and return their number.

    The messages are written to `queues.message_indices_in_last_packet`.

    If not all fit, those with the most transmissions left go first, and ties are broken at random.
    """
    packet_size = min(queues.queue_length[node], len(queues.message_indices_in_last_packet))
    cutoff = 0
    ties_needed = 0
    if queues.queue_length[node] > packet_size:
        cutoff = queues.message_count_by_transmits_left.shape[1] - 1
        ties_needed = packet_size
        while queues.message_count_by_transmits_left[node, cutoff] <= ties_needed:
            ties_needed -= queues.message_count_by_transmits_left[node, cutoff]
            cutoff -= 1
        pick_distinct_random_indices(
            queues, ties_needed, queues.message_count_by_transmits_left[node, cutoff]
        )
    ties_taken = ties_seen = message = 0
    for size in range(packet_size):
        next_tie = queues.remaining_transmit_counts.shape[1]
        if ties_taken < ties_needed:
            next_tie = queues.sampled_indices[ties_taken]
        while True:  # Ties are counted without a branch, which the CPU could not predict.
            remaining = queues.remaining_transmit_counts[node, message]
            ties_seen += int(remaining == cutoff)
            if remaining > cutoff or ties_seen > next_tie:
                break
            message += 1
        ties_taken += int(remaining == cutoff)
        queues.message_indices_in_last_packet[size] = message
        set_transmits_left(queues, node, message, remaining - 1)
        message += 1
    return packet_size


def count_sent_packet(queues, node, header_bytes, message_count):
    """Add the size of a gossip packet with `message_count` messages to a node's sent traffic."""
    bits = BITS_PER_BYTE * (header_bytes + message_count * queues.counters.message_bytes)
    queues.sent_bits[node] += bits
    queues.sent_bits[-1] += bits


def add_delayed_message(queues, arrival_ps, receiver, message, version):
    """Store a gossip message until it arrives in a later time step, and return its record.

    `message` is the message's index in the queues. `version` is the incarnation number of the
    member, or the version of the NetworkDB entry, that the message is about.
    """
    count = queues.counters.delayed_message_count
    assert count < len(queues.delayed_messages), "the list of delayed gossip messages is full"
    delayed = queues.delayed_messages[count]
    queues.counters.delayed_message_count += 1
    delayed.arrival_ps, delayed.receiver = arrival_ps, receiver
    delayed.message_index, delayed.version = message, version
    return delayed


def remove_arrived_messages(queues, now_ps):
    """Remove the messages that have arrived by `now_ps` from the list of messages in flight."""
    count = 0
    for index in range(queues.counters.delayed_message_count):
        old = queues.delayed_messages[index]
        new = queues.delayed_messages[count]
        if old.arrival_ps > now_ps:
            new.arrival_ps = old.arrival_ps
            new.receiver = old.receiver
            new.message_index = old.message_index
            new.version = old.version
            new.state = old.state
            new.accuser = old.accuser
            count += 1
    queues.counters.delayed_message_count = count
