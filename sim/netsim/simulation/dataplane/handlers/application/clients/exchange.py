"""Writes a request to a connection that is ready, and reads its response."""

from netsim.core.jit.compiled import prefetch
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.application.attempt import (
    get_client_thread_id,
    get_sending_client,
    is_connection_open,
)
from netsim.simulation.dataplane.handlers.application.clients.requests import end_attempt
from netsim.simulation.dataplane.handlers.application.connections import MessageKind, write_message
from netsim.simulation.dataplane.handlers.application.latency_breakdown import (
    add_cpu_wait_to_latency,
    compute_and_record_message_cpu_ps,
)
from netsim.simulation.dataplane.handlers.application.tls import compute_and_record_tls_cpu_ps
from netsim.simulation.dataplane.handlers.cpu.threads import start_cpu_work
from netsim.simulation.dataplane.handlers.devices.conntrack import refresh_flow
from netsim.simulation.dataplane.handlers.devices.routing import get_connection_routes
from netsim.simulation.dataplane.handlers.engine.primitives import call_unit, push_operation
from netsim.simulation.dataplane.handlers.engine.registry import Event, event
from netsim.simulation.dataplane.randomness.keys import RandomKeyPurpose
from netsim.simulation.dataplane.tables import CONNECT_ONLY, TCP, AttemptKind, RunState
from netsim.simulation.dataplane.tables.ids import AttemptId


@event()
def use_connection(run: RunState, attempt_id: AttemptId) -> None:
    """Go on with an attempt whose connection is ready, according to its kind."""
    if run.attempts[attempt_id].url_route_index == CONNECT_ONLY:
        push_operation(run, Event.handle_attempt_end(attempt_id, RequestOutcome.COMPLETED, 1))
    elif run.attempts[attempt_id].kind < AttemptKind.BULK:
        send_request(run, attempt_id)
    elif run.attempts[attempt_id].kind == AttemptKind.BULK:
        call_unit(run, Event.send_bulk_data(attempt_id))
    else:
        call_unit(run, Event.finish_subchannel_connect(attempt_id))


def send_request(run: RunState, attempt_id: AttemptId) -> None:
    """Start to write a request to the client's socket.

    A request that is larger than the send buffer is written piece by piece, as the TCP window
    allows.
    """
    attempt = run.attempts[attempt_id]
    thread_id = get_client_thread_id(run, attempt_id)
    if thread_id == NULL_ROW_INDEX or attempt.request_bytes > TCP.send_buffer_bytes:
        transfer_id = write_message(
            run, attempt_id, attempt.request_bytes, RandomKeyPurpose.REQUEST, MessageKind.REQUEST
        )
        run.transfers[transfer_id].writer_thread_id = thread_id
        return
    conn_id = run.attempts[attempt_id].connection_id
    prefetch(run.connections[conn_id].client_socket, 2)  # Needed after the write.
    route_id = get_connection_routes(run, conn_id).request_route_id
    cost_ps = compute_and_record_message_cpu_ps(
        run,
        attempt_id,
        route_id,
        attempt.request_bytes,
        is_sender=True,
    )
    start_cpu_work(run, thread_id, cost_ps, Event.finish_request_write(attempt_id))


@event()
def finish_request_write(run: RunState, attempt_id: AttemptId) -> None:
    """Hand a request to TCP, once the client's thread has written it."""
    add_cpu_wait_to_latency(run, attempt_id)
    if is_connection_open(run, attempt_id):
        size_bytes = run.attempts[attempt_id].request_bytes
        write_message(run, attempt_id, size_bytes, RandomKeyPurpose.REQUEST, MessageKind.REQUEST)


def read_response(run: RunState, attempt_id: AttemptId) -> None:
    """Let the client's thread read a response that has arrived."""
    attempt = run.attempts[attempt_id]
    client = get_sending_client(run, attempt_id)
    conn = run.connections[attempt.connection_id]
    conn.last_used_ps = run.now_ps
    if not conn.is_closed:
        refresh_flow(run, conn)
    thread_id = get_client_thread_id(run, attempt_id)
    if thread_id == NULL_ROW_INDEX:
        push_operation(run, Event.handle_attempt_end(attempt_id, attempt.response_outcome, 1))
        return
    size_bytes = (
        attempt.response_bytes if attempt.response_outcome == RequestOutcome.COMPLETED else 0
    )
    route_id = get_connection_routes(run, attempt.connection_id).response_route_id
    cost_ps = compute_and_record_message_cpu_ps(
        run, attempt_id, route_id, size_bytes, is_sender=False
    )
    if client.uses_tls:
        cost_ps += compute_and_record_tls_cpu_ps(
            run, attempt_id, client.node_id, attempt.request_bytes + size_bytes
        )
    start_cpu_work(run, thread_id, cost_ps, Event.finish_response_read(attempt_id))


@event()
def finish_response_read(run: RunState, attempt_id: AttemptId) -> None:
    """End an attempt, once the client's thread has read the response."""
    add_cpu_wait_to_latency(run, attempt_id)
    if is_connection_open(run, attempt_id):
        end_attempt(run, attempt_id, run.attempts[attempt_id].response_outcome, has_response=True)
