"""Replays the connections from before a run, without packets or CPU time; see `steady_start`.

They take the same steps through DNS, the load balancers, ports, NAT and conntrack as later ones.
"""

from netsim.core.arrays import Int64Array
from netsim.core.jit.compiled import entry_point, hot
from netsim.core.jit.records import (
    MAX_INT32,
    NULL_ROW_INDEX,
    Row,
    init_row,
    make_root_struct_accessor,
    make_row_accessor,
)
from netsim.core.time_units import PS_PER_S
from netsim.network.linux.congestion.bbr import settle_pacing_rate
from netsim.network.linux.congestion.window import ALGORITHM_BBR
from netsim.network.linux.conntrack.layout import (
    RESULT_SYN_DELAYED,
    RESULT_TABLE_FULL,
    conntrack_state_at,
)
from netsim.network.linux.flow_hash import PORT_HASH_MASK
from netsim.network.stage import StageExecutionContext
from netsim.simulation.dataplane.handlers.application.attempt import (
    create_internal_attempt,
    release_attempt,
)
from netsim.simulation.dataplane.handlers.application.clients import connection_pool
from netsim.simulation.dataplane.handlers.application.clients.connect import create_client_socket
from netsim.simulation.dataplane.handlers.application.clients.dns import (
    pick_dns_address,
    track_lookup,
)
from netsim.simulation.dataplane.handlers.application.clients.idle_timer import start_idle_timer
from netsim.simulation.dataplane.handlers.application.connections import await_next_request
from netsim.simulation.dataplane.handlers.devices import conntrack, nat_gateway
from netsim.simulation.dataplane.handlers.devices.nic_tx import compute_transmit_ps
from netsim.simulation.dataplane.handlers.devices.routing import (
    get_connection_routes,
    is_route_missing,
)
from netsim.simulation.dataplane.handlers.devices.skb import compute_hop_processing_time_ps, get_hop
from netsim.simulation.dataplane.handlers.engine import primitives
from netsim.simulation.dataplane.handlers.engine.registry import Event
from netsim.simulation.dataplane.handlers.loop import is_short_of_space
from netsim.simulation.dataplane.handlers.transport.listener import (
    create_server_socket,
    is_at_connection_limit,
)
from netsim.simulation.dataplane.handlers.transport.tcp_handshake import record_handshake_rtt
from netsim.simulation.dataplane.handlers.transport.tcp_stream import restore_congestion_state
from netsim.simulation.dataplane.randomness.keys import RandomKeyPurpose, derive_key
from netsim.simulation.dataplane.tables import (
    DNS_MODE_NONE,
    NEVER,
    POOL_ON_DEMAND,
    AttemptKind,
    ConnectionRow,
    RunState,
    TcpSocket,
)
from netsim.simulation.dataplane.tables.allocation import allocate_row
from netsim.simulation.dataplane.tables.ids import (
    AttemptId,
    ClientId,
    Ps,
    RouteId,
    ServerId,
    SlotId,
)

#: A table that has long been full has lost the entries that it can evict, although one SYN rarely
#: finds them. A replayed connection therefore gets this many tries.
MAX_SYNS = 100
#: No handshake lasts this long. The bound keeps sums of round trips from overflowing.
MAX_ROUTE_DELAY_PS = Ps(3600 * PS_PER_S)


class PastConnection(Row, line=False):
    """A connection that was opened before the run."""

    client_id: ClientId
    number: int  # See `ConnectionPoolSlot.number`.
    at_ps: Ps  # When it passes the tables. If it is no longer open, it also closes then.
    is_open: int
    entry_count: int  # The number of connections that it stands for in conntrack.
    request_count: int  # With 0, the slot is empty until the next request connects.
    age_ps: Ps  # At its last request.
    idle_ps: Ps
    # The results for an open one.
    slot_id: SlotId
    server_id: ServerId


class ReplayProgress(Row, line=False):
    """The header of an array of `PastConnection` rows, from which an interrupted replay resumes."""

    index: int
    attempt_id: AttemptId


progress_at = make_root_struct_accessor(ReplayProgress)
past_connection_at = make_row_accessor(PastConnection, ReplayProgress.WIDTH, PastConnection.WIDTH)


@entry_point
def replay_connections(run: RunState, past: Int64Array, count: int, start_ps: Ps) -> bool:
    """Replay connections in order of time. Return False to pause for a route or more space."""
    progress = progress_at(past)
    tables = conntrack_state_at(run.conntrack_tables_address)
    while progress.index < count:
        if is_short_of_space(run):
            return False
        row = past_connection_at(progress, progress.index)
        run.now_ps = row.at_ps
        tables.entries_per_flow = row.entry_count
        if progress.attempt_id == NULL_ROW_INDEX:
            progress.attempt_id = begin_attempt(run, row)
        if row.is_open and connection_pool.lacks_keep_alive(run, row.client_id, row.number):
            row.request_count = 0
        is_accepted = row.request_count > 0 and try_connect(run, progress.attempt_id)
        if is_route_missing(run):
            return False
        conn_id = run.attempts[progress.attempt_id].connection_id
        if is_accepted:
            conn = run.connections[conn_id]
            run.now_ps = start_ps if row.is_open else row.at_ps  # The idle timer of IPVS starts.
            row.server_id = get_connection_routes(run, conn_id).server_id
            create_server_socket(run, conn, row.server_id)
            conn.app.attempt_id = NULL_ROW_INDEX
            conn.app.request_count = row.request_count
            conn.is_accepted = 1
            conn.handshake_rtt_ps = Ps(1)
        if is_accepted and row.is_open:
            age_connection(run, progress.attempt_id, row)
        elif conn_id != NULL_ROW_INDEX:
            connection_pool.close_pooled_connection(run, run.pool_slots[row.slot_id])
        release_attempt(run, progress.attempt_id)
        progress.index = progress.index + 1
        progress.attempt_id = NULL_ROW_INDEX
    run.now_ps, tables.entries_per_flow = start_ps, 1
    return True


@entry_point
@hot
def replay_many_connections(run: RunState, past: Int64Array, count: int, start_ps: Ps) -> bool:
    """Run `replay_connections` as optimized code, which takes seconds to compile."""
    return replay_connections(run, past, count, start_ps)


def begin_attempt(run: RunState, row: PastConnection) -> AttemptId:
    """Create the attempt and the slot for a connection, and resolve its target's name."""
    client = run.clients[row.client_id]
    seed = client.socket.flow_hash_random_seed
    number = client.socket.opened_connection_count
    key = derive_key(seed, RandomKeyPurpose.ATTEMPT, number)
    attempt_id = create_internal_attempt(run, row.client_id, key, AttemptKind.CONNECT)
    attempt = run.attempts[attempt_id]
    resolver = client.resolver
    if row.is_open:
        client.pool.connection_pool_size += 1
        row.slot_id = connection_pool.create_connection_pool_slot(run, row.client_id, row.number)
    else:
        row.slot_id = attempt.abandoned_pool_slot_id = allocate_row(run, run.pool_slots)
        slot = run.pool_slots[row.slot_id]
        init_row(slot, number=row.number, connection_id=NULL_ROW_INDEX, thread_id=NULL_ROW_INDEX)
    attempt.slot_id = row.slot_id
    row.server_id = NULL_ROW_INDEX
    # The peaks at which a pool has grown are further apart than an answer is cached.
    has_grown = row.is_open != 0 and client.pool.connection_pool_mode == POOL_ON_DEMAND
    if resolver.dns_mode != DNS_MODE_NONE and (
        run.now_ps >= resolver.dns_valid_until_ps or (has_grown and resolver.dns_cache_ps != NEVER)
    ):
        pick_dns_address(run, attempt_id)
        if not row.is_open:
            track_lookup(run, attempt_id)
    return attempt_id


def try_connect(run: RunState, attempt_id: AttemptId) -> bool:
    """Pass an attempt's SYN through the tables, and return whether its server would accept it."""
    attempt = run.attempts[attempt_id]
    resolver = run.clients[attempt.client_id].resolver
    reach_id = resolver.reach_id
    if attempt.connection_id == NULL_ROW_INDEX and not run.reaches[reach_id].disconnect_flags:
        create_client_socket(run, attempt_id, reach_id, resolver.resolved_backend_index)
    if attempt.connection_id == NULL_ROW_INDEX:
        return False
    verdict, tries = RESULT_SYN_DELAYED, 0
    while verdict in (RESULT_SYN_DELAYED, RESULT_TABLE_FULL) and tries < MAX_SYNS:
        verdict = conntrack.admit_packet(run, attempt.connection_id)
        tries = tries + 1
    return (
        verdict >= 0
        and nat_gateway.take_port(run, run.connections[attempt.connection_id])
        and not is_at_connection_limit(run, get_connection_routes(run, attempt.connection_id))
    )


def age_connection(run: RunState, attempt_id: AttemptId, row: PastConnection) -> None:
    """Give an open connection the timers and the TCP state that its earlier requests have left."""
    client = run.clients[row.client_id]
    conn_id = run.attempts[attempt_id].connection_id
    conn = run.connections[conn_id]
    routes = get_connection_routes(run, conn_id)
    out_ps, request_packet_ps = measure_idle_route(run, routes.request_route_id)
    back_ps, response_packet_ps = measure_idle_route(run, routes.response_route_id)
    record_handshake_rtt(conn, out_ps + back_ps)
    conn.last_used_ps = run.now_ps - row.idle_ps
    mss_bytes = run.routes[routes.request_route_id].mss_bytes
    conn.server_socket.is_interactive = 1
    age_socket(
        run, conn, conn.client_socket, client.call.request_bytes // mss_bytes, request_packet_ps
    )
    age_socket(
        run, conn, conn.server_socket, client.call.response_bytes // mss_bytes, response_packet_ps
    )
    if client.connection_manager_id != NULL_ROW_INDEX:
        primitives.call_unit(run, Event.handle_connection_opened(attempt_id))
        conn.app.expires_at_ps -= row.age_ps + row.idle_ps


def measure_idle_route(run: RunState, route_id: RouteId) -> tuple[Ps, Ps]:
    """Return the delay of an empty packet, and the time of a full one on the slowest link."""
    route = run.routes[route_id]
    delay_ps = Ps(1)
    packet_ps = Ps(1)
    for index in range(route.hop_count):
        hop = get_hop(run, route, index)
        if hop.context == StageExecutionContext.LINK:
            link = run.links[hop.link_or_node_id]
            delay_ps += compute_transmit_ps(link, hop.overhead_bytes)
            packet_ps = max(packet_ps, compute_transmit_ps(link, route.mss_bytes))
            if hop.link_or_node_id == run.outside.port_id and run.outside.rate_bps:
                own_ps = Ps(8 * route.mss_bytes * PS_PER_S // run.outside.rate_bps)
                packet_ps = max(packet_ps, own_ps)
        else:
            delay_ps += compute_hop_processing_time_ps(run, hop, 0, 1) + hop.interrupt_ps
    return min(delay_ps, MAX_ROUTE_DELAY_PS), packet_ps


def age_socket(
    run: RunState, conn: ConnectionRow, socket: TcpSocket, message_packets: int, packet_ps: Ps
) -> None:
    """Open a socket's window as slow start does: to twice its use, or until the path is full."""
    socket.last_sent_ps = socket.last_received_ps = conn.last_used_ps
    socket.cwnd = max(socket.cwnd, min(2 * message_packets, socket.srtt_ps // packet_ps, MAX_INT32))
    if conn.congestion_algorithm == ALGORITHM_BBR:
        restore_congestion_state(
            run, conn, socket, (conn.flow_hash & PORT_HASH_MASK) + socket.is_interactive
        )
        settle_pacing_rate(run.congestion_states[socket.congestion_id], message_packets)


@entry_point
def return_to_pools(run: RunState, past: Int64Array, count: int) -> None:
    """Make replayed connections available to requests. The longest idle must come first."""
    for index in range(count):
        row = past_connection_at(progress_at(past), index)
        connection_pool.add_free_slot(run, row.client_id, row.slot_id)
        start_idle_timer(run, row.client_id, row.slot_id)
        conn_id = run.pool_slots[row.slot_id].connection_id
        if conn_id != NULL_ROW_INDEX:
            await_next_request(run, conn_id)
