"""BBR's measurements: the delivery rate, its maximum over ten rounds, and ACK aggregation.

The delivery rate is sampled on each ACK as in net/ipv4/tcp_rate.c (Cheng et al., Delivery Rate
Estimation).
"""

from __future__ import annotations

from netsim.network.linux.congestion.window import CongestionState, RateSample

GAIN_FIXED_POINT_SCALE = 256
RATE_FIXED_POINT_BITS = 34
BANDWIDTH_FILTER_ROUNDS = 10  # bbr_bw_rtts
ACK_AGGREGATION_WINDOW_ROUNDS = 5  # bbr_extra_acked_win_rtts
MAX_ACK_AGGREGATION_NS = 100_000_000  # bbr_extra_acked_max_us
#: 1/1024 s: an skb holds about a millisecond of data (sk_pacing_shift).
SKB_PACING_TIME_NS = 976_562
PACKETS_PER_FULL_SKB = 45  # The packets in an skb of 64 KiB.
# A packet every 4 ns, and 1.07 s. Their product fits in 64 bits.
MAX_DELIVERY_RATE = 1 << 32
MAX_ACK_EPOCH_NS = 1 << 30

#: The value of `CongestionState.delivered_packets_at_skb_send` for an ACK that gives no rate
#: sample.
NO_RATE_SAMPLE = -1


def pack_delivery_snapshot(flow: CongestionState) -> int:
    """Encode the sender's delivery state in one integer, to be stored with the data being sent.

    The state is the number of packets delivered so far, and whether the application had run out of
    data. BBR uses it to compute a delivery rate when the data is acknowledged.
    """
    return 2 * flow.bbr.delivered_packets + (1 if flow.bbr.app_limited_until_packet > 0 else 0)


def unpack_delivery_snapshot(snapshot: int) -> tuple[int, int]:
    """Decode the result of `pack_delivery_snapshot`.

    Returns:
        The number of packets delivered, and 1 if the application had run out of data, else 0.
    """
    return snapshot // 2, snapshot % 2


def compute_tso_packets_per_skb(flow: CongestionState) -> int:
    """Return how many packets BBR puts in one send buffer (skb) at its current pacing rate.

    The kernel's function is bbr_tso_segs_goal.
    """
    return min(
        max(flow.bbr.pacing_rate * SKB_PACING_TIME_NS >> RATE_FIXED_POINT_BITS, 2),
        PACKETS_PER_FULL_SKB,
    )


def update_bandwidth(flow: CongestionState, now_ps: int, packets: int, sent_ps: int) -> None:
    """Update BBR's bandwidth estimate from an ACK of `packets` packets sent at `sent_ps`.

    The kernel's functions are tcp_rate_gen and bbr_update_bw.
    """
    flow.bbr.delivered_packets += packets
    flow.bbr.last_delivery_at_ps = now_ps
    flow.bbr.is_round_start = 0
    if (
        flow.bbr.app_limited_until_packet > 0
        and flow.bbr.delivered_packets > flow.bbr.app_limited_until_packet
    ):
        flow.bbr.app_limited_until_packet = 0
    if flow.delivered_packets_at_skb_send == NO_RATE_SAMPLE:
        return
    prior, limited = unpack_delivery_snapshot(flow.delivered_packets_at_skb_send)
    flow.bbr.last_acked_skb_sent_ps = sent_ps
    interval = max(
        sent_ps - flow.rate_sample_send_start_ps, now_ps - flow.last_delivery_before_skb_sent_ps
    )
    if interval < flow.min_rtt_ps:
        return  # Both ends of the interval were in one aggregated ACK.
    if prior >= flow.bbr.next_round_start_packet:
        flow.bbr.next_round_start_packet = flow.bbr.delivered_packets
        flow.bbr.round_trip_count += 1
        flow.bbr.is_round_start = 1
    rate = min(
        (flow.bbr.delivered_packets - prior << RATE_FIXED_POINT_BITS) // max(interval // 1000, 1),
        MAX_DELIVERY_RATE,
    )
    if not limited or rate >= flow.bbr.max_rate_sample.delivery_rate:
        update_max_bandwidth_filter(flow, rate)
    update_ack_aggregation(flow, now_ps, packets)


def update_max_bandwidth_filter(flow: CongestionState, rate: int) -> None:
    """Add a delivery rate sample to BBR's running maximum over the last ten round trips.

    The algorithm is the kernel's windowed filter in lib/minmax.c.
    """
    bbr = flow.bbr
    round_trip_count = bbr.round_trip_count
    first = bbr.max_rate_sample
    second = bbr.second_max_rate_sample
    third = bbr.third_max_rate_sample
    if (
        rate >= first.delivery_rate
        or round_trip_count - third.round_trip_number > BANDWIDTH_FILTER_ROUNDS
    ):
        store_delivery_rate_sample(first, rate, round_trip_count)
        store_delivery_rate_sample(second, rate, round_trip_count)
        store_delivery_rate_sample(third, rate, round_trip_count)
        return
    if rate >= second.delivery_rate:
        store_delivery_rate_sample(second, rate, round_trip_count)
    if rate >= third.delivery_rate:
        store_delivery_rate_sample(third, rate, round_trip_count)
    since = round_trip_count - first.round_trip_number
    if since > BANDWIDTH_FILTER_ROUNDS:
        for _ in range(2):
            if round_trip_count - first.round_trip_number > BANDWIDTH_FILTER_ROUNDS:
                store_delivery_rate_sample(first, second.delivery_rate, second.round_trip_number)
                store_delivery_rate_sample(second, third.delivery_rate, third.round_trip_number)
                store_delivery_rate_sample(third, rate, round_trip_count)
    elif (
        second.round_trip_number == first.round_trip_number and since > BANDWIDTH_FILTER_ROUNDS // 4
    ):
        store_delivery_rate_sample(second, rate, round_trip_count)
        store_delivery_rate_sample(third, rate, round_trip_count)
    elif (
        third.round_trip_number == second.round_trip_number and since > BANDWIDTH_FILTER_ROUNDS // 2
    ):
        store_delivery_rate_sample(third, rate, round_trip_count)


def store_delivery_rate_sample(best: RateSample, rate: int, round: int) -> None:
    """Overwrite the sample `best` with a delivery rate and the round trip that measured it."""
    best.delivery_rate = rate
    best.round_trip_number = round


def update_ack_aggregation(flow: CongestionState, now_ps: int, packets: int) -> None:
    """Measure how many more packets were acknowledged than the bandwidth estimate predicts.

    The excess shows that ACKs arrive in bursts (bbr_update_ack_aggregation).
    """
    if flow.bbr.is_round_start:
        flow.bbr.ack_aggregation_window_round_count += 1
        if flow.bbr.ack_aggregation_window_round_count >= ACK_AGGREGATION_WINDOW_ROUNDS:
            flow.bbr.ack_aggregation_window_round_count = 0
            flow.bbr.previous_max_excess_acked_packets = flow.bbr.max_excess_acked_packets
            flow.bbr.max_excess_acked_packets = 0
    passed = min((now_ps - flow.bbr.ack_epoch_start_ps) // 1000, MAX_ACK_EPOCH_NS)
    expected = flow.bbr.max_rate_sample.delivery_rate * passed >> RATE_FIXED_POINT_BITS
    if (
        flow.bbr.ack_epoch_packet_count <= expected
        or flow.bbr.ack_epoch_packet_count + packets >= 1 << 20
    ):
        flow.bbr.ack_epoch_packet_count = 0
        flow.bbr.ack_epoch_start_ps = now_ps
        expected = 0
    flow.bbr.ack_epoch_packet_count += packets
    extra = min(flow.bbr.ack_epoch_packet_count - expected, flow.cwnd)
    flow.bbr.max_excess_acked_packets = max(flow.bbr.max_excess_acked_packets, extra)


def compute_ack_aggregation_extra_cwnd(flow: CongestionState) -> int:
    """Return how many packets BBR adds to its window to keep sending between bursts of ACKs.

    The kernel's function is bbr_ack_aggregation_cwnd.
    """
    limit = flow.bbr.max_rate_sample.delivery_rate * MAX_ACK_AGGREGATION_NS >> RATE_FIXED_POINT_BITS
    return min(
        max(flow.bbr.max_excess_acked_packets, flow.bbr.previous_max_excess_acked_packets), limit
    )
