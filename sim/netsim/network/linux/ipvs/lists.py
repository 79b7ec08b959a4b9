"""What schedulers share: who may be chosen, how loaded somebody is, and the least loaded of all.

Source: net/netfilter/ipvs/ip_vs_ctl.c, include/net/ip_vs.h.
"""

from __future__ import annotations

from netsim.network.linux.ipvs.layout import OVERLOADED, dest_at
from netsim.network.linux.ipvs.lazy_destinations import made


def eligible(dest):
    """Whether new connections may go there."""
    return dest.weight > 0 and not dest.flags & OVERLOADED


def overhead(dest):
    """ip_vs_dest_conn_overhead: an active connection weighs as much as 256 inactive ones."""
    return (dest.activeconns << 8) + dest.inactconns


def following(tables, service, dest_id):
    """The destination after another one; the first one after the head (-1); -1 at the end."""
    if dest_id < 0:
        return made(tables, service, -1, 0) if service.unmade else service.destinations.head
    dest = dest_at(tables, dest_id)
    return made(tables, service, dest_id, 0) if dest.unmade else dest.next


def measured(tables, service, last):
    """The greatest common divisor of all weights above 0 and the greatest of them; 0 without any. ``last``: of the last weights above 0."""
    divisor, greatest = 0, 0
    dest_id = service.destinations.head
    while dest_id >= 0:
        dest = dest_at(tables, dest_id)
        weight = dest.last_weight if last else dest.weight
        greatest = max(greatest, weight)
        if weight > 0:
            while divisor:
                weight, divisor = divisor, weight % divisor
            divisor = weight
        dest_id = dest.next
    return divisor, greatest


def lighter(tables, dest, load, best_id, least):
    """Whether a destination's load per weight is below the least one so far, that of ``best_id`` (-1: there is none)."""
    return best_id < 0 or least * dest.weight > load * dest_at(tables, best_id).weight


def least_loaded(tables, service):
    """The eligible destination with the smallest overhead per weight, the first of equals (wlc); -1 without any."""
    best_id, least = -1, 0
    dest_id = service.destinations.head
    while dest_id >= 0:
        dest = dest_at(tables, dest_id)
        if eligible(dest) and lighter(tables, dest, overhead(dest), best_id, least):
            best_id, least = dest_id, overhead(dest)
        dest_id = dest.next
    return best_id


def has_idler(tables, service, dest):
    """Whether a destination has more active connections than weight while another has less than half of its own."""
    if dest.activeconns <= dest.weight:
        return False
    other_id = service.destinations.head
    while other_id >= 0:
        other = dest_at(tables, other_id)
        if 2 * other.activeconns < other.weight:
            return True
        other_id = other.next
    return False
