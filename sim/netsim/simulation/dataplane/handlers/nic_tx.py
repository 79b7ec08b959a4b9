"""The transmit path: NIC transmit queues and switch ports.

An skb of several packets leaves as a train. The next hop sees the first packet as soon as it has
been sent. The last packet cannot leave before it has arrived, but other skbs can use the gaps of a
slow train. All packets but the last are full.
"""

from netsim.core.jit.compiled import always_inline
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux import shaping
from netsim.network.linux.gro import (
    CONCURRENT_FLOW_HASH_BUCKETS,
    hash_to_concurrent_flow_bucket,
)
from netsim.network.linux.qdisc import get_nic_ring_backlog_skbs, select_flow_queue
from netsim.network.stage import select_parallel_link_for_flow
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
from netsim.simulation.dataplane.handlers.tcp_timers import record_lost_packets
from netsim.simulation.dataplane.handlers.tsq import record_nic_departure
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
    return select_flow_link_id(run, run.skbs[skb_id].flow_hash, hop)


def select_flow_link_id(run: RunState, flow_hash: int, hop: HopRow) -> LinkId:
    """Return the ID of the link that the packets of a flow take at a hop."""
    first = hop.link_or_node_id
    if hop.parallel_link_count == 1:
        return first
    index = select_parallel_link_for_flow(flow_hash, run.links[first].active_parallel_link_count)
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
        _, size_bytes, _ = pop_linked_queue_front(run, link.older_queued_skbs)
        link.backlog_bytes -= size_bytes
        link.backlog_skbs -= 1
        served += 1
    if link.busy_until_ps <= now_ps:  # The newest skb leaves last.
        link.backlog_bytes = 0
        link.backlog_skbs = 0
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


def is_qdisc_full(link: LinkTransmitQueue) -> bool:
    """Return whether a NIC's transmit queue holds as many skbs as it can."""
    return 0 <= link.limit_skbs <= link.backlog_skbs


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


def drop_tail_packets(run: RunState, skb: Skb, kept_packets: int) -> None:
    """Lose all but the first packets of a data skb."""
    stream = run.tcp_streams[skb.owner_id]
    record_lost_packets(run, skb, kept_packets, skb.packet_count - kept_packets)
    if skb.accounting == tables.SKB_TRACKS_LATENCY_AND_TSQ:
        stream.tsq_queued_bytes -= skb.payload_bytes - kept_packets * stream.mss_bytes
    skb.packet_count, skb.payload_bytes = kept_packets, kept_packets * stream.mss_bytes


def trim_to_fit(
    run: RunState, skb: Skb, free_bytes: int, rate_bps: int, overhead_bytes: int
) -> bool:
    """Drop the packets of an skb that overflow a queue. Return False if it must be dropped whole.

    The queue drains at `rate_bps` while they arrive. Each has `overhead_bytes` of headers.
    """
    if skb.kind != PacketKind.DATA or skb.packet_count == 1:
        return False
    fitting_packets = shaping.count_packets_fitting_in_queue(
        free_bytes,
        run.routes[skb.route_id].mss_bytes + overhead_bytes,
        skb.packet_count,
        skb.last_packet_arrival_ps - run.now_ps,
        rate_bps,
    )
    if 0 < fitting_packets < skb.packet_count:
        drop_tail_packets(run, skb, fitting_packets)
    return fitting_packets > 0


def count_wire_bytes(skb: Skb, overhead_bytes: int) -> int:
    """Return the size of an skb on the wire, if each packet has `overhead_bytes` of headers."""
    packets = skb.packet_count
    return max(skb.payload_bytes + packets * overhead_bytes, MIN_FRAME_BYTES * packets)


@always_inline
def admit_skb(run: RunState, skb: Skb, link: LinkTransmitQueue, overhead_bytes: int) -> bool:
    """Return whether a link's queue takes at least a part of an skb, and count any drop."""
    packets, is_admitted = skb.packet_count, not is_qdisc_full(link)
    if is_admitted and is_buffer_full(run, link, count_wire_bytes(skb, overhead_bytes)):
        is_admitted = not link.feature_flags & tables.HAS_SHARED_BUFFER and trim_to_fit(
            run, skb, link.buffer_bytes - link.backlog_bytes, link.rate_bps, overhead_bytes
        )
    if skb.packet_count < packets:  # The tail counts as a separate skb.
        count_arrival_at_resource(run, link.resource_counters_id)
    if skb.packet_count < packets or not is_admitted:
        count_drop_at_resource(run, link.resource_counters_id)
    return is_admitted


@always_inline
def count_sent_packets(
    run: RunState, link: LinkTransmitQueue, start_ps: Ps, packets: int, wire_bytes: int
) -> None:
    """Add packets to a link's counters, if it starts to send them in the measured period."""
    if 0 <= start_ps < run.duration_ps:
        resource = run.resources[link.resource_counters_id]
        resource.sent_bytes += wire_bytes
        resource.sent_packet_count += packets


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
    if not link.feature_flags & tables.HAS_FAIR_QUEUEING or link.busy_until_ps <= run.now_ps:
        return link.busy_until_ps
    entry_id, remaining_skbs = link.older_queued_skbs.head, NIC_RING_SKBS - 1
    while entry_id != NULL_ROW_INDEX and remaining_skbs > 0:
        entry_id = run.queue_entries[entry_id].next_id
        remaining_skbs -= 1
    ring_free_at_ps = (
        run.queue_entries[entry_id].first if entry_id != NULL_ROW_INDEX else link.busy_until_ps
    )
    return min(link.busy_until_ps, max(ring_free_at_ps, link.fq_codel_new_flows_sent_at_ps))


def select_start_ps(run: RunState, link: LinkTransmitQueue, skb: Skb, transmit_ps: Ps) -> Ps:
    """Return when a busy link with fq_codel starts to send an skb that takes `transmit_ps`.

    An skb that goes ahead cannot delay those that are already queued. While new flows wait for each
    other, the rest of short messages therefore delays them, or the link would exceed its rate.
    """
    queue_index = select_flow_queue(skb.flow_hash, link.flow_queue_count)
    departure_ps = run.fq_codel_departure_times_ps[link.first_fq_codel_queue_id + queue_index]
    start_ps, is_sparse = compute_sparse_flow_start_ps(run, link), departure_ps[0] <= run.now_ps
    if is_sparse or (
        start_ps == link.fq_codel_new_flows_sent_at_ps
        and skb.kind == PacketKind.DATA
        and skb.accounting != tables.SKB_TRACKS_LATENCY_AND_TSQ
        and not run.tcp_streams[skb.owner_id].is_bulk
    ):
        link.fq_codel_new_flows_sent_at_ps = start_ps + transmit_ps
    start_ps = start_ps if is_sparse else link.busy_until_ps
    departure_ps[0] = start_ps + transmit_ps
    return start_ps


@always_inline
def add_to_backlog(
    run: RunState, link: LinkTransmitQueue, packets: int, wire_bytes: int, busy_ps: Ps
) -> None:
    """Add an skb that keeps a link busy for `busy_ps` to the end of its backlog."""
    if link.newest_skb_packet_count:
        append_queue_entry(
            run,
            link.older_queued_skbs,
            link.busy_until_ps,
            link.newest_skb_bytes,
            link.newest_skb_packet_count,
        )
    start_ps = max(run.now_ps, link.busy_until_ps)
    link.busy_until_ps = start_ps + busy_ps
    record_busy_time(run, link.resource_counters_id, start_ps, link.busy_until_ps)
    link.newest_skb_packet_count, link.newest_skb_bytes = packets, wire_bytes
    link.backlog_bytes += wire_bytes
    link.backlog_skbs += 1
    if link.feature_flags & tables.HAS_SHARED_BUFFER:
        run.switch_buffers[link.switch_buffer_id].used_bytes += wire_bytes


def transmit_skb_over_link(run: RunState, skb_id: SkbId, hop_id: HopId) -> int:
    """Send an skb over the link of a hop. Return a `DropCause`, `NONE` if any packet goes on."""
    first_packet_out_ps = enqueue_at_link(run, skb_id, hop_id)
    if first_packet_out_ps == tables.NEVER:
        return DropCause.RESOURCE
    forward_skb(run, skb_id, first_packet_out_ps)
    return DropCause.NONE


@always_inline
def enqueue_at_link(run: RunState, skb_id: SkbId, hop_id: HopId) -> Ps:
    """Queue an skb at a link. Return when its first packet has left, or `NEVER` if none fits."""
    run.handled_resource_event_count += 1
    skb, hop = run.skbs[skb_id], run.hops[hop_id]
    link_id = select_link_id(run, skb_id, hop)
    link = run.links[link_id]
    count_arrival_at_resource(run, link.resource_counters_id)
    dequeue_transmitted_skbs(run, link_id)
    fragments = count_fragments_per_packet(skb, hop)
    overhead_bytes = hop.overhead_bytes + (fragments - 1) * FRAGMENT_OVERHEAD_BYTES
    if not admit_skb(run, skb, link, overhead_bytes):
        return tables.NEVER
    packets, wire_bytes = skb.packet_count, count_wire_bytes(skb, overhead_bytes)
    features, start_ps = link.feature_flags, max(run.now_ps, link.busy_until_ps)
    transmit_ps, credit_wait_ps = compute_transmit_ps(link, wire_bytes), Ps(0)
    if features & tables.HAS_PACKET_RATE_LIMIT:
        transmit_ps = max(transmit_ps, packets * fragments * link.min_packet_interval_ps)
    if features & tables.HAS_BURST_CREDIT:
        credit_wait_ps = spend_burst_credit(link, start_ps, wire_bytes)
    count_sent_packets(run, link, start_ps, packets * fragments, wire_bytes)
    if features & tables.HAS_FAIR_QUEUEING and link.backlog_skbs > 0:
        start_ps = select_start_ps(run, link, skb, credit_wait_ps + transmit_ps)
    add_to_backlog(run, link, packets, wire_bytes, credit_wait_ps + transmit_ps)
    record_queueing_delay(run, link.resource_counters_id, run.now_ps, start_ps - run.now_ps)
    first_ps = credit_wait_ps + serialize(
        run, skb, start_ps + credit_wait_ps, transmit_ps, overhead_bytes
    )
    if skb.accounting == tables.SKB_TRACKS_LATENCY_AND_TSQ:
        record_nic_departure(run, skb_id, skb.last_packet_arrival_ps)
    if features & tables.LINK_TRACKS_FLOW_INTERLEAVING and packets > 1:
        record_flows_sharing_link_in_skb(run, skb, link, skb.last_packet_arrival_ps, first_ps)
    if skb.accounting:
        component = run.resources[link.resource_counters_id].wait_latency_component
        add_elapsed_time_to_skb_latency(run, skb_id, component, start_ps)
        component = run.stages[hop.first_stage_id].component
        add_elapsed_time_to_skb_latency(run, skb_id, component, start_ps + first_ps)
    skb.next_hop_index += 1
    return start_ps + first_ps


@always_inline
def serialize(run: RunState, skb: Skb, start_ps: Ps, transmit_ps: Ps, overhead_bytes: int) -> Ps:
    """Set when the last packet of an skb has left a link, and return how long the first takes."""
    first_ps, packets = transmit_ps, skb.packet_count
    if packets > 1:
        wire_bytes = count_wire_bytes(skb, overhead_bytes)
        full_bytes = run.routes[skb.route_id].mss_bytes + overhead_bytes
        first_bytes = full_bytes if skb.payload_bytes else wire_bytes // packets
        first_ps = Ps(
            shaping.compute_first_packet_transmit_ps(transmit_ps, wire_bytes, first_bytes)
        )
    last_ps = shaping.compute_last_packet_transmit_ps(transmit_ps, first_ps, packets)
    skb.last_packet_arrival_ps = max(start_ps + transmit_ps, skb.last_packet_arrival_ps + last_ps)
    return first_ps
