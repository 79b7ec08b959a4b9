"""Source hashing (net/netfilter/ipvs/ip_vs_sh.c), with 256 buckets assigned by weight.

With the flag `SCHEDULER_FLAG_HASH_PORT`, the source port is hashed too. With
`SCHEDULER_FLAG_FALLBACK`, other buckets are tried if a destination is unavailable.
"""

from __future__ import annotations

from netsim.core.jit.records import MemoryBlockReference
from netsim.network.linux.ipvs.buckets import (
    BUCKET_COUNT,
    assign_destinations_to_hash_buckets,
    choose_destination_by_source_hash,
)
from netsim.network.linux.ipvs.layout import FirstPacket, VirtualService

CELLS = BUCKET_COUNT


def changed(
    tables: MemoryBlockReference, service: VirtualService, dest_id: int, event: int
) -> None:
    """Rebuild the hash table that maps addresses to backends after the backends have changed."""
    assign_destinations_to_hash_buckets(tables, service, weighted=True)


def schedule(tables: MemoryBlockReference, service: VirtualService, packet: FirstPacket) -> int:
    """Return the backend that the hash of the packet's source address selects.

    If that backend is unavailable and the fallback flag is set, other hash buckets are tried.
    """
    return choose_destination_by_source_hash(tables, service, packet)
