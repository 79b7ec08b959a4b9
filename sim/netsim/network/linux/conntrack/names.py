"""Answers queries to a node's embedded DNS server from its list of destinations.

A service's DNS records come from the same table as its backends (`epRec` in moby's
daemon/libnetwork/agent.go), so they are stored like a balancer's destinations. A stopping task has
weight 0 and no record. The VIP has its record as long as any task is in the list
(deleteEndpointNameResolution in daemon/libnetwork/service_common.go).
"""

from __future__ import annotations

from netsim.network.linux.conntrack.layout import ConntrackState, balancer_at
from netsim.network.linux.conntrack.steps import apply_due_destination_changes
from netsim.network.linux.ipvs.layout import (
    DEST_FLAG_AVAILABLE,
    Destination,
    dest_at,
    virtual_service_at,
)

INTEGERS_PER_DESTINATION_RECORD = Destination.WIDTH


def has_dns_record(tables: ConntrackState, first: int, index: int) -> bool:
    """Return whether a backend has a DNS record, which requires a positive weight.

    `index` is the backend's position, and `first` is the record ID of the service's first backend.
    """
    dest = dest_at(tables, first + index * INTEGERS_PER_DESTINATION_RECORD)
    return dest.flags & DEST_FLAG_AVAILABLE != 0 and dest.weight > 0


def count_dns_records(
    tables: ConntrackState, balancer_id: int, dest_count: int, now_ps: int
) -> int:
    """Return how many of a service's `dest_count` backends a DNS response currently lists."""
    apply_due_destination_changes(tables, balancer_id, now_ps)
    first, count = balancer_at(tables, balancer_id).first_dest_id, 0
    for index in range(dest_count):
        if has_dns_record(tables, first, index):
            count += 1
    return count


def find_nth_dns_record(
    tables: ConntrackState, balancer_id: int, dest_count: int, which: int
) -> int:
    """Return the index of the backend at position `which` in a service's DNS response.

    Positions start at 0. Returns -1 if the response has too few addresses.
    """
    first = balancer_at(tables, balancer_id).first_dest_id
    for index in range(dest_count):
        if has_dns_record(tables, first, index):
            if which == 0:
                return index
            which -= 1
    return -1


def is_destination_available(
    tables: ConntrackState, balancer_id: int, index: int, now_ps: int
) -> int:
    """Return 1 if the destination at an index can receive new connections, otherwise 0."""
    apply_due_destination_changes(tables, balancer_id, now_ps)
    return 1 if has_dns_record(tables, balancer_at(tables, balancer_id).first_dest_id, index) else 0


def has_vip_record(tables: ConntrackState, balancer_id: int, now_ps: int) -> int:
    """Return 1 if the service's VIP has a DNS record, otherwise 0."""
    apply_due_destination_changes(tables, balancer_id, now_ps)
    return (
        1
        if virtual_service_at(tables, balancer_at(tables, balancer_id).virtual_service_id).num_dests
        > 0
        else 0
    )
