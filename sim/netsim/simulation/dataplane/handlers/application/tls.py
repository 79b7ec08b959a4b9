"""TLS: a handshake of one round trip, and the CPU time to encrypt messages."""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.results.records.latency_components import LatencyComponent
from netsim.simulation.dataplane.handlers.application.attempt import (
    get_client_thread_id,
    get_sending_client,
    get_server_id,
    is_connection_open,
)
from netsim.simulation.dataplane.handlers.application.connections import MessageKind, write_message
from netsim.simulation.dataplane.handlers.application.latency_breakdown import (
    add_cpu_time_to_latency,
    add_cpu_wait_to_latency,
    compute_and_record_message_cpu_ps,
    compute_and_record_stage_costs_ps,
)
from netsim.simulation.dataplane.handlers.cpu.threads import (
    create_non_worker_thread,
    start_cpu_work,
)
from netsim.simulation.dataplane.handlers.devices.routing import get_connection_routes
from netsim.simulation.dataplane.handlers.engine.primitives import push_operation
from netsim.simulation.dataplane.handlers.engine.registry import Event, Work, event
from netsim.simulation.dataplane.randomness.keys import RandomKeyPurpose
from netsim.simulation.dataplane.tables import TCP, RunState
from netsim.simulation.dataplane.tables.allocation import free_row
from netsim.simulation.dataplane.tables.ids import AttemptId, NodeId, Ps, ThreadId


def start_tls_handshake(run: RunState, attempt_id: AttemptId) -> None:
    """Let the client's thread prepare its ClientHello. An external client needs no time."""
    thread_id = get_client_thread_id(run, attempt_id)
    cost_ps = Ps(0)
    if thread_id != NULL_ROW_INDEX:
        routes = get_connection_routes(run, run.attempts[attempt_id].connection_id)
        cost_ps = compute_and_record_message_cpu_ps(
            run, attempt_id, routes.request_route_id, TCP.tls_hello_bytes, is_sender=True
        )
    start_cpu_work(run, thread_id, cost_ps, Event.send_client_hello(attempt_id, thread_id))


@event()
def send_client_hello(run: RunState, attempt_id: AttemptId, thread_id: ThreadId) -> None:
    """Send the ClientHello that starts a TLS handshake.

    `thread_id` is the client thread that prepared the message. It is `NULL_ROW_INDEX` for an
    external client.
    """
    if thread_id != NULL_ROW_INDEX:
        add_cpu_wait_to_latency(run, attempt_id)
    if thread_id == NULL_ROW_INDEX or is_connection_open(run, attempt_id):
        write_message(
            run,
            attempt_id,
            TCP.tls_hello_bytes,
            RandomKeyPurpose.CLIENT_HELLO,
            MessageKind.CLIENT_HELLO,
        )


def handle_client_hello(run: RunState, attempt_id: AttemptId) -> None:
    """Start the server's part of a handshake on a new thread. An external host answers at once."""
    server_id = get_server_id(run, attempt_id)
    if server_id == NULL_ROW_INDEX:
        write_message(
            run,
            attempt_id,
            TCP.tls_answer_bytes,
            RandomKeyPurpose.SERVER_HELLO,
            MessageKind.SERVER_HELLO,
        )
        return
    cost_ps = run.nodes[run.servers[server_id].node_id].tls_handshake_cpu_ps
    add_cpu_time_to_latency(run, attempt_id, LatencyComponent.TLS_HANDSHAKE, cost_ps)
    thread_id = create_non_worker_thread(run, server_id)
    start_cpu_work(run, thread_id, cost_ps, Event.send_server_hello(attempt_id, thread_id))


@event(work=Work.ENDS_THREAD)
def send_server_hello(run: RunState, attempt_id: AttemptId, thread_id: ThreadId) -> None:
    """Answer a TLS ClientHello, once a thread of the server has done its part of the handshake."""
    add_cpu_wait_to_latency(run, attempt_id)
    free_row(run, run.threads, thread_id)
    write_message(
        run,
        attempt_id,
        TCP.tls_answer_bytes,
        RandomKeyPurpose.SERVER_HELLO,
        MessageKind.SERVER_HELLO,
    )


def handle_server_hello(run: RunState, attempt_id: AttemptId) -> None:
    """Let the client's thread read the server's answer and do its part of the handshake."""
    thread_id = get_client_thread_id(run, attempt_id)
    if thread_id == NULL_ROW_INDEX:
        push_operation(run, Event.use_connection(attempt_id))
        return
    cost_ps = run.nodes[get_sending_client(run, attempt_id).node_id].tls_handshake_cpu_ps
    add_cpu_time_to_latency(run, attempt_id, LatencyComponent.TLS_HANDSHAKE, cost_ps)
    routes = get_connection_routes(run, run.attempts[attempt_id].connection_id)
    route = run.routes[routes.response_route_id]
    cost_ps += compute_and_record_stage_costs_ps(
        run,
        attempt_id,
        route,
        route.first_receive_stage_id,
        route.receive_stage_count,
        TCP.tls_answer_bytes,
    )
    start_cpu_work(run, thread_id, cost_ps, Event.finish_tls_handshake(attempt_id))


@event()
def finish_tls_handshake(run: RunState, attempt_id: AttemptId) -> None:
    """Send the request, once the client has done its part of the TLS handshake."""
    add_cpu_wait_to_latency(run, attempt_id)
    if is_connection_open(run, attempt_id):
        push_operation(run, Event.use_connection(attempt_id))


def compute_and_record_tls_cpu_ps(
    run: RunState, attempt_id: AttemptId, node_id: NodeId, size_bytes: int
) -> Ps:
    """Return the CPU time for TLS encryption, and add it to the attempt's latency breakdown."""
    node = run.nodes[node_id]
    return add_cpu_time_to_latency(
        run,
        attempt_id,
        LatencyComponent.TLS_RECORD,
        node.tls_cpu_per_message_ps + node.tls_per_byte_fs * size_bytes // 1000,
    )
