"""Lets the small skbs that a window releases together travel as one, which saves events.

On a long path, TCP builds skbs of only a few packets. While nothing competes with them, they stay
back to back. Each of these parts of a train still has its own fixed CPU costs and its own ACK.
"""

from netsim.network.linux.congestion import steps
from netsim.network.linux.flow_hash import get_packet_hash
from netsim.network.linux.qdisc import CODEL_TARGET_PS, SHALLOW_BUFFER_BYTES
from netsim.network.stage import StageExecutionContext
from netsim.simulation.dataplane.handlers.devices.link_faults import is_route_impaired
from netsim.simulation.dataplane.handlers.devices.nic_tx import (
    compute_transmit_ps,
    select_flow_link_id,
)
from netsim.simulation.dataplane.handlers.devices.skb import get_hop
from netsim.simulation.dataplane.tables import LinkTransmitQueue, RunState, TcpStream
from netsim.simulation.dataplane.tables.ids import Ps

#: A node passes a train on only when all of it has arrived. To limit that error, a round trip must
#: be this many times longer than the train.
MIN_TRAINS_PER_RTT = 32
#: TCP does not react to a queue below this part of a round trip (hystart_update in tcp_cubic.c).
MIN_QUEUES_PER_RTT = 8


def is_contended(run: RunState, link: LinkTransmitQueue, rtt_ps: Ps) -> bool:
    """Return whether a link's queue is long enough to matter, or a few trains could overflow it."""
    queue_ps = max(0, link.busy_until_ps - run.now_ps) + compute_transmit_ps(link, link.qdisc_bytes)
    return (
        queue_ps > min(rtt_ps // MIN_QUEUES_PER_RTT, CODEL_TARGET_PS)
        or 0 <= link.buffer_bytes < SHALLOW_BUFFER_BYTES
        or run.now_ps < link.incast_until_ps
    )


def plan_train(run: RunState, stream: TcpStream, skb_bytes: int) -> tuple[int, Ps]:
    """Return how many of a stream's next skbs may travel together, and the time between them."""
    window = run.congestion_states[stream.congestion_id]
    conn = run.connections[stream.connection_id]
    flow_hash = get_packet_hash(conn.flow_hash, stream.is_server_to_client)
    if (
        stream.is_bulk
        or conn.drop_reason
        or steps.has_history(window)  # It is paced, or has met congestion.
        or is_route_impaired(run, stream.route_id, flow_hash)
    ):
        return 1, Ps(0)
    route = run.routes[stream.route_id]
    max_ps = window.srtt_ps // MIN_TRAINS_PER_RTT
    gap_ps = Ps(1)
    for index in range(route.hop_count):
        hop = get_hop(run, route, index)
        if hop.context == StageExecutionContext.LINK:
            link = run.links[select_flow_link_id(run, flow_hash, stream.route_id, hop)]
            if is_contended(run, link, Ps(window.srtt_ps)):
                return 1, Ps(0)
            gap_ps = max(gap_ps, compute_transmit_ps(link, skb_bytes))
    return max(1, min(run.settings.max_skb_bytes // skb_bytes, max_ps // gap_ps)), gap_ps
