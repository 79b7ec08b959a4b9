"""The deadlines of attempts. Those with the same timeout share a sorted list and one timer."""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.simulation.dataplane.handlers.application.attempt import (
    get_connection_manager,
    get_sending_client,
)
from netsim.simulation.dataplane.handlers.engine import primitives
from netsim.simulation.dataplane.handlers.engine.registry import Event
from netsim.simulation.dataplane.randomness.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
)
from netsim.simulation.dataplane.tables import NEVER, ClientRow, RunState
from netsim.simulation.dataplane.tables.ids import AttemptId, TimeoutQueueId


def start_timeout(run: RunState, client: ClientRow, attempt_id: AttemptId) -> None:
    """Set the deadline of an attempt whose client has a timeout."""
    attempt = run.attempts[attempt_id]
    attempt.has_deadline = 1
    attempt.deadline_ps = run.now_ps + client.retry.timeout_ps
    attempt.timeout_tiebreak_key = derive_key(attempt.entity_key, RandomKeyPurpose.TIMEOUT, 0)
    add_attempt_to_timeout_queue(run, client.retry.timeout_queue_id, attempt_id)


def add_attempt_to_timeout_queue(
    run: RunState, queue_id: TimeoutQueueId, attempt_id: AttemptId
) -> None:
    """Add a request attempt to a queue of pending timeouts, which is sorted by deadline."""
    timeouts = run.timeout_queues[queue_id]
    attempt = run.attempts[attempt_id]
    deadline_ps = attempt.deadline_ps
    key = attempt.timeout_tiebreak_key
    previous_id = timeouts.last_attempt_id
    next_id = NULL_ROW_INDEX
    while previous_id != NULL_ROW_INDEX:
        other = run.attempts[previous_id]
        if other.deadline_ps < deadline_ps or other.timeout_tiebreak_key <= key:
            break
        previous_id, next_id = other.previous_attempt_in_timeout_queue_id, previous_id
    attempt.previous_attempt_in_timeout_queue_id = previous_id
    attempt.next_attempt_in_timeout_queue_id = next_id
    if next_id != NULL_ROW_INDEX:
        run.attempts[next_id].previous_attempt_in_timeout_queue_id = attempt_id
    else:
        timeouts.last_attempt_id = attempt_id
    if previous_id != NULL_ROW_INDEX:
        run.attempts[previous_id].next_attempt_in_timeout_queue_id = attempt_id
        return
    timeouts.first_attempt_id = attempt_id
    arm_timeout_timer(run, queue_id)


def arm_timeout_timer(run: RunState, queue_id: TimeoutQueueId) -> None:
    """Make sure that a timer fires by the earliest deadline in a queue of request timeouts."""
    timeouts = run.timeout_queues[queue_id]
    attempt_id = timeouts.first_attempt_id
    if attempt_id == NULL_ROW_INDEX:
        return
    deadline_ps = run.attempts[attempt_id].deadline_ps
    key = run.attempts[attempt_id].timeout_tiebreak_key
    if deadline_ps < timeouts.timer_at_ps or (
        deadline_ps == timeouts.timer_at_ps and key < timeouts.timer_tiebreak_key
    ):
        timeouts.timer_at_ps = deadline_ps
        timeouts.timer_tiebreak_key = key
        primitives.schedule_event(
            run,
            deadline_ps,
            SimultaneousEventPriority.TIMEOUT,
            key,
            Event.handle_timeout_timer(queue_id, deadline_ps, key),
        )


def cancel_timeout(run: RunState, queue_id: TimeoutQueueId, attempt_id: AttemptId) -> None:
    """Cancel the timeout of a request attempt, by removing it from the queue of deadlines."""
    timeouts = run.timeout_queues[queue_id]
    attempt = run.attempts[attempt_id]
    previous_id = attempt.previous_attempt_in_timeout_queue_id
    next_id = attempt.next_attempt_in_timeout_queue_id
    if previous_id != NULL_ROW_INDEX:
        run.attempts[previous_id].next_attempt_in_timeout_queue_id = next_id
    else:
        timeouts.first_attempt_id = next_id
    if next_id != NULL_ROW_INDEX:
        run.attempts[next_id].previous_attempt_in_timeout_queue_id = previous_id
    else:
        timeouts.last_attempt_id = previous_id


def suspend_timeout(run: RunState, attempt_id: AttemptId) -> None:
    """Cancel a request's timeout while the request waits for a connection.

    This applies only to clients with `timeout_from: send`, whose timeout excludes that wait.
    """
    attempt = run.attempts[attempt_id]
    if (
        attempt.has_deadline
        and get_connection_manager(run, attempt.client_id).timeout_starts_after_send
    ):
        attempt.has_deadline, attempt.deadline_ps = 0, NEVER
        cancel_timeout(run, get_sending_client(run, attempt_id).retry.timeout_queue_id, attempt_id)


def restart_suspended_timeout(run: RunState, attempt_id: AttemptId) -> None:
    """Start a request's timeout anew if it was canceled while it waited for a connection."""
    if run.attempts[attempt_id].deadline_ps == NEVER:
        start_timeout(run, get_sending_client(run, attempt_id), attempt_id)
