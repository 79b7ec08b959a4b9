"""Locality-based least connections (net/netfilter/ipvs/ip_vs_lblc.c): one server per address."""

from __future__ import annotations

from netsim.core.jit.records import view_ints_after
from netsim.network.linux.ipvs import cache
from netsim.network.linux.ipvs.layout import AVAILABLE, STARTED, dest_at
from netsim.network.linux.ipvs.lists import has_idler, least_loaded

ROWS = 256
CELLS = cache.cells(ROWS, 1)


def changed(tables, service, dest_id, what):
    """Initialize the cache when the service starts."""
    if what == STARTED:
        cache.start(tables, service, ROWS)


def schedule(tables, service, packet):
    """Return the cached server, or the least loaded one if that is gone or overloaded."""
    entry = cache.entry_of(tables, service, packet)
    server = view_ints_after(entry)
    if entry.size:
        dest = dest_at(tables, server[0])
        if dest.flags & AVAILABLE and dest.weight > 0 and not has_idler(tables, service, dest):
            return server[0]
    dest_id = least_loaded(tables, service)
    if dest_id >= 0:
        server[0] = dest_id
        entry.size = 1
    return dest_id
