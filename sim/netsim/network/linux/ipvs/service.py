"""Adds, updates and removes destinations, and counts their connections.

Source: net/netfilter/ipvs/ip_vs_ctl.c and ip_vs_conn.c.
"""

from __future__ import annotations

from netsim.network.linux.ipvs.dispatch import changed
from netsim.network.linux.ipvs.layout import (
    ADDED,
    AVAILABLE,
    CHANGED,
    OVERLOADED,
    REMOVED,
    dest_at,
    service_at,
)
from netsim.network.linux.ipvs.lazy_destinations import keep_removed, make_room
from netsim.network.linux.linked_list import put_behind, take_out


def add(tables, service_id, dest_id, weight, upper, lower):
    """Insert a destination at the head. One that was removed earlier keeps its counters."""
    dest = dest_at(tables, dest_id)
    _write(dest, weight, upper, lower)
    dest.last_weight = weight
    dest.flags |= AVAILABLE
    service = service_at(tables, service_id)
    make_room(tables, service, -1)
    put_behind(tables, service.destinations, -1, dest_id)
    service.num_dests += 1
    changed(tables, service_id, dest_id, ADDED)


def change(tables, service_id, dest_id, weight, upper, lower):
    """Set the weight and connection thresholds of a destination."""
    dest = dest_at(tables, dest_id)
    _write(dest, weight, upper, lower)
    if weight:
        dest.last_weight = weight
    changed(tables, service_id, dest_id, CHANGED)


def remove(tables, service_id, dest_id):
    """Remove a destination from the list. Its open connections are still counted."""
    dest_at(tables, dest_id).flags &= ~AVAILABLE
    service = service_at(tables, service_id)
    make_room(tables, service, dest_id)
    keep_removed(tables, service, dest_id)
    take_out(tables, service.destinations, dest_id)
    service.num_dests -= 1
    changed(tables, service_id, dest_id, REMOVED)


def _write(dest, weight, upper, lower):
    dest.weight = weight
    if upper == 0 or upper > dest.u_threshold:
        dest.flags &= ~OVERLOADED
    dest.u_threshold = upper
    dest.l_threshold = lower


def _connections(dest):
    return dest.activeconns + dest.inactconns + dest.persistconns


def _count(dest, active, more):
    if active:
        dest.activeconns += more
    else:
        dest.inactconns += more


def bind(dest, active):
    """Count a new connection, and mark the destination as overloaded at its upper threshold."""
    _count(dest, active, 1)
    if dest.u_threshold and _connections(dest) >= dest.u_threshold:
        dest.flags |= OVERLOADED


def turn(dest, active):
    """Move a connection between the active and inactive counters."""
    dest.activeconns += 1 if active else -1
    dest.inactconns -= 1 if active else -1


def unbind(dest, active):
    """Stop counting an expired connection, and clear the overload flag if possible."""
    _count(dest, active, -1)
    if dest.l_threshold:
        relieved = _connections(dest) < dest.l_threshold
    else:
        relieved = dest.u_threshold == 0 or _connections(dest) * 4 < dest.u_threshold * 3
    if relieved:
        dest.flags &= ~OVERLOADED
