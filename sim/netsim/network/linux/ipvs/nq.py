"""Never queue (net/netfilter/ipvs/ip_vs_nq.c)."""

from __future__ import annotations

from netsim.network.linux.ipvs import sed
from netsim.network.linux.ipvs.layout import dest_at
from netsim.network.linux.ipvs.lists import eligible


def schedule(tables, service, packet):
    """Return the first idle destination, or else the one with the shortest expected delay."""
    dest_id = service.destinations.head
    while dest_id >= 0:
        dest = dest_at(tables, dest_id)
        if eligible(dest) and dest.activeconns == 0:
            return dest_id
        dest_id = dest.next
    return sed.schedule(tables, service, packet)
