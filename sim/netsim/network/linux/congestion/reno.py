"""Reno: one packet more per window, half after a loss (RFC 5681; tcp_reno_* in net/ipv4/tcp_cong.c)."""

from __future__ import annotations

from netsim.network.linux.congestion.growth import additive, slow_start


def acked(flow, packets):
    """Packets were acknowledged while the window held the sender back."""
    if flow.packets < flow.threshold:
        packets = slow_start(flow, packets)
        if packets == 0:
            return
    additive(flow, flow.packets, packets)


def lost(flow):
    """The threshold after a loss."""
    return max(flow.packets // 2, 2)
