"""The bucket table that the hash-based schedulers (dh, sh and mh) share."""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX, MemoryBlockReference
from netsim.network.linux.ipvs.hashing import MAGLEV_OFFSET_KEY, MASK_32, hash_32, hsiphash
from netsim.network.linux.ipvs.layout import (
    SCHEDULER_FLAG_FALLBACK,
    SCHEDULER_FLAG_HASH_PORT,
    FirstPacket,
    VirtualService,
    dest_at,
    view_scheduler_state,
)
from netsim.network.linux.ipvs.lists import accepts_new_connections

#: The table size of dh and sh.
HASH_BUCKET_INDEX_BITS = 8
BUCKET_COUNT = 1 << HASH_BUCKET_INDEX_BITS


def assign_destinations_to_hash_buckets(
    tables: MemoryBlockReference, service: VirtualService, *, weighted: bool
) -> None:
    """Fill a hashing scheduler's lookup table by assigning its buckets to backends round robin.

    Each backend gets one bucket at a time. If `weighted` is true, it gets as many as its weight.
    """
    buckets = view_scheduler_state(tables, service)
    dest_id = service.destinations.head
    filled = 0
    for bucket in range(BUCKET_COUNT):
        buckets[bucket] = dest_id
        if dest_id != NULL_ROW_INDEX:
            dest = dest_at(tables, dest_id)
            filled += 1
            if not weighted or filled >= dest.weight:
                filled = 0
                dest_id = dest.next if dest.next != NULL_ROW_INDEX else service.destinations.head


def hash_to_bucket(address: int, port: int, offset: int, count: int) -> int:
    """Hash an IP address and port to one of `count` buckets, and return the bucket's index.

    `offset` is 0 at first. Other values select fallback buckets when a backend is unavailable. A
    table of 256 buckets uses the hash of the source hashing scheduler (sh). Any other size uses
    that of the Maglev scheduler (mh).
    """
    if count == BUCKET_COUNT:
        return (hash_32(address + port, HASH_BUCKET_INDEX_BITS) + offset) % count
    return hsiphash((offset + port + address) & MASK_32, MAGLEV_OFFSET_KEY) % count


def choose_destination_by_source_hash(
    tables: MemoryBlockReference, service: VirtualService, packet: FirstPacket
) -> int:
    """Return the ID of the backend that the hash of a packet's source address selects.

    If that backend is unavailable and the service has the fallback flag, other hash buckets are
    tried. Returns -1 if no available backend is found.
    """
    buckets = view_scheduler_state(tables, service)
    count = service.sched_data_size
    address = packet.source
    port = packet.source_port if service.flags & SCHEDULER_FLAG_HASH_PORT else 0
    first = hash_to_bucket(address, port, 0, count)
    dest_id = buckets[first]
    if dest_id == NULL_ROW_INDEX or accepts_new_connections(dest_at(tables, dest_id)):
        return dest_id
    if service.flags & SCHEDULER_FLAG_FALLBACK:
        for offset in range(count):
            # As in the kernel, the first bucket is added to the offset.
            dest_id = buckets[hash_to_bucket(address, port, (offset + first) % count, count)]
            if dest_id == NULL_ROW_INDEX:
                return NULL_ROW_INDEX
            if accepts_new_connections(dest_at(tables, dest_id)):
                return dest_id
    return NULL_ROW_INDEX
