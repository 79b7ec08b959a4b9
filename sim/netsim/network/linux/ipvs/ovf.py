"""Weighted overflow (net/netfilter/ipvs/ip_vs_ovf.c)."""

from __future__ import annotations

from netsim.network.linux.ipvs.layout import dest_at
from netsim.network.linux.ipvs.lists import eligible


def schedule(tables, service, packet):
    """Return the highest-weight destination whose active connections are within its weight."""
    best_id, weight = -1, 0
    dest_id = service.destinations.head
    while dest_id >= 0:
        dest = dest_at(tables, dest_id)
        if eligible(dest) and dest.activeconns <= dest.weight and dest.weight > weight:
            best_id, weight = dest_id, dest.weight
        dest_id = dest.next
    return best_id
