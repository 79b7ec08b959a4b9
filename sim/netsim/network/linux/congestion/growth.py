"""Slow start and additive increase (tcp_slow_start and tcp_cong_avoid_ai in tcp_cong.c)."""

from __future__ import annotations


def slow_start(flow, packets):
    """Add one packet per ACKed packet up to ssthresh, and return the unused ACKs."""
    window = min(flow.packets + packets, flow.threshold)
    left = packets - (window - flow.packets)
    flow.packets = window
    return left


def additive(flow, per_packet, packets):
    """Add one packet to the window for every `acks_per_increment` ACKed packets."""
    if flow.count >= per_packet:  # Credit that accumulated while growth was slower.
        flow.count = 0
        flow.packets += 1
    flow.count += packets
    if flow.count >= per_packet:
        more = flow.count // per_packet
        flow.count -= more * per_packet
        flow.packets += more
