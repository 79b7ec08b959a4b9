"""Helpers that schedulers share for walking and comparing the destinations of a service.

Source: net/netfilter/ipvs/ip_vs_ctl.c, include/net/ip_vs.h.
"""

from __future__ import annotations

from netsim.network.linux.ipvs.layout import OVERLOADED, dest_at
from netsim.network.linux.ipvs.lazy_destinations import made


def eligible(dest):
    """Return whether a destination can receive new connections."""
    return dest.weight > 0 and not dest.flags & OVERLOADED


def overhead(dest):
    """Return ip_vs_dest_conn_overhead, in which an active connection counts 256 times."""
    return (dest.activeconns << 8) + dest.inactconns


def following(tables, service, dest_id):
    """Return the next destination. `NO_ROW` stands for both the head and the end."""
    if dest_id < 0:
        return made(tables, service, -1, 0) if service.unmade else service.destinations.head
    dest = dest_at(tables, dest_id)
    return made(tables, service, dest_id, 0) if dest.unmade else dest.next


def measured(tables, service, *, use_last_weight: bool):
    """Return the greatest common divisor and the maximum of the positive weights, or 0 and 0."""
    divisor, greatest = 0, 0
    dest_id = service.destinations.head
    while dest_id >= 0:
        dest = dest_at(tables, dest_id)
        weight = dest.last_weight if use_last_weight else dest.weight
        greatest = max(greatest, weight)
        if weight > 0:
            while divisor:
                weight, divisor = divisor, weight % divisor
            divisor = weight
        dest_id = dest.next
    return divisor, greatest


def lighter(tables, dest, load, best_id, least):
    """Return whether a destination's load per weight is below that of the best one so far."""
    return best_id < 0 or least * dest.weight > load * dest_at(tables, best_id).weight


def least_loaded(tables, service):
    """Return the first eligible destination with the lowest overhead per weight (wlc)."""
    best_id, least = -1, 0
    dest_id = service.destinations.head
    while dest_id >= 0:
        dest = dest_at(tables, dest_id)
        if eligible(dest) and lighter(tables, dest, overhead(dest), best_id, least):
            best_id, least = dest_id, overhead(dest)
        dest_id = dest.next
    return best_id


def has_idler(tables, service, dest):
    """Return whether a destination is above its weight while another is below half of its."""
    if dest.activeconns <= dest.weight:
        return False
    other_id = service.destinations.head
    while other_id >= 0:
        other = dest_at(tables, other_id)
        if 2 * other.activeconns < other.weight:
            return True
        other_id = other.next
    return False
