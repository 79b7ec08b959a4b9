"""Weighted overflow (net/netfilter/ipvs/ip_vs_ovf.c)."""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX, MemoryBlockReference
from netsim.network.linux.ipvs.layout import FirstPacket, VirtualService, dest_at
from netsim.network.linux.ipvs.lists import accepts_new_connections


def schedule(tables: MemoryBlockReference, service: VirtualService, packet: FirstPacket) -> int:
    """Return the ID of the highest-weight backend that is not full.

    A backend is full if it has more active connections than its weight.
    """
    best_id, weight = NULL_ROW_INDEX, 0
    dest_id = service.destinations.head
    while dest_id != NULL_ROW_INDEX:
        dest = dest_at(tables, dest_id)
        if (
            accepts_new_connections(dest)
            and dest.activeconns <= dest.weight
            and dest.weight > weight
        ):
            best_id = dest_id
            weight = dest.weight
        dest_id = dest.next
    return best_id
