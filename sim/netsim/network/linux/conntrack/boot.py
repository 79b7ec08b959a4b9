"""Clears a node's conntrack entries, IPVS connections and templates when it reboots."""

from __future__ import annotations

from netsim.core.jit.records import NO_ROW
from netsim.network.linux.conntrack.layout import (
    ESTABLISHED,
    ESTABLISHED_UNTIMED,
    MAX_NAMESPACES,
    NEW,
    SYN_CONNTRACK_ONLY,
    SYN_RECV,
    TIMED_STATE_COUNT,
    UDP_ACTIVE,
    UDP_IPVS_ONLY,
    UNASSURED_STATES,
    UNTRACKED,
    ConntrackState,
    TrackedFlow,
    balancer_at,
    flow_at,
    timer_list_at,
)
from netsim.network.linux.conntrack.namespaces import get_flow_namespace, remove_entry
from netsim.network.linux.conntrack.timers import (
    forget_flow,
    free_nat_tuple,
    remove_ipvs_entry,
    start_timer,
    stop_timer,
)

FLOW_WIDTH = TrackedFlow.WIDTH


def clear_timed_flows(tables: ConntrackState, node_id: int, now_ps: int) -> None:
    """Remove a node's entries from the flows that have a timer, in list order."""
    tables.now_ps = now_ps
    for state in range(TIMED_STATE_COUNT):
        flow_id = timer_list_at(tables, state).flows.head
        while flow_id != NO_ROW:
            after_id = flow_at(tables, flow_id).next
            _clear_flow(tables, flow_id, node_id, now_ps)
            flow_id = after_id


def clear_untimed_flows(tables: ConntrackState, first: int, rows: int, node_id: int) -> None:
    """Remove a node's entries from the flows in a chunk that are in no timer list."""
    for i in range(rows):
        flow = flow_at(tables, first + i * FLOW_WIDTH)
        if flow.port:
            if flow.state == ESTABLISHED_UNTIMED:
                _remove_node_entries(tables, flow, node_id, 0)
            elif flow.state in (NEW, UNTRACKED) and _is_balanced_on(tables, flow, node_id):
                remove_ipvs_entry(tables, flow)


def is_established_through(tables: ConntrackState, flow_id: int, node_id: int) -> bool:
    """Return whether a connection is established through a node's IPVS."""
    flow = flow_at(tables, flow_id)
    return flow.state == ESTABLISHED and _is_balanced_on(tables, flow, node_id)


def _is_balanced_on(tables: ConntrackState, flow: TrackedFlow, node_id: int) -> bool:
    """Return whether a flow's IPVS entry is on a node."""
    return flow.dest_id != NO_ROW and balancer_at(tables, flow.balancer_id).node_id == node_id


def _remove_node_entries(
    tables: ConntrackState, flow: TrackedFlow, node_id: int, unassured: int
) -> int:
    """Remove a flow's conntrack entries on a node. Return whether there were any."""
    found = False
    for i in range(MAX_NAMESPACES):
        if flow.entry_mask >> i & 1 and get_flow_namespace(tables, flow, i).node_id == node_id:
            remove_entry(tables, flow, i, unassured)
            found = True
    return found


def _clear_flow(tables: ConntrackState, flow_id: int, node_id: int, now_ps: int) -> None:
    """Remove a node's state for one flow. An open connection gets an RST afterward."""
    flow = flow_at(tables, flow_id)
    state = flow.state
    found = _remove_node_entries(tables, flow, node_id, 1 if state in UNASSURED_STATES else 0)
    if state in (UDP_ACTIVE, UDP_IPVS_ONLY):
        if found or _is_balanced_on(
            tables, flow, node_id
        ):  # The next datagram recreates all entries.
            forget_flow(tables, flow_id)
    elif _is_balanced_on(tables, flow, node_id):
        remove_ipvs_entry(tables, flow)
        free_nat_tuple(tables, flow_id)
        if state == ESTABLISHED:
            stop_timer(tables, flow_id)
            flow.state = UNTRACKED
        elif flow.entry_mask == 0:
            forget_flow(tables, flow_id)
        elif state == SYN_RECV:
            stop_timer(tables, flow_id)
            start_timer(tables, flow_id, SYN_CONNTRACK_ONLY, now_ps)
    elif found and flow.entry_mask == 0 and flow.dest_id == NO_ROW:
        forget_flow(tables, flow_id)
