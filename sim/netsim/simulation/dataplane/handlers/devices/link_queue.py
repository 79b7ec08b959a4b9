"""The backlog of a NIC or switch port. Departed skbs are removed only when it is next read."""

from netsim.core.jit.compiled import always_inline
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.simulation.dataplane import tables
from netsim.simulation.dataplane.handlers.engine.primitives import (
    append_queue_entry,
    pop_linked_queue_front,
    record_busy_time,
)
from netsim.simulation.dataplane.tables import LinkTransmitQueue, RunState
from netsim.simulation.dataplane.tables.ids import LinkId, Ps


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


@always_inline
def dequeue_transmitted_skbs(run: RunState, link_id: LinkId) -> None:
    """Remove already transmitted packets from a link's queue, which frees their buffer space."""
    link = run.links[link_id]
    now_ps = run.now_ps
    if link.newest_skb_packet_count == 0:
        return
    served = 0
    previous_bytes = link.backlog_bytes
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


def is_fifo_full(link: LinkTransmitQueue) -> bool:
    """Return whether a NIC with pfifo_fast holds as many skbs as it can."""
    return 0 <= link.limit_skbs <= link.backlog_skbs
