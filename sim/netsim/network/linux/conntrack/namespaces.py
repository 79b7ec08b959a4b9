"""Counts the conntrack entries of each network namespace against nf_conntrack_max.

Source: net/netfilter/nf_conntrack_core.c. The maximum is set for the host, but each namespace has
its own count (`__nf_conntrack_alloc`). A full table looks for an unassured entry in 8 buckets
(`early_drop`). If it finds none, the packet is dropped ("table full, dropping
packet"), and the next garbage collector scan evicts unassured and closing entries from tables that
are 95% full (`gc_worker`).
"""

from __future__ import annotations

from netsim.core.jit.records import view_ints_at
from netsim.core.time_units import NEVER_PS
from netsim.network.linux.conntrack.layout import (
    MAX_NAMESPACES_PER_FLOW,
    NAMESPACE_LIST_LENGTH,
    ConntrackNamespace,
    ConntrackState,
    TrackedFlow,
    conntrack_node_at,
    namespace_at,
)

#: The fill level at which the garbage collector evicts entries (nf_conntrack_max95).
GC_EVICTION_FILL_PERCENT = 95


def get_namespace_id(
    tables: ConntrackState, namespaces: int, client_namespace_id: int, i: int
) -> int:
    """Return the `i`-th ID of a list of namespaces that is followed by a client's, or 0."""
    return view_ints_at(tables, namespaces)[i] if i < NAMESPACE_LIST_LENGTH else client_namespace_id


def has_room(tables: ConntrackState, namespaces: int, client_namespace_id: int) -> bool:
    """Return whether a list of namespaces and a client's can each take two more entries."""
    for i in range(MAX_NAMESPACES_PER_FLOW):
        namespace_id = get_namespace_id(tables, namespaces, client_namespace_id, i)
        if namespace_id:
            namespace = namespace_at(tables, namespace_id)
            if namespace.count + 2 > namespace.max_entries:
                return False
    return True


def get_flow_namespace(tables: ConntrackState, flow: TrackedFlow, i: int) -> ConntrackNamespace:
    """Return the `i`-th of the network namespaces that a flow's packets pass through."""
    return namespace_at(
        tables, get_namespace_id(tables, flow.namespaces, flow.client_namespace_id, i)
    )


def is_almost_full(namespace: ConntrackNamespace) -> bool:
    """Return whether a namespace's conntrack table is 95% full, which triggers eviction."""
    return namespace.count >= namespace.max_entries // 100 * GC_EVICTION_FILL_PERCENT


def has_entry_in_namespace(tables: ConntrackState, flow: TrackedFlow, namespace_id: int) -> int:
    """Return whether a flow has a conntrack entry in a given network namespace."""
    held = False
    for i in range(MAX_NAMESPACES_PER_FLOW):
        held |= (
            flow.namespaces_with_entry_bitmask >> i & 1 == 1
            and namespace_id
            == get_namespace_id(tables, flow.namespaces, flow.client_namespace_id, i)
        )
    return held


def schedule_gc_scan(tables: ConntrackState, namespace: ConntrackNamespace, now_ps: int) -> None:
    """Schedule conntrack's garbage collector on a node whose full table has dropped a packet."""
    node = conntrack_node_at(tables, namespace.node_id)
    if node.next_gc_scan_ps == NEVER_PS:
        since_ps = (now_ps - tables.gc_scan_phase_ps) % tables.gc_scan_interval_ps
        node.next_gc_scan_ps = now_ps - since_ps + tables.gc_scan_interval_ps
        tables.next_gc_scan_ps = min(tables.next_gc_scan_ps, node.next_gc_scan_ps)
        tables.next_timeout_or_scan_ps = min(tables.next_timeout_or_scan_ps, node.next_gc_scan_ps)


def add_conntrack_entries(tables: ConntrackState, flow: TrackedFlow) -> None:
    """Create a flow's conntrack entry in each network namespace that its packets pass through.

    The entries start as unassured, which means that a full table may evict them.
    """
    flow.namespaces_with_entry_bitmask = 0
    flow.entry_count = tables.entries_per_flow
    for i in range(MAX_NAMESPACES_PER_FLOW):
        if get_namespace_id(tables, flow.namespaces, flow.client_namespace_id, i):
            flow.namespaces_with_entry_bitmask |= 1 << i
            namespace = get_flow_namespace(tables, flow, i)
            namespace.count += flow.entry_count
            namespace.unassured_entry_count += flow.entry_count
            node = conntrack_node_at(tables, namespace.node_id)
            node.count += flow.entry_count
            node.peak = max(node.peak, node.count)
            node.namespace_peak = max(node.namespace_peak, namespace.count)


def mark_entries_assured(tables: ConntrackState, flow: TrackedFlow) -> None:
    """Mark a flow's conntrack entries as assured, which means that they cannot be evicted."""
    for i in range(MAX_NAMESPACES_PER_FLOW):
        if flow.namespaces_with_entry_bitmask >> i & 1:
            namespace = get_flow_namespace(tables, flow, i)
            namespace.unassured_entry_count -= flow.entry_count


def remove_conntrack_entry(
    tables: ConntrackState, flow: TrackedFlow, i: int, unassured: int
) -> None:
    """Remove a flow's conntrack entry from the `i`-th network namespace that it passes through.

    `unassured` is 1 if the entry was still counted as evictable, and otherwise 0.
    """
    namespace = get_flow_namespace(tables, flow, i)
    namespace.count -= flow.entry_count
    namespace.unassured_entry_count -= unassured * flow.entry_count
    conntrack_node_at(tables, namespace.node_id).count -= flow.entry_count
    flow.namespaces_with_entry_bitmask &= ~(1 << i)


def remove_conntrack_entries(
    tables: ConntrackState, flow: TrackedFlow, *, unassured: int, only_ipvs_namespaces: bool = False
) -> None:
    """Remove a flow's conntrack entries from all namespaces, or only from those that run IPVS.

    `unassured` is 1 if the entries were still counted as evictable, and otherwise 0.
    """
    for i in range(MAX_NAMESPACES_PER_FLOW):
        if flow.namespaces_with_entry_bitmask >> i & 1 and (
            get_flow_namespace(tables, flow, i).has_ipvs or not only_ipvs_namespaces
        ):
            remove_conntrack_entry(tables, flow, i, unassured)
