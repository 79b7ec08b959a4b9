"""The byte stream of each direction of a TCP connection, in which messages are ranges of bytes.

A stream has a row only while it is in use. Its congestion state outlasts it only if the sender has
left its first slow start, so an idle connection is small.
"""

from netsim.core.jit.records import NULL_ROW_INDEX, init_row
from netsim.network.linux.congestion import rtt, steps
from netsim.network.linux.flow_hash import PORT_HASH_MASK
from netsim.simulation.dataplane.handlers.engine import upcalls
from netsim.simulation.dataplane.handlers.engine.opcodes import ServerSocketState
from netsim.simulation.dataplane.handlers.engine.primitives import schedule_event
from netsim.simulation.dataplane.handlers.engine.registry import Event, event
from netsim.simulation.dataplane.randomness.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
)
from netsim.simulation.dataplane.tables import (
    NEVER,
    TCP,
    CongestionState,
    ConnectionRow,
    Operation,
    RunState,
    TcpSocket,
    TcpStream,
    has_exited,
)
from netsim.simulation.dataplane.tables.allocation import allocate_row
from netsim.simulation.dataplane.tables.ids import (
    ConnectionId,
    NodeId,
    OwnerId,
    Ps,
    StreamId,
    TransferId,
)

#: The segment ID of a probe that repeats data which the receiver already has.
DUPLICATE_SEGMENT = -1


def compute_rto_ps(window: CongestionState, backoff: int) -> Ps:
    """Return the retransmission timeout, which each of `backoff` timeouts in a row has doubled."""
    return Ps(min(TCP.rto_max_ps, rtt.get_timeout_ps(window) << min(backoff, 12)))


def compute_min_rto_ps(srtt_ps: Ps) -> Ps:
    """Return the retransmission timeout of a socket whose round-trip time hardly varies."""
    return Ps(min(TCP.rto_max_ps, srtt_ps + TCP.rto_min_ps))


def get_sending_socket(run: RunState, stream: TcpStream) -> TcpSocket:
    """Return the end of a connection that sends a stream's data."""
    conn = run.connections[stream.connection_id]
    return conn.server_socket if stream.is_server_to_client else conn.client_socket


def get_receiving_socket(run: RunState, stream: TcpStream) -> TcpSocket:
    """Return the end of a connection that acknowledges a stream's data."""
    conn = run.connections[stream.connection_id]
    return conn.client_socket if stream.is_server_to_client else conn.server_socket


def get_sender_and_receiver_nodes(run: RunState, stream: TcpStream) -> tuple[NodeId, NodeId]:
    """Return the nodes at both ends of a stream. An external host is `NULL_ROW_INDEX`."""
    conn = run.connections[stream.connection_id]
    client_node_id = run.reaches[conn.reach_id].node_id
    server_node_id = NULL_ROW_INDEX if conn.server_id < 0 else run.servers[conn.server_id].node_id
    if stream.is_server_to_client:
        return server_node_id, client_node_id
    return client_node_id, server_node_id


def can_send(run: RunState, stream: TcpStream) -> bool:
    """Return whether a stream's sender still has its socket, be it as an orphan."""
    conn = run.connections[stream.connection_id]
    if stream.is_server_to_client:
        return not conn.is_closed and conn.server_socket_state < ServerSocketState.RESET
    return not conn.is_closed or is_sending_orphan(run, stream)


def is_sending_orphan(run: RunState, stream: TcpStream) -> bool:
    """Return whether the kernel still sends the data of a stream whose client has closed it.

    It gives up after `tcp_orphan_retries` timeouts, and when the client's namespace is gone.
    """
    if not stream.is_orphan or stream.consecutive_rto_count >= TCP.orphan_retries:
        return False
    task_id = run.reaches[run.connections[stream.connection_id].reach_id].server_id
    return task_id == NULL_ROW_INDEX or not has_exited(run.servers[task_id].process_epoch)


def make_stream_key(stream: TcpStream, purpose: int) -> int:
    """Return a new key for a packet or a timer of a stream, given its `RandomKeyPurpose`."""
    stream.key_count += 1
    return derive_key(stream.entity_key, purpose, stream.key_count)


def schedule_stream_timer(
    run: RunState, stream: TcpStream, time_ps: Ps, purpose: int, operation: Operation
) -> None:
    """Schedule an operation on behalf of a stream. `purpose` is a `RandomKeyPurpose`."""
    key = make_stream_key(stream, purpose)
    schedule_event(run, time_ps, SimultaneousEventPriority.TIMEOUT, key, operation)


def fail_stream_after(run: RunState, stream: TcpStream, wait_ps: Ps, outcome: int) -> None:
    """Break a stream's connection with a `RequestOutcome`, if a message is under way."""
    stream.is_orphan = 0
    if stream.transfers.head != NULL_ROW_INDEX:
        failure = Event.report_failure(run.transfers[stream.transfers.head].owner_id, outcome)
        schedule_stream_timer(
            run, stream, run.now_ps + max(1, wait_ps), RandomKeyPurpose.RESET, failure
        )


def init_socket(socket: TcpSocket) -> None:
    """Initialize one end of a new connection, whose fields are all 0."""
    socket.stream_id = socket.congestion_id = NULL_ROW_INDEX
    socket.cwnd = TCP.initial_window_packets
    socket.ack_due_ps = NEVER
    socket.last_sent_ps = socket.last_received_ps = -NEVER


def restore_congestion_state(
    run: RunState, conn: ConnectionRow, socket: TcpSocket, key: int
) -> None:
    """Give a socket a full congestion state again. `key` seeds its random draws."""
    socket.congestion_id = allocate_row(run, run.congestion_states)
    window = run.congestion_states[socket.congestion_id]
    init_row(window)
    steps.init_congestion_state(window, conn.congestion_algorithm, socket.cwnd, key)
    steps.set_handshake_rtt(window, conn.handshake_rtt_ps)
    window.srtt_ps = max(1, socket.srtt_ps)
    window.last_sent_ps = socket.last_sent_ps
    if socket.last_sent_ps == -NEVER:
        rtt.set_first_variation(window, socket.srtt_ps)


def open_stream(run: RunState, conn_id: ConnectionId, key: int, *, is_server: bool) -> StreamId:
    """Return the stream that one end of a connection sends. The caller must add a reference.

    If the stream is idle, it gets a row, whose random draws `key` seeds.
    """
    conn = run.connections[conn_id]
    socket = conn.server_socket if is_server else conn.client_socket
    if socket.stream_id != NULL_ROW_INDEX:
        return socket.stream_id
    if socket.congestion_id == NULL_ROW_INDEX:
        restore_congestion_state(run, conn, socket, (conn.flow_hash & PORT_HASH_MASK) + is_server)
    routes = run.connection_routes_table[conn.connection_routes_id]
    route_id = routes.response_route_id if is_server else routes.request_route_id
    conn.reference_count += 1
    socket.stream_id = allocate_row(run, run.tcp_streams)
    init_row(
        run.tcp_streams[socket.stream_id],
        connection_id=conn_id,
        is_server_to_client=is_server,
        congestion_id=socket.congestion_id,
        route_id=route_id,
        mss_bytes=run.routes[route_id].mss_bytes,
        entity_key=key,
        transfers=NULL_ROW_INDEX,
        unsent_transfer_id=NULL_ROW_INDEX,
        writing_transfer_id=NULL_ROW_INDEX,
        out_of_order=NULL_ROW_INDEX,
        unacked_arrivals=NULL_ROW_INDEX,
        undetected_losses=NULL_ROW_INDEX,
        retransmit_queue=NULL_ROW_INDEX,
        reader_thread_id=NULL_ROW_INDEX,
        unread_skbs=NULL_ROW_INDEX,
        tsq_pending_skb_departures=NULL_ROW_INDEX,
        last_ack_at_ps=-NEVER,
        lost_ack_sent_ps=-NEVER,
        duplicate_sent_ps=-NEVER,
        last_probe_ps=-NEVER,
        repairing_probe_ps=-NEVER,
        timer_at_ps=NEVER,
    )
    return socket.stream_id


def append_transfer(
    run: RunState, stream: TcpStream, owner_id: OwnerId, size_bytes: int
) -> TransferId:
    """Add a message to the end of a stream, and return its ID."""
    transfer_id = allocate_row(run, run.transfers)
    upcalls.retain_owner(run, owner_id)
    stream.written_offset += max(1, size_bytes)
    init_row(
        run.transfers[transfer_id],
        owner_id=owner_id,
        end_offset=stream.written_offset,
        next_id=NULL_ROW_INDEX,
        writer_thread_id=NULL_ROW_INDEX,
    )
    if stream.transfers.head == NULL_ROW_INDEX:
        stream.transfers.head = transfer_id
    else:
        run.transfers[stream.transfers.tail].next_id = transfer_id
    stream.transfers.tail = transfer_id
    if stream.unsent_transfer_id == NULL_ROW_INDEX:
        stream.unsent_transfer_id = transfer_id
    return transfer_id


def has_complete_message(run: RunState, stream: TcpStream) -> bool:
    """Return whether the receiver has all bytes up to the end of a stream's oldest message."""
    first_id = stream.transfers.head
    return (
        first_id != NULL_ROW_INDEX and run.transfers[first_id].end_offset <= stream.received_offset
    )


def is_server_write_blocked(run: RunState, conn: ConnectionRow) -> bool:
    """Return whether a connection is sending a response that is too large for its send buffer."""
    if conn.server_socket.stream_id == NULL_ROW_INDEX:
        return False
    first_id = run.tcp_streams[conn.server_socket.stream_id].transfers.head
    return first_id != NULL_ROW_INDEX and run.transfers[first_id].blocks_writer != 0


@event()
def report_failure(run: RunState, owner_id: OwnerId, outcome: int) -> None:
    """Tell the owner of a message that its connection has broken."""
    upcalls.failed(run, owner_id, outcome)


def needs_latency_breakdown(run: RunState, stream: TcpStream) -> bool:
    """Return whether a stream's next skb may complete a message whose latency is split by cause."""
    first_id = stream.transfers.head
    return first_id != stream.transfers.tail or run.transfers[first_id].tracks_latency != 0
