"""Locality-based least connections with replication (net/netfilter/ipvs/ip_vs_lblcr.c).

Each target address has a set of servers. The set grows when its best server is overloaded and
shrinks when it has not changed for a day.
"""

from __future__ import annotations

from functools import partial

from netsim.core.jit.records import NULL_ROW_INDEX, IntView, MemoryBlockReference
from netsim.network.linux.ipvs import cache
from netsim.network.linux.ipvs.cache import LocalityCacheEntry
from netsim.network.linux.ipvs.layout import (
    DEST_FLAG_AVAILABLE,
    EVENT_SERVICE_STARTED,
    FirstPacket,
    VirtualService,
    dest_at,
)
from netsim.network.linux.ipvs.lists import (
    accepts_new_connections,
    compute_connection_overhead,
    find_least_loaded_destination,
    is_less_loaded,
    should_rebalance_from_destination,
)

MAX_CACHE_ENTRIES = 16
#: Each set can hold all destinations.
CELLS = partial(cache.compute_cache_size_in_integers, MAX_CACHE_ENTRIES)


def changed(
    tables: MemoryBlockReference, service: VirtualService, dest_id: int, event: int
) -> None:
    """Initialize the scheduler's address-to-backend cache if `event` is the service's start."""
    if event == EVENT_SERVICE_STARTED:
        cache.init_locality_cache(tables, service, MAX_CACHE_ENTRIES)


def _find_least_loaded(
    tables: MemoryBlockReference, entry: LocalityCacheEntry, servers: IntView
) -> int:
    """Return the least loaded available backend among those cached for an address, or -1."""
    best_id, lowest_load = NULL_ROW_INDEX, 0
    for index in range(entry.server_count - 1, -1, -1):
        dest = dest_at(tables, servers[index * MAX_CACHE_ENTRIES])
        available = accepts_new_connections(dest) and dest.flags & DEST_FLAG_AVAILABLE
        if available and is_less_loaded(
            tables, dest, compute_connection_overhead(dest), best_id, lowest_load
        ):
            best_id = servers[index * MAX_CACHE_ENTRIES]
            lowest_load = compute_connection_overhead(dest)
    return best_id


def _remove_most_loaded(
    tables: MemoryBlockReference, entry: LocalityCacheEntry, servers: IntView
) -> None:
    """Remove the most loaded backend with a positive weight from those cached for an address."""
    worst = -1
    highest_load = 0
    weight = 0
    for index in range(entry.server_count - 1, -1, -1):
        dest = dest_at(tables, servers[index * MAX_CACHE_ENTRIES])
        if dest.weight > 0 and (
            worst < 0 or highest_load * dest.weight < compute_connection_overhead(dest) * weight
        ):
            worst = index
            highest_load = compute_connection_overhead(dest)
            weight = dest.weight
    if worst >= 0:
        entry.server_count -= 1
        for index in range(worst, entry.server_count):
            servers[index * MAX_CACHE_ENTRIES] = servers[(index + 1) * MAX_CACHE_ENTRIES]
        entry.last_modified_ps = entry.last_used_ps


def _add_server(entry: LocalityCacheEntry, servers: IntView, dest_id: int) -> None:
    for index in range(entry.server_count):
        if servers[index * MAX_CACHE_ENTRIES] == dest_id:
            return
    servers[entry.server_count * MAX_CACHE_ENTRIES] = dest_id
    entry.server_count += 1
    entry.last_modified_ps = entry.last_used_ps


def schedule(tables: MemoryBlockReference, service: VirtualService, packet: FirstPacket) -> int:
    """Return the least loaded of the backends cached for the packet's target address.

    If that backend is overloaded, the service's least loaded backend is added to the cache and
    returned.
    """
    entry = cache.get_or_create_cache_entry(tables, service, packet)
    servers = cache.view_cached_backend_ids(tables, service, entry)
    dest_id = _find_least_loaded(tables, entry, servers)
    if (
        entry.server_count > 1
        and packet.now_ps - entry.last_modified_ps > cache.CACHE_ENTRY_LIFETIME_PS
    ):
        _remove_most_loaded(tables, entry, servers)
    if dest_id != NULL_ROW_INDEX and not should_rebalance_from_destination(
        tables, service, dest_at(tables, dest_id)
    ):
        return dest_id
    dest_id = find_least_loaded_destination(tables, service)
    if dest_id != NULL_ROW_INDEX:
        _add_server(entry, servers, dest_id)
    return dest_id
