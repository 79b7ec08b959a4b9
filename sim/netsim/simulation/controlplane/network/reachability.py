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
from netsim.network.traffic import TrafficKind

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


def get_fabric_impairment(links, src, dst, port):
    """Return the delivery probability and the added delay of a flow between the switches.

    `port` tells the flows between two nodes apart. Their gossip datagrams are all one flow.
    """
    probability = 1.0
    delay_ps = 0
    count = links.fabric.spine_count
    if not links.fabric.has_faulty_links:
        return probability, delay_ps
    racks = links.rack_ids
    sites = links.site_ids
    masks = links.unused_spine_masks
    flow_hash = hash_pair(hash_hosts(links.fabric.hash_key, src, dst), port)
    spine = select_parallel_link(flow_hash, max(1, count), masks[racks[src]] | masks[racks[dst]])
    for direction in range(2):
        node = src if direction == DIRECTION_TX else dst
        uplink = racks[node] * count + spine
        wan_link = len(masks) * count + sites[node]
        if racks[src] != racks[dst]:
            probability *= 1 - links.fabric_loss_rate[direction, uplink]
            delay_ps += links.fabric_delay_ps[direction, uplink]
        if sites[src] != sites[dst]:
            probability *= 1 - links.fabric_loss_rate[direction, wan_link]
            delay_ps += links.fabric_delay_ps[direction, wan_link]
    return probability, delay_ps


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
    """Return whether the daemons of two nodes can exchange gossip in both directions."""
    return can_reach_daemon(links, src, dst) and can_reach_daemon(links, dst, src)


@entry_point
def get_degradation_and_queue_delay_ps(links, src, dst):
    """Return the one-way delay caused by degraded links, busy daemons and queued data."""
    if src == dst:
        return 0
    _, delay_ps = get_fabric_impairment(links, src, dst, 0)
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
def get_delivery_probability(links, src, dst, port):
    """Return the probability that a packet is neither lost on a link nor dropped by a queue."""
    probability, _ = get_fabric_impairment(links, src, dst, port)
    probability *= (1 - links.loss_rate[DIRECTION_TX, src]) * (
        1 - links.loss_rate[DIRECTION_RX, dst]
    )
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
