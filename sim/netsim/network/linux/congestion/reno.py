"""Reno congestion control (RFC 5681; tcp_reno_* in net/ipv4/tcp_cong.c)."""

from __future__ import annotations

from netsim.network.linux.congestion.growth import grow_additively
from netsim.network.linux.congestion.window import CongestionState


def on_ack(flow: CongestionState, packets: int) -> None:
    """Grow the window by one packet per round trip, for `packets` ACKed after slow start."""
    grow_additively(flow, flow.cwnd, packets)


def on_loss(flow: CongestionState) -> int:
    """Return the slow start threshold after a loss, which is half of the window."""
    return max(flow.cwnd // 2, 2)
