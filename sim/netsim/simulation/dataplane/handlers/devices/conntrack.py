"""Conntrack and NAT, for TCP and UDP alike: a flow's source port, its entries and their end.

One record holds a flow's entries in all namespaces on its route, so a packet passes them in one
step: at its sender, or else at the ingress node. The tables are in `network.linux.conntrack`.
"""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.conntrack import steps, timers
from netsim.network.linux.conntrack.datagrams import (
    create_udp_flow_entries,
    look_up_and_refresh_udp_flow,
)
from netsim.network.linux.conntrack.layout import (
    RESULT_ACCEPTED,
    RESULT_NO_CONNTRACK_ENTRY,
    RESULT_NO_DESTINATION,
    RESULT_NO_NAT_PORT,
    RESULT_SYN_DELAYED,
    RESULT_TABLE_FULL,
    STATE_UDP_ACTIVE,
    conntrack_state_at,
    flow_expiry_queue_at,
    tracked_flow_at,
)
from netsim.network.linux.conntrack.names import has_vip_record
from netsim.network.linux.conntrack.steps import is_reply_too_late
from netsim.network.linux.conntrack.timers import reset_connection
from netsim.network.linux.flow_hash import get_packet_hash
from netsim.simulation.dataplane.handlers.devices import ipvs
from netsim.simulation.dataplane.handlers.devices.drops import note_connection_drop
from netsim.simulation.dataplane.handlers.devices.namespaces import get_task_namespace_id
from netsim.simulation.dataplane.handlers.devices.routing import get_connection_routes
from netsim.simulation.dataplane.handlers.devices.skb import get_skb_connection_id
from netsim.simulation.dataplane.handlers.devices.vip_outage import note_reply_through_vip
from netsim.simulation.dataplane.handlers.engine.opcodes import PacketKind
from netsim.simulation.dataplane.handlers.engine.prefetch_queue import prefetch_new_connection
from netsim.simulation.dataplane.tables import (
    IPVS_MODE_ROUTING_MESH,
    ConnectionRow,
    Reach,
    RunState,
    Skb,
)
from netsim.simulation.dataplane.tables.failures import Reason
from netsim.simulation.dataplane.tables.ids import ConnectionId, ConnectionRoutesId, NodeId, Ps


def open_flow(
    run: RunState,
    reach: Reach,
    ingress_node_index: int,
    machine_index: int,
    connection_routes_id: ConnectionRoutesId,
) -> int:
    """Reserve an ephemeral source port for a new connection.

    `ingress_node_index` says through which of the caller's ingress nodes it connects,
    `machine_index` which external machine it comes from, and `connection_routes_id` which packet
    routes lead to its destination.

    Returns:
        The ID of the connection's record in the conntrack and IPVS tables, or
        `RESULT_NO_EPHEMERAL_PORT` if all ports are in use.
    """
    owner_key = reach.ephemeral_port_range_key
    balancer_id = NULL_ROW_INDEX
    destination_hash = run.connection_routes_table[connection_routes_id].destination_hash
    source_address = reach.source_address
    if owner_key < 0:
        owner_key = machine_index
        source_address += machine_index
    if reach.ipvs_mode:
        balancer_id = run.int_lists[reach.ipvs_service_list_offset + ingress_node_index]
        destination_hash = run.int_lists[reach.destination_hashes_offset + ingress_node_index]
    tables = conntrack_state_at(run.conntrack_tables_address)
    flow_id = steps.begin_connection(
        tables,
        owner_key,
        destination_hash,
        source_address,
        balancer_id,
        reach.first_ephemeral_port,
        reach.ephemeral_port_count,
        run.now_ps,
    )
    if flow_id >= 0:
        namespace_id = get_task_namespace_id(run, reach.server_id)
        tracked_flow_at(tables, flow_id).client_namespace_id = namespace_id
    return flow_id


def admit_packet(run: RunState, conn_id: ConnectionId) -> int:
    """Pass a SYN or a datagram through conntrack. A new flow also passes IPVS and source NAT.

    Returns:
        `RESULT_NO_CONNTRACK_ENTRY` if the packet has created its flow's entries, `RESULT_ACCEPTED`
        if it needed none, or a negative code for the reason why it cannot continue.
    """
    conn = run.connections[conn_id]
    tables = conntrack_state_at(run.conntrack_tables_address)
    if conn.is_closed:
        return RESULT_ACCEPTED
    if conn.is_udp:
        verdict = look_up_and_refresh_udp_flow(tables, conn.flow_id, run.now_ps)
        if verdict != RESULT_NO_CONNTRACK_ENTRY:
            conn.last_conntrack_verdict = verdict
            return verdict
    verdict = RESULT_NO_DESTINATION
    if run.now_ps >= conn.bypasses_nat_until_ps:
        verdict = ipvs.schedule_flow(run, conn_id)
    if verdict == RESULT_NO_DESTINATION and conn.is_udp:
        keep_entry_without_nat(run, conn)
    if verdict != RESULT_ACCEPTED:
        return verdict
    verdict = conn.last_conntrack_verdict = create_entries(run, conn)
    return RESULT_NO_CONNTRACK_ENTRY if verdict == RESULT_ACCEPTED else verdict


def create_entries(run: RunState, conn: ConnectionRow) -> int:
    """Give a flow an entry in each namespace on its route, and a NAT port. Return the verdict."""
    tables = conntrack_state_at(run.conntrack_tables_address)
    routes = run.connection_routes_table[conn.connection_routes_id]
    prefetch_new_connection(run, routes)
    list_id = routes.conntrack_namespace_list_id
    pool_id = routes.nat_port_pool_id
    if conn.is_udp:
        return create_udp_flow_entries(tables, conn.flow_id, list_id, pool_id, run.now_ps)
    return steps.create_conntrack_entries_for_syn(
        tables, conn.flow_id, list_id, pool_id, run.now_ps
    )


def keep_entry_without_nat(run: RunState, conn: ConnectionRow) -> None:
    """Add or refresh the entry of a UDP flow that began while a routing mesh port had no tasks.

    NAT rules apply only to new entries, so the flow misses the service for as long as it keeps
    sending (moby#35135).
    """
    tables = conntrack_state_at(run.conntrack_tables_address)
    balancer_id = tracked_flow_at(tables, conn.flow_id).balancer_id
    if run.now_ps < conn.bypasses_nat_until_ps or (
        not conn.was_admitted
        and run.reaches[conn.reach_id].ipvs_mode == IPVS_MODE_ROUTING_MESH
        and not has_vip_record(tables, balancer_id, run.now_ps)
    ):
        timeout_ps = flow_expiry_queue_at(tables, STATE_UDP_ACTIVE).timeout_ps
        conn.bypasses_nat_until_ps = run.now_ps + timeout_ps


def admit_or_note_drop(run: RunState, conn_id: ConnectionId) -> int:
    """Return the verdict of `admit_packet`, and remember what has become of the packet."""
    conn = run.connections[conn_id]
    verdict = admit_packet(run, conn_id)
    if verdict >= 0:
        conn.was_admitted = 1
    elif verdict == RESULT_TABLE_FULL:
        note_connection_drop(run, conn, Reason.CONNTRACK_FULL, find_full_conntrack_node(run))
    elif verdict == RESULT_NO_NAT_PORT:
        note_connection_drop(run, conn, Reason.NO_NAT_PORT)
    elif verdict == RESULT_SYN_DELAYED:
        note_connection_drop(run, conn, Reason.PORT_REUSE)
    return verdict


def admit_at_ingress(run: RunState, skb: Skb) -> int:
    """Admit a SYN or a datagram at its ingress node, and put it on the route to its backend.

    Return the verdict of `admit_packet`.
    """
    conn_id = get_skb_connection_id(run, skb)
    conn = run.connections[conn_id]
    if run.reaches[conn.reach_id].is_backend_chosen_by_sender:
        return RESULT_ACCEPTED
    verdict = admit_or_note_drop(run, conn_id)
    if verdict >= 0:
        routes = get_connection_routes(run, conn_id)
        is_first = skb.kind == PacketKind.SYN or verdict == RESULT_NO_CONNTRACK_ENTRY
        skb.route_id = routes.syn_route_id if is_first else routes.request_route_id
        skb.flow_hash = get_packet_hash(conn.flow_hash, 0)
        if skb.kind == PacketKind.UDP:
            run.datagrams[skb.owner_id].connection_routes_id = conn.connection_routes_id
    return verdict


def track_syn_reply(run: RunState, conn: ConnectionRow, *, is_accepted: bool) -> None:
    """Update conntrack and IPVS for the SYN-ACK or the RST with which a server answers a SYN."""
    tables = conntrack_state_at(run.conntrack_tables_address)
    if is_accepted:
        note_reply_through_vip(run, conn)
        timers.establish_connection(tables, conn.flow_id, run.now_ps)
    else:
        timers.refuse_connection(tables, conn.flow_id, run.now_ps)


def refresh_flow(run: RunState, conn: ConnectionRow) -> bool:
    """Restart the timers of an established connection. Return False if IPVS has dropped it."""
    tables = conntrack_state_at(run.conntrack_tables_address)
    return steps.send_request_on_connection(tables, conn.flow_id, run.now_ps)


def has_flow_expired(run: RunState, conn: ConnectionRow, silent_ps: Ps) -> bool:
    """Return whether a reply finds no entry, because its server was silent for `silent_ps`."""
    tables = conntrack_state_at(run.conntrack_tables_address)
    return is_reply_too_late(tables, conn.flow_id, silent_ps, run.now_ps)


def is_backend_removed(run: RunState, conn: ConnectionRow) -> bool:
    """Return whether a server's packets are lost, because the client's IPVS has dropped it."""
    tables = conntrack_state_at(run.conntrack_tables_address)
    return conn.flow_id >= 0 and steps.has_entry_gone_with_backend(tables, conn.flow_id, run.now_ps)


def close_flow(run: RunState, conn: ConnectionRow, closed_by: int) -> None:
    """Let a flow's entries and ports expire. `closed_by` is a `CLOSED_*` constant.

    Conntrack owns the record from now on and can free it at any time, so the connection forgets it.
    """
    tables = conntrack_state_at(run.conntrack_tables_address)
    steps.end_connection(tables, conn.flow_id, run.now_ps, closed_by)
    conn.flow_id = NULL_ROW_INDEX


def track_server_reset(run: RunState, conn_id: ConnectionId) -> None:
    """Update conntrack and IPVS for an RST from the server."""
    flow_id = run.connections[conn_id].flow_id
    if flow_id >= 0:
        reset_connection(conntrack_state_at(run.conntrack_tables_address), flow_id, run.now_ps)


def find_full_conntrack_node(run: RunState) -> int:
    """Return the node whose full conntrack table has just dropped a packet."""
    full_id = conntrack_state_at(run.conntrack_tables_address).last_full_node_id
    for node_id in NodeId.range(run.nodes.rows):
        if run.nodes[node_id].conntrack_node_id == full_id:
            return node_id
    return NULL_ROW_INDEX
