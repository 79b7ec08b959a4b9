"""fq_codel (RFC 8290, net/sched/sch_fq_codel.c), which holds the skbs that a NIC cannot take yet.

Each flow has a queue. The queues take turns by deficit round robin, new ones first, and CoDel
(RFC 8289) drops from those whose delay stays high. While the NIC's ring has room, an skb bypasses
all this. pfifo_fast needs no code here, because it only makes the ring's `link_queue` longer.
"""

import math

from netsim.core.jit.compiled import always_inline
from netsim.core.jit.records import NULL_ROW_INDEX, LinkedQueueHeadAndTail, init_row
from netsim.network.linux.flow_hash import HashInput, select_hash
from netsim.network.linux.qdisc import (
    CODEL_INTERVAL_PS,
    CODEL_MEMORY_PS,
    CODEL_TARGET_PS,
    DROP_BATCH_SKBS,
    FLOW_QUEUE_COUNT,
    FQ_CODEL_LIMIT_BYTES,
    FQ_CODEL_LIMIT_SKBS,
    NIC_RING_PS,
    QUANTUM_BYTES,
)
from netsim.simulation.dataplane.handlers.devices.nic_tx import count_wire_bytes
from netsim.simulation.dataplane.handlers.devices.skb import get_next_hop
from netsim.simulation.dataplane.handlers.devices.switch_port import drop_tail_packets
from netsim.simulation.dataplane.handlers.engine.opcodes import PacketKind
from netsim.simulation.dataplane.handlers.engine.primitives import (
    append_queue_entry,
    count_arrival_at_resource,
    count_drop_at_resource,
    pop_linked_queue_front,
    schedule_event,
)
from netsim.simulation.dataplane.handlers.engine.registry import Event
from netsim.simulation.dataplane.randomness.keys import SimultaneousEventPriority
from netsim.simulation.dataplane.tables import NEVER, RunState
from netsim.simulation.dataplane.tables.allocation import allocate_row, free_row
from netsim.simulation.dataplane.tables.hosts import FlowQueue, LinkTransmitQueue
from netsim.simulation.dataplane.tables.ids import FlowQueueId, LinkId, Ps, SkbId
from netsim.simulation.dataplane.tables.routes import HopRow


def find_ring_room_ps(run: RunState, link: LinkTransmitQueue) -> Ps:
    """Return from when on a NIC's ring takes another skb: once one skb or little time is left."""
    if link.older_queued_skbs.head == NULL_ROW_INDEX:
        return -NEVER
    entry = run.queue_entries[link.older_queued_skbs.tail]
    return min(entry.first, link.busy_until_ps - NIC_RING_PS)


@always_inline
def must_wait_in_qdisc(run: RunState, link: LinkTransmitQueue) -> bool:
    """Return whether an skb that reaches a NIC with fq_codel cannot go straight to its ring."""
    return link.qdisc_skbs > 0 or find_ring_room_ps(run, link) > run.now_ps


def enqueue_in_qdisc(run: RunState, link_id: LinkId, skb_id: SkbId, hop: HopRow) -> None:
    """Add an skb to the queue of its flow (fq_codel_enqueue)."""
    link = run.links[link_id]
    skb = run.skbs[skb_id]
    # A hypervisor sees only the outer headers of its guests' packets.
    hash_input = hop.hash_input if link.node_id == NULL_ROW_INDEX else HashInput.SOCKET
    bucket = link.first_flow_bucket + select_hash(skb.flow_hash, hash_input) % FLOW_QUEUE_COUNT
    if run.flow_buckets[bucket][0] == 0:
        new_id = allocate_row(run, run.flow_queues)
        init_row(run.flow_queues[new_id], bucket=bucket, skbs=NULL_ROW_INDEX, may_drop_at_ps=NEVER)
        run.flow_buckets[bucket][0] = 1 + new_id
    flow_id = FlowQueueId(run.flow_buckets[bucket][0] - 1)
    flow = run.flow_queues[flow_id]
    wire_bytes = count_wire_bytes(skb, hop.overhead_bytes)
    append_queue_entry(run, flow.skbs, skb_id, wire_bytes, run.now_ps)
    count_arrival_at_resource(run, link.resource_counters_id)
    flow.backlog_bytes += wire_bytes
    link.qdisc_bytes += wire_bytes
    link.qdisc_skbs += 1
    if not flow.is_listed:
        flow.is_listed, flow.deficit_bytes = 1, QUANTUM_BYTES
        append_flow(run, link.new_flows, flow_id)
    if link.qdisc_skbs == 1:
        schedule_dequeue(run, link_id)
    elif link.qdisc_skbs > FQ_CODEL_LIMIT_SKBS or link.qdisc_bytes > FQ_CODEL_LIMIT_BYTES:
        drop_from_longest_queue(run, link_id, flow_id)


def schedule_dequeue(run: RunState, link_id: LinkId) -> None:
    """Let a qdisc with a backlog send as soon as its ring has room."""
    link = run.links[link_id]
    if link.qdisc_skbs > 0:
        link.dequeue_at_ps = max(run.now_ps + 1, find_ring_room_ps(run, link))
        send = Event.send_from_qdisc(link_id)
        schedule_event(run, link.dequeue_at_ps, SimultaneousEventPriority.FINISH, link_id, send)


def append_flow(run: RunState, flows: LinkedQueueHeadAndTail, flow_id: FlowQueueId) -> None:
    """Put a flow at the end of the list of new or of old flows."""
    run.flow_queues[flow_id].next_id = NULL_ROW_INDEX
    if flows.head == NULL_ROW_INDEX:
        flows.head = flow_id
    else:
        run.flow_queues[flows.tail].next_id = flow_id
    flows.tail = flow_id


def select_next_flow(run: RunState, link: LinkTransmitQueue) -> FlowQueue:
    """Return the queue whose turn it is (fq_codel_dequeue). Some queue must have an skb."""
    while True:
        is_new = link.new_flows.head != NULL_ROW_INDEX
        flows = link.new_flows if is_new else link.old_flows
        flow_id = flows.head
        flow = run.flow_queues[flow_id]
        if flow.deficit_bytes > 0 and flow.backlog_bytes > 0:
            return flow
        flows.head = flow.next_id
        if flow.deficit_bytes <= 0:
            flow.deficit_bytes += QUANTUM_BYTES
            append_flow(run, link.old_flows, flow_id)
        elif is_new and link.old_flows.head != NULL_ROW_INDEX:  # Or it could starve the others.
            flow.is_dropping, flow.may_drop_at_ps = 0, NEVER
            append_flow(run, link.old_flows, flow_id)
        else:
            retire_flow(run, flow_id)


def retire_flow(run: RunState, flow_id: FlowQueueId) -> None:
    """Reset an empty queue that has left the lists. It keeps its row only for CoDel's drop rate."""
    flow = run.flow_queues[flow_id]
    flow.is_listed, flow.is_dropping, flow.may_drop_at_ps = 0, 0, NEVER
    if flow.drop_count - flow.first_drop_count <= 1:
        run.flow_buckets[flow.bucket][0] = 0
        free_row(run, run.flow_queues, flow_id)


def retire_all_flows(run: RunState, flows: LinkedQueueHeadAndTail) -> None:
    """Clear a list of a qdisc that has run empty."""
    while flows.head != NULL_ROW_INDEX:
        flow_id = flows.head
        flows.head = run.flow_queues[flow_id].next_id
        retire_flow(run, flow_id)


def pop_skb(run: RunState, link: LinkTransmitQueue, flow: FlowQueue) -> tuple[SkbId, int, Ps]:
    """Take the oldest skb of a flow, and return it with its size and the time that it waited."""
    skb_id, wire_bytes, queued_ps = pop_linked_queue_front(run, flow.skbs)
    flow.backlog_bytes -= wire_bytes
    link.qdisc_bytes -= wire_bytes
    link.qdisc_skbs -= 1
    return skb_id, wire_bytes, run.now_ps - queued_ps


def dequeue_from_qdisc(run: RunState, link_id: LinkId) -> tuple[SkbId, Ps]:
    """Return the next skb, or `NULL_ROW_INDEX` if CoDel has dropped it, and how long it waited."""
    link = run.links[link_id]
    flow = select_next_flow(run, link)
    skb_id, wire_bytes, wait_ps = pop_skb(run, link, flow)
    skb = run.skbs[skb_id]
    is_late = wait_ps >= CODEL_TARGET_PS and link.qdisc_bytes > QUANTUM_BYTES
    if not should_codel_drop(flow, run.now_ps, is_late=is_late):
        flow.deficit_bytes -= wire_bytes
        run.resources[link.resource_counters_id].arrival_count -= 1  # The ring counts it again.
    elif skb.kind == PacketKind.DATA and skb.packet_count > 1 and get_next_hop(run, skb).is_split:
        flow.deficit_bytes -= wire_bytes
        drop_tail_packets(run, skb, skb.packet_count - 1)
        count_drop_at_resource(run, link.resource_counters_id)
    else:
        drop_queued_skb(run, link_id, skb_id)
        skb_id = NULL_ROW_INDEX
    if link.qdisc_skbs == 0:
        retire_all_flows(run, link.new_flows)
        retire_all_flows(run, link.old_flows)
    return skb_id, wait_ps


def should_codel_drop(flow: FlowQueue, now_ps: Ps, *, is_late: bool) -> bool:
    """Update CoDel for a dequeued skb, and return whether to drop it (RFC 8289, 5.5 and 5.6)."""
    if not is_late:
        flow.is_dropping, flow.may_drop_at_ps = 0, NEVER
        return False
    flow.may_drop_at_ps = min(flow.may_drop_at_ps, now_ps + CODEL_INTERVAL_PS)
    if now_ps < (flow.next_drop_ps if flow.is_dropping else flow.may_drop_at_ps):
        return False
    if flow.is_dropping:
        flow.drop_count += 1
    else:
        is_recent = now_ps - flow.next_drop_ps < CODEL_MEMORY_PS
        flow.drop_count = max(1, flow.drop_count - flow.first_drop_count) if is_recent else 1
        flow.is_dropping = 1
        flow.first_drop_count = flow.drop_count
        flow.next_drop_ps = now_ps
    flow.next_drop_ps += int(CODEL_INTERVAL_PS / math.sqrt(flow.drop_count))
    return True


def drop_from_longest_queue(run: RunState, link_id: LinkId, longest_id: FlowQueueId) -> None:
    """Make room in a full qdisc (fq_codel_drop). The search starts from any of its queues."""
    link = run.links[link_id]
    for bucket in range(link.first_flow_bucket, link.first_flow_bucket + FLOW_QUEUE_COUNT):
        flow_id = FlowQueueId(run.flow_buckets[bucket][0] - 1)
        most_bytes = run.flow_queues[longest_id].backlog_bytes
        if flow_id != NULL_ROW_INDEX and run.flow_queues[flow_id].backlog_bytes > most_bytes:
            longest_id = flow_id
    flow = run.flow_queues[longest_id]
    half_bytes = flow.backlog_bytes // 2
    last_count = flow.drop_count + DROP_BATCH_SKBS
    while flow.backlog_bytes > half_bytes and flow.drop_count < last_count:
        skb_id, _, _ = pop_skb(run, link, flow)
        drop_queued_skb(run, link_id, skb_id)
        flow.drop_count += 1


def drop_queued_skb(run: RunState, link_id: LinkId, skb_id: SkbId) -> None:
    """Drop an skb. Its sender learns of it in a separate event, so that the tables can grow."""
    count_drop_at_resource(run, run.links[link_id].resource_counters_id)
    key = run.skbs[skb_id].entity_key
    report = Event.report_full_link(skb_id, link_id)
    schedule_event(run, run.now_ps + 1, SimultaneousEventPriority.ARRIVAL, key, report)
