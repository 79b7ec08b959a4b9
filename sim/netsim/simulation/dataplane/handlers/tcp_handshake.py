"""The TCP handshake: IPVS picks a backend, conntrack adds entries, and the server replies."""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.conntrack import steps, timers
from netsim.network.linux.conntrack.layout import (
    RESULT_ACCEPTED,
    RESULT_DESTINATION_REMOVED,
    RESULT_NO_DESTINATION,
    RESULT_NO_NAT_PORT,
    RESULT_SYN_DELAYED,
    RESULT_TABLE_FULL,
    balancer_at,
    conntrack_node_at,
    conntrack_state_at,
    tracked_flow_at,
)
from netsim.results.records.latency_components import COMPONENT_COUNT, LatencyComponent
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.attempt import (
    get_client_thread_id,
    get_sending_client,
    is_connection_open,
)
from netsim.simulation.dataplane.handlers.connect import reselect_ingress_node
from netsim.simulation.dataplane.handlers.cpu import start_cpu_work
from netsim.simulation.dataplane.handlers.failure_notes import (
    note_connection_drop,
)
from netsim.simulation.dataplane.handlers.implied_acks import charge_acks
from netsim.simulation.dataplane.handlers.latency_breakdown import (
    add_elapsed_time_to_latency,
    compute_and_record_message_cpu_ps,
    merge_into_attempt_latency,
)
from netsim.simulation.dataplane.handlers.next_address import get_address_deadline_ps
from netsim.simulation.dataplane.handlers.opcodes import (
    DisconnectFlag,
    PacketKind,
    ServerSocketState,
)
from netsim.simulation.dataplane.handlers.primitives import (
    call_unit,
    copy_ints,
    is_in_measured_period,
    push_operation,
    schedule_event,
)
from netsim.simulation.dataplane.handlers.registry import Event, event
from netsim.simulation.dataplane.handlers.route_cache import (
    find_or_create_connection_routes,
    is_route_missing,
)
from netsim.simulation.dataplane.handlers.skb import (
    compute_stage_processing_time_ps,
    create_skb,
    forward_skb,
)
from netsim.simulation.dataplane.handlers.tcp_connection import (
    get_connection_routes,
    is_refused_by_fault,
    overflows_accept_queue,
    record_handshake_rtt,
)
from netsim.simulation.dataplane.handlers.vip_outage import (
    get_connect_error_delay_ps,
    note_reply_through_vip,
)
from netsim.simulation.dataplane.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
)
from netsim.simulation.dataplane.tables import (
    NEVER,
    NO_FLOATING_VIP,
    TCP,
    ConnectionRow,
    RunState,
    ServerRow,
    Skb,
)
from netsim.simulation.dataplane.tables.failures import Reason
from netsim.simulation.dataplane.tables.ids import (
    AttemptId,
    ConnectionId,
    Ps,
    ServerId,
    SkbId,
    StageId,
)

VERDICT_ROUTES_NOT_CACHED = (
    -9
)  # An extra verdict: Python must first build the routes to the chosen backend.


def pass_syn_through_ipvs_and_conntrack(run: RunState, conn_id: ConnectionId) -> int:
    """Pass a SYN through IPVS and conntrack. Return `RESULT_ACCEPTED` or a drop reason."""
    if run.connections[conn_id].is_closed:
        return RESULT_ACCEPTED
    if run.connections[conn_id].bypasses_nat_until_ps:
        return RESULT_NO_DESTINATION
    verdict = select_backend(run, conn_id)
    if verdict != RESULT_ACCEPTED:
        return verdict
    conn, route_set = run.connections[conn_id], get_connection_routes(run, conn_id)
    conn.last_conntrack_verdict = steps.create_conntrack_entries_for_syn(
        conntrack_state_at(run.conntrack_tables_address),
        conn.flow_id,
        route_set.conntrack_namespace_list_id,
        route_set.nat_port_pool_id,
        run.now_ps,
    )
    return conn.last_conntrack_verdict


def select_backend(run: RunState, conn_id: ConnectionId) -> int:
    """Let IPVS choose a connection's backend. Return `RESULT_ACCEPTED` or a drop reason."""
    conn = run.connections[conn_id]
    client = run.clients[conn.client_id]
    if client.target.ipvs_mode:
        tables = conntrack_state_at(run.conntrack_tables_address)
        flow = tracked_flow_at(tables, conn.flow_id)
        previous_dest_id = flow.dest_id
        backend_index = steps.choose_destination(tables, conn.flow_id, run.now_ps)
        if backend_index < 0:
            conn.last_conntrack_verdict = backend_index
            return backend_index
        client.socket.vip_neighbor_expiry_ps = Ps(0)
        if flow.dest_id != previous_dest_id and is_in_measured_period(run):
            node = conntrack_node_at(tables, balancer_at(tables, flow.balancer_id).node_id)
            node.scheduled_connection_count += 1
        connection_routes_id = find_or_create_connection_routes(
            run, conn.client_id, conn.ingress_node_index, backend_index
        )
        if connection_routes_id == NULL_ROW_INDEX:
            return VERDICT_ROUTES_NOT_CACHED
        conn.connection_routes_id = connection_routes_id
        # With IPsec, NICs can hash only the node addresses.
        conn.flow_hash = (
            run.connection_routes_table[connection_routes_id].esp_flow_hash or conn.flow_hash
        )
    return RESULT_ACCEPTED


def choose_backend_and_reroute_syn(run: RunState, skb: Skb) -> int:
    """Let IPVS on the ingress node choose a SYN's backend, and send the SYN there.

    Returns:
        `RESULT_ACCEPTED`, or a negative code for the reason why the SYN cannot continue.
    """
    conn_id = run.attempts[skb.owner_id].connection_id
    if run.clients[run.connections[conn_id].client_id].target.is_backend_chosen_by_sender:
        return RESULT_ACCEPTED
    verdict = pass_syn_through_ipvs_and_conntrack(run, conn_id)
    if verdict >= 0:
        skb.route_id = get_connection_routes(run, conn_id).syn_route_id
    return verdict


def get_connect_failure_outcome(conn: ConnectionRow) -> int:
    """Return the `RequestOutcome` that explains why a connection could not be opened."""
    verdict = conn.last_conntrack_verdict
    if verdict in (RESULT_NO_DESTINATION, RESULT_DESTINATION_REMOVED):
        return RequestOutcome.NO_BACKEND
    if verdict == RESULT_TABLE_FULL:
        return RequestOutcome.CONNTRACK_FULL
    if verdict == RESULT_NO_NAT_PORT:
        return RequestOutcome.SNAT_EXHAUSTED
    return RequestOutcome.BACKLOG_FULL if conn.found_listen_backlog_full else RequestOutcome.TIMEOUT


@event()
def start_syn_send_cpu_work(run: RunState, attempt_id: AttemptId, retry_count: int) -> None:
    """Start the client thread's CPU work to send or retransmit a SYN."""
    attempt = run.attempts[attempt_id]
    conn_id = attempt.connection_id
    conn = run.connections[conn_id]
    if conn.is_closed:
        return
    client = run.clients[conn.client_id]
    if (
        retry_count > 0
        and run.external_lb.floating_vip_node_id != NO_FLOATING_VIP
        and conn.flow_id >= 0
    ):
        reselect_ingress_node(run, attempt_id, conn_id, client)
        if is_route_missing(run):
            return
        if conn.flow_id < 0:
            push_operation(
                run, Event.handle_attempt_end(attempt_id, RequestOutcome.PORTS_EXHAUSTED)
            )
            return
    if client.target.is_backend_chosen_by_sender:
        verdict = pass_syn_through_ipvs_and_conntrack(run, conn_id)
        if verdict == VERDICT_ROUTES_NOT_CACHED:
            return
        if verdict == RESULT_NO_DESTINATION:
            handle_syn_without_backend(run, attempt_id, retry_count)
            return
        if verdict < 0:
            call_unit(run, Event.note_conntrack_drop(conn_id, verdict))
            schedule_syn_retry(run, attempt_id, retry_count)
            return
    thread_id = get_client_thread_id(run, attempt_id)
    if thread_id == NULL_ROW_INDEX:
        send_syn(run, attempt_id, retry_count, Ps(0))
        return
    route = run.routes[get_connection_routes(run, conn_id).syn_route_id]
    cost_ps = Ps(0) if retry_count else conn.port_search_cpu_ps
    for stage_id in StageId.range(
        route.first_send_stage_id, route.first_send_stage_id + route.send_stage_count
    ):
        cost_ps += (
            compute_stage_processing_time_ps(run, stage_id, 0, 1)
            + run.stages[stage_id].cold_start_ps
        )
    start_cpu_work(run, thread_id, cost_ps, Event.send_syn(attempt_id, retry_count, Ps(0)))


def handle_syn_without_backend(run: RunState, attempt_id: AttemptId, retry_count: int) -> None:
    """Fail an attempt whose SYN reaches no backend, or retransmit the SYN if no error arrives."""
    conn = run.connections[run.attempts[attempt_id].connection_id]
    delay_ps = get_connect_error_delay_ps(run, conn)
    failure = Event.handle_attempt_end(attempt_id, RequestOutcome.NO_BACKEND)
    if delay_ps == 0:
        push_operation(run, failure)
    elif delay_ps == NEVER:
        schedule_syn_retry(run, attempt_id, retry_count)
    else:
        due_ps = min(run.now_ps + delay_ps, get_connect_deadline_ps(run, attempt_id))
        key = derive_key(run.attempts[attempt_id].entity_key, RandomKeyPurpose.RETRY, retry_count)
        schedule_event(
            run, max(run.now_ps + 1, due_ps), SimultaneousEventPriority.TIMEOUT, key, failure
        )


def get_connect_deadline_ps(run: RunState, attempt_id: AttemptId) -> Ps:
    """Return when the connect timeout of an attempt expires, or `NEVER`."""
    timeout_ps = get_sending_client(run, attempt_id).socket.connect_timeout_ps
    # Before the handshake, `last_used_ps` is when the connect began.
    start_ps = run.connections[run.attempts[attempt_id].connection_id].last_used_ps
    deadline_ps = get_address_deadline_ps(run, attempt_id, start_ps)
    return min(deadline_ps, start_ps + timeout_ps) if timeout_ps >= 0 else deadline_ps


@event()
def send_syn(run: RunState, attempt_id: AttemptId, retry_count: int, cpu_wait_ps: Ps) -> None:
    """Create a SYN packet and start it on its way, after its thread has done the CPU work.

    `retry_count` is 0 for the first SYN. `cpu_wait_ps` is how long the thread waited for a core.
    """
    attempt = run.attempts[attempt_id]
    conn_id = attempt.connection_id
    route_id = get_connection_routes(run, conn_id).syn_route_id
    flow_hash = run.connections[conn_id].flow_hash
    key = derive_key(attempt.entity_key, RandomKeyPurpose.SYN, retry_count)
    skb_id = create_skb(
        run, route_id, key, flow_hash, PacketKind.SYN, attempt_id, transmission_id=retry_count
    )
    if get_client_thread_id(run, attempt_id) >= 0:
        breakdown, route = run.skb_breakdowns[skb_id], run.routes[route_id]
        for stage_id in StageId.range(
            route.first_send_stage_id, route.first_send_stage_id + route.send_stage_count
        ):
            stage = run.stages[stage_id]
            breakdown[stage.component] += (
                compute_stage_processing_time_ps(run, stage_id, 0, 1) + stage.cold_start_ps
            )
        breakdown[LatencyComponent.QUEUE_CPU] += cpu_wait_ps
        if retry_count == 0:
            breakdown[LatencyComponent.TCP_SOCKET] += run.connections[conn_id].port_search_cpu_ps
    forward_skb(run, skb_id, run.now_ps)


def schedule_syn_retry(run: RunState, attempt_id: AttemptId, retry_count: int) -> None:
    """Schedule the retransmission of a lost SYN, with a constant timeout that later doubles.

    The request attempt fails instead if its SYN retries are used up or its connect timeout expires
    first.
    """
    attempt = run.attempts[attempt_id]
    conn = run.connections[attempt.connection_id]
    if conn.is_closed:
        return
    client = get_sending_client(run, attempt_id)
    key = derive_key(attempt.entity_key, RandomKeyPurpose.RETRY, retry_count)
    backoff_count = max(0, retry_count - client.socket.syn_linear_timeouts)
    time_ps = attempt.syn_sent_at_ps + (TCP.syn_timeout_ps << backoff_count)
    gives_up = backoff_count >= TCP.syn_retries
    if time_ps >= get_connect_deadline_ps(run, attempt_id):
        time_ps, gives_up = get_connect_deadline_ps(run, attempt_id), True
    time_ps = max(run.now_ps + 1, time_ps)
    operation = (
        Event.handle_attempt_end(attempt_id, get_connect_failure_outcome(conn))
        if gives_up
        else Event.retry_syn(attempt_id, retry_count + 1)
    )
    schedule_event(run, time_ps, SimultaneousEventPriority.TIMEOUT, key, operation)


def count_delayed_connection(run: RunState, attempt_id: AttemptId) -> None:
    """Count why the first SYN of a connection got no reply."""
    client = get_sending_client(run, attempt_id)
    conn = run.connections[run.attempts[attempt_id].connection_id]
    if conn.last_conntrack_verdict == RESULT_SYN_DELAYED:
        client.socket.delayed.port_reused += 1
    elif conn.last_conntrack_verdict == RESULT_TABLE_FULL:
        client.socket.delayed.conntrack_full += 1
    elif conn.last_conntrack_verdict == RESULT_NO_NAT_PORT:
        client.socket.delayed.snat_exhausted += 1
    elif conn.found_listen_backlog_full:
        client.socket.delayed.backlog_full += 1
    else:
        client.socket.delayed.packet_lost += 1


@event()
def retry_syn(run: RunState, attempt_id: AttemptId, retry_count: int) -> None:
    """Send a SYN again after its timeout, unless the client has given up."""
    if is_connection_open(run, attempt_id):
        add_elapsed_time_to_latency(run, attempt_id, LatencyComponent.SYN_RETRY)
        if retry_count == 1 and is_in_measured_period(run):
            count_delayed_connection(run, attempt_id)
        run.attempts[attempt_id].syn_sent_at_ps = run.now_ps
        push_operation(run, Event.start_syn_send_cpu_work(attempt_id, retry_count))


def is_at_connection_limit(run: RunState, server: ServerRow) -> bool:
    """Return whether a task has reached its limit of open connections."""
    if server.connection_and_dns_limits_id == NULL_ROW_INDEX:
        return False
    limits = run.task_limits[server.connection_and_dns_limits_id]
    return (
        limits.max_open_connections > 0 and limits.open_connections >= limits.max_open_connections
    )


def is_destination_unreachable(run: RunState, conn: ConnectionRow, server_id: ServerId) -> bool:
    """Return whether the destination is unreachable, so that it does not even send an RST."""
    client = run.clients[conn.client_id]
    return client.target.disconnect_flags & DisconnectFlag.PACKET_BLOCKING_MASK != 0 or (
        server_id != NULL_ROW_INDEX
        and run.servers[server_id].is_unreachable != 0
        and not client.target.connects_to_node_address
    )


def is_port_closed(
    run: RunState, attempt_id: AttemptId, conn: ConnectionRow, server: ServerRow
) -> bool:
    """Return whether traffic to a server is refused because its port is closed.

    That is the case if the server is not listening, or if `docker network connect` or `disconnect`
    has moved or removed its published port.
    """
    has_port_moved = (
        run.clients[conn.client_id].target.disconnect_flags & DisconnectFlag.PUBLISHED_PORT != 0
        and get_sending_client(run, attempt_id).resolver.client_row_id_for_current_network
        == conn.client_id
    )
    return not server.is_listening or has_port_moved


def handle_syn(run: RunState, attempt_id: AttemptId, retry_count: int, skb_id: SkbId) -> None:
    """Handle a TCP SYN that has reached its server.

    The server replies with RST if its port is closed or it is at its connection limit. The SYN is
    dropped and later retransmitted if the server is unreachable or its accept queue is full.
    Otherwise the server accepts it. `retry_count` is 0 for the first SYN.
    """
    attempt = run.attempts[attempt_id]
    conn_id = attempt.connection_id
    conn = run.connections[conn_id]
    if conn.is_closed:
        return
    route_set = get_connection_routes(run, conn_id)
    server_id = route_set.server_id
    key = derive_key(attempt.entity_key, RandomKeyPurpose.SYN_ACK, retry_count)
    if is_destination_unreachable(run, conn, server_id):
        note_connection_drop(run, conn, Reason.TASK_GONE)
        schedule_syn_retry(run, attempt_id, retry_count)
        return
    is_refused = is_refused_by_fault(run, route_set)
    if server_id != NULL_ROW_INDEX:
        server = run.servers[server_id]
        if server.is_listening and is_at_connection_limit(run, server):
            attempt.failure_reason, is_refused = Reason.CONNECTION_LIMIT, True
        is_refused = is_refused or is_port_closed(run, attempt_id, conn, server)
    if is_refused:
        timers.refuse_connection(
            conntrack_state_at(run.conntrack_tables_address), conn.flow_id, run.now_ps
        )
        rst = create_skb(
            run,
            route_set.syn_ack_route_id,
            key,
            conn.flow_hash,
            PacketKind.SYN_RESET,
            attempt_id,
            transmission_id=retry_count,
        )
        forward_skb(run, rst, run.now_ps)
        return
    if server_id != NULL_ROW_INDEX and overflows_accept_queue(run, conn, server_id):
        schedule_syn_retry(run, attempt_id, retry_count)
        return
    create_server_socket(run, conn, server_id)
    syn_ack = create_skb(
        run,
        route_set.syn_ack_route_id,
        key,
        conn.flow_hash,
        PacketKind.SYN_ACK,
        attempt_id,
        transmission_id=retry_count,
    )
    copy_ints(run.skb_breakdowns[syn_ack], run.skb_breakdowns[skb_id], COMPONENT_COUNT)
    forward_skb(run, syn_ack, run.now_ps)


def create_server_socket(run: RunState, conn: ConnectionRow, server_id: ServerId) -> None:
    """Establish a connection at its server, and in conntrack and IPVS."""
    if server_id != NULL_ROW_INDEX:
        server = run.servers[server_id]
        if server.connection_and_dns_limits_id != NULL_ROW_INDEX:
            run.task_limits[server.connection_and_dns_limits_id].open_connections += 1
        conn.server_process_epoch = server.process_epoch
    conn.server_id = server_id
    note_reply_through_vip(run, conn)
    conn.server_socket_state = ServerSocketState.ALIVE
    timers.establish_connection(
        conntrack_state_at(run.conntrack_tables_address), conn.flow_id, run.now_ps
    )


def handle_syn_ack(run: RunState, attempt_id: AttemptId, skb_id: SkbId) -> None:
    """Complete the handshake at the client, then start TLS or send the request."""
    attempt = run.attempts[attempt_id]
    conn_id = attempt.connection_id
    conn = run.connections[conn_id]
    if conn.is_closed:
        return
    merge_into_attempt_latency(
        run, attempt_id, run.skb_breakdowns[skb_id], LatencyComponent.QUEUE_CPU
    )
    record_handshake_rtt(conn, run.now_ps - attempt.syn_sent_at_ps)
    charge_acks(run, conn, is_from_client=1, count=1)
    conn.last_used_ps = run.now_ps
    attempt.is_connecting = 0
    if get_sending_client(run, attempt_id).connection_manager_id != NULL_ROW_INDEX:
        push_operation(run, Event.handle_connection_opened(attempt_id))
    if not get_sending_client(run, attempt_id).uses_tls:
        push_operation(run, Event.use_connection(attempt_id))
        return
    thread_id = get_client_thread_id(run, attempt_id)
    if thread_id == NULL_ROW_INDEX:
        push_operation(run, Event.send_client_hello(attempt_id, NULL_ROW_INDEX))
        return
    cost_ps = compute_and_record_message_cpu_ps(
        run,
        attempt_id,
        get_connection_routes(run, conn_id).request_route_id,
        TCP.tls_hello_bytes,
        is_sender=True,
    )
    start_cpu_work(run, thread_id, cost_ps, Event.send_client_hello(attempt_id, thread_id))
