"""Applies link faults, partitions, drop rules, client loss and VIP failover to skbs in transit."""

from netsim.core.jit.compiled import always_inline
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.conntrack.layout import conntrack_state_at, tracked_flow_at
from netsim.network.linux.flow_hash import HashInput
from netsim.network.stage import StageExecutionContext
from netsim.network.traffic import TrafficKind
from netsim.results.records.latency_components import LatencyComponent
from netsim.simulation.dataplane.handlers.devices.drops import (
    is_traffic_blocked,
    note_connection_drop,
    note_drop,
)
from netsim.simulation.dataplane.handlers.devices.impairments import (
    draw_link_delay_ps,
    get_loss_probability,
)
from netsim.simulation.dataplane.handlers.devices.link_queue import dequeue_transmitted_skbs
from netsim.simulation.dataplane.handlers.devices.nic_tx import (
    count_fragments_per_packet,
    count_wire_bytes,
    enqueue_at_link,
    select_flow_link_id,
    select_link_id,
    serialize,
)
from netsim.simulation.dataplane.handlers.devices.path_mtu import (
    SKB_FITS_PATH_MTU,
    discover_path_mtu,
)
from netsim.simulation.dataplane.handlers.devices.peer_entries import pass_overlay_frame
from netsim.simulation.dataplane.handlers.devices.skb import (
    add_elapsed_time_to_skb_latency,
    free_skb,
    get_hop,
    get_next_hop,
    get_skb_connection,
)
from netsim.simulation.dataplane.handlers.devices.switch_port import trim_to_fit
from netsim.simulation.dataplane.handlers.devices.wire_loss import forward_over_lossy_wire
from netsim.simulation.dataplane.handlers.engine import upcalls
from netsim.simulation.dataplane.handlers.engine.opcodes import DropCause, PacketKind
from netsim.simulation.dataplane.handlers.engine.primitives import (
    call_unit,
    count_arrival_at_resource,
    count_drop_at_resource,
)
from netsim.simulation.dataplane.handlers.engine.registry import Event, event
from netsim.simulation.dataplane.randomness.keys import RandomKeyPurpose, derive_key, hash_name
from netsim.simulation.dataplane.randomness.random_streams import (
    PROBABILITY_FIXED_POINT_SCALE,
    uniform,
)
from netsim.simulation.dataplane.tables import (
    NEVER,
    NO_FLOATING_VIP,
    VIP_UNASSIGNED,
    HopRow,
    RunState,
    Skb,
)
from netsim.simulation.dataplane.tables.failures import Reason
from netsim.simulation.dataplane.tables.hosts import LinkTransmitQueue
from netsim.simulation.dataplane.tables.ids import HopId, LinkId, NodeId, Ps, RouteId, SkbId
from netsim.simulation.dataplane.tables.routes import BYTE_TRANSMIT_TIME_AT_1_BPS_PS
from netsim.simulation.dataplane.tables.sockets import ConnectionRow

REORDER_RANDOM_KEY = hash_name("late")


def get_next_link_id(run: RunState, skb_id: SkbId) -> LinkId:
    """Return the ID of the link that an skb is about to enter."""
    return select_link_id(run, skb_id, get_next_hop(run, run.skbs[skb_id]))


def find_origin_node(run: RunState, skb_id: SkbId) -> NodeId:
    """Return the ID of the node whose NIC a packet buffer (skb) has last left.

    The result is `NULL_ROW_INDEX` if it did not come from a node.
    """
    skb = run.skbs[skb_id]
    for hop_index in range(skb.next_hop_index - 1, -1, -1):
        hop = get_hop(run, run.routes[skb.route_id], hop_index)
        if hop.context == StageExecutionContext.SOFTIRQ:
            return NULL_ROW_INDEX
        if hop.context == StageExecutionContext.LINK:
            link = run.links[select_link_id(run, skb_id, hop)]
            if not link.is_switch_port and link.node_id != NULL_ROW_INDEX:
                return link.node_id
    return NULL_ROW_INDEX


def is_entering_node_without_floating_vip(run: RunState, skb_id: SkbId) -> bool:
    """Return whether an external client's packet is about to enter the wrong node.

    This happens after a failover has moved the swarm's floating (VRRP) address to another node.
    """
    skb = run.skbs[skb_id]
    if skb.kind in (PacketKind.DATA, PacketKind.ACK):
        if run.tcp_streams[skb.owner_id].is_server_to_client != (skb.kind == PacketKind.ACK):
            return False
    elif skb.kind not in (PacketKind.SYN, PacketKind.UDP):
        return False
    return run.links[
        get_next_link_id(run, skb_id)
    ].node_id != run.external_lb.floating_vip_node_id and is_external_skb_entering_first_node(
        run, skb_id
    )


def is_external_skb_entering_first_node(run: RunState, skb_id: SkbId) -> bool:
    """Return whether an skb comes from an external client and is entering its first node."""
    skb = run.skbs[skb_id]
    link = run.links[get_next_link_id(run, skb_id)]
    if not link.is_switch_port or link.node_id == NULL_ROW_INDEX:
        return False
    for hop_index in range(skb.next_hop_index):
        hop = get_hop(run, run.routes[skb.route_id], hop_index)
        if hop.context == StageExecutionContext.SOFTIRQ:
            return False
        if (
            hop.context == StageExecutionContext.LINK
            and not run.links[select_link_id(run, skb_id, hop)].is_switch_port
        ):
            return False
    return True


def reset_or_drop_skb_after_vip_move(run: RunState, skb_id: SkbId) -> int:
    """Discard a packet for a node that has lost the swarm's floating (VRRP) address.

    If another node has the address, it does not know the connection, and its RST reaches the client
    half a round trip later. SYNs and datagrams are dropped silently. Return the `DropCause`, which
    is `NONE` if the RST has been arranged and the packet freed.
    """
    skb = run.skbs[skb_id]
    if (
        skb.kind in (PacketKind.SYN, PacketKind.UDP)
        or run.external_lb.floating_vip_node_id == VIP_UNASSIGNED
    ):
        return DropCause.SILENT
    stream = run.tcp_streams[skb.owner_id]
    wait_ps = run.connections[stream.connection_id].handshake_rtt_ps // 2 + 1
    upcalls.rejected(run, skb, wait_ps)
    free_skb(run, skb_id)
    return DropCause.NONE


def find_link_obstacle(run: RunState, skb_id: SkbId) -> tuple[int, int]:
    """Return the `Reason` why an skb cannot cross its next link and the place, or `Reason.NONE`."""
    link_id = get_next_link_id(run, skb_id)
    link = run.links[link_id]
    if link.is_down:
        if link.node_id != NULL_ROW_INDEX and run.nodes[link.node_id].is_down:
            return Reason.NODE_DOWN, link.node_id
        return Reason.LINK_DOWN, link_id
    origin = find_origin_node(run, skb_id) if link.has_partition_or_drop_rules else NULL_ROW_INDEX
    return find_filter(run, origin, link, get_next_hop(run, run.skbs[skb_id])), link.node_id


def find_overlay_obstacle(run: RunState, skb_id: SkbId, link: LinkTransmitQueue) -> tuple[int, int]:
    """Return the `Reason` and the node if that node had no overlay entry to send an skb with.

    This is decided at the receiver's port, so that a fault on the way is the reason if it has one.
    """
    skb = run.skbs[skb_id]
    is_overlay = get_next_hop(run, skb).traffic_kind & TrafficKind.OVERLAY != 0
    if not is_overlay or not link.is_switch_port or link.node_id == NULL_ROW_INDEX:
        return Reason.NONE, 0
    origin = find_origin_node(run, skb_id)
    if origin == NULL_ROW_INDEX:
        return Reason.NONE, 0
    return pass_overlay_frame(run, get_skb_connection(run, skb), origin, link.node_id), origin


def find_filter(run: RunState, origin: NodeId, port: LinkTransmitQueue, hop: HopRow) -> int:
    """Return the `Reason` why a node's port rejects the packets of `origin`, or `Reason.NONE`."""
    if origin < 0 or not port.has_partition_or_drop_rules:
        return Reason.NONE
    if is_traffic_blocked(run, origin, port.node_id, hop.traffic_kind):
        return Reason.BLOCKED
    own_side = run.nodes[port.node_id].partition_index
    origin_side = run.nodes[origin].partition_index
    is_connected = own_side < 0 or origin_side < 0 or own_side == origin_side
    return Reason.NONE if is_connected else Reason.PARTITION


@always_inline
def is_route_impaired(run: RunState, route_id: RouteId, flow_hash: int) -> bool:
    """Return whether `transmit_with_faults` may lose or delay the packets of a flow."""
    return run.link_fault_count > 0 and call_unit(run, Event.meets_fault(route_id, flow_hash)) != 0


@event(unit="link_faults")
def meets_fault(run: RunState, route_id: RouteId, flow_hash: int) -> int:
    """Return 1 if a flow passes a link that is impaired for it."""
    route = run.routes[route_id]
    origin = NodeId(NULL_ROW_INDEX)
    for index in range(route.hop_count):
        hop = get_hop(run, route, index)
        if hop.context == StageExecutionContext.LINK:
            link_id = select_flow_link_id(run, flow_hash, route_id, hop)
            if is_link_impaired(run, origin, link_id, hop):
                return 1
            link = run.links[link_id]
            if not link.is_switch_port and link.node_id != NULL_ROW_INDEX:
                origin = link.node_id
    return 0


def is_link_impaired(run: RunState, origin: NodeId, link_id: LinkId, hop: HopRow) -> bool:
    """Return whether a link may lose or delay packets from a node or, without one, from outside."""
    link = run.links[link_id]
    if link.is_down or link.impairment.is_active or link.wan_jitter_ps:
        return True
    if not link.is_switch_port or link.node_id == NULL_ROW_INDEX:
        return link_id == run.outside.port_id and run.outside.has_impaired_links != 0
    if origin == NULL_ROW_INDEX:
        has_vip_moved = run.external_lb.floating_vip_node_id not in (NO_FLOATING_VIP, link.node_id)
        return has_vip_moved or run.outside.has_impaired_links != 0
    if find_filter(run, origin, link, hop):
        return True
    return find_impaired_wan_link(run, link) not in (NULL_ROW_INDEX, run.nodes[origin].wan_link_id)


@event(unit="link_faults")
def transmit_with_faults(run: RunState, skb_id: SkbId, hop_id: HopId) -> int:
    """Send a packet buffer (skb) over a link that may be down, partitioned or lossy.

    Return the `DropCause`, which is `NONE` if at least one of its packets is forwarded.
    """
    if (
        run.external_lb.floating_vip_node_id != NO_FLOATING_VIP
        and is_entering_node_without_floating_vip(run, skb_id)
    ):
        note_drop(run, skb_id, Reason.VIP_MOVED, run.links[get_next_link_id(run, skb_id)].node_id)
        return reset_or_drop_skb_after_vip_move(run, skb_id)
    link_id = get_next_link_id(run, skb_id)
    reason, place_id = find_link_obstacle(run, skb_id)
    if not reason and run.lacks_peer_entries:
        reason, place_id = find_overlay_obstacle(run, skb_id, run.links[link_id])
    if reason:
        note_drop(run, skb_id, reason, place_id)
        run.handled_resource_event_count += 1
        count_arrival_at_resource(run, run.links[link_id].resource_counters_id)
        dequeue_transmitted_skbs(run, link_id)
        count_drop_at_resource(run, run.links[link_id].resource_counters_id)
        return DropCause.SILENT
    if run.outside.path_mtu_cache_size and run.hops[hop_id].traffic_kind & TrafficKind.ICMP:
        cause = discover_path_mtu(run, skb_id, hop_id, run.links[link_id].node_id)
        if cause != SKB_FITS_PATH_MTU:
            return cause
    return transmit_over_impaired_link(run, skb_id, hop_id, link_id)


def transmit_over_impaired_link(
    run: RunState, skb_id: SkbId, hop_id: HopId, link_id: LinkId
) -> int:
    """Send an skb over a link with its added delay and loss, and return the `DropCause`.

    At the edge of the swarm, this includes the link of the external host.
    """
    skb = run.skbs[skb_id]
    hop = run.hops[hop_id]
    link = run.links[link_id]
    is_inbound = run.outside.has_impaired_links != 0 and is_external_skb_entering_first_node(
        run, skb_id
    )
    if is_inbound:
        maybe_reset_on_late_duplicate_packet(run, skb_id, link.node_id)
    first_out_ps = enqueue_at_link(run, skb_id, hop_id)
    loss_probability = get_loss_probability(link.impairment, hop)
    lossy_link_id = link_id
    if first_out_ps == NEVER:
        return DropCause.RESOURCE
    if is_inbound or link_id == run.outside.port_id:
        routes_id = get_skb_connection(run, skb).connection_routes_id
        if run.connection_routes_table[routes_id].external_host_id == NULL_ROW_INDEX:
            is_on_client_link = run.outside.loss_probability > loss_probability
            lossy_link_id = run.outside.port_id if is_on_client_link else link_id
            loss_probability = max(loss_probability, run.outside.loss_probability)
        first_out_ps = cross_client_link(run, skb, hop, first_out_ps, is_inbound=is_inbound)
        if first_out_ps == NEVER:
            return DropCause.RESOURCE
    delay_ps = draw_link_delay_ps(run, skb_id, link_id)
    wan_id = find_impaired_wan_link(run, link)
    origin = NULL_ROW_INDEX if wan_id < 0 else find_origin_node(run, skb_id)
    if origin >= 0 and run.nodes[origin].wan_link_id != wan_id:
        inbound = run.links[wan_id].inbound_impairment
        passing = 1 - loss_probability / PROBABILITY_FIXED_POINT_SCALE
        delay_ps += inbound.delay_ps
        lossy_link_id = lossy_link_id if loss_probability else wan_id
        loss_probability += int(get_loss_probability(inbound, hop) * passing)
    add_elapsed_time_to_skb_latency(run, skb_id, LatencyComponent.WIRE, first_out_ps)
    if delay_ps < 0 and skb.accounting:  # Jitter shortens the latency of the next hop.
        run.skb_breakdowns[skb_id][LatencyComponent.WIRE] += delay_ps
        skb.latency_recorded_until_ps += delay_ps
    first_out_ps += delay_ps
    skb.last_packet_arrival_ps += delay_ps
    add_elapsed_time_to_skb_latency(run, skb_id, LatencyComponent.WIRE, first_out_ps)
    fragments = count_fragments_per_packet(skb, hop)
    if forward_over_lossy_wire(run, skb_id, first_out_ps, fragments, loss_probability):
        return DropCause.NONE
    note_drop(run, skb_id, Reason.PACKET_LOSS, lossy_link_id)
    return DropCause.SILENT


def find_impaired_wan_link(run: RunState, port: LinkTransmitQueue) -> LinkId:
    """Return the lossy or slow WAN link by which other sites reach a node's port, if any."""
    if not port.is_switch_port or port.node_id == NULL_ROW_INDEX:
        return NULL_ROW_INDEX
    wan_id = run.nodes[port.node_id].wan_link_id
    if wan_id < 0 or not run.links[wan_id].inbound_impairment.is_active:
        return NULL_ROW_INDEX
    return wan_id


def is_stuck_on_dead_path(run: RunState, conn: ConnectionRow) -> bool:
    """Return whether a connection crosses a dead link between switches that no rehash avoids."""
    routes = run.connection_routes_table[conn.connection_routes_id]
    for route_id in (routes.request_route_id, routes.response_route_id):
        for index in range(run.routes[route_id].hop_count if run.link_fault_count else 0):
            hop = get_hop(run, run.routes[route_id], index)
            can_move = hop.hash_input == HashInput.SOCKET and hop.parallel_link_count > 1
            if hop.context == StageExecutionContext.LINK and not can_move:
                link = run.links[select_flow_link_id(run, conn.flow_hash, route_id, hop)]
                loss_probability = get_loss_probability(link.impairment, hop)
                is_dead = link.is_down or loss_probability == PROBABILITY_FIXED_POINT_SCALE
                if is_dead and link.node_id == NULL_ROW_INDEX:
                    return True
    return False


def cross_client_link(
    run: RunState, skb: Skb, hop: HopRow, arrival_ps: Ps, *, is_inbound: bool
) -> Ps:
    """Queue an skb at its external client's link, which its first packet reaches at `arrival_ps`.

    Return when that packet has left, or `NEVER` if the queue is full.
    """
    outside = run.outside
    conn = get_skb_connection(run, skb)
    if outside.rate_bps == 0 or run.reaches[conn.reach_id].node_id != NULL_ROW_INDEX:
        return arrival_ps
    busy_until_ps = run.client_links[conn.external_host_index % run.client_links.rows]
    start_ps = max(arrival_ps, busy_until_ps[int(is_inbound)] - NEVER)
    byte_ps = BYTE_TRANSMIT_TIME_AT_1_BPS_PS / outside.rate_bps
    free_bytes = outside.buffer_bytes - int((start_ps - arrival_ps) / byte_ps)
    if count_wire_bytes(skb, hop.overhead_bytes) > free_bytes and not trim_to_fit(
        run, skb, free_bytes, outside.rate_bps, hop.overhead_bytes
    ):
        return NEVER
    transmit_ps = Ps(1 + count_wire_bytes(skb, hop.overhead_bytes) * byte_ps)
    busy_until_ps[int(is_inbound)] = NEVER + start_ps + transmit_ps
    return Ps(start_ps + serialize(run, skb, start_ps, transmit_ps, hop.overhead_bytes))


def maybe_reset_on_late_duplicate_packet(run: RunState, skb_id: SkbId, node_id: NodeId) -> None:
    """Randomly decide whether a late duplicate of a packet arrives, and if so reset the connection.

    Before Linux 6.1 (commit 6e250dcbff1d), conntrack marks a packet that arrives long after its
    original as invalid. The packet then skips NAT and reaches the node's own TCP stack, which
    replies with RST.
    """
    skb = run.skbs[skb_id]
    if (
        skb.kind != PacketKind.DATA
        or not run.outside.reorder_probability
        or not run.nodes[node_id].marks_late_duplicates_invalid
    ):
        return
    stream = run.tcp_streams[skb.owner_id]
    conn = run.connections[stream.connection_id]
    if (
        conn.flow_id < 0
        or tracked_flow_at(
            conntrack_state_at(run.conntrack_tables_address), conn.flow_id
        ).nat_port_pool_id
        == 0
    ):
        return
    key = derive_key(
        skb.entity_key ^ run.random_key ^ REORDER_RANDOM_KEY,
        RandomKeyPurpose.LOSS,
        skb.next_hop_index,
    )
    for packet in range(skb.packet_count):
        if uniform(key, packet) * PROBABILITY_FIXED_POINT_SCALE < run.outside.reorder_probability:
            note_connection_drop(run, conn, Reason.INVALID_PACKET, node_id)
            upcalls.rejected(run, skb, conn.handshake_rtt_ps + 1)
            return


def is_skb_inside_node(run: RunState, skb_id: SkbId, node_id: NodeId) -> bool:
    """Return whether a packet buffer (skb) in transit is currently inside a node or its NIC.

    An skb belongs to the node of its next hop. If it has no next hop or is about to enter a switch
    port, it belongs to the node of its previous hop.
    """
    skb = run.skbs[skb_id]
    route = run.routes[skb.route_id]
    hop_index = skb.next_hop_index
    has_arrived = hop_index == route.hop_count
    if not has_arrived:
        hop = get_hop(run, route, hop_index)
        if hop.context == StageExecutionContext.SOFTIRQ:
            return hop.link_or_node_id == node_id
        link = run.links[select_link_id(run, skb_id, hop)]
        if not link.is_switch_port:
            return link.node_id == node_id
    if hop_index == 0:
        return False
    hop = get_hop(run, route, hop_index - 1)
    if hop.context == StageExecutionContext.LINK:
        return run.links[select_link_id(run, skb_id, hop)].node_id == node_id
    return has_arrived and hop.link_or_node_id == node_id
