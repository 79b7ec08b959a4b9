"""The state of a TCP connection as a whole: its routes, its accept queue entry and its closing."""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.conntrack.layout import (
    CLOSED_BY_CLIENT,
    CLOSED_BY_CLIENT_WITH_REUSE,
    CLOSED_BY_SERVER,
    CLOSED_WITHOUT_TIME_WAIT,
    conntrack_state_at,
)
from netsim.network.linux.conntrack.ports import try_enter_time_wait
from netsim.network.linux.conntrack.steps import end_connection as end_flow
from netsim.simulation.dataplane.handlers.failure_notes import note_connection_drop
from netsim.simulation.dataplane.handlers.implied_acks import get_ack_route_id
from netsim.simulation.dataplane.handlers.opcodes import (
    CLIENT_FIN,
    SERVER_FIN,
    PacketKind,
    ServerSocketState,
)
from netsim.simulation.dataplane.handlers.primitives import (
    call_unit,
)
from netsim.simulation.dataplane.handlers.registry import Event
from netsim.simulation.dataplane.handlers.skb import (
    create_skb,
    forward_skb,
)
from netsim.simulation.dataplane.handlers.tcp_stream import schedule_stream_timer
from netsim.simulation.dataplane.keys import (
    RandomKeyPurpose,
    derive_key,
)
from netsim.simulation.dataplane.random_streams import PROBABILITY_FIXED_POINT_SCALE, uniform
from netsim.simulation.dataplane.tables import (
    ConnectionRoutesRow,
    ConnectionRow,
    RunState,
)
from netsim.simulation.dataplane.tables.failures import Reason
from netsim.simulation.dataplane.tables.ids import ConnectionId, Ps, ServerId


def get_connection_routes(run: RunState, conn_id: ConnectionId) -> ConnectionRoutesRow:
    """Return the packet routes that a connection uses in both directions."""
    return run.connection_routes_table[run.connections[conn_id].connection_routes_id]


def is_refused_by_fault(run: RunState, routes: ConnectionRoutesRow) -> bool:
    """Return whether `degrade_task` has closed the port of the task or external host of a path."""
    if routes.external_host_id != NULL_ROW_INDEX:
        return run.external_hosts[routes.external_host_id].is_refusing != 0
    return routes.server_id != NULL_ROW_INDEX and run.servers[routes.server_id].is_refusing != 0


def is_waiting_for_tcp_retransmit(run: RunState, conn: ConnectionRow) -> bool:
    """Return whether a connection's client is blocked by a TCP retransmission timeout.

    Its congestion window is then one packet, so new data cannot leave the host until the
    retransmission has been acknowledged.
    """
    return conn.retransmit_at_ps + conn.handshake_rtt_ps >= run.now_ps


def record_handshake_rtt(conn: ConnectionRow, rtt_ps: Ps) -> None:
    """Initialize the RTT estimates of both directions from the handshake."""
    conn.handshake_rtt_ps = conn.client_socket.srtt_ps = conn.server_socket.srtt_ps = rtt_ps


def overflows_accept_queue(run: RunState, conn: ConnectionRow, server_id: ServerId) -> bool:
    """Return whether a full accept queue makes a server drop a handshake packet, and note it.

    The queue holds one more than the backlog (`sk_acceptq_is_full` in net/sock.h). Half-open
    connections do not count, and SYN cookies leave their own queue without a limit.
    """
    server = run.servers[server_id]
    if server.accept_queue_length <= server.listen_backlog:
        return False
    conn.found_listen_backlog_full = 1
    note_connection_drop(run, conn, Reason.BACKLOG, server_id)
    return True


def join_accept_queue(run: RunState, conn: ConnectionRow) -> None:
    """Count a connection as waiting for accept() while its first request waits for a worker."""
    if not conn.is_accepted and not conn.is_shared and not conn.is_in_accept_queue:
        conn.is_in_accept_queue = 1
        run.servers[conn.server_id].accept_queue_length += 1


def accept_connection(run: RunState, conn: ConnectionRow) -> bool:
    """Take a connection from its server's accept queue. Return False if it was already taken."""
    if conn.is_accepted:
        return False
    conn.is_accepted = 1
    leave_accept_queue(run, conn)
    return True


def leave_accept_queue(run: RunState, conn: ConnectionRow) -> None:
    """Free a connection's place in its server's accept queue, if it still has one."""
    if conn.is_in_accept_queue:
        conn.is_in_accept_queue = 0
        run.servers[conn.server_id].accept_queue_length -= 1


def remove_connection_from_server_counts(run: RunState, conn: ConnectionRow) -> None:
    """Remove a connection from its server's count of open connections.

    It stays in the accept queue: Linux keeps a closed connection there until it is accepted.
    """
    if run.task_limits.rows > 0 and conn.server_id != NULL_ROW_INDEX:
        server = run.servers[conn.server_id]
        if (
            server.connection_and_dns_limits_id != NULL_ROW_INDEX
            and conn.server_process_epoch == server.process_epoch
        ):
            run.task_limits[server.connection_and_dns_limits_id].open_connections -= 1


def close_gracefully(run: RunState, conn_id: ConnectionId) -> None:
    """Close an idle connection from the client's side, with an exchange of FINs."""
    conn = run.connections[conn_id]
    if (
        run.settings.simulates_fin_packets
        and not conn.is_closed
        and conn.handshake_rtt_ps > 0
        and conn.server_socket_state <= ServerSocketState.CLOSING
    ):
        send_fin(run, conn_id, CLIENT_FIN)
    close_connection(run, conn_id)


def send_fin(run: RunState, conn_id: ConnectionId, side: int) -> None:
    """Send a TCP FIN from the client or the server: `side` is `CLIENT_FIN` or `SERVER_FIN`.

    The client's FIN counts as two packets, to include its ACK of the server's FIN. Nothing waits
    for these packets.
    """
    conn = run.connections[conn_id]
    route_id = get_ack_route_id(run, conn, int(side == CLIENT_FIN))
    key = derive_key(conn.entity_key, RandomKeyPurpose.FIN, side)
    skb_id = create_skb(
        run, route_id, key, conn.flow_hash, PacketKind.FIN, conn_id, transmission_id=side
    )
    run.skbs[skb_id].packet_count = 1 if side == SERVER_FIN else 2
    forward_skb(run, skb_id, run.now_ps)


def enter_time_wait(run: RunState, conn: ConnectionRow) -> int:
    """Decide which side of a closing connection keeps TIME_WAIT. Return a `CLOSED_*` constant."""
    client = run.clients[conn.client_id]
    if conn.server_socket_state in (ServerSocketState.CLOSING, ServerSocketState.RESET):
        return CLOSED_BY_SERVER
    if (
        client.socket.server_closes_first_probability
        and conn.request_count > 0
        and uniform(conn.entity_key, 0) * PROBABILITY_FIXED_POINT_SCALE
        < client.socket.server_closes_first_probability
    ):
        return CLOSED_BY_SERVER
    counter_id = client.socket.time_wait_counter_id
    if (
        counter_id != NULL_ROW_INDEX
        and conn.handshake_rtt_ps > 0
        and not try_enter_time_wait(
            conntrack_state_at(run.conntrack_tables_address), counter_id, run.now_ps
        )
    ):
        return CLOSED_WITHOUT_TIME_WAIT
    return CLOSED_BY_CLIENT_WITH_REUSE if client.target.reuses_time_wait else CLOSED_BY_CLIENT


def close_connection(run: RunState, conn_id: ConnectionId) -> None:
    """Mark a connection as closed, tell conntrack, and abort a response that is being written."""
    conn = run.connections[conn_id]
    if conn.is_closed:
        return
    conn.is_closed = 1
    if conn.held_bucket_id != NULL_ROW_INDEX:
        call_unit(run, Event.release_place(conn.held_bucket_id))
    remove_connection_from_server_counts(run, conn)
    if conn.flow_id >= 0:
        tables = conntrack_state_at(run.conntrack_tables_address)
        end_flow(tables, conn.flow_id, run.now_ps, enter_time_wait(run, conn))
    stream_id = conn.server_socket.stream_id
    if stream_id != NULL_ROW_INDEX and run.tcp_streams[stream_id].transfers.head != NULL_ROW_INDEX:
        time_ps, abort = run.now_ps + conn.handshake_rtt_ps // 2 + 1, Event.abort_writes(stream_id)
        schedule_stream_timer(
            run, run.tcp_streams[stream_id], time_ps, RandomKeyPurpose.ABORT, abort
        )
