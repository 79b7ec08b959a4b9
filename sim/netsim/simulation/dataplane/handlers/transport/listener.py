"""A server's port: whether it answers, its limit of connections, and its accept queue."""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.simulation.dataplane.handlers.devices import nat_gateway
from netsim.simulation.dataplane.handlers.devices.conntrack import track_syn_reply
from netsim.simulation.dataplane.handlers.devices.drops import note_connection_drop
from netsim.simulation.dataplane.handlers.engine.opcodes import (
    DisconnectFlag,
    IdleState,
    ServerSocketState,
)
from netsim.simulation.dataplane.handlers.transport import idle_connections
from netsim.simulation.dataplane.tables import (
    NEVER,
    ConnectionRoutesRow,
    ConnectionRow,
    ExternalHost,
    RunState,
    ServerRow,
)
from netsim.simulation.dataplane.tables.applications import SOCKETS_PER_BUSY_CLIENT
from netsim.simulation.dataplane.tables.failures import Reason
from netsim.simulation.dataplane.tables.ids import ConnectionId, ServerId


def is_destination_unreachable(run: RunState, conn: ConnectionRow, server_id: ServerId) -> bool:
    """Return whether the destination is unreachable, so that it does not even send an RST."""
    reach = run.reaches[conn.reach_id]
    return reach.disconnect_flags & DisconnectFlag.PACKET_BLOCKING_MASK != 0 or (
        server_id != NULL_ROW_INDEX
        and run.servers[server_id].is_unreachable != 0
        and not reach.connects_to_node_address
    )


def is_refused_by_fault(run: RunState, routes: ConnectionRoutesRow) -> bool:
    """Return whether `degrade_task` has closed the port of the task or external host of a path."""
    if routes.external_host_id != NULL_ROW_INDEX:
        return run.external_hosts[routes.external_host_id].is_refusing != 0
    return routes.server_id != NULL_ROW_INDEX and run.servers[routes.server_id].is_refusing != 0


def get_external_service(run: RunState, routes: ConnectionRoutesRow) -> ExternalHost:
    """Return the row with the limits of the external service at the end of a path."""
    return run.external_hosts[run.external_hosts[routes.external_host_id].first_host_id]


def has_connection_limit(run: RunState, routes: ConnectionRoutesRow) -> bool:
    """Return whether a path's task or external service has a connection limit."""
    if routes.external_host_id != NULL_ROW_INDEX:
        return get_external_service(run, routes).max_open_connections != NEVER
    if routes.server_id == NULL_ROW_INDEX:
        return False
    limits_id = run.servers[routes.server_id].connection_and_dns_limits_id
    return limits_id != NULL_ROW_INDEX and run.task_limits[limits_id].max_open_connections > 0


def is_at_connection_limit(run: RunState, routes: ConnectionRoutesRow) -> bool:
    """Return whether a path's task or external service listens, but takes no more connections."""
    if routes.external_host_id != NULL_ROW_INDEX:
        service = get_external_service(run, routes)
        return service.open_connections >= service.max_open_connections
    if routes.server_id == NULL_ROW_INDEX:
        return False
    server = run.servers[routes.server_id]
    if server.connection_and_dns_limits_id == NULL_ROW_INDEX or not server.is_listening:
        return False
    limits = run.task_limits[server.connection_and_dns_limits_id]
    # Idle connections are counted only for a proxy, where each takes half of a place.
    places = limits.open_connections - limits.idle_connections // SOCKETS_PER_BUSY_CLIENT
    return limits.max_open_connections > 0 and places >= limits.max_open_connections


def is_port_closed(run: RunState, conn: ConnectionRow, server: ServerRow) -> bool:
    """Return whether traffic to a server is refused because its port is closed.

    That is the case if the server is not listening, or if `docker network connect` or `disconnect`
    has moved or removed its published port.
    """
    reach = run.reaches[conn.reach_id]
    has_port_moved = (
        reach.disconnect_flags & DisconnectFlag.PUBLISHED_PORT != 0 and reach.is_in_use != 0
    )
    return not server.is_listening or has_port_moved


def overflows_accept_queue(run: RunState, conn: ConnectionRow, server_id: ServerId) -> bool:
    """Return whether a full accept queue makes a server drop a handshake packet, and note it.

    The queue holds one more than the backlog (`sk_acceptq_is_full` in net/sock.h). Half-open
    connections do not count, and SYN cookies leave their own queue without a limit. Neither do
    those that the program has taken into its own queue, which it does only once it has started.
    """
    server = run.servers[server_id]
    in_program = server.max_queued_connections if server.max_workers else 0
    if server.accept_queue_length - in_program <= server.listen_backlog:
        return False
    conn.handshake.found_listen_backlog_full = 1
    note_connection_drop(run, conn, Reason.BACKLOG, server_id)
    return True


def create_server_socket(run: RunState, conn: ConnectionRow, server_id: ServerId) -> None:
    """Establish a connection at its server, and in conntrack and IPVS."""
    if server_id != NULL_ROW_INDEX:
        server = run.servers[server_id]
        if server.connection_and_dns_limits_id != NULL_ROW_INDEX:
            run.task_limits[server.connection_and_dns_limits_id].open_connections += 1
        conn.server_process_epoch = server.process_epoch
    else:
        count_at_external_service(run, conn, 1)
        if nat_gateway.get_flow_id(run, conn):
            nat_gateway.restart_idle_timer(run, conn)
    conn.server_id = server_id
    conn.server_socket_state = ServerSocketState.ALIVE
    track_syn_reply(run, conn, is_accepted=True)


def count_at_external_service(run: RunState, conn: ConnectionRow, is_open: int) -> None:
    """Record whether a connection is open at its external service, if it leads to one."""
    routes = run.connection_routes_table[conn.connection_routes_id]
    if routes.external_host_id != NULL_ROW_INDEX:
        service = get_external_service(run, routes)
        service.open_connections += is_open - conn.server_process_epoch
        conn.server_process_epoch = is_open


def join_accept_queue(run: RunState, conn: ConnectionRow) -> None:
    """Count a new connection as queued while its first request waits for a worker."""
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


def hold_connection(run: RunState, conn_id: ConnectionId) -> None:
    """Keep a connection in its server's count while it has a request, even if its client leaves.

    PostgreSQL's backend, for example, occupies one of `max_connections` until its query ends.
    """
    conn = run.connections[conn_id]
    if run.task_limits.rows > 0 and not conn.is_closed and not conn.is_shared:
        conn.is_held = 1


def release_held_connection(run: RunState, conn_id: ConnectionId) -> None:
    """End `hold_connection`, because the server is done with the request."""
    conn = run.connections[conn_id]
    if run.task_limits.rows > 0 and conn.is_held:
        conn.is_held = 0
        if conn.is_closed:
            remove_connection_from_server_counts(run, conn_id)


def remove_connection_from_server_counts(run: RunState, conn_id: ConnectionId) -> None:
    """Remove a connection from its server's count of open connections, unless it is held.

    It stays in the accept queue: Linux keeps a closed connection there until it is accepted.
    """
    conn = run.connections[conn_id]
    if conn.server_id == NULL_ROW_INDEX and conn.server_process_epoch:
        count_at_external_service(run, conn, 0)
    if run.task_limits.rows > 0 and conn.server_id != NULL_ROW_INDEX:
        server = run.servers[conn.server_id]
        if (
            server.connection_and_dns_limits_id != NULL_ROW_INDEX
            and conn.server_process_epoch == server.process_epoch
            and run.idle_entries[conn_id].state != IdleState.RECLAIMED
            and not conn.is_held
        ):
            if run.idle_entries[conn_id].state == IdleState.IDLE:
                idle_connections.unmark_idle(run, conn_id)
            run.task_limits[server.connection_and_dns_limits_id].open_connections -= 1
