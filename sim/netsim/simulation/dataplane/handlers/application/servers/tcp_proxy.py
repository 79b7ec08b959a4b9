"""A proxy in TCP mode, which ties each client's connection to one member of a replica set.

A connection is tied by its first request. Once that is answered, the proxy is transparent: the
client hears nothing while the member is silent, and gets a reset when the member or the proxy gives
up. The requests themselves travel in the proxy's pool to that member.
"""

from netsim.core.jit.compiled import accesses_free_rows
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.application.attempt import has_server_exited
from netsim.simulation.dataplane.handlers.application.socket_events import handle_reset
from netsim.simulation.dataplane.handlers.devices.conntrack import track_server_reset
from netsim.simulation.dataplane.handlers.engine.opcodes import ServerSocketState
from netsim.simulation.dataplane.handlers.engine.primitives import schedule_after
from netsim.simulation.dataplane.handlers.engine.registry import Event, event
from netsim.simulation.dataplane.handlers.transport.tcp_close import send_reset
from netsim.simulation.dataplane.randomness.keys import SimultaneousEventPriority
from netsim.simulation.dataplane.tables import RunState
from netsim.simulation.dataplane.tables.failures import ServingPhase
from netsim.simulation.dataplane.tables.ids import AttemptId, ClientId, ConnectionId, Ps


def is_tied_to_silent_member(run: RunState, conn_id: ConnectionId) -> bool:
    """Return whether nothing that a client sends on its connection to a proxy gets an answer.

    Behind a VIP, IPVS resets the connections to a lost member, which the proxy's pool finds out.
    """
    tie = run.ties[conn_id]
    if not run.connections[conn_id].was_tied or not tie.client_number or tie.server_id < 0:
        return False
    pool = run.clients[ClientId(tie.client_number - 1)]
    if run.reaches[pool.resolver.reach_id].ipvs_mode:
        return False
    member = run.servers[tie.server_id]
    if member.is_unreachable or member.node_id == pool.node_id:
        return member.is_unreachable != 0
    near = run.nodes[pool.node_id]
    far = run.nodes[member.node_id]
    is_split = min(near.partition_index, far.partition_index) >= 0
    is_separated = is_split and near.partition_index != far.partition_index
    return is_separated or near.is_cut_off != 0 or far.is_cut_off != 0


def reset_client_connection(run: RunState, conn_id: ConnectionId) -> None:
    """Let a proxy close a connection of one of its clients, if it is still open."""
    conn = run.connections[conn_id]
    if not conn.is_closed and conn.server_socket_state < ServerSocketState.RESET:
        conn.server_socket_state = ServerSocketState.RESET
        track_server_reset(run, conn_id)
        send_reset(run, conn_id, conn.entity_key)


def start_server_timeout(run: RunState, attempt_id: AttemptId) -> None:
    """Start the proxy's `timeout` for a request that waits for a silent member.

    The further messages on a shared connection keep that timeout from expiring.
    """
    attempt = run.attempts[attempt_id]
    conn = run.connections[attempt.connection_id]
    pool_id = ClientId(run.ties[attempt.connection_id].client_number - 1)
    timeout_ps = run.clients[pool_id].retry.timeout_ps
    if timeout_ps >= 0 and not conn.is_shared:
        phase = SimultaneousEventPriority.TIMEOUT
        expiry = Event.handle_server_timeout(attempt_id)
        schedule_after(run, timeout_ps, phase, attempt.entity_key, expiry)


@event(unit="replica_sets")
def handle_server_timeout(run: RunState, attempt_id: AttemptId) -> None:
    """Close the connection of a request that is still waiting for a silent member."""
    attempt = run.attempts[attempt_id]
    if not attempt.is_finished and attempt.serving_phase == ServingPhase.NOT_ARRIVED:
        reset_client_connection(run, attempt.connection_id)


@event(unit="replica_sets")
def pass_result_to_client(run: RunState, attempt_id: AttemptId, outcome: int) -> None:
    """Note the task that has answered a proxy's call. If none has, reset the client."""
    attempt = run.attempts[attempt_id]
    request = run.requests[attempt.request_id]
    parent_id = request.parent_attempt_id
    if parent_id == NULL_ROW_INDEX or request.is_abandoned or has_server_exited(run, parent_id):
        return
    conn_id = run.attempts[parent_id].connection_id
    conn = run.connections[conn_id]
    if outcome == RequestOutcome.COMPLETED:
        run.ties[conn_id].client_number = attempt.client_id + 1
        run.connections[conn_id].was_tied = 1
        run.ties[conn_id].server_id = run.connections[attempt.connection_id].server_id
    elif outcome != RequestOutcome.SERVER_ERROR and not conn.is_udp:
        reset_client_connection(run, conn_id)


@event(unit="replica_sets")
@accesses_free_rows
def close_connections_to_member(run: RunState, client_id: ClientId, first_id: int) -> None:
    """Close a proxy's pool to a member that it has ejected, and the connections tied to that.

    Each connection gets an event of its own, because one event may allocate only a few rows.
    """
    for conn_id in ConnectionId.range(ConnectionId(first_id), run.connections.rows):
        conn = run.connections[conn_id]
        if conn.reference_count <= 0 or conn.is_closed:
            continue
        if run.ties[conn_id].client_number == client_id + 1:
            reset_client_connection(run, conn_id)
        elif conn.app.client_id == client_id:
            handle_reset(run, conn_id)
        else:
            continue
        following = Event.close_connections_to_member(client_id, conn_id + 1)
        schedule_after(run, Ps(1), SimultaneousEventPriority.TIMEOUT, conn.entity_key, following)
        return
