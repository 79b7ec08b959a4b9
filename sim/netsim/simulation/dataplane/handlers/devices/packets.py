"""The events of a packet on its way: it reaches a link, a node or its socket, or it is lost."""

from netsim.core.jit.records import NULL_ROW_INDEX, view_memory_after_struct
from netsim.network.linux.conntrack.layout import RESULT_ACCEPTED, RESULT_NO_DESTINATION
from netsim.results.records.latency_components import LatencyComponent
from netsim.simulation.dataplane.handlers.devices import conntrack
from netsim.simulation.dataplane.handlers.devices.delivered_traffic import count_delivered_skb
from netsim.simulation.dataplane.handlers.devices.drops import note_drop
from netsim.simulation.dataplane.handlers.devices.ipvs import VERDICT_ROUTES_NOT_CACHED
from netsim.simulation.dataplane.handlers.devices.nic_rx import receive_skb
from netsim.simulation.dataplane.handlers.devices.nic_tx import (
    is_in_incast,
    select_link_id,
    transmit_skb_over_link,
)
from netsim.simulation.dataplane.handlers.devices.qdisc import (
    dequeue_from_qdisc,
    enqueue_in_qdisc,
    must_wait_in_qdisc,
    schedule_dequeue,
)
from netsim.simulation.dataplane.handlers.devices.skb import (
    add_elapsed_time_to_skb_latency,
    get_next_hop,
)
from netsim.simulation.dataplane.handlers.devices.wire_loss import split_into_packets
from netsim.simulation.dataplane.handlers.engine import upcalls
from netsim.simulation.dataplane.handlers.engine.opcodes import DropCause, PacketKind
from netsim.simulation.dataplane.handlers.engine.primitives import call_unit
from netsim.simulation.dataplane.handlers.engine.registry import Event, event
from netsim.simulation.dataplane.tables import NEVER, RunState
from netsim.simulation.dataplane.tables.failures import Reason
from netsim.simulation.dataplane.tables.hosts import HAS_FAIR_QUEUEING
from netsim.simulation.dataplane.tables.ids import HopId, LinkId, NodeId, Ps, SkbId


@event()
def handle_link_arrival(run: RunState, skb_id: SkbId, hop_id: HopId) -> None:
    """Transmit an skb that has reached a link, unless it has to wait in fq_codel."""
    hop = run.hops[hop_id]
    if run.links[hop.link_or_node_id].feature_flags & HAS_FAIR_QUEUEING:
        link_id = select_link_id(run, skb_id, hop)
        if must_wait_in_qdisc(run, run.links[link_id]):
            enqueue_in_qdisc(run, link_id, skb_id, hop)
            return
    elif run.skbs[skb_id].packet_count > 1 and is_in_incast(run, skb_id, hop):
        split_into_packets(run, skb_id)
        return
    transmit_or_drop(run, skb_id, hop_id)


@event()
def send_from_qdisc(run: RunState, link_id: LinkId) -> None:
    """Hand the next skb of fq_codel to its NIC, whose ring has room."""
    if run.links[link_id].dequeue_at_ps != run.now_ps:
        return
    run.links[link_id].dequeue_at_ps = NEVER
    skb_id, run.qdisc_wait_ps = dequeue_from_qdisc(run, link_id)
    if skb_id != NULL_ROW_INDEX:
        skb = run.skbs[skb_id]
        hop_ids = view_memory_after_struct(run.routes[skb.route_id])
        transmit_or_drop(run, skb_id, hop_ids[skb.next_hop_index])
    run.qdisc_wait_ps = Ps(0)
    schedule_dequeue(run, link_id)


def transmit_or_drop(run: RunState, skb_id: SkbId, hop_id: HopId) -> None:
    """Send an skb over a link, and handle its loss if the link drops it."""
    if run.link_fault_count:
        cause = call_unit(run, Event.transmit_with_faults(skb_id, hop_id))
    else:
        cause = transmit_skb_over_link(run, skb_id, hop_id)
    if cause == DropCause.RESOURCE:
        report_full_link(run, skb_id, select_link_id(run, skb_id, run.hops[hop_id]))
    elif cause != DropCause.NONE:
        upcalls.dropped(run, skb_id, cause)


@event()
def report_full_link(run: RunState, skb_id: SkbId, link_id: LinkId) -> None:
    """Hand over an skb that the queue of a link has dropped."""
    note_drop(run, skb_id, Reason.LINK_FULL, link_id)
    upcalls.dropped(run, skb_id, DropCause.RESOURCE)


@event()
def handle_rx_ring_arrival(run: RunState, skb_id: SkbId, hop_id: HopId) -> None:
    """Receive an skb on a node. If it opens a connection, IPVS may pick its backend here."""
    skb = run.skbs[skb_id]
    hop = run.hops[hop_id]
    verdict = RESULT_ACCEPTED
    if run.nodes[hop.link_or_node_id].is_down:
        lose_skb(run, skb_id, hop.link_or_node_id)
        return
    if hop.selects_backend and skb.kind in (PacketKind.SYN, PacketKind.UDP):
        verdict = conntrack.admit_at_ingress(run, skb)
        if verdict == VERDICT_ROUTES_NOT_CACHED:
            return
        hop = get_next_hop(run, skb)
    run.handled_resource_event_count += 1
    if verdict < 0:
        cause = (
            DropCause.NO_BACKEND
            if verdict == RESULT_NO_DESTINATION
            else DropCause.CONNTRACK_OR_IPVS
        )
        upcalls.dropped(run, skb_id, cause)
    elif not receive_skb(run, skb_id, hop):
        reason = Reason.MTU if skb.payload_bytes > hop.max_payload_bytes else Reason.RING_FULL
        note_drop(run, skb_id, reason, hop.link_or_node_id)
        upcalls.dropped(run, skb_id, DropCause.RESOURCE)


@event()
def deliver_skb(run: RunState, skb_id: SkbId) -> None:
    """Pass a packet buffer (skb) that has reached its destination host to TCP or UDP."""
    add_elapsed_time_to_skb_latency(
        run, skb_id, LatencyComponent.WIRE, run.skbs[skb_id].last_packet_arrival_ps
    )
    if run.settings.counts_delivered_traffic:
        count_delivered_skb(run, run.skbs[skb_id])
    upcalls.delivered(run, skb_id)


@event()
def lose_skb(run: RunState, skb_id: SkbId, node_id: NodeId) -> None:
    """Drop an skb that is inside a node without power."""
    note_drop(run, skb_id, Reason.NODE_DOWN, node_id)
    upcalls.dropped(run, skb_id, DropCause.SILENT)
