"""Connection tracking: entries of each network namespace against the host's maximum.

Source: net/netfilter/nf_conntrack_core.c. The maximum is the host's, the count each namespace's own
(``__nf_conntrack_alloc``). A full table first looks for an entry that is not assured in 8 buckets (``early_drop``),
else the packet is dropped ("table full, dropping packet"), and the next scan of the garbage collector takes what is
not assured and what is closing from tables that are 95 % full (``gc_worker``).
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

#: Buckets that early_drop looks into (NF_CT_EVICTION_RANGE).
EVICTION_RANGE = 8
#: How full a table is when the garbage collector drops early, in per cent (nf_conntrack_max95).
ALMOST_FULL = 95


def namespace_of(tables, flow, i):
    """One of a flow's set."""
    return namespace_at(tables, view_ints_at(tables, flow.namespaces)[i])


def almost_full(namespace):
    """Whether the garbage collector drops early there."""
    return namespace.count >= namespace.most // 100 * ALMOST_FULL


def holds(tables, flow, namespace_id):
    """Whether a flow has an entry in a namespace."""
    held, ids = False, view_ints_at(tables, flow.namespaces)
    for i in range(NAMESPACES):
        held |= flow.held >> i & 1 == 1 and ids[i] == namespace_id
    return held


def early_victim(tables, namespace_id):
    """A flow whose entry is not assured and can go, or -1.

    With about one entry in a bucket, 8 buckets hold none with chance (1 - share of such entries) ** 8; of those that
    are there, the oldest goes.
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
    """A packet was dropped: the next scan drops early. Scans come at multiples of their distance."""
    node = node_at(tables, namespace.node_id)
    if node.scan == NEVER:
        node.scan = (now // tables.scan_interval + 1) * tables.scan_interval
        tables.scan = min(tables.scan, node.scan)
        tables.next = min(tables.next, node.scan)


def enter(tables, flow):
    """Entries in all namespaces of a flow, not assured yet."""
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
    """There was an answer: a full table does not drop these any more."""
    for i in range(NAMESPACES):
        if flow.held >> i & 1:
            namespace_of(tables, flow, i).fragile -= 1


def leave_one(tables, flow, i, fragile):
    """One of the entries goes."""
    namespace = namespace_of(tables, flow, i)
    namespace.count -= 1
    namespace.fragile -= fragile
    node_at(tables, namespace.node_id).count -= 1
    flow.held &= ~(1 << i)


def leave(tables, flow, fragile, sandboxes):
    """The entries go; ``sandboxes``: only those beside an IPVS entry, which takes them with it."""
    for i in range(NAMESPACES):
        if flow.held >> i & 1 and (namespace_of(tables, flow, i).sandbox or not sandboxes):
            leave_one(tables, flow, i, fragile)
