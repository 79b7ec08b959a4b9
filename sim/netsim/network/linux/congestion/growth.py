"""The two ways in which windows grow by acknowledged packets (tcp_slow_start and tcp_cong_avoid_ai in net/ipv4/tcp_cong.c)."""

from __future__ import annotations


def slow_start(flow, packets):
    """One packet more for each acknowledged one, up to the threshold. How many of them are left."""
    window = min(flow.packets + packets, flow.threshold)
    left = packets - (window - flow.packets)
    flow.packets = window
    return left


def additive(flow, per_packet, packets):
    """One packet more for every ``per_packet`` acknowledged ones."""
    if flow.count >= per_packet:  # the credit of a time when growth was slower
        flow.count = 0
        flow.packets += 1
    flow.count += packets
    if flow.count >= per_packet:
        more = flow.count // per_packet
        flow.count -= more * per_packet
        flow.packets += more
