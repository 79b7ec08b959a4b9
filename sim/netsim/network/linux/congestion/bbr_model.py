"""BBR's measurements: the delivery rate, its maximum over ten rounds, and ACK aggregation.

The delivery rate is sampled on each ACK as in net/ipv4/tcp_rate.c (Cheng et al., Delivery Rate
Estimation).
"""

from __future__ import annotations

from netsim.core.jit.records import clear_row

UNIT = 256
RATE_SHIFT = 34
ROUNDS = 10  # bbr_bw_rtts
HALF = 5  # bbr_extra_acked_win_rtts
LUMP_NS = 100_000_000  # bbr_extra_acked_max_us
TICK_NS = 976_562  # 1/1024 s: an skb holds about a millisecond of data (sk_pacing_shift).
LARGEST = 45  # The packets in an skb of 64 KiB.
# A packet every 4 ns, and 1.07 s. Their product fits in 64 bits.
MAX_RATE, LONGEST_NS = 1 << 32, 1 << 30

#: The value of `CongestionState.prior_delivered` for an ACK that gives no rate sample.
NO_SAMPLE = -1


def pack_delivery_snapshot(flow):
    """Encode the delivered count and the application-limited flag in one integer for an skb."""
    return 2 * flow.bbr.delivered + (1 if flow.bbr.limited > 0 else 0)


def unpack_delivery_snapshot(snapshot):
    """Return the delivered count and the application-limited flag of a snapshot."""
    return snapshot // 2, snapshot % 2


def reset_model(flow):
    """Discard all measurements."""
    clear_row(flow.bbr)


def units(flow):
    """Return the packets per skb at the current pacing rate (bbr_tso_segs_goal)."""
    return min(max(flow.bbr.rate * TICK_NS >> RATE_SHIFT, 2), LARGEST)


def model(flow, now, packets, sent):
    """Take a delivery rate sample from an ACK (tcp_rate_gen, bbr_update_bw)."""
    flow.bbr.delivered += packets
    flow.bbr.delivered_at = now
    flow.bbr.round_starts = 0
    if flow.bbr.limited > 0 and flow.bbr.delivered > flow.bbr.limited:
        flow.bbr.limited = 0
    if flow.prior == NO_SAMPLE:
        return
    prior, limited = unpack_delivery_snapshot(flow.prior)
    flow.bbr.first = sent
    interval = max(sent - flow.prior_first, now - flow.prior_at)
    if interval < flow.least:
        return  # Both ends of the interval were in one aggregated ACK.
    if prior >= flow.bbr.next_round:
        flow.bbr.next_round = flow.bbr.delivered
        flow.bbr.rounds += 1
        flow.bbr.round_starts = 1
    rate = min((flow.bbr.delivered - prior << RATE_SHIFT) // max(interval // 1000, 1), MAX_RATE)
    if not limited or rate >= flow.bbr.best.rate:
        best_of_ten_rounds(flow, rate)
    lumps(flow, now, packets)


def best_of_ten_rounds(flow, rate):
    """Update the maximum rate over ten rounds, using the filter in lib/minmax.c."""
    bbr = flow.bbr
    r, first, second, third = bbr.rounds, bbr.best, bbr.second, bbr.third
    if rate >= first.rate or r - third.round > ROUNDS:
        note(first, rate, r)
        note(second, rate, r)
        note(third, rate, r)
        return
    if rate >= second.rate:
        note(second, rate, r)
    if rate >= third.rate:
        note(third, rate, r)
    since = r - first.round
    if since > ROUNDS:
        for _ in range(2):
            if r - first.round > ROUNDS:
                note(first, second.rate, second.round)
                note(second, third.rate, third.round)
                note(third, rate, r)
    elif second.round == first.round and since > ROUNDS // 4:
        note(second, rate, r)
        note(third, rate, r)
    elif third.round == second.round and since > ROUNDS // 2:
        note(third, rate, r)


def note(best, rate, round):
    """Store a rate and its round in a slot of the maximum filter."""
    best.rate = rate
    best.round = round


def lumps(flow, now, packets):
    """Measure the packets acknowledged in excess of the rate (bbr_update_ack_aggregation)."""
    if flow.bbr.round_starts:
        flow.bbr.extra_rounds += 1
        if flow.bbr.extra_rounds >= HALF:
            flow.bbr.extra_rounds = 0
            flow.bbr.extra_before = flow.bbr.extra
            flow.bbr.extra = 0
    passed = min((now - flow.bbr.epoch) // 1000, LONGEST_NS)
    expected = flow.bbr.best.rate * passed >> RATE_SHIFT
    if flow.bbr.epoch_acked <= expected or flow.bbr.epoch_acked + packets >= 1 << 20:
        flow.bbr.epoch_acked = 0
        flow.bbr.epoch = now
        expected = 0
    flow.bbr.epoch_acked += packets
    extra = min(flow.bbr.epoch_acked - expected, flow.packets)
    flow.bbr.extra = max(flow.bbr.extra, extra)


def aggregation(flow):
    """Return the extra window for ACK aggregation in packets (bbr_ack_aggregation_cwnd)."""
    most = flow.bbr.best.rate * LUMP_NS >> RATE_SHIFT
    return min(max(flow.bbr.extra, flow.bbr.extra_before), most)
