"""The state of a TCP connection as a whole: its routes, its accept queue entry and its closing."""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.congestion import steps
from netsim.network.linux.conntrack.layout import (
    CLOSED_BY_CLIENT,
    CLOSED_BY_CLIENT_WITH_REUSE,
    CLOSED_BY_SERVER,
    CLOSED_WITHOUT_TIME_WAIT,
    conntrack_state_at,
)
from netsim.network.linux.conntrack.ports import try_enter_time_wait
from netsim.network.linux.conntrack.steps import end_connection as end_flow
from netsim.simulation.dataplane.handlers.opcodes import (
    CLIENT_FIN,
    SERVER_FIN,
    PacketKind,
    ServerRequestPhase,
    ServerSocketState,
)
from netsim.simulation.dataplane.handlers.primitives import (
    call_unit,
    schedule_event,
)
from netsim.simulation.dataplane.handlers.registry import Event
from netsim.simulation.dataplane.handlers.skb import (
    create_skb,
    forward_skb,
)
from netsim.simulation.dataplane.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
)
from netsim.simulation.dataplane.random_streams import PROBABILITY_FIXED_POINT_SCALE, uniform
from netsim.simulation.dataplane.tables import (
    ConnectionRoutesRow,
    ConnectionRow,
    RunState,
)
from netsim.simulation.dataplane.tables.ids import ConnectionId, Ps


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
    conn.handshake_rtt_ps = rtt_ps
    steps.set_handshake_rtt(conn.client_congestion_state, rtt_ps)
    steps.set_handshake_rtt(conn.server_congestion_state, rtt_ps)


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
    """Remove a connection from its server's accept queue and count of open connections.

    If its request is waiting for a worker, it stays in the queue: Linux keeps a closed connection
    there until the server accepts it.
    """
    if conn.server_request_phase == ServerRequestPhase.IDLE:
        leave_accept_queue(run, conn)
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

    The client's FIN counts as three packets, to include the CPU cost of its ACKs of the handshake
    and of the server's FIN. Nothing waits for these packets.
    """
    conn, route_set = run.connections[conn_id], get_connection_routes(run, conn_id)
    route_id = (
        route_set.request_ack_route_id if side == SERVER_FIN else route_set.response_ack_route_id
    )
    key = derive_key(conn.entity_key, RandomKeyPurpose.FIN, side)
    skb_id = create_skb(
        run, route_id, key, conn.flow_hash, PacketKind.FIN, conn_id, transmission_id=side
    )
    run.skbs[skb_id].packet_count = 1 if side == SERVER_FIN else 3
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
    transfer_id = conn.blocked_response_transfer_id
    if transfer_id != NULL_ROW_INDEX and run.transfers[transfer_id].blocks_server_worker:
        key = derive_key(run.transfers[transfer_id].entity_key, RandomKeyPurpose.ABORT, 0)
        schedule_event(
            run,
            run.now_ps + conn.handshake_rtt_ps // 2 + 1,
            SimultaneousEventPriority.FINISH,
            key,
            Event.abort_transfer(transfer_id),
        )
