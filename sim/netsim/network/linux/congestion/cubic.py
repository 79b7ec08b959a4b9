"""CUBIC with HyStart, as in Linux (net/ipv4/tcp_cubic.c; RFC 9438).

The window is a cubic function of the time since the last loss, with C = 410/1024 and beta =
717/1024. Fast convergence, the Reno-friendly region and the integer arithmetic are the kernel's:
the function counts time in 1/1024 s, and its slope is updated once per jiffy.
"""

from __future__ import annotations

from netsim.core.jit.records import init_row
from netsim.core.time_units import NEVER_PS, PS_PER_MS
from netsim.network.linux.congestion.growth import grow_additively
from netsim.network.linux.congestion.window import CongestionState

LOSS_DECREASE_NUMERATOR, LOSS_DECREASE_DENOMINATOR = 717, 1024  # beta, BICTCP_BETA_SCALE
CUBIC_GROWTH_COEFFICIENT = 41  # bic_scale: C is 10 * 41 / 1024
CUBIC_FIXED_POINT_BITS = 40  # 10 + 3 * BICTCP_HZ
RENO_FRIENDLY_SCALE = (
    8
    * (LOSS_DECREASE_DENOMINATOR + LOSS_DECREASE_NUMERATOR)
    // 3
    // (LOSS_DECREASE_DENOMINATOR - LOSS_DECREASE_NUMERATOR)
)  # beta_scale: 15, in eighths.
MAX_CUBIC_TIME_OFFSET = 200_000  # 195 s in 1/1024 s, so that its cube fits in 64 bits.
CUBIC_TIME_UNIT_PS = 10**12 // 1024
JIFFY_PS = 4 * 10**9  # CONFIG_HZ=250, as in Debian 12 and Ubuntu 22.04
HYSTART_MIN_CWND_PACKETS = 16  # hystart_low_window
HYSTART_MIN_SAMPLES = 8  # HYSTART_MIN_SAMPLES
HYSTART_ACK_DELTA_PS = 2 * PS_PER_MS  # hystart_ack_delta_us
# hystart_ack_delay allows for four skbs of 64 KiB at twice the current rate, at most 1 ms.
HYSTART_ACK_DELAY_PACKETS = 181
HYSTART_MIN_RTT_INCREASE_PS = 4 * PS_PER_MS  # HYSTART_DELAY_MIN
HYSTART_MAX_RTT_INCREASE_PS = 16 * PS_PER_MS  # HYSTART_DELAY_MAX


def reset_state(flow: CongestionState) -> None:
    """Reset CUBIC's state, so that it forgets all earlier losses and round-trip times.

    The kernel's functions are bictcp_reset and bictcp_hystart_reset.
    """
    init_row(
        flow.cubic,
        last_update_jiffy=-NEVER_PS,
        growth_epoch_start_ps=-NEVER_PS,
        hystart_round_start_ps=NEVER_PS,
        hystart_last_ack_ps=-NEVER_PS,
        round_min_rtt_ps=NEVER_PS,
    )


def compute_cube_root(number: int) -> int:
    """Return the integer cube root."""
    estimate = int(number ** (1.0 / 3.0))
    while estimate * estimate * estimate > number:
        estimate -= 1
    while (estimate + 1) * (estimate + 1) * (estimate + 1) <= number:
        estimate += 1
    return estimate


def on_rtt_sample(flow: CongestionState, now_ps: int, sent_ps: int, rtt_ps: int) -> None:
    """Update CUBIC's minimum round-trip time, and check whether slow start should end early.

    `rtt_ps` was measured with a packet sent at `sent_ps`. The kernel's function is bictcp_acked.
    """
    if (
        flow.cubic.growth_epoch_start_ps != -NEVER_PS
        and now_ps - flow.cubic.growth_epoch_start_ps < 1000 * PS_PER_MS
    ):
        return  # Samples right after a recovery are ignored.
    if flow.cubic.min_rtt_ps == 0 or rtt_ps < flow.cubic.min_rtt_ps:
        flow.cubic.min_rtt_ps = max(rtt_ps, 1)
    if flow.cwnd < flow.ssthresh and flow.cwnd >= HYSTART_MIN_CWND_PACKETS:
        update_hystart(flow, now_ps, sent_ps, rtt_ps)


def update_hystart(flow: CongestionState, now_ps: int, sent_ps: int, rtt_ps: int) -> None:
    """End slow start early if the HyStart heuristic finds that the path is full.

    The signs are a long run of closely spaced ACKs or a rising round-trip time. Sources:
    hystart_update, and Ha and Rhee, Taming the Elephants: New TCP Slow Start, 2011.
    """
    if (
        flow.cubic.hystart_round_start_ps == NEVER_PS
        or sent_ps >= flow.cubic.hystart_round_start_ps
    ):
        flow.cubic.hystart_round_start_ps = now_ps
        flow.cubic.hystart_last_ack_ps = now_ps
        flow.cubic.round_min_rtt_ps = NEVER_PS
        flow.cubic.round_rtt_sample_count = 0
    should_exit = False
    if now_ps - flow.cubic.hystart_last_ack_ps <= HYSTART_ACK_DELTA_PS:
        flow.cubic.hystart_last_ack_ps = now_ps
        spread = min(PS_PER_MS, HYSTART_ACK_DELAY_PACKETS * flow.srtt_ps // (2 * flow.cwnd))
        should_exit = (
            now_ps - flow.cubic.hystart_round_start_ps > (flow.cubic.min_rtt_ps + spread) // 2
        )
    flow.cubic.round_min_rtt_ps = min(flow.cubic.round_min_rtt_ps, rtt_ps)
    if flow.cubic.round_rtt_sample_count < HYSTART_MIN_SAMPLES:
        flow.cubic.round_rtt_sample_count += 1
    else:
        slack = min(
            max(flow.cubic.min_rtt_ps // 8, HYSTART_MIN_RTT_INCREASE_PS),
            HYSTART_MAX_RTT_INCREASE_PS,
        )
        should_exit = should_exit or flow.cubic.round_min_rtt_ps > flow.cubic.min_rtt_ps + slack
    if should_exit:
        flow.ssthresh = flow.cwnd


def on_ack(flow: CongestionState, now_ps: int, packets: int) -> None:
    """Grow the window for `packets` packets ACKed after slow start (cubictcp_cong_avoid)."""
    update_growth_rate(flow, now_ps, packets)
    grow_additively(flow, flow.cubic.acks_per_cwnd_increment, packets)


def update_growth_rate(flow: CongestionState, now_ps: int, packets: int) -> None:
    """Recompute how many packets must be acknowledged for the window to grow by one packet.

    The kernel's function is bictcp_update.
    """
    window = flow.cwnd
    jiffy = now_ps // JIFFY_PS
    flow.cubic.acks_toward_reno_cwnd_increment += packets
    if (
        flow.cubic.cwnd_at_last_update == window
        and jiffy - flow.cubic.last_update_jiffy <= 250 // 32
    ):
        return
    if flow.cubic.growth_epoch_start_ps == -NEVER_PS or jiffy != flow.cubic.last_update_jiffy:
        flow.cubic.cwnd_at_last_update = window
        flow.cubic.last_update_jiffy = jiffy
        if flow.cubic.growth_epoch_start_ps == -NEVER_PS:
            flow.cubic.growth_epoch_start_ps = now_ps
            flow.cubic.acks_toward_reno_cwnd_increment = packets
            flow.cubic.reno_cwnd = window
            flow.cubic.plateau_cwnd = max(window, flow.cubic.cwnd_before_last_loss)
            flow.cubic.time_to_plateau = compute_cube_root(
                (1 << CUBIC_FIXED_POINT_BITS)
                // (CUBIC_GROWTH_COEFFICIENT * 10)
                * (flow.cubic.plateau_cwnd - window)
            )
        steps = (
            now_ps - flow.cubic.growth_epoch_start_ps + flow.cubic.min_rtt_ps
        ) // CUBIC_TIME_UNIT_PS - flow.cubic.time_to_plateau
        offset = min(abs(steps), MAX_CUBIC_TIME_OFFSET)
        delta = CUBIC_GROWTH_COEFFICIENT * 10 * offset * offset * offset >> CUBIC_FIXED_POINT_BITS
        target = flow.cubic.plateau_cwnd - delta if steps < 0 else flow.cubic.plateau_cwnd + delta
        flow.cubic.acks_per_cwnd_increment = (
            window // (target - window) if target > window else 100 * window
        )
        if flow.cubic.cwnd_before_last_loss == 0:
            # Before the first loss, grow by at least 5% per round trip.
            flow.cubic.acks_per_cwnd_increment = min(flow.cubic.acks_per_cwnd_increment, 20)
    acks_per_cwnd_increment = window * RENO_FRIENDLY_SCALE >> 3
    if flow.cubic.acks_toward_reno_cwnd_increment > acks_per_cwnd_increment:
        more = (flow.cubic.acks_toward_reno_cwnd_increment - 1) // acks_per_cwnd_increment
        flow.cubic.acks_toward_reno_cwnd_increment -= more * acks_per_cwnd_increment
        flow.cubic.reno_cwnd += more
    if flow.cubic.reno_cwnd > window:
        flow.cubic.acks_per_cwnd_increment = min(
            flow.cubic.acks_per_cwnd_increment, window // (flow.cubic.reno_cwnd - window)
        )
    flow.cubic.acks_per_cwnd_increment = max(flow.cubic.acks_per_cwnd_increment, 2)


def on_loss(flow: CongestionState) -> int:
    """Record a loss and return the new slow start threshold (cubictcp_recalc_ssthresh)."""
    window = flow.cwnd
    flow.cubic.growth_epoch_start_ps = -NEVER_PS
    if window < flow.cubic.cwnd_before_last_loss:
        flow.cubic.cwnd_before_last_loss = (
            window
            * (LOSS_DECREASE_DENOMINATOR + LOSS_DECREASE_NUMERATOR)
            // (2 * LOSS_DECREASE_DENOMINATOR)
        )  # fast convergence
    else:
        flow.cubic.cwnd_before_last_loss = window
    return max(window * LOSS_DECREASE_NUMERATOR // LOSS_DECREASE_DENOMINATOR, 2)


def on_idle_restart(flow: CongestionState, now_ps: int) -> None:
    """Pause CUBIC's growth clock for the time that the sender was idle (CA_EVENT_TX_START)."""
    idle_ps = now_ps - flow.last_sent_ps
    if flow.cubic.growth_epoch_start_ps != -NEVER_PS and idle_ps > 0:
        flow.cubic.growth_epoch_start_ps = min(flow.cubic.growth_epoch_start_ps + idle_ps, now_ps)
