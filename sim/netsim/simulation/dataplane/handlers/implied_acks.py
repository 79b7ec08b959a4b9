"""ACKs that are not simulated as skbs. They load all links and cores on their route at once."""

from netsim.core.jit.compiled import always_inline
from netsim.network.stage import StageExecutionContext
from netsim.simulation.dataplane.handlers.cpu import (
    add_softirq_work,
    compute_duration_with_steal_and_smt_ps,
)
from netsim.simulation.dataplane.handlers.delivered_traffic import count_delivered_packets
from netsim.simulation.dataplane.handlers.nic_rx import select_ring
from netsim.simulation.dataplane.handlers.nic_tx import (
    compute_sparse_flow_start_ps,
    compute_transmit_ps,
    count_sent_packets,
    select_flow_link_id,
    spend_burst_credit,
)
from netsim.simulation.dataplane.handlers.primitives import is_in_measured_period, record_busy_time
from netsim.simulation.dataplane.handlers.skb import compute_hop_processing_time_ps, get_hop
from netsim.simulation.dataplane.setup.route import MIN_FRAME_BYTES
from netsim.simulation.dataplane.tables import (
    HAS_BURST_CREDIT,
    HAS_PACKET_RATE_LIMIT,
    NEVER,
    ConnectionRow,
    HopRow,
    LinkTransmitQueue,
    RunState,
    TcpSocket,
)
from netsim.simulation.dataplane.tables.ids import Ps, RouteId


def get_ack_route_id(run: RunState, conn: ConnectionRow, is_from_client: int) -> RouteId:
    """Return the route of the packets without data that one end of a connection sends."""
    routes = run.connection_routes_table[conn.connection_routes_id]
    return routes.response_ack_route_id if is_from_client else routes.request_ack_route_id


def charge_acks(
    run: RunState, conn: ConnectionRow, is_from_client: int, count: int, prepaid_count: int = 0
) -> Ps:
    """Add ACKs to the work and the counters of their devices, and return the delay of the first.

    The stage `tcp.ack` of the data has already paid for sending `prepaid_count` of them to a NIC.
    """
    route_id = get_ack_route_id(run, conn, is_from_client)
    if run.settings.counts_delivered_traffic:
        count_delivered_packets(run, conn.connection_routes_id, route_id, count, 0)
    route, time_ps = run.routes[route_id], Ps(0)
    for index in range(route.hop_count):
        hop = get_hop(run, route, index)
        if hop.context == StageExecutionContext.LINK:
            link = run.links[select_flow_link_id(run, conn.flow_hash, hop)]
            if run.link_fault_count and link.is_down:
                break
            time_ps += occupy_link(
                run, link, count, max(hop.overhead_bytes, MIN_FRAME_BYTES) * count
            )
        elif hop.context == StageExecutionContext.SOFTIRQ:
            hop.passed_packet_count += count * is_in_measured_period(run)
            unpaid_count = count - (prepaid_count if index == 0 and route.hop_count > 1 else 0)
            if unpaid_count > 0:
                time_ps += occupy_core(run, hop, conn.flow_hash, unpaid_count)
        else:
            time_ps += compute_hop_processing_time_ps(run, hop, 0, 1)
    return time_ps


def occupy_link(run: RunState, link: LinkTransmitQueue, packets: int, wire_bytes: int) -> Ps:
    """Keep a link busy with packets that are not an skb, and return the delay of one."""
    wait_ps = max(0, compute_sparse_flow_start_ps(run, link) - run.now_ps)
    start_ps = max(run.now_ps, link.busy_until_ps)
    transmit_ps = compute_transmit_ps(link, wire_bytes)
    if link.feature_flags & HAS_PACKET_RATE_LIMIT:
        transmit_ps = max(transmit_ps, packets * link.min_packet_interval_ps)
    if link.feature_flags & HAS_BURST_CREDIT:
        transmit_ps += spend_burst_credit(link, start_ps, wire_bytes)
    link.busy_until_ps = start_ps + transmit_ps
    record_busy_time(run, link.resource_counters_id, start_ps, link.busy_until_ps)
    count_sent_packets(run, link, start_ps, packets, wire_bytes)
    return wait_ps + transmit_ps // packets


def occupy_core(run: RunState, hop: HopRow, flow_hash: int, packets: int) -> Ps:
    """Keep the core of a flow busy with empty packets, and return the delay of one."""
    node_id = hop.link_or_node_id
    cost_ps = packets * compute_hop_processing_time_ps(run, hop, 0, 1)
    if cost_ps == 0 or run.nodes[node_id].is_down:
        return Ps(0)
    ring = select_ring(run, hop, flow_hash)
    cost_ps = compute_duration_with_steal_and_smt_ps(run, node_id, cost_ps)
    start_ps = add_softirq_work(run, node_id, ring.core_index, cost_ps)
    record_busy_time(run, ring.resource_counters_id, start_ps, start_ps + cost_ps)
    return start_ps + cost_ps // packets - run.now_ps


def clear_pending_ack(socket: TcpSocket) -> None:
    """Note that a socket has acknowledged all that it has received."""
    socket.ack_due_ps, socket.ack_pending_bytes = NEVER, 0


@always_inline
def charge_overdue_ack(run: RunState, conn: ConnectionRow, is_client: int) -> None:
    """Catch up on a delayed ACK whose timer has expired without an event."""
    socket = conn.client_socket if is_client else conn.server_socket
    if socket.ack_due_ps < run.now_ps:
        clear_pending_ack(socket)
        socket.is_interactive = 0
        charge_acks(run, conn, is_client, 1)
