"""What a node's DNS answers with: the destinations of a list that new connections may go to, and whether there is any.

A service's names are rows of the table that its back ends are rows of (``epRec`` in moby's daemon/libnetwork/agent.go), so a
list of addresses is kept as a balancer's list is, with changes that wait until the node next uses it. A task that
stops has weight 0 and no address; the service's virtual address has its name as long as any task is in the list
(deleteEndpointNameResolution in daemon/libnetwork/service_common.go).
"""

from __future__ import annotations

from netsim.network.linux.conntrack.layout import balancer_at
from netsim.network.linux.conntrack.steps import changes
from netsim.network.linux.ipvs.layout import AVAILABLE, Destination, dest_at, service_at

W_DEST = Destination.WIDTH


def offered(tables, first, place):
    """Whether an answer has the address of the destination at a place; ``first``: the balancer's first one."""
    dest = dest_at(tables, first + place * W_DEST)
    return dest.flags & AVAILABLE and dest.weight > 0


def count_offered(tables, balancer_id, places, now):
    """How many addresses an answer has; ``places``: of how many destinations."""
    changes(tables, balancer_id, now)
    first, count = balancer_at(tables, balancer_id).dests, 0
    for place in range(places):
        if offered(tables, first, place):
            count += 1
    return count


def offered_place(tables, balancer_id, places, which):
    """The place of one of those that were just counted, in the order of their places; -1 if there are not so many."""
    first = balancer_at(tables, balancer_id).dests
    for place in range(places):
        if offered(tables, first, place):
            if which == 0:
                return place
            which -= 1
    return -1


def is_offered(tables, balancer_id, place, now):
    """Whether new connections may go to the destination at a place: 1 or 0."""
    changes(tables, balancer_id, now)
    return 1 if offered(tables, balancer_at(tables, balancer_id).dests, place) else 0


def has_name(tables, balancer_id, now):
    """Whether a virtual address has its name: 1 or 0."""
    changes(tables, balancer_id, now)
    return 1 if service_at(tables, balancer_at(tables, balancer_id).service_id).num_dests > 0 else 0
