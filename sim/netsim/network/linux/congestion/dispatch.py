"""Calls the functions of a connection's congestion control algorithm, selected by number.

An algorithm is a module with `on_ack` and `on_loss`, and optionally `reset_state`, `on_rtt_sample`
and `on_idle_restart`. To add one, list it in `ALGORITHMS` and in the functions below. BBR manages
its whole window (`cong_control` in Linux), so `steps` calls it directly.
"""

from __future__ import annotations

from netsim.network.linux.congestion import bbr, cubic, reno

#: An algorithm's number is its position here.
MODULES = (cubic, reno, bbr)
NAMES = tuple(module.__name__.rpartition(".")[2] for module in MODULES)
CUBIC, RENO, BBR = range(len(MODULES))


def start(flow):
    """Reset the algorithm's state for a new connection."""
    if flow.control == CUBIC:
        cubic.start(flow)
    elif flow.control == BBR:
        bbr.start(flow)


def sampled(flow, now, sent, rtt):
    """Pass an RTT sample to the algorithm."""
    if flow.control == CUBIC:
        cubic.sampled(flow, now, sent, rtt)


def acked(flow, now, packets):
    """Grow the window after an ACK to a window-limited sender."""
    if flow.control == CUBIC:
        cubic.acked(flow, now, packets)
    else:
        reno.acked(flow, packets)


def lost(flow):
    """Record a loss and return the new slow start threshold."""
    return cubic.lost(flow) if flow.control == CUBIC else reno.lost(flow)


def timed_out(flow):
    """Discard what the algorithm knows about the path after a retransmission timeout."""
    if flow.control == CUBIC:
        cubic.start(flow)


def rested(flow, now):
    """Notify the algorithm that the sender restarts after an idle period."""
    if flow.control == CUBIC:
        cubic.rested(flow, now)
