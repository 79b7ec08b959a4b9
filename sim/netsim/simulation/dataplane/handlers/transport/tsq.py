"""TCP small queues (TSQ), which limit the bytes that a stream has in its own host's queues.

Above the limit, the next skb waits until enough has left the NIC (`tcp_small_queue_check` in
net/ipv4/tcp_output.c).
"""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.congestion import steps
from netsim.network.linux.congestion.window import CongestionState
from netsim.simulation.dataplane.handlers.engine import upcalls
from netsim.simulation.dataplane.handlers.engine.primitives import (
    append_queue_entry,
    pop_linked_queue_front,
)
from netsim.simulation.dataplane.handlers.engine.registry import Event
from netsim.simulation.dataplane.handlers.engine.upcalls import implements
from netsim.simulation.dataplane.handlers.transport.tcp_stream import schedule_stream_timer
from netsim.simulation.dataplane.randomness.keys import RandomKeyPurpose
from netsim.simulation.dataplane.tables import SKB_TRACKS_LATENCY, RunState
from netsim.simulation.dataplane.tables.ids import Ps, SkbId, StreamId


def pause_stream(run: RunState, stream_id: StreamId, until_ps: Ps) -> None:
    """Stop sending a TCP stream until `until_ps`, as pacing or TCP small queues require.

    A pause that is already in effect is not changed.
    """
    stream = run.tcp_streams[stream_id]
    if not stream.is_paused:
        stream.is_paused = 1
        resume = Event.resume_stream(stream_id)
        schedule_stream_timer(run, stream, until_ps, RandomKeyPurpose.PACE, resume)


def resume_when_skb_reaches_nic(run: RunState, stream_id: StreamId, time_ps: Ps) -> None:
    """Let a TCP sender continue at `time_ps` if it was waiting for its packets to reach the NIC.

    TCP small queues (TSQ) blocks a sender that has too much data queued inside its own host.
    """
    stream = run.tcp_streams[stream_id]
    if stream.is_blocked_by_tsq:
        stream.is_blocked_by_tsq = 0
        pause_stream(run, stream_id, time_ps)


def is_throttled_by_tsq(
    run: RunState, stream_id: StreamId, window: CongestionState, size_bytes: int, mss_bytes: int
) -> bool:
    """Return whether a stream must wait because too much of its data is queued in its own host.

    If it must, this function also arranges for the stream to resume later. The limit is that of
    TCP small queues (TSQ). Retransmissions have twice the limit (`tcp_xmit_retransmit_queue`).
    """
    stream = run.tcp_streams[stream_id]
    while (
        stream.tsq_pending_skb_departures.head != NULL_ROW_INDEX
        and run.queue_entries[stream.tsq_pending_skb_departures.head].first <= run.now_ps
    ):
        _, departed_bytes, _ = pop_linked_queue_front(run, stream.tsq_pending_skb_departures)
        stream.tsq_queued_bytes -= departed_bytes
    limit_bytes = steps.compute_tsq_limit_bytes(
        window, size_bytes, mss_bytes, stream.tsq_limit_bytes
    ) << (1 if stream.retransmit_queue.head != NULL_ROW_INDEX else 0)
    if stream.tsq_queued_bytes <= limit_bytes:
        return False
    remaining_bytes = stream.tsq_queued_bytes
    until_ps = run.now_ps + 1
    entry_id = stream.tsq_pending_skb_departures.head
    while entry_id != NULL_ROW_INDEX:
        remaining_bytes -= run.queue_entries[entry_id].second
        until_ps = max(until_ps, run.queue_entries[entry_id].first)
        if remaining_bytes <= limit_bytes:
            pause_stream(run, stream_id, until_ps)
            return True
        entry_id = run.queue_entries[entry_id].next_id
    stream.is_blocked_by_tsq = 1  # Skbs that have not reached the NIC yet must leave too.
    return True


@implements(upcalls.transmitted)
def record_nic_departure(run: RunState, skb_id: SkbId, time_ps: Ps) -> None:
    """Note that a packet buffer (skb) in its sender's NIC queue will have left at `time_ps`.

    From then on, it no longer counts toward the limit of TCP small queues (TSQ).
    """
    skb = run.skbs[skb_id]
    stream_id = skb.owner_id
    stream = run.tcp_streams[stream_id]
    skb.accounting = SKB_TRACKS_LATENCY
    append_queue_entry(run, stream.tsq_pending_skb_departures, time_ps, skb.payload_bytes)
    resume_when_skb_reaches_nic(run, stream_id, time_ps)


def uncharge_dropped_skb_from_tsq(run: RunState, skb_id: SkbId) -> None:
    """Stop counting a dropped skb toward its sender's TCP small queues (TSQ) limit."""
    skb = run.skbs[skb_id]
    stream_id = skb.owner_id
    run.tcp_streams[stream_id].tsq_queued_bytes -= skb.payload_bytes
    resume_when_skb_reaches_nic(run, stream_id, run.now_ps + 1)
