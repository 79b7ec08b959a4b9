"""Reads what is wrong with one attempt from the state of its connection, path and server."""

from netsim.core.jit.compiled import always_inline
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.conntrack import layout
from netsim.network.linux.cpu_speed import CPU_QUOTA_PERIOD_PS
from netsim.network.stage import StageExecutionContext
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.application.attempt import (
    get_server_id,
    get_url_route_handler,
)
from netsim.simulation.dataplane.handlers.devices.impairments import get_loss_probability
from netsim.simulation.dataplane.handlers.devices.routing import get_connection_routes
from netsim.simulation.dataplane.handlers.devices.skb import get_hop
from netsim.simulation.dataplane.handlers.engine.opcodes import DisconnectFlag, ServerSocketState
from netsim.simulation.dataplane.handlers.transport.listener import is_refused_by_fault
from netsim.simulation.dataplane.handlers.transport.tcp_timers import is_waiting_for_tcp_retransmit
from netsim.simulation.dataplane.tables import (
    AttemptKind,
    ConnectionRow,
    RequestAttempt,
    RunState,
    has_exited,
)
from netsim.simulation.dataplane.tables.applications import OnDisconnect
from netsim.simulation.dataplane.tables.failures import Reason, ServingPhase
from netsim.simulation.dataplane.tables.ids import (
    AttemptId,
    ConnectionId,
    ConnectionRoutesId,
    CoreId,
    LinkId,
    Ps,
    ServerId,
)

#: A link explains a slow transfer if it delays one packet by this part of the time, or more.
MAX_TRANSFER_TO_LINK_DELAY_RATIO = 1000
#: From this steal on, a thread waits longer for the hypervisor than it runs.
MIN_BLAMED_STEAL_PPM = 500_000


def get_connection_id(run: RunState, attempt: RequestAttempt) -> ConnectionId:
    """Return the connection that an unfinished attempt uses or was offered, if any."""
    if attempt.connection_id == NULL_ROW_INDEX and attempt.slot_id != NULL_ROW_INDEX:
        return run.pool_slots[attempt.slot_id].connection_id
    return attempt.connection_id


def get_routes_id(run: RunState, attempt: RequestAttempt) -> ConnectionRoutesId:
    """Return the path of an attempt, or `NULL_ROW_INDEX` if it has no connection."""
    conn_id = get_connection_id(run, attempt)
    if conn_id == NULL_ROW_INDEX:
        return NULL_ROW_INDEX
    return run.connections[conn_id].connection_routes_id


def find_error(
    run: RunState, attempt: RequestAttempt, outcome: int, since_ps: Ps
) -> tuple[int, int]:
    """Return the `Reason` and place of what keeps an attempt from ever succeeding.

    `outcome` is how the attempt ended, or a timeout if it has not. Drops count from `since_ps`.
    """
    if has_exited(run.clients[attempt.client_id].process_epoch):
        return Reason.CALLER_EXITED, 0
    if attempt.failure_reason:
        return attempt.failure_reason, 0
    if attempt.is_connecting and attempt.connection_id != NULL_ROW_INDEX:
        reason = run.connections[attempt.connection_id].handshake.refusal_reason
        if reason:
            return reason, 0
    if outcome == RequestOutcome.NO_BACKEND:
        return Reason.NO_BACKEND, 0
    if outcome == RequestOutcome.PORTS_EXHAUSTED:
        return Reason.NO_PORT, 0
    if attempt.dropped_dns_query_count and attempt.connection_id == NULL_ROW_INDEX:
        return Reason.RESOLVER_LIMIT, 0
    if outcome == RequestOutcome.DNS:
        return Reason.DNS, 0
    if outcome == RequestOutcome.BUFFER_FULL:
        return Reason.SOCKET_BUFFER_FULL, 0
    return find_error_after_lookup(run, attempt, outcome, since_ps)


@always_inline
def find_error_after_lookup(
    run: RunState, attempt: RequestAttempt, outcome: int, since_ps: Ps
) -> tuple[int, int]:
    """Return the `Reason` and place of a refusal, or of an error on an attempt's connection."""
    conn_id = get_connection_id(run, attempt)
    if (
        conn_id != NULL_ROW_INDEX
        and outcome in (RequestOutcome.REFUSED, RequestOutcome.RESET)
        and is_refused_by_fault(run, get_connection_routes(run, conn_id))
    ):
        return Reason.DEGRADED_TASK, 0
    if outcome == RequestOutcome.REFUSED:  # Only a node refuses before there is a connection.
        return (Reason.BLOCKED if conn_id == NULL_ROW_INDEX else Reason.PORT_CLOSED), NULL_ROW_INDEX
    if conn_id == NULL_ROW_INDEX:
        return Reason.NONE, 0
    return find_connection_error(run, attempt, run.connections[conn_id], outcome, since_ps)


def find_connection_error(
    run: RunState, attempt: RequestAttempt, conn: ConnectionRow, outcome: int, since_ps: Ps
) -> tuple[int, int]:
    """Continue `find_error` for an attempt that has a connection."""
    flags = run.reaches[conn.reach_id].disconnect_flags
    if flags & DisconnectFlag.REPLIES_DROPPED:
        return Reason.BLOCKED, NULL_ROW_INDEX
    if flags & (DisconnectFlag.PACKET_BLOCKING_MASK | DisconnectFlag.PUBLISHED_PORT):
        return Reason.DISCONNECTED, 0
    if attempt.is_connecting and conn.last_conntrack_verdict == layout.RESULT_NO_DESTINATION:
        return Reason.NO_BACKEND, 0
    drop = get_recent_drop(run, conn, since_ps)
    is_datagram = attempt.kind == AttemptKind.DATAGRAM
    if attempt.serving_phase in (ServingPhase.NOT_ARRIVED, ServingPhase.RESPONDED) and (
        drop and (drop <= Reason.LAST_LASTING_DROP or is_datagram)
    ):
        return drop, conn.drop_place_id
    if (is_datagram and outcome == RequestOutcome.RESET) or (
        not is_datagram
        and conn.server_id != NULL_ROW_INDEX
        and run.servers[conn.server_id].process_epoch != conn.server_process_epoch
    ):
        return Reason.TASK_GONE, 0
    # The response would have come in time, had the SYN not waited for a port.
    is_late = drop == Reason.NO_GATEWAY_PORT and since_ps + attempt.io_wait_ps < run.now_ps
    if is_late or drop in (Reason.INVALID_PACKET, Reason.IPVS_EXPIRED):
        return drop, conn.drop_place_id
    if conn.server_socket_state >= ServerSocketState.RESET or (
        outcome == RequestOutcome.RESET and not conn.is_shared
    ):
        return Reason.RESET, 0
    return Reason.NONE, 0


def get_recent_drop(run: RunState, conn: ConnectionRow, since_ps: Ps) -> int:
    """Return the `Reason` of a connection's last drop, if it had an effect after `since_ps`."""
    is_recent = conn.dropped_at_ps >= since_ps or is_waiting_for_tcp_retransmit(run, conn)
    return conn.drop_reason if is_recent or conn.retransmit_at_ps >= since_ps else Reason.NONE


def find_slowest_link(
    run: RunState, routes_id: ConnectionRoutesId, spent_ps: Ps
) -> tuple[int, int]:
    """Return the `Reason` and the link that explain why messages took `spent_ps` on a path."""
    routes = run.connection_routes_table[routes_id]
    reason = Reason.SLOW_NETWORK
    place_id = 0
    longest_ps = spent_ps // MAX_TRANSFER_TO_LINK_DELAY_RATIO
    for route_id in (routes.request_route_id, routes.response_route_id):
        for index in range(run.routes[route_id].hop_count):
            hop = get_hop(run, run.routes[route_id], index)
            count = max(1, hop.parallel_link_count) * (hop.context == StageExecutionContext.LINK)
            for link_id in LinkId.range(hop.link_or_node_id, hop.link_or_node_id + count):
                link = run.links[link_id]
                if get_loss_probability(link.impairment, hop):
                    return Reason.PACKET_LOSS, link_id
                if link.impairment.delay_ps > longest_ps:
                    reason = Reason.LINK_DELAY
                    place_id = link_id
                    longest_ps = link.impairment.delay_ps
                wait_ps = link.busy_until_ps - run.now_ps if link.backlog_skbs else Ps(0)
                wait_ps += link.qdisc_bytes * link.byte_transmit_ps
                if wait_ps > longest_ps:
                    reason = Reason.LINK_FULL
                    place_id = link_id
                    longest_ps = wait_ps
    return reason, place_id


def find_cpu_shortage(run: RunState, server_id: ServerId) -> tuple[int, int]:
    """Return the `Reason` and the place of whatever keeps the threads of a task from running."""
    server = run.servers[server_id]
    if server.quota_id != NULL_ROW_INDEX:
        quota = run.cpu_quotas[server.quota_id]
        # Even a starved task runs freely at the start of each period.
        if (
            quota.last_throttled_ps
            and run.now_ps - quota.last_throttled_ps < 2 * CPU_QUOTA_PERIOD_PS
        ):
            return Reason.CPU_LIMIT, server_id
    node = run.nodes[server.node_id]
    runnable_count = 0
    for index in range(node.core_count):
        position = (node.first_core_index_in_machine + index) % node.machine_core_count
        core = run.cores[CoreId(node.first_core_id + position)]
        runnable_count += max(core.runnable_thread_count, int(core.softirq_until_ps > run.now_ps))
    if runnable_count >= node.core_count or node.cpu_steal_ppm >= MIN_BLAMED_STEAL_PPM:
        return Reason.CPU, server.node_id
    if server.max_threads and server.waiting_threads.head != NULL_ROW_INDEX:
        return Reason.THREADS, server_id
    return Reason.SLOW_SERVER, 0


def finishes_abandoned_work(run: RunState, server_id: ServerId) -> bool:
    """Return whether a task did all the work of its last request, although its client had left."""
    server = run.servers[server_id]
    return server.on_disconnect == OnDisconnect.FINISH and server.was_last_abandoned != 0


def find_server_of_abandoned_work(run: RunState, attempt_id: AttemptId) -> ServerId:
    """Return the task that finishes an abandoned request which an attempt is or serves, if any."""
    attempt = run.attempts[attempt_id]
    while not attempt.is_finished:
        attempt_id = run.requests[attempt.request_id].parent_attempt_id
        if attempt_id == NULL_ROW_INDEX:
            return NULL_ROW_INDEX
        attempt = run.attempts[attempt_id]
    server_id = get_server_id(run, attempt_id)
    is_finishing = run.servers[server_id].on_disconnect == OnDisconnect.FINISH
    if is_finishing or get_url_route_handler(run, attempt_id).ignores_disconnect:
        return server_id
    return NULL_ROW_INDEX
