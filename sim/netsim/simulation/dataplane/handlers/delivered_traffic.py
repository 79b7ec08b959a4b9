"""Counts the traffic between each source and backend, which says whose traffic a link carries."""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.simulation.dataplane.handlers.opcodes import PacketKind
from netsim.simulation.dataplane.handlers.primitives import is_in_measured_period
from netsim.simulation.dataplane.tables import RunState, Skb
from netsim.simulation.dataplane.tables.ids import ConnectionRoutesId, RouteId


def count_delivered_packets(
    run: RunState,
    routes_id: ConnectionRoutesId,
    route_id: RouteId,
    packets: int,
    payload_bytes: int,
) -> None:
    """Count packets that have passed one of the routes of a connection."""
    if routes_id == NULL_ROW_INDEX or not is_in_measured_period(run):
        return
    routes = run.connection_routes_table[routes_id]
    if route_id in (routes.syn_route_id, routes.request_route_id, routes.response_ack_route_id):
        routes.request_packet_count += packets
        routes.request_payload_bytes += payload_bytes
    else:
        routes.response_packet_count += packets
        routes.response_payload_bytes += payload_bytes


def count_delivered_skb(run: RunState, skb: Skb) -> None:
    """Count an skb that has reached its destination host."""
    conn_id = skb.owner_id
    if skb.kind <= PacketKind.SYN_RESET:
        conn_id = run.attempts[skb.owner_id].connection_id
    elif skb.kind <= PacketKind.ACK:
        conn_id = run.tcp_streams[skb.owner_id].connection_id
    if conn_id != NULL_ROW_INDEX:
        routes_id = run.connections[conn_id].connection_routes_id
        if skb.kind == PacketKind.UDP:
            routes_id = run.attempts[skb.owner_id].connection_routes_id
        count_delivered_packets(run, routes_id, skb.route_id, skb.packet_count, skb.payload_bytes)
