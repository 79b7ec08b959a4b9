"""The receive path: skbs wait in a NIC ring or an RPS backlog until softirq processes them."""

import numpy as np

from netsim.core.jit.compiled import always_inline
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.flow_hash import select_receive_hash, select_rps_core
from netsim.network.linux.gro import (
    count_merged_packets,
    hash_to_concurrent_flow_bucket,
    load_napi_poll_budget,
)
from netsim.results.records.latency_components import LatencyComponent
from netsim.simulation.dataplane.handlers.cpu.run_queue import get_core
from netsim.simulation.dataplane.handlers.cpu.softirq import add_softirq_work
from netsim.simulation.dataplane.handlers.cpu.speed import compute_duration_with_steal_and_smt_ps
from netsim.simulation.dataplane.handlers.devices.skb import (
    add_elapsed_time_to_skb_latency,
    add_hop_processing_to_skb_latency,
    add_skb_to_hop_traffic_counters,
    compute_hop_contention_ps,
    compute_hop_processing_time_ps,
    count_train_parts,
    forward_skb,
    sum_stage_costs,
)
from netsim.simulation.dataplane.handlers.engine.opcodes import PacketKind
from netsim.simulation.dataplane.handlers.engine.primitives import (
    append_queue_entry,
    count_arrival_at_resource,
    count_drop_at_resource,
    pop_linked_queue_front,
    record_busy_time,
    record_queueing_delay,
)
from netsim.simulation.dataplane.tables import (
    INTERLEAVED_FLOW_COUNT_BITS,
    CpuCore,
    HopRow,
    ReceiveRing,
    RouteRow,
    RunState,
    Skb,
)
from netsim.simulation.dataplane.tables.ids import NodeId, Ps, RingId, SkbId

NAPI_BUDGET_PACKETS = load_napi_poll_budget()


def count_other_softirq_cores(run: RunState, node_id: NodeId, core_index: int) -> int:
    """Count the cores of a node, apart from `core_index`, that are processing packets now."""
    node = run.nodes[node_id]
    count = 0
    first = node.first_ring_id
    rings = (
        node.ring_count
        if node.shares_cores_with_other_vms or node.softirq_until_ps > run.now_ps
        else 0
    )
    if rings > node.rx_queue_count:  # With RPS, every core has a backlog.
        first += node.rx_queue_count
    for ring_id in RingId.range(first, first + min(rings, node.core_count)):
        other_index = run.rings[ring_id].core_index
        count += (
            other_index != core_index
            and get_core(run, node_id, other_index).softirq_until_ps > run.now_ps
        )
    return count


def dequeue_processed_skbs(run: RunState, ring: ReceiveRing) -> None:
    """Remove already processed packets from a NIC receive ring, which frees their space."""
    resource = run.resources[ring.resource_counters_id]
    while (
        ring.waiting_skbs.head != NULL_ROW_INDEX
        and run.queue_entries[ring.waiting_skbs.head].first <= run.now_ps
    ):
        _, packets, _ = pop_linked_queue_front(run, ring.waiting_skbs)
        ring.backlog_packets -= packets
        resource.served_count += 1


def select_rfs_core(run: RunState, skb: Skb, node_id: NodeId, core_index: int) -> int:
    """Return the index of the core on which Receive Flow Steering (RFS) processes an skb.

    For a bulk flow, this is the core of the thread that reads or writes the flow on this node. For
    all other traffic, `core_index` is returned unchanged.
    """
    if PacketKind.DATA <= skb.kind <= PacketKind.ACK and run.tcp_streams[skb.owner_id].is_bulk:
        stream = run.tcp_streams[skb.owner_id]
        writer_id = run.transfers[stream.transfers.head].writer_thread_id
        for thread_id in (stream.reader_thread_id, writer_id):
            if thread_id != NULL_ROW_INDEX:
                thread = run.threads[thread_id]
                if thread.node_id == node_id and thread.core_index >= 0:
                    return thread.core_index
    return core_index


def raise_interrupt_and_get_cost_ps(
    run: RunState, ring: ReceiveRing, node_id: NodeId, core_index: int, interrupt_ps: Ps
) -> Ps:
    """Raise the interrupt for a received packet if one is due, and return its CPU time.

    The result is `interrupt_ps`, or 0 if NAPI is already polling on that core or interrupt
    moderation suppresses the interrupt.
    """
    now_ps = run.now_ps
    if (
        get_core(run, node_id, core_index).softirq_until_ps > now_ps
        or now_ps < ring.last_interrupt_ps + ring.interrupt_moderation_ps
    ):
        return Ps(0)
    ring.last_interrupt_ps = now_ps
    return interrupt_ps


def count_flows_in_next_poll(run: RunState, ring: ReceiveRing, flow_hash: int) -> int:
    """Count the distinct flows whose packets the next NAPI poll of a receive ring will process.

    The flow with `flow_hash` is always counted.
    """
    flow_mask = int(np.int64(1 << hash_to_concurrent_flow_bucket(flow_hash)))
    remaining_budget = NAPI_BUDGET_PACKETS
    entry_id = ring.waiting_skbs.head
    while entry_id != NULL_ROW_INDEX and remaining_budget > 0:
        entry = run.queue_entries[entry_id]
        flow_mask |= int(np.int64(1 << entry.third))
        remaining_budget -= entry.second
        entry_id = entry.next_id
    count = 0
    while flow_mask != 0:
        flow_mask &= int(np.int64(flow_mask - 1))
        count += 1
    return count


def compute_unmerged_gro_extra_cost_ps(
    run: RunState, skb: Skb, hop: HopRow, ring: ReceiveRing, core: CpuCore
) -> Ps:
    """Return the extra CPU time to receive a packet buffer whose packets are not merged into one.

    Generic receive offload (GRO) merges consecutive packets of a flow, but packets of other flows
    interrupt it. Each additional piece passes through the network stack separately, and raises an
    interrupt if the core is not already processing packets. Packets without payload are never
    merged.
    """
    if skb.payload_bytes == 0:
        return (skb.packet_count - 1) * compute_hop_processing_time_ps(run, hop, 0, 1)
    per_skb_ps = hop.cost_per_extra_skb_ps
    parts = count_train_parts(skb)
    if not hop.rps_mode:
        skb.skb_count_after_gro = parts
        if per_skb_ps > 0 and hop.interrupt_ps > 0 and skb.interleaving > 0:
            backlog_ps = max(0, core.softirq_until_ps - run.now_ps)
            flows = 1
            if backlog_ps > 0:
                flows = skb.interleaving & ((1 << INTERLEAVED_FLOW_COUNT_BITS) - 1)
                if flows > 1:
                    flows = min(flows, count_flows_in_next_poll(run, ring, skb.flow_hash))
            else:
                per_skb_ps += hop.interrupt_ps
            merge_window_ps = max(ring.interrupt_moderation_ps, backlog_ps)
            packets_per_skb = count_merged_packets(
                NAPI_BUDGET_PACKETS,
                skb.interleaving >> INTERLEAVED_FLOW_COUNT_BITS,
                merge_window_ps,
                flows,
            )
            skb.skb_count_after_gro = parts * -(-skb.packet_count // (parts * packets_per_skb))
    train_ps = (parts - 1) * compute_train_part_cost_ps(run, skb, hop, ring) if parts > 1 else 0
    return train_ps + max(0, skb.skb_count_after_gro - parts) * per_skb_ps


def compute_train_part_cost_ps(run: RunState, skb: Skb, hop: HopRow, ring: ReceiveRing) -> Ps:
    """Return the fixed costs of each further skb of a train, with its share of an interrupt."""
    packets = skb.packets_per_part
    size_bytes = packets * run.routes[skb.route_id].mss_bytes
    one_ps = compute_hop_processing_time_ps(run, hop, size_bytes, packets)
    fixed_ps = 2 * one_ps - compute_hop_processing_time_ps(run, hop, 2 * size_bytes, 2 * packets)
    idle_ps = skb.part_gap_ps - one_ps
    if idle_ps <= 0 or ring.backlog_packets > 0:  # NAPI keeps polling.
        return fixed_ps
    parts_per_interrupt = 1 + ring.interrupt_moderation_ps // skb.part_gap_ps
    return fixed_ps + min(idle_ps, hop.interrupt_ps // parts_per_interrupt)


@always_inline
def select_ring(run: RunState, hop: HopRow, flow_hash: int) -> ReceiveRing:
    """Return the NIC ring or the RPS backlog in which a flow's packets wait at a hop."""
    node = run.nodes[hop.link_or_node_id]
    flow_hash = select_receive_hash(flow_hash, hop.hash_input)
    if hop.rps_mode:
        core_index = select_rps_core(flow_hash, node.core_count)
        return run.rings[node.first_ring_id + node.rx_queue_count + core_index]
    return run.rings[node.first_ring_id + flow_hash % node.rx_queue_count]


@always_inline
def compute_receive_costs(
    run: RunState, skb: Skb, hop: HopRow, ring: ReceiveRing, core_index: int
) -> tuple[Ps, Ps, int]:
    """Return an skb's time in a hop's stages, that of interrupts and pieces, and the busy cores."""
    node_id = hop.link_or_node_id
    payload_bytes = skb.payload_bytes
    merged_packets = skb.packet_count if payload_bytes else 1  # Empty ones are separate skbs.
    cost_ps = compute_hop_processing_time_ps(run, hop, payload_bytes, merged_packets)
    if skb.ends_message:
        first_id = hop.first_stage_id
        sums = sum_stage_costs(run, first_id, hop.stage_count, payload_bytes, merged_packets)
        cost_ps += sums.message_ps
    extra_ps = Ps(1 if cost_ps == 0 else 0)
    extra_ps += compute_unmerged_gro_extra_cost_ps(
        run, skb, hop, ring, get_core(run, node_id, core_index)
    )
    if hop.interrupt_ps > 0:
        extra_ps += raise_interrupt_and_get_cost_ps(
            run, ring, node_id, core_index, hop.interrupt_ps
        )
    other_cores = 0
    if hop.has_contention_cost:
        other_cores = count_other_softirq_cores(run, node_id, core_index)
        cost_ps += compute_hop_contention_ps(
            run, hop, payload_bytes, merged_packets, extra_ps, other_cores
        )
    return cost_ps, extra_ps, other_cores


def count_unpaid_acks(route: RouteRow, hop_index: int, count: int, prepaid_count: int) -> int:
    """Return how many of `count` ACKs take CPU time at a hop of their route.

    The stage `tcp.ack` of the data has already paid for sending `prepaid_count` of them to a NIC.
    """
    return count - (prepaid_count if hop_index == 0 and route.hop_count > 1 else 0)


def compute_ack_cost_ps(run: RunState, hop: HopRow, core_index: int) -> Ps:
    """Return the CPU time of one ACK at a hop, whether it is an skb or implied.

    It has no interrupt. The softirq that received the data sends it (tcp_rcv_established), and a
    busy ring receives it in a NAPI poll that is already running. The ACKs of a bulk flow cost as
    much as other skbs instead, because the host profiles were fitted to bulk flows in that way.
    """
    cost_ps = compute_hop_processing_time_ps(run, hop, 0, 1)
    if hop.has_contention_cost:
        other_cores = count_other_softirq_cores(run, hop.link_or_node_id, core_index)
        cost_ps += compute_hop_contention_ps(run, hop, 0, 1, Ps(0), other_cores)
    return cost_ps


def is_in_burst(run: RunState, skb: Skb, ring: ReceiveRing) -> bool:
    """Return whether an skb waits right behind one of its own flow, which warms the caches."""
    if ring.waiting_skbs.head == NULL_ROW_INDEX:
        return False
    previous = run.queue_entries[ring.waiting_skbs.tail]
    return previous.third == hash_to_concurrent_flow_bucket(skb.flow_hash)


def receive_skb(run: RunState, skb_id: SkbId, hop: HopRow) -> bool:
    """Receive an skb on a node: queue its softirq processing, then send it on to its next hop.

    Return False if the skb is dropped because the receive ring is full or its packets exceed the
    MTU.
    """
    skb = run.skbs[skb_id]
    now_ps = run.now_ps
    packets = skb.packet_count
    payload_bytes = skb.payload_bytes
    ring_slots = 1 if hop.rps_mode == 1 else packets
    add_elapsed_time_to_skb_latency(run, skb_id, LatencyComponent.WIRE, now_ps)
    node_id = hop.link_or_node_id
    node = run.nodes[node_id]
    ring = select_ring(run, hop, skb.flow_hash)
    resource_counters_id = ring.resource_counters_id
    count_arrival_at_resource(run, resource_counters_id)
    dequeue_processed_skbs(run, ring)
    if payload_bytes > hop.max_payload_bytes:  # Its packets exceed the NIC's MTU.
        if skb.kind == PacketKind.DATA:
            run.connections[run.tcp_streams[skb.owner_id].connection_id].exceeded_mtu = 1
        count_drop_at_resource(run, resource_counters_id)
        return False
    if ring.backlog_packets > 0 and ring.backlog_packets + ring_slots > ring.size_packets:
        count_drop_at_resource(run, resource_counters_id)
        return False
    if skb.kind == PacketKind.UDP:
        skb.ends_message = not is_in_burst(run, skb, ring)
    core_index = ring.core_index
    if node.uses_rfs:
        core_index = select_rfs_core(run, skb, node_id, core_index)
    if skb.kind == PacketKind.ACK and not run.tcp_streams[skb.owner_id].is_bulk:
        route = run.routes[skb.route_id]
        count = count_unpaid_acks(route, skb.next_hop_index, packets, skb.transmission_id)
        cost_ps = Ps(max(1, count * compute_ack_cost_ps(run, hop, core_index)))
        extra_ps = Ps(0)
        other_cores = 0
    else:
        cost_ps, extra_ps, other_cores = compute_receive_costs(run, skb, hop, ring, core_index)
    cost_ps = compute_duration_with_steal_and_smt_ps(run, node_id, cost_ps + extra_ps)
    start_ps = add_softirq_work(run, node_id, core_index, cost_ps)
    append_queue_entry(
        run,
        ring.waiting_skbs,
        start_ps + cost_ps,
        ring_slots,
        hash_to_concurrent_flow_bucket(skb.flow_hash),
    )
    ring.backlog_packets += ring_slots
    add_skb_to_hop_traffic_counters(run, hop, skb)
    record_busy_time(run, resource_counters_id, start_ps, start_ps + cost_ps)
    record_queueing_delay(run, resource_counters_id, now_ps, start_ps - now_ps)
    if skb.accounting:
        add_elapsed_time_to_skb_latency(run, skb_id, LatencyComponent.QUEUE_NIC_RX, start_ps)
        add_hop_processing_to_skb_latency(run, skb_id, hop, start_ps, extra_ps, other_cores)
        # The remainder is the slowdown from CPU steal and SMT.
        add_elapsed_time_to_skb_latency(run, skb_id, LatencyComponent.QUEUE_CPU, start_ps + cost_ps)
    skb.last_packet_arrival_ps = start_ps + cost_ps
    skb.next_hop_index += 1
    forward_skb(run, skb_id, start_ps + cost_ps)
    return True


def occupy_core(run: RunState, hop: HopRow, flow_hash: int, packets: int) -> Ps:
    """Keep the core of a flow busy with ACKs, and return the delay of one."""
    node_id = hop.link_or_node_id
    ring = select_ring(run, hop, flow_hash)
    cost_ps = packets * compute_ack_cost_ps(run, hop, ring.core_index)
    if cost_ps == 0 or run.nodes[node_id].is_down:
        return Ps(0)
    cost_ps = compute_duration_with_steal_and_smt_ps(run, node_id, cost_ps)
    start_ps = add_softirq_work(run, node_id, ring.core_index, cost_ps)
    record_busy_time(run, ring.resource_counters_id, start_ps, start_ps + cost_ps)
    return start_ps + cost_ps // packets - run.now_ps
