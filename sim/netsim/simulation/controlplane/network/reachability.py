# mypy: disable-error-code="no-untyped-def,no-untyped-call"
"""Reachability, delay and loss between two nodes, compiled because gossip needs them per packet.

`links` is an `UnderlayArrays`, and `src` and `dst` are node indices.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np
import numpy.typing as npt

from netsim.core.arrays import Float64Array, Int64Array
from netsim.core.jit.compiled import entry_point
from netsim.core.jit.records import Row
from netsim.network.linux.conntrack.keys import hash_pair
from netsim.network.linux.flow_hash import hash_hosts, select_parallel_link
from netsim.network.traffic import LossClass, TrafficKind
from netsim.simulation.dataplane.randomness.random_streams import uniform

Bools = npt.NDArray[np.bool_]

#: First index of the arrays that have one value for each direction of a node's link.
DIRECTION_TX, DIRECTION_RX = 0, 1
#: Second index of `UnderlayArrays.layers`; see `ParallelLinkGroups.layers`.
(
    TOPOLOGY_LAYER_ZONE_COLUMN,
    TOPOLOGY_LAYER_EGRESS_LINKS_COLUMN,
    TOPOLOGY_LAYER_INGRESS_LINKS_COLUMN,
) = range(3)


class FabricState(Row, line=False):
    """Properties of the physical network that apply to all pairs of nodes."""

    switch_up: int  # 0 while a fault has taken down all switches.
    base_delay_ps: int  # One-way delay within a rack.
    cross_rack_delay_ps: int  # Additional one-way delay between racks.
    spine_count: int
    hash_key: int
    has_faulty_links: int  # Whether a fault is in force at any link between switches.
    has_selective_loss: int  # Whether any link loses only some kinds of traffic.
    has_jitter: int
    wan_jitter_ps: int


class UnderlayArrays(NamedTuple):
    """The state of the physical network (power, links, loss, delay) as NumPy arrays.

    Compiled code cannot use the `Underlay` class, so it receives that object's arrays in this
    tuple.
    """

    fabric: FabricState
    powered: Bools
    live: Bools
    frozen: Bools
    tx_up: Bools
    rx_up: Bools
    partition_side: Int64Array
    rack_ids: Int64Array
    site_ids: Int64Array
    wan_delay_ps: Int64Array  # By source site and destination site.
    link_delay_ps: Int64Array
    daemon_delay_ps: Int64Array
    loss_rate: Float64Array
    layers: Int64Array
    queue_delay_ps: Int64Array
    queue_drop_rate: Float64Array
    drop_rule_masks: Int64Array  # By direction and node; see `network.traffic`.
    fabric_loss_rate: Float64Array
    fabric_delay_ps: Int64Array
    unused_spine_masks: Int64Array
    selective_loss_rate: Float64Array
    fabric_selective_loss_rate: Float64Array
    link_jitter_ps: Int64Array
    fabric_jitter_ps: Int64Array


def find_uplink(links, src, dst, port, node):
    """Return the index of the fabric link between a node's rack and the spine of a flow.

    `port` tells the flows between two nodes apart. Their gossip datagrams are all one flow.
    """
    count = links.fabric.spine_count
    racks = links.rack_ids
    masks = links.unused_spine_masks
    flow_hash = hash_pair(hash_hosts(links.fabric.hash_key, src, dst), port)
    spine = select_parallel_link(flow_hash, max(1, count), masks[racks[src]] | masks[racks[dst]])
    return racks[node] * count + spine


def find_wan_link(links, node):
    """Return the index of the fabric link between a node's site and the others."""
    return len(links.unused_spine_masks) * links.fabric.spine_count + links.site_ids[node]


def get_fabric_link_probability(links, direction, link, loss_class):
    """Return the probability that a packet passes a link between switches."""
    selective = links.fabric_selective_loss_rate[loss_class, direction, link]
    return (1 - links.fabric_loss_rate[direction, link]) * (1 - selective)


def get_fabric_impairment(links, src, dst, port, loss_class):
    """Return the delivery probability and the added delay of a flow between the switches."""
    probability = 1.0
    delay_ps = 0
    if not links.fabric.has_faulty_links:
        return probability, delay_ps
    for direction in range(2):
        node = src if direction == DIRECTION_TX else dst
        if links.rack_ids[src] != links.rack_ids[dst]:
            uplink = find_uplink(links, src, dst, port, node)
            probability *= get_fabric_link_probability(links, direction, uplink, loss_class)
            delay_ps += links.fabric_delay_ps[direction, uplink]
        if links.site_ids[src] != links.site_ids[dst]:
            wan_link = find_wan_link(links, node)
            probability *= get_fabric_link_probability(links, direction, wan_link, loss_class)
            delay_ps += links.fabric_delay_ps[direction, wan_link]
    return probability, delay_ps


def get_node_link_probability(links, src, dst, loss_class):
    """Return the probability that a packet passes the links of its sender and its receiver."""
    loss = links.loss_rate
    probability = (1 - loss[DIRECTION_TX, src]) * (1 - loss[DIRECTION_RX, dst])
    if links.fabric.has_selective_loss:
        probability *= 1 - links.selective_loss_rate[loss_class, DIRECTION_TX, src]
        probability *= 1 - links.selective_loss_rate[loss_class, DIRECTION_RX, dst]
    return probability


@entry_point
def loses_all_packets(links, src, dst, loss_class):
    """Return whether a link that no flow between two nodes can avoid has a loss of 100%."""
    if src == dst:
        return False
    probability = get_node_link_probability(links, src, dst, loss_class)
    if links.fabric.has_faulty_links and links.site_ids[src] != links.site_ids[dst]:
        for direction in range(2):
            wan_link = find_wan_link(links, src if direction == DIRECTION_TX else dst)
            probability *= get_fabric_link_probability(links, direction, wan_link, loss_class)
    return probability == 0


def draw_deviation_ps(key, index, jitter_ps):
    """Draw a time between `-jitter_ps` and `jitter_ps`."""
    return int(jitter_ps * (2 * uniform(key, index) - 1))


@entry_point
def draw_jitter_ps(links, src, dst, key, count):
    """Draw by how much one packet is later than `get_one_way_delay_ps`, which can be negative.

    `key` and `count` are the random stream and the number of the draw. As in netem, no link takes
    less than no time.
    """
    key = hash_pair(key, count)
    is_remote = links.site_ids[src] != links.site_ids[dst]
    total_ps = 0
    wan_ps = draw_deviation_ps(key, 0, links.fabric.wan_jitter_ps) if is_remote else 0
    for direction in range(2):
        node = src if direction == DIRECTION_TX else dst
        deviation_ps = draw_deviation_ps(key, 1 + direction, links.link_jitter_ps[direction, node])
        total_ps += max(deviation_ps, -links.link_delay_ps[direction, node])
        if links.rack_ids[src] != links.rack_ids[dst]:
            uplink = find_uplink(links, src, dst, 0, node)
            jitter_ps = links.fabric_jitter_ps[direction, uplink]
            deviation_ps = draw_deviation_ps(key, 3 + direction, jitter_ps)
            total_ps += max(deviation_ps, -links.fabric_delay_ps[direction, uplink])
        if is_remote:
            jitter_ps = links.fabric_jitter_ps[direction, find_wan_link(links, node)]
            wan_ps += draw_deviation_ps(key, 5 + direction, jitter_ps)
    if not is_remote:
        return total_ps
    latency_ps = links.wan_delay_ps[links.site_ids[src], links.site_ids[dst]]
    latency_ps += links.fabric_delay_ps[DIRECTION_TX, find_wan_link(links, src)]
    return total_ps + max(wan_ps, -latency_ps)


@entry_point
def can_deliver(links, src, dst):
    """Return whether packets get from one host to another, ignoring random loss."""
    if src == dst:
        return links.powered[src]
    if not (links.powered[src] and links.powered[dst]) or links.frozen[src] or links.frozen[dst]:
        return False
    return (
        links.fabric.switch_up
        and links.tx_up[src]
        and links.rx_up[dst]
        and links.partition_side[src] == links.partition_side[dst]
    )


def can_reach_daemon(links, src, dst):
    """Return whether gossip gets from one dockerd to another, ignoring random loss."""
    masks = links.drop_rule_masks
    if src != dst and masks[DIRECTION_TX, src] & masks[DIRECTION_RX, dst] & TrafficKind.GOSSIP != 0:
        return False
    return links.live[src] and links.live[dst] and can_deliver(links, src, dst)


def can_connect(links, src, dst):
    """Return whether the daemons of two nodes can open a TCP connection for gossip."""
    return (
        can_reach_daemon(links, src, dst)
        and can_reach_daemon(links, dst, src)
        and not loses_all_packets(links, src, dst, LossClass.GOSSIP_TCP)
        and not loses_all_packets(links, dst, src, LossClass.GOSSIP_TCP)
    )


def get_degradation_and_queue_delay_ps(links, src, dst):
    """Return the one-way delay caused by degraded links, busy daemons and queued data."""
    if src == dst:
        return 0
    _, delay_ps = get_fabric_impairment(links, src, dst, 0, LossClass.OTHER)
    delay_ps += (
        links.link_delay_ps[DIRECTION_TX, src]
        + links.link_delay_ps[DIRECTION_RX, dst]
        + links.daemon_delay_ps[src]
        + links.daemon_delay_ps[dst]
    )
    layers = links.layers
    for layer in range(len(layers)):
        if (
            layers[layer, TOPOLOGY_LAYER_ZONE_COLUMN, src]
            != layers[layer, TOPOLOGY_LAYER_ZONE_COLUMN, dst]
        ):
            egress = layers[layer, TOPOLOGY_LAYER_EGRESS_LINKS_COLUMN, src]
            ingress = layers[layer, TOPOLOGY_LAYER_INGRESS_LINKS_COLUMN, dst]
            delay_ps += links.queue_delay_ps[egress] + links.queue_delay_ps[ingress]
    return delay_ps


@entry_point
def get_one_way_delay_ps(links, src, dst):
    """Return the total one-way delay of a datagram from node `src` to node `dst`.

    The delay from a node to itself is 1 ps.
    """
    if src == dst:
        return 1
    rack_ps = links.fabric.cross_rack_delay_ps if links.rack_ids[src] != links.rack_ids[dst] else 0
    return (
        links.fabric.base_delay_ps
        + rack_ps
        + links.wan_delay_ps[links.site_ids[src], links.site_ids[dst]]
        + get_degradation_and_queue_delay_ps(links, src, dst)
    )


def get_round_trip_ps(links, src, dst):
    """Return the sum of the one-way delays in both directions."""
    return get_one_way_delay_ps(links, src, dst) + get_one_way_delay_ps(links, dst, src)


@entry_point
def get_delivery_probability(links, src, dst, port, loss_class):
    """Return the probability that a packet is neither lost on a link nor dropped by a queue."""
    probability, _ = get_fabric_impairment(links, src, dst, port, loss_class)
    probability *= get_node_link_probability(links, src, dst, loss_class)
    layers = links.layers
    drop_rate = links.queue_drop_rate
    for layer in range(len(layers)):
        if (
            layers[layer, TOPOLOGY_LAYER_ZONE_COLUMN, src]
            != layers[layer, TOPOLOGY_LAYER_ZONE_COLUMN, dst]
        ):
            egress = layers[layer, TOPOLOGY_LAYER_EGRESS_LINKS_COLUMN, src]
            ingress = layers[layer, TOPOLOGY_LAYER_INGRESS_LINKS_COLUMN, dst]
            probability *= (1 - drop_rate[egress]) * (1 - drop_rate[ingress])
    return probability
