"""UDP: each datagram reaches its receiver's socket buffer, or is lost.

A socket is one flow in conntrack and IPVS. Like a SYN, its first datagram creates the entries and
selects a backend. Later datagrams follow the entries, even to a task that has exited.
"""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.conntrack.layout import RESULT_NO_CONNTRACK_ENTRY
from netsim.network.linux.udp import can_receive_buffer_accept_datagram
from netsim.network.stage import StageExecutionContext
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.devices import conntrack
from netsim.simulation.dataplane.handlers.devices.drops import note_connection_drop
from netsim.simulation.dataplane.handlers.devices.routing import get_connection_routes
from netsim.simulation.dataplane.handlers.devices.skb import (
    create_skb,
    forward_skb,
    get_next_hop,
    get_skb_connection,
)
from netsim.simulation.dataplane.handlers.engine import upcalls
from netsim.simulation.dataplane.handlers.engine.opcodes import DropCause, PacketKind
from netsim.simulation.dataplane.handlers.engine.primitives import (
    count_arrival_at_resource,
    count_drop_at_resource,
)
from netsim.simulation.dataplane.handlers.engine.registry import event
from netsim.simulation.dataplane.handlers.transport.listener import (
    is_destination_unreachable,
    is_port_closed,
)
from netsim.simulation.dataplane.handlers.transport.tcp_handshake import get_connect_failure_outcome
from netsim.simulation.dataplane.tables import ConnectionRow, Datagram, RunState
from netsim.simulation.dataplane.tables.failures import Reason
from netsim.simulation.dataplane.tables.ids import ConnectionId, DatagramId, RouteId, SkbId


def use_for_datagrams(conn: ConnectionRow) -> None:
    """Make a new socket a UDP socket, which needs no handshake and no accept()."""
    conn.is_udp = conn.is_accepted = 1


def route_datagram(run: RunState, datagram: Datagram, conn_id: ConnectionId) -> RouteId:
    """Pass a datagram through its sender's conntrack and IPVS, and return its route.

    The result is `NULL_ROW_INDEX` if `is_route_missing`, or if the datagram is dropped, for the
    reason that `get_connect_failure_outcome` gives.
    """
    conn = run.connections[conn_id]
    is_first = not conn.was_admitted
    if run.reaches[conn.reach_id].is_backend_chosen_by_sender:
        verdict = conntrack.admit_or_note_drop(run, conn_id)
        if verdict < 0:
            return NULL_ROW_INDEX
        is_first = verdict == RESULT_NO_CONNTRACK_ENTRY
    datagram.connection_id = conn_id
    datagram.connection_routes_id = conn.connection_routes_id
    routes = get_connection_routes(run, conn_id)
    return routes.syn_route_id if is_first else routes.request_route_id


def send_datagram(
    run: RunState, datagram_id: DatagramId, route_id: RouteId, size_bytes: int, key: int
) -> None:
    """Send a datagram on the route from `route_datagram`. `readable` or `failed` follows."""
    flow_hash = run.connections[run.datagrams[datagram_id].connection_id].flow_hash
    skb_id = create_skb(
        run,
        route_id,
        key,
        flow_hash,
        PacketKind.UDP,
        datagram_id,
        payload_bytes=size_bytes,
        tracks_latency=True,
    )
    forward_skb(run, skb_id, run.now_ps)


@event(unit="udp")
def receive_datagram(run: RunState, skb_id: SkbId) -> None:
    """Report a datagram that has reached its host as readable, or as lost."""
    datagram = run.datagrams[run.skbs[skb_id].owner_id]
    outcome = add_to_receive_buffer(run, datagram)
    if outcome == RequestOutcome.COMPLETED:
        upcalls.readable(run, skb_id)
    else:
        upcalls.failed(run, datagram.owner_id, outcome)


def add_to_receive_buffer(run: RunState, datagram: Datagram) -> int:
    """Charge a datagram to its receiver's socket if possible, and return a `RequestOutcome`."""
    conn = run.connections[datagram.connection_id]
    routes = run.connection_routes_table[datagram.connection_routes_id]
    if is_destination_unreachable(run, conn, routes.server_id):
        note_connection_drop(run, conn, Reason.TASK_GONE)
        return RequestOutcome.TIMEOUT
    if routes.server_id == NULL_ROW_INDEX:
        return RequestOutcome.COMPLETED
    server = run.servers[routes.server_id]
    if is_port_closed(run, conn, server):
        return RequestOutcome.REFUSED
    if routes.crosses_nic:
        datagram.truesize_bytes = datagram.via_nic_truesize_bytes
    if not can_receive_buffer_accept_datagram(
        server.udp_buffered_bytes,
        datagram.truesize_bytes,
        server.udp_buffer_bytes,
        server.forbids_udp_buffer_overfill,
    ):
        count_arrival_at_resource(run, server.resource_counters_id)
        count_drop_at_resource(run, server.resource_counters_id)
        return RequestOutcome.BUFFER_FULL
    server.udp_buffered_bytes += datagram.truesize_bytes
    datagram.receiver_process_epoch = server.process_epoch
    return RequestOutcome.COMPLETED


@event(unit="udp")
def fail_dropped_datagram(run: RunState, skb_id: SkbId, cause: int) -> None:
    """Report a dropped datagram as failed, with an error that says where it was lost."""
    skb = run.skbs[skb_id]
    if cause == DropCause.SILENT:
        outcome = RequestOutcome.TIMEOUT
    elif cause != DropCause.RESOURCE:
        outcome = get_connect_failure_outcome(get_skb_connection(run, skb))
    else:
        hop = get_next_hop(run, skb)
        if hop.context == StageExecutionContext.LINK:
            outcome = RequestOutcome.QUEUE_FULL
        elif skb.payload_bytes > hop.max_payload_bytes:
            outcome = RequestOutcome.MTU
        else:
            outcome = RequestOutcome.RING_FULL
    upcalls.failed(run, run.datagrams[skb.owner_id].owner_id, outcome)
