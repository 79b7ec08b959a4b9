"""The loss and the jitter that a packet meets on an impaired link."""

from netsim.network.stage import StageExecutionContext
from netsim.network.traffic import TrafficKind
from netsim.simulation.dataplane.handlers.devices.nic_tx import select_link_id
from netsim.simulation.dataplane.handlers.devices.skb import (
    compute_hop_processing_time_ps,
    get_hop,
)
from netsim.simulation.dataplane.randomness.keys import RandomKeyPurpose, derive_key, hash_name
from netsim.simulation.dataplane.randomness.random_streams import uniform
from netsim.simulation.dataplane.tables import HopRow, RunState
from netsim.simulation.dataplane.tables.hosts import LinkImpairment
from netsim.simulation.dataplane.tables.ids import LinkId, Ps, SkbId

JITTER_RANDOM_KEY = hash_name("jitter")


def get_loss_probability(impairment: LinkImpairment, hop: HopRow) -> int:
    """Return the probability that a link loses a packet of a hop's kind of traffic."""
    if hop.traffic_kind & TrafficKind.VXLAN != 0:
        return impairment.vxlan_loss_probability
    if hop.traffic_kind & TrafficKind.ESP != 0:
        return impairment.esp_loss_probability
    return impairment.loss_probability


def draw_link_delay_ps(run: RunState, skb_id: SkbId, link_id: LinkId) -> Ps:
    """Draw the delay that a link adds to an skb that has just left its queue.

    On a WAN link it can be negative, and includes the jitter of the receiving site's link. Each
    packet has its own delay, and the skb is complete with the latest one.
    """
    link = run.links[link_id]
    impairment = link.impairment
    inbound_jitter_ps = Ps(0)
    is_wan = link.is_wan != 0
    if is_wan:
        inbound_jitter_ps = find_inbound_jitter_ps(run, skb_id)
    if impairment.jitter_ps + link.wan_jitter_ps + inbound_jitter_ps == 0:
        return impairment.delay_ps
    skb = run.skbs[skb_id]
    latest_ps = Ps(0)
    if is_wan:
        latest_ps = Ps(1 - sum_delays_to_next_queue_ps(run, skb_id))
    entity_key = skb.entity_key ^ run.random_key ^ JITTER_RANDOM_KEY
    key = derive_key(entity_key, RandomKeyPurpose.HOP, skb.next_hop_index)
    for packet in range(skb.packet_count):
        delay_ps = impairment.delay_ps + draw_jitter_ps(key, 3 * packet, impairment.jitter_ps)
        delay_ps += draw_jitter_ps(key, 3 * packet + 1, link.wan_jitter_ps)
        delay_ps += draw_jitter_ps(key, 3 * packet + 2, inbound_jitter_ps)
        latest_ps = max(latest_ps, delay_ps)
    return latest_ps


def sum_delays_to_next_queue_ps(run: RunState, skb_id: SkbId) -> Ps:
    """Return the fixed delays that follow an skb's last link, such as the latency of a WAN."""
    skb = run.skbs[skb_id]
    route = run.routes[skb.route_id]
    total_ps = Ps(0)
    for index in range(skb.next_hop_index, route.hop_count):
        hop = get_hop(run, route, index)
        if hop.context != StageExecutionContext.DELAY:
            break
        total_ps += compute_hop_processing_time_ps(run, hop, 0, 1)
    return total_ps


def draw_jitter_ps(key: int, index: int, jitter_ps: Ps) -> Ps:
    """Draw a time between `-jitter_ps` and `jitter_ps`."""
    return Ps(int(jitter_ps * (2 * uniform(key, index) - 1)))


def find_inbound_jitter_ps(run: RunState, skb_id: SkbId) -> Ps:
    """Return the jitter of faults at the WAN link of the site for which an skb is leaving."""
    skb = run.skbs[skb_id]
    route = run.routes[skb.route_id]
    for index in range(skb.next_hop_index, route.hop_count):
        hop = get_hop(run, route, index)
        if hop.context == StageExecutionContext.LINK:
            node_id = run.links[select_link_id(run, skb_id, hop)].node_id
            if node_id >= 0:
                return run.links[run.nodes[node_id].wan_link_id].inbound_impairment.jitter_ps
    return Ps(0)
