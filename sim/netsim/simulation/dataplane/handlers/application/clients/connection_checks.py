"""Checks long-lived connections: keepalive probes, maximum age, and a pool's test before reuse."""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.results.records.run_record import RequestOutcome
from netsim.scenario.time_scales import MAX_RESPONSE_DEADLINE_PS
from netsim.simulation.dataplane.handlers.application.attempt import (
    create_internal_attempt,
    get_connection_manager,
    release_attempt,
)
from netsim.simulation.dataplane.handlers.application.clients.connect import (
    try_forward_on_open_connection,
)
from netsim.simulation.dataplane.handlers.application.clients.idle_timer import has_idled_out
from netsim.simulation.dataplane.handlers.application.clients.subchannels import (
    CHANNEL_RANDOM_KEY,
    make_channel_random_key,
    schedule_channel_event,
)
from netsim.simulation.dataplane.handlers.application.clients.timeout_queue import (
    restart_suspended_timeout,
    suspend_timeout,
)
from netsim.simulation.dataplane.handlers.application.connections import (
    MessageKind,
    close_gracefully,
    write_message,
)
from netsim.simulation.dataplane.handlers.engine import primitives
from netsim.simulation.dataplane.handlers.engine.draws import draw_uniform
from netsim.simulation.dataplane.handlers.engine.registry import Event, event
from netsim.simulation.dataplane.handlers.transport.tcp_timers import is_waiting_for_tcp_retransmit
from netsim.simulation.dataplane.randomness.keys import RandomKeyPurpose
from netsim.simulation.dataplane.tables import NEVER, AttemptKind, ConnectionManager, RunState
from netsim.simulation.dataplane.tables.ids import AttemptId, ConnectionId, Ps

PING_BYTES = 17  # An HTTP/2 PING frame (RFC 9113, 6.7).
#: A gRPC server varies each connection's maximum age by this fraction (gRFC A9).
MAX_CONNECTION_AGE_JITTER_FRACTION = 0.1


def start_connection_timers(run: RunState, conn_id: ConnectionId) -> None:
    """Set the maximum age and the first keepalive probe of a connection that has just opened."""
    conn = run.connections[conn_id]
    manager = get_connection_manager(run, conn.app.client_id)
    sample = draw_uniform(run, make_channel_random_key(run, manager), CHANNEL_RANDOM_KEY)
    conn.app.opened_at_ps = run.now_ps
    conn.app.expires_at_ps = NEVER
    if manager.max_age_ps != NEVER:
        jitter = MAX_CONNECTION_AGE_JITTER_FRACTION * (2 * sample - 1) * manager.is_channel
        conn.app.expires_at_ps = run.now_ps + int(manager.max_age_ps * (1 + jitter))
    if manager.keepalive_interval_ps != NEVER:
        # A connection from the warm-up stands for an old one, whose pings have a random phase.
        is_old = run.now_ps < 0 and not manager.is_tcp_keepalive
        wait_ps = Ps(manager.keepalive_interval_ps * (sample if is_old else 1.0))
        schedule_ping(run, manager, conn_id, wait_ps)


def schedule_ping(
    run: RunState, manager: ConnectionManager, conn_id: ConnectionId, wait_ps: Ps
) -> None:
    """Schedule a connection's next keepalive probe to be sent after `wait_ps`.

    The probe is tracked as a `RequestAttempt` of the kind `PING`.
    """
    is_over = run.now_ps > run.duration_ps and run.unfinished_request_count == 0
    if is_over or run.now_ps + wait_ps > run.duration_ps + MAX_RESPONSE_DEADLINE_PS:
        return
    key = make_channel_random_key(run, manager)
    attempt_id = create_internal_attempt(run, manager.client_id, key, AttemptKind.PING)
    run.attempts[attempt_id].connection_id = conn_id
    run.connections[conn_id].reference_count += 1
    schedule_channel_event(run, manager, wait_ps, Event.send_ping(attempt_id))
    release_attempt(run, attempt_id)


@event(unit="channels")
def send_ping(run: RunState, attempt_id: AttemptId) -> None:
    """Send a keepalive probe on a connection, and start the timeout for its reply.

    A TCP keepalive probe is postponed instead if the connection has been idle for less than the
    keepalive interval.
    """
    attempt = run.attempts[attempt_id]
    manager = get_connection_manager(run, attempt.client_id)
    conn = run.connections[attempt.connection_id]
    if conn.is_closed:
        return
    busy_until_ps = max(conn.last_used_ps, conn.retransmit_at_ps)
    wait_ps = busy_until_ps + manager.keepalive_interval_ps - run.now_ps
    if manager.is_tcp_keepalive and wait_ps > 0:
        schedule_ping(run, manager, attempt.connection_id, wait_ps)
        return
    timeout_ps = manager.keepalive_timeout_ps
    schedule_channel_event(run, manager, timeout_ps, Event.handle_ping_timeout(attempt_id))
    if is_waiting_for_tcp_retransmit(run, conn) or try_forward_on_open_connection(run, attempt_id):
        write_message(run, attempt_id, PING_BYTES, RandomKeyPurpose.REQUEST, MessageKind.PING)


@event(unit="channels")
def handle_arrived_ping(run: RunState, attempt_id: AttemptId, kind: int) -> None:
    """Handle the arrival of a keepalive probe at the server, or of its reply at the client.

    For the `kind` `MessageKind.PING`, the server replies without using a worker thread. For
    `MessageKind.PONG`, the client schedules its next probe.
    """
    attempt = run.attempts[attempt_id]
    if kind == MessageKind.PING:
        write_message(run, attempt_id, PING_BYTES, RandomKeyPurpose.RESPONSE, MessageKind.PONG)
        return
    attempt.is_ping_answered = 1
    manager = get_connection_manager(run, attempt.client_id)
    schedule_ping(run, manager, attempt.connection_id, manager.keepalive_interval_ps)


def check_pooled_connection(run: RunState, attempt_id: AttemptId) -> bool:
    """Check a pooled connection before a request uses it, and return False if the request fails.

    The connection is closed, so that a new one is opened, if it is too old, has been idle for too
    long or was discarded after an error. The request fails with a reset if the connection was
    already closed and the pool notices that only on use (`detect_close: on_use`).
    """
    attempt = run.attempts[attempt_id]
    pool = get_connection_manager(run, attempt.client_id)
    conn_id = run.pool_slots[attempt.slot_id].connection_id
    if conn_id != NULL_ROW_INDEX:
        conn = run.connections[conn_id]
        if (
            conn.app.opened_at_ps <= pool.connections_discarded_at_ps
            or run.now_ps >= conn.app.expires_at_ps
            or has_idled_out(run, attempt.client_id, conn_id)
        ):
            close_gracefully(run, conn_id)
        elif conn.is_closed and pool.detects_close_on_use:
            primitives.push_operation(
                run, Event.handle_attempt_end(attempt_id, RequestOutcome.RESET)
            )
            return False
    if conn_id == NULL_ROW_INDEX or run.connections[conn_id].is_closed:
        suspend_timeout(run, attempt_id)
    else:
        restart_suspended_timeout(run, attempt_id)
    return True
