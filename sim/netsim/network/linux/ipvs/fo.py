"""Weighted failover (net/netfilter/ipvs/ip_vs_fo.c)."""

from __future__ import annotations

from netsim.network.linux.ipvs.layout import OVERLOADED, dest_at


def schedule(tables, service, packet):
    """Return the first destination with the highest weight that is not overloaded."""
    best_id, weight = -1, 0
    dest_id = service.destinations.head
    while dest_id >= 0:
        dest = dest_at(tables, dest_id)
        if dest.weight > weight and not dest.flags & OVERLOADED:
            best_id, weight = dest_id, dest.weight
        dest_id = dest.next
    return best_id
