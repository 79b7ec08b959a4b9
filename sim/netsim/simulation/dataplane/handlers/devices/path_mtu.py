"""Path MTU discovery of external hosts that send to a container.

The container announces an MSS that is too large for its node's NIC, or for a tunnel of the routing
mesh. The last router or the entry node drops the first full segments and returns an ICMP error, and
the host sends smaller ones. Routes always have the smaller MSS, so the segments are held at that
place for a round trip instead.
"""

from netsim.core.jit.records import view_as_int64_array
from netsim.network.traffic import TrafficKind
from netsim.simulation.dataplane.handlers.devices.drops import (
    is_traffic_blocked,
    note_connection_drop,
)
from netsim.simulation.dataplane.handlers.engine.opcodes import DropCause, PacketKind
from netsim.simulation.dataplane.handlers.engine.primitives import schedule_event
from netsim.simulation.dataplane.handlers.engine.registry import Event
from netsim.simulation.dataplane.randomness.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
)
from netsim.simulation.dataplane.randomness.random_streams import uniform
from netsim.simulation.dataplane.tables import TCP, RunState
from netsim.simulation.dataplane.tables.failures import Reason
from netsim.simulation.dataplane.tables.ids import HopId, NodeId, SkbId

#: The result of `discover_path_mtu` for an skb that can be sent now. It is not a `DropCause`.
SKB_FITS_PATH_MTU = -1


def discover_path_mtu(run: RunState, skb_id: SkbId, hop_id: HopId, node_id: NodeId) -> int:
    """Simulate path MTU discovery for an external host's data at the node `node_id`.

    If the data is too large for the node's NIC or tunnel and the client has not cached the path
    MTU, the packet buffer (skb) is delayed by one round trip. This stands for the ICMP error and
    the retransmission. If the node's ICMP errors are blocked, the skb is lost.

    Return `SKB_FITS_PATH_MTU` if it can be sent now, `DropCause.SILENT` if it is lost, or
    `DropCause.NONE` if it will arrive at the hop `hop_id` again later.
    """
    skb = run.skbs[skb_id]
    if skb.kind != PacketKind.DATA:
        return SKB_FITS_PATH_MTU
    stream = run.tcp_streams[skb.owner_id]
    conn = run.connections[stream.connection_id]
    if stream.written_offset - stream.received_offset <= stream.mss_bytes:
        return SKB_FITS_PATH_MTU
    if is_traffic_blocked(run, node_id, node_id, TrafficKind.ICMP):
        conn.exceeded_mtu = 1
        note_connection_drop(run, conn, Reason.BLOCKED, node_id)
        return DropCause.SILENT
    # Each connection comes from a random client. A cache entry has a client and node, and
    # the time at which resent data arrives.
    client_count = run.reaches[conn.reach_id].external_client_host_count
    key = 1 + int(uniform(conn.entity_key, 0) * client_count) + node_id * client_count
    memory = view_as_int64_array(run)
    entry = (
        run.int_lists.first
        + run.outside.path_mtu_cache_offset
        + 2 * (key % run.outside.path_mtu_cache_size)
    )
    resent_at_ps = memory[entry + 1]
    if memory[entry] != key or run.now_ps > resent_at_ps + TCP.path_mtu_expiry_ps:
        resent_at_ps = run.now_ps + conn.handshake_rtt_ps
        memory[entry] = key
        memory[entry + 1] = resent_at_ps
    if run.now_ps >= resent_at_ps:
        return SKB_FITS_PATH_MTU
    skb.last_packet_arrival_ps += resent_at_ps - run.now_ps
    schedule_event(
        run,
        resent_at_ps,
        SimultaneousEventPriority.ARRIVAL,
        derive_key(skb.entity_key, RandomKeyPurpose.HOP, skb.next_hop_index),
        Event.handle_link_arrival(skb_id, hop_id),
    )
    return DropCause.NONE
