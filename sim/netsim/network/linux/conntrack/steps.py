"""The life of a TCP connection in conntrack and IPVS: open, schedule, track, use and close."""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX, init_row
from netsim.core.time_units import NEVER_PS
from netsim.network.linux.conntrack.destinations import apply_due_destination_changes
from netsim.network.linux.conntrack.early_drop import find_early_drop_victim
from netsim.network.linux.conntrack.free_rows import allocate_record
from netsim.network.linux.conntrack.keys import (
    hash_pair,
    insert_into_hash_table,
    make_client_port_key,
    make_nat_tuple_key,
)
from netsim.network.linux.conntrack.layout import (
    MAX_NAMESPACES_PER_FLOW,
    NAT_PORT_POOL_PER_BACKEND,
    NOT_CLOSED,
    RESULT_ACCEPTED,
    RESULT_NO_DESTINATION,
    RESULT_NO_EPHEMERAL_PORT,
    RESULT_NO_NAT_PORT,
    RESULT_SYN_DELAYED,
    RESULT_TABLE_FULL,
    SERVER_NAMESPACE_INDEX,
    STATE_ESTABLISHED,
    STATE_ESTABLISHED_NO_TIMEOUT,
    STATE_NEW,
    STATE_SYN_CONNTRACK_ONLY,
    STATE_SYN_RECV,
    STATE_SYN_SENT,
    STATE_TIME_WAIT,
    STATE_UNTRACKED,
    ConntrackState,
    TrackedFlow,
    balancer_at,
    conntrack_node_at,
    flow_expiry_queue_at,
    namespace_at,
    persistence_template_at,
    tracked_flow_at,
)
from netsim.network.linux.conntrack.namespaces import (
    add_conntrack_entries,
    get_namespace_id,
    remove_conntrack_entries,
    schedule_gc_scan,
)
from netsim.network.linux.conntrack.ports import find_ephemeral_port, forget_port_block
from netsim.network.linux.conntrack.scan import drop_random_ipvs_entries, run_gc_scan
from netsim.network.linux.conntrack.side_flows import track_tunnel_packets
from netsim.network.linux.conntrack.templates import (
    bind_flow_to_persistence_template,
    expire_persistence_templates,
    find_valid_persistence_template,
    init_persistence_template,
)
from netsim.network.linux.conntrack.timers import (
    cancel_flow_timeout,
    drop_established_entry,
    evict_flow,
    expire_flows,
    free_nat_tuple,
    move_flow_to_inactive_state,
    remove_all_flow_entries,
    remove_ipvs_entry,
    set_flow_state_and_start_timeout,
    update_next_due_time,
)
from netsim.network.linux.ipvs.dispatch import run_scheduler
from netsim.network.linux.ipvs.layout import (
    DEST_FLAG_AVAILABLE,
    dest_at,
    first_packet_at,
)
from netsim.network.linux.ipvs.service import (
    bind_connection,
    set_connection_active,
    unbind_connection,
)
from netsim.network.linux.nat import choose_nat_port

#: The client packets that IPVS counts for a handshake, and for a request.
HANDSHAKE_PACKETS, REQUEST_PACKETS = 2, 2


def expire_entries(tables: ConntrackState, now_ps: int) -> None:
    """Process the conntrack and IPVS timeouts and cleanup scans that are due by `now_ps`."""
    tables.now_ps = now_ps
    while tables.next_timeout_or_scan_ps <= now_ps:
        scan_ps = min(tables.next_gc_scan_ps, tables.next_ipvs_drop_entry_scan_ps)
        if scan_ps > now_ps:
            expire_flows(tables, now_ps)
        else:
            expire_flows(tables, scan_ps)
            if tables.next_gc_scan_ps == scan_ps:
                run_gc_scan(tables)
            if tables.next_ipvs_drop_entry_scan_ps == scan_ps:
                drop_random_ipvs_entries(tables)
        update_next_due_time(tables)
    tables.now_ps = now_ps


def begin_connection(
    tables: ConntrackState,
    client: int,
    server: int,
    source: int,
    balancer_id: int,
    first: int,
    ports: int,
    now_ps: int,
) -> int:
    """Open a connection from a client's next ephemeral port.

    Args:
        tables: The conntrack state.
        client: Identifies the client.
        server: Identifies the server. Ports are unique for each client and server.
        source: The client's address, 32 bits in host order.
        balancer_id: The balancer that will schedule the connection, or -1.
        first: The client's lowest ephemeral port.
        ports: The number of its ephemeral ports.
        now_ps: The current time.

    Returns:
        The ID of the new flow, or `RESULT_NO_EPHEMERAL_PORT`.
    """
    expire_entries(tables, now_ps)
    port, old_id = find_ephemeral_port(tables, client, server, now_ps, first, ports)
    if port == 0:
        return RESULT_NO_EPHEMERAL_PORT
    flow_id = allocate_record(tables)
    flow = tracked_flow_at(tables, flow_id)
    init_row(
        flow,
        state=STATE_NEW,
        tunnel_refresh_ps=NEVER_PS,
        closed_by=NOT_CLOSED,
        client=client,
        server=server,
        source=source,
        balancer_id=balancer_id,
        dest_id=NULL_ROW_INDEX,
        template_id=NULL_ROW_INDEX,
    )
    if old_id != NULL_ROW_INDEX:
        _handle_port_reuse(tables, flow, old_id)
    flow.port = port
    insert_into_hash_table(tables, make_client_port_key(client, server, port), flow_id)
    return flow_id


def _handle_port_reuse(tables: ConntrackState, flow: TrackedFlow, old_id: int) -> None:
    """Handle a new connection that reuses the source port of a closed flow, `old_id`.

    With conn_reuse_mode 0, the connection goes to the old flow's backend, unless that backend has
    weight 0 and expire_nodest_conn is set. With mode 1, IPVS chooses a backend again
    (is_new_conn_expected in net/netfilter/ipvs/ip_vs_core.c). The conntrack entry is replaced.
    """
    old = tracked_flow_at(tables, old_id)
    if old.dest_id != NULL_ROW_INDEX and flow.balancer_id != NULL_ROW_INDEX:
        apply_due_destination_changes(tables, flow.balancer_id, tables.now_ps)
        balancer = balancer_at(tables, flow.balancer_id)
        dest = dest_at(tables, old.dest_id)
        if balancer.conn_reuse_mode:
            flow.active = RESULT_SYN_DELAYED if balancer.drops_syn_with_reused_port else 0
        elif dest.flags & DEST_FLAG_AVAILABLE and (
            dest.weight > 0 or not balancer.expire_nodest_conn
        ):
            _bind_destination(tables, flow, old.dest_id)
            flow.template_id = old.template_id
            if old.template_id != NULL_ROW_INDEX:
                persistence_template_at(tables, old.template_id).connection_count += 1
        if flow.dest_id == NULL_ROW_INDEX:
            # The old entry is counted until the next jiffy (ip_vs_conn_expire_now).
            dest.inactconns += 1
            flow.backend_id_of_replaced_ipvs_entry = old.dest_id
    remove_all_flow_entries(tables, old_id)


def _bind_destination(tables: ConntrackState, flow: TrackedFlow, dest_id: int) -> None:
    """Assign a flow to an IPVS backend and count it as an active connection of that backend."""
    flow.dest_id = dest_id
    flow.active = 1
    bind_connection(dest_at(tables, dest_id), 1)


def _unbind_replaced_ipvs_entry(tables: ConntrackState, flow: TrackedFlow) -> None:
    """Remove the closed connection whose source port `flow` reused from its backend's count.

    Until this call, IPVS counts it as an inactive connection. Does nothing if there is none.
    """
    if flow.backend_id_of_replaced_ipvs_entry:
        unbind_connection(dest_at(tables, flow.backend_id_of_replaced_ipvs_entry), 0)
        flow.backend_id_of_replaced_ipvs_entry = 0


def choose_destination(tables: ConntrackState, flow_id: int, now_ps: int) -> int:
    """Let IPVS choose the backend for a new connection's SYN.

    A retransmitted SYN keeps its earlier backend if that backend still exists.

    Returns:
        The backend's number within its load balancer, `RESULT_NO_DESTINATION` if no backend is
        available, or `RESULT_SYN_DELAYED` if IPVS drops the SYN because it reuses a source port.
    """
    expire_entries(tables, now_ps)
    flow = tracked_flow_at(tables, flow_id)
    apply_due_destination_changes(tables, flow.balancer_id, now_ps)
    if flow.dest_id != NULL_ROW_INDEX:
        dest = dest_at(tables, flow.dest_id)
        if dest.flags & DEST_FLAG_AVAILABLE or balancer_at(tables, flow.balancer_id).is_plain_nat:
            return dest.number
        if flow.state in (STATE_SYN_RECV, STATE_ESTABLISHED):
            remove_all_flow_entries(tables, flow_id)
        else:
            remove_ipvs_entry(tables, flow)
    if flow.active == RESULT_SYN_DELAYED:
        flow.active = 0
        return RESULT_SYN_DELAYED
    balancer = balancer_at(tables, flow.balancer_id)
    tables.random_draw_count += 1
    init_row(
        first_packet_at(tables, tables.packet_id),
        source=flow.source,
        source_port=flow.port,
        target=balancer.vip,
        now_ps=now_ps,
        random=hash_pair(tables.random_draw_count, balancer.random_key) >> 30,
        random_2=hash_pair(tables.random_draw_count, ~balancer.random_key) >> 30,
    )
    if balancer.timeout_ps:
        dest_id = _choose_persistent_destination(tables, flow_id, now_ps)
    else:
        dest_id = run_scheduler(tables, balancer.virtual_service_id, tables.packet_id)
    _unbind_replaced_ipvs_entry(tables, flow)
    if dest_id < 0:
        return RESULT_NO_DESTINATION
    _bind_destination(tables, flow, dest_id)
    return dest_at(tables, dest_id).number


def _choose_persistent_destination(tables: ConntrackState, flow_id: int, now_ps: int) -> int:
    """Return the backend that IPVS persistence remembers for a client, choosing one if needed."""
    flow = tracked_flow_at(tables, flow_id)
    expire_persistence_templates(tables, flow.balancer_id, now_ps)
    template_id = find_valid_persistence_template(tables, flow.balancer_id, flow.source)
    if template_id == NULL_ROW_INDEX:
        virtual_service_id = balancer_at(tables, flow.balancer_id).virtual_service_id
        dest_id = run_scheduler(tables, virtual_service_id, tables.packet_id)
        if dest_id < 0:
            return NULL_ROW_INDEX
        template_id = allocate_record(tables)
        init_persistence_template(
            tables, template_id, flow.balancer_id, flow.source, dest_id, now_ps
        )
    bind_flow_to_persistence_template(tables, template_id, flow_id, now_ps)
    return persistence_template_at(tables, template_id).dest_id


def create_conntrack_entries_for_syn(
    tables: ConntrackState, flow_id: int, namespaces: int, nat_port_pool_id: int, now_ps: int
) -> int:
    """Create the conntrack entries for a TCP SYN, and choose its source NAT port if it needs one.

    Args:
        tables: The conntrack state.
        flow_id: The ID of the connection's record.
        namespaces: The memory offset of the list of network namespaces that the SYN passes.
        nat_port_pool_id: The group of connections within which the translated source port must be
            unique. `NAT_PORT_POOL_PER_BACKEND` means those to the same backend, and 0 means no
            source NAT.
        now_ps: The current time.

    Returns:
        `RESULT_ACCEPTED`, `RESULT_TABLE_FULL` or `RESULT_NO_NAT_PORT`.
    """
    expire_entries(tables, now_ps)
    flow = tracked_flow_at(tables, flow_id)
    if flow.state == STATE_ESTABLISHED_NO_TIMEOUT:  # The SYN-ACK was lost.
        return RESULT_ACCEPTED
    # A retransmitted SYN finds its flow in the expiry list of any state, and must take it out.
    cancel_flow_timeout(tables, flow_id)
    if flow.state in (STATE_SYN_RECV, STATE_SYN_SENT, STATE_ESTABLISHED):
        set_flow_state_and_start_timeout(tables, flow_id, flow.state, now_ps)
        return RESULT_ACCEPTED
    if flow.state != STATE_NEW:  # Some entries have expired, or the server's RST was lost.
        _remove_remaining_entries(tables, flow_id)
    can_reuse_time_wait_nat_ports = port_count = nat_node_id = 0
    for i in range(MAX_NAMESPACES_PER_FLOW):
        namespace_id = get_namespace_id(tables, namespaces, flow.client_namespace_id, i)
        if namespace_id == 0:
            continue
        namespace = namespace_at(tables, namespace_id)
        # Containers apply no source NAT.
        if i < SERVER_NAMESPACE_INDEX and (i == 0 or namespace.has_ipvs):
            can_reuse_time_wait_nat_ports = namespace.can_reuse_time_wait_nat_ports
            nat_node_id = namespace.node_id
        if i == 0 and nat_port_pool_id != NAT_PORT_POOL_PER_BACKEND:
            port_count = namespace.masquerade_port_count
        if namespace.count >= namespace.max_entries:
            victim_id = find_early_drop_victim(tables, namespace_id)
            if victim_id == NULL_ROW_INDEX:
                schedule_gc_scan(tables, namespace, now_ps)
                tables.last_full_node_id = namespace.node_id
                conntrack_node_at(tables, namespace.node_id).table_full_count += now_ps >= 0
                return RESULT_TABLE_FULL
            evict_flow(tables, victim_id)
    if nat_port_pool_id:
        flow.nat_port_pool_id = (
            flow.dest_id if nat_port_pool_id == NAT_PORT_POOL_PER_BACKEND else nat_port_pool_id
        )
        port = choose_nat_port(
            tables, flow.nat_port_pool_id, flow.port, can_reuse_time_wait_nat_ports, port_count
        )
        if port == 0:
            _count_missing_nat_port(tables, nat_node_id, now_ps)
            return RESULT_NO_NAT_PORT
        flow.nat_source_port = port
        insert_into_hash_table(tables, make_nat_tuple_key(flow.nat_port_pool_id, port), flow_id)
    flow.namespaces = namespaces
    flow.client_packet_count = HANDSHAKE_PACKETS
    add_conntrack_entries(tables, flow)
    flow.tunnel_refresh_ps = now_ps
    track_tunnel_packets(tables, flow)
    set_flow_state_and_start_timeout(
        tables,
        flow_id,
        STATE_SYN_RECV if flow.dest_id != NULL_ROW_INDEX else STATE_SYN_SENT,
        now_ps,
    )
    return RESULT_ACCEPTED


def _remove_remaining_entries(tables: ConntrackState, flow_id: int) -> None:
    """Remove the entries of an earlier attempt, so that a SYN can create them again."""
    flow = tracked_flow_at(tables, flow_id)
    free_nat_tuple(tables, flow_id)
    remove_conntrack_entries(
        tables, flow, unassured=1 if flow.state == STATE_SYN_CONNTRACK_ONLY else 0
    )
    flow.state = STATE_UNTRACKED
    if flow.dest_id != NULL_ROW_INDEX and flow.active == 0:
        flow.active = 1
        set_connection_active(dest_at(tables, flow.dest_id), 1)


def _count_missing_nat_port(tables: ConntrackState, node_id: int, now_ps: int) -> None:
    """Count a SYN for which a node has no free source port, except during the warm-up."""
    if node_id != 0 and now_ps >= 0:
        conntrack_node_at(tables, node_id).no_nat_port_count += 1


def send_request_on_connection(tables: ConntrackState, flow_id: int, now_ps: int) -> bool:
    """Look up an open connection's IPVS entry for a new request, and restart its idle timeout.

    Returns:
        False if IPVS no longer has an entry for the connection, so that the client gets a TCP
        reset. Otherwise True.
    """
    expire_entries(tables, now_ps)
    flow = tracked_flow_at(tables, flow_id)
    if flow.state == STATE_ESTABLISHED:
        if tables.has_destination_changes:  # Saves two cache misses.
            apply_due_destination_changes(tables, flow.balancer_id, now_ps)
        if (
            not tables.has_destination_changes
            or dest_at(tables, flow.dest_id).flags & DEST_FLAG_AVAILABLE
            or balancer_at(tables, flow.balancer_id).is_plain_nat
        ):
            flow.client_packet_count += REQUEST_PACKETS
            cancel_flow_timeout(tables, flow_id)
            set_flow_state_and_start_timeout(tables, flow_id, STATE_ESTABLISHED, now_ps)
        else:
            drop_established_entry(tables, flow_id)
    if flow.state == STATE_UNTRACKED:
        tables.packets_without_ipvs_entry_count += flow.balancer_id != NULL_ROW_INDEX
        return False
    track_tunnel_packets(tables, flow)
    return True


def is_reply_too_late(tables: ConntrackState, flow_id: int, wait_ps: int, now_ps: int) -> bool:
    """Return whether IPVS has forgotten a connection while its server took `wait_ps` to reply.

    Nothing then translates the reply's addresses, so it does not reach the client.
    """
    if wait_ps < flow_expiry_queue_at(tables, STATE_ESTABLISHED).timeout_ps:
        return False
    expire_entries(tables, now_ps)
    flow = tracked_flow_at(tables, flow_id)
    return flow.state == STATE_UNTRACKED and flow.nat_port_pool_id != 0


def has_entry_gone_with_backend(tables: ConntrackState, flow_id: int, now_ps: int) -> bool:
    """Return whether IPVS has expired an open connection's entry, because its backend was removed.

    Nothing then translates the server's packets, so the client gets neither a reply nor a reset.
    The incidents of validation/swarm_lab show that.
    """
    if not tables.has_destination_changes:
        return False
    flow = tracked_flow_at(tables, flow_id)
    if flow.state != STATE_ESTABLISHED:
        return False
    balancer = balancer_at(tables, flow.balancer_id)
    if balancer.is_plain_nat or balancer.keeps_entries_of_removed_backends:
        return False
    apply_due_destination_changes(tables, flow.balancer_id, now_ps)
    is_removed = not dest_at(tables, flow.dest_id).flags & DEST_FLAG_AVAILABLE
    return is_removed and balancer.expire_nodest_conn != 0


def end_connection(tables: ConntrackState, flow_id: int, now_ps: int, closed_by: int) -> None:
    """Close a connection. Its entries remain until they time out.

    `closed_by` is one of the `CLOSED_*` constants in `layout`.
    """
    expire_entries(tables, now_ps)
    flow = tracked_flow_at(tables, flow_id)
    flow.closed_by = closed_by
    forget_port_block(tables, flow)
    if flow.state in (STATE_ESTABLISHED, STATE_ESTABLISHED_NO_TIMEOUT):
        move_flow_to_inactive_state(tables, flow_id, STATE_TIME_WAIT, now_ps)
    elif flow.state in (STATE_UNTRACKED, STATE_NEW):
        if flow.state == STATE_NEW:
            _unbind_replaced_ipvs_entry(tables, flow)
        remove_all_flow_entries(tables, flow_id)
