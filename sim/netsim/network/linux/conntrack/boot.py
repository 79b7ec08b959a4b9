"""Clears a node's conntrack entries, IPVS connections and templates when it reboots."""

from __future__ import annotations

from netsim.network.linux.conntrack.layout import (
    FRAGILE,
    LOST,
    NAMESPACES,
    NEW,
    OPEN,
    PAUSED,
    REST,
    STATES,
    STREAM,
    SYN,
    UNTIMED,
    Flow,
    balancer_at,
    flow_at,
    state_at,
)
from netsim.network.linux.conntrack.namespaces import leave_one, namespace_of
from netsim.network.linux.conntrack.timers import forget, link, no_destination, no_tuple, unlink

W_FLOW = Flow.WIDTH


def forget_flows(tables, node_id, now):
    """Remove a node's entries from the flows that have a timer, in list order."""
    tables.now = now
    for state in range(STATES):
        flow_id = state_at(tables, state).flows.head
        while flow_id >= 0:
            after_id = flow_at(tables, flow_id).next
            _forget(tables, flow_id, node_id, now)
            flow_id = after_id


def forget_others(tables, first, rows, node_id):
    """Remove a node's entries from the flows in a chunk that are in no timer list."""
    for i in range(rows):
        flow = flow_at(tables, first + i * W_FLOW)
        if flow.port:
            if flow.state == UNTIMED:
                _leave_node(tables, flow, node_id, 0)
            elif flow.state in (NEW, LOST) and _balanced(tables, flow, node_id):
                no_destination(tables, flow)


def open_through(tables, flow_id, node_id):
    """Return whether a connection is established through a node's IPVS."""
    flow = flow_at(tables, flow_id)
    return flow.state == OPEN and _balanced(tables, flow, node_id)


def _balanced(tables, flow, node_id):
    """Return whether a flow's IPVS entry is on a node."""
    return flow.dest_id >= 0 and balancer_at(tables, flow.balancer_id).node_id == node_id


def _leave_node(tables, flow, node_id, fragile):
    """Remove a flow's conntrack entries on a node. Return whether there were any."""
    met = False
    for i in range(NAMESPACES):
        if flow.held >> i & 1 and namespace_of(tables, flow, i).node_id == node_id:
            leave_one(tables, flow, i, fragile)
            met = True
    return met


def _forget(tables, flow_id, node_id, now):
    """Remove a node's state for one flow. An open connection gets an RST afterward."""
    flow = flow_at(tables, flow_id)
    state = flow.state
    met = _leave_node(tables, flow, node_id, 1 if state in FRAGILE else 0)
    if state in (STREAM, PAUSED):
        if met or _balanced(tables, flow, node_id):  # The next datagram recreates all entries.
            forget(tables, flow_id)
    elif _balanced(tables, flow, node_id):
        no_destination(tables, flow)
        no_tuple(tables, flow_id)
        if state == OPEN:
            unlink(tables, flow_id)
            flow.state = LOST
        elif flow.held == 0:
            forget(tables, flow_id)
        elif state == SYN:
            unlink(tables, flow_id)
            link(tables, flow_id, REST, now)
    elif met and flow.held == 0 and flow.dest_id < 0:
        forget(tables, flow_id)
