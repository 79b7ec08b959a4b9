"""Sessions: connections that stay open, such as WebSockets, and clients that restore them.

A session starts with an ordinary request. When it succeeds, the session takes the request's
connection out of its pool, and likewise that of each proxy on the way. These hops then stay in
conntrack, IPVS and the tasks' connection counts. An open session causes no events: its pings are
only accounted for after `update_sessions_connectivity` has found it broken.
"""

from netsim.core.arrays import Int64Array
from netsim.core.client_timing import compute_backoff_ps
from netsim.core.jit.compiled import entry_point
from netsim.core.jit.records import NULL_ROW_INDEX, float64_view_at
from netsim.network.traffic import TrafficKind
from netsim.results.records.run_record import RECONNECT_BUCKET_PS, RequestOutcome
from netsim.simulation.dataplane.handlers.application.clients.requests import start_request
from netsim.simulation.dataplane.handlers.application.connections import (
    ServerRequestPhase,
    close_connection,
)
from netsim.simulation.dataplane.handlers.devices.conntrack import refresh_flow
from netsim.simulation.dataplane.handlers.devices.drops import is_traffic_blocked
from netsim.simulation.dataplane.handlers.devices.external_lb import is_host_port_of_external_lb
from netsim.simulation.dataplane.handlers.devices.link_faults import is_stuck_on_dead_path
from netsim.simulation.dataplane.handlers.devices.route_cache import get_first_node
from netsim.simulation.dataplane.handlers.engine import primitives
from netsim.simulation.dataplane.handlers.engine.draws import (
    draw_duration_ps,
    draw_uniform,
)
from netsim.simulation.dataplane.handlers.engine.opcodes import ServerSocketState
from netsim.simulation.dataplane.handlers.engine.registry import Event, event
from netsim.simulation.dataplane.handlers.transport.tcp_stream import compute_min_rto_ps
from netsim.simulation.dataplane.randomness.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
    hash_name,
)
from netsim.simulation.dataplane.tables import NEVER, UNSET, ConnectionRow, RunState
from netsim.simulation.dataplane.tables.ids import (
    AttemptId,
    ConnectionId,
    NodeId,
    Ps,
    RequestId,
    SessionId,
)
from netsim.simulation.dataplane.tables.sessions import (
    STOP_NEVER,
    STOP_ON_DISCONNECT,
    SessionRow,
    SessionState,
)

PING_RANDOM_KEY = hash_name("ping")
RECONNECT_RANDOM_KEY = hash_name("reconnect")


@entry_point
def start_sessions(run: RunState) -> None:
    """Schedule the first connection attempt of every long-lived session, such as a WebSocket."""
    for session_id in SessionId.range(run.sessions.rows):
        set_timer(run, session_id, run.sessions[session_id].timer_at_ps)


def set_timer(run: RunState, session_id: SessionId, at_ps: Ps) -> None:
    """Set the only timer of a long-lived session to fire at the simulation time `at_ps`.

    Any earlier timer is replaced. `NEVER` cancels the timer.
    """
    session = run.sessions[session_id]
    session.timer_at_ps = at_ps
    if at_ps < NEVER:
        key = derive_key(session.entity_key, RandomKeyPurpose.TIMEOUT, 0)
        priority = SimultaneousEventPriority.TIMEOUT
        primitives.schedule_event(run, at_ps, priority, key, Event.handle_session_timer(session_id))


@event(unit="sessions")
def handle_session_timer(run: RunState, session_id: SessionId) -> None:
    """Take the next step of a long-lived session, such as a WebSocket, when its timer fires.

    A disconnected session tries to connect. An open session is closed by a proxy's idle timeout. If
    the session's packets are being lost, the client retransmits its ping until it receives an RST
    or times out, and then disconnects.
    """
    session = run.sessions[session_id]
    if session.timer_at_ps != run.now_ps:
        return
    session.timer_at_ps = NEVER
    if session.state == SessionState.CONNECTING:
        connect(run, session_id)
    elif (
        session.state == SessionState.OPEN  # Its only timer is a proxy's idle timeout.
        or run.now_ps >= session.deadline_ps
        or would_session_ping_get_rst(run, session)
    ):
        disconnect(run, session_id)
    else:
        session.next_ping_at_ps += session.ping_retransmit_interval_ps
        session.ping_retransmit_interval_ps *= 2
        set_timer(run, session_id, min(session.next_ping_at_ps, session.deadline_ps))


def connect(run: RunState, session_id: SessionId) -> None:
    """Send the request that opens a long-lived session, such as a WebSocket.

    Every attempt after the session's first is counted in the reconnection statistics.
    """
    session = run.sessions[session_id]
    group = run.session_groups[session.group_id]
    if session.attempt_count and primitives.is_in_measured_period(run):
        bucket = run.now_ps // RECONNECT_BUCKET_PS
        if (
            group.attempts.head == NULL_ROW_INDEX
            or run.queue_entries[group.attempts.tail].first != bucket
        ):
            primitives.append_queue_entry(run, group.attempts, bucket)
        run.queue_entries[group.attempts.tail].second += 1
    session.attempt_count += 1
    session.got_error_status = 0
    key = derive_key(session.entity_key, RandomKeyPurpose.ARRIVAL, session.attempt_count)
    start_request(run, group.client_id, key, NULL_ROW_INDEX, session_id)


def find_session_of_request(run: RunState, request_id: RequestId) -> SessionId:
    """Return the ID of the long-lived session, such as a WebSocket, that a request opens.

    The request can be the client's own, or the one that a proxy sends to its backend on the
    client's behalf. Return `NULL_ROW_INDEX` if it opens no session.
    """
    request = run.requests[request_id]
    while run.clients[request.client_id].opens_or_proxies_sessions:
        if run.clients[request.client_id].server_id == NULL_ROW_INDEX:
            return SessionId(request.sequence_number)
        parent_id = request.parent_attempt_id
        if parent_id == NULL_ROW_INDEX or run.attempts[parent_id].is_finished:
            break
        request = run.requests[run.attempts[parent_id].request_id]
    return NULL_ROW_INDEX


@event(unit="sessions")
def restores_open_session(run: RunState, attempt_id: AttemptId) -> bool:
    """Return whether an attempt is part of the request for a session that is older than the run.

    A steady start opens all sessions within the warm-up, but real ones arrived over hours.
    """
    if run.attempts[attempt_id].is_finished:  # Its client has given up, and freed the request.
        return False
    request = run.requests[run.attempts[attempt_id].request_id]
    while run.clients[request.client_id].server_id != NULL_ROW_INDEX:
        parent_id = request.parent_attempt_id
        if parent_id == NULL_ROW_INDEX or run.attempts[parent_id].is_finished:
            return False
        request = run.requests[run.attempts[parent_id].request_id]
    if not run.clients[request.client_id].opens_or_proxies_sessions:
        return False
    session = run.sessions[SessionId(request.sequence_number)]
    return session.attempt_count == 1 and run.session_groups[session.group_id].predates_run == 1


@event(unit="sessions")
def move_connection_to_session(run: RunState, attempt_id: AttemptId, outcome: int) -> None:
    """Keep a connection open for a long-lived session after the opening request got a response.

    If the `RequestOutcome` `outcome` is a success, the connection moves from its pool to the
    session. Otherwise the session records whether its client got the error status. Nothing happens
    if the request attempt belongs to no session.
    """
    attempt = run.attempts[attempt_id]
    session_id = find_session_of_request(run, attempt.request_id)
    if session_id == NULL_ROW_INDEX:
        return
    session = run.sessions[session_id]
    slot = run.pool_slots[attempt.slot_id]
    is_from_client = run.clients[attempt.client_id].server_id == NULL_ROW_INDEX
    if outcome != RequestOutcome.COMPLETED:
        session.got_error_status = is_from_client
        return
    conn = run.connections[slot.connection_id]
    conn.app.attempt_id = NULL_ROW_INDEX
    conn.app.server_request_phase = ServerRequestPhase.IDLE
    conn.app.session_number = session_id + 1
    primitives.append_queue_entry(run, session.hops, slot.connection_id)
    slot.connection_id = NULL_ROW_INDEX  # The session takes over the slot's reference.
    slot.number += is_from_client  # The number selects the external machine that connects next.


@event(unit="sessions")
def finish_session_connect_attempt(run: RunState, request_id: RequestId, outcome: int) -> None:
    """Handle the `RequestOutcome` of the request that opens a long-lived session.

    After a success, the session is open. After a failure, the client tries again after a backoff,
    unless its `session.stop_on` setting makes it give up.
    """
    session_id = SessionId(run.requests[request_id].sequence_number)
    session = run.sessions[session_id]
    group = run.session_groups[session.group_id]
    if outcome == RequestOutcome.COMPLETED:
        session.failure_count = 0
        mark_session_open(run, session_id)
        update_session_connectivity(run, session_id)
        return
    close_session_connections(run, session)
    if session.lost_at_ps == NEVER:
        session.lost_at_ps = session.detected_at_ps = run.now_ps
    session.failure_count += 1
    if group.stop_condition == STOP_ON_DISCONNECT or (
        group.stop_condition != STOP_NEVER and session.got_error_status
    ):
        session.state = SessionState.STOPPED
        session.timer_at_ps = NEVER
        session.detected_at_ps = run.now_ps
    else:
        set_timer(run, session_id, run.now_ps + draw_backoff_ps(run, session))


def draw_backoff_ps(run: RunState, session: SessionRow) -> Ps:
    """Draw how long a session's client waits to reconnect after a failed connection attempt.

    The wait has random jitter, grows exponentially with each consecutive failure, and is then
    capped at the maximum backoff. The first wait can have a distribution of its own.
    """
    group = run.session_groups[session.group_id]
    key = session.entity_key
    exponent = session.failure_count - 1
    if group.first_backoff_distribution != UNSET:
        if exponent == 0:
            return draw_duration_ps(
                run,
                group.first_backoff_distribution,
                key,
                RECONNECT_RANDOM_KEY,
                session.attempt_count,
            )
        exponent -= 1
    floats = float64_view_at(run.float_parameters_array_address)
    offset = group.backoff_parameters_offset
    draw = draw_uniform(run, key, RECONNECT_RANDOM_KEY, session.attempt_count)
    factor = 1 + floats[offset + 1] * (2 * draw - 1)
    return Ps(
        compute_backoff_ps(group.backoff_ps, floats[offset], exponent, factor, group.max_backoff_ps)
    )


def mark_session_open(run: RunState, session_id: SessionId) -> None:
    """Mark a long-lived session as connected, and record the outage that this ends, if any.

    If the session's pings are further apart than the read timeout of a proxy on its path, a timer
    is set to close the session when that timeout expires.
    """
    session = run.sessions[session_id]
    group = run.session_groups[session.group_id]
    if session.lost_at_ps != NEVER:
        primitives.append_queue_entry(
            run, group.outages, session.lost_at_ps, session.detected_at_ps, run.now_ps
        )
    session.state = SessionState.OPEN
    session.lost_at_ps = NEVER
    timeout_ps = find_proxy_read_timeout_ps(run, session)
    is_idle = not group.uses_tcp_keepalive and group.ping_interval_ps > timeout_ps
    set_timer(run, session_id, run.now_ps + timeout_ps if is_idle else NEVER)


def find_proxy_read_timeout_ps(run: RunState, session: SessionRow) -> Ps:
    """Return the shortest read timeout of the proxies that a long-lived session passes through.

    A proxy closes the session if its backend sends no data for that long. Return `NEVER` if no
    proxy has a timeout.
    """
    timeout_ps = NEVER
    entry_id = session.hops.head
    while entry_id != NULL_ROW_INDEX:
        entry = run.queue_entries[entry_id]
        client = run.clients[run.connections[entry.first].app.client_id]
        if client.server_id != NULL_ROW_INDEX and client.retry.timeout_ps >= 0:
            timeout_ps = min(timeout_ps, client.retry.timeout_ps)
        entry_id = entry.next_id
    return timeout_ps


def close_session_connections(run: RunState, session: SessionRow) -> None:
    """Close a long-lived session's TCP connections: the client's, and that of each proxy."""
    while session.hops.head != NULL_ROW_INDEX:
        conn_id, _, _ = primitives.pop_linked_queue_front(run, session.hops)
        close_connection(run, conn_id)
        run.connections[conn_id].app.session_number = 0
        primitives.release_connection(run, conn_id)


def disconnect(run: RunState, session_id: SessionId) -> None:
    """Close a long-lived session whose client has noticed that it has ended.

    The client reconnects after a random delay, unless it is configured to stop at a disconnect.
    """
    session = run.sessions[session_id]
    group = run.session_groups[session.group_id]
    close_session_connections(run, session)
    session.lost_at_ps = min(session.lost_at_ps, run.now_ps)
    session.detected_at_ps = run.now_ps
    if group.stop_condition == STOP_ON_DISCONNECT:
        session.state = SessionState.STOPPED
        session.timer_at_ps = NEVER
        return
    session.state = SessionState.CONNECTING
    delay_ps = draw_duration_ps(
        run,
        group.reconnect_delay_distribution,
        session.entity_key,
        RECONNECT_RANDOM_KEY,
        session.attempt_count,
    )
    set_timer(run, session_id, min(NEVER, run.now_ps + delay_ps))


def get_entry_node_id(run: RunState, conn: ConnectionRow) -> NodeId:
    """Return the ID of a connection's ingress node, or else of the node on which its client runs.

    Return `NULL_ROW_INDEX` for an external client that uses no ingress node.
    """
    return get_first_node(run, run.reaches[conn.reach_id], conn.ingress_node_index)


def has_floating_vip_moved(run: RunState, conn: ConnectionRow) -> bool:
    """Return whether another node now has the VRRP address through which a connection came."""
    reach = run.reaches[conn.reach_id]
    holder_id = run.external_lb.floating_vip_node_id
    if holder_id < 0:
        return False
    if is_host_port_of_external_lb(reach):
        return holder_id != run.int_lists[reach.ingress_node_list_offset + conn.backend_index]
    return reach.ingress_node_count > 0 and holder_id != get_entry_node_id(run, conn)


def are_nodes_separated(
    run: RunState, conn: ConnectionRow, first_id: NodeId, second_id: NodeId
) -> bool:
    """Return whether a partition or a firewall drops a connection's packets between two nodes."""
    if first_id in (NULL_ROW_INDEX, second_id):
        return False
    side = run.nodes[first_id].partition_index
    other_side = run.nodes[second_id].partition_index
    template_id = run.connection_routes_table[conn.connection_routes_id].template_id
    is_encrypted = run.route_templates[template_id].are_ports_hidden_by_ipsec
    kind = TrafficKind.ESP if is_encrypted else TrafficKind.VXLAN
    return (
        (side >= 0 and other_side >= 0 and side != other_side)
        or is_traffic_blocked(run, first_id, second_id, kind)
        or is_traffic_blocked(run, second_id, first_id, kind)
    )


def get_server_state_seen_by_client(run: RunState, conn: ConnectionRow) -> int:
    """Return how a connection's server end would react to a packet, as a `ServerSocketState`.

    The result is `SILENT` if a node failure, a link failure or a partition would drop the packet.
    If the connection's ingress node is down or has lost the floating IP address, that state is also
    stored in the connection, which never recovers.
    """
    entry_node_id = get_entry_node_id(run, conn)
    if has_floating_vip_moved(run, conn):
        conn.server_socket_state = ServerSocketState.SILENT
    if entry_node_id != NULL_ROW_INDEX:
        if run.nodes[entry_node_id].is_down:
            conn.server_socket_state = ServerSocketState.SILENT  # Its IPVS entry is gone for good.
        if run.nodes[entry_node_id].is_cut_off:
            return ServerSocketState.SILENT
    if conn.server_id != NULL_ROW_INDEX:
        node_id = run.servers[conn.server_id].node_id
        if run.nodes[node_id].is_cut_off or are_nodes_separated(run, conn, entry_node_id, node_id):
            return ServerSocketState.SILENT
    if is_stuck_on_dead_path(run, conn):
        return ServerSocketState.SILENT
    if conn.is_closed and conn.server_socket_state != ServerSocketState.SILENT:
        return ServerSocketState.RESET
    return conn.server_socket_state


def find_failed_session_connection(run: RunState, session: SessionRow) -> ConnectionId:
    """Return the ID of a session's failed TCP connection, or `NULL_ROW_INDEX` if all work.

    A session that passes through proxies has several connections. If more than one has failed, the
    one nearest to the client is returned.
    """
    conn_id = NULL_ROW_INDEX
    entry_id = session.hops.head
    while entry_id != NULL_ROW_INDEX:
        entry = run.queue_entries[entry_id]
        if (
            get_server_state_seen_by_client(run, run.connections[entry.first])
            != ServerSocketState.ALIVE
        ):
            conn_id = entry.first
        entry_id = entry.next_id
    return conn_id


def would_session_ping_get_rst(run: RunState, session: SessionRow) -> bool:
    """Return whether the client's next ping on a session with a dead connection triggers an RST.

    IPVS causes an RST once it has removed the backend. A node that has taken over the floating IP
    address also sends one, because it does not know the connection.
    """
    conn_id = find_failed_session_connection(run, session)
    if conn_id == NULL_ROW_INDEX:
        return False
    conn = run.connections[conn_id]
    if has_floating_vip_moved(run, conn):
        return True
    if not run.reaches[conn.reach_id].ipvs_mode or conn.is_closed:
        return False
    node = run.nodes[get_entry_node_id(run, conn)]
    return not (node.is_down or node.is_cut_off or refresh_flow(run, conn))


def update_session_connectivity(run: RunState, session_id: SessionId) -> None:
    """Check whether a long-lived session still works after tasks, nodes or links have changed.

    If one of its connections was reset, the client disconnects at once. If packets are silently
    lost, the session is marked as broken. A broken session whose path works again is reopened.
    """
    session = run.sessions[session_id]
    conn_id = find_failed_session_connection(run, session)
    if conn_id == NULL_ROW_INDEX:
        if session.state == SessionState.BROKEN:  # The link is back, and nobody has noticed.
            session.detected_at_ps = UNSET
            mark_session_open(run, session_id)
    elif get_server_state_seen_by_client(run, run.connections[conn_id]) != ServerSocketState.SILENT:
        disconnect(run, session_id)
    elif session.state == SessionState.OPEN:
        mark_session_broken(run, session_id, conn_id)


def mark_session_broken(run: RunState, session_id: SessionId, conn_id: ConnectionId) -> None:
    """Mark a long-lived session as broken because its connection `conn_id` silently loses packets.

    A timer is set for the client's next ping, or for the timeout at which the client or a proxy
    notices the failure. Without pings, timeouts are counted from now.
    """
    session = run.sessions[session_id]
    client = run.clients[run.connections[conn_id].app.client_id]
    group = run.session_groups[session.group_id]
    is_behind_proxy = client.server_id != NULL_ROW_INDEX
    session.state = SessionState.BROKEN
    session.lost_at_ps = run.now_ps
    session.deadline_ps = session.next_ping_at_ps = NEVER
    last_data_ps = run.now_ps
    if not group.uses_tcp_keepalive:
        phase = draw_uniform(run, session.entity_key, PING_RANDOM_KEY, session.attempt_count)
        last_data_ps -= int(phase * group.ping_interval_ps)
    # A proxy answers TCP keepalives itself.
    if group.ping_interval_ps and not (group.uses_tcp_keepalive and is_behind_proxy):
        session.deadline_ps = last_data_ps + group.ping_interval_ps + group.ping_timeout_ps
        if group.client_sends_pings:
            session.next_ping_at_ps = last_data_ps + group.ping_interval_ps
            session.ping_retransmit_interval_ps = compute_min_rto_ps(
                run.connections[conn_id].handshake_rtt_ps
            )
    if is_behind_proxy:
        timeout_ps = min(
            client.socket.dead_peer_timeout_ps, find_proxy_read_timeout_ps(run, session)
        )
        if timeout_ps < NEVER:
            session.deadline_ps = min(
                session.deadline_ps, max(run.now_ps, last_data_ps + timeout_ps)
            )
    set_timer(run, session_id, min(session.next_ping_at_ps, session.deadline_ps))


@entry_point
def update_sessions_connectivity(run: RunState, session_ids: Int64Array) -> None:
    """Check which of these long-lived sessions have failed or recovered after a change."""
    for index in range(len(session_ids)):
        session_id = SessionId(session_ids[index])
        state = run.sessions[session_id].state
        if state in (SessionState.OPEN, SessionState.BROKEN):
            update_session_connectivity(run, session_id)
