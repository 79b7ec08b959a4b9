"""Handles skbs that arrive or are dropped, and continues a request once a message is complete."""

from netsim.core.jit.compiled import prefetch
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.conntrack.layout import conntrack_state_at
from netsim.network.linux.conntrack.steps import send_request_on_connection
from netsim.network.linux.conntrack.timers import reset_connection
from netsim.results.records.latency_components import LatencyComponent
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.attempt import (
    get_client_thread_id,
    get_sending_client,
    get_server_id,
    has_server_exited,
    is_connection_open,
)
from netsim.simulation.dataplane.handlers.connection_pool import create_non_worker_thread
from netsim.simulation.dataplane.handlers.cpu import start_cpu_work
from netsim.simulation.dataplane.handlers.latency_breakdown import (
    add_cpu_time_to_latency,
    add_cpu_wait_to_latency,
    compute_and_record_message_cpu_ps,
    compute_and_record_stage_costs_ps,
    merge_into_attempt_latency,
)
from netsim.simulation.dataplane.handlers.opcodes import (
    CLIENT_FIN,
    SERVER_FIN,
    DropCause,
    MessageKind,
    PacketKind,
    ServerRequestPhase,
    ServerSocketState,
)
from netsim.simulation.dataplane.handlers.primitives import (
    call_unit,
    free_first_transfer,
    free_row,
    push_operation,
    release_stream,
)
from netsim.simulation.dataplane.handlers.registry import Event, event
from netsim.simulation.dataplane.handlers.skb import create_skb, forward_skb, free_skb
from netsim.simulation.dataplane.handlers.tcp_connection import (
    close_connection,
    get_connection_routes,
    overflows_accept_queue,
    remove_connection_from_server_counts,
    send_fin,
)
from netsim.simulation.dataplane.handlers.tcp_handshake import (
    handle_syn,
    handle_syn_ack,
    schedule_syn_retry,
)
from netsim.simulation.dataplane.handlers.tcp_loss import handle_ack
from netsim.simulation.dataplane.handlers.tcp_receive import receive_segment
from netsim.simulation.dataplane.handlers.tcp_send import finish_skb_write
from netsim.simulation.dataplane.handlers.tcp_stream import (
    append_transfer,
    has_complete_message,
    make_stream_key,
    open_stream,
    schedule_stream_timer,
)
from netsim.simulation.dataplane.handlers.tcp_timers import record_lost_skb
from netsim.simulation.dataplane.handlers.tsq import uncharge_dropped_skb_from_tsq
from netsim.simulation.dataplane.keys import RandomKeyPurpose, derive_key
from netsim.simulation.dataplane.tables import (
    CONNECT_ONLY,
    NEVER,
    SKB_TRACKS_LATENCY_AND_TSQ,
    TCP,
    AttemptKind,
    RunState,
    Skb,
    TcpStream,
    TcpTransfer,
)
from netsim.simulation.dataplane.tables.ids import (
    AttemptId,
    ConnectionId,
    NodeId,
    Ps,
    SkbId,
    StreamId,
    ThreadId,
    TransferId,
)


def create_and_start_message_transfer(
    run: RunState, attempt_id: AttemptId, size_bytes: int, tag: int, kind: int
) -> TransferId:
    """Start to send a message over a request's TCP connection, and return the transfer's ID.

    `kind` is a `MessageKind`, such as a request or a response. `tag` is a `RandomKeyPurpose`,
    which gives each message of a request its own random draws.
    """
    key = derive_key(run.attempts[attempt_id].entity_key, tag, 0)
    is_server = kind in (MessageKind.SERVER_HELLO, MessageKind.RESPONSE, MessageKind.PONG)
    stream_id = open_stream(run, run.attempts[attempt_id].connection_id, key, is_server=is_server)
    push_operation(run, Event.send_written_data(stream_id))
    return append_transfer(run, run.tcp_streams[stream_id], attempt_id, size_bytes, kind)


@event()
def send_client_hello(run: RunState, attempt_id: AttemptId, thread_id: ThreadId) -> None:
    """Send the ClientHello that starts a TLS handshake.

    `thread_id` is the client thread that prepared the message. It is `NULL_ROW_INDEX` for an
    external client.
    """
    if thread_id != NULL_ROW_INDEX:
        add_cpu_wait_to_latency(run, attempt_id)
    if thread_id == NULL_ROW_INDEX or is_connection_open(run, attempt_id):
        create_and_start_message_transfer(
            run,
            attempt_id,
            TCP.tls_hello_bytes,
            RandomKeyPurpose.CLIENT_HELLO,
            MessageKind.CLIENT_HELLO,
        )


@event()
def send_server_hello(run: RunState, attempt_id: AttemptId, thread_id: ThreadId) -> None:
    """Answer a TLS ClientHello, once a thread of the server has done its part of the handshake."""
    add_cpu_wait_to_latency(run, attempt_id)
    free_row(run, run.threads, thread_id)
    create_and_start_message_transfer(
        run,
        attempt_id,
        TCP.tls_answer_bytes,
        RandomKeyPurpose.SERVER_HELLO,
        MessageKind.SERVER_HELLO,
    )


@event()
def finish_tls_handshake(run: RunState, attempt_id: AttemptId) -> None:
    """Send the request, once the client has done its part of the TLS handshake."""
    add_cpu_wait_to_latency(run, attempt_id)
    if is_connection_open(run, attempt_id):
        push_operation(run, Event.use_connection(attempt_id))


@event()
def finish_request_write(run: RunState, attempt_id: AttemptId) -> None:
    """Hand a request to TCP, once the client's thread has written it."""
    add_cpu_wait_to_latency(run, attempt_id)
    if is_connection_open(run, attempt_id):
        size_bytes = run.attempts[attempt_id].request_bytes
        create_and_start_message_transfer(
            run, attempt_id, size_bytes, RandomKeyPurpose.REQUEST, MessageKind.REQUEST
        )


@event()
def finish_response_write(run: RunState, attempt_id: AttemptId, size_bytes: int) -> None:
    """Send a response that a worker has written to the socket, and release the worker."""
    add_cpu_wait_to_latency(run, attempt_id)
    run.connections[
        run.attempts[attempt_id].connection_id
    ].server_request_phase = ServerRequestPhase.RESPONSE_WRITTEN
    create_and_start_message_transfer(
        run, attempt_id, size_bytes, RandomKeyPurpose.RESPONSE, MessageKind.RESPONSE
    )
    push_release_worker_operation(run, attempt_id)


def push_release_worker_operation(run: RunState, attempt_id: AttemptId) -> None:
    """Free the server's worker thread that handles a request, once the current handler returns."""
    run.workers[run.attempts[attempt_id].worker_id].attempt_id = NULL_ROW_INDEX
    push_operation(
        run,
        Event.release_worker(get_server_id(run, attempt_id), run.attempts[attempt_id].worker_id),
    )


def release_worker_blocked_on_write(
    run: RunState, stream_id: StreamId, transfer: TcpTransfer
) -> None:
    """Release the worker that was blocked while writing a large response."""
    transfer.blocks_server_worker = 0
    if not has_server_exited(run, transfer.attempt_id):
        push_release_worker_operation(run, transfer.attempt_id)
    release_stream(run, stream_id)


@event()
def handle_skb_written(run: RunState, stream_id: StreamId, size_bytes: int) -> None:
    """Send an skb that a thread has written, or free its worker if the connection has closed."""
    finish_skb_write(run, stream_id, size_bytes)
    if run.connections[run.tcp_streams[stream_id].connection_id].is_closed:
        abort_writes(run, stream_id)


@event()
def abort_writes(run: RunState, stream_id: StreamId) -> None:
    """Free the workers that wait to write more to a closed connection, one in each event."""
    stream = run.tcp_streams[stream_id]
    transfer_id = stream.transfers.head
    while transfer_id != NULL_ROW_INDEX and not run.transfers[transfer_id].blocks_server_worker:
        transfer_id = run.transfers[transfer_id].next_id
    if transfer_id != NULL_ROW_INDEX and stream.writing_transfer_id == NULL_ROW_INDEX:
        release_worker_blocked_on_write(run, stream_id, run.transfers[transfer_id])
        again = Event.abort_writes(stream_id)
        schedule_stream_timer(run, stream, run.now_ps + 1, RandomKeyPurpose.ABORT, again)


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
        transfer_id = create_and_start_message_transfer(
            run, attempt_id, attempt.request_bytes, RandomKeyPurpose.REQUEST, MessageKind.REQUEST
        )
        run.transfers[transfer_id].writer_thread_id = thread_id
        return
    conn_id = run.attempts[attempt_id].connection_id
    prefetch(run.connections[conn_id].client_socket, 3)  # Needed after the write.
    route_id = get_connection_routes(run, conn_id).request_route_id
    cost_ps = compute_and_record_message_cpu_ps(
        run,
        attempt_id,
        route_id,
        attempt.request_bytes,
        is_sender=True,
    )
    start_cpu_work(run, thread_id, cost_ps, Event.finish_request_write(attempt_id))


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


@event()
def deliver_messages(run: RunState, skb_id: SkbId) -> None:
    """Pass on the messages that an skb has completed, one in each event, and free the skb."""
    stream_id = run.skbs[skb_id].owner_id
    stream = run.tcp_streams[stream_id]
    if has_complete_message(run, stream):
        transfer = run.transfers[stream.transfers.head]
        if transfer.blocks_server_worker:  # First, so that it runs after the message's operations.
            release_worker_blocked_on_write(run, stream_id, transfer)
        handle_complete_message(run, stream, skb_id)
        free_first_transfer(run, stream)
    if has_complete_message(run, stream):
        again = Event.deliver_messages(skb_id)
        schedule_stream_timer(run, stream, run.now_ps + 1, RandomKeyPurpose.MESSAGE, again)
    else:
        free_skb(run, skb_id)


def handle_complete_message(run: RunState, stream: TcpStream, skb_id: SkbId) -> None:
    """Take the next step of a request once all bytes of one of its messages have arrived.

    For example, a complete request goes to a worker, and a complete response is read by the client.
    `skb_id` is the packet buffer that completed the message.
    """
    transfer = run.transfers[stream.transfers.head]
    attempt_id, kind, conn_id = transfer.attempt_id, transfer.kind, stream.connection_id
    attempt, conn = run.attempts[attempt_id], run.connections[conn_id]
    if kind == MessageKind.RESPONSE and attempt.is_finished:
        return
    # Data can outlast an exit: in flight on a closed connection, or behind the fatal request.
    if (
        not stream.is_server_to_client
        and conn.server_id != NULL_ROW_INDEX
        and has_server_exited(run, attempt_id)
    ):
        return
    client = get_sending_client(run, attempt_id)
    merge_into_attempt_latency(
        run, attempt_id, run.skb_breakdowns[skb_id], LatencyComponent.QUEUE_TCP_WINDOW
    )
    if kind == MessageKind.REQUEST:
        if conn.server_id != NULL_ROW_INDEX:
            conn.server_request_phase = ServerRequestPhase.PROCESSING
            push_operation(run, Event.receive_request(attempt_id))
        else:
            push_operation(run, Event.receive_external_request(attempt_id))
    elif kind == MessageKind.RESPONSE:
        conn.last_used_ps = run.now_ps
        if not conn.is_closed:
            send_request_on_connection(
                conntrack_state_at(run.conntrack_tables_address), conn.flow_id, run.now_ps
            )
        thread_id = get_client_thread_id(run, attempt_id)
        if thread_id == NULL_ROW_INDEX:
            push_operation(run, Event.handle_attempt_end(attempt_id, attempt.response_outcome, 1))
            return
        size_bytes = (
            attempt.response_bytes if attempt.response_outcome == RequestOutcome.COMPLETED else 0
        )
        cost_ps = compute_and_record_message_cpu_ps(
            run,
            attempt_id,
            get_connection_routes(run, conn_id).response_route_id,
            size_bytes,
            is_sender=False,
        )
        if client.uses_tls:
            cost_ps += compute_and_record_tls_cpu_ps(
                run, attempt_id, client.node_id, attempt.request_bytes + size_bytes
            )
        start_cpu_work(run, thread_id, cost_ps, Event.finish_response_read(attempt_id))
    elif kind >= MessageKind.PING:
        push_operation(run, Event.handle_arrived_ping(attempt_id, kind))
    elif kind == MessageKind.CLIENT_HELLO:
        server_id = conn.server_id
        if server_id == NULL_ROW_INDEX:
            create_and_start_message_transfer(
                run,
                attempt_id,
                TCP.tls_answer_bytes,
                RandomKeyPurpose.SERVER_HELLO,
                MessageKind.SERVER_HELLO,
            )
            return
        node_id = run.servers[server_id].node_id
        cost_ps = add_cpu_time_to_latency(
            run, attempt_id, LatencyComponent.TLS_HANDSHAKE, run.nodes[node_id].tls_handshake_cpu_ps
        )
        thread_id = create_non_worker_thread(run, server_id)
        start_cpu_work(run, thread_id, cost_ps, Event.send_server_hello(attempt_id, thread_id))
    else:
        thread_id = get_client_thread_id(run, attempt_id)
        if thread_id == NULL_ROW_INDEX:
            push_operation(run, Event.use_connection(attempt_id))
            return
        cost_ps = add_cpu_time_to_latency(
            run,
            attempt_id,
            LatencyComponent.TLS_HANDSHAKE,
            run.nodes[client.node_id].tls_handshake_cpu_ps,
        )
        route = run.routes[get_connection_routes(run, conn_id).response_route_id]
        cost_ps += compute_and_record_stage_costs_ps(
            run,
            attempt_id,
            route,
            route.first_receive_stage_id,
            route.receive_stage_count,
            TCP.tls_answer_bytes,
        )
        start_cpu_work(run, thread_id, cost_ps, Event.finish_tls_handshake(attempt_id))


def update_conntrack_on_server_reset(run: RunState, conn_id: ConnectionId) -> None:
    """Update conntrack and IPVS for an RST from the server."""
    flow_id = run.connections[conn_id].flow_id
    if flow_id >= 0 and not run.connections[conn_id].is_closed:
        reset_connection(conntrack_state_at(run.conntrack_tables_address), flow_id, run.now_ps)


def send_reset(run: RunState, conn_id: ConnectionId, key: int) -> None:
    """Send an RST from the server's kernel to the client.

    `key` identifies the packet, for random loss and for ordering simultaneous events.
    """
    route_id = get_connection_routes(run, conn_id).request_ack_route_id
    flow_hash = run.connections[conn_id].flow_hash
    skb_id = create_skb(run, route_id, key, flow_hash, PacketKind.RESET, conn_id)
    forward_skb(run, skb_id, run.now_ps)


def handle_reset(run: RunState, conn_id: ConnectionId) -> None:
    """Close a connection whose client has received an RST, and fail the attempt that uses it."""
    conn = run.connections[conn_id]
    if conn.is_closed:
        return
    if conn.is_shared:
        call_unit(run, Event.fail_connection(conn_id, RequestOutcome.RESET))
        return
    close_connection(run, conn_id)
    if conn.attempt_id != NULL_ROW_INDEX:
        push_operation(run, Event.handle_attempt_end(conn.attempt_id, RequestOutcome.RESET))


def try_deliver_segment(run: RunState, skb: Skb) -> bool:
    """Return whether a socket takes a TCP segment that has reached its host.

    A server that has exited replies with an RST. The segment is lost if the server is unreachable,
    or if it would complete a handshake while the accept queue is full.
    """
    stream = run.tcp_streams[skb.owner_id]
    conn = run.connections[stream.connection_id]
    if stream.is_server_to_client:
        return True
    if conn.server_socket_state == ServerSocketState.RESET:
        update_conntrack_on_server_reset(run, stream.connection_id)
        send_reset(run, stream.connection_id, make_stream_key(stream, RandomKeyPurpose.RESET))
    elif conn.server_socket_state != ServerSocketState.SILENT and (
        conn.server_socket.last_received_ps > -NEVER
        or conn.is_shared
        or conn.server_id == NULL_ROW_INDEX
        or not overflows_accept_queue(run, conn, conn.server_id)
    ):
        return True
    record_lost_skb(run, skb)  # The RST can be lost too.
    return False


def handle_dropped_skb(run: RunState, skb_id: SkbId, cause: int) -> None:
    """React to a dropped packet, for example by scheduling a retransmission, and free it."""
    skb = run.skbs[skb_id]
    kind = skb.kind
    owner_id = skb.owner_id
    transmission_id = skb.transmission_id
    if kind == PacketKind.SYN and cause == DropCause.NO_BACKEND:
        push_operation(run, Event.handle_attempt_end(owner_id, RequestOutcome.NO_BACKEND))
    elif kind in (PacketKind.SYN, PacketKind.SYN_RESET):
        schedule_syn_retry(run, owner_id, retry_count=transmission_id)
    elif kind == PacketKind.SYN_ACK:
        conn = run.connections[run.attempts[owner_id].connection_id]
        if not conn.is_closed:
            remove_connection_from_server_counts(run, conn)
            conn.server_id = NULL_ROW_INDEX
        schedule_syn_retry(run, owner_id, retry_count=transmission_id)
    elif kind in (PacketKind.DATA, PacketKind.ACK):
        if skb.accounting == SKB_TRACKS_LATENCY_AND_TSQ:
            uncharge_dropped_skb_from_tsq(run, skb_id)
        record_lost_skb(run, skb)
    elif kind == PacketKind.UDP:
        call_unit(run, Event.fail_dropped_datagram(skb_id, cause))
    free_skb(run, skb_id)


def handle_arrived_skb(run: RunState, skb_id: SkbId) -> None:
    """Handle a packet that has reached its destination, such as a SYN, data or an ACK.

    Its packet buffer (skb) is freed afterward.
    """
    skb = run.skbs[skb_id]
    kind = skb.kind
    owner_id = skb.owner_id
    transmission_id = skb.transmission_id
    if kind == PacketKind.DATA:
        if try_deliver_segment(run, skb):
            receive_segment(run, owner_id, transmission_id, skb.payload_bytes, skb.sent_at_ps)
            if skb.acked_stream_id != NULL_ROW_INDEX:
                handle_ack(run, skb.acked_stream_id, skb.sent_at_ps)
            deliver_messages(run, skb_id)
            return
    elif kind == PacketKind.ACK:
        handle_ack(run, owner_id, skb.sent_at_ps)
    elif kind == PacketKind.SYN:
        handle_syn(run, owner_id, transmission_id, skb_id)
    elif kind == PacketKind.SYN_ACK:
        handle_syn_ack(run, owner_id, skb_id)
    elif kind == PacketKind.RESET:
        handle_reset(run, owner_id)
    elif kind == PacketKind.FIN:
        if transmission_id == CLIENT_FIN:
            send_fin(run, owner_id, SERVER_FIN)
    elif kind == PacketKind.UDP:
        call_unit(run, Event.receive_datagram(skb_id))
    elif is_connection_open(run, owner_id):
        push_operation(run, Event.handle_attempt_end(owner_id, RequestOutcome.REFUSED))
    free_skb(run, skb_id)
