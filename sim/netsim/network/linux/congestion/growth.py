"""Slow start and additive increase (tcp_slow_start and tcp_cong_avoid_ai in tcp_cong.c)."""

from __future__ import annotations

from netsim.network.linux.congestion.window import CongestionState


def grow_in_slow_start(flow: CongestionState, packets: int) -> int:
    """Grow the congestion window by one packet per acknowledged packet, up to ssthresh.

    Returns:
        The number of acknowledged packets left over after the window has reached ssthresh.
    """
    window = min(flow.cwnd + packets, flow.ssthresh)
    left = packets - (window - flow.cwnd)
    flow.cwnd = window
    return left


def grow_additively(flow: CongestionState, acks_per_cwnd_increment: int, packets: int) -> None:
    """Add one packet to the window for every `acks_per_cwnd_increment` ACKed packets."""
    if (
        flow.acks_toward_cwnd_increment >= acks_per_cwnd_increment
    ):  # Credit that accumulated while growth was slower.
        flow.acks_toward_cwnd_increment = 0
        flow.cwnd += 1
    flow.acks_toward_cwnd_increment += packets
    if flow.acks_toward_cwnd_increment >= acks_per_cwnd_increment:
        more = flow.acks_toward_cwnd_increment // acks_per_cwnd_increment
        flow.acks_toward_cwnd_increment -= more * acks_per_cwnd_increment
        flow.cwnd += more
