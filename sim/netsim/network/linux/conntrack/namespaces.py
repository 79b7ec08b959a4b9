"""Counts the conntrack entries of each network namespace against nf_conntrack_max.

Source: net/netfilter/nf_conntrack_core.c. The maximum is set for the host, but each namespace has
its own count (`__nf_conntrack_alloc`). A full table looks for an unassured entry in 8 buckets
(`early_drop`). If it finds none, the packet is dropped ("table full, dropping packet"), and the
next garbage collector scan evicts unassured and closing entries from tables that are 95% full
(`gc_worker`).
"""

from __future__ import annotations

from netsim.core.jit.records import view_ints_at
from netsim.network.linux.conntrack.keys import draw
from netsim.network.linux.conntrack.layout import (
    NAMESPACES,
    NEVER,
    REST,
    SENT,
    STREAM,
    SYN,
    flow_at,
    namespace_at,
    node_at,
    state_at,
)

#: The number of buckets that early_drop searches (NF_CT_EVICTION_RANGE).
EVICTION_RANGE = 8
#: The fill level at which the garbage collector evicts entries (nf_conntrack_max95).
ALMOST_FULL = 95


def namespace_of(tables, flow, i):
    """Return one of the namespaces that a flow passes."""
    return namespace_at(tables, view_ints_at(tables, flow.namespaces)[i])


def almost_full(namespace):
    """Return whether the garbage collector evicts entries from a namespace."""
    return namespace.count >= namespace.most // 100 * ALMOST_FULL


def holds(tables, flow, namespace_id):
    """Return whether a flow has an entry in a namespace."""
    held, ids = False, view_ints_at(tables, flow.namespaces)
    for i in range(NAMESPACES):
        held |= flow.held >> i & 1 == 1 and ids[i] == namespace_id
    return held


def early_victim(tables, namespace_id):
    """Return the oldest flow with an unassured entry, or `NO_ROW` if the search fails.

    With about one entry per bucket, 8 buckets contain no unassured entry with probability (1 -
    their fraction) ** 8.
    """
    namespace = namespace_at(tables, namespace_id)
    if namespace.fragile <= 0:
        return -1
    others, none = namespace.count - namespace.fragile, 1.0
    for _ in range(EVICTION_RANGE):
        none *= others / namespace.count
    if draw(tables, namespace.count) < none * (1 << 62):
        return -1
    for state in (REST, SYN, SENT, STREAM):
        flow_id = state_at(tables, state).flows.head
        while flow_id >= 0:
            flow = flow_at(tables, flow_id)
            if holds(tables, flow, namespace_id):
                return flow_id
            flow_id = flow.next
    return -1


def want_scan(tables, namespace, now):
    """Schedule a garbage collector scan after a drop, at the next multiple of its interval."""
    node = node_at(tables, namespace.node_id)
    if node.scan == NEVER:
        node.scan = (now // tables.scan_interval + 1) * tables.scan_interval
        tables.scan = min(tables.scan, node.scan)
        tables.next = min(tables.next, node.scan)


def enter(tables, flow):
    """Add an unassured entry in each namespace that a flow passes."""
    flow.held = 0
    ids = view_ints_at(tables, flow.namespaces)
    for i in range(NAMESPACES):
        if ids[i]:
            flow.held |= 1 << i
            namespace = namespace_at(tables, ids[i])
            namespace.count += 1
            namespace.fragile += 1
            namespace.peak = max(namespace.peak, namespace.count)
            node = node_at(tables, namespace.node_id)
            node.count += 1
            node.peak = max(node.peak, node.count)


def assure(tables, flow):
    """Mark a flow's entries as assured after a reply, so that they cannot be evicted."""
    for i in range(NAMESPACES):
        if flow.held >> i & 1:
            namespace_of(tables, flow, i).fragile -= 1


def leave_one(tables, flow, i, fragile):
    """Remove a flow's entry in one namespace. `unassured` is 1 or 0."""
    namespace = namespace_of(tables, flow, i)
    namespace.count -= 1
    namespace.fragile -= fragile
    node_at(tables, namespace.node_id).count -= 1
    flow.held &= ~(1 << i)


def leave(tables, flow, *, fragile, sandboxes: bool = False):
    """Remove a flow's entries, or only those in IPVS namespaces. `unassured` is 1 or 0."""
    for i in range(NAMESPACES):
        if flow.held >> i & 1 and (namespace_of(tables, flow, i).sandbox or not sandboxes):
            leave_one(tables, flow, i, fragile)
