"""The rules that all congestion controls share: window growth, loss recovery and timeouts.

`flow` is the state of one direction of a connection. A packet is identified by its send time, which
is made unique.
"""

from __future__ import annotations

from netsim.core.time_units import NEVER_PS
from netsim.network.linux.congestion import bbr, cubic, reno, rtt
from netsim.network.linux.congestion.bbr_model import (
    NO_RATE_SAMPLE,
    PACKETS_PER_FULL_SKB,
    RATE_FIXED_POINT_BITS,
    SKB_PACING_TIME_NS,
    compute_tso_packets_per_skb,
    pack_delivery_snapshot,
)
from netsim.network.linux.congestion.growth import grow_in_slow_start
from netsim.network.linux.congestion.window import (
    ALGORITHM_BBR,
    ALGORITHM_CUBIC,
    CA_STATE_LOSS,
    CA_STATE_OPEN,
    CA_STATE_RECOVERY,
    INFINITE_SSTHRESH,
    CongestionState,
)

#: An skb holds the data of about this much time (sk_pacing_shift, tcp_tso_autosize).
SKB_PACING_TIME_PS = 10**12 // 1024
#: The packets in an skb of 64 KiB with short segments (1,348 B in an overlay with an MTU of 1400).
MAX_SKB_PACKETS = 48
#: A window is sent in at most this many skbs.
MAX_SKBS_PER_WINDOW = 64
#: Short paths get up to one full skb of extra packets. The bonus halves for each 512 us of minimum
#: RTT (net.ipv4.tcp_tso_rtt_log is 9).
TSO_AUTOSIZE_HALVING_RTT_PS = 512 * 10**6
#: Compiled code cannot shift a 64-bit integer by 64 bits or more, so shifts are capped.
MAX_SAFE_INT64_SHIFT_BITS = 60


def init_congestion_state(
    flow: CongestionState, algorithm: int, packets: int, random_key: int
) -> None:
    """Initialize the TCP congestion control state of a new connection.

    Args:
        flow: The state to initialize. All of its fields must be 0.
        algorithm: The `ALGORITHM_*` constant of the congestion control algorithm.
        packets: The initial congestion window, in packets.
        random_key: The seed of the connection's random numbers.
    """
    flow.algorithm = algorithm
    flow.cwnd = packets
    flow.ssthresh = INFINITE_SSTHRESH
    flow.recovery_point_ps = -NEVER_PS
    flow.usage_until_ps = -NEVER_PS
    flow.last_sent_ps = -NEVER_PS
    flow.newest_acked_sent_ps = -NEVER_PS
    flow.variation.round_end_ps = -NEVER_PS
    flow.random_key = random_key
    flow.next_send_ps = -NEVER_PS
    flow.delivered_packets_at_skb_send = NO_RATE_SAMPLE
    flow.in_flight_delivery_snapshots.head = -1
    if algorithm == ALGORITHM_CUBIC:
        cubic.reset_state(flow)
    elif algorithm == ALGORITHM_BBR:
        bbr.reset_state(flow)


def set_handshake_rtt(flow: CongestionState, rtt_ps: int) -> None:
    """Initialize a connection's round-trip time estimates with the time of its TCP handshake."""
    flow.srtt_ps = max(rtt_ps, 1)
    flow.min_rtt_ps = max(rtt_ps, 1)


def has_history(flow: CongestionState) -> bool:
    """Return whether an idle sender must remember more than its window and its RTT."""
    return (
        flow.ssthresh != INFINITE_SSTHRESH
        or flow.algorithm == ALGORITHM_BBR
        or flow.variation.rttvar_ps > 0
    )


def get_send_window(flow: CongestionState) -> int:
    """Return how many packets may be in flight now."""
    is_reducing = flow.loss_recovery_state == CA_STATE_RECOVERY and flow.algorithm != ALGORITHM_BBR
    return flow.recovery_cwnd if is_reducing else flow.cwnd


def record_window_usage(flow: CongestionState, in_flight: int, is_limited: int) -> None:
    """Note how much of its window a sender uses after it has sent (tcp_cwnd_validate)."""
    if (
        is_limited
        or flow.newest_acked_sent_ps >= flow.usage_until_ps
        or (not flow.is_cwnd_limited and in_flight > flow.max_in_flight)
    ):
        flow.is_cwnd_limited, flow.max_in_flight = is_limited, in_flight
        flow.usage_until_ps = flow.last_sent_ps


def reduce_rate_proportionally(flow: CongestionState, delivered: int, in_flight: int) -> None:
    """Set the window of a recovery after an ACK of `delivered` packets (RFC 6937).

    The kernel's function is tcp_cwnd_reduction.
    """
    if flow.loss_recovery_state != CA_STATE_RECOVERY:
        return
    flow.prr_delivered += delivered
    if in_flight > flow.ssthresh:
        quota = -(-flow.ssthresh * flow.prr_delivered // flow.prior_cwnd) - flow.prr_sent
    else:
        quota = min(
            flow.ssthresh - in_flight, max(flow.prr_delivered - flow.prr_sent, delivered) + 1
        )
    flow.recovery_cwnd = in_flight + max(quota, 0 if flow.prr_sent else 1)


def compute_skb_packets(flow: CongestionState) -> int:
    """Return how many packets TCP puts in one send buffer (skb).

    The buffer holds about 1 ms of data, and more if the round-trip time is short
    (tcp_tso_autosize).
    """
    if flow.srtt_ps == 0:
        return PACKETS_PER_FULL_SKB
    packets = (
        compute_tso_packets_per_skb(flow)
        if flow.algorithm == ALGORITHM_BBR
        else count_packets_per_ms(flow)
    )
    packets += PACKETS_PER_FULL_SKB >> min(
        flow.min_rtt_ps // TSO_AUTOSIZE_HALVING_RTT_PS, MAX_SAFE_INT64_SHIFT_BITS
    )
    return min(max(packets, 2, flow.cwnd // MAX_SKBS_PER_WINDOW), MAX_SKB_PACKETS)


def count_packets_per_ms(flow: CongestionState) -> int:
    """Return how many packets a TCP connection sends in 1 ms at its current pacing rate.

    The kernel computes that rate in tcp_update_pacing_rate.
    """
    if flow.algorithm == ALGORITHM_BBR:
        return flow.bbr.pacing_rate * SKB_PACING_TIME_NS >> RATE_FIXED_POINT_BITS
    ratio = 200 if flow.cwnd < flow.ssthresh // 2 else 120
    return flow.cwnd * ratio * SKB_PACING_TIME_PS // (100 * max(flow.srtt_ps, 1))


def compute_tsq_limit_bytes(flow: CongestionState, skb_bytes: int, mss: int, max_bytes: int) -> int:
    """Return the bytes that TCP small queues allow a flow to have in its host's queues.

    The limit is 1 ms at the pacing rate, but at least two skbs (tcp_small_queue_check in
    net/ipv4/tcp_output.c). Unless the flow is paced by BBR, it is at most `max_bytes`.
    """
    limit = max(2 * skb_bytes, count_packets_per_ms(flow) * mss)
    return limit if flow.algorithm == ALGORITHM_BBR else min(limit, max_bytes)


def on_send(flow: CongestionState, now_ps: int, is_only_skb: int, packets: int = 1) -> int:
    """Record that TCP sends a packet buffer (skb), and return its send time in picoseconds.

    The time is `now_ps`, or slightly later so that no two of the flow's packets share a send time.
    `is_only_skb` is nonzero if nothing else is in flight.

    With BBR, this also stores a snapshot of the delivery counters in `flow`. The caller must save
    it with the skb and restore it when the skb is acknowledged.
    """
    sent_ps = max(now_ps, flow.last_sent_ps + 2)
    flow.last_sent_ps = sent_ps + packets - 1
    if flow.loss_recovery_state == CA_STATE_RECOVERY:
        flow.prr_sent += packets
    if flow.algorithm == ALGORITHM_BBR:
        if is_only_skb:
            flow.bbr.last_acked_skb_sent_ps = flow.last_sent_ps
            flow.bbr.last_delivery_at_ps = flow.last_sent_ps
        flow.delivered_packets_at_skb_send = pack_delivery_snapshot(flow)
        flow.last_delivery_before_skb_sent_ps = flow.bbr.last_delivery_at_ps
        flow.rate_sample_send_start_ps = flow.bbr.last_acked_skb_sent_ps
    return sent_ps


def needs_rate_samples(flow: CongestionState) -> bool:
    """Return whether the congestion control measures delivery rates, which only BBR does."""
    return flow.algorithm == ALGORITHM_BBR


def update_next_paced_send_time(flow: CongestionState, now_ps: int, packets: int) -> None:
    """Set the earliest time for a flow's next send, after it has sent `packets` packets.

    This has an effect only with BBR, which spaces its packets according to its pacing rate.
    """
    if flow.algorithm == ALGORITHM_BBR and flow.bbr.pacing_rate > 0:
        gap = (packets << RATE_FIXED_POINT_BITS) * 1000 // flow.bbr.pacing_rate
        flow.next_send_ps = max(flow.next_send_ps, now_ps) + gap


def on_app_limited(flow: CongestionState, in_flight: int) -> None:
    """Record that the sender has run out of data while `in_flight` packets are unacknowledged.

    BBR then knows that low delivery rates are caused by the application and not by the network.
    Other algorithms ignore this. The kernel's function is tcp_rate_check_app_limited.
    """
    if flow.algorithm == ALGORITHM_BBR and in_flight < flow.cwnd:
        flow.bbr.app_limited_until_packet = max(flow.bbr.delivered_packets + in_flight, 1)


def on_ack(
    flow: CongestionState,
    now_ps: int,
    packets: int,
    in_flight: int,
    sent_ps: int,
    rtt_ps: int,
    is_retransmission: int,
) -> None:
    """Update a TCP sender's round-trip time, loss recovery and congestion window for an ACK.

    Args:
        flow: The congestion state.
        now_ps: The current time.
        packets: The number of packets acknowledged.
        in_flight: The packets in flight before this ACK.
        sent_ps: When the acknowledged packets were sent.
        rtt_ps: The RTT sample, or -1 if the ACK gives none.
        is_retransmission: Nonzero if the packets were retransmissions.
    """
    flow.newest_acked_sent_ps = max(flow.newest_acked_sent_ps, sent_ps)
    if rtt_ps >= 0:
        rtt.add_sample(flow, sent_ps, rtt_ps)
        if flow.min_rtt_ps == 0 or rtt_ps < flow.min_rtt_ps:
            flow.min_rtt_ps = max(rtt_ps, 1)
        if flow.algorithm == ALGORITHM_CUBIC:
            cubic.on_rtt_sample(flow, now_ps, sent_ps, rtt_ps)
    if flow.loss_recovery_state != CA_STATE_OPEN:
        _update_loss_recovery_state(flow, packets if is_retransmission else 0, in_flight - packets)
    if flow.algorithm == ALGORITHM_BBR:
        bbr.on_ack(flow, now_ps, packets, in_flight, sent_ps, rtt_ps)
        return
    if flow.loss_recovery_state == CA_STATE_RECOVERY or sent_ps <= flow.recovery_point_ps:
        return
    # Only a window that was fully used grows (tcp_is_cwnd_limited in include/net/tcp.h).
    slow_start = flow.cwnd < flow.ssthresh
    if flow.is_cwnd_limited or (slow_start and 2 * max(in_flight, flow.max_in_flight) > flow.cwnd):
        _grow_window(flow, now_ps, packets)


def _grow_window(flow: CongestionState, now_ps: int, packets: int) -> None:
    """Grow the window of CUBIC or Reno after an ACK of `packets` packets."""
    if flow.cwnd < flow.ssthresh:
        packets = grow_in_slow_start(flow, packets)
        if packets == 0:
            return
    if flow.algorithm == ALGORITHM_CUBIC:
        cubic.on_ack(flow, now_ps, packets)
    else:
        reno.on_ack(flow, packets)


def _update_loss_recovery_state(flow: CongestionState, packets: int, in_flight: int) -> None:
    """Count `packets` retransmissions as acknowledged, and end loss recovery if it is complete.

    If packets that were sent during the recovery were lost too, a new recovery starts at once
    (tcp_fastretrans_alert, when the cumulative ACK reaches high_seq).
    """
    old = min(packets, flow.unrecovered_lost_packet_count)
    flow.unrecovered_lost_packet_count -= old
    flow.lost_packets_for_next_recovery -= min(packets - old, flow.lost_packets_for_next_recovery)
    if (
        flow.unrecovered_lost_packet_count == 0
        and flow.newest_acked_sent_ps > flow.recovery_point_ps
    ):
        flow.loss_recovery_state = CA_STATE_OPEN
        if flow.algorithm == ALGORITHM_BBR:
            bbr.on_recovery_end(flow)
        if flow.lost_packets_for_next_recovery > 0:
            flow.unrecovered_lost_packet_count = flow.lost_packets_for_next_recovery
            flow.lost_packets_for_next_recovery = 0
            _start_recovery(flow, in_flight)


def on_loss(
    flow: CongestionState, packets: int, in_flight: int, sent_ps: int, is_retransmission: int
) -> None:
    """Record lost TCP packets, and start loss recovery unless it is already in progress.

    Args:
        flow: The congestion state.
        packets: The number of packets lost.
        in_flight: The number of packets in flight.
        sent_ps: When the lost packets were sent.
        is_retransmission: Nonzero if they were retransmissions, whose loss is already counted.
    """
    if flow.algorithm == ALGORITHM_BBR:
        bbr.on_loss(flow, packets)
    if not is_retransmission:
        if flow.loss_recovery_state != CA_STATE_OPEN and sent_ps > flow.recovery_point_ps:
            flow.lost_packets_for_next_recovery += packets
        else:
            flow.unrecovered_lost_packet_count += packets
    if flow.loss_recovery_state != CA_STATE_OPEN:
        return
    if sent_ps > flow.recovery_point_ps or flow.algorithm == ALGORITHM_BBR:
        _start_recovery(flow, in_flight)
    else:
        # The ACK that ended a recovery revealed one more loss that belongs to it.
        flow.loss_recovery_state = CA_STATE_RECOVERY


def _start_recovery(flow: CongestionState, in_flight: int) -> None:
    """Enter loss recovery. The window is reduced only once for all packets now in flight."""
    flow.recovery_point_ps = flow.last_sent_ps + 1
    flow.prior_cwnd = flow.cwnd
    flow.prr_delivered = 0
    flow.prr_sent = 0
    flow.recovery_cwnd = in_flight + 1
    if flow.algorithm == ALGORITHM_BBR:
        bbr.on_recovery_start(flow, in_flight)
    else:
        _reduce_ssthresh(flow)
        flow.cwnd = flow.ssthresh
    flow.loss_recovery_state = CA_STATE_RECOVERY


def _reduce_ssthresh(flow: CongestionState) -> None:
    """Lower the slow start threshold after a loss."""
    flow.ssthresh = cubic.on_loss(flow) if flow.algorithm == ALGORITHM_CUBIC else reno.on_loss(flow)
    flow.acks_toward_cwnd_increment = 0


def compute_loss_probe_time(
    flow: CongestionState,
    last_ack_ps: int,
    packets: int,
    last_probe_ps: int,
    margin_ps: int,
    delayed_ack_ps: int,
) -> int:
    """Return when to send a tail loss probe (RFC 8985, 7.2; tcp_schedule_loss_probe).

    Args:
        flow: The congestion state.
        last_ack_ps: When the last ACK arrived.
        packets: The packets in flight.
        last_probe_ps: When the last probe was sent.
        margin_ps: The time added to two RTTs.
        delayed_ack_ps: The margin for a single packet in flight, whose ACK can be delayed.

    Returns:
        The time, or `NEVER_PS` during recovery and while the last probe is unanswered.
    """
    if (
        flow.loss_recovery_state != CA_STATE_OPEN
        or last_probe_ps > flow.newest_acked_sent_ps
        or flow.srtt_ps == 0
    ):
        return NEVER_PS
    return (
        max(flow.last_sent_ps, last_ack_ps)
        + 2 * flow.srtt_ps
        + (margin_ps if packets > 1 else delayed_ack_ps)
    )


def on_loss_probe_ack(flow: CongestionState, in_flight: int) -> None:
    """Reduce the window when an ACK shows that a tail loss probe replaced a lost packet.

    The kernel's function is tcp_process_tlp_ack.
    """
    if flow.loss_recovery_state == CA_STATE_OPEN and flow.algorithm != ALGORITHM_BBR:
        _start_recovery(flow, in_flight)
        flow.loss_recovery_state = CA_STATE_OPEN


def on_timeout(flow: CongestionState) -> None:
    """Restart slow start from one packet after a retransmission timeout (tcp_enter_loss)."""
    if flow.algorithm == ALGORITHM_BBR:
        bbr.on_timeout(flow)
    elif flow.loss_recovery_state == CA_STATE_OPEN:
        _reduce_ssthresh(flow)
    flow.prior_cwnd, flow.cwnd = flow.cwnd, 1
    flow.acks_toward_cwnd_increment = 0
    flow.recovery_point_ps = flow.last_sent_ps + 1
    flow.loss_recovery_state = CA_STATE_LOSS
    flow.unrecovered_lost_packet_count += flow.lost_packets_for_next_recovery
    flow.lost_packets_for_next_recovery = 0
    if flow.algorithm == ALGORITHM_CUBIC:
        cubic.reset_state(flow)


def on_idle_restart(
    flow: CongestionState, now_ps: int, idle_ps: int, rto_ps: int, initial_cwnd: int
) -> None:
    """Adjust the congestion window when a sender resumes after being idle (tcp_cwnd_restart).

    CUBIC and Reno halve the window for each retransmission timeout (`rto_ps`) of idle time, down to
    `initial_cwnd`.
    """
    if flow.loss_recovery_state != CA_STATE_OPEN:
        flow.loss_recovery_state = CA_STATE_OPEN
        flow.unrecovered_lost_packet_count = 0
        flow.lost_packets_for_next_recovery = 0
        if flow.algorithm == ALGORITHM_BBR:
            bbr.on_recovery_end(flow)
    if flow.algorithm == ALGORITHM_BBR:
        bbr.on_idle_restart(flow, now_ps)
        return
    if flow.algorithm == ALGORITHM_CUBIC:
        cubic.on_idle_restart(flow, now_ps)
    window = flow.cwnd
    if idle_ps > rto_ps:
        flow.ssthresh = max(flow.ssthresh, window // 2 + window // 4)
        while idle_ps > rto_ps and window > initial_cwnd:
            window //= 2
            idle_ps -= rto_ps
        flow.cwnd = max(window, min(flow.cwnd, initial_cwnd))
