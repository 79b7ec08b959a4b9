"""The per-address server cache of the locality-based schedulers (ip_vs_lblc.c, ip_vs_lblcr.c).

An entry that was unused for a day counts as expired. If no entry is free, the least recently used
one is reused. This is rare, because the addresses are VIPs, of which there are few.
"""

from __future__ import annotations

from netsim.core.jit.records import Row, make_row_accessor
from netsim.network.linux.ipvs.hashing import hash_32
from netsim.network.linux.ipvs.layout import sched_data

BITS = 10
BUCKETS = 1 << BITS
EXPIRATION_PS = 86_400 * 10**12  # net.ipv4.vs.lblc_expiration and lblcr_expiration


class Entry(Row, line=False):
    """The cache entry of one address (struct ip_vs_lblcr_entry), followed by its servers."""

    next: int  # The next entry in the same bucket, or NO_ROW.
    addr: int  # 32 bits in host order.
    lastuse: int
    lastmod: int  # When the set of servers last changed.
    size: int


entry_at = make_row_accessor(Entry)


def cells(rows: int, servers: int) -> int:
    """Return the number of integers needed for the buckets and for the given entries."""
    return BUCKETS + rows * (Entry.WIDTH + servers)


def start(tables, service, rows):
    """Initialize an empty cache. All unused entries start in bucket 0."""
    buckets = sched_data(tables, service)
    for bucket in range(BUCKETS):
        buckets[bucket] = -1
    for row in range(rows):
        entry_id = service.sched_data + BUCKETS + row * ((service.cells - BUCKETS) // rows)
        entry = entry_at(tables, entry_id)
        entry.lastuse = -EXPIRATION_PS
        entry.next = buckets[0]
        buckets[0] = entry_id


def entry_of(tables, service, packet):
    """Return the entry for a packet's target address, and mark it as used."""
    buckets = sched_data(tables, service)
    bucket = hash_32(packet.target, BITS)
    entry_id = buckets[bucket]
    while entry_id >= 0 and entry_at(tables, entry_id).addr != packet.target:
        entry_id = entry_at(tables, entry_id).next
    if entry_id < 0:
        entry_id = _oldest(tables, buckets)
        entry = entry_at(tables, entry_id)
        entry.addr, entry.size = packet.target, 0
        entry.next = buckets[bucket]
        buckets[bucket] = entry_id
    entry = entry_at(tables, entry_id)
    if packet.now - entry.lastuse >= EXPIRATION_PS:
        entry.size = 0
    entry.lastuse = packet.now
    return entry


def _oldest(tables, buckets):
    """Remove the least recently used entry from its bucket and return its ID."""
    oldest_id, before_id, where = -1, -1, 0
    for bucket in range(BUCKETS):
        last_id, entry_id = -1, buckets[bucket]
        while entry_id >= 0:
            entry = entry_at(tables, entry_id)
            if oldest_id < 0 or entry.lastuse < entry_at(tables, oldest_id).lastuse:
                oldest_id, before_id, where = entry_id, last_id, bucket
            last_id, entry_id = entry_id, entry.next
    after_id = entry_at(tables, oldest_id).next
    if before_id < 0:
        buckets[where] = after_id
    else:
        entry_at(tables, before_id).next = after_id
    return oldest_id
