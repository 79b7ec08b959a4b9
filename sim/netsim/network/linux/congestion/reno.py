"""Reno congestion control (RFC 5681; tcp_reno_* in net/ipv4/tcp_cong.c)."""

from __future__ import annotations

from netsim.network.linux.congestion.growth import additive, slow_start


def acked(flow, packets):
    """Grow the window by slow start, or by one packet per round trip."""
    if flow.packets < flow.threshold:
        packets = slow_start(flow, packets)
        if packets == 0:
            return
    additive(flow, flow.packets, packets)


def lost(flow):
    """Return the slow start threshold after a loss, which is half of the window."""
    return max(flow.packets // 2, 2)
