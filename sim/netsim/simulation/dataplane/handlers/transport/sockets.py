"""What an application does with a socket: open it, write to it and close it.

In between, `tcp_handshake.start_handshake` connects it, or `udp.use_for_datagrams` makes it a UDP
socket. The results come back through `engine.upcalls`.
"""

from netsim.core.jit.records import NULL_ROW_INDEX, init_row
from netsim.network.linux.conntrack.layout import CLOSED_BY_SERVER, conntrack_state_at
from netsim.network.linux.flow_hash import PORT_HASH_BITS
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.devices import conntrack, ipvs, nat_gateway
from netsim.simulation.dataplane.handlers.devices.drops import note_connection_drop
from netsim.simulation.dataplane.handlers.devices.external_lb import choose_ingress_node
from netsim.simulation.dataplane.handlers.devices.routing import (
    find_or_create_connection_routes,
    hash_addresses,
    is_route_missing,
)
from netsim.simulation.dataplane.handlers.devices.vip_outage import note_reply_through_vip
from netsim.simulation.dataplane.handlers.engine.opcodes import (
    CLIENT_FIN,
    IdleState,
    ServerSocketState,
)
from netsim.simulation.dataplane.handlers.engine.primitives import push_operation, schedule_event
from netsim.simulation.dataplane.handlers.engine.registry import Event
from netsim.simulation.dataplane.handlers.transport.listener import (
    remove_connection_from_server_counts,
)
from netsim.simulation.dataplane.handlers.transport.tcp_close import enter_time_wait, send_fin
from netsim.simulation.dataplane.handlers.transport.tcp_stream import (
    append_transfer,
    init_socket,
    open_stream,
    schedule_stream_timer,
)
from netsim.simulation.dataplane.randomness.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
)
from netsim.simulation.dataplane.randomness.random_streams import uniform
from netsim.simulation.dataplane.tables import (
    NEVER,
    TCP,
    UNSET,
    ConnectionRow,
    RunState,
    TcpTransfer,
)
from netsim.simulation.dataplane.tables.allocation import allocate_row
from netsim.simulation.dataplane.tables.failures import Reason
from netsim.simulation.dataplane.tables.ids import (
    ConnectionId,
    OwnerId,
    ReachId,
    ThreadId,
    TransferId,
)


def open_socket(
    run: RunState, reach_id: ReachId, backend_index: int, machine_index: int, seed: int, number: int
) -> tuple[ConnectionId, int, int]:
    """Create a socket with an ingress node, routes and a source port. It sends nothing yet.

    If `is_route_missing` afterward, nothing has changed.

    Args:
        run: The data plane's memory.
        reach_id: The source and the destination.
        backend_index: Which of the destination's addresses to connect to.
        machine_index: Which of the external hosts connects, or 0.
        seed: Determines the flow hash and the random draws, together with `number`.
        number: Counts the sockets with this seed.

    Returns:
        The connection, with one reference for the caller, a `RequestOutcome` and a `Reason`. Unless
        the outcome is `COMPLETED`, the connection is `NULL_ROW_INDEX`.
    """
    reach = run.reaches[reach_id]
    ingress_index = 0
    offset = reach.ingress_node_list_offset
    if reach.ingress_node_count > 0:
        ingress_index = choose_ingress_node(run, offset, reach.ingress_node_count, machine_index)
    if reach.uses_host_port and reach.backend_count > 0:
        backend_index = choose_ingress_node(
            run, offset, reach.backend_count, machine_index, reach.dns_address_list_id
        )
    routes_id = NULL_ROW_INDEX
    if reach.backend_count > 0 and ingress_index >= 0 and backend_index >= 0:
        routes_id = find_or_create_connection_routes(run, reach_id, ingress_index, backend_index)
    # A target has either ingress nodes or a host port, so a connection is counted at most once.
    if reach.ingress_node_count > 0 and ingress_index >= 0 and not is_route_missing(run):
        run.external_lb.connection_count += 1
    if routes_id == NULL_ROW_INDEX:
        return NULL_ROW_INDEX, RequestOutcome.NO_BACKEND, Reason.NONE
    run.external_lb.connection_count += reach.uses_host_port
    if ipvs.has_mesh_closed(run, reach, ingress_index, run.now_ps):
        return NULL_ROW_INDEX, RequestOutcome.REFUSED, Reason.MESH_CLOSED
    if ipvs.is_refused_by_node(run, reach, ingress_index):
        return NULL_ROW_INDEX, RequestOutcome.REFUSED, Reason.NONE
    flow_id = conntrack.open_flow(run, reach, ingress_index, machine_index, routes_id)
    if flow_id < 0:
        return NULL_ROW_INDEX, RequestOutcome.PORTS_EXHAUSTED, Reason.NONE
    conn_id = allocate_row(run, run.connections)
    conn = run.connections[conn_id]
    init_row(
        conn,
        entity_key=derive_key(seed, RandomKeyPurpose.RESET, number),
        reach_id=reach_id,
        ingress_node_index=ingress_index,
        backend_index=backend_index,
        machine_index=machine_index,
        # Each seed starts at another host, so that only chance makes two workloads share a link.
        external_host_index=machine_index + (seed & 0xFFFFFFFF),
        connection_routes_id=routes_id,
        flow_id=flow_id,
        flow_hash=hash_addresses(run, reach, routes_id)
        | int(uniform(seed, number) * (1 << PORT_HASH_BITS)),
        reference_count=1,
        last_used_ps=run.now_ps,
        server_id=NULL_ROW_INDEX,
        retransmit_at_ps=-NEVER,
        bypasses_nat_until_ps=-NEVER,
    )
    conn.options.connect_deadline_ps, conn.options.user_timeout_ps = NEVER, UNSET
    busy_ports = conntrack_state_at(run.conntrack_tables_address).busy_ports_in_last_port_search
    if busy_ports > 0 and reach.node_id != NULL_ROW_INDEX:
        port_ps = run.nodes[reach.node_id].cpu_per_used_port_tried_ps
        conn.handshake.port_search_cpu_ps = busy_ports * port_ps
    init_socket(conn.client_socket)
    init_socket(conn.server_socket)
    if run.task_limits.rows > 0:
        run.idle_entries[conn_id].state = IdleState.BUSY
    return conn_id, RequestOutcome.COMPLETED, Reason.NONE


def reuse_socket(run: RunState, conn: ConnectionRow, owner_id: OwnerId, key: int) -> int:
    """Pass an established connection through conntrack and IPVS before its client writes again.

    Return the `Reason` why it is no longer forwarded, if any. An RST then arrives a round trip
    later, and the owner gets `failed`. `key` orders that event.
    """
    reason = Reason.IPVS_EXPIRED
    if ipvs.has_mesh_closed(
        run, run.reaches[conn.reach_id], conn.ingress_node_index, conn.last_used_ps
    ):
        reason = Reason.MESH_CLOSED
    elif conntrack.refresh_flow(run, conn):
        note_reply_through_vip(run, conn)
        return Reason.NONE
    # Either way, IPVS has no entry. The caller notes `MESH_CLOSED` on the attempt, which wins.
    note_connection_drop(run, conn, Reason.IPVS_EXPIRED)
    schedule_event(
        run,
        run.now_ps + max(1, conn.handshake_rtt_ps),
        SimultaneousEventPriority.TIMEOUT,
        derive_key(key, RandomKeyPurpose.RESET, 0),
        Event.report_failure(owner_id, RequestOutcome.RESET),
    )
    return reason


def write(
    run: RunState,
    conn_id: ConnectionId,
    owner_id: OwnerId,
    size_bytes: int,
    key: int,
    *,
    is_server: bool,
) -> TransferId:
    """Send a message from one end of a connection. Its owner gets `received` or `failed`.

    Sending starts when the current handler returns, so the caller can still set the options of the
    returned `TcpTransfer`. `key` seeds the random draws.
    """
    stream_id = open_stream(run, conn_id, key, is_server=is_server)
    push_operation(run, Event.send_written_data(stream_id))
    return append_transfer(run, run.tcp_streams[stream_id], owner_id, size_bytes)


def block_server_write(
    run: RunState, conn: ConnectionRow, transfer: TcpTransfer, thread_id: ThreadId
) -> None:
    """Let a server's thread write a message as the window opens, until its owner gets `written`."""
    transfer.writer_thread_id, transfer.blocks_writer = thread_id, 1
    run.tcp_streams[conn.server_socket.stream_id].reference_count += 1


def shut_down(run: RunState, conn_id: ConnectionId) -> None:
    """Start the exchange of FINs from the client's side, if both ends have the connection open."""
    conn = run.connections[conn_id]
    if (
        run.settings.simulates_fin_packets
        and not conn.is_closed
        and conn.handshake_rtt_ps > 0
        and conn.server_socket_state <= ServerSocketState.CLOSING
    ):
        send_fin(run, conn_id, CLIENT_FIN)


def orphan_socket(run: RunState, conn_id: ConnectionId) -> None:
    """Let the kernel go on sending what a client has written, once it closes the socket.

    That is at most one send buffer of data, as in tcp_close in net/ipv4/tcp.c.
    """
    conn = run.connections[conn_id]
    if conn.is_closed or conn.client_socket.stream_id == NULL_ROW_INDEX:
        return
    stream = run.tcp_streams[conn.client_socket.stream_id]
    stream.is_orphan = 1
    buffered_offset = max(stream.sent_offset, stream.acked_bytes + TCP.send_buffer_bytes)
    stream.written_offset = min(stream.written_offset, buffered_offset)
    if stream.unsent_transfer_id != NULL_ROW_INDEX:
        run.transfers[stream.unsent_transfer_id].writer_thread_id = NULL_ROW_INDEX


def close_socket(run: RunState, conn_id: ConnectionId, *, is_server_first: bool = False) -> None:
    """Close an open connection, tell conntrack, and abort what its server is writing."""
    conn = run.connections[conn_id]
    if nat_gateway.get_flow_id(run, conn):
        nat_gateway.release_port(run, conn)
    conn.is_closed = 1
    remove_connection_from_server_counts(run, conn_id)
    if conn.flow_id >= 0:
        conntrack.close_flow(
            run, conn, CLOSED_BY_SERVER if is_server_first else enter_time_wait(run, conn)
        )
    stream_id = conn.server_socket.stream_id
    if stream_id != NULL_ROW_INDEX and run.tcp_streams[stream_id].transfers.head != NULL_ROW_INDEX:
        time_ps = run.now_ps + conn.handshake_rtt_ps // 2 + 1
        abort = Event.abort_writes(stream_id)
        schedule_stream_timer(
            run, run.tcp_streams[stream_id], time_ps, RandomKeyPurpose.ABORT, abort
        )
