"""What a node that lost power has forgotten when it boots: its conntrack, IPVS's connections and templates."""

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
    """Entries of flows that time out. Lists are gone through in their order, so that it is the same on any machinery."""
    tables.now = now
    for state in range(STATES):
        flow_id = state_at(tables, state).flows.head
        while flow_id >= 0:
            after_id = flow_at(tables, flow_id).next
            _forget(tables, flow_id, node_id, now)
            flow_id = after_id


def forget_others(tables, first, rows, node_id):
    """Of a chunk of rows those that stand in no list: what conntrack alone knows, and SYNs that were balanced only."""
    for i in range(rows):
        flow = flow_at(tables, first + i * W_FLOW)
        if flow.port:
            if flow.state == UNTIMED:
                _leave_node(tables, flow, node_id, 0)
            elif flow.state in (NEW, LOST) and _balanced(tables, flow, node_id):
                no_destination(tables, flow)


def open_through(tables, flow_id, node_id):
    """Whether a node's IPVS carries an open connection, which it knows no more once it has booted."""
    flow = flow_at(tables, flow_id)
    return flow.state == OPEN and _balanced(tables, flow, node_id)


def _balanced(tables, flow, node_id):
    """Whether a flow's IPVS entry is in a node."""
    return flow.dest_id >= 0 and balancer_at(tables, flow.balancer_id).node_id == node_id


def _leave_node(tables, flow, node_id, fragile):
    """A flow's entries in a node's namespaces go. Whether there were any."""
    met = False
    for i in range(NAMESPACES):
        if flow.held >> i & 1 and namespace_of(tables, flow, i).node_id == node_id:
            leave_one(tables, flow, i, fragile)
            met = True
    return met


def _forget(tables, flow_id, node_id, now):
    """What is open there is answered with RST from now on; a SYN that comes again begins anew."""
    flow = flow_at(tables, flow_id)
    state = flow.state
    met = _leave_node(tables, flow, node_id, 1 if state in FRAGILE else 0)
    if state in (STREAM, PAUSED):
        if met or _balanced(tables, flow, node_id):  # the next datagram makes all entries anew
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
