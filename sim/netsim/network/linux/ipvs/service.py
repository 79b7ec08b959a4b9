"""Adds, updates and removes destinations, and counts their connections.

Source: net/netfilter/ipvs/ip_vs_ctl.c and ip_vs_conn.c.
"""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX, MemoryBlockReference
from netsim.network.linux.ipvs.dispatch import notify_scheduler
from netsim.network.linux.ipvs.layout import (
    DEST_FLAG_AVAILABLE,
    DEST_FLAG_OVERLOADED,
    EVENT_DESTINATION_ADDED,
    EVENT_DESTINATION_CHANGED,
    EVENT_DESTINATION_REMOVED,
    Destination,
    dest_at,
    virtual_service_at,
)
from netsim.network.linux.linked_list import insert_after, remove_from_list


def add_destination(
    tables: MemoryBlockReference,
    virtual_service_id: int,
    dest_id: int,
    weight: int,
    upper_threshold: int,
) -> None:
    """Add a backend at the head of a virtual service's list.

    A backend that was removed earlier and is now added again keeps its connection counters.
    """
    dest = dest_at(tables, dest_id)
    _set_weight_and_threshold(dest, weight, upper_threshold)
    dest.last_weight = weight
    dest.flags |= DEST_FLAG_AVAILABLE
    service = virtual_service_at(tables, virtual_service_id)
    insert_after(tables, service.destinations, NULL_ROW_INDEX, dest_id)
    service.num_dests += 1
    notify_scheduler(tables, virtual_service_id, dest_id, EVENT_DESTINATION_ADDED)


def update_destination(
    tables: MemoryBlockReference,
    virtual_service_id: int,
    dest_id: int,
    weight: int,
    upper_threshold: int,
) -> None:
    """Set an IPVS backend's weight and connection threshold, and notify the scheduler.

    The backend becomes overloaded at `upper_threshold` connections (0 means never). It recovers
    below 3/4 of that number.
    """
    dest = dest_at(tables, dest_id)
    _set_weight_and_threshold(dest, weight, upper_threshold)
    if weight:
        dest.last_weight = weight
    notify_scheduler(tables, virtual_service_id, dest_id, EVENT_DESTINATION_CHANGED)


def remove_destination(tables: MemoryBlockReference, virtual_service_id: int, dest_id: int) -> None:
    """Remove a destination from the list. Its open connections are still counted."""
    dest_at(tables, dest_id).flags &= ~DEST_FLAG_AVAILABLE
    service = virtual_service_at(tables, virtual_service_id)
    remove_from_list(tables, service.destinations, dest_id)
    service.num_dests -= 1
    notify_scheduler(tables, virtual_service_id, dest_id, EVENT_DESTINATION_REMOVED)


def _set_weight_and_threshold(dest: Destination, weight: int, upper_threshold: int) -> None:
    dest.weight = weight
    if upper_threshold == 0 or upper_threshold > dest.u_threshold:
        dest.flags &= ~DEST_FLAG_OVERLOADED
    dest.u_threshold = upper_threshold


def _count_connections(dest: Destination) -> int:
    return dest.activeconns + dest.inactconns + dest.persistconns


def _adjust_connection_count(dest: Destination, active: int, delta: int) -> None:
    if active:
        dest.activeconns += delta
    else:
        dest.inactconns += delta


def bind_connection(dest: Destination, active: int) -> None:
    """Count a new connection of an IPVS backend, as active if `active` is nonzero, else inactive.

    The backend is marked as overloaded if its total reaches its upper connection threshold.
    """
    _adjust_connection_count(dest, active, 1)
    if dest.u_threshold and _count_connections(dest) >= dest.u_threshold:
        dest.flags |= DEST_FLAG_OVERLOADED


def set_connection_active(dest: Destination, active: int) -> None:
    """Move one of a backend's connections from its inactive count to its active count.

    If `active` is 0, the connection moves the other way.
    """
    dest.activeconns += 1 if active else -1
    dest.inactconns -= 1 if active else -1


def unbind_connection(dest: Destination, active: int) -> None:
    """Subtract an expired connection from an IPVS backend's count of connections.

    `active` is nonzero if it was counted as active, and 0 if as inactive. The backend is no longer
    marked as overloaded once its total is below 3/4 of its threshold.
    """
    _adjust_connection_count(dest, active, -1)
    if dest.u_threshold == 0 or _count_connections(dest) * 4 < dest.u_threshold * 3:
        dest.flags &= ~DEST_FLAG_OVERLOADED
