"""Which step functions a connection uses: congestion controls by number, for compiled callers.

A control is a module with ``acked`` and ``lost``, and what it needs of ``start``, ``sampled``, ``timed_out`` and ``rested``; it is
entered in `MODULES` and in the functions below. BBR answers for its whole window itself (``cong_control`` in Linux), so
`netsim.network.linux.congestion.steps` asks it instead of its own rules.
"""

from __future__ import annotations

from netsim.network.linux.congestion import bbr, cubic, reno

#: Their order gives their numbers.
MODULES = (cubic, reno, bbr)
NAMES = tuple(module.__name__.rpartition(".")[2] for module in MODULES)
CUBIC, RENO, BBR = range(len(MODULES))


def start(flow):
    """Nothing is known of the path."""
    if flow.control == CUBIC:
        cubic.start(flow)
    elif flow.control == BBR:
        bbr.start(flow)


def sampled(flow, now, sent, rtt):
    """A round trip was measured of what was sent then."""
    if flow.control == CUBIC:
        cubic.sampled(flow, now, sent, rtt)


def acked(flow, now, packets):
    """Packets were acknowledged while the window held the sender back."""
    if flow.control == CUBIC:
        cubic.acked(flow, now, packets)
    else:
        reno.acked(flow, packets)


def lost(flow):
    """The threshold after a loss."""
    return cubic.lost(flow) if flow.control == CUBIC else reno.lost(flow)


def timed_out(flow):
    """The retransmission timer fired: what was learnt of the path does not count any more."""
    if flow.control == CUBIC:
        cubic.start(flow)


def rested(flow, now):
    """The sender had nothing to send until now."""
    if flow.control == CUBIC:
        cubic.rested(flow, now)
