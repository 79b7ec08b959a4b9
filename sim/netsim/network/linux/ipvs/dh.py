"""Destination hashing (net/netfilter/ipvs/ip_vs_dh.c), with 256 buckets."""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX, MemoryBlockReference
from netsim.network.linux.ipvs.buckets import (
    BUCKET_COUNT,
    HASH_BUCKET_INDEX_BITS,
    assign_destinations_to_hash_buckets,
)
from netsim.network.linux.ipvs.hashing import hash_32
from netsim.network.linux.ipvs.layout import (
    DEST_FLAG_AVAILABLE,
    FirstPacket,
    VirtualService,
    dest_at,
    view_scheduler_state,
)
from netsim.network.linux.ipvs.lists import accepts_new_connections

CELLS = BUCKET_COUNT


def changed(
    tables: MemoryBlockReference, service: VirtualService, dest_id: int, event: int
) -> None:
    """Rebuild the hash table that maps addresses to backends after the backends have changed."""
    assign_destinations_to_hash_buckets(tables, service, weighted=False)


def schedule(tables: MemoryBlockReference, service: VirtualService, packet: FirstPacket) -> int:
    """Return the ID of the backend that the hash of the packet's target address selects.

    Returns -1 if that backend is unavailable.
    """
    dest_id = view_scheduler_state(tables, service)[hash_32(packet.target, HASH_BUCKET_INDEX_BITS)]
    if dest_id == NULL_ROW_INDEX:
        return NULL_ROW_INDEX
    dest = dest_at(tables, dest_id)
    return (
        dest_id
        if accepts_new_connections(dest) and dest.flags & DEST_FLAG_AVAILABLE
        else NULL_ROW_INDEX
    )
