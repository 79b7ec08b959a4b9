"""The per-address server cache of the locality-based schedulers (ip_vs_lblc.c, ip_vs_lblcr.c).

An entry that was unused for a day counts as expired. If no entry is free, the least recently used
one is reused. This is rare, because the addresses are VIPs, of which there are few.
"""

from __future__ import annotations

from netsim.core.jit.records import (
    NULL_ROW_INDEX,
    IntView,
    MemoryBlockReference,
    Row,
    make_row_accessor,
    view_ints_at,
)
from netsim.network.linux.ipvs.hashing import hash_32
from netsim.network.linux.ipvs.layout import FirstPacket, VirtualService, view_scheduler_state

CACHE_BUCKET_INDEX_BITS = 10
BUCKET_COUNT = 1 << CACHE_BUCKET_INDEX_BITS
CACHE_ENTRY_LIFETIME_PS = 86_400 * 10**12  # net.ipv4.vs.lblc_expiration and lblcr_expiration


class LocalityCacheEntry(Row, line=False):
    """The backends that the lblc or lblcr scheduler has cached for one target IP address.

    The kernel's equivalent is struct ip_vs_lblcr_entry.
    """

    next: int  # The next entry in the same bucket, or -1.
    addr: int  # 32 bits in host order.
    last_used_ps: int
    last_modified_ps: int  # When the set of servers last changed.
    server_count: int
    servers_offset: int  # Where its first server is in the scheduler's state.


cache_entry_at = make_row_accessor(LocalityCacheEntry)


def compute_cache_size_in_integers(entry_count: int, servers: int) -> int:
    """Return how many integers the lblc or lblcr scheduler needs for its address cache.

    The cache holds `entry_count` target addresses with up to `servers` backends each.

    The buckets come first, then the entries, then the first server of every entry, then the second
    one, and so on. The cache therefore only grows at its end when the service gets more servers.
    """
    return BUCKET_COUNT + entry_count * (LocalityCacheEntry.WIDTH + servers)


def init_locality_cache(
    tables: MemoryBlockReference, service: VirtualService, entry_count: int
) -> None:
    """Initialize the empty address-to-backend cache of the lblc or lblcr scheduler.

    All unused entries are chained into hash bucket 0, from which they are taken when needed.
    """
    buckets = view_scheduler_state(tables, service)
    for bucket in range(BUCKET_COUNT):
        buckets[bucket] = NULL_ROW_INDEX
    for row in range(entry_count):
        entry_id = service.sched_data + BUCKET_COUNT + row * LocalityCacheEntry.WIDTH
        entry = cache_entry_at(tables, entry_id)
        entry.servers_offset = BUCKET_COUNT + entry_count * LocalityCacheEntry.WIDTH + row
        entry.last_used_ps = -CACHE_ENTRY_LIFETIME_PS
        entry.next = buckets[0]
        buckets[0] = entry_id


def view_cached_backend_ids(
    tables: MemoryBlockReference, service: VirtualService, entry: LocalityCacheEntry
) -> IntView:
    """Return an array view of the backend IDs that are cached for one target address.

    The IDs are not adjacent: the i-th is at index i times the cache's number of entries.
    """
    return view_ints_at(tables, service.sched_data + entry.servers_offset)


def get_or_create_cache_entry(
    tables: MemoryBlockReference, service: VirtualService, packet: FirstPacket
) -> LocalityCacheEntry:
    """Return the cache entry that lists the backends for a packet's target address.

    A missing entry is created by replacing the least recently used one.
    """
    buckets = view_scheduler_state(tables, service)
    bucket = hash_32(packet.target, CACHE_BUCKET_INDEX_BITS)
    entry_id = buckets[bucket]
    while entry_id != NULL_ROW_INDEX and cache_entry_at(tables, entry_id).addr != packet.target:
        entry_id = cache_entry_at(tables, entry_id).next
    if entry_id == NULL_ROW_INDEX:
        entry_id = _evict_oldest_entry(tables, buckets)
        entry = cache_entry_at(tables, entry_id)
        entry.addr = packet.target
        entry.server_count = 0
        entry.next = buckets[bucket]
        buckets[bucket] = entry_id
    entry = cache_entry_at(tables, entry_id)
    if packet.now_ps - entry.last_used_ps >= CACHE_ENTRY_LIFETIME_PS:
        entry.server_count = 0
    entry.last_used_ps = packet.now_ps
    return entry


def _evict_oldest_entry(tables: MemoryBlockReference, buckets: IntView) -> int:
    """Evict the least recently used address from the scheduler's cache, and return its entry ID."""
    oldest_id, before_id, oldest_bucket = NULL_ROW_INDEX, NULL_ROW_INDEX, 0
    for bucket in range(BUCKET_COUNT):
        last_id = NULL_ROW_INDEX
        entry_id = buckets[bucket]
        while entry_id != NULL_ROW_INDEX:
            entry = cache_entry_at(tables, entry_id)
            if (
                oldest_id == NULL_ROW_INDEX
                or entry.last_used_ps < cache_entry_at(tables, oldest_id).last_used_ps
            ):
                oldest_id, before_id, oldest_bucket = entry_id, last_id, bucket
            last_id, entry_id = entry_id, entry.next
    after_id = cache_entry_at(tables, oldest_id).next
    if before_id == NULL_ROW_INDEX:
        buckets[oldest_bucket] = after_id
    else:
        cache_entry_at(tables, before_id).next = after_id
    return oldest_id
