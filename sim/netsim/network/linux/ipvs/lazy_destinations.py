"""Allocates the records of identical destinations on first use.

Every node has its own list of destinations, which can be thousands long. A run of destinations
without records is stored as a count in the preceding record or in the list head. Only round robin
supports this, because the other schedulers look at every destination.
"""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX, MemoryBlockReference, clear_row
from netsim.network.linux.conntrack.free_rows import allocate_record, free_record
from netsim.network.linux.conntrack.layout import conntrack_state_at
from netsim.network.linux.ipvs.layout import (
    DEST_FLAG_AVAILABLE,
    DEST_FLAG_IN_REMOVED_LIST,
    VirtualService,
    dest_at,
)
from netsim.network.linux.linked_list import insert_after


def create_destination(tables: MemoryBlockReference, number: int) -> int:
    """Allocate the record of a destination that is in no list yet, and return its ID."""
    dest_id = allocate_record(conntrack_state_at(tables))
    dest = dest_at(tables, dest_id)
    clear_row(dest)
    dest.number = number
    return dest_id


def allocate_destination(
    tables: MemoryBlockReference, service: VirtualService, before_id: int, skipped: int
) -> int:
    """Allocate the record of a destination and return its ID.

    Args:
        tables: The conntrack state, whose record pool is used.
        service: The virtual service.
        before_id: The record that precedes the unallocated run, or `NO_ROW` for the list head.
        skipped: The position of the destination in that run.
    """
    dest_id = create_destination(tables, skipped)
    dest = dest_at(tables, dest_id)
    if before_id == NULL_ROW_INDEX:
        dest.unallocated_count = service.unallocated_count - skipped - 1
        service.unallocated_count = skipped
    else:
        before = dest_at(tables, before_id)
        dest.number = before.number + skipped + 1
        dest.unallocated_count = before.unallocated_count - skipped - 1
        before.unallocated_count = skipped
    dest.flags = DEST_FLAG_AVAILABLE
    dest.weight = 1
    dest.last_weight = 1
    insert_after(tables, service.destinations, before_id, dest_id)
    return dest_id


def find_destination(tables: MemoryBlockReference, service: VirtualService, number: int) -> int:
    """Return the record ID of a service's backend, given the backend's number.

    Backend records are created on first use, so this call may allocate the record. Returns
    `NO_ROW` if the service neither has the backend nor remembers it.
    """
    dest_id = service.last_removed_id
    while dest_id != NULL_ROW_INDEX and dest_at(tables, dest_id).number != number:
        dest_id = dest_at(tables, dest_id).next_removed
    if dest_id != NULL_ROW_INDEX:
        return dest_id
    if number < service.unallocated_count:
        return allocate_destination(tables, service, NULL_ROW_INDEX, number)
    dest_id = service.destinations.head
    while dest_id != NULL_ROW_INDEX:
        dest = dest_at(tables, dest_id)
        if dest.number == number:
            return dest_id
        if dest.number < number <= dest.number + dest.unallocated_count:
            return allocate_destination(tables, service, dest_id, number - dest.number - 1)
        dest_id = dest.next
    return NULL_ROW_INDEX


def allocate_next_destination(
    tables: MemoryBlockReference, service: VirtualService, dest_id: int
) -> None:
    """Allocate the record of the backend that follows `dest_id`, if it has none yet.

    Backend records are created on first use. The list can only be changed between two that exist.
    """
    if (
        service.unallocated_count
        if dest_id == NULL_ROW_INDEX
        else dest_at(tables, dest_id).unallocated_count
    ) > 0:
        allocate_destination(tables, service, dest_id, 0)


def release_removed_destination(
    tables: MemoryBlockReference, service: VirtualService, dest_id: int
) -> None:
    """Free the record of a removed destination, or remember it if connections still use it.

    The kernel keeps such destinations in its trash list, where adding them again finds them.
    """
    dest = dest_at(tables, dest_id)
    if dest.flags & DEST_FLAG_IN_REMOVED_LIST:
        return
    if dest.activeconns + dest.inactconns + dest.persistconns == 0:
        free_record(conntrack_state_at(tables), dest_id)
    else:
        dest.flags |= DEST_FLAG_IN_REMOVED_LIST
        dest.next_removed = service.last_removed_id
        service.last_removed_id = dest_id
