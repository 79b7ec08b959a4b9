"""Notes the packets that a TCP stream loses, and sets the timer by which its sender reacts.

The timer runs only while data or an ACK is really lost, so a delay alone causes no retransmission.
"""

from netsim.core.jit.compiled import always_inline
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.congestion import steps
from netsim.network.linux.congestion.window import CA_STATE_OPEN
from netsim.simulation.dataplane.handlers.devices.skb import skip_segment_bytes
from netsim.simulation.dataplane.handlers.engine.opcodes import PacketKind
from netsim.simulation.dataplane.handlers.engine.primitives import insert_queue_entry
from netsim.simulation.dataplane.handlers.engine.registry import Event
from netsim.simulation.dataplane.handlers.transport.tcp_stream import (
    DUPLICATE_SEGMENT,
    can_send,
    compute_rto_ps,
    schedule_stream_timer,
)
from netsim.simulation.dataplane.randomness.keys import RandomKeyPurpose
from netsim.simulation.dataplane.tables import NEVER, TCP, ConnectionRow, RunState, Skb, TcpStream
from netsim.simulation.dataplane.tables.ids import Ps, StreamId


def record_lost_packets(run: RunState, skb: Skb, first: int, count: int) -> None:
    """Note that `count` packets of a data skb, from the index `first` on, will never arrive."""
    stream = run.tcp_streams[skb.owner_id]
    if skb.transmission_id != DUPLICATE_SEGMENT:
        skipped_bytes = first * stream.mss_bytes
        insert_queue_entry(
            run,
            stream.undetected_losses,
            skb.sent_at_ps + first,
            skip_segment_bytes(skb.transmission_id, skipped_bytes),
            min(count * stream.mss_bytes, skb.payload_bytes - skipped_bytes),
        )
    arm_retransmit_timer(run, skb.owner_id)


def record_lost_skb(run: RunState, skb: Skb) -> None:
    """Note the loss of a whole skb with data, an ACK or both."""
    acked_id = skb.owner_id
    if skb.kind == PacketKind.DATA:
        record_lost_packets(run, skb, 0, skb.packet_count)
        acked_id = skb.acked_stream_id
    if acked_id != NULL_ROW_INDEX:
        stream = run.tcp_streams[acked_id]
        stream.lost_ack_sent_ps = max(stream.lost_ack_sent_ps, skb.sent_at_ps)
        arm_retransmit_timer(run, acked_id)


@always_inline
def find_oldest_loss_ps(run: RunState, stream: TcpStream) -> Ps:
    """Return the send time of the oldest segment that is lost or whose ACK is, or `NEVER`."""
    sent_ps = NEVER
    if stream.undetected_losses.head != NULL_ROW_INDEX:
        sent_ps = run.queue_entries[stream.undetected_losses.head].first
    if stream.unacked_arrivals.head != NULL_ROW_INDEX:
        arrival = run.queue_entries[stream.unacked_arrivals.head]
        if arrival.first <= stream.lost_ack_sent_ps:
            sent_ps = min(sent_ps, arrival.second)
    return sent_ps


def compute_rack_deadline_ps(run: RunState, stream: TcpStream) -> Ps:
    """Return when RACK gives up on the oldest lost segment, or `NEVER` without a later ACK.

    It allows a quarter of the RTT for reordering (tcp_rack_reo_wnd in net/ipv4/tcp_recovery.c).
    """
    if stream.undetected_losses.head == NULL_ROW_INDEX:
        return NEVER
    window = run.congestion_states[stream.congestion_id]
    lead_ps = window.newest_acked_sent_ps - run.queue_entries[stream.undetected_losses.head].first
    if lead_ps < 0:
        return NEVER
    wait_ps = window.min_rtt_ps // 4 - lead_ps
    if (
        wait_ps <= 0
        or window.loss_recovery_state != CA_STATE_OPEN
        or stream.sacked_packets >= TCP.reordering_packets
    ):
        return run.now_ps
    return Ps(stream.last_ack_at_ps + wait_ps + TCP.tlp_least_ps)


def compute_probe_time_ps(run: RunState, stream: TcpStream) -> Ps:
    """Return when a TCP sender should send a tail loss probe, or `NEVER` if it should not."""
    return Ps(
        steps.compute_loss_probe_time(
            run.congestion_states[stream.congestion_id],
            stream.last_ack_at_ps,
            stream.in_flight_packets,
            stream.last_probe_ps,
            TCP.tlp_least_ps,
            TCP.rto_min_ps,
        )
    )


def compute_timer_deadline_ps(run: RunState, stream: TcpStream) -> Ps:
    """Return when a stream with a loss reaches RACK's deadline, its probe or its timeout."""
    rack_ps = compute_rack_deadline_ps(run, stream)
    if rack_ps < NEVER:
        return rack_ps
    start_ps = max(find_oldest_loss_ps(run, stream), stream.last_probe_ps)
    if stream.in_flight_packets > 1:  # ACKs of earlier data restart the timeout.
        start_ps = max(start_ps, stream.last_ack_at_ps)
    window = run.congestion_states[stream.congestion_id]
    timeout_ps = start_ps + compute_rto_ps(window, stream.consecutive_rto_count)
    return min(timeout_ps, compute_probe_time_ps(run, stream))


def arm_retransmit_timer(run: RunState, stream_id: StreamId) -> None:
    """Make sure that a stream's timer fires in time, if the stream has lost a packet."""
    stream = run.tcp_streams[stream_id]
    if find_oldest_loss_ps(run, stream) == NEVER or not can_send(run, stream):
        return
    time_ps = max(run.now_ps + 1, compute_timer_deadline_ps(run, stream))
    if stream.consecutive_rto_count > 0 and not stream.is_server_to_client:
        conn = run.connections[stream.connection_id]
        conn.retransmit_at_ps = max(conn.retransmit_at_ps, time_ps)
        time_ps = max(run.now_ps + 1, min(time_ps, stream.user_timeout_at_ps))
    if time_ps < stream.timer_at_ps:
        stream.timer_at_ps = time_ps
        timer = Event.handle_retransmit_timer(stream_id)
        schedule_stream_timer(run, stream, time_ps, RandomKeyPurpose.RETRY, timer)


def is_waiting_for_tcp_retransmit(run: RunState, conn: ConnectionRow) -> bool:
    """Return whether a connection's client is blocked by a TCP retransmission timeout.

    Its congestion window is then one packet, so new data cannot leave the host until the
    retransmission has been acknowledged.
    """
    return conn.retransmit_at_ps + conn.handshake_rtt_ps >= run.now_ps
