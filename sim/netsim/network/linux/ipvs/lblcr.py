"""Locality-based least connections with replication (net/netfilter/ipvs/ip_vs_lblcr.c): for each target address a
set of servers, which grows when its best one is loaded and shrinks when it has not changed for a day.
"""

from __future__ import annotations

from functools import partial

from netsim.core.jit.records import view_ints_after
from netsim.network.linux.ipvs import cache
from netsim.network.linux.ipvs.layout import AVAILABLE, STARTED, dest_at
from netsim.network.linux.ipvs.lists import eligible, has_idler, least_loaded, lighter, overhead

ROWS = 16
CELLS = partial(cache.cells, ROWS)  # each set may hold all destinations


def changed(tables, service, dest_id, what):
    """No sets when a service begins."""
    if what == STARTED:
        cache.start(tables, service, ROWS)


def _least(tables, entry):
    """The least loaded available server of a set; -1 without any."""
    servers, best_id, least = view_ints_after(entry), -1, 0
    for place in range(entry.size - 1, -1, -1):
        dest = dest_at(tables, servers[place])
        available = eligible(dest) and dest.flags & AVAILABLE
        if available and lighter(tables, dest, overhead(dest), best_id, least):
            best_id, least = servers[place], overhead(dest)
    return best_id


def _remove_most(tables, entry):
    """The most loaded server of a set leaves it, if any has a weight above 0."""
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
    """The least loaded server of the target's set; the least loaded of all joins it when that one is loaded."""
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
