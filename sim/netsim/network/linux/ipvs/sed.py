"""Shortest expected delay (net/netfilter/ipvs/ip_vs_sed.c)."""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX, MemoryBlockReference
from netsim.network.linux.ipvs.layout import FirstPacket, VirtualService, dest_at
from netsim.network.linux.ipvs.lists import accepts_new_connections, is_less_loaded


def schedule(tables: MemoryBlockReference, service: VirtualService, packet: FirstPacket) -> int:
    """Return the first destination with the lowest (active connections + 1) / weight."""
    best_id, lowest_load = NULL_ROW_INDEX, 0
    dest_id = service.destinations.head
    while dest_id != NULL_ROW_INDEX:
        dest = dest_at(tables, dest_id)
        load = dest.activeconns + 1
        if accepts_new_connections(dest) and is_less_loaded(
            tables, dest, load, best_id, lowest_load
        ):
            best_id, lowest_load = dest_id, load
        dest_id = dest.next
    return best_id
