"""TCP small queues (TSQ), which limit the bytes that a transfer has in its own host's queues.

Above the limit, the next skb waits until enough has left the NIC (`tcp_small_queue_check` in
net/ipv4/tcp_output.c).
"""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.congestion import steps
from netsim.network.linux.congestion.window import CongestionState
from netsim.simulation.dataplane.handlers.primitives import (
    append_queue_entry,
    pop_linked_queue_front,
    schedule_event,
)
from netsim.simulation.dataplane.handlers.registry import Event
from netsim.simulation.dataplane.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
)
from netsim.simulation.dataplane.tables import SKB_TRACKS_LATENCY, RunState
from netsim.simulation.dataplane.tables.ids import Ps, SkbId, TransferId


def pause_transfer(run: RunState, transfer_id: TransferId, until_ps: Ps) -> None:
    """Stop sending a TCP message until `until_ps`, as pacing or TCP small queues require.

    A pause that is already in effect is not changed.
    """
    transfer = run.transfers[transfer_id]
    if not transfer.is_paused:
        transfer.is_paused = 1
        transfer.pause_count += 1
        key = derive_key(transfer.entity_key, RandomKeyPurpose.PACE, transfer.pause_count)
        schedule_event(
            run,
            until_ps,
            SimultaneousEventPriority.TIMEOUT,
            key,
            Event.resume_transfer(transfer_id),
        )


def resume_when_skb_reaches_nic(run: RunState, transfer_id: TransferId, time_ps: Ps) -> None:
    """Let a TCP sender continue at `time_ps` if it was waiting for its packets to reach the NIC.

    TCP small queues (TSQ) blocks a sender that has too much data queued inside its own host.
    """
    transfer = run.transfers[transfer_id]
    if transfer.is_blocked_by_tsq:
        transfer.is_blocked_by_tsq = 0
        pause_transfer(run, transfer_id, time_ps)


def is_throttled_by_tsq(
    run: RunState, transfer_id: TransferId, window: CongestionState, size_bytes: int, mss_bytes: int
) -> bool:
    """Return whether a transfer must wait because too much of its data is queued in its own host.

    If it must, this function also arranges for the transfer to resume later. The limit is that of
    TCP small queues (TSQ). Retransmissions have twice the limit (`tcp_xmit_retransmit_queue`).
    """
    transfer = run.transfers[transfer_id]
    while (
        transfer.tsq_pending_skb_departures.head != NULL_ROW_INDEX
        and run.queue_entries[transfer.tsq_pending_skb_departures.head].first <= run.now_ps
    ):
        _, departed_bytes, _ = pop_linked_queue_front(run, transfer.tsq_pending_skb_departures)
        transfer.tsq_queued_bytes -= departed_bytes
    limit_bytes = steps.compute_tsq_limit_bytes(
        window, size_bytes, mss_bytes, transfer.tsq_limit_bytes
    ) << (1 if transfer.retransmit_queue.head != NULL_ROW_INDEX else 0)
    if transfer.tsq_queued_bytes <= limit_bytes:
        return False
    remaining_bytes = transfer.tsq_queued_bytes
    until_ps = run.now_ps + 1
    entry_id = transfer.tsq_pending_skb_departures.head
    while entry_id != NULL_ROW_INDEX:
        remaining_bytes -= run.queue_entries[entry_id].second
        until_ps = max(until_ps, run.queue_entries[entry_id].first)
        if remaining_bytes <= limit_bytes:
            pause_transfer(run, transfer_id, until_ps)
            return True
        entry_id = run.queue_entries[entry_id].next_id
    transfer.is_blocked_by_tsq = 1  # Skbs that have not reached the NIC yet must leave too.
    return True


def record_nic_departure(run: RunState, skb_id: SkbId, time_ps: Ps) -> None:
    """Note that a packet buffer (skb) in its sender's NIC queue will have left at `time_ps`.

    From then on, it no longer counts toward the limit of TCP small queues (TSQ).
    """
    skb = run.skbs[skb_id]
    transfer_id = skb.owner_id
    transfer = run.transfers[transfer_id]
    skb.accounting = SKB_TRACKS_LATENCY
    append_queue_entry(run, transfer.tsq_pending_skb_departures, time_ps, skb.data_or_acked_bytes)
    resume_when_skb_reaches_nic(run, transfer_id, time_ps)


def uncharge_dropped_skb_from_tsq(run: RunState, skb_id: SkbId) -> None:
    """Stop counting a dropped skb toward its sender's TCP small queues (TSQ) limit."""
    skb = run.skbs[skb_id]
    transfer_id = skb.owner_id
    run.transfers[transfer_id].tsq_queued_bytes -= skb.data_or_acked_bytes
    resume_when_skb_reaches_nic(run, transfer_id, run.now_ps + 1)
