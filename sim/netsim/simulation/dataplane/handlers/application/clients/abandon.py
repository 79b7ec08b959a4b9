"""Abandons a call whose caller no longer wants the result, wherever that call waits.

Each stage ends in `requests.finish_request`, which frees the call's places and counts. An attempt
ends as at its timeout, so its server sees the disconnect and may abandon its own calls.
"""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.application.clients import requests
from netsim.simulation.dataplane.handlers.engine import primitives
from netsim.simulation.dataplane.handlers.engine.registry import Event, event
from netsim.simulation.dataplane.randomness.keys import SimultaneousEventPriority
from netsim.simulation.dataplane.tables import RunState
from netsim.simulation.dataplane.tables.ids import AttemptId, RequestId


def abandon_call(run: RunState, request_id: RequestId) -> None:
    """End a call at a limit, in a backoff or in an attempt, and make no further attempt."""
    request = run.requests[request_id]
    request.is_abandoned = 1
    if request.timer_event_id != NULL_ROW_INDEX:
        primitives.cancel_timer(run, request.timer_event_id)
    if request.attempt_id != NULL_ROW_INDEX:
        requests.end_attempt(run, request.attempt_id, RequestOutcome.TIMEOUT)
    elif request.attempt_count == 0:
        primitives.call_unit(run, Event.abandon_at_limit(request_id))
    else:
        requests.add_retry_time_to_latency(run, request_id)
        requests.finish_request(run, request_id, RequestOutcome.TIMEOUT)


@event()
def abandon_open_calls(run: RunState, attempt_id: AttemptId) -> None:
    """Abandon the calls that a canceled request waits for, the newest first.

    Each call gets an event of its own, because one event may allocate only a few rows.
    """
    attempt = run.attempts[attempt_id]
    call_id = attempt.first_call_id
    # An abandoned call stays open while its thread is busy.
    while call_id != NULL_ROW_INDEX and run.requests[call_id].is_abandoned:
        call_id = run.requests[call_id].next_call_id
    if call_id == NULL_ROW_INDEX:
        return
    if run.requests[call_id].next_call_id != NULL_ROW_INDEX:
        again = Event.abandon_open_calls(attempt_id)
        phase = SimultaneousEventPriority.TIMEOUT
        primitives.schedule_event(run, run.now_ps + 1, phase, attempt.entity_key, again)
    abandon_call(run, call_id)
