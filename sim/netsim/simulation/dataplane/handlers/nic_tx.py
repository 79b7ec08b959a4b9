"""The transmit path: NIC transmit queues and switch ports.

An skb of several packets leaves as a train. The next hop sees the first packet as soon as it has
been sent. The link stays busy until the last packet has been sent, which cannot happen before that
packet has arrived. All packets but the last are full.
"""

from netsim.core.jit.compiled import always_inline
from netsim.core.jit.records import NULL_ROW_INDEX, view_as_int64_array
from netsim.network.linux import shaping
from netsim.network.linux.gro import (
    CONCURRENT_FLOW_HASH_BUCKETS,
    hash_to_concurrent_flow_bucket,
)
from netsim.network.linux.qdisc import get_nic_ring_backlog_skbs, select_flow_queue
from netsim.network.stage import select_parallel_link_for_flow
from netsim.results.records.latency_components import LatencyComponent
from netsim.simulation.dataplane import tables
from netsim.simulation.dataplane.handlers.opcodes import DropCause, PacketKind
from netsim.simulation.dataplane.handlers.primitives import (
    append_queue_entry,
    count_arrival_at_resource,
    count_drop_at_resource,
    pop_linked_queue_front,
    record_busy_time,
    record_queueing_delay,
)
from netsim.simulation.dataplane.handlers.skb import add_elapsed_time_to_skb_latency, forward_skb
from netsim.simulation.dataplane.handlers.tcp_loss import record_partial_loss
from netsim.simulation.dataplane.handlers.tsq import record_nic_departure
from netsim.simulation.dataplane.keys import RandomKeyPurpose, derive_key
from netsim.simulation.dataplane.random_streams import PROBABILITY_RESOLUTION, uniform
from netsim.simulation.dataplane.setup.route import (
    BYTE_TRANSMIT_TIME_AT_1_BPS_PS,
    FRAGMENT_OVERHEAD_BYTES,
    MIN_FRAME_BYTES,
)
from netsim.simulation.dataplane.tables import HopRow, LinkTransmitQueue, RunState, Skb
from netsim.simulation.dataplane.tables.ids import HopId, LinkId, Ps, SkbId

#: The skbs that a NIC holds, which no other flow can overtake.
NIC_RING_SKBS = get_nic_ring_backlog_skbs()


def select_link_id(run: RunState, skb_id: SkbId, hop: HopRow) -> LinkId:
    """Return the ID of the link that a packet takes at one hop of its route.

    If the hop has parallel links, as a bond has, the packet's flow hash chooses among them.
    """
    first = hop.link_or_node_id
    if hop.parallel_link_count == 1:
        return first
    index = select_parallel_link_for_flow(
        run.skbs[skb_id].flow_hash, run.links[first].active_parallel_link_count
    )
    return first + run.links[first + index].bond_failover_link_offset


@always_inline
def dequeue_transmitted_skbs(run: RunState, link_id: LinkId) -> None:
    """Remove already transmitted packets from a link's queue, which frees their buffer space."""
    link, now_ps = run.links[link_id], run.now_ps
    if link.newest_skb_packet_count == 0:
        return
    served, previous_bytes = 0, link.backlog_bytes
    while (
        link.older_queued_skbs.head != NULL_ROW_INDEX
        and run.queue_entries[link.older_queued_skbs.head].first <= now_ps
    ):
        _, size_bytes, packets = pop_linked_queue_front(run, link.older_queued_skbs)
        link.backlog_bytes -= size_bytes
        link.backlog_packets -= packets
        served += 1
    if link.busy_until_ps <= now_ps:  # The newest skb leaves last.
        link.backlog_bytes = 0
        link.backlog_packets = 0
        link.newest_skb_packet_count = 0
        served += 1
    run.resources[link.resource_counters_id].served_count += served
    if link.feature_flags & tables.HAS_SHARED_BUFFER:
        run.switch_buffers[link.switch_buffer_id].used_bytes += link.backlog_bytes - previous_bytes


def can_switch_buffer_admit(run: RunState, link: LinkTransmitQueue, wire_bytes: int) -> bool:
    """Return whether the buffer that a switch's ports share has space for an skb."""
    buffer, backlog_bytes = run.switch_buffers[link.switch_buffer_id], link.backlog_bytes
    if shaping.can_shared_buffer_admit(
        backlog_bytes,
        wire_bytes,
        buffer.used_bytes,
        buffer.size_bytes,
        buffer.buffer_alpha_permille,
    ):
        return True
    for index in range(buffer.link_list_offset, buffer.link_list_offset + buffer.link_count):
        dequeue_transmitted_skbs(run, run.int_lists[index])
    return shaping.can_shared_buffer_admit(
        backlog_bytes,
        wire_bytes,
        buffer.used_bytes,
        buffer.size_bytes,
        buffer.buffer_alpha_permille,
    )


def is_buffer_full(run: RunState, link: LinkTransmitQueue, wire_bytes: int) -> bool:
    """Return whether a link's buffer is too full for an skb of this size."""
    if link.feature_flags & tables.HAS_SHARED_BUFFER:
        return not can_switch_buffer_admit(run, link, wire_bytes)
    return link.buffer_bytes >= 0 and link.backlog_bytes + wire_bytes > link.buffer_bytes


def is_tx_ring_full(link: LinkTransmitQueue, packets: int) -> bool:
    """Return whether a NIC's transmit ring is too full for this many packets."""
    return (
        link.ring_packets >= 0
        and link.backlog_packets > 0
        and link.backlog_packets + packets > link.ring_packets
    )


def spend_burst_credit(link: LinkTransmitQueue, start_ps: Ps, wire_bytes: int) -> Ps:
    """Charge `wire_bytes` to the token bucket of a link with burstable bandwidth.

    Return how many picoseconds the packet must wait until the bucket holds enough credit.

    `start_ps` is when the link would otherwise start to send it.
    """
    credit, updated_at_ps = shaping.refill_burst_credit(
        link.burst_credit_microbytes,
        link.burst_credit_updated_at_ps,
        start_ps,
        link.baseline_bytes_per_s,
        link.max_burst_credit_microbytes,
    )
    credit, updated_at_ps, wait_ps = shaping.spend_burst_credit(
        credit, updated_at_ps, wire_bytes, link.baseline_bytes_per_s
    )
    if wait_ps > 0 and link.credit_exhausted_at_ps == tables.NEVER:
        link.credit_exhausted_at_ps = start_ps
    link.burst_credit_microbytes = credit
    link.burst_credit_updated_at_ps = Ps(updated_at_ps)
    return Ps(wait_ps)


def compute_transmit_ps(link: LinkTransmitQueue, wire_bytes: int) -> Ps:
    """Return how long a link takes to send `wire_bytes` at its bit rate, and at least 1 ps.

    The whole picoseconds per byte are kept in the link. Only the rest needs a division, and its
    operands are small enough for a fast one.
    """
    if link.rate_bps <= 0:
        return Ps(1)
    if link.byte_transmit_ps == 0:
        link.byte_transmit_ps = Ps(BYTE_TRANSMIT_TIME_AT_1_BPS_PS // link.rate_bps)
    rest = BYTE_TRANSMIT_TIME_AT_1_BPS_PS - link.byte_transmit_ps * link.rate_bps
    rest_ps = wire_bytes * rest // link.rate_bps if rest else 0
    return Ps(max(1, wire_bytes * link.byte_transmit_ps + rest_ps))


def count_fragments_per_packet(skb: Skb, hop: HopRow) -> int:
    """Return the number of IP fragments that each packet of an skb has at this hop."""
    return hop.fragment_count if skb.payload_bytes > hop.max_payload_bytes else 1


def draw_lost_packet_count(run: RunState, skb: Skb, loss_probability: int, fragments: int) -> int:
    """Draw how many of the packets in a packet buffer (skb) a lossy link loses.

    Each packet travels as `fragments` IP fragments, and is lost if any of them is.
    `loss_probability` applies to each fragment, in units of 1 / `PROBABILITY_FIXED_POINT_SCALE`.
    """
    key = derive_key(skb.entity_key ^ run.random_key, RandomKeyPurpose.LOSS, skb.next_hop_index)
    lost = 0
    probability = loss_probability * PROBABILITY_RESOLUTION
    for packet in range(skb.packet_count):
        for fragment in range(packet * fragments, (packet + 1) * fragments):
            if uniform(key, fragment) < probability:
                lost += 1
                break
    return lost


def drop_tail_packets(run: RunState, skb: Skb, link: LinkTransmitQueue, overhead_bytes: int) -> int:
    """Drop the last packets of a packet buffer (skb) that only partly fits in a link's queue.

    Return the number of packets that do not fit. If none fits, the skb is left unchanged for the
    caller to drop. `overhead_bytes` is the size of each packet's headers and framing.
    """
    packets, mss_bytes = skb.packet_count, run.routes[skb.route_id].mss_bytes
    free_bytes = link.buffer_bytes - link.backlog_bytes
    fitting_packets = shaping.count_packets_fitting_in_queue(
        free_bytes,
        mss_bytes + overhead_bytes,
        packets,
        skb.last_packet_arrival_ps - run.now_ps,
        link.rate_bps,
    )
    if 0 < fitting_packets < packets:
        shrink_skb_by_packets(skb, packets - fitting_packets, mss_bytes)
        count_arrival_at_resource(run, link.resource_counters_id)
        count_drop_at_resource(run, link.resource_counters_id)
    return packets - fitting_packets


def shrink_skb_by_packets(skb: Skb, packets: int, mss_bytes: int) -> None:
    """Remove `packets` lost packets of `mss_bytes` each from a packet buffer (skb)."""
    skb.packet_count -= packets
    skb.payload_bytes -= packets * mss_bytes
    skb.data_or_acked_bytes -= packets * mss_bytes


def record_flows_sharing_link_in_skb(
    run: RunState, skb: Skb, link: LinkTransmitQueue, until_ps: Ps, first_packet_ps: Ps
) -> None:
    """Store in a packet buffer (skb) how many flows are being sent over its link with it.

    Their packets interleave, so the receiver's GRO can merge fewer of them. `until_ps` is when the
    skb has left the link, and `first_packet_ps` is how long its first packet takes to send.
    """
    departures_ps, flows = run.flow_departures_ps[link.flow_departure_times_id], 0
    departures_ps[hash_to_concurrent_flow_bucket(skb.flow_hash)] = until_ps
    for slot in range(CONCURRENT_FLOW_HASH_BUCKETS):
        flows += departures_ps[slot] > run.now_ps
    flows = min(flows, link.max_interleaved_flows)
    skb.interleaving = max(
        skb.interleaving, ((first_packet_ps * flows) << tables.INTERLEAVED_FLOW_COUNT_BITS) + flows
    )


def compute_sparse_flow_start_ps(run: RunState, link: LinkTransmitQueue) -> Ps:
    """Return when a link would send an skb whose flow has nothing else queued there.

    fq_codel sends such an skb before the backlog of other flows.
    """
    if not link.feature_flags & tables.HAS_FAIR_QUEUEING or link.newest_skb_packet_count == 0:
        return link.busy_until_ps
    entry_id, remaining_skbs = link.older_queued_skbs.head, NIC_RING_SKBS - 1
    while entry_id != NULL_ROW_INDEX and remaining_skbs > 0:
        entry_id = run.queue_entries[entry_id].next_id
        remaining_skbs -= 1
    ring_free_at_ps = (
        run.queue_entries[entry_id].first if entry_id != NULL_ROW_INDEX else link.busy_until_ps
    )
    return min(link.busy_until_ps, max(ring_free_at_ps, link.fq_codel_new_flows_sent_at_ps))


def send_sparse_flow_skb_ahead_of_backlog(
    run: RunState, link: LinkTransmitQueue, start_ps: Ps, transmit_ps: Ps
) -> None:
    """Reserve link time for a packet buffer that skips the queue because its flow has none queued.

    The fq_codel queueing discipline gives such flows priority. Sending starts at the time
    `start_ps` and takes `transmit_ps`, and the link stays busy for that much longer.
    """
    resource_counters_id = link.resource_counters_id
    record_busy_time(
        run, resource_counters_id, link.busy_until_ps, link.busy_until_ps + transmit_ps
    )
    record_queueing_delay(run, resource_counters_id, run.now_ps, start_ps - run.now_ps)
    link.fq_codel_new_flows_sent_at_ps = start_ps + transmit_ps
    link.busy_until_ps += transmit_ps
    run.resources[resource_counters_id].served_count += 1


def transmit_skb_over_link(
    run: RunState, skb_id: SkbId, hop_id: HopId, loss_probability: int
) -> int:
    """Send an skb over the link of a hop, and start the recovery of any packets that are lost.

    Return `DropCause.NONE` if at least one packet is forwarded. `loss_probability` applies to each
    frame on the wire, in units of 1 / `PROBABILITY_FIXED_POINT_SCALE`.
    """
    cause, tail_dropped, wire_lost = enqueue_at_link(run, skb_id, hop_id, loss_probability)
    if tail_dropped > 0:
        record_partial_loss(run, skb_id, tail_dropped, is_tail=True)
    if wire_lost > 0:
        record_partial_loss(run, skb_id, wire_lost, is_tail=False)
    return cause


@always_inline
def enqueue_at_link(
    run: RunState, skb_id: SkbId, hop_id: HopId, loss_probability: int
) -> tuple[int, int, int]:
    """Queue an skb for transmission on a link, and schedule its arrival at the next hop.

    `loss_probability` applies to each frame on the wire, in units of 1 /
    `PROBABILITY_FIXED_POINT_SCALE`.

    Returns:
        A `DropCause`, the number of the skb's packets that did not fit in the link's buffer, and
        the number lost on the wire. The cause is `NONE` if at least one packet is forwarded.
    """
    memory = view_as_int64_array(run)
    tail_dropped = wire_lost = 0
    run.handled_resource_event_count += 1
    skb, hop = run.skbs[skb_id], run.hops[hop_id]
    now_ps, packets = run.now_ps, skb.packet_count
    link_id = select_link_id(run, skb_id, hop)
    link = run.links[link_id]
    resource_counters_id = link.resource_counters_id
    count_arrival_at_resource(run, resource_counters_id)
    dequeue_transmitted_skbs(run, link_id)
    fragments = count_fragments_per_packet(skb, hop)
    overhead_bytes = hop.overhead_bytes + (fragments - 1) * FRAGMENT_OVERHEAD_BYTES
    wire_bytes = max(skb.payload_bytes + packets * overhead_bytes, MIN_FRAME_BYTES * packets)
    features = link.feature_flags
    is_overflow = is_buffer_full(run, link, wire_bytes)
    is_ring_overflow = is_tx_ring_full(link, packets)
    if (
        is_overflow
        and packets > 1
        and not is_ring_overflow
        and not features & tables.HAS_SHARED_BUFFER
        and skb.kind == PacketKind.DATA
    ):
        tail_dropped = drop_tail_packets(run, skb, link, overhead_bytes)
        is_overflow = tail_dropped == packets
        packets = skb.packet_count
        wire_bytes = max(skb.payload_bytes + packets * overhead_bytes, MIN_FRAME_BYTES * packets)
    if is_overflow or is_ring_overflow:
        count_drop_at_resource(run, resource_counters_id)
        return DropCause.RESOURCE, 0, 0
    transmit_ps, credit_wait_ps = compute_transmit_ps(link, wire_bytes), Ps(0)
    if features:
        transmit_ps = max(transmit_ps, packets * fragments * link.min_packet_interval_ps)
    start_ps, flow_queue_cell, sparse_start_ps = max(now_ps, link.busy_until_ps), 0, Ps(0)
    first_packet_ps = transmit_ps
    if packets > 1:
        first_packet_ps = Ps(
            shaping.compute_first_packet_transmit_ps(
                transmit_ps,
                wire_bytes,
                run.routes[skb.route_id].mss_bytes + overhead_bytes
                if skb.payload_bytes
                else wire_bytes // packets,
            )
        )
    if features & tables.HAS_FAIR_QUEUEING:
        flow_queue_cell = (
            run.fq_codel_departure_times_ps.first
            + link.first_fq_codel_queue_id
            + select_flow_queue(skb.flow_hash, link.flow_queue_count)
        )
        sparse_start_ps = compute_sparse_flow_start_ps(run, link)
    if (
        flow_queue_cell > 0
        and memory[flow_queue_cell] <= now_ps < sparse_start_ps < link.busy_until_ps
    ):
        start_ps = sparse_start_ps
        finish_ps = max(
            start_ps + transmit_ps,
            skb.last_packet_arrival_ps
            + shaping.compute_last_packet_transmit_ps(transmit_ps, first_packet_ps, packets),
        )
        send_sparse_flow_skb_ahead_of_backlog(run, link, start_ps, transmit_ps)
    else:
        if features & tables.HAS_BURST_CREDIT:
            credit_wait_ps = spend_burst_credit(link, start_ps, wire_bytes)
        finish_ps = max(
            start_ps + credit_wait_ps + transmit_ps,
            skb.last_packet_arrival_ps
            + shaping.compute_last_packet_transmit_ps(transmit_ps, first_packet_ps, packets),
        )
        record_busy_time(
            run, resource_counters_id, start_ps, start_ps + credit_wait_ps + transmit_ps
        )
        record_queueing_delay(run, resource_counters_id, now_ps, start_ps - now_ps)
        if link.newest_skb_packet_count:
            append_queue_entry(
                run,
                link.older_queued_skbs,
                link.busy_until_ps,
                link.newest_skb_bytes,
                link.newest_skb_packet_count,
            )
        link.busy_until_ps = finish_ps
        link.newest_skb_packet_count = packets
        link.newest_skb_bytes = wire_bytes
        link.backlog_bytes += wire_bytes
        link.backlog_packets += packets
        if features & tables.HAS_SHARED_BUFFER:
            run.switch_buffers[link.switch_buffer_id].used_bytes += wire_bytes
    if flow_queue_cell > 0:
        memory[flow_queue_cell] = finish_ps
    resource = run.resources[resource_counters_id]
    if 0 <= start_ps < run.duration_ps:
        resource.sent_bytes += wire_bytes
        resource.sent_packet_count += packets * fragments
    if skb.accounting == tables.SKB_TRACKS_LATENCY_AND_TSQ:
        record_nic_departure(run, skb_id, finish_ps)
    if loss_probability > 0:
        wire_lost = draw_lost_packet_count(run, skb, loss_probability, fragments)
        if wire_lost > 0:
            if wire_lost == packets or skb.kind != PacketKind.DATA:
                return DropCause.SILENT, tail_dropped, 0
            shrink_skb_by_packets(skb, wire_lost, run.routes[skb.route_id].mss_bytes)
    if features & tables.LINK_TRACKS_FLOW_INTERLEAVING and skb.packet_count > 1:
        record_flows_sharing_link_in_skb(
            run, skb, link, finish_ps, credit_wait_ps + first_packet_ps
        )
    first_packet_out_ps = start_ps + credit_wait_ps + first_packet_ps
    if skb.accounting:
        add_elapsed_time_to_skb_latency(run, skb_id, resource.wait_latency_component, start_ps)
        add_elapsed_time_to_skb_latency(
            run, skb_id, run.stages[hop.first_stage_id].component, first_packet_out_ps
        )
    if run.link_fault_count:
        finish_ps += link.fault_delay_ps
        first_packet_out_ps += link.fault_delay_ps
        add_elapsed_time_to_skb_latency(run, skb_id, LatencyComponent.WIRE, first_packet_out_ps)
    skb.last_packet_arrival_ps = finish_ps
    skb.next_hop_index += 1
    forward_skb(run, skb_id, first_packet_out_ps)
    return DropCause.NONE, tail_dropped, wire_lost
