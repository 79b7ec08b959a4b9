"""Clears a node's conntrack entries, IPVS connections and templates when it reboots."""

from __future__ import annotations

from netsim.core.jit.compiled import accesses_free_rows
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.conntrack.layout import (
    MAX_NAMESPACES_PER_FLOW,
    STATE_ESTABLISHED,
    STATE_ESTABLISHED_NO_TIMEOUT,
    STATE_NEW,
    STATE_SYN_CONNTRACK_ONLY,
    STATE_SYN_RECV,
    STATE_UDP_ACTIVE,
    STATE_UDP_IPVS_ONLY,
    STATE_UNTRACKED,
    TIMED_STATE_COUNT,
    UNASSURED_STATES,
    ConntrackState,
    TrackedFlow,
    balancer_at,
    flow_expiry_queue_at,
    tracked_flow_at,
)
from netsim.network.linux.conntrack.namespaces import get_flow_namespace, remove_conntrack_entry
from netsim.network.linux.conntrack.timers import (
    cancel_flow_timeout,
    free_nat_tuple,
    remove_all_flow_entries,
    remove_ipvs_entry,
    set_flow_state_and_start_timeout,
)


def clear_node_flows_with_timers(tables: ConntrackState, node_id: int, now_ps: int) -> None:
    """Remove a rebooted node's conntrack and IPVS entries from flows that have a timer running."""
    tables.now_ps = now_ps
    for state in range(TIMED_STATE_COUNT):
        flow_id = flow_expiry_queue_at(tables, state).flows.head
        while flow_id != NULL_ROW_INDEX:
            after_id = tracked_flow_at(tables, flow_id).next
            _clear_flow_state_on_node(tables, flow_id, node_id, now_ps)
            flow_id = after_id


@accesses_free_rows
def clear_node_flows_without_timers(
    tables: ConntrackState, first: int, rows: int, node_id: int
) -> None:
    """Remove a rebooted node's conntrack and IPVS entries from flows that have no timeout running.

    Such flows are in no list, so this scans `rows` consecutive records, starting at offset `first`.
    """
    for i in range(rows):
        flow = tracked_flow_at(tables, first + i * TrackedFlow.WIDTH)
        if flow.port:
            if flow.state == STATE_ESTABLISHED_NO_TIMEOUT:
                _remove_node_entries(tables, flow, node_id, 0)
            elif flow.state in (STATE_NEW, STATE_UNTRACKED) and _has_ipvs_entry_on_node(
                tables, flow, node_id
            ):
                remove_ipvs_entry(tables, flow)


def is_established_through_node(tables: ConntrackState, flow_id: int, node_id: int) -> bool:
    """Return whether a connection is open and is load balanced by IPVS on the given node."""
    flow = tracked_flow_at(tables, flow_id)
    return flow.state == STATE_ESTABLISHED and _has_ipvs_entry_on_node(tables, flow, node_id)


def _has_ipvs_entry_on_node(tables: ConntrackState, flow: TrackedFlow, node_id: int) -> bool:
    """Return whether a flow's IPVS entry is on a node."""
    return (
        flow.dest_id != NULL_ROW_INDEX and balancer_at(tables, flow.balancer_id).node_id == node_id
    )


def _remove_node_entries(
    tables: ConntrackState, flow: TrackedFlow, node_id: int, unassured: int
) -> int:
    """Remove a flow's conntrack entries on a node, and return whether it had any there.

    `unassured` is 1 if the entries were still counted as evictable, and otherwise 0.
    """
    found = False
    for i in range(MAX_NAMESPACES_PER_FLOW):
        if (
            flow.namespaces_with_entry_bitmask >> i & 1
            and get_flow_namespace(tables, flow, i).node_id == node_id
        ):
            remove_conntrack_entry(tables, flow, i, unassured)
            found = True
    return found


def _clear_flow_state_on_node(
    tables: ConntrackState, flow_id: int, node_id: int, now_ps: int
) -> None:
    """Remove one flow's conntrack and IPVS entries from a node that has rebooted.

    If an open connection loses its IPVS entry, its next request is answered with a TCP reset.
    """
    flow = tracked_flow_at(tables, flow_id)
    state = flow.state
    found = _remove_node_entries(tables, flow, node_id, 1 if state in UNASSURED_STATES else 0)
    if state in (STATE_UDP_ACTIVE, STATE_UDP_IPVS_ONLY):
        if found or _has_ipvs_entry_on_node(
            tables, flow, node_id
        ):  # The next datagram recreates all entries.
            remove_all_flow_entries(tables, flow_id)
    elif _has_ipvs_entry_on_node(tables, flow, node_id):
        remove_ipvs_entry(tables, flow)
        free_nat_tuple(tables, flow_id)
        if state == STATE_ESTABLISHED:
            cancel_flow_timeout(tables, flow_id)
            flow.state = STATE_UNTRACKED
        elif flow.namespaces_with_entry_bitmask == 0:
            remove_all_flow_entries(tables, flow_id)
        elif state == STATE_SYN_RECV:
            cancel_flow_timeout(tables, flow_id)
            set_flow_state_and_start_timeout(tables, flow_id, STATE_SYN_CONNTRACK_ONLY, now_ps)
    elif found and flow.namespaces_with_entry_bitmask == 0 and flow.dest_id == NULL_ROW_INDEX:
        remove_all_flow_entries(tables, flow_id)
