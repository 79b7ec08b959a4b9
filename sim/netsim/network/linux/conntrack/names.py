"""Answers queries to a node's embedded DNS server from its list of destinations.

A service's DNS records come from the same table as its backends (`epRec` in moby's
daemon/libnetwork/agent.go), so they are stored like a balancer's destinations. A stopping task has
weight 0 and no record. The VIP has its record as long as any task is in the list
(deleteEndpointNameResolution in daemon/libnetwork/service_common.go).
"""

from __future__ import annotations

from netsim.core.jit.records import view_ints_at
from netsim.network.linux.conntrack.destinations import (
    apply_due_destination_changes,
    get_destination_id,
)
from netsim.network.linux.conntrack.layout import ConntrackState, IpvsBalancer, balancer_at
from netsim.network.linux.ipvs.layout import (
    DEST_FLAG_AVAILABLE,
    Destination,
    dest_at,
    virtual_service_at,
)


def get_backend_at_dns_position(
    tables: ConntrackState, balancer: IpvsBalancer, position: int
) -> Destination:
    """Return a load balancer's backend at index `position`, in the order of DNS responses."""
    return dest_at(tables, view_ints_at(tables, balancer.backend_id_list_offset)[position])


def has_dns_record(dest: Destination) -> bool:
    """Return whether Docker's DNS lists a backend: it is in IPVS and has a positive weight."""
    return dest.flags & DEST_FLAG_AVAILABLE != 0 and dest.weight > 0


def count_dns_records(tables: ConntrackState, balancer_id: int, now_ps: int) -> int:
    """Return how many task addresses Docker's DNS server on a node now lists for a service.

    `balancer_id` identifies the node's IPVS backend list for the service, which DNS shares.
    """
    apply_due_destination_changes(tables, balancer_id, now_ps)
    balancer, count = balancer_at(tables, balancer_id), 0
    for position in range(balancer.dest_count):
        if has_dns_record(get_backend_at_dns_position(tables, balancer, position)):
            count += 1
    return count


def find_backend_of_nth_dns_record(tables: ConntrackState, balancer_id: int, which: int) -> int:
    """Return the number of the backend at position `which` in a service's DNS response.

    Positions start at 0. Returns -1 if the response has too few addresses.
    """
    balancer = balancer_at(tables, balancer_id)
    for position in range(balancer.dest_count):
        dest = get_backend_at_dns_position(tables, balancer, position)
        if has_dns_record(dest):
            if which == 0:
                return dest.number
            which -= 1
    return -1


def is_destination_available(
    tables: ConntrackState, balancer_id: int, number: int, now_ps: int
) -> int:
    """Return 1 if a load balancer's backend can receive new connections now, and otherwise 0.

    `number` identifies the backend within the balancer.
    """
    apply_due_destination_changes(tables, balancer_id, now_ps)
    dest_id = get_destination_id(tables, balancer_at(tables, balancer_id), number)
    return 1 if has_dns_record(dest_at(tables, dest_id)) else 0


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
