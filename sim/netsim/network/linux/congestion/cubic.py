"""CUBIC with HyStart, as in Linux (net/ipv4/tcp_cubic.c; RFC 9438).

The window is a cubic function of the time since the last loss, with C = 410/1024 and beta =
717/1024. Fast convergence, the Reno-friendly region and the integer arithmetic are the kernel's:
the function counts time in 1/1024 s, and its slope is updated once per jiffy.
"""

from __future__ import annotations

from netsim.network.linux.congestion.growth import additive, slow_start
from netsim.network.linux.congestion.window import NEVER

BETA, SCALE = 717, 1024  # tcp_cubic.c: beta, BICTCP_BETA_SCALE
BIC_SCALE = 41  # bic_scale: C is 10 * 41 / 1024
SHIFT = 40  # 10 + 3 * BICTCP_HZ
FRIENDLY = 8 * (SCALE + BETA) // 3 // (SCALE - BETA)  # beta_scale: 15, in eighths.
LONGEST = 200_000  # 195 s in 1/1024 s, so that its cube fits in 64 bits.
FRACTION_PS = 10**12 // 1024
JIFFY_PS = 4 * 10**9  # CONFIG_HZ=250, as in Debian 12 and Ubuntu 22.04
MS_PS = 10**9
LOW_WINDOW = 16  # hystart_low_window
MIN_SAMPLES = 8  # HYSTART_MIN_SAMPLES
SPACING_PS = 2 * MS_PS  # hystart_ack_delta_us
# hystart_ack_delay allows for four skbs of 64 KiB at twice the current rate, at most 1 ms.
FOUR_UNITS = 181
MIN_DELAY_PS, MAX_DELAY_PS = 4 * MS_PS, 16 * MS_PS  # HYSTART_DELAY_MIN, HYSTART_DELAY_MAX


def start(flow):
    """Forget all losses and RTT samples (bictcp_reset, bictcp_hystart_reset)."""
    flow.cubic.most = 0
    flow.cubic.last = 0
    flow.cubic.jiffy = -NEVER
    flow.cubic.epoch = -NEVER
    flow.cubic.k = 0
    flow.cubic.origin = 0
    flow.cubic.acked = 0
    flow.cubic.reno = 0
    flow.cubic.slope = 0
    flow.cubic.least = 0
    flow.cubic.round = NEVER
    flow.cubic.train = -NEVER
    flow.cubic.round_rtt = NEVER
    flow.cubic.samples = 0


def root(number):
    """Return the integer cube root."""
    guess = int(number ** (1.0 / 3.0))
    while guess * guess * guess > number:
        guess -= 1
    while (guess + 1) * (guess + 1) * (guess + 1) <= number:
        guess += 1
    return guess


def sampled(flow, now, sent, rtt):
    """Record an RTT sample of a packet that was sent at `sent_ps` (bictcp_acked)."""
    if flow.cubic.epoch != -NEVER and now - flow.cubic.epoch < 1000 * MS_PS:
        return  # Samples right after a recovery are ignored.
    if flow.cubic.least == 0 or rtt < flow.cubic.least:
        flow.cubic.least = max(rtt, 1)
    if flow.packets < flow.threshold and flow.packets >= LOW_WINDOW:
        hystart(flow, now, sent, rtt)


def hystart(flow, now, sent, rtt):
    """Leave slow start early if an ACK train is long or the RTT rises (hystart_update).

    Source: Ha and Rhee, Taming the Elephants: New TCP Slow Start, 2011.
    """
    if flow.cubic.round == NEVER or sent >= flow.cubic.round:
        flow.cubic.round = now
        flow.cubic.train = now
        flow.cubic.round_rtt = NEVER
        flow.cubic.samples = 0
    leave = False
    if now - flow.cubic.train <= SPACING_PS:
        flow.cubic.train = now
        spread = min(MS_PS, FOUR_UNITS * flow.srtt // (2 * flow.packets))
        leave = now - flow.cubic.round > (flow.cubic.least + spread) // 2
    flow.cubic.round_rtt = min(flow.cubic.round_rtt, rtt)
    if flow.cubic.samples < MIN_SAMPLES:
        flow.cubic.samples += 1
    else:
        slack = min(max(flow.cubic.least // 8, MIN_DELAY_PS), MAX_DELAY_PS)
        leave = leave or flow.cubic.round_rtt > flow.cubic.least + slack
    if leave:
        flow.threshold = flow.packets


def acked(flow, now, packets):
    """Grow the window after an ACK to a window-limited sender (cubictcp_cong_avoid)."""
    if flow.packets < flow.threshold:
        packets = slow_start(flow, packets)
        if packets == 0:
            return
    update(flow, now, packets)
    additive(flow, flow.cubic.slope, packets)


def update(flow, now, packets):
    """Compute how many ACKed packets increase the window by one (bictcp_update)."""
    window, jiffy = flow.packets, now // JIFFY_PS
    flow.cubic.acked += packets
    if flow.cubic.last == window and jiffy - flow.cubic.jiffy <= 250 // 32:
        return
    if flow.cubic.epoch == -NEVER or jiffy != flow.cubic.jiffy:
        flow.cubic.last = window
        flow.cubic.jiffy = jiffy
        if flow.cubic.epoch == -NEVER:
            flow.cubic.epoch = now
            flow.cubic.acked = packets
            flow.cubic.reno = window
            flow.cubic.origin = max(window, flow.cubic.most)
            flow.cubic.k = root((1 << SHIFT) // (BIC_SCALE * 10) * (flow.cubic.origin - window))
        steps = (now - flow.cubic.epoch + flow.cubic.least) // FRACTION_PS - flow.cubic.k
        away = min(abs(steps), LONGEST)
        delta = BIC_SCALE * 10 * away * away * away >> SHIFT
        target = flow.cubic.origin - delta if steps < 0 else flow.cubic.origin + delta
        flow.cubic.slope = window // (target - window) if target > window else 100 * window
        if flow.cubic.most == 0:
            # Before the first loss, grow by at least 5% per round trip.
            flow.cubic.slope = min(flow.cubic.slope, 20)
    per_packet = window * FRIENDLY >> 3
    if flow.cubic.acked > per_packet:
        more = (flow.cubic.acked - 1) // per_packet
        flow.cubic.acked -= more * per_packet
        flow.cubic.reno += more
    if flow.cubic.reno > window:
        flow.cubic.slope = min(flow.cubic.slope, window // (flow.cubic.reno - window))
    flow.cubic.slope = max(flow.cubic.slope, 2)


def lost(flow):
    """Record a loss and return the new slow start threshold (cubictcp_recalc_ssthresh)."""
    window = flow.packets
    flow.cubic.epoch = -NEVER
    if window < flow.cubic.most:
        flow.cubic.most = window * (SCALE + BETA) // (2 * SCALE)  # fast convergence
    else:
        flow.cubic.most = window
    return max(window * BETA // SCALE, 2)


def rested(flow, now):
    """Exclude an idle period from the time since the last loss (CA_EVENT_TX_START)."""
    idle = now - flow.stamp
    if flow.cubic.epoch != -NEVER and idle > 0:
        flow.cubic.epoch = min(flow.cubic.epoch + idle, now)
