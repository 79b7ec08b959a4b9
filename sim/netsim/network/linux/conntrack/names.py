"""Answers queries to a node's embedded DNS server from its list of destinations.

A service's DNS records come from the same table as its backends (`epRec` in moby's
daemon/libnetwork/agent.go), so they are stored like a balancer's destinations. A stopping task has
weight 0 and no record. The VIP has its record as long as any task is in the list
(deleteEndpointNameResolution in daemon/libnetwork/service_common.go).
"""

from __future__ import annotations

from netsim.network.linux.conntrack.layout import balancer_at
from netsim.network.linux.conntrack.steps import changes
from netsim.network.linux.ipvs.layout import AVAILABLE, Destination, dest_at, service_at

W_DEST = Destination.WIDTH


def offered(tables, first, place):
    """Return whether the destination at an index is in DNS. `first` is the ID of index 0."""
    dest = dest_at(tables, first + place * W_DEST)
    return dest.flags & AVAILABLE != 0 and dest.weight > 0


def count_offered(tables, balancer_id, places, now):
    """Return the number of addresses in a DNS response, out of `dest_count`."""
    changes(tables, balancer_id, now)
    first, count = balancer_at(tables, balancer_id).dests, 0
    for place in range(places):
        if offered(tables, first, place):
            count += 1
    return count


def offered_place(tables, balancer_id, places, which):
    """Return the destination index of the n-th address in a response, or -1."""
    first = balancer_at(tables, balancer_id).dests
    for place in range(places):
        if offered(tables, first, place):
            if which == 0:
                return place
            which -= 1
    return -1


def is_offered(tables, balancer_id, place, now):
    """Return 1 if the destination at an index can receive new connections, otherwise 0."""
    changes(tables, balancer_id, now)
    return 1 if offered(tables, balancer_at(tables, balancer_id).dests, place) else 0


def has_name(tables, balancer_id, now):
    """Return 1 if the service's VIP has a DNS record, otherwise 0."""
    changes(tables, balancer_id, now)
    return 1 if service_at(tables, balancer_at(tables, balancer_id).service_id).num_dests > 0 else 0
