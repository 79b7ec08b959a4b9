"""Lists of thousands of equal destinations, one on each node: a destination gets a row when somebody first gets to it.

Destinations without a row stand together behind one that has one, or at the head, in the order of their numbers. So a list costs what was
chosen from it and what changed in it. Round robin alone works with that; the other schedulers look at all destinations.
"""

from __future__ import annotations

from netsim.core.jit.records import clear_row
from netsim.network.linux.conntrack.free_rows import take_row
from netsim.network.linux.conntrack.layout import tables_at
from netsim.network.linux.ipvs.layout import AVAILABLE, KEPT, dest_at
from netsim.network.linux.linked_list import put_behind


def made(tables, service, before_id, skipped):
    """One of the destinations without a row behind another one, or at the head (-1), gets its row; so many before it do not."""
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
    """The row of a destination, whether it had one or not."""
    dest_id = service.removed
    while dest_id >= 0 and dest_at(tables, dest_id).number != number:
        dest_id = dest_at(tables, dest_id).offset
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
    """What is without a row directly behind a destination, or at the head (-1), no longer is: that place changes."""
    if (service.unmade if dest_id < 0 else dest_at(tables, dest_id).unmade) > 0:
        made(tables, service, dest_id, 0)


def keep_removed(tables, service, dest_id):
    """A destination that is taken out of the list is found all the same."""
    dest = dest_at(tables, dest_id)
    if service.by_need and not dest.flags & KEPT:
        dest.flags |= KEPT
        dest.offset = service.removed
        service.removed = dest_id
