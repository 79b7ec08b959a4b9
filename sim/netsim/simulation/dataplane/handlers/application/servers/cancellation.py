"""What a server does when the client of a request has left (`work.on_disconnect`).

A canceled request is not started, its I/O wait ends, and its calls are abandoned, which their
servers see in turn. A handler that is computing learns of it only when its runtime interrupts it,
as in Go.
"""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.application.attempt import (
    get_sending_client,
    get_server_id,
    get_url_route_handler,
    has_server_exited,
)
from netsim.simulation.dataplane.handlers.engine import primitives, upcalls
from netsim.simulation.dataplane.handlers.engine.registry import Event, event
from netsim.simulation.dataplane.handlers.engine.upcalls import implements
from netsim.simulation.dataplane.handlers.transport.listener import release_held_connection
from netsim.simulation.dataplane.randomness.keys import SimultaneousEventPriority
from netsim.simulation.dataplane.tables import AttemptKind, RequestAttempt, RunState
from netsim.simulation.dataplane.tables.applications import OnDisconnect
from netsim.simulation.dataplane.tables.failures import ServingPhase
from netsim.simulation.dataplane.tables.ids import AttemptId


def announce_disconnect(run: RunState, attempt_id: AttemptId) -> None:
    """Let the server of an attempt learn, half a round trip later, that its client has left."""
    attempt = run.attempts[attempt_id]
    if attempt.kind != AttemptKind.REQUEST or attempt.connection_id == NULL_ROW_INDEX:
        return
    conn = run.connections[attempt.connection_id]
    if attempt.is_connecting or conn.server_id == NULL_ROW_INDEX:
        return
    if run.servers[conn.server_id].on_disconnect != OnDisconnect.FINISH:
        primitives.schedule_event(
            run,
            run.now_ps + conn.handshake_rtt_ps // 2 + 1,
            SimultaneousEventPriority.TIMEOUT,
            attempt.entity_key,
            Event.handle_disconnect(attempt_id),
        )


@event()
def handle_disconnect(run: RunState, attempt_id: AttemptId) -> None:
    """Cancel a request whose client has left, if its server does that at this stage."""
    attempt = run.attempts[attempt_id]
    node_id = get_sending_client(run, attempt_id).node_id
    if node_id != NULL_ROW_INDEX and run.nodes[node_id].is_down:  # It has sent no FIN.
        return
    if has_server_exited(run, attempt_id) or attempt.serving_phase == ServingPhase.RESPONDED:
        return
    if get_url_route_handler(run, attempt_id).ignores_disconnect:
        return
    if run.servers[get_server_id(run, attempt_id)].on_disconnect == OnDisconnect.SKIP_QUEUED:
        if attempt.serving_phase <= ServingPhase.QUEUED:
            cancel_request(attempt, RequestOutcome.RESET)
        return
    cancel_request(attempt, RequestOutcome.RESET)
    release_held_connection(run, attempt.connection_id)
    if attempt.is_in_io_wait:
        primitives.push_operation(run, Event.finish_app_non_cpu_wait(attempt_id))
    elif attempt.first_call_id != NULL_ROW_INDEX:
        primitives.push_operation(run, Event.abandon_open_calls(attempt_id))


def cancel_request(attempt: RequestAttempt, outcome: int) -> None:
    """Make a server skip the remaining steps of a request, and answer with a `RequestOutcome`."""
    attempt.is_canceled = 1
    attempt.downstream_calls_outcome = outcome


@implements(upcalls.cancel_if_abandoned)
def is_canceled(run: RunState, attempt_id: AttemptId) -> bool:
    """Return whether the server of a request has canceled it."""
    return run.attempts[attempt_id].is_canceled != 0
