"""The bucket table that the hash-based schedulers (dh, sh and mh) share."""

from __future__ import annotations

from netsim.network.linux.ipvs.hashing import KEY_1, MASK_32, hash_32, hsiphash
from netsim.network.linux.ipvs.layout import BY_PORT, FALLBACK, dest_at, sched_data
from netsim.network.linux.ipvs.lists import eligible

#: The table size of dh and sh.
BITS = 8
BUCKETS = 1 << BITS


def fill(tables, service, *, weighted: bool):
    """Assign the buckets to the destinations in turn, one each or as many as their weight."""
    buckets, dest_id, filled = sched_data(tables, service), service.destinations.head, 0
    for bucket in range(BUCKETS):
        buckets[bucket] = dest_id
        if dest_id >= 0:
            dest = dest_at(tables, dest_id)
            filled += 1
            if not weighted or filled >= dest.weight:
                filled = 0
                dest_id = dest.next if dest.next >= 0 else service.destinations.head


def bucket_of(address, port, offset, count):
    """Return the bucket of an address and port, as in sh or, for a larger table, in mh."""
    if count == BUCKETS:
        return (hash_32(address + port, BITS) + offset) % count
    return hsiphash((offset + port + address) & MASK_32, KEY_1) % count


def by_source(tables, service, packet):
    """Return the destination in the source's bucket, or `NO_ROW` if it is unavailable.

    With the fallback flag, the other buckets are searched for an available destination.
    """
    buckets, count, address = sched_data(tables, service), service.cells, packet.source
    port = packet.source_port if service.flags & BY_PORT else 0
    first = bucket_of(address, port, 0, count)
    dest_id = buckets[first]
    if dest_id < 0 or eligible(dest_at(tables, dest_id)):
        return dest_id
    if service.flags & FALLBACK:
        for offset in range(count):
            # As in the kernel, the first bucket is added to the offset.
            dest_id = buckets[bucket_of(address, port, (offset + first) % count, count)]
            if dest_id < 0:
                return -1
            if eligible(dest_at(tables, dest_id)):
                return dest_id
    return -1
