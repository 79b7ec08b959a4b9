"""Adds, removes and reweights the destinations of a balancer, at once or at a later time.

Callers identify a destination by its number, which stays the same while the list grows.
"""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX, init_row, view_ints_at
from netsim.network.linux.conntrack.address_lists import (
    change_entry,
)
from netsim.network.linux.conntrack.free_rows import allocate_record, free_record
from netsim.network.linux.conntrack.layout import (
    CHANGE_ADD_DESTINATION,
    CHANGE_REMOVE_DESTINATION,
    CHANGE_SET_WEIGHT,
    ConntrackState,
    IpvsBalancer,
    balancer_at,
    destination_change_at,
)
from netsim.network.linux.conntrack.templates import insert_by_due_time
from netsim.network.linux.ipvs import lazy_destinations as lazy
from netsim.network.linux.ipvs.layout import DEST_FLAG_AVAILABLE, dest_at, virtual_service_at
from netsim.network.linux.ipvs.service import (
    add_destination,
    remove_destination,
    update_destination,
)
from netsim.network.linux.linked_list import remove_from_list


def get_destination_id(tables: ConntrackState, balancer: IpvsBalancer, number: int) -> int:
    """Return the record ID of the backend with the given number in an IPVS load balancer.

    This works only for balancers whose backend records are all allocated in advance.
    """
    # In most lists, the position of a destination is its number.
    dest_ids = view_ints_at(tables, balancer.backend_id_list_offset)
    position = number
    while dest_at(tables, dest_ids[position]).number != number:
        position = (position + 1) % balancer.dest_count
    return dest_ids[position]


def change_destination(
    tables: ConntrackState, balancer_id: int, number: int, kind: int, weight: int
) -> None:
    """Add a backend to an IPVS load balancer, remove it, or change its weight, at once.

    `number` identifies the backend, and `kind` is the `CHANGE_*` constant that selects the action.

    Adding a destination that the virtual service has, or changing one that it lacks, does nothing.
    """
    tables.has_destination_changes = 1
    balancer = balancer_at(tables, balancer_id)
    service_id = balancer.virtual_service_id
    if service_id == NULL_ROW_INDEX:
        change_entry(tables, balancer, number, kind, weight)
        return
    service = virtual_service_at(tables, service_id)
    if balancer.backend_id_list_offset != NULL_ROW_INDEX:
        dest_id = get_destination_id(tables, balancer, number)
    else:
        state = lazy.get_state(tables, service, number)
        if state == lazy.STATE_RECORD_ALLOCATED:
            dest_id = lazy.find_destination(tables, service, number)
        elif state == lazy.STATE_ABSENT and kind == CHANGE_ADD_DESTINATION:
            dest_id = lazy.create_destination(tables, service, number)
        else:
            if state != lazy.STATE_ABSENT:
                _change_destination_without_record(tables, service_id, number, kind, weight)
            return
    dest = dest_at(tables, dest_id)
    if not dest.flags & DEST_FLAG_AVAILABLE:
        if kind == CHANGE_ADD_DESTINATION:
            add_destination(tables, service_id, dest_id, weight, dest.u_threshold)
    elif kind == CHANGE_SET_WEIGHT:
        update_destination(tables, service_id, dest_id, weight, dest.u_threshold)
    elif kind == CHANGE_REMOVE_DESTINATION:
        remove_destination(tables, service_id, dest_id)
        if balancer.backend_id_list_offset == NULL_ROW_INDEX:
            lazy.release_removed_destination(tables, service, dest_id)


def _change_destination_without_record(
    tables: ConntrackState, service_id: int, number: int, kind: int, weight: int
) -> None:
    """Remove or reweight a backend for which a lazy list stores only a state."""
    service = virtual_service_at(tables, service_id)
    if kind == CHANGE_REMOVE_DESTINATION:
        lazy.set_state(tables, service, number, lazy.STATE_ABSENT)
        service.num_dests -= 1
    elif kind == CHANGE_SET_WEIGHT:
        state = lazy.STATE_UNCHANGED if weight else lazy.STATE_DRAINED
        lazy.set_state(tables, service, number, state)


def schedule_destination_change(
    tables: ConntrackState, balancer_id: int, number: int, kind: int, weight: int, due_ps: int
) -> None:
    """Queue a backend's addition, removal or weight change, to take effect in IPVS at `due_ps`.

    `number` identifies the backend, and `kind` is the `CHANGE_*` constant that selects the action.
    """
    tables.has_destination_changes = 1
    change_id = allocate_record(tables)
    init_row(destination_change_at(tables, change_id), kind=kind, dest_number=number, weight=weight)
    insert_by_due_time(tables, balancer_at(tables, balancer_id).changes, change_id, due_ps)


def apply_due_destination_changes(tables: ConntrackState, balancer_id: int, now_ps: int) -> None:
    """Apply an IPVS balancer's backend additions, removals and weight changes due by `now_ps`."""
    changes = balancer_at(tables, balancer_id).changes
    while (
        changes.head != NULL_ROW_INDEX
        and destination_change_at(tables, changes.head).due_ps <= now_ps
    ):
        change_id = changes.head
        remove_from_list(tables, changes, change_id)
        change = destination_change_at(tables, change_id)
        change_destination(tables, balancer_id, change.dest_number, change.kind, change.weight)
        free_record(tables, change_id)
