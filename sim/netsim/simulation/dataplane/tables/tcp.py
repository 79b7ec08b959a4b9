"""The rows of TCP: the two sockets of a connection, their byte streams, and the messages."""

from __future__ import annotations

from netsim.core.jit.records import Id32, Int8, Int32, LinkedQueueHeadAndTail, Row
from netsim.simulation.dataplane.tables.ids import (
    CongestionId,
    ConnectionId,
    OwnerId,
    Ps,
    RouteId,
    StreamId,
    ThreadId,
    TransferId,
)


class TcpSocket(Row, line=False):
    """What one end of a connection remembers even while it is idle."""

    stream_id: Id32[StreamId]  # The stream that it sends, or `NULL_ROW_INDEX` while that is idle.
    congestion_id: Id32[CongestionId]  # Or `NULL_ROW_INDEX`, if the next three fields say it all.
    cwnd: Int32
    srtt_ps: Ps
    last_sent_ps: Ps
    last_received_ps: Ps
    ack_due_ps: Ps  # When its delayed ACK is sent, or `NEVER`.
    ack_pending_bytes: Int32  # Received since its last ACK.
    quick_ack_count: Int32  # The ACKs that it still sends at once, unless it is interactive.
    is_interactive: Int8  # Whether it expects to send data that can carry the ACK ("pingpong").


class TcpTransfer(Row):
    """One message, which is a range of bytes in a `TcpStream`."""

    kind: int  # Any number, which `upcalls.received` hands back.
    owner_id: OwnerId
    tracks_latency: int  # Whether its skbs need a latency breakdown.
    end_offset: int
    next_id: TransferId
    writer_thread_id: ThreadId  # `NULL_ROW_INDEX` if the kernel already has the whole message.
    write_bytes: int  # The size of each write call. 0: at least one full skb.
    blocks_writer: int  # If so, it holds a reference to its stream.


class TcpStream(Row):
    """One direction of a connection, for as long as packets or timers refer to it.

    Offsets count the bytes since the stream was last idle.
    """

    connection_id: Id32[ConnectionId]
    is_server_to_client: Int8
    congestion_id: Id32[CongestionId]
    route_id: Id32[RouteId]
    mss_bytes: Int32
    entity_key: int
    key_count: int
    reference_count: Int32
    transfers: LinkedQueueHeadAndTail  # The messages that the receiver does not have yet.
    unsent_transfer_id: Id32[TransferId]  # The first of them with bytes beyond `sent_offset`.
    writing_transfer_id: Id32[TransferId]  # The one whose thread is preparing an skb.
    written_offset: int
    sent_offset: int
    received_offset: int  # The receiver has all bytes before it.
    acked_bytes: int  # Including selective ACKs.
    in_flight_packets: int  # Sent, and neither acknowledged nor known to be lost.
    last_ack_at_ps: Ps
    out_of_order: LinkedQueueHeadAndTail  # Entries: first offset, end offset.
    # Received, as the sender has yet to learn. Entries: arrival, send time, see `pack_arrival`.
    unacked_arrivals: LinkedQueueHeadAndTail
    undetected_losses: LinkedQueueHeadAndTail  # Entries: send time, segment ID, bytes.
    retransmit_queue: LinkedQueueHeadAndTail  # Entries: offset, bytes.
    lost_ack_sent_ps: Ps  # When the newest of the lost ACKs was sent.
    duplicate_sent_ps: Ps  # The last needless retransmission whose timestamp the ACKs echo.
    duplicate_arrived_ps: Ps
    last_probe_ps: Ps  # The last tail loss probe or timeout since the last ACK.
    repairing_probe_ps: Ps  # The last probe that repeated a lost packet.
    consecutive_rto_count: Int32  # Timeouts since the last ACK.
    sacked_packets: Int32  # Acknowledged, and sent after the oldest undetected loss.
    uncharged_ack_count: Int32  # See `tcp_receive.charge_ack_batch`.
    prepaid_ack_count: Int32
    ack_delay_ps: Ps  # 0: not known yet.
    is_bulk: Int8
    reader_thread_id: Id32[ThreadId]  # For a bulk flow.
    unread_skbs: LinkedQueueHeadAndTail  # Entries: size and GRO skb count, segment ID, send time.
    tsq_limit_bytes: Int32  # 0: TCP small queues does not apply.
    tsq_pending_skb_departures: LinkedQueueHeadAndTail  # Entries: departure time, bytes.
    tsq_queued_bytes: int  # In the queues of the sender's own host.
    is_blocked_by_tsq: Int8  # Throttled until an skb reaches the NIC's queue.
    is_paused: Int8  # Whether a resume event is scheduled.
    has_ack_timer: Int8
    timer_at_ps: Ps  # A retransmission timer that fires at another time is stale.
    user_timeout_at_ps: Ps  # When `TCP_USER_TIMEOUT` expires. Valid after the first timeout.
    current_gso_skb_bytes_left: Int32  # The rest of the skb that the writer has already paid for.
    is_orphan: Int8  # Whether the client has closed its socket, and the kernel goes on sending.
