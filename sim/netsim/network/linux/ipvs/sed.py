"""Shortest expected delay (net/netfilter/ipvs/ip_vs_sed.c)."""

from __future__ import annotations

from netsim.network.linux.ipvs.layout import dest_at
from netsim.network.linux.ipvs.lists import eligible, lighter


def schedule(tables, service, packet):
    """Return the first destination with the lowest (active connections + 1) / weight."""
    best_id, least = -1, 0
    dest_id = service.destinations.head
    while dest_id >= 0:
        dest = dest_at(tables, dest_id)
        load = dest.activeconns + 1
        if eligible(dest) and lighter(tables, dest, load, best_id, least):
            best_id, least = dest_id, load
        dest_id = dest.next
    return best_id
