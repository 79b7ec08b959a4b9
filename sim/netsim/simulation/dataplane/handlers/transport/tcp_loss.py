"""How a TCP sender reacts to ACKs and to their absence, with SACK and RACK (RFC 8985).

An ACK covers all data that had arrived when it was sent, so it also replaces earlier ACKs
that were lost. The sender detects a loss when data sent later is acknowledged. If there is none,
it sends a tail loss probe, and finally falls back to the retransmission timeout.
"""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.congestion import steps
from netsim.network.linux.flow_hash import rehash_socket
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.devices.conntrack import refresh_flow
from netsim.simulation.dataplane.handlers.devices.skb import (
    count_packets,
    skip_segment_bytes,
    unpack_segment_id,
)
from netsim.simulation.dataplane.handlers.engine.primitives import (
    insert_queue_entry,
    pop_linked_queue_front,
)
from netsim.simulation.dataplane.handlers.engine.registry import event
from netsim.simulation.dataplane.handlers.transport.tcp_send import (
    count_sendable_bytes,
    retransmit,
    send_pending_data,
    send_segment,
    take_new_segment,
)
from netsim.simulation.dataplane.handlers.transport.tcp_stream import (
    DUPLICATE_SEGMENT,
    can_send,
    fail_stream_after,
)
from netsim.simulation.dataplane.handlers.transport.tcp_timers import (
    arm_retransmit_timer,
    compute_probe_time_ps,
    compute_rack_deadline_ps,
    compute_timer_deadline_ps,
    find_oldest_loss_ps,
)
from netsim.simulation.dataplane.tables import (
    NEVER,
    TCP,
    UNSET,
    CongestionState,
    RunState,
    TcpStream,
)
from netsim.simulation.dataplane.tables.ids import Ps, StreamId


def pack_arrival(size_bytes: int, is_retransmission: int) -> int:
    """Pack the size of a received segment with whether it was a retransmission."""
    return 2 * size_bytes + is_retransmission


@event()
def handle_ack(run: RunState, stream_id: StreamId, ack_sent_ps: Ps) -> None:
    """Process an ACK at the sender: update the congestion window, detect losses and send more."""
    packets = acknowledge_arrivals(run, run.tcp_streams[stream_id], ack_sent_ps, run.now_ps)
    if packets > 0:
        recover_and_send(run, stream_id, packets)


def acknowledge_arrivals(run: RunState, stream: TcpStream, until_ps: Ps, ack_at_ps: Ps) -> int:
    """Acknowledge at `ack_at_ps` what had arrived by `until_ps`. Return the number of packets."""
    arrivals = stream.unacked_arrivals
    before = stream.in_flight_packets
    has_more = (
        arrivals.head != NULL_ROW_INDEX and run.queue_entries[arrivals.head].first <= until_ps
    )
    # Unless it covers a retransmission, an ACK is timed from the oldest segment that it covers
    # (tcp_clean_rtx_queue). So the loss of that segment's own ACK makes the sample too long.
    oldest_sent_ps = NEVER
    if has_more and run.queue_entries[arrivals.head].first <= stream.lost_ack_sent_ps:
        oldest_sent_ps = run.queue_entries[arrivals.head].second
    while has_more:
        _, sent_ps, arrival = pop_linked_queue_front(run, arrivals)
        if arrival & 1:
            oldest_sent_ps = NEVER
        has_more = (
            arrivals.head != NULL_ROW_INDEX and run.queue_entries[arrivals.head].first <= until_ps
        )
        # After a retransmission, the ACK echoes the timestamp of the last copy.
        is_echoed = sent_ps < stream.duplicate_sent_ps and stream.duplicate_arrived_ps <= until_ps
        rtt_ps = ack_at_ps - (
            stream.duplicate_sent_ps if is_echoed else min(oldest_sent_ps, sent_ps)
        )
        acknowledge_segment(run, stream, arrival, sent_ps, ack_at_ps, UNSET if has_more else rtt_ps)
    return before - stream.in_flight_packets


def acknowledge_segment(
    run: RunState, stream: TcpStream, arrival: int, sent_ps: Ps, ack_at_ps: Ps, rtt_ps: Ps
) -> None:
    """Update a sender for one segment, as `pack_arrival` describes it. `rtt_ps` can be `UNSET`."""
    window = run.congestion_states[stream.congestion_id]
    size_bytes = arrival >> 1
    packets = count_packets(size_bytes, stream.mss_bytes)
    if steps.needs_rate_samples(window):
        load_bbr_delivery_rate_snapshot(run, window, sent_ps, rtt_ps)
    steps.on_ack(
        window,
        ack_at_ps,
        packets,
        stream.in_flight_packets,
        sent_ps + packets - 1,
        rtt_ps,
        arrival & 1,
    )
    stream.in_flight_packets -= packets
    stream.acked_bytes += size_bytes
    stream.last_ack_at_ps = ack_at_ps
    stream.last_probe_ps = -NEVER
    stream.consecutive_rto_count = 0
    loss_id = stream.undetected_losses.head
    if loss_id == NULL_ROW_INDEX:
        if sent_ps == stream.repairing_probe_ps:
            steps.on_loss_probe_ack(window, stream.in_flight_packets)
    elif run.queue_entries[loss_id].first < sent_ps:
        stream.sacked_packets += packets


def load_bbr_delivery_rate_snapshot(
    run: RunState, window: CongestionState, sent_at_ps: Ps, rtt_ps: Ps
) -> None:
    """Look up how much data had been delivered when a now acknowledged skb was sent.

    The values are stored in `window`, where BBR uses them to estimate the delivery rate.
    """
    window.delivered_packets_at_skb_send = UNSET
    while (
        window.in_flight_delivery_snapshots.head != NULL_ROW_INDEX
        and run.queue_entries[window.in_flight_delivery_snapshots.head].first <= sent_at_ps
    ):
        _, delivered, last_delivery_at_ps = pop_linked_queue_front(
            run, window.in_flight_delivery_snapshots
        )
        last_acked_skb_sent_ps, _, _ = pop_linked_queue_front(
            run, window.in_flight_delivery_snapshots
        )
        if rtt_ps >= 0:
            window.delivered_packets_at_skb_send = delivered
            window.last_delivery_before_skb_sent_ps = last_delivery_at_ps
            window.rate_sample_send_start_ps = last_acked_skb_sent_ps


def recover_and_send(run: RunState, stream_id: StreamId, acked_packets: int) -> None:
    """Detect the losses that RACK's deadline has passed for, and send what the window allows."""
    stream = run.tcp_streams[stream_id]
    while compute_rack_deadline_ps(run, stream) <= run.now_ps:
        detect_loss(run, stream)
    window = run.congestion_states[stream.congestion_id]
    steps.reduce_rate_proportionally(window, acked_packets, stream.in_flight_packets)
    send_pending_data(run, stream_id, is_new_write=False)


def detect_loss(run: RunState, stream: TcpStream) -> None:
    """Let a TCP sender notice its oldest lost segment, queue it again and reduce its window."""
    sent_ps, segment_id, size_bytes = pop_linked_queue_front(run, stream.undetected_losses)
    offset, is_retransmission = unpack_segment_id(segment_id)
    packets = count_packets(size_bytes, stream.mss_bytes)
    stream.in_flight_packets -= packets
    stream.sacked_packets = 0
    window = run.congestion_states[stream.congestion_id]
    steps.on_loss(window, packets, stream.in_flight_packets, sent_ps, is_retransmission)
    insert_queue_entry(run, stream.retransmit_queue, offset, size_bytes)


def send_loss_probe(run: RunState, stream_id: StreamId) -> None:
    """Send one packet regardless of the congestion window, so that its ACK reveals any losses."""
    stream = run.tcp_streams[stream_id]
    has_new = stream.sent_offset < stream.written_offset and stream.writing_transfer_id < 0
    size_bytes = count_sendable_bytes(run, stream, stream.mss_bytes) if has_new else 0
    if size_bytes > 0:
        send_segment(run, stream_id, take_new_segment(run, stream, size_bytes), size_bytes)
    elif stream.undetected_losses.head == NULL_ROW_INDEX:
        send_segment(run, stream_id, DUPLICATE_SEGMENT, 1)
    else:
        loss = run.queue_entries[stream.undetected_losses.head]
        segment_id = loss.second
        size_bytes = min(loss.third, stream.mss_bytes)
        loss.second = skip_segment_bytes(segment_id, size_bytes)
        loss.third = loss.third - size_bytes
        if loss.third == 0:
            pop_linked_queue_front(run, stream.undetected_losses)
        send_segment(run, stream_id, segment_id, size_bytes)
        stream.repairing_probe_ps = Ps(run.congestion_states[stream.congestion_id].last_sent_ps)


def retransmit_after_timeout(run: RunState, stream_id: StreamId) -> None:
    """Start again from one packet, or reset the connection if IPVS has removed its backend.

    A retransmission passes IPVS again. With `expire_nodest_conn`, the entry is deleted and the
    client receives an RST a round trip later.
    """
    stream = run.tcp_streams[stream_id]
    conn = run.connections[stream.connection_id]
    if stream.consecutive_rto_count == 0:
        # Linux counts `TCP_USER_TIMEOUT` from the first retransmission (`retrans_stamp`).
        limit_ps = conn.options.user_timeout_ps
        has_limit = limit_ps >= 0 and not stream.is_server_to_client
        stream.user_timeout_at_ps = run.now_ps + limit_ps if has_limit else NEVER
    stream.consecutive_rto_count += 1
    conn.flow_hash = rehash_socket(conn.flow_hash, stream.is_server_to_client)
    if not (stream.is_server_to_client or conn.flow_id < 0 or refresh_flow(run, conn)):
        fail_stream_after(run, stream, conn.handshake_rtt_ps, RequestOutcome.RESET)
        return
    steps.on_timeout(run.congestion_states[stream.congestion_id])
    while stream.undetected_losses.head != NULL_ROW_INDEX:
        detect_loss(run, stream)
    if stream.retransmit_queue.head == NULL_ROW_INDEX:
        send_segment(run, stream_id, DUPLICATE_SEGMENT, 1)
    else:
        retransmit(run, stream_id, stream.mss_bytes)


@event()
def handle_retransmit_timer(run: RunState, stream_id: StreamId) -> None:
    """Handle RACK's deadline, a tail loss probe or a retransmission timeout, whichever is due.

    The connection fails if `tcp_retries2` retransmissions in a row went unanswered, or if its
    `TCP_USER_TIMEOUT` has expired.
    """
    stream = run.tcp_streams[stream_id]
    if stream.timer_at_ps != run.now_ps:
        return
    stream.timer_at_ps = NEVER
    if find_oldest_loss_ps(run, stream) == NEVER or not can_send(run, stream):
        return
    if stream.consecutive_rto_count >= TCP.retries2 or (
        stream.consecutive_rto_count > 0 and run.now_ps >= stream.user_timeout_at_ps
    ):
        is_mtu = run.connections[stream.connection_id].exceeded_mtu
        fail_stream_after(
            run, stream, Ps(0), RequestOutcome.MTU if is_mtu else RequestOutcome.TIMEOUT
        )
        return
    if compute_rack_deadline_ps(run, stream) <= run.now_ps:
        recover_and_send(run, stream_id, 1)
    elif compute_timer_deadline_ps(run, stream) <= run.now_ps:
        if compute_probe_time_ps(run, stream) < NEVER:
            send_loss_probe(run, stream_id)
        else:
            retransmit_after_timeout(run, stream_id)
        stream.last_probe_ps = run.now_ps
    arm_retransmit_timer(run, stream_id)
