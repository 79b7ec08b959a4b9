"""Calls the functions of a connection's congestion control algorithm, selected by number.

An algorithm is a module with `on_ack` and `on_loss`, and optionally `reset_state`, `on_rtt_sample`
and `on_idle_restart`. To add one, list it in `ALGORITHM_MODULES` and in the functions below. BBR
manages its whole window (`cong_control` in Linux), so `steps` calls it directly.
"""

from __future__ import annotations

from netsim.network.linux.congestion import bbr, cubic, reno
from netsim.network.linux.congestion.window import CongestionState

#: An algorithm's number is its position here.
ALGORITHM_MODULES = (cubic, reno, bbr)
ALGORITHM_NAMES = tuple(module.__name__.rpartition(".")[2] for module in ALGORITHM_MODULES)
ALGORITHM_CUBIC, ALGORITHM_RENO, ALGORITHM_BBR = range(len(ALGORITHM_MODULES))


def reset_state(flow: CongestionState) -> None:
    """Reset the algorithm's state for a new connection."""
    if flow.algorithm == ALGORITHM_CUBIC:
        cubic.reset_state(flow)
    elif flow.algorithm == ALGORITHM_BBR:
        bbr.reset_state(flow)


def on_rtt_sample(flow: CongestionState, now_ps: int, sent_ps: int, rtt_ps: int) -> None:
    """Pass a measured round-trip time to the connection's congestion control algorithm."""
    if flow.algorithm == ALGORITHM_CUBIC:
        cubic.on_rtt_sample(flow, now_ps, sent_ps, rtt_ps)


def on_ack(flow: CongestionState, now_ps: int, packets: int) -> None:
    """Let CUBIC or Reno grow the congestion window after an ACK of `packets` packets."""
    if flow.algorithm == ALGORITHM_CUBIC:
        cubic.on_ack(flow, now_ps, packets)
    else:
        reno.on_ack(flow, packets)


def on_loss(flow: CongestionState) -> int:
    """Record a loss and return the new slow start threshold."""
    return cubic.on_loss(flow) if flow.algorithm == ALGORITHM_CUBIC else reno.on_loss(flow)


def on_timeout(flow: CongestionState) -> None:
    """Discard what the algorithm knows about the path after a retransmission timeout."""
    if flow.algorithm == ALGORITHM_CUBIC:
        cubic.reset_state(flow)


def on_idle_restart(flow: CongestionState, now_ps: int) -> None:
    """Notify the algorithm that the sender restarts after an idle period."""
    if flow.algorithm == ALGORITHM_CUBIC:
        cubic.on_idle_restart(flow, now_ps)
