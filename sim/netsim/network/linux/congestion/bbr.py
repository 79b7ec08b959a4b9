"""BBR version 1, as in Linux (net/ipv4/tcp_bbr.c; Cardwell et al., BBR, 2016).

BBR paces at the highest measured delivery rate and keeps twice the bandwidth-delay product (BDP) in
flight. Its modes are STARTUP, DRAIN, PROBE_BW with eight phases, and PROBE_RTT every ten seconds.
Policer detection is not modeled. Gains are in 256ths, and rates in packets per ns times 2^34.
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
PHASES = 8  # The gains are 5/4, 3/4, and then 1 for six phases.
MIN_WINDOW = 4  # bbr_cwnd_min_target
MIN_RTT_PS = 10 * 10**12  # bbr_min_rtt_win_sec
PROBE_RTT_PS = 200 * 10**9  # bbr_probe_rtt_mode_ms
MARGIN = 99  # bbr_pacing_margin_percent
INITIAL = 10  # TCP_INIT_CWND
UNKNOWN_RTT_PS = 10**9  # 1 ms, assumed before the first sample.


def start(flow):
    """Reset the state for a new connection (bbr_init)."""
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
    """Return the factor on the pacing rate in the current mode, in 256ths."""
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
    """Return the factor on the BDP in the current mode, in 256ths."""
    mode = flow.bbr.mode
    if mode == PROBE_BW:
        return WINDOW_GAIN
    return UNIT if mode == PROBE_RTT else HIGH_GAIN


def product(flow, gain):
    """Return the bandwidth-delay product times a gain, in packets (bbr_bdp)."""
    if flow.bbr.least == NEVER:
        return INITIAL
    return (
        (flow.bbr.best.rate * gain >> 8) * (flow.bbr.least // 1000) + (1 << RATE_SHIFT) - 1
    ) >> RATE_SHIFT


def budget(flow, packets):
    """Add headroom for three skbs and for probing to a window (bbr_quantization_budget)."""
    packets = (packets + 3 * units(flow) + 1) // 2 * 2
    return packets + 2 if flow.bbr.mode == PROBE_BW and flow.bbr.phase == 0 else packets


def on_its_way(flow, now, flying):
    """Return the packets in flight at the next send time (bbr_packets_in_net_at_edt)."""
    ahead = max(flow.ready - now, 0) // 1000
    if pacing_gain(flow) > UNIT:
        flying += units(flow)
    return max(flying - (flow.bbr.best.rate * ahead >> RATE_SHIFT), 0)


def set_rate(flow, gain):
    """Set the pacing rate, which only rises until the pipe is full (bbr_set_pacing_rate)."""
    rate = (flow.bbr.best.rate * gain >> 8) * MARGIN // 100
    if flow.bbr.full or rate > flow.bbr.rate:
        flow.bbr.rate = max(rate, 1)


def first_rate(flow):
    """Pace the initial window over one RTT (bbr_init_pacing_rate_from_rtt)."""
    rtt = flow.srtt if flow.srtt > 0 else UNKNOWN_RTT_PS
    bandwidth = (flow.packets << RATE_SHIFT) // max(rtt // 1000, 1)
    flow.bbr.rate = max((bandwidth * HIGH_GAIN >> 8) * MARGIN // 100, 1)


def acked(flow, now, packets, flying, sent, rtt):
    """Update the model, mode, pacing rate and window after an ACK (bbr_main)."""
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
    """Advance to the next PROBE_BW phase when it is due (bbr_is_next_cycle_phase).

    A phase lasts one minimum RTT. The probing phase also lasts until its target is in flight, and
    the draining phase ends as soon as the queue is gone.
    """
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
    """Enter PROBE_BW in a random phase other than draining (bbr_reset_probe_bw_mode)."""
    flow.bbr.mode = PROBE_BW
    flow.bbr.draws += 1
    draw = (mix(flow.chance, flow.bbr.draws) >> 8 & 0xFFFF) % (PHASES - 1)
    flow.bbr.phase = (PHASES - draw) % PHASES
    flow.bbr.phase_at = now


def look_for_full_pipe(flow):
    """Mark the pipe as full after 3 rounds without 25% growth (bbr_check_full_bw_reached)."""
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
    """Drain the queue that STARTUP has built, then enter PROBE_BW (bbr_check_drain)."""
    if flow.bbr.mode == STARTUP and flow.bbr.full:
        flow.bbr.mode = DRAIN
    if flow.bbr.mode == DRAIN and on_its_way(flow, now, flying) <= budget(
        flow, product(flow, UNIT)
    ):
        probe_bandwidth(flow, now)


def least_round_trip(flow, now, rtt, flying):
    """Track the minimum RTT, and probe for it when it expires (bbr_update_min_rtt)."""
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
    """Leave PROBE_RTT if its time is up (bbr_check_probe_rtt_done)."""
    if flow.bbr.done_at == NEVER or now <= flow.bbr.done_at:
        return
    flow.bbr.least_at = now
    flow.packets = max(flow.packets, flow.bbr.prior)
    if flow.bbr.full:
        probe_bandwidth(flow, now)
    else:
        flow.bbr.mode = STARTUP


def save(flow):
    """Remember the window to restore after recovery or PROBE_RTT (bbr_save_cwnd)."""
    if flow.recovery == OPEN and flow.bbr.mode != PROBE_RTT:
        flow.bbr.prior = flow.packets
    else:
        flow.bbr.prior = max(flow.bbr.prior, flow.packets)


def set_window(flow, packets, flying):
    """Move the window toward its target, or conserve packets in recovery (bbr_set_cwnd)."""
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
    """Reduce the window by the number of lost packets."""
    flow.packets = max(flow.packets - packets, 1)


def recover(flow, flying):
    """Start packet conservation for one round (bbr_set_cwnd_to_recover_or_restore)."""
    save(flow)
    flow.bbr.keep = 1
    flow.bbr.next_round = flow.bbr.delivered
    flow.packets = max(flying + 1, 1)


def recovered(flow):
    """Restore the window at the end of a recovery."""
    flow.bbr.keep = 0
    flow.packets = max(flow.packets, flow.bbr.prior)


def timed_out(flow):
    """Handle a retransmission timeout (bbr_set_state with TCP_CA_Loss)."""
    save(flow)
    flow.bbr.full_bw = 0
    flow.bbr.keep = 0


def rested(flow, now):
    """Handle a restart after an idle period (bbr_cwnd_event with CA_EVENT_TX_START)."""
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
