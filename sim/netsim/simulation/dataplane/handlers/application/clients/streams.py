"""Sends a channel's requests as streams, of which one connection carries many at a time.

They are messages in the connection's two TCP streams, so a lost segment delays all later ones.
"""

from netsim.core.client_timing import has_idle_timeout_expired
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.results.records.latency_components import LatencyComponent
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.application.attempt import (
    get_connection_manager,
    release_attempt,
    retain_attempt,
)
from netsim.simulation.dataplane.handlers.application.clients import subchannels, timeout_queue
from netsim.simulation.dataplane.handlers.application.clients.connect import (
    try_forward_on_open_connection,
)
from netsim.simulation.dataplane.handlers.application.clients.requests import (
    fail_attempt_that_cannot_connect,
)
from netsim.simulation.dataplane.handlers.application.connections import close_connection
from netsim.simulation.dataplane.handlers.application.latency_breakdown import (
    add_elapsed_time_to_latency,
)
from netsim.simulation.dataplane.handlers.engine import primitives
from netsim.simulation.dataplane.handlers.engine.opcodes import ServerSocketState
from netsim.simulation.dataplane.handlers.engine.registry import Event, event
from netsim.simulation.dataplane.handlers.transport.tcp_timers import is_waiting_for_tcp_retransmit
from netsim.simulation.dataplane.tables import ConnectionManager, ConnectionRow, RunState
from netsim.simulation.dataplane.tables.failures import Reason
from netsim.simulation.dataplane.tables.ids import AttemptId, ClientId, ConnectionId, Ps

#: The results of `pick_connection` other than a connection.
REQUEST_MUST_WAIT_FOR_CONNECTION = ConnectionId(-1)
REQUEST_MUST_FAIL_NO_CONNECTION = ConnectionId(-2)


def enqueue_request(run: RunState, channel: ConnectionManager, attempt_id: AttemptId) -> None:
    """Queue a request attempt at a gRPC-style channel, which sends it when a connection is ready.

    A channel that has no connections yet starts its DNS lookup.
    """
    timeout_queue.suspend_timeout(run, attempt_id)
    retain_attempt(run, attempt_id)
    primitives.append_queue_entry(run, channel.waiting_attempts, attempt_id)
    if channel.subchannel_count == 0:
        subchannels.schedule_channel_dns_lookup(run, channel)
    send_next_queued_request(run, channel)


def send_next_queued_request(run: RunState, channel: ConnectionManager) -> None:
    """Send the oldest waiting request of a gRPC-style channel, if a connection can take it.

    The request fails instead if the channel cannot connect and does not queue requests while it is
    offline. After either result, an event is scheduled to handle the next waiting request.
    """
    queue = channel.waiting_attempts
    while queue.head != NULL_ROW_INDEX:
        attempt_id = run.queue_entries[queue.head].first
        if not run.attempts[attempt_id].is_finished:
            break
        primitives.pop_linked_queue_front(run, queue)
        release_attempt(run, attempt_id)
    conn_id = (
        REQUEST_MUST_WAIT_FOR_CONNECTION
        if queue.head == NULL_ROW_INDEX
        else pick_connection(run, channel)
    )
    if conn_id == REQUEST_MUST_WAIT_FOR_CONNECTION:
        return
    attempt_id, _, _ = primitives.pop_linked_queue_front(run, queue)
    if conn_id == REQUEST_MUST_FAIL_NO_CONNECTION:
        run.attempts[attempt_id].is_connecting = 1
        fail_attempt_that_cannot_connect(run, attempt_id, channel.last_failure_outcome)
        release_attempt(run, attempt_id)
    else:
        conn = run.connections[conn_id]
        run.attempts[attempt_id].connection_id = conn_id
        conn.reference_count += 1
        conn.app.stream_count += 1
        conn.app.request_count += 1
        primitives.append_queue_entry(
            run, conn.app.streams, attempt_id
        )  # It takes over the reference.
        # The first requests of a connection have waited for the network, later ones for a stream.
        if conn.app.request_count > channel.max_streams:
            run.pool_slots[run.attempts[attempt_id].slot_id].taken_at_ps = run.now_ps
        timeout_queue.restart_suspended_timeout(run, attempt_id)
        write_request(run, attempt_id)
    if queue.head != NULL_ROW_INDEX:
        subchannels.schedule_channel_event(
            run, channel, Ps(0), Event.serve_channel_queue(channel.client_id)
        )


def pick_connection(run: RunState, channel: ConnectionManager) -> ConnectionId:
    """Choose the connection of a gRPC-style channel for the next request, in round-robin order.

    Return the ID of an established connection that is below its limit of concurrent requests. If
    there is none, return `REQUEST_MUST_WAIT_FOR_CONNECTION`, or `REQUEST_MUST_FAIL_NO_CONNECTION`
    if connecting has failed and the channel does not queue requests while it is offline.
    """
    has_failed = channel.subchannel_count > 0 or channel.failed_dns_lookup_count > 0
    for _ in range(channel.subchannel_count):
        subchannel_id = channel.next_subchannel_id
        if subchannel_id == NULL_ROW_INDEX:
            subchannel_id = channel.first_subchannel_id
        subchannel = run.subchannels[subchannel_id]
        channel.next_subchannel_id = subchannel.next_id
        has_failed = has_failed and subchannels.count_failed_connect_rounds(channel, subchannel) > 0
        if subchannel.connection_id != NULL_ROW_INDEX:
            conn = run.connections[subchannel.connection_id]
            if should_retire_connection(run, channel, conn):
                subchannels.replace_connection(run, channel, subchannel_id, has_failed=False)
                subchannels.schedule_channel_event(
                    run, channel, Ps(0), Event.serve_channel_queue(channel.client_id)
                )
                return REQUEST_MUST_WAIT_FOR_CONNECTION
            if conn.app.stream_count < channel.max_streams:
                return subchannel.connection_id
    return (
        REQUEST_MUST_FAIL_NO_CONNECTION
        if has_failed and not channel.has_offline_queue
        else REQUEST_MUST_WAIT_FOR_CONNECTION
    )


def should_retire_connection(
    run: RunState, channel: ConnectionManager, conn: ConnectionRow
) -> bool:
    """Return whether a gRPC-style channel must replace a connection instead of reusing it.

    That is the case after the client's idle timeout, or if the server would have sent an HTTP/2
    GOAWAY: the connection has reached its age or request limit, or the server is shutting down. A
    dead server sends no GOAWAY.
    """
    client = run.clients[channel.client_id]
    if conn.app.request_count == 0:  # Otherwise a very short limit would allow no request at all.
        return False
    idle_ps = run.now_ps - conn.last_used_ps
    if conn.app.stream_count == 0 and has_idle_timeout_expired(
        client.pool.idle_timeout_ps, idle_ps
    ):
        return not is_waiting_for_tcp_retransmit(run, conn)
    if conn.server_socket_state != ServerSocketState.ALIVE or is_waiting_for_tcp_retransmit(
        run, conn
    ):
        return False
    is_stopping = conn.server_id != NULL_ROW_INDEX and not run.servers[conn.server_id].is_listening
    if client.members.confirmations:  # The protocols of replicated stores have no GOAWAY.
        is_stopping = False
    return (
        run.now_ps >= conn.app.expires_at_ps
        or 0 <= client.pool.max_requests_per_connection <= conn.app.request_count
        or (is_stopping and channel.max_streams > 1)
    )


def write_request(run: RunState, attempt_id: AttemptId) -> None:
    """Send a request over the multiplexed (HTTP/2-style) connection assigned to it.

    If TCP is waiting to retransmit earlier data, the request does not reach IPVS before that.
    """
    attempt = run.attempts[attempt_id]
    conn = run.connections[attempt.connection_id]
    if attempt.is_finished or conn.is_closed:
        return
    add_elapsed_time_to_latency(run, attempt_id, LatencyComponent.QUEUE_CONNECTION)
    if is_waiting_for_tcp_retransmit(run, conn) or try_forward_on_open_connection(run, attempt_id):
        primitives.push_operation(run, Event.use_connection(attempt_id))


@event(unit="channels")
def end_stream(run: RunState, attempt_id: AttemptId, has_response: int) -> None:
    """Free an ended request's place (stream) on a multiplexed connection for the next request.

    `has_response` is False if the request ended without a response, as at a timeout. A client with
    `on_timeout: close` then closes the whole connection.
    """
    attempt = run.attempts[attempt_id]
    channel = get_connection_manager(run, attempt.client_id)
    conn = run.connections[attempt.connection_id]
    conn.app.stream_count -= 1
    if conn.is_closed:
        return
    if not has_response and channel.closes_on_timeout:
        fail_connection(run, attempt.connection_id, RequestOutcome.RESET)
        return
    # Checking two entries for each stream that ends keeps the list about as short as the count.
    for _ in range(2):
        if conn.app.streams.head != NULL_ROW_INDEX:
            other_id, _, _ = primitives.pop_linked_queue_front(run, conn.app.streams)
            if run.attempts[other_id].is_finished:
                release_attempt(run, other_id)
            else:
                primitives.append_queue_entry(run, conn.app.streams, other_id)
    subchannels.close_if_drained(run, attempt.connection_id)
    send_next_queued_request(run, channel)


@event(unit="channels")
def fail_connection(run: RunState, conn_id: ConnectionId, outcome: int) -> None:
    """Close a connection of a pool or channel, and fail its requests with a `RequestOutcome`."""
    conn = run.connections[conn_id]
    if conn.is_closed:
        return
    close_connection(run, conn_id)
    if conn.app.attempt_id != NULL_ROW_INDEX:
        primitives.push_operation(run, Event.handle_attempt_end(conn.app.attempt_id, outcome))
    if conn.is_shared:
        conn.reference_count += 1  # Its last stream or its subchannel may hold the only other one.
        fail_next_stream(run, conn, outcome)
        if conn.app.subchannel_id != NULL_ROW_INDEX:
            channel = get_connection_manager(run, conn.app.client_id)
            channel.failure_reason = Reason.RESET
            channel.failure_routes_id = conn.connection_routes_id
            subchannels.replace_connection(run, channel, conn.app.subchannel_id, has_failed=True)
        primitives.release_connection(run, conn_id)


def fail_next_stream(run: RunState, conn: ConnectionRow, outcome: int) -> None:
    """Schedule the failure of the next request on a multiplexed connection that has been closed.

    `outcome` is the request's `RequestOutcome`. The scheduled event calls this function again,
    until no request is left.
    """
    if conn.app.streams.head != NULL_ROW_INDEX:
        attempt_id, _, _ = primitives.pop_linked_queue_front(run, conn.app.streams)
        channel = get_connection_manager(run, conn.app.client_id)
        subchannels.schedule_channel_event(
            run, channel, Ps(0), Event.fail_stream(attempt_id, outcome)
        )
        release_attempt(run, attempt_id)


@event(unit="channels")
def stop_channel(run: RunState, client_id: ClientId) -> None:
    """Close all connections of a gRPC-style channel because its client process has exited.

    After a restart, the client may look up its target in DNS at once.
    """
    channel = get_connection_manager(run, client_id)
    while channel.first_subchannel_id != NULL_ROW_INDEX:
        subchannel_id = channel.first_subchannel_id
        subchannel = run.subchannels[subchannel_id]
        channel.first_subchannel_id = subchannel.next_id
        if subchannel.connection_id != NULL_ROW_INDEX:
            close_connection(run, subchannel.connection_id)
            run.connections[subchannel.connection_id].app.stream_count = 0
        subchannels.free_subchannel(run, channel, subchannel_id)
    channel.connections_discarded_at_ps = channel.next_dns_lookup_allowed_at_ps = run.now_ps
    channel.failed_dns_lookup_count = 0
