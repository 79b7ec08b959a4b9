"""Power of two random choices (ip_vs_twos.c; Mitzenmacher, IEEE TPDS 12(10), 2001).

The kernel draws from 0 to the sum of the weights inclusive, which slightly favors the first
destination.
"""

from __future__ import annotations

from netsim.network.linux.ipvs.layout import dest_at
from netsim.network.linux.ipvs.lists import eligible, overhead


def _pick(tables, service, weight):
    """Return the destination at which the cumulative weight reaches `weight`."""
    dest_id = service.destinations.head
    while dest_id >= 0:
        dest = dest_at(tables, dest_id)
        if eligible(dest):
            weight -= dest.weight
            if weight <= 0:
                return dest_id
        dest_id = dest.next
    return -1


def schedule(tables, service, packet):
    """Draw two destinations by weight and return the one with less overhead per weight."""
    total = 0
    dest_id = service.destinations.head
    while dest_id >= 0:
        dest = dest_at(tables, dest_id)
        if eligible(dest):
            total += dest.weight
        dest_id = dest.next
    if total == 0:
        return -1
    one_id = _pick(tables, service, packet.random % (total + 1))
    two_id = _pick(tables, service, packet.random_2 % (total + 1))
    one, two = dest_at(tables, one_id), dest_at(tables, two_id)
    return two_id if two.weight * overhead(one) > one.weight * overhead(two) else one_id
