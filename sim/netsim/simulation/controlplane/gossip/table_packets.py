# mypy: disable-error-code="no-untyped-def,no-untyped-call"
"""Selects the NetworkDB updates that a node sends in one gossip interval.

Each network has its own queue, and gets one packet. That holds the updates with the most
transmissions left (Moby networkdb/cluster.go, gossip).
"""

from netsim.simulation.controlplane.gossip.broadcasts import set_transmits_left
from netsim.simulation.controlplane.gossip.draws import draw_integer_below


def _count_queued_bytes(table, node):
    """Fill `queued_bytes` for a node. Return the number of networks for which it has updates."""
    queues = table.queues
    network_count = 0
    for message in range(queues.counters.message_count):
        remaining = queues.remaining_transmit_counts[node, message]
        if remaining > 0:
            update = table.updates[message]
            if table.free_bytes[update.network] == 0:
                table.free_bytes[update.network] = table.packet_bytes[0]
                table.queued_networks[network_count] = update.network
                network_count += 1
            table.queued_bytes[update.network, remaining] += update.size_bytes
    return network_count


def _find_cutoff(table, network):
    """Return the transmissions left of the first updates that do not all fit, or 0 if all do.

    `free_bytes` is reduced to the room that remains for those.
    """
    cutoff = table.queued_bytes.shape[1] - 1
    while cutoff > 0 and table.queued_bytes[network, cutoff] <= table.free_bytes[network]:
        table.free_bytes[network] -= table.queued_bytes[network, cutoff]
        cutoff -= 1
    return cutoff


def _is_tie_selected(table, update, remaining):
    """Decide on one of the updates that do not all fit, so that each has the same chance.

    This is selection sampling (Knuth, Algorithm S).
    """
    network = update.network
    free_count = table.free_bytes[network] // update.size_bytes
    if free_count == 0:
        return False
    unseen_count = max(1, table.queued_bytes[network, remaining] // update.size_bytes)
    table.queued_bytes[network, remaining] -= update.size_bytes
    if draw_integer_below(table.queues.rng, unseen_count) >= free_count:
        return False
    table.free_bytes[network] -= update.size_bytes
    return True


def fill_packets(table, node):
    """Write the updates of a node's next packets to `selected_messages`. Return their number."""
    queues = table.queues
    network_count = _count_queued_bytes(table, node)
    for index in range(network_count):
        network = table.queued_networks[index]
        table.cutoffs[network] = _find_cutoff(table, network)
    count = 0
    for message in range(queues.counters.message_count):
        remaining = queues.remaining_transmit_counts[node, message]
        if remaining == 0:
            continue
        update = table.updates[message]
        cutoff = table.cutoffs[update.network]
        if remaining > cutoff or (remaining == cutoff and _is_tie_selected(table, update, cutoff)):
            table.selected_messages[count] = message
            count += 1
            set_transmits_left(queues, node, message, int(remaining) - 1)
    for index in range(network_count):
        network = table.queued_networks[index]
        table.free_bytes[network] = 0
        for level in range(table.queued_bytes.shape[1]):
            table.queued_bytes[network, level] = 0
    return count
