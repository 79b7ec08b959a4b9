"""BBR, version 1, as in Linux (net/ipv4/tcp_bbr.c; Cardwell and others, BBR: congestion-based congestion control, 2016).

It sends at the rate at which data was delivered at best, and keeps twice that rate times the smallest round trip on its way.
Its states are those of the kernel: STARTUP, DRAIN, PROBE_BW in eight phases, PROBE_RTT every ten seconds. The long-term rate of
policers is left out. Gains are in 256ths, rates are packets per ns times 2^34.
"""

from __future__ import annotations

from netsim.network.linux.congestion.bbr_model import (
    RATE_SHIFT,
    UNIT,
    aggregation,
    model,
    reset_model,
    units,
)
from netsim.network.linux.congestion.window import NEVER, OPEN
from netsim.network.linux.conntrack.keys import mix

STARTUP, DRAIN, PROBE_BW, PROBE_RTT = range(4)

HIGH_GAIN = UNIT * 2885 // 1000 + 1  # 2 / ln 2
DRAIN_GAIN = UNIT * 1000 // 2885
WINDOW_GAIN = UNIT * 2
PHASES = 8  # gains 5/4, 3/4 and six times 1
MIN_WINDOW = 4  # bbr_cwnd_min_target
MIN_RTT_PS = 10 * 10**12  # bbr_min_rtt_win_sec
PROBE_RTT_PS = 200 * 10**9  # bbr_probe_rtt_mode_ms
MARGIN = 99  # per cent: bbr_pacing_margin_percent
INITIAL = 10  # TCP_INIT_CWND
UNKNOWN_RTT_PS = 10**9  # 1 ms, before the first sample


def start(flow):
    """Nothing is known of the path (bbr_init)."""
    reset_model(flow)
    flow.bbr.mode = STARTUP
    flow.bbr.least = NEVER
    flow.bbr.least_at = -NEVER
    flow.bbr.done_at = NEVER
    flow.bbr.done_round = 0
    flow.bbr.phase = 0
    flow.bbr.phase_at = 0
    flow.bbr.full_bw = 0
    flow.bbr.full_rounds = 0
    flow.bbr.full = 0
    flow.bbr.prior = 0
    flow.bbr.keep = 0
    flow.bbr.restart = 0
    flow.bbr.draws = 0


def pacing_gain(flow):
    """What the rate is multiplied by in the present state."""
    mode = flow.bbr.mode
    if mode == STARTUP:
        return HIGH_GAIN
    if mode == DRAIN:
        return DRAIN_GAIN
    if mode == PROBE_BW and flow.bbr.phase == 0:
        return UNIT * 5 // 4
    if mode == PROBE_BW and flow.bbr.phase == 1:
        return UNIT * 3 // 4
    return UNIT


def window_gain(flow):
    """What the bandwidth-delay product is multiplied by."""
    mode = flow.bbr.mode
    if mode == PROBE_BW:
        return WINDOW_GAIN
    return UNIT if mode == PROBE_RTT else HIGH_GAIN


def product(flow, gain):
    """Bandwidth times the smallest round trip times a gain: packets (bbr_bdp)."""
    if flow.bbr.least == NEVER:
        return INITIAL
    return (
        (flow.bbr.best.rate * gain >> 8) * (flow.bbr.least // 1000) + (1 << RATE_SHIFT) - 1
    ) >> RATE_SHIFT


def budget(flow, packets):
    """Room for what is sent in units: three of them, an even number, two more where the rate is probed
    (bbr_quantization_budget)."""
    packets = (packets + 3 * units(flow) + 1) // 2 * 2
    return packets + 2 if flow.bbr.mode == PROBE_BW and flow.bbr.phase == 0 else packets


def on_its_way(flow, now, flying):
    """Packets that will be on their way when the next unit may be sent (bbr_packets_in_net_at_edt)."""
    ahead = max(flow.ready - now, 0) // 1000
    if pacing_gain(flow) > UNIT:
        flying += units(flow)
    return max(flying - (flow.bbr.best.rate * ahead >> RATE_SHIFT), 0)


def set_rate(flow, gain):
    """The rate of pacing: it does not fall before the pipe is full (bbr_set_pacing_rate)."""
    rate = (flow.bbr.best.rate * gain >> 8) * MARGIN // 100
    if flow.bbr.full or rate > flow.bbr.rate:
        flow.bbr.rate = max(rate, 1)


def first_rate(flow):
    """Before anything was delivered: the initial window in a round trip (bbr_init_pacing_rate_from_rtt)."""
    rtt = flow.srtt if flow.srtt > 0 else UNKNOWN_RTT_PS
    bandwidth = (flow.packets << RATE_SHIFT) // max(rtt // 1000, 1)
    flow.bbr.rate = max((bandwidth * HIGH_GAIN >> 8) * MARGIN // 100, 1)


def acked(flow, now, packets, flying, sent, rtt):
    """Packets that were sent then are acknowledged; ``flying``: on their way before (bbr_main)."""
    model(flow, now, packets, sent)
    if flow.bbr.round_starts:
        flow.bbr.keep = 0
    next_phase(flow, now, flying)
    look_for_full_pipe(flow)
    drain(flow, now, flying - packets)
    least_round_trip(flow, now, rtt, flying - packets)
    set_rate(flow, pacing_gain(flow))
    set_window(flow, packets, flying - packets)


def next_phase(flow, now, flying):
    """PROBE_BW: a phase lasts the smallest round trip; the first until the pipe is as full as it asks for, the second no longer
    than there is a queue (bbr_is_next_cycle_phase)."""
    if flow.bbr.mode != PROBE_BW:
        return
    over = now - flow.bbr.phase_at > flow.bbr.least
    phase = flow.bbr.phase
    if phase == 0:
        gain = UNIT * 5 // 4
        lossy = flow.recovery != OPEN
        over = over and (
            lossy or on_its_way(flow, now, flying) >= budget(flow, product(flow, gain))
        )
    elif phase == 1:
        over = over or on_its_way(flow, now, flying) <= budget(flow, product(flow, UNIT))
    if over:
        flow.bbr.phase = (phase + 1) % PHASES
        flow.bbr.phase_at = now


def probe_bandwidth(flow, now):
    """PROBE_BW begins with any phase but the second, at random (bbr_reset_probe_bw_mode)."""
    flow.bbr.mode = PROBE_BW
    flow.bbr.draws += 1
    draw = (mix(flow.chance, flow.bbr.draws) >> 8 & 0xFFFF) % (PHASES - 1)
    flow.bbr.phase = (PHASES - draw) % PHASES
    flow.bbr.phase_at = now


def look_for_full_pipe(flow):
    """The pipe is full after three rounds in which the rate has not grown by a quarter (bbr_check_full_bw_reached)."""
    if flow.bbr.full or not flow.bbr.round_starts or flow.bbr.limited > 0:
        return
    if flow.bbr.best.rate >= flow.bbr.full_bw * 5 // 4:
        flow.bbr.full_bw = flow.bbr.best.rate
        flow.bbr.full_rounds = 0
        return
    flow.bbr.full_rounds += 1
    if flow.bbr.full_rounds >= 3:
        flow.bbr.full = 1


def drain(flow, now, flying):
    """After STARTUP the queue that it has built is drained (bbr_check_drain)."""
    if flow.bbr.mode == STARTUP and flow.bbr.full:
        flow.bbr.mode = DRAIN
    if flow.bbr.mode == DRAIN and on_its_way(flow, now, flying) <= budget(
        flow, product(flow, UNIT)
    ):
        probe_bandwidth(flow, now)


def least_round_trip(flow, now, rtt, flying):
    """The smallest round trip; after ten seconds without a smaller one, four packets for 200 ms (bbr_update_min_rtt)."""
    expired = flow.bbr.least != NEVER and now > flow.bbr.least_at + MIN_RTT_PS
    if rtt >= 0 and (rtt < flow.bbr.least or expired):
        flow.bbr.least = max(rtt, 1)
        flow.bbr.least_at = now
    if expired and not flow.bbr.restart and flow.bbr.mode != PROBE_RTT:
        save(flow)
        flow.bbr.mode = PROBE_RTT
        flow.bbr.done_at = NEVER
    if flow.bbr.mode == PROBE_RTT:
        flow.bbr.limited = max(flow.bbr.delivered + flying, 1)
        if flow.bbr.done_at == NEVER:
            if flying <= MIN_WINDOW:
                flow.bbr.done_at = now + PROBE_RTT_PS
                flow.bbr.done_round = 0
                flow.bbr.next_round = flow.bbr.delivered
        else:
            if flow.bbr.round_starts:
                flow.bbr.done_round = 1
            if flow.bbr.done_round:
                leave_probe(flow, now)
    flow.bbr.restart = 0


def leave_probe(flow, now):
    """PROBE_RTT is over when its time is (bbr_check_probe_rtt_done)."""
    if flow.bbr.done_at == NEVER or now <= flow.bbr.done_at:
        return
    flow.bbr.least_at = now
    flow.packets = max(flow.packets, flow.bbr.prior)
    if flow.bbr.full:
        probe_bandwidth(flow, now)
    else:
        flow.bbr.mode = STARTUP


def save(flow):
    """The window to come back to (bbr_save_cwnd)."""
    if flow.recovery == OPEN and flow.bbr.mode != PROBE_RTT:
        flow.bbr.prior = flow.packets
    else:
        flow.bbr.prior = max(flow.bbr.prior, flow.packets)


def set_window(flow, packets, flying):
    """Towards the gain's part of the bandwidth-delay product; in the first round of a recovery, as much as leaves
    (bbr_set_cwnd)."""
    window = flow.packets
    if flow.bbr.keep:
        window = max(window, flying + packets)
    else:
        target = product(flow, window_gain(flow))
        if flow.bbr.full:
            target += aggregation(flow)
        target = budget(flow, target)
        if flow.bbr.full:
            window = min(window + packets, target)
        elif window < target or flow.bbr.delivered < INITIAL:
            window += packets
        window = max(window, MIN_WINDOW)
    if flow.bbr.mode == PROBE_RTT:
        window = min(window, MIN_WINDOW)
    flow.packets = window


def lost(flow, packets):
    """Packets are lost: they leave room for nothing else."""
    flow.packets = max(flow.packets - packets, 1)


def recover(flow, flying):
    """A recovery begins. Rates stay: only the window keeps to what leaves for a round
    (bbr_set_cwnd_to_recover_or_restore)."""
    save(flow)
    flow.bbr.keep = 1
    flow.bbr.next_round = flow.bbr.delivered
    flow.packets = max(flying + 1, 1)


def recovered(flow):
    """It is over."""
    flow.bbr.keep = 0
    flow.packets = max(flow.packets, flow.bbr.prior)


def timed_out(flow):
    """The retransmission timer fired (bbr_set_state, TCP_CA_Loss)."""
    save(flow)
    flow.bbr.full_bw = 0
    flow.bbr.keep = 0


def rested(flow, now):
    """Sending begins with nothing on its way (bbr_cwnd_event, CA_EVENT_TX_START)."""
    if flow.bbr.rate == 0:
        first_rate(flow)
    if flow.bbr.limited == 0:
        return
    flow.bbr.restart = 1
    flow.bbr.epoch = now
    flow.bbr.epoch_acked = 0
    flow.bbr.delivered_at = now
    if flow.bbr.mode == PROBE_BW:
        set_rate(flow, UNIT)
    elif flow.bbr.mode == PROBE_RTT:
        leave_probe(flow, now)
