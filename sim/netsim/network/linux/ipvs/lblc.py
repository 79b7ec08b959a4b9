"""Locality-based least connections (net/netfilter/ipvs/ip_vs_lblc.c): one server per address."""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX, MemoryBlockReference
from netsim.network.linux.ipvs import cache
from netsim.network.linux.ipvs.layout import (
    DEST_FLAG_AVAILABLE,
    EVENT_SERVICE_STARTED,
    FirstPacket,
    VirtualService,
    dest_at,
)
from netsim.network.linux.ipvs.lists import (
    find_least_loaded_destination,
    should_rebalance_from_destination,
)

MAX_CACHE_ENTRIES = 256
CELLS = cache.compute_cache_size_in_integers(MAX_CACHE_ENTRIES, 1)


def changed(
    tables: MemoryBlockReference, service: VirtualService, dest_id: int, event: int
) -> None:
    """Initialize the scheduler's address-to-backend cache if `event` is the service's start."""
    if event == EVENT_SERVICE_STARTED:
        cache.init_locality_cache(tables, service, MAX_CACHE_ENTRIES)


def schedule(tables: MemoryBlockReference, service: VirtualService, packet: FirstPacket) -> int:
    """Return the ID of the backend that is cached for the packet's target address.

    If that backend is missing or overloaded, the least loaded backend is cached and returned.
    """
    entry = cache.get_or_create_cache_entry(tables, service, packet)
    server = cache.view_cached_backend_ids(tables, service, entry)
    if entry.server_count:
        dest = dest_at(tables, server[0])
        if (
            dest.flags & DEST_FLAG_AVAILABLE
            and dest.weight > 0
            and not should_rebalance_from_destination(tables, service, dest)
        ):
            return server[0]
    dest_id = find_least_loaded_destination(tables, service)
    if dest_id != NULL_ROW_INDEX:
        server[0] = dest_id
        entry.server_count = 1
    return dest_id
