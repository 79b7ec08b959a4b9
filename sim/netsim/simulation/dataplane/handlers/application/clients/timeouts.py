"""Fails the attempts whose `timeout` or `pool_timeout` has expired."""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.application.attempt import release_attempt
from netsim.simulation.dataplane.handlers.application.clients import requests
from netsim.simulation.dataplane.handlers.application.clients.connection_pool import arm_pool_timer
from netsim.simulation.dataplane.handlers.application.clients.timeout_queue import arm_timeout_timer
from netsim.simulation.dataplane.handlers.engine.primitives import pop_linked_queue_front
from netsim.simulation.dataplane.handlers.engine.registry import event
from netsim.simulation.dataplane.handlers.transport.tcp_handshake import get_connect_failure_outcome
from netsim.simulation.dataplane.tables import NEVER, RunState
from netsim.simulation.dataplane.tables.ids import AttemptId, ClientId, Ps, TimeoutQueueId


@event()
def handle_timeout_timer(
    run: RunState, queue_id: TimeoutQueueId, deadline_ps: Ps, key: int
) -> None:
    """Handle the timer of a queue of request timeouts, and set the timer for the next deadline.

    The request attempt that the timer was set for fails with a timeout if it is still waiting.

    `deadline_ps` and `key` identify that attempt. A timer that has since been replaced by an
    earlier one is ignored.
    """
    timeouts = run.timeout_queues[queue_id]
    if deadline_ps != timeouts.timer_at_ps or key != timeouts.timer_tiebreak_key:
        return
    attempt_id = timeouts.first_attempt_id
    timeouts.timer_at_ps = NEVER
    if (
        attempt_id != NULL_ROW_INDEX
        and run.attempts[attempt_id].deadline_ps == deadline_ps
        and run.attempts[attempt_id].timeout_tiebreak_key == key
    ):
        time_out_attempt(run, attempt_id)
    arm_timeout_timer(run, queue_id)


@event()
def handle_pool_timer(run: RunState, client_id: ClientId) -> None:
    """Fail the first attempt that waits for a pool if its `pool_timeout` has expired."""
    client = run.clients[client_id]
    queue = client.pool.waiting_attempts
    client.pool_timer.is_pool_timer_armed = 0
    if queue.head != NULL_ROW_INDEX and run.queue_entries[queue.head].second <= run.now_ps:
        attempt_id, _, _ = pop_linked_queue_front(run, queue)
        run.attempts[attempt_id].has_pool_timed_out = 1
        requests.end_attempt(run, attempt_id, RequestOutcome.TIMEOUT)
        release_attempt(run, attempt_id)
    arm_pool_timer(run, client_id)


def time_out_attempt(run: RunState, attempt_id: AttemptId) -> None:
    """Fail a request attempt whose timeout has expired.

    If the cause is known, such as a full conntrack table or an MTU mismatch, it is reported instead
    of a plain timeout.
    """
    attempt = run.attempts[attempt_id]
    outcome = RequestOutcome.TIMEOUT
    if attempt.slot_id != NULL_ROW_INDEX:
        conn_id = run.pool_slots[attempt.slot_id].connection_id
        if conn_id != NULL_ROW_INDEX:
            conn = run.connections[conn_id]
            if conn.server_id == NULL_ROW_INDEX:
                outcome = get_connect_failure_outcome(conn)
            if outcome == RequestOutcome.TIMEOUT and conn.exceeded_mtu:
                outcome = RequestOutcome.MTU
    requests.end_attempt(run, attempt_id, outcome)
