"""Least connections (net/netfilter/ipvs/ip_vs_lc.c)."""

from __future__ import annotations

from netsim.core.jit.records import NO_ROW, RowMemory
from netsim.network.linux.ipvs.layout import FirstPacket, VirtualService, dest_at
from netsim.network.linux.ipvs.lists import compute_overhead, is_eligible


def schedule(tables: RowMemory, service: VirtualService, packet: FirstPacket) -> int:
    """Return the first eligible destination with the lowest connection overhead."""
    best_id, lowest_load = NO_ROW, 0
    dest_id = service.destinations.head
    while dest_id != NO_ROW:
        dest = dest_at(tables, dest_id)
        if is_eligible(dest) and (best_id == NO_ROW or compute_overhead(dest) < lowest_load):
            best_id, lowest_load = dest_id, compute_overhead(dest)
        dest_id = dest.next
    return best_id
