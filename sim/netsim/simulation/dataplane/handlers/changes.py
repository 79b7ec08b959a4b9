"""Applies changes of the swarm, such as a task exit, to the traffic that is in flight.

`dataplane.control.apply_commands` calls these functions between two events.

The arguments `conn_ids` and `attempt_ids` are the rows to look at, so that a task's exit does not
cost a pass over a whole table. They may include free rows.
"""

from netsim.core.arrays import Int64Array
from netsim.core.jit.compiled import accesses_free_rows, entry_point
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.conntrack.boot import is_established_through_node
from netsim.network.linux.conntrack.layout import conntrack_state_at
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.application.attempt import get_server_id, release_attempt
from netsim.simulation.dataplane.handlers.application.clients.connection_pool import (
    close_and_retire_pool_slot,
    close_pooled_connection,
)
from netsim.simulation.dataplane.handlers.application.clients.requests import (
    add_retry_time_to_latency,
    finish_request,
)
from netsim.simulation.dataplane.handlers.application.clients.timeout_queue import cancel_timeout
from netsim.simulation.dataplane.handlers.application.connections import (
    ServerRequestPhase,
    close_connection,
)
from netsim.simulation.dataplane.handlers.application.failure_notes import mark_attempt_finished
from netsim.simulation.dataplane.handlers.application.servers.cancellation import (
    announce_disconnect,
)
from netsim.simulation.dataplane.handlers.application.servers.tcp_proxy import (
    reset_client_connection,
)
from netsim.simulation.dataplane.handlers.application.servers.workers import schedule_worker_start
from netsim.simulation.dataplane.handlers.application.workloads.bulk import (
    finish_bulk_flow,
    is_bulk_flow,
)
from netsim.simulation.dataplane.handlers.cpu.threads import (
    BACKGROUND_PERIOD_PS,
    STARTUP_STEP_PS,
    create_non_worker_thread,
    create_thread,
    schedule_periodic_work,
    start_cpu_work,
)
from netsim.simulation.dataplane.handlers.devices.conntrack import (
    is_backend_removed,
    track_server_reset,
)
from netsim.simulation.dataplane.handlers.devices.link_faults import is_skb_inside_node
from netsim.simulation.dataplane.handlers.devices.link_queue import dequeue_transmitted_skbs
from netsim.simulation.dataplane.handlers.devices.nic_rx import dequeue_processed_skbs
from netsim.simulation.dataplane.handlers.devices.qdisc import schedule_dequeue
from netsim.simulation.dataplane.handlers.devices.routing import get_connection_routes
from netsim.simulation.dataplane.handlers.engine import primitives
from netsim.simulation.dataplane.handlers.engine.opcodes import DisconnectFlag, ServerSocketState
from netsim.simulation.dataplane.handlers.engine.registry import Event
from netsim.simulation.dataplane.handlers.transport.listener import (
    leave_accept_queue,
    release_held_connection,
)
from netsim.simulation.dataplane.handlers.transport.tcp_close import send_reset
from netsim.simulation.dataplane.randomness.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
)
from netsim.simulation.dataplane.randomness.random_streams import uniform
from netsim.simulation.dataplane.tables import (
    EVENT_NOT_QUEUED,
    NEVER,
    UNSET,
    AttemptKind,
    ConnectionRow,
    RunState,
    has_exited,
)
from netsim.simulation.dataplane.tables.allocation import free_row
from netsim.simulation.dataplane.tables.failures import ServingPhase
from netsim.simulation.dataplane.tables.ids import (
    AttemptId,
    ClientId,
    ConnectionId,
    EventId,
    LinkId,
    NodeId,
    Ps,
    ReachId,
    RingId,
    ServerId,
    SocketId,
)
from netsim.simulation.dataplane.tables.routes import FIRST_EXTERNAL_TARGET


@entry_point
def start_background_cpu_load_thread(run: RunState, server_id: ServerId) -> None:
    """Start a CPU-bound thread that runs until its task exits or the measured period ends."""
    thread_id = create_non_worker_thread(run, server_id)
    start_cpu_work(
        run, thread_id, run.duration_ps - run.now_ps, Event.finish_background_work(thread_id)
    )


@entry_point
def start_background_cpu(run: RunState, server_id: ServerId, cost_ps: Ps) -> None:
    """Let a task work for `cost_ps` in each period, from a random point in the first one."""
    phase_ps = Ps(BACKGROUND_PERIOD_PS * uniform(run.servers[server_id].entity_key, 0))
    schedule_periodic_work(run, server_id, run.now_ps + phase_ps, cost_ps)


@entry_point
def start_startup_thread(run: RunState, server_id: ServerId) -> None:
    """Start a CPU-bound thread that runs while its task's `is_using_startup_cpu` is set."""
    thread_id = create_non_worker_thread(run, server_id)
    start_cpu_work(run, thread_id, STARTUP_STEP_PS, Event.finish_background_work(thread_id, 1))


@entry_point
def start_workers(run: RunState, server_id: ServerId) -> None:
    """Begin to serve the requests that arrived while a task was listening but still starting."""
    schedule_worker_start(run, server_id)


@entry_point
def start_dockerd_work(run: RunState, node_id: NodeId, key: int, cost_ps: Ps) -> None:
    """Start a dockerd thread that uses `cost_ps` of CPU time on a node.

    `key` identifies the thread, so that simultaneous events have a reproducible order.
    """
    thread_id = create_thread(run, key, node_id)
    start_cpu_work(run, thread_id, cost_ps, Event.finish_dockerd_work(thread_id))


@entry_point
def stop_workers(run: RunState, server_id: ServerId) -> None:
    """Drop the requests that an exited task was serving or had queued, and stop its workers."""
    server = run.servers[server_id]
    now_ps = run.now_ps
    worker_id = server.newest_worker_id
    while worker_id != NULL_ROW_INDEX:
        worker = run.workers[worker_id]
        if worker.busy_since_ps != NEVER:
            primitives.record_busy_time(
                run, server.resource_counters_id, worker.busy_since_ps, now_ps
            )
            primitives.count_drop_at_resource(run, server.resource_counters_id)
            worker.busy_since_ps = NEVER
        worker_id = worker.previously_created_worker_id
    server.first_idle_worker_id = NULL_ROW_INDEX
    server.active_request_count = 0
    drop_worker_queue(run, server_id)


def drop_worker_queue(run: RunState, server_id: ServerId) -> None:
    """Drop everything that waits for one of a task's workers."""
    server = run.servers[server_id]
    while server.waiting_attempts.head != NULL_ROW_INDEX:
        _, row_id, op = primitives.pop_linked_queue_front(run, server.waiting_attempts)
        primitives.count_drop_at_resource(run, server.resource_counters_id)
        if op == Event.start_request_processing.opcode:
            leave_accept_queue(run, run.connections[run.attempts[row_id].connection_id])
            release_held_connection(run, run.attempts[row_id].connection_id)
        primitives.release_subject(run, op, row_id)


@accesses_free_rows
def is_open_to_server(conn: ConnectionRow, server_id: ServerId) -> bool:
    """Return whether a row is a connection that both the client and the task have open."""
    return (
        conn.reference_count > 0
        and not conn.is_closed
        and conn.server_id == server_id
        and conn.server_socket_state < ServerSocketState.RESET
    )


@entry_point
@accesses_free_rows
def count_open_connections(run: RunState, server_id: ServerId, conn_ids: Int64Array) -> int:
    """Return how many connections a task has open."""
    count = 0
    for index in range(len(conn_ids)):
        conn_id = ConnectionId(conn_ids[index])
        count += is_open_to_server(run.connections[conn_id], server_id)
    return count


@entry_point
@accesses_free_rows
def reset_queued_requests(run: RunState, server_id: ServerId, conn_ids: Int64Array) -> None:
    """Reset the connections whose requests wait for a worker of a stopping task."""
    for index in range(len(conn_ids)):
        conn_id = ConnectionId(conn_ids[index])
        conn = run.connections[conn_id]
        if (
            is_open_to_server(conn, server_id)
            and conn.app.attempt_id != NULL_ROW_INDEX
            and run.attempts[conn.app.attempt_id].serving_phase == ServingPhase.QUEUED
        ):
            conn.server_socket_state = ServerSocketState.RESET
            track_server_reset(run, conn_id)
            send_reset(run, conn_id, conn.entity_key)
    drop_worker_queue(run, server_id)


@entry_point
@accesses_free_rows
def drain_connections(
    run: RunState, server_id: ServerId, conn_ids: Int64Array, closes_idle: int, closes_busy: int
) -> None:
    """Close the idle connections of a stopping task, or those that are busy after their response.

    A request that is still on its way counts as busy, because HTTP clients repeat a request that
    crosses the server's FIN (RFC 9112, section 9.3.1). Channels get a GOAWAY instead (see
    `streams`), and sessions last until the exit.
    """
    for index in range(len(conn_ids)):
        conn_id = ConnectionId(conn_ids[index])
        conn = run.connections[conn_id]
        if not is_open_to_server(conn, server_id) or conn.is_shared or conn.app.session_number:
            continue
        is_idle = conn.app.attempt_id == NULL_ROW_INDEX
        if closes_busy or (is_idle and closes_idle):
            conn.server_socket_state = ServerSocketState.CLOSING
        if is_idle and closes_idle:
            close_connection(run, conn_id)


@entry_point
def restart_workers(run: RunState, server_id: ServerId) -> None:
    """Mark a restarted task as running, and make all its worker threads available again."""
    server = run.servers[server_id]
    server.process_epoch += 1
    if server.connection_and_dns_limits_id != NULL_ROW_INDEX:
        limits = run.task_limits[server.connection_and_dns_limits_id]
        limits.open_connections = 0
        limits.idle_connections = 0
    worker_id = server.newest_worker_id
    while worker_id != NULL_ROW_INDEX:
        worker = run.workers[worker_id]
        worker.next_free_id = server.first_idle_worker_id
        server.first_idle_worker_id = worker_id
        worker_id = worker.previously_created_worker_id


@entry_point
@accesses_free_rows
def stop_client(run: RunState, client_id: ClientId, attempt_ids: Int64Array) -> None:
    """Close the connection pool of a process that has exited, and reset its requests."""
    client = run.clients[client_id]
    if not has_exited(client.process_epoch):
        client.process_epoch += 1
    if client.connection_manager_id != NULL_ROW_INDEX:
        primitives.call_unit(run, Event.stop_channel(client_id))
    slot_id = client.pool.first_idle_pool_slot_id
    while slot_id != NULL_ROW_INDEX:
        slot = run.pool_slots[slot_id]
        if slot.connection_id != NULL_ROW_INDEX:
            close_connection(run, slot.connection_id)
        slot_id = slot.next_free_id
    close_udp_sockets(run, client_id)
    for index in range(len(attempt_ids)):
        attempt_id = AttemptId(attempt_ids[index])
        attempt = run.attempts[attempt_id]
        if (
            attempt.reference_count > 0
            and attempt.kind != AttemptKind.DATAGRAM
            and attempt.client_id == client_id
            and not attempt.is_finished
        ):
            if is_bulk_flow(run, attempt_id):
                finish_bulk_flow(run, attempt_id, RequestOutcome.RESET)
            else:
                fail_attempt_without_retry(run, attempt_id)


def fail_attempt_without_retry(run: RunState, attempt_id: AttemptId) -> None:
    """Fail a request with a reset and no retry, because its sender or receiver has exited."""
    attempt = run.attempts[attempt_id]
    client = run.clients[attempt.client_id]
    primitives.call_unit(run, Event.explain_attempt(attempt_id, RequestOutcome.RESET))
    mark_attempt_finished(run, attempt)
    announce_disconnect(run, attempt_id)
    if attempt.has_deadline:
        cancel_timeout(run, client.retry.timeout_queue_id, attempt_id)
    if attempt.slot_id != NULL_ROW_INDEX:
        client.pool.connection_pool_size -= 1
        close_and_retire_pool_slot(run, attempt)
        if attempt.kind == AttemptKind.REQUEST and attempt.connection_id != NULL_ROW_INDEX:
            close_connection(run, attempt.connection_id)  # A stream's slot does not hold it.
    add_retry_time_to_latency(run, attempt.request_id)
    finish_request(run, attempt.request_id, RequestOutcome.RESET)
    release_attempt(run, attempt_id)


def close_udp_sockets(run: RunState, client_id: ClientId) -> None:
    """Close the UDP sockets of a sender that has exited, and drop their unsent datagrams."""
    for socket_id in SocketId.range(run.udp_sockets.rows):
        socket = run.udp_sockets[socket_id]
        if socket.client_id != client_id or socket.slot_id == NULL_ROW_INDEX:
            continue
        while socket.unsent_datagrams.head != NULL_ROW_INDEX:
            attempt_id, _, _ = primitives.pop_linked_queue_front(run, socket.unsent_datagrams)
            fail_attempt_without_retry(run, attempt_id)
        slot = run.pool_slots[socket.slot_id]
        if slot.connection_id != NULL_ROW_INDEX:
            close_pooled_connection(run, slot)
        free_row(run, run.pool_slots, socket.slot_id)
        socket.slot_id = NULL_ROW_INDEX
        socket.last_latency_ps = UNSET


@entry_point
@accesses_free_rows
def drop_buffered_datagrams(run: RunState, server_id: ServerId) -> None:
    """Drop the datagrams that an exited task had buffered or was processing."""
    for attempt_id in AttemptId.range(run.attempts.rows):
        attempt = run.attempts[attempt_id]
        if (
            attempt.reference_count <= 0
            or attempt.kind != AttemptKind.DATAGRAM
            or attempt.is_finished
        ):
            continue
        if (
            run.datagrams[attempt.datagram_id].receiver_process_epoch != UNSET
            and get_server_id(run, attempt_id) == server_id
        ):
            fail_attempt_without_retry(run, attempt_id)


@entry_point
@accesses_free_rows
def break_server_connections(
    run: RunState, target: int, server_socket_state: int, conn_ids: Int64Array
) -> None:
    """Break all open connections to a server that has exited or become unreachable.

    `target` is a task's server ID or an external host, as in `route_cache.get_target_node`.

    `server_socket_state` is `ServerSocketState.RESET` if the process has exited, so that its kernel
    sends RST. It is `ServerSocketState.SILENT` if the task's address no longer responds. A
    client that waits gets no RST either if its IPVS has removed the task.
    """
    for index in range(len(conn_ids)):
        conn_id = ConnectionId(conn_ids[index])
        conn = run.connections[conn_id]
        if conn.reference_count <= 0 or conn.is_closed:
            continue
        if target >= 0:
            is_affected = conn.server_id == target
        else:
            host_id = get_connection_routes(run, conn_id).external_host_id
            is_affected = host_id == FIRST_EXTERNAL_TARGET - target and conn.handshake_rtt_ps > 0
        if not is_affected:
            continue
        is_awaited = conn.app.server_request_phase != ServerRequestPhase.IDLE
        is_unheard = is_awaited and is_backend_removed(run, conn)
        if server_socket_state == ServerSocketState.SILENT or is_unheard:
            conn.server_socket_state = ServerSocketState.SILENT
        elif (
            conn.app.server_request_phase == ServerRequestPhase.RESPONSE_WRITTEN
            and not conn.is_shared
        ):
            conn.server_socket_state = ServerSocketState.CLOSING
        elif conn.server_socket_state < ServerSocketState.RESET:
            conn.server_socket_state = ServerSocketState.RESET
            if is_awaited:
                track_server_reset(run, conn_id)
            send_reset(run, conn_id, conn.entity_key)


@entry_point
@accesses_free_rows
def close_connections_to_old_primary(run: RunState, reach_id: ReachId, fails_requests: int) -> None:
    """Close a client's connections to the former primary of a replica set after a failover.

    `reach_id` is the client's way to that primary. A pooled connection that a request is using
    stays open, unless `fails_requests` is nonzero.
    """
    for conn_id in ConnectionId.range(run.connections.rows):
        conn = run.connections[conn_id]
        if conn.reference_count <= 0 or conn.is_closed or conn.reach_id != reach_id:
            continue
        if conn.is_shared:
            primitives.call_unit(run, Event.fail_connection(conn_id, RequestOutcome.RESET))
        elif conn.app.attempt_id == NULL_ROW_INDEX:
            close_connection(run, conn_id)
        elif fails_requests or run.attempts[conn.app.attempt_id].is_connecting:
            close_connection(run, conn_id)
            primitives.schedule_event(
                run,
                run.now_ps + 1,
                SimultaneousEventPriority.TIMEOUT,
                derive_key(conn.entity_key, RandomKeyPurpose.RESET, 0),
                Event.handle_attempt_end(conn.app.attempt_id, RequestOutcome.RESET),
            )


@entry_point
@accesses_free_rows
def reset_connections_tied_to(run: RunState, server_id: ServerId) -> None:
    """Let the proxies pass a member's resets on to the connections that are tied to it."""
    for conn_id in ConnectionId.range(run.connections.rows):
        tie = run.ties[conn_id]
        is_tied = run.connections[conn_id].reference_count > 0 and tie.client_number > 0
        if is_tied and tie.server_id == server_id:
            reset_client_connection(run, conn_id)


@entry_point
@accesses_free_rows
def break_connections_on_network_disconnect(run: RunState) -> None:
    """Break the connections whose client or server has been disconnected from the network.

    They get no more replies. If only a published port has moved, the node replies with RST.
    """
    for conn_id in ConnectionId.range(run.connections.rows):
        conn = run.connections[conn_id]
        if conn.reference_count <= 0 or conn.is_closed:
            continue
        disconnect_flags = run.reaches[conn.reach_id].disconnect_flags
        if disconnect_flags & DisconnectFlag.PACKET_BLOCKING_MASK:
            conn.server_socket_state = ServerSocketState.SILENT
        elif (
            disconnect_flags & DisconnectFlag.PUBLISHED_PORT
            and conn.server_socket_state == ServerSocketState.ALIVE
        ):
            if conn.is_shared:
                conn.server_socket_state = ServerSocketState.RESET
            elif conn.app.server_request_phase == ServerRequestPhase.PROCESSING or (
                conn.is_udp and conn.was_admitted
            ):
                conn.server_socket_state = ServerSocketState.SILENT
            else:
                conn.server_socket_state = (
                    ServerSocketState.RESET
                    if conn.app.server_request_phase == ServerRequestPhase.IDLE
                    else ServerSocketState.CLOSING
                )


@entry_point
@accesses_free_rows
def break_connections_through_node(run: RunState, conntrack_node_id: int) -> None:
    """Break the connections with requests in flight that passed through a node that has rebooted.

    The node has lost their conntrack entries, so it answers their next packet with an RST. If the
    client sends that packet, it sees the reset. If the server sends it, the client keeps waiting.
    """
    for conn_id in ConnectionId.range(run.connections.rows):
        conn = run.connections[conn_id]
        if (
            conn.reference_count <= 0
            or conn.is_closed
            or (conn.app.attempt_id == NULL_ROW_INDEX and conn.app.stream_count == 0)
            or conn.flow_id < 0
        ):
            continue
        if conn.server_socket_state < ServerSocketState.RESET and is_established_through_node(
            conntrack_state_at(run.conntrack_tables_address), conn.flow_id, conntrack_node_id
        ):
            conn.server_socket_state = (
                ServerSocketState.RESET
                if conn.app.server_request_phase == ServerRequestPhase.IDLE or conn.is_shared
                else ServerSocketState.SILENT
            )


@entry_point
@accesses_free_rows
def refuse_connections_to_host_ports(run: RunState, node_id: NodeId) -> None:
    """Let a node that has booted answer the old connections to its host-mode ports with an RST.

    Unlike the address of a task, that of the node is back. A client that only waits sends nothing.
    """
    for conn_id in ConnectionId.range(run.connections.rows):
        conn = run.connections[conn_id]
        if conn.reference_count <= 0 or conn.is_udp or conn.server_id == NULL_ROW_INDEX:
            continue
        is_own = run.servers[conn.server_id].node_id == node_id
        may_send = conn.is_shared or conn.app.server_request_phase == ServerRequestPhase.IDLE
        if is_own and may_send and run.reaches[conn.reach_id].uses_host_port:
            conn.server_socket_state = ServerSocketState.RESET


@entry_point
@accesses_free_rows
def power_off_node(run: RunState, node_id: NodeId) -> None:
    """Mark a node as down, and drop the packets that it is processing or has received.

    Packets that are queued at the node's links are dropped separately, by `drop_link_backlog`.
    """
    for event_id in EventId.range(run.events.rows):
        event = run.events[event_id]
        if event.location == EVENT_NOT_QUEUED:
            continue
        if event.opcode in (
            Event.handle_link_arrival.opcode,
            Event.handle_rx_ring_arrival.opcode,
            Event.deliver_skb.opcode,
        ) and is_skb_inside_node(run, event.subject_id, node_id):
            event.opcode = Event.lose_skb.opcode
            event.first_operand = node_id
    node = run.nodes[node_id]
    node.is_down = 1
    for ring_id in RingId.range(node.first_ring_id, node.first_ring_id + node.ring_count):
        ring = run.rings[ring_id]
        dequeue_processed_skbs(run, ring)
        while ring.waiting_skbs.head != NULL_ROW_INDEX:
            primitives.pop_linked_queue_front(run, ring.waiting_skbs)
            primitives.count_drop_at_resource(run, ring.resource_counters_id)
        ring.backlog_packets = 0


@entry_point
def drop_link_backlog(run: RunState, link_id: LinkId) -> None:
    """Drop all skbs that are queued at a link whose node has lost power."""
    link = run.links[link_id]
    dequeue_transmitted_skbs(run, link_id)
    while link.older_queued_skbs.head != NULL_ROW_INDEX:
        primitives.pop_linked_queue_front(run, link.older_queued_skbs)
        primitives.count_drop_at_resource(run, link.resource_counters_id)
    if link.newest_skb_packet_count:
        primitives.count_drop_at_resource(run, link.resource_counters_id)
        link.newest_skb_packet_count = 0
    if link.switch_buffer_id != NULL_ROW_INDEX:
        run.switch_buffers[link.switch_buffer_id].used_bytes -= link.backlog_bytes
    link.backlog_bytes = 0
    link.backlog_skbs = 0
    link.busy_until_ps = -NEVER
    schedule_dequeue(run, link_id)  # The dead link drops what its qdisc sends.
