"""UDP workloads: sockets send datagrams in turn, and each datagram is delivered or silently lost.

A socket is one flow in conntrack and IPVS. Like a SYN, its first datagram creates the entries and
selects a backend. Later datagrams follow the entries (`netsim.network.linux.conntrack.datagrams`),
even to a task that has exited. One thread sends for each socket. At the receiver, a datagram waits
in the socket's buffer until a worker takes it.

A socket resolves the name once. If the external load balancer stops using its ingress node, the
socket starts a new flow through another node, as a proxy in front of a swarm would.
"""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.conntrack.datagrams import (
    create_udp_flow_entries,
    look_up_and_refresh_udp_flow,
)
from netsim.network.linux.conntrack.layout import (
    RESULT_ACCEPTED,
    RESULT_NO_CONNTRACK_ENTRY,
    RESULT_NO_DESTINATION,
    STATE_UDP_ACTIVE,
    conntrack_state_at,
    flow_expiry_queue_at,
    tracked_flow_at,
)
from netsim.network.linux.conntrack.names import has_vip_record, is_destination_available
from netsim.network.linux.udp import can_receive_buffer_accept_datagram
from netsim.network.stage import StageExecutionContext
from netsim.results.records.latency_components import LatencyComponent
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.connect import (
    is_node_in_external_lb_rotation,
    open_connection,
)
from netsim.simulation.dataplane.handlers.connection_pool import (
    close_pooled_connection,
    create_connection_pool_slot,
)
from netsim.simulation.dataplane.handlers.cpu import start_cpu_work
from netsim.simulation.dataplane.handlers.dns import pick_dns_address
from netsim.simulation.dataplane.handlers.failure_notes import (
    note_connection_drop,
)
from netsim.simulation.dataplane.handlers.latency_breakdown import (
    add_cpu_wait_to_latency,
    add_elapsed_time_to_latency,
    compute_and_record_stage_costs_ps,
    merge_into_attempt_latency,
)
from netsim.simulation.dataplane.handlers.opcodes import (
    DisconnectFlag,
    DropCause,
    PacketKind,
    ServerRequestPhase,
)
from netsim.simulation.dataplane.handlers.primitives import (
    append_queue_entry,
    call_unit,
    count_arrival_at_resource,
    count_drop_at_resource,
    pop_linked_queue_front,
    push_operation,
)
from netsim.simulation.dataplane.handlers.registry import Event, event
from netsim.simulation.dataplane.handlers.requests import (
    create_bulk_or_datagram_attempt,
    end_attempt,
)
from netsim.simulation.dataplane.handlers.route_cache import is_route_missing
from netsim.simulation.dataplane.handlers.server import finish_datagram
from netsim.simulation.dataplane.handlers.skb import create_skb, forward_skb, get_next_hop
from netsim.simulation.dataplane.handlers.tcp_connection import get_connection_routes
from netsim.simulation.dataplane.handlers.tcp_handshake import (
    VERDICT_ROUTES_NOT_CACHED,
    get_connect_failure_outcome,
    is_destination_unreachable,
    is_port_closed,
    select_backend,
)
from netsim.simulation.dataplane.keys import RandomKeyPurpose, derive_key
from netsim.simulation.dataplane.tables import (
    DNS_MODE_NONE,
    IPVS_MODE_ROUTING_MESH,
    NEVER,
    AttemptKind,
    ConnectionRow,
    RunState,
    UdpSocket,
    has_exited,
)
from netsim.simulation.dataplane.tables.failures import Reason
from netsim.simulation.dataplane.tables.ids import (
    AttemptId,
    ConnectionId,
    RequestId,
    RouteId,
    SkbId,
    ThreadId,
    WorkloadId,
)


def get_socket(run: RunState, attempt_id: AttemptId) -> UdpSocket:
    """Return the UDP socket that sends the datagram whose record has the ID `attempt_id`."""
    return run.udp_sockets[run.attempts[attempt_id].socket_id]


@event(unit="udp")
def create_datagram(run: RunState, workload_id: WorkloadId, index: int) -> RequestId:
    """Create a UDP workload's datagram number `index`, and queue it at its socket.

    Return its request ID, or `NULL_ROW_INDEX` if the sender is not running.
    """
    workload = run.workloads[workload_id]
    socket_id = run.int_lists[workload.socket_list_offset + index % workload.flow_count]
    socket = run.udp_sockets[socket_id]
    if has_exited(run.clients[socket.client_id].process_epoch):
        return NULL_ROW_INDEX
    key = derive_key(workload.entity_key, RandomKeyPurpose.ARRIVAL, index)
    attempt_id = create_bulk_or_datagram_attempt(
        run, socket.client_id, key, workload_id, index, AttemptKind.DATAGRAM
    )
    run.attempts[attempt_id].socket_id = socket_id
    append_queue_entry(run, socket.unsent_datagrams, attempt_id)
    if socket.unsent_datagrams.head == socket.unsent_datagrams.tail:
        push_operation(run, Event.start_datagram_send(attempt_id))
    return run.attempts[attempt_id].request_id


def send_next_datagram(run: RunState, socket: UdpSocket) -> None:
    """Remove the datagram just handled from a socket's queue, and start to send the next one."""
    pop_linked_queue_front(run, socket.unsent_datagrams)
    if socket.unsent_datagrams.head != NULL_ROW_INDEX:
        push_operation(
            run, Event.start_datagram_send(run.queue_entries[socket.unsent_datagrams.head].first)
        )


def has_external_lb_removed_flow_target(run: RunState, conn_id: ConnectionId) -> bool:
    """Return whether the external load balancer has stopped using a flow's node or host port."""
    conn = run.connections[conn_id]
    client = run.clients[conn.client_id]
    if client.socket.ephemeral_port_range_key >= 0:
        return False
    if client.target.ingress_node_count > 0:
        return not is_node_in_external_lb_rotation(
            run, client.target.ingress_node_list_offset, conn.ingress_node_index
        )
    if not client.target.uses_host_port:
        return False
    if client.resolver.dns_address_list_id != NULL_ROW_INDEX and not is_destination_available(
        conntrack_state_at(run.conntrack_tables_address),
        client.resolver.dns_address_list_id,
        conn.backend_index,
        run.now_ps,
    ):
        return True
    return not is_node_in_external_lb_rotation(
        run, client.target.ingress_node_list_offset, conn.backend_index
    )


def pass_datagram_through_conntrack_and_ipvs(run: RunState, conn_id: ConnectionId) -> int:
    """Pass a datagram through conntrack and IPVS, and create the entries for a new flow.

    Returns:
        `RESULT_ACCEPTED` for a known flow, `RESULT_NO_CONNTRACK_ENTRY` for a new one, or a negative
        code for the reason why the datagram cannot continue.
    """
    conn, tables = run.connections[conn_id], conntrack_state_at(run.conntrack_tables_address)
    if conn.is_closed:
        return RESULT_ACCEPTED
    entry_verdict = look_up_and_refresh_udp_flow(tables, conn.flow_id, run.now_ps)
    if entry_verdict == RESULT_NO_CONNTRACK_ENTRY:
        if run.now_ps < conn.bypasses_nat_until_ps:
            conn.bypasses_nat_until_ps = (
                run.now_ps + flow_expiry_queue_at(tables, STATE_UDP_ACTIVE).timeout_ps
            )
            return RESULT_NO_DESTINATION
        verdict = select_backend(run, conn_id)
        if verdict != RESULT_ACCEPTED:
            if (
                verdict == RESULT_NO_DESTINATION
                and conn.server_request_phase == ServerRequestPhase.IDLE
            ):
                add_conntrack_entry_without_nat(run, conn)
            return verdict
        route_set = get_connection_routes(run, conn_id)
        verdict = create_udp_flow_entries(
            tables,
            conn.flow_id,
            route_set.conntrack_namespace_list_id,
            route_set.nat_port_pool_id,
            run.now_ps,
        )
        conn.last_conntrack_verdict = verdict
        return RESULT_NO_CONNTRACK_ENTRY if verdict == RESULT_ACCEPTED else verdict
    conn.last_conntrack_verdict = entry_verdict
    return entry_verdict


def add_conntrack_entry_without_nat(run: RunState, conn: ConnectionRow) -> None:
    """Add a conntrack entry without NAT for a flow to a routing mesh port that has no tasks.

    NAT rules apply only to new entries, so the flow misses the service for as long as it keeps
    sending (moby#35135).
    """
    tables = conntrack_state_at(run.conntrack_tables_address)
    balancer_id = tracked_flow_at(tables, conn.flow_id).balancer_id
    if run.clients[
        conn.client_id
    ].target.ipvs_mode == IPVS_MODE_ROUTING_MESH and not has_vip_record(
        tables, balancer_id, run.now_ps
    ):
        conn.bypasses_nat_until_ps = (
            run.now_ps + flow_expiry_queue_at(tables, STATE_UDP_ACTIVE).timeout_ps
        )


@event(unit="udp")
def choose_datagram_backend(run: RunState, skb_id: SkbId) -> int:
    """Let IPVS on the ingress node choose a datagram's backend, and send it there.

    Returns:
        The same code as `pass_datagram_through_conntrack_and_ipvs`. A negative one means that the
        datagram cannot continue.
    """
    skb = run.skbs[skb_id]
    attempt = run.attempts[skb.owner_id]
    conn = run.connections[attempt.connection_id]
    if run.clients[conn.client_id].target.is_backend_chosen_by_sender:
        return RESULT_ACCEPTED
    verdict = pass_datagram_through_conntrack_and_ipvs(run, attempt.connection_id)
    if verdict < 0:
        return verdict
    conn.server_request_phase = ServerRequestPhase.PROCESSING
    attempt.connection_routes_id = conn.connection_routes_id
    route_set = get_connection_routes(run, attempt.connection_id)
    skb.route_id = (
        route_set.syn_route_id
        if verdict == RESULT_NO_CONNTRACK_ENTRY
        else route_set.request_route_id
    )
    return verdict


def open_udp_flow(run: RunState, attempt_id: AttemptId) -> None:
    """Resolve a UDP socket's target, and allocate its source port and conntrack flow."""
    attempt, socket = run.attempts[attempt_id], get_socket(run, attempt_id)
    client, slot = run.clients[socket.client_id], run.pool_slots[socket.slot_id]
    if client.resolver.dns_mode != DNS_MODE_NONE:
        disconnect_flags = run.clients[
            client.resolver.client_row_id_after_next_dns_lookup
        ].target.disconnect_flags
        if disconnect_flags & DisconnectFlag.DNS_BLOCKING_MASK or not pick_dns_address(
            run, attempt_id
        ):
            end_attempt(run, attempt_id, RequestOutcome.DNS)
            return
    attempt.slot_id = socket.slot_id
    open_connection(run, attempt_id)
    attempt.slot_id = NULL_ROW_INDEX
    if slot.connection_id != NULL_ROW_INDEX:
        conn = run.connections[slot.connection_id]
        conn.is_accepted = 1
        conn.attempt_id = NULL_ROW_INDEX  # All datagrams of the socket share the flow.
        conn.bypasses_nat_until_ps = -NEVER


@event(unit="udp")
def start_datagram_send(run: RunState, attempt_id: AttemptId) -> None:
    """Start to send the oldest unsent datagram of a socket."""
    attempt, socket = run.attempts[attempt_id], get_socket(run, attempt_id)
    add_elapsed_time_to_latency(run, attempt_id, LatencyComponent.QUEUE_CONNECTION)
    if socket.slot_id == NULL_ROW_INDEX:
        socket.slot_id = create_connection_pool_slot(run, socket.client_id, socket.number)
    slot = run.pool_slots[socket.slot_id]
    if slot.connection_id != NULL_ROW_INDEX and has_external_lb_removed_flow_target(
        run, slot.connection_id
    ):
        close_pooled_connection(run, slot)
    if slot.connection_id == NULL_ROW_INDEX:
        open_udp_flow(run, attempt_id)
        if is_route_missing(run):
            return
        if slot.connection_id == NULL_ROW_INDEX:
            send_next_datagram(run, socket)
            return
    conn_id = slot.connection_id
    conn = run.connections[conn_id]
    if attempt.connection_id == NULL_ROW_INDEX:
        attempt.connection_id = conn_id
        conn.reference_count += 1
    is_first_datagram = conn.server_request_phase == ServerRequestPhase.IDLE
    if run.clients[conn.client_id].target.is_backend_chosen_by_sender:
        verdict = pass_datagram_through_conntrack_and_ipvs(run, conn_id)
        if verdict == VERDICT_ROUTES_NOT_CACHED:
            return
        if verdict < 0:
            call_unit(run, Event.note_conntrack_drop(conn_id, verdict))
            send_next_datagram(run, socket)
            end_attempt(run, attempt_id, get_connect_failure_outcome(conn))
            return
        conn.server_request_phase = ServerRequestPhase.PROCESSING
        is_first_datagram = verdict == RESULT_NO_CONNTRACK_ENTRY
    attempt.connection_routes_id = conn.connection_routes_id
    route_set = get_connection_routes(run, conn_id)
    start_send_syscall(
        run,
        attempt_id,
        slot.thread_id,
        route_set.syn_route_id if is_first_datagram else route_set.request_route_id,
    )


def start_send_syscall(
    run: RunState, attempt_id: AttemptId, thread_id: ThreadId, route_id: RouteId
) -> None:
    """Start the CPU work of a `sendmsg` call. An external client sends without any delay."""
    if thread_id == NULL_ROW_INDEX:
        send_datagram_into_network(run, attempt_id, route_id)
        return
    route, size_bytes = run.routes[route_id], get_socket(run, attempt_id).payload_bytes
    cost_ps = compute_and_record_stage_costs_ps(
        run, attempt_id, route, route.first_send_stage_id, route.send_stage_count, size_bytes
    )
    start_cpu_work(run, thread_id, cost_ps, Event.send_datagram_into_network(attempt_id, route_id))


@event(unit="udp")
def send_datagram_into_network(run: RunState, attempt_id: AttemptId, route_id: RouteId) -> None:
    """Send a UDP datagram into the network, and start to send its socket's next queued datagram."""
    attempt, socket = run.attempts[attempt_id], get_socket(run, attempt_id)
    add_cpu_wait_to_latency(run, attempt_id)
    key = derive_key(attempt.entity_key, RandomKeyPurpose.SKB, 0)
    flow_hash = run.connections[attempt.connection_id].flow_hash
    skb_id = create_skb(
        run,
        route_id,
        key,
        flow_hash,
        PacketKind.UDP,
        attempt_id,
        payload_bytes=socket.payload_bytes,
    )
    forward_skb(run, skb_id, run.now_ps)
    send_next_datagram(run, socket)


@event(unit="udp")
def receive_datagram(run: RunState, skb_id: SkbId) -> None:
    """Put an arriving UDP datagram in the receiver's socket buffer.

    The datagram is lost if the receiver is unreachable, its port is closed or its buffer is full.
    """
    attempt_id = run.skbs[skb_id].owner_id
    attempt = run.attempts[attempt_id]
    conn, route_set = (
        run.connections[attempt.connection_id],
        run.connection_routes_table[attempt.connection_routes_id],
    )
    merge_into_attempt_latency(
        run, attempt_id, run.skb_breakdowns[skb_id], LatencyComponent.QUEUE_OTHER
    )
    server_id, server = route_set.server_id, run.servers[route_set.server_id]
    if is_destination_unreachable(run, conn, server_id):
        note_connection_drop(run, conn, Reason.TASK_GONE)
        end_attempt(run, attempt_id, RequestOutcome.TIMEOUT)
        return
    if server_id == NULL_ROW_INDEX:
        finish_datagram(run, attempt_id, RequestOutcome.COMPLETED)
        return
    if is_port_closed(run, attempt_id, conn, server):
        end_attempt(run, attempt_id, RequestOutcome.REFUSED)
        return
    socket = get_socket(run, attempt_id)
    size_bytes = (
        socket.via_nic_skb_truesize_bytes
        if route_set.crosses_nic
        else socket.same_node_skb_truesize_bytes
    )
    if can_receive_buffer_accept_datagram(
        server.udp_buffered_bytes,
        size_bytes,
        server.udp_buffer_bytes,
        server.forbids_udp_buffer_overfill,
    ):
        server.udp_buffered_bytes += size_bytes
        attempt.truesize_bytes = size_bytes
        attempt.receiver_process_epoch = server.process_epoch
        push_operation(run, Event.receive_request(attempt_id))
    else:
        count_arrival_at_resource(run, server.resource_counters_id)
        count_drop_at_resource(run, server.resource_counters_id)
        end_attempt(run, attempt_id, RequestOutcome.BUFFER_FULL)


@event(unit="udp")
def fail_dropped_datagram(run: RunState, skb_id: SkbId, cause: int) -> None:
    """Count a dropped datagram as failed, with an error that says where it was lost."""
    skb = run.skbs[skb_id]
    attempt_id = skb.owner_id
    if cause == DropCause.SILENT:
        outcome = RequestOutcome.TIMEOUT
    elif cause != DropCause.RESOURCE:
        outcome = get_connect_failure_outcome(
            run.connections[run.attempts[attempt_id].connection_id]
        )
    else:
        hop = get_next_hop(run, skb)
        if hop.context == StageExecutionContext.LINK:
            outcome = RequestOutcome.QUEUE_FULL
        elif skb.payload_bytes > hop.max_payload_bytes:
            outcome = RequestOutcome.MTU
        else:
            outcome = RequestOutcome.RING_FULL
    end_attempt(run, attempt_id, outcome)
