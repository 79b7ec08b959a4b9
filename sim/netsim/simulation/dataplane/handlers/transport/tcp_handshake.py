"""The TCP handshake, whose state is `ConnectionRow.handshake`.

One packet or timer is under way at a time. It keeps the owner alive, and with it the connection and
the thread. That is why the events take the owner first.
"""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.conntrack.layout import (
    CLOSED_BY_CLIENT,
    RESULT_ACCEPTED,
    RESULT_DESTINATION_REMOVED,
    RESULT_NO_DESTINATION,
    RESULT_NO_NAT_PORT,
    RESULT_TABLE_FULL,
)
from netsim.network.linux.flow_hash import get_packet_hash, rehash_socket
from netsim.results.records.latency_components import COMPONENT_COUNT, LatencyComponent
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.cpu.threads import start_cpu_work
from netsim.simulation.dataplane.handlers.devices import conntrack, nat_gateway
from netsim.simulation.dataplane.handlers.devices.drops import note_connection_drop
from netsim.simulation.dataplane.handlers.devices.external_lb import (
    choose_ingress_node,
    is_host_port_of_external_lb,
    is_node_in_external_lb_rotation,
)
from netsim.simulation.dataplane.handlers.devices.ipvs import VERDICT_ROUTES_NOT_CACHED
from netsim.simulation.dataplane.handlers.devices.routing import (
    find_or_create_connection_routes,
    get_connection_routes,
    is_route_missing,
)
from netsim.simulation.dataplane.handlers.devices.skb import (
    compute_stage_processing_time_ps,
    create_skb,
    forward_skb,
    sum_stage_costs,
)
from netsim.simulation.dataplane.handlers.devices.vip_outage import get_connect_error_delay_ps
from netsim.simulation.dataplane.handlers.engine import upcalls
from netsim.simulation.dataplane.handlers.engine.opcodes import PacketKind
from netsim.simulation.dataplane.handlers.engine.primitives import (
    copy_ints,
    push_operation,
    schedule_event,
)
from netsim.simulation.dataplane.handlers.engine.registry import Event, event
from netsim.simulation.dataplane.handlers.transport import idle_connections, listener
from netsim.simulation.dataplane.handlers.transport.implied_acks import charge_acks
from netsim.simulation.dataplane.randomness.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
)
from netsim.simulation.dataplane.tables import NEVER, NO_FLOATING_VIP, TCP, ConnectionRow, RunState
from netsim.simulation.dataplane.tables.failures import Reason
from netsim.simulation.dataplane.tables.ids import (
    ConnectionId,
    OwnerId,
    Ps,
    SkbId,
    StageId,
    ThreadId,
)


def start_handshake(
    run: RunState, conn_id: ConnectionId, owner_id: OwnerId, key: int, thread_id: ThreadId
) -> None:
    """Connect a new socket. Unless it is closed first, its owner gets `connected` or `failed`.

    Args:
        run: The data plane's memory.
        conn_id: The result of `sockets.open_socket`.
        owner_id: It must keep the connection alive for as long as it exists, or until that result.
        key: Seeds the random draws of the handshake's packets.
        thread_id: The thread that pays for each SYN, or `NULL_ROW_INDEX` for an external host.
    """
    handshake = run.connections[conn_id].handshake
    handshake.owner_id, handshake.key, handshake.thread_id = owner_id, key, thread_id
    handshake.syn_sent_at_ps = run.now_ps
    push_operation(run, Event.prepare_syn(owner_id, conn_id))


@event()
def prepare_syn(run: RunState, owner_id: OwnerId, conn_id: ConnectionId) -> None:
    """Pass a SYN through its sender's conntrack and IPVS, and start the CPU work to send it."""
    conn = run.connections[conn_id]
    handshake = conn.handshake
    if conn.is_closed:
        return
    if (
        handshake.retry_count > 0
        and run.external_lb.floating_vip_node_id != NO_FLOATING_VIP
        and conn.flow_id >= 0
    ):
        reselect_ingress_node(run, conn)
        if is_route_missing(run):
            return
        if conn.flow_id < 0:
            fail_handshake(run, conn_id, RequestOutcome.PORTS_EXHAUSTED)
            return
    if run.reaches[conn.reach_id].is_backend_chosen_by_sender:
        verdict = conntrack.admit_or_note_drop(run, conn_id)
        if verdict == VERDICT_ROUTES_NOT_CACHED:
            return
        if verdict < 0:
            has_no_backend = verdict == RESULT_NO_DESTINATION
            handle_lost_syn(
                run, conn_id, get_connect_error_delay_ps(run, conn) if has_no_backend else NEVER
            )
            return
    cost_ps = Ps(0)
    if handshake.thread_id != NULL_ROW_INDEX:
        route = run.routes[get_connection_routes(run, conn_id).syn_route_id]
        sums = sum_stage_costs(run, route.first_send_stage_id, route.send_stage_count, 0, 1)
        cost_ps = handshake.port_search_cpu_ps + sums.processing_time_ps + sums.message_ps
    start_cpu_work(run, handshake.thread_id, cost_ps, Event.send_syn(owner_id, conn_id, Ps(0)))


def reselect_ingress_node(run: RunState, conn: ConnectionRow) -> None:
    """Send a retransmitted SYN to another ingress node if the first one is no longer used."""
    reach = run.reaches[conn.reach_id]
    offset = reach.ingress_node_list_offset
    index = conn.ingress_node_index
    backend_index = conn.backend_index
    if is_host_port_of_external_lb(reach):
        if is_node_in_external_lb_rotation(run, offset, backend_index, is_host_port=True):
            return
        backend_index = choose_ingress_node(
            run, offset, reach.backend_count, conn.machine_index, reach.dns_address_list_id
        )
    else:
        count = reach.ingress_node_count
        if count == 0 or is_node_in_external_lb_rotation(run, offset, index):
            return
        index = choose_ingress_node(run, offset, count, conn.machine_index)
    if index < 0 or backend_index < 0:
        return
    routes_id = find_or_create_connection_routes(run, conn.reach_id, index, backend_index)
    if routes_id == NULL_ROW_INDEX:
        return
    run.external_lb.connection_count += 1
    conntrack.close_flow(run, conn, CLOSED_BY_CLIENT)
    conn.connection_routes_id, conn.ingress_node_index = routes_id, index
    conn.backend_index = backend_index
    conn.last_conntrack_verdict = RESULT_ACCEPTED
    conn.flow_id = conntrack.open_flow(run, reach, index, conn.machine_index, routes_id)


def create_handshake_skb(run: RunState, conn_id: ConnectionId, kind: int) -> SkbId:
    """Create a connection's SYN, or the reply to it. `kind` is a `PacketKind`."""
    conn = run.connections[conn_id]
    routes = get_connection_routes(run, conn_id)
    route_id = routes.syn_ack_route_id
    purpose = RandomKeyPurpose.SYN_ACK
    if kind == PacketKind.SYN:
        route_id = routes.syn_route_id
        purpose = RandomKeyPurpose.SYN
    key = derive_key(conn.handshake.key, purpose, conn.handshake.retry_count)
    return create_skb(
        run,
        route_id,
        key,
        get_packet_hash(conn.flow_hash, int(kind != PacketKind.SYN)),
        kind,
        conn_id,
        tracks_latency=kind != PacketKind.SYN_RESET,
    )


@event()
def send_syn(run: RunState, _owner_id: OwnerId, conn_id: ConnectionId, cpu_wait_ps: Ps) -> None:
    """Send a SYN whose thread has done the CPU work, after it waited `cpu_wait_ps` for a core."""
    handshake = run.connections[conn_id].handshake
    skb_id = create_handshake_skb(run, conn_id, PacketKind.SYN)
    if handshake.thread_id != NULL_ROW_INDEX:
        breakdown = run.skb_breakdowns[skb_id]
        route = run.routes[run.skbs[skb_id].route_id]
        for stage_id in StageId.range(
            route.first_send_stage_id, route.first_send_stage_id + route.send_stage_count
        ):
            stage = run.stages[stage_id]
            breakdown[stage.component] += (
                compute_stage_processing_time_ps(run, stage_id, 0, 1) + stage.message_ps
            )
        breakdown[LatencyComponent.QUEUE_CPU] += cpu_wait_ps
        breakdown[LatencyComponent.TCP_SOCKET] += handshake.port_search_cpu_ps
    forward_skb(run, skb_id, run.now_ps)


def handle_syn(run: RunState, conn_id: ConnectionId, skb_id: SkbId) -> None:
    """Answer a SYN that has reached its server.

    The server replies with RST if its port is closed or it is at its connection limit. The SYN is
    lost if the server is unreachable or its accept queue is full.
    """
    conn = run.connections[conn_id]
    routes = get_connection_routes(run, conn_id)
    server_id = routes.server_id
    if conn.is_closed:
        return
    if listener.is_destination_unreachable(run, conn, server_id):
        note_connection_drop(run, conn, Reason.TASK_GONE)
        handle_lost_syn(run, conn_id)
        return
    if not nat_gateway.take_port(run, conn):
        handle_lost_syn(run, conn_id)
        return
    is_refused = listener.is_refused_by_fault(run, routes)
    idle_connections.make_room_for_client(run, server_id)
    if listener.is_at_connection_limit(run, routes):
        conn.handshake.refusal_reason = Reason.CONNECTION_LIMIT
        is_refused = True
    if server_id != NULL_ROW_INDEX:
        is_refused = is_refused or listener.is_port_closed(run, conn, run.servers[server_id])
    if is_refused:
        conntrack.track_syn_reply(run, conn, is_accepted=False)
        forward_skb(run, create_handshake_skb(run, conn_id, PacketKind.SYN_RESET), run.now_ps)
    elif server_id != NULL_ROW_INDEX and listener.overflows_accept_queue(run, conn, server_id):
        handle_lost_syn(run, conn_id)
    else:
        if not conn.handshake.was_answered:
            conn.handshake.was_answered = 1
            conn.handshake.answered_syn_ps = conn.handshake.syn_sent_at_ps
        listener.create_server_socket(run, conn, server_id)
        reply_id = create_handshake_skb(run, conn_id, PacketKind.SYN_ACK)
        copy_ints(run.skb_breakdowns[reply_id], run.skb_breakdowns[skb_id], COMPONENT_COUNT)
        forward_skb(run, reply_id, run.now_ps)


def handle_syn_ack(run: RunState, conn_id: ConnectionId, skb_id: SkbId) -> None:
    """Complete the handshake at the client, unless its connect timeout has expired."""
    conn = run.connections[conn_id]
    if run.now_ps > conn.options.connect_deadline_ps:  # Only a lost SYN has a timer for that.
        fail_handshake(run, conn_id, RequestOutcome.TIMEOUT)
    elif not conn.is_closed:
        record_handshake_rtt(conn, run.now_ps - conn.handshake.syn_sent_at_ps)
        # A repeated SYN-ACK echoes the timestamp of the first SYN, which inflates this sample.
        conn.client_socket.srtt_ps = run.now_ps - conn.handshake.answered_syn_ps
        charge_acks(run, conn, is_from_client=1, count=1)
        conn.last_used_ps = run.now_ps
        upcalls.connected(run, conn.handshake.owner_id, skb_id)


def handle_lost_syn(run: RunState, conn_id: ConnectionId, error_delay_ps: Ps = NEVER) -> None:
    """Schedule the retransmission of a SYN, with a constant timeout that later doubles.

    The handshake fails instead if its retries are used up, if its deadline comes first, or if the
    error that there is no backend arrives after `error_delay_ps`.
    """
    conn = run.connections[conn_id]
    handshake = conn.handshake
    if conn.is_closed:
        return
    if error_delay_ps == 0:
        fail_handshake(run, conn_id, RequestOutcome.NO_BACKEND)
        return
    deadline_ps = min(conn.options.connect_deadline_ps, upcalls.syn_lost(run, handshake.owner_id))
    backoff_count = max(0, handshake.retry_count - run.reaches[conn.reach_id].syn_linear_timeouts)
    time_ps = handshake.syn_sent_at_ps + (TCP.syn_timeout_ps << backoff_count)
    operation = Event.retry_syn(handshake.owner_id, conn_id)
    if error_delay_ps != NEVER:
        time_ps = run.now_ps + error_delay_ps
        operation = Event.give_up_handshake(handshake.owner_id, conn_id, RequestOutcome.NO_BACKEND)
    elif backoff_count >= TCP.syn_retries or time_ps >= deadline_ps:
        operation = Event.give_up_handshake(
            handshake.owner_id, conn_id, get_connect_failure_outcome(conn)
        )
    time_ps = max(run.now_ps + 1, min(time_ps, deadline_ps))
    key = derive_key(handshake.key, RandomKeyPurpose.RETRY, handshake.retry_count)
    schedule_event(run, time_ps, SimultaneousEventPriority.TIMEOUT, key, operation)


@event()
def retry_syn(run: RunState, owner_id: OwnerId, conn_id: ConnectionId) -> None:
    """Send a SYN again after its timeout, unless the socket has been closed."""
    conn = run.connections[conn_id]
    handshake = run.connections[conn_id].handshake
    if not conn.is_closed:
        # A repeated SYN-ACK gets a new hash too (tcp_rtx_synack).
        conn.flow_hash = rehash_socket(rehash_socket(conn.flow_hash, 0), 1)
        handshake.retry_count += 1
        handshake.syn_sent_at_ps = run.now_ps
        handshake.port_search_cpu_ps = Ps(0)
        upcalls.syn_resent(run, owner_id)
        push_operation(run, Event.prepare_syn(owner_id, conn_id))


@event()
def give_up_handshake(
    run: RunState, _owner_id: OwnerId, conn_id: ConnectionId, outcome: int
) -> None:
    """Fail a handshake whose last timer has expired."""
    fail_handshake(run, conn_id, outcome)


def fail_handshake(run: RunState, conn_id: ConnectionId, outcome: int) -> None:
    """Report the `RequestOutcome` of a failed handshake, unless the socket has been closed."""
    conn = run.connections[conn_id]
    if not conn.is_closed:
        upcalls.failed(run, conn.handshake.owner_id, outcome)


def record_handshake_rtt(conn: ConnectionRow, rtt_ps: Ps) -> None:
    """Initialize the RTT estimates of both directions from the handshake."""
    conn.handshake_rtt_ps = conn.client_socket.srtt_ps = conn.server_socket.srtt_ps = rtt_ps


def get_connect_failure_outcome(conn: ConnectionRow) -> int:
    """Return the `RequestOutcome` that explains why a connection could not be opened."""
    verdict = conn.last_conntrack_verdict
    if verdict in (RESULT_NO_DESTINATION, RESULT_DESTINATION_REMOVED):
        return RequestOutcome.NO_BACKEND
    if verdict == RESULT_TABLE_FULL:
        return RequestOutcome.CONNTRACK_FULL
    if verdict == RESULT_NO_NAT_PORT:
        return RequestOutcome.SNAT_EXHAUSTED
    return (
        RequestOutcome.BACKLOG_FULL
        if conn.handshake.found_listen_backlog_full
        else RequestOutcome.TIMEOUT
    )
