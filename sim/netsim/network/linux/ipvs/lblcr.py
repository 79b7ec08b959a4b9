"""Locality-based least connections with replication (net/netfilter/ipvs/ip_vs_lblcr.c).

Each target address has a set of servers. The set grows when its best server is overloaded and
shrinks when it has not changed for a day.
"""

from __future__ import annotations

from functools import partial

from netsim.core.jit.records import view_ints_after
from netsim.network.linux.ipvs import cache
from netsim.network.linux.ipvs.layout import AVAILABLE, STARTED, dest_at
from netsim.network.linux.ipvs.lists import eligible, has_idler, least_loaded, lighter, overhead

ROWS = 16
CELLS = partial(cache.cells, ROWS)  # Each set can hold all destinations.


def changed(tables, service, dest_id, what):
    """Initialize the cache when the service starts."""
    if what == STARTED:
        cache.start(tables, service, ROWS)


def _least(tables, entry):
    """Return the least loaded available server of a set, or `NO_ROW`."""
    servers, best_id, least = view_ints_after(entry), -1, 0
    for place in range(entry.size - 1, -1, -1):
        dest = dest_at(tables, servers[place])
        available = eligible(dest) and dest.flags & AVAILABLE
        if available and lighter(tables, dest, overhead(dest), best_id, least):
            best_id, least = servers[place], overhead(dest)
    return best_id


def _remove_most(tables, entry):
    """Remove the most loaded server with a positive weight from a set."""
    servers, worst, most, weight = view_ints_after(entry), -1, 0, 0
    for place in range(entry.size - 1, -1, -1):
        dest = dest_at(tables, servers[place])
        if dest.weight > 0 and (worst < 0 or most * dest.weight < overhead(dest) * weight):
            worst, most, weight = place, overhead(dest), dest.weight
    if worst >= 0:
        entry.size -= 1
        for place in range(worst, entry.size):
            servers[place] = servers[place + 1]
        entry.lastmod = entry.lastuse


def _insert(entry, dest_id):
    servers = view_ints_after(entry)
    for place in range(entry.size):
        if servers[place] == dest_id:
            return
    servers[entry.size] = dest_id
    entry.size += 1
    entry.lastmod = entry.lastuse


def schedule(tables, service, packet):
    """Return the least loaded server of the set, adding a server if that one is overloaded."""
    entry = cache.entry_of(tables, service, packet)
    dest_id = _least(tables, entry)
    if entry.size > 1 and packet.now - entry.lastmod > cache.EXPIRATION_PS:
        _remove_most(tables, entry)
    if dest_id >= 0 and not has_idler(tables, service, dest_at(tables, dest_id)):
        return dest_id
    dest_id = least_loaded(tables, service)
    if dest_id >= 0:
        _insert(entry, dest_id)
    return dest_id
