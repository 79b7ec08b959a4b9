"""Least connections (net/netfilter/ipvs/ip_vs_lc.c)."""

from __future__ import annotations

from netsim.network.linux.ipvs.layout import dest_at
from netsim.network.linux.ipvs.lists import eligible, overhead


def schedule(tables, service, packet):
    """Return the first eligible destination with the lowest connection overhead."""
    best_id, least = -1, 0
    dest_id = service.destinations.head
    while dest_id >= 0:
        dest = dest_at(tables, dest_id)
        if eligible(dest) and (best_id < 0 or overhead(dest) < least):
            best_id, least = dest_id, overhead(dest)
        dest_id = dest.next
    return best_id
