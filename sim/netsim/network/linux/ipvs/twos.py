"""The better of two at random (net/netfilter/ipvs/ip_vs_twos.c; Mitzenmacher, IEEE TPDS 12(10), 2001).

The random weights run from 0 to the sum of all, both included, so that the first of the list is favoured a little.
"""

from __future__ import annotations

from netsim.network.linux.ipvs.layout import dest_at
from netsim.network.linux.ipvs.lists import eligible, overhead


def _pick(tables, service, weight):
    """The destination in whose part of the sum of weights this weight lies."""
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
    """Of two draws the one with the smaller overhead per weight, the first of equals."""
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
