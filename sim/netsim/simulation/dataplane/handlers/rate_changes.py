"""Reschedules work in progress when a link's rate or a node's CPU steal changes.

Finish times are computed when work starts. After a change, the remaining time of all affected work
is multiplied by `time_factor`, which is the old speed divided by the new one.
"""

from netsim.core.jit.compiled import accesses_free_rows, entry_point
from netsim.core.jit.records import NULL_ROW_INDEX, LinkedQueueHeadAndTail
from netsim.network.stage import StageExecutionContext
from netsim.results.records.latency_components import COMPONENT_COUNT, LatencyComponent
from netsim.simulation.dataplane.events.queue import enqueue_event
from netsim.simulation.dataplane.handlers.cpu.eevdf import compute_cpu_time_since_dispatch_ps
from netsim.simulation.dataplane.handlers.cpu.run_queue import get_core_id
from netsim.simulation.dataplane.handlers.cpu.scheduler import (
    preempt_running_thread,
    run_next_thread,
)
from netsim.simulation.dataplane.handlers.devices.nic_tx import select_link_id
from netsim.simulation.dataplane.handlers.devices.qdisc import schedule_dequeue
from netsim.simulation.dataplane.handlers.devices.skb import compute_hop_processing_time_ps, get_hop
from netsim.simulation.dataplane.handlers.engine.primitives import cancel_busy_time
from netsim.simulation.dataplane.handlers.engine.registry import NO_OP, Event
from netsim.simulation.dataplane.handlers.transport.tcp_stream import schedule_stream_timer
from netsim.simulation.dataplane.randomness.keys import RandomKeyPurpose
from netsim.simulation.dataplane.tables import EVENT_NOT_QUEUED, UNSET, RunState
from netsim.simulation.dataplane.tables.ids import (
    EventId,
    LinkId,
    NodeId,
    Ps,
    RingId,
    SkbId,
    StreamId,
    ThreadId,
)

MAX_RESCALED_REMAINING_TIME_PS = 4.0e18  # Later than the end of any run.


def rescale_future_event_time_ps(run: RunState, time_ps: Ps, time_factor: float) -> Ps:
    """Return the new time of a future event if the wait for it is multiplied by `time_factor`.

    A time that is not in the future is returned unchanged.
    """
    if time_ps <= run.now_ps:
        return time_ps
    return run.now_ps + max(
        1, int(min((time_ps - run.now_ps) * time_factor, MAX_RESCALED_REMAINING_TIME_PS))
    )


@entry_point
def change_cpu_speed(run: RunState, node_id: NodeId, time_factor: float) -> None:
    """Multiply the remaining duration of all CPU work on a node by `time_factor`.

    If the node is a VM that shares its cores, the time for which softirq occupies those cores does
    not change.
    """
    node = run.nodes[node_id]
    for index in range(node.core_count):
        core_id = get_core_id(run, node_id, index)
        core = run.cores[core_id]
        if not node.shares_cores_with_other_vms:
            previous_ps = core.softirq_until_ps
            core.softirq_until_ps = rescale_future_event_time_ps(run, previous_ps, time_factor)
            node.softirq_until_ps = max(node.softirq_until_ps, core.softirq_until_ps)
            cancel_busy_time(run, core.resource_counters_id, core.softirq_until_ps, previous_ps)
        if core.running_thread_id != NULL_ROW_INDEX:
            preempt_running_thread(run, core, compute_cpu_time_since_dispatch_ps(run, core))
            core.running_thread_id = NULL_ROW_INDEX
        thread_id = core.first_waiting_thread_id
        for _ in range(core.waiting_thread_count):
            rescale_thread_work(run, thread_id, node_id, time_factor)
            thread_id = run.threads[thread_id].next_waiting_thread_id
        run_next_thread(run, core_id)
    if not node.shares_cores_with_other_vms:
        for ring_id in RingId.range(node.first_ring_id, node.first_ring_id + node.ring_count):
            ring = run.rings[ring_id]
            if ring.waiting_skbs.head != NULL_ROW_INDEX:
                previous_ps = run.queue_entries[ring.waiting_skbs.tail].first
                rescale_skb_departure_times(run, ring.waiting_skbs, time_factor)
                cancel_busy_time(
                    run,
                    ring.resource_counters_id,
                    run.queue_entries[ring.waiting_skbs.tail].first,
                    previous_ps,
                )
    reschedule_skbs_after_speed_change(run, node_id, NULL_ROW_INDEX, time_factor)


def rescale_thread_work(
    run: RunState, thread_id: ThreadId, node_id: NodeId, time_factor: float
) -> None:
    """Multiply a thread's remaining CPU work by `time_factor` after a node's speed has changed.

    A thread on another node than `node_id` is left alone.
    """
    thread = run.threads[thread_id]
    if thread.node_id == node_id and thread.remaining_ps > 0:
        remaining_ps = max(
            1, int(min(thread.remaining_ps * time_factor, MAX_RESCALED_REMAINING_TIME_PS))
        )
        thread.work_ps += remaining_ps - thread.remaining_ps
        thread.remaining_ps = Ps(remaining_ps)


def rescale_skb_departure_times(
    run: RunState, entries: LinkedQueueHeadAndTail, time_factor: float
) -> None:
    """Multiply the time until each packet buffer (skb) leaves a queue by `time_factor`."""
    entry_id = entries.head
    while entry_id != NULL_ROW_INDEX:
        entry = run.queue_entries[entry_id]
        entry.first = rescale_future_event_time_ps(run, entry.first, time_factor)
        entry_id = entry.next_id


@entry_point
@accesses_free_rows
def change_link_rate(run: RunState, link_id: LinkId, time_factor: float) -> None:
    """Reschedule the packets that are queued at a link after its bit rate has changed.

    Their remaining time is multiplied by `time_factor`, the old rate divided by the new one.
    """
    link = run.links[link_id]
    if link.newest_skb_packet_count == 0 or link.busy_until_ps <= run.now_ps:
        return
    previous_ps = link.busy_until_ps
    link.busy_until_ps = rescale_future_event_time_ps(run, previous_ps, time_factor)
    cancel_busy_time(run, link.resource_counters_id, link.busy_until_ps, previous_ps)
    rescale_skb_departure_times(run, link.older_queued_skbs, time_factor)
    schedule_dequeue(run, link_id)
    reschedule_skbs_after_speed_change(run, NULL_ROW_INDEX, link_id, time_factor)
    for stream_id in StreamId.range(run.tcp_streams.rows):
        stream = run.tcp_streams[stream_id]
        if (
            stream.reference_count > 0
            and stream.tsq_pending_skb_departures.head != NULL_ROW_INDEX
            and is_first_link_of_stream(run, stream_id, link_id)
        ):
            rescale_skb_departure_times(run, stream.tsq_pending_skb_departures, time_factor)
            if stream.is_paused:
                resume = Event.resume_stream(stream_id)
                schedule_stream_timer(run, stream, run.now_ps + 1, RandomKeyPurpose.PACE, resume)


def is_first_link_of_stream(run: RunState, stream_id: StreamId, link_id: LinkId) -> bool:
    """Return whether a link is the first one that a TCP stream crosses after its sender."""
    hop = get_hop(run, run.routes[run.tcp_streams[stream_id].route_id], 0)
    return (
        hop.context == StageExecutionContext.LINK
        and hop.link_or_node_id <= link_id < hop.link_or_node_id + hop.parallel_link_count
    )


@accesses_free_rows
def reschedule_skbs_after_speed_change(
    run: RunState, node_id: NodeId, link_id: LinkId, time_factor: float
) -> None:
    """Reschedule the packets that a node or link is still working on, after its speed has changed.

    Their remaining time there is multiplied by `time_factor`. Pass either `node_id` or `link_id`,
    and `NULL_ROW_INDEX` for the other.
    """
    run.link_or_cpu_speed_change_count += 1
    for event_id in EventId.range(run.events.rows):
        event = run.events[event_id]
        # Events that this call has already moved carry its number as their spare operand.
        if (
            event.location == EVENT_NOT_QUEUED
            or event.second_operand == run.link_or_cpu_speed_change_count
        ):
            continue
        if event.opcode in (
            Event.handle_link_arrival.opcode,
            Event.handle_rx_ring_arrival.opcode,
            Event.deliver_skb.opcode,
        ):
            wire_delay_ps = compute_wire_delay_after_node_or_link_ps(
                run, event.subject_id, node_id, link_id
            )
            if wire_delay_ps >= 0 and event.time_ps - wire_delay_ps > run.now_ps:
                skb = run.skbs[event.subject_id]
                time_ps = (
                    rescale_future_event_time_ps(run, event.time_ps - wire_delay_ps, time_factor)
                    + wire_delay_ps
                )
                skb.last_packet_arrival_ps = (
                    rescale_future_event_time_ps(
                        run, skb.last_packet_arrival_ps - wire_delay_ps, time_factor
                    )
                    + wire_delay_ps
                )
                if skb.accounting:
                    subtract_from_skb_latency_breakdown(
                        run, event.subject_id, event.time_ps - time_ps
                    )
                enqueue_event(
                    run,
                    time_ps,
                    event.tiebreak_order,
                    (
                        event.opcode,
                        event.subject_id,
                        event.first_operand,
                        run.link_or_cpu_speed_change_count,
                    ),
                )
                event.opcode = NO_OP
        elif event.opcode == Event.unthrottle_task.opcode and node_id != NULL_ROW_INDEX:
            quota = run.cpu_quotas[run.servers[event.subject_id].quota_id]
            thread_id = quota.throttled_threads.head
            while thread_id != NULL_ROW_INDEX:
                rescale_thread_work(run, thread_id, node_id, time_factor)
                thread_id = run.threads[thread_id].next_waiting_thread_id


def compute_wire_delay_after_node_or_link_ps(
    run: RunState, skb_id: SkbId, node_id: NodeId, link_id: LinkId
) -> Ps:
    """Return the propagation delay of a packet from the given node or link to its next stop.

    This part of its travel time stays the same when that node or link changes speed. The result is
    `UNSET` if the packet did not come directly from there.
    """
    skb = run.skbs[skb_id]
    delay_ps = Ps(0)
    route = run.routes[skb.route_id]
    for hop_index in range(skb.next_hop_index - 1, -1, -1):
        hop = get_hop(run, route, hop_index)
        if hop.context == StageExecutionContext.SOFTIRQ:
            return delay_ps if hop.link_or_node_id == node_id else UNSET
        if hop.context == StageExecutionContext.LINK:
            passed_id = select_link_id(run, skb_id, hop)
            delay_ps += run.links[passed_id].impairment.delay_ps
            if passed_id == link_id:
                return delay_ps
            # An idle link only passes on the packets that a slower one before it is still sending.
            if link_id == NULL_ROW_INDEX or run.links[passed_id].busy_until_ps > run.now_ps:
                return UNSET
        delay_ps += max(
            1, compute_hop_processing_time_ps(run, hop, skb.payload_bytes, skb.packet_count)
        )
    return UNSET


def subtract_from_skb_latency_breakdown(run: RunState, skb_id: SkbId, time_ps: Ps) -> None:
    """Correct an skb's latency breakdown after the skb was rescheduled to arrive earlier.

    Time is removed from the CPU wait first. A negative `time_ps` means a later arrival.
    """
    skb = run.skbs[skb_id]
    breakdown = run.skb_breakdowns[skb_id]
    skb.latency_recorded_until_ps -= time_ps
    if time_ps < 0:
        breakdown[LatencyComponent.QUEUE_CPU] -= time_ps
        return
    for k in range(-1, COMPONENT_COUNT):
        component = LatencyComponent.QUEUE_CPU if k < 0 else k
        removed_ps = min(breakdown[component], time_ps)
        breakdown[component] -= removed_ps
        time_ps -= removed_ps
