"""What schedulers by hashes share: a table of buckets, filled from the list in turn, and who is chosen by it."""

from __future__ import annotations

from netsim.network.linux.ipvs.hashing import KEY_1, MASK_32, hash_32, hsiphash
from netsim.network.linux.ipvs.layout import BY_PORT, FALLBACK, dest_at, sched_data
from netsim.network.linux.ipvs.lists import eligible

#: Of dh and sh.
BITS = 8
BUCKETS = 1 << BITS


def fill(tables, service, weighted):
    """Each destination has one bucket in turn, or as many in a row as it has weight."""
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
    """The bucket of an address and a port, or another one for them: as sh has it, and as mh, whose table is larger."""
    if count == BUCKETS:
        return (hash_32(address + port, BITS) + offset) % count
    return hsiphash((offset + port + address) & MASK_32, KEY_1) % count


def by_source(tables, service, packet):
    """The destination in the bucket of a source; if that one is not available, with fallback the first one that is in others, else
    nobody."""
    buckets, count, address = sched_data(tables, service), service.cells, packet.source
    port = packet.source_port if service.flags & BY_PORT else 0
    first = bucket_of(address, port, 0, count)
    dest_id = buckets[first]
    if dest_id < 0 or eligible(dest_at(tables, dest_id)):
        return dest_id
    if service.flags & FALLBACK:
        for offset in range(count):
            # The first bucket is an offset of its own, as in the kernel.
            dest_id = buckets[bucket_of(address, port, (offset + first) % count, count)]
            if dest_id < 0:
                return -1
            if eligible(dest_at(tables, dest_id)):
                return dest_id
    return -1
