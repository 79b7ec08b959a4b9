"""Notes what `failure_reasons` needs: which request waits for which."""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.results.records.run_record import STALLED_REQUEST_AGE_PS, RequestOutcome
from netsim.simulation.dataplane.tables import RequestAttempt, RequestRow, RunState
from netsim.simulation.dataplane.tables.ids import AttemptId, RequestId


def add_open_call(run: RunState, attempt_id: AttemptId, request_id: RequestId) -> None:
    """Add a call to the list of those that an attempt's server waits for."""
    attempt = run.attempts[attempt_id]
    request = run.requests[request_id]
    request.previous_call_id = NULL_ROW_INDEX
    request.next_call_id = attempt.first_call_id
    if attempt.first_call_id != NULL_ROW_INDEX:
        run.requests[attempt.first_call_id].previous_call_id = request_id
    attempt.first_call_id = request_id


def remove_open_call(run: RunState, request: RequestRow) -> None:
    """Remove a finished call from its caller's list, and remember the slowest such call."""
    parent = run.attempts[request.parent_attempt_id]
    if request.previous_call_id == NULL_ROW_INDEX:
        parent.first_call_id = request.next_call_id
    else:
        run.requests[request.previous_call_id].next_call_id = request.next_call_id
    if request.next_call_id != NULL_ROW_INDEX:
        run.requests[request.next_call_id].previous_call_id = request.previous_call_id
    if run.now_ps - request.start_ps > parent.slowest_call_ps:
        parent.slowest_call_ps = run.now_ps - request.start_ps
        parent.slowest_call_client_id = request.client_id


def add_pool_holder(run: RunState, attempt: RequestAttempt) -> None:
    """Add an attempt's request to the ring of those that hold a connection of its pool."""
    pool = run.clients[attempt.client_id].pool
    request_id = attempt.request_id
    request = run.requests[request_id]
    if pool.holder_id == NULL_ROW_INDEX:
        pool.holder_id = request.previous_holder_id = request.next_holder_id = request_id
        return
    first = run.requests[pool.holder_id]
    request.previous_holder_id = first.previous_holder_id
    request.next_holder_id = pool.holder_id
    run.requests[first.previous_holder_id].next_holder_id = request_id
    first.previous_holder_id = request_id


def mark_attempt_finished(run: RunState, attempt: RequestAttempt) -> None:
    """Record that a client has stopped waiting for an attempt, and no longer holds its pool."""
    request = run.requests[attempt.request_id]
    attempt.is_finished, request.attempt_id = 1, NULL_ROW_INDEX
    next_id = request.next_holder_id
    if next_id == NULL_ROW_INDEX:
        return
    run.requests[next_id].previous_holder_id = request.previous_holder_id
    run.requests[request.previous_holder_id].next_holder_id = next_id
    request.next_holder_id = NULL_ROW_INDEX
    pool = run.clients[attempt.client_id].pool
    if pool.holder_id == attempt.request_id:
        pool.holder_id = NULL_ROW_INDEX if next_id == attempt.request_id else next_id


def needs_reason(run: RunState, request: RequestRow, outcome: int) -> bool:
    """Return whether a wanted request has failed, or has taken so long that it blocked its user."""
    return not request.is_abandoned and (
        outcome != RequestOutcome.COMPLETED
        or run.now_ps - request.start_ps >= STALLED_REQUEST_AGE_PS
    )
