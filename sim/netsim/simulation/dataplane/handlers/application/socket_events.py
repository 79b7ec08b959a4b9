"""Takes the reports of the sockets, and passes each to a client, a server or a workload."""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.conntrack.layout import (
    RESULT_NO_NAT_PORT,
    RESULT_SYN_DELAYED,
    RESULT_TABLE_FULL,
)
from netsim.results.records.latency_components import LatencyComponent
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.application import tls
from netsim.simulation.dataplane.handlers.application.attempt import (
    get_sending_client,
    has_server_exited,
)
from netsim.simulation.dataplane.handlers.application.clients.exchange import read_response
from netsim.simulation.dataplane.handlers.application.connections import (
    MessageKind,
    ServerRequestPhase,
    await_next_request,
    close_connection,
    is_sent_by_server,
)
from netsim.simulation.dataplane.handlers.application.latency_breakdown import (
    add_elapsed_time_to_latency,
    add_transfer_to_latency,
    merge_into_attempt_latency,
)
from netsim.simulation.dataplane.handlers.application.servers.workers import (
    push_release_worker_operation,
)
from netsim.simulation.dataplane.handlers.engine import upcalls
from netsim.simulation.dataplane.handlers.engine.opcodes import PacketKind
from netsim.simulation.dataplane.handlers.engine.primitives import (
    call_unit,
    is_in_measured_period,
    push_operation,
)
from netsim.simulation.dataplane.handlers.engine.registry import Event
from netsim.simulation.dataplane.handlers.engine.upcalls import implements
from netsim.simulation.dataplane.handlers.transport import idle_connections
from netsim.simulation.dataplane.tables import AttemptKind, RunState
from netsim.simulation.dataplane.tables.failures import Reason, ServingPhase
from netsim.simulation.dataplane.tables.ids import AttemptId, ConnectionId, SkbId


@implements(upcalls.connected)
def handle_connected(run: RunState, attempt_id: AttemptId, skb_id: SkbId) -> None:
    """Start TLS on an attempt's new connection, or use it at once."""
    attempt = run.attempts[attempt_id]
    client = get_sending_client(run, attempt_id)
    merge_into_attempt_latency(
        run, attempt_id, run.skb_breakdowns[skb_id], LatencyComponent.QUEUE_CPU
    )
    if client.members.confirmations and not call_unit(run, Event.accept_host(attempt_id)):
        return
    attempt.is_connecting = 0
    # A refusal whose RST was lost has delayed the attempt, and explains a later timeout.
    attempt.failure_reason = run.connections[attempt.connection_id].handshake.refusal_reason
    if client.connection_manager_id != NULL_ROW_INDEX:
        push_operation(run, Event.handle_connection_opened(attempt_id))
    if client.uses_tls:
        tls.start_tls_handshake(run, attempt_id)
    else:
        push_operation(run, Event.use_connection(attempt_id))


@implements(upcalls.failed)
def handle_failure(run: RunState, attempt_id: AttemptId, outcome: int) -> None:
    """Fail an attempt, and all others that share its established connection."""
    attempt = run.attempts[attempt_id]
    client = get_sending_client(run, attempt_id)
    if (
        client.connection_manager_id == NULL_ROW_INDEX
        or attempt.is_connecting
        or attempt.kind in (AttemptKind.BULK, AttemptKind.DATAGRAM)
    ):
        push_operation(run, Event.handle_attempt_end(attempt_id, outcome))
    else:
        call_unit(run, Event.fail_connection(attempt.connection_id, outcome))


@implements(upcalls.received)
def handle_message(run: RunState, attempt_id: AttemptId, kind: int, skb_id: SkbId) -> None:
    """Take the next step of an attempt once one of its messages, a `MessageKind`, has arrived."""
    attempt = run.attempts[attempt_id]
    conn = run.connections[attempt.connection_id]
    if kind == MessageKind.RESPONSE and attempt.is_finished:
        return
    # Data can outlast an exit: in flight on a closed connection, or behind the fatal request.
    if (
        not is_sent_by_server(kind)
        and conn.server_id != NULL_ROW_INDEX
        and has_server_exited(run, attempt_id)
    ):
        return
    if kind == MessageKind.REQUEST and not idle_connections.try_take_request(
        run, attempt.connection_id
    ):
        return
    add_transfer_to_latency(run, attempt_id, run.skb_breakdowns[skb_id])
    if kind == MessageKind.REQUEST and conn.server_id == NULL_ROW_INDEX:
        push_operation(run, Event.receive_external_request(attempt_id))
    elif kind == MessageKind.REQUEST:
        conn.app.server_request_phase = ServerRequestPhase.PROCESSING
        if run.units.replica_sets:
            push_operation(run, Event.admit_message(attempt_id))
        else:
            push_operation(run, Event.receive_request(attempt_id))
    elif kind == MessageKind.RESPONSE:
        read_response(run, attempt_id)
    elif kind == MessageKind.CLIENT_HELLO:
        tls.handle_client_hello(run, attempt_id)
    elif kind == MessageKind.SERVER_HELLO:
        tls.handle_server_hello(run, attempt_id)
    elif kind == MessageKind.PING and run.units.replica_sets:
        push_operation(run, Event.admit_message(attempt_id))
    else:
        push_operation(run, Event.handle_arrived_ping(attempt_id, kind))


@implements(upcalls.readable)
def handle_readable(run: RunState, skb_id: SkbId) -> None:
    """Pass a datagram or a segment of a bulk flow to its workload."""
    if run.skbs[skb_id].kind == PacketKind.UDP:
        call_unit(run, Event.read_datagram(skb_id))
    else:
        call_unit(run, Event.receive_bulk_skb(skb_id))


@implements(upcalls.written)
def handle_written(run: RunState, attempt_id: AttemptId) -> None:
    """Release the worker that was blocked while writing a large response."""
    if not has_server_exited(run, attempt_id):
        await_next_request(run, run.attempts[attempt_id].connection_id)
        push_release_worker_operation(run, attempt_id)


@implements(upcalls.reset)
def handle_reset(run: RunState, conn_id: ConnectionId) -> None:
    """Close a connection whose client has received an RST, and fail the attempt that uses it."""
    conn = run.connections[conn_id]
    if conn.is_shared:
        call_unit(run, Event.fail_connection(conn_id, RequestOutcome.RESET))
        return
    close_connection(run, conn_id)
    if conn.app.attempt_id != NULL_ROW_INDEX:
        push_operation(run, Event.handle_attempt_end(conn.app.attempt_id, RequestOutcome.RESET))


@implements(upcalls.reclaimed)
def handle_reclaimed(run: RunState, conn_id: ConnectionId) -> None:
    """Close a connection, and fail a request that has crossed the server's FIN.

    If the last response is still being read, the pool closes the connection afterward.
    """
    attempt_id = run.connections[conn_id].app.attempt_id
    if attempt_id == NULL_ROW_INDEX:
        close_connection(run, conn_id)
    elif run.attempts[attempt_id].serving_phase == ServingPhase.NOT_ARRIVED:
        run.attempts[attempt_id].failure_reason = Reason.CONNECTION_LIMIT
        handle_reset(run, conn_id)


@implements(upcalls.syn_resent)
def handle_syn_resent(run: RunState, attempt_id: AttemptId) -> None:
    """Add the wait for a SYN's timeout to the latency, and count why the first got no reply."""
    client = get_sending_client(run, attempt_id)
    conn = run.connections[run.attempts[attempt_id].connection_id]
    add_elapsed_time_to_latency(run, attempt_id, LatencyComponent.SYN_RETRY)
    if conn.handshake.retry_count > 1 or not is_in_measured_period(run):
        return
    if conn.last_conntrack_verdict == RESULT_SYN_DELAYED:
        client.socket.delayed.port_reused += 1
    elif conn.last_conntrack_verdict == RESULT_TABLE_FULL:
        client.socket.delayed.conntrack_full += 1
    elif conn.last_conntrack_verdict == RESULT_NO_NAT_PORT:
        client.socket.delayed.snat_exhausted += 1
    elif conn.handshake.found_listen_backlog_full:
        client.socket.delayed.backlog_full += 1
    else:
        client.socket.delayed.packet_lost += 1
