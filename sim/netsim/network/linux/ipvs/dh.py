"""Destination hashing (net/netfilter/ipvs/ip_vs_dh.c), with 256 buckets."""

from __future__ import annotations

from netsim.core.jit.records import NO_ROW, RowMemory
from netsim.network.linux.ipvs.buckets import BUCKET_BITS, BUCKET_COUNT, fill_buckets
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


def changed(tables: RowMemory, service: VirtualService, dest_id: int, event: int) -> None:
    """Rebuild the hash table that maps addresses to backends after the backends have changed."""
    fill_buckets(tables, service, weighted=False)


def schedule(tables: RowMemory, service: VirtualService, packet: FirstPacket) -> int:
    """Return the ID of the backend that the hash of the packet's target address selects.

    Returns `NO_ROW` if that backend is unavailable.
    """
    dest_id = view_scheduler_state(tables, service)[hash_32(packet.target, BUCKET_BITS)]
    if dest_id == NO_ROW:
        return NO_ROW
    dest = dest_at(tables, dest_id)
    return dest_id if accepts_new_connections(dest) and dest.flags & DEST_FLAG_AVAILABLE else NO_ROW
