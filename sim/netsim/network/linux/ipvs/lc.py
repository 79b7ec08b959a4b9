"""Least connections (net/netfilter/ipvs/ip_vs_lc.c)."""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX, MemoryBlockReference
from netsim.network.linux.ipvs.layout import FirstPacket, VirtualService, dest_at
from netsim.network.linux.ipvs.lists import accepts_new_connections, compute_connection_overhead


def schedule(tables: MemoryBlockReference, service: VirtualService, packet: FirstPacket) -> int:
    """Return the ID of the available backend with the fewest connections.

    An active connection counts as much as 256 inactive ones.
    """
    best_id, lowest_load = NULL_ROW_INDEX, 0
    dest_id = service.destinations.head
    while dest_id != NULL_ROW_INDEX:
        dest = dest_at(tables, dest_id)
        if accepts_new_connections(dest) and (
            best_id == NULL_ROW_INDEX or compute_connection_overhead(dest) < lowest_load
        ):
            best_id = dest_id
            lowest_load = compute_connection_overhead(dest)
        dest_id = dest.next
    return best_id
