"""Weighted failover (net/netfilter/ipvs/ip_vs_fo.c)."""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX, MemoryBlockReference
from netsim.network.linux.ipvs.layout import (
    DEST_FLAG_OVERLOADED,
    FirstPacket,
    VirtualService,
    dest_at,
)


def schedule(tables: MemoryBlockReference, service: VirtualService, packet: FirstPacket) -> int:
    """Return the ID of the highest-weight backend, ignoring backends that are overloaded."""
    best_id, weight = NULL_ROW_INDEX, 0
    dest_id = service.destinations.head
    while dest_id != NULL_ROW_INDEX:
        dest = dest_at(tables, dest_id)
        if dest.weight > weight and not dest.flags & DEST_FLAG_OVERLOADED:
            best_id = dest_id
            weight = dest.weight
        dest_id = dest.next
    return best_id
