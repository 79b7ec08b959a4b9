"""Answers queries to a node's embedded DNS server from its list of destinations.

A service's DNS records come from the same table as its backends (`epRec` in moby's
daemon/libnetwork/agent.go), so they change like a balancer's destinations. A stopping task has
weight 0 and no record. The VIP has its record as long as any task is in the list
(deleteEndpointNameResolution in daemon/libnetwork/service_common.go).
"""

from __future__ import annotations

from netsim.network.linux.conntrack.address_lists import (
    LISTED,
    find_position,
    read_entry,
)
from netsim.network.linux.conntrack.destinations import (
    apply_due_destination_changes,
)
from netsim.network.linux.conntrack.layout import ConntrackState, balancer_at
from netsim.network.linux.ipvs.layout import (
    virtual_service_at,
)


def count_dns_records(tables: ConntrackState, balancer_id: int, now_ps: int) -> int:
    """Return how many task addresses Docker's DNS server on a node now lists for a service.

    `balancer_id` identifies the node's address list for the service.
    """
    apply_due_destination_changes(tables, balancer_id, now_ps)
    return balancer_at(tables, balancer_id).listed_count


def find_backend_of_nth_dns_record(tables: ConntrackState, balancer_id: int, which: int) -> int:
    """Return the number of the backend at position `which` in a service's DNS response.

    Positions start at 0. Returns -1 if the response has too few addresses.
    """
    balancer = balancer_at(tables, balancer_id)
    first = which if balancer.listed_count == balancer.dest_count else 0  # Without gaps to skip.
    which -= first
    for position in range(first, balancer.dest_count):
        _, number, state = read_entry(tables, balancer, position)
        if state == LISTED:
            if which == 0:
                return number
            which -= 1
    return -1


def is_destination_available(
    tables: ConntrackState, balancer_id: int, number: int, now_ps: int
) -> int:
    """Return 1 if an address list's backend can receive new connections now, and otherwise 0.

    `number` identifies the backend within the list.
    """
    apply_due_destination_changes(tables, balancer_id, now_ps)
    records = balancer_at(tables, balancer_id)
    _, _, state = read_entry(tables, records, find_position(tables, records, number))
    return int(state == LISTED)


def has_vip_record(tables: ConntrackState, balancer_id: int, now_ps: int) -> int:
    """Return 1 if a service's name resolves to its virtual IP (VIP), and otherwise 0.

    The name resolves as long as the service's IPVS load balancer has any backend.
    """
    apply_due_destination_changes(tables, balancer_id, now_ps)
    return (
        1
        if virtual_service_at(tables, balancer_at(tables, balancer_id).virtual_service_id).num_dests
        > 0
        else 0
    )
