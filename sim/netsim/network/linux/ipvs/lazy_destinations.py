"""Allocates the records of identical destinations on first use.

Every node has its own list of destinations, which can be thousands long. A run of destinations
without records is stored as a count in the preceding record or in the list head. Only round robin
supports this, because the other schedulers look at every destination.
"""

from __future__ import annotations

from netsim.core.jit.records import clear_row
from netsim.network.linux.conntrack.free_rows import take_row
from netsim.network.linux.conntrack.layout import tables_at
from netsim.network.linux.ipvs.layout import AVAILABLE, KEPT, dest_at
from netsim.network.linux.linked_list import put_behind


def made(tables, service, before_id, skipped):
    """Allocate the record of a destination and return its ID.

    Args:
        tables: The conntrack state, whose record pool is used.
        service: The virtual service.
        before_id: The record that precedes the unallocated run, or `NO_ROW` for the list head.
        skipped: The position of the destination in that run.
    """
    dest_id = take_row(tables_at(tables))
    dest = dest_at(tables, dest_id)
    clear_row(dest)
    if before_id < 0:
        dest.number = skipped
        dest.unmade = service.unmade - skipped - 1
        service.unmade = skipped
    else:
        before = dest_at(tables, before_id)
        dest.number = before.number + skipped + 1
        dest.unmade = before.unmade - skipped - 1
        before.unmade = skipped
    dest.flags = AVAILABLE
    dest.weight = 1
    dest.last_weight = 1
    put_behind(tables, service.destinations, before_id, dest_id)
    return dest_id


def row_of_number(tables, service, number):
    """Return the ID of a destination's record, allocating it if necessary."""
    dest_id = service.removed
    while dest_id >= 0 and dest_at(tables, dest_id).number != number:
        dest_id = dest_at(tables, dest_id).next_removed
    if dest_id >= 0:
        return dest_id
    if number < service.unmade:
        return made(tables, service, -1, number)
    dest_id = service.destinations.head
    while dest_id >= 0:
        dest = dest_at(tables, dest_id)
        if dest.number == number:
            return dest_id
        if dest.number < number <= dest.number + dest.unmade:
            return made(tables, service, dest_id, number - dest.number - 1)
        dest_id = dest.next
    return -1


def make_room(tables, service, dest_id):
    """Allocate the destination after `dest_id`, so that the list can change there."""
    if (service.unmade if dest_id < 0 else dest_at(tables, dest_id).unmade) > 0:
        made(tables, service, dest_id, 0)


def keep_removed(tables, service, dest_id):
    """Remember a removed destination, so that it can still be found by its number."""
    dest = dest_at(tables, dest_id)
    if service.by_need and not dest.flags & KEPT:
        dest.flags |= KEPT
        dest.next_removed = service.removed
        service.removed = dest_id
