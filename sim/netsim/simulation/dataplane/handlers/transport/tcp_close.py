"""How a TCP connection ends: FIN, RST and TIME_WAIT."""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.conntrack.layout import (
    CLOSED_BY_CLIENT,
    CLOSED_BY_CLIENT_WITH_REUSE,
    CLOSED_BY_SERVER,
    CLOSED_WITHOUT_TIME_WAIT,
    conntrack_state_at,
)
from netsim.network.linux.conntrack.ports import try_enter_time_wait
from netsim.network.linux.flow_hash import get_packet_hash
from netsim.simulation.dataplane.handlers.devices.routing import get_connection_routes
from netsim.simulation.dataplane.handlers.devices.skb import create_skb, forward_skb
from netsim.simulation.dataplane.handlers.engine.opcodes import (
    CLIENT_FIN,
    SERVER_FIN,
    PacketKind,
    ServerSocketState,
)
from netsim.simulation.dataplane.handlers.transport.implied_acks import get_ack_route_id
from netsim.simulation.dataplane.randomness.keys import RandomKeyPurpose, derive_key
from netsim.simulation.dataplane.tables import ConnectionRow, RunState
from netsim.simulation.dataplane.tables.ids import ConnectionId


def send_fin(run: RunState, conn_id: ConnectionId, side: int) -> None:
    """Send a TCP FIN from the client or the server: `side` is `CLIENT_FIN` or `SERVER_FIN`.

    The client's FIN counts as two packets, to include its ACK of the server's FIN. Nothing waits
    for these packets.
    """
    conn = run.connections[conn_id]
    route_id = get_ack_route_id(run, conn, int(side == CLIENT_FIN))
    key = derive_key(conn.entity_key, RandomKeyPurpose.FIN, side)
    skb_id = create_skb(
        run,
        route_id,
        key,
        get_packet_hash(conn.flow_hash, side),
        PacketKind.FIN,
        conn_id,
        transmission_id=side,
    )
    run.skbs[skb_id].packet_count = 1 if side == SERVER_FIN else 2
    forward_skb(run, skb_id, run.now_ps)


def send_reset(run: RunState, conn_id: ConnectionId, key: int) -> None:
    """Send an RST from the server's kernel to the client.

    `key` identifies the packet, for random loss and for ordering simultaneous events.
    """
    route_id = get_connection_routes(run, conn_id).request_ack_route_id
    flow_hash = get_packet_hash(run.connections[conn_id].flow_hash, 1)
    skb_id = create_skb(run, route_id, key, flow_hash, PacketKind.RESET, conn_id)
    forward_skb(run, skb_id, run.now_ps)


def enter_time_wait(run: RunState, conn: ConnectionRow) -> int:
    """Decide which side of a closing connection keeps TIME_WAIT. Return a `CLOSED_*` constant."""
    reach = run.reaches[conn.reach_id]
    tables = conntrack_state_at(run.conntrack_tables_address)
    if conn.server_socket_state in (ServerSocketState.CLOSING, ServerSocketState.RESET):
        return CLOSED_BY_SERVER
    if (
        reach.time_wait_counter_id != NULL_ROW_INDEX
        and conn.handshake_rtt_ps > 0
        and not try_enter_time_wait(tables, reach.time_wait_counter_id, run.now_ps)
    ):
        return CLOSED_WITHOUT_TIME_WAIT
    return CLOSED_BY_CLIENT_WITH_REUSE if reach.reuses_time_wait else CLOSED_BY_CLIENT
