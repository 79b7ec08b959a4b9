"""Allocates the records of identical destinations on first use.

Every node has its own list of destinations, which can be thousands long. Round robin visits the
initial destinations in the order of that list, so those without a record are always the end of
it. A change to one of them is stored in two bits, its state. Only round robin supports this,
because the other schedulers look at every destination.
"""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX, MemoryBlockReference, init_row, view_ints_at
from netsim.network.linux.conntrack.free_rows import allocate_record, free_record
from netsim.network.linux.conntrack.layout import conntrack_state_at
from netsim.network.linux.ipvs.layout import (
    DEST_FLAG_AVAILABLE,
    DEST_FLAG_IN_REMOVED_LIST,
    VirtualService,
    dest_at,
)
from netsim.network.linux.linked_list import insert_after

# The states of a destination. Without a record, it has a positive weight, has weight 0, or is not
# in the list. An unchanged destination has the state that its number implies; see `get_state`.
STATE_UNCHANGED, STATE_DRAINED, STATE_ABSENT, STATE_RECORD_ALLOCATED = range(4)
DEST_STATES_PER_INT64 = 31


def get_state(tables: MemoryBlockReference, service: VirtualService, number: int) -> int:
    """Return the state of a service's backend `number`, whose record is allocated on first use.

    Returns:
        `STATE_RECORD_ALLOCATED` if the record exists. Otherwise, `STATE_UNCHANGED` if the backend
        accepts connections, `STATE_DRAINED` if its weight is 0, or `STATE_ABSENT` if it is not in
        the service.
    """
    if number < service.backend_state_capacity:
        cell = view_ints_at(tables, service.dest_states_offset)[number // DEST_STATES_PER_INT64]
        state = cell >> 2 * (number % DEST_STATES_PER_INT64) & 3
        if state != STATE_UNCHANGED:
            return state
    if number >= service.initial_count:
        return STATE_ABSENT
    position = number
    if service.initial_order_offset:
        position = view_ints_at(tables, service.initial_order_offset)[
            service.initial_count + number
        ]
    if position < service.next_unallocated_position:
        return STATE_RECORD_ALLOCATED
    return STATE_UNCHANGED


def set_state(
    tables: MemoryBlockReference, service: VirtualService, number: int, state: int
) -> None:
    """Store the state of a service's backend `number`, whose record is allocated on first use.

    `state` is a `STATE_*` constant, such as `STATE_DRAINED` (weight 0) or `STATE_ABSENT` (not in
    the service). `number` must be below `service.backend_state_capacity`.
    """
    cells = view_ints_at(tables, service.dest_states_offset)
    index = number // DEST_STATES_PER_INT64
    shift = 2 * (number % DEST_STATES_PER_INT64)
    cells[index] = cells[index] & ~(3 << shift) | state << shift


def create_destination(tables: MemoryBlockReference, service: VirtualService, number: int) -> int:
    """Allocate an empty record for the backend with the given number, and return its ID."""
    if number < service.backend_state_capacity:
        set_state(tables, service, number, STATE_RECORD_ALLOCATED)
    dest_id = allocate_record(conntrack_state_at(tables))
    init_row(dest_at(tables, dest_id), number=number)
    return dest_id


def allocate_next_backend_record(tables: MemoryBlockReference, service: VirtualService) -> int:
    """Create the record of a service's next backend that has none yet, and append it to the list.

    Records are created only when round robin reaches them, to save memory. Returns the record's ID,
    or -1 if all backends have one.
    """
    dest_id = NULL_ROW_INDEX
    while dest_id == NULL_ROW_INDEX and service.next_unallocated_position < service.initial_count:
        number = service.next_unallocated_position
        if service.initial_order_offset:
            number = view_ints_at(tables, service.initial_order_offset)[number]
        state = get_state(tables, service, number)
        if state <= STATE_DRAINED:
            dest_id = create_destination(tables, service, number)
            dest = dest_at(tables, dest_id)
            dest.flags = DEST_FLAG_AVAILABLE
            dest.weight = int(state == STATE_UNCHANGED)
            dest.last_weight = 1
            insert_after(tables, service.destinations, service.destinations.tail, dest_id)
        service.next_unallocated_position += 1
    return dest_id


def find_destination(tables: MemoryBlockReference, service: VirtualService, number: int) -> int:
    """Search a service's current and removed backends by number, and return the record's ID.

    The backend must already have a record.
    """
    dest_id = service.destinations.head
    while dest_id != NULL_ROW_INDEX and dest_at(tables, dest_id).number != number:
        dest_id = dest_at(tables, dest_id).next
    if dest_id == NULL_ROW_INDEX:
        dest_id = service.last_removed_backend_id
        while dest_at(tables, dest_id).number != number:
            dest_id = dest_at(tables, dest_id).next_removed_backend_id
    return dest_id


def release_removed_destination(
    tables: MemoryBlockReference, service: VirtualService, dest_id: int
) -> None:
    """Free the record of a backend that was removed from IPVS, unless connections still use it.

    A record that is still in use goes to the service's list of removed backends (the kernel's trash
    list), so that it is reused if the backend is added again.
    """
    dest = dest_at(tables, dest_id)
    if dest.flags & DEST_FLAG_IN_REMOVED_LIST:
        return
    if dest.activeconns + dest.inactconns + dest.persistconns == 0:
        set_state(tables, service, dest.number, STATE_ABSENT)
        free_record(conntrack_state_at(tables), dest_id)
    else:
        dest.flags |= DEST_FLAG_IN_REMOVED_LIST
        dest.next_removed_backend_id = service.last_removed_backend_id
        service.last_removed_backend_id = dest_id
