"""Reno congestion control (RFC 5681; tcp_reno_* in net/ipv4/tcp_cong.c)."""

from __future__ import annotations

from netsim.network.linux.congestion.growth import grow_additively, grow_in_slow_start
from netsim.network.linux.congestion.window import CongestionState


def on_ack(flow: CongestionState, packets: int) -> None:
    """Grow the congestion window after an ACK of `packets` packets.

    In slow start, the window grows by one packet per acknowledged packet. After that, it grows by
    one packet per round trip.
    """
    if flow.cwnd < flow.ssthresh:
        packets = grow_in_slow_start(flow, packets)
        if packets == 0:
            return
    grow_additively(flow, flow.cwnd, packets)


def on_loss(flow: CongestionState) -> int:
    """Return the slow start threshold after a loss, which is half of the window."""
    return max(flow.cwnd // 2, 2)
