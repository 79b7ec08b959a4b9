"""State transitions and timeouts of flows.

Each state has one timeout, so appending to its list keeps the list sorted by expiry.
"""

from __future__ import annotations

from netsim.network.linux.conntrack.free_rows import give_back
from netsim.network.linux.conntrack.keys import port_key, remove, tuple_key
from netsim.network.linux.conntrack.layout import (
    CLOSED,
    FRAGILE,
    LOST,
    NOT_CLOSED,
    OPEN,
    PAUSED,
    RESET,
    REST,
    SENT,
    STATES,
    STREAM,
    SYN,
    UNTIMED,
    flow_at,
    state_at,
    template_at,
)
from netsim.network.linux.conntrack.namespaces import assure, leave
from netsim.network.linux.ipvs.layout import dest_at
from netsim.network.linux.ipvs.service import turn, unbind
from netsim.network.linux.linked_list import put_behind, take_out


def link(tables, flow_id, state, now):
    """Put a flow in a state and start that state's timeout."""
    flow, its = flow_at(tables, flow_id), state_at(tables, state)
    flow.state = state
    flow.due = now + its.timeout
    if state == CLOSED:
        tables.freed += 1
    if its.flows.head < 0:
        tables.next = min(tables.next, flow.due)
    put_behind(tables, its.flows, its.flows.tail, flow_id)


def unlink(tables, flow_id):
    """Remove a flow from the timer list of its state."""
    state = flow_at(tables, flow_id).state
    if state < STATES:
        take_out(tables, state_at(tables, state).flows, flow_id)


def due_flows(tables, now):
    """Handle all flows whose timeout has passed."""
    for state in range(STATES):
        flows = state_at(tables, state).flows
        while flows.head >= 0 and flow_at(tables, flows.head).due <= now:
            flow_id = flows.head
            tables.now = flow_at(tables, flow_id).due
            if state == OPEN:
                tables.idled += 1
                lose(tables, flow_id)
            elif state == SYN:
                unanswered(tables, flow_id)
            elif state == STREAM:
                pause(tables, flow_id)
            else:
                forget(tables, flow_id)
    tables.now = now


def when_next(tables):
    """Recompute the time of the next timeout or scan."""
    tables.next = min(tables.scan, tables.tick)
    for state in range(STATES):
        flow_id = state_at(tables, state).flows.head
        if flow_id >= 0:
            tables.next = min(tables.next, flow_at(tables, flow_id).due)


def no_destination(tables, flow):
    """Remove a flow's IPVS entry."""
    if flow.dest_id >= 0:
        unbind(dest_at(tables, flow.dest_id), flow.active)
        flow.dest_id = -1
        if flow.control >= 0:
            template = template_at(tables, flow.control)
            template.n_control -= 1
            template.idle_since = tables.now
            flow.control = -1


def no_tuple(tables, flow_id):
    """Free a flow's translated source port."""
    flow = flow_at(tables, flow_id)
    if flow.nat_port:
        remove(tables, tuple_key(flow.space, flow.nat_port), flow_id)
        flow.nat_port = 0


def unanswered(tables, flow_id):
    """Expire the IPVS entry of an unanswered SYN. Other namespaces keep theirs longer."""
    flow = flow_at(tables, flow_id)
    no_destination(tables, flow)
    no_tuple(tables, flow_id)
    leave(tables, flow, fragile=1, sandboxes=True)
    _rest(tables, flow_id, REST, known=flow.held != 0)


def pause(tables, flow_id):
    """Expire the conntrack entries of a UDP flow. IPVS keeps its entry longer."""
    flow = flow_at(tables, flow_id)
    no_tuple(tables, flow_id)
    leave(tables, flow, fragile=1)
    _rest(tables, flow_id, PAUSED, known=flow.dest_id >= 0)


def _rest(tables, flow_id, state, *, known: bool):
    """Move a flow to another state if it still has entries, and otherwise forget it."""
    unlink(tables, flow_id)
    if known:
        link(tables, flow_id, state, tables.now)
    else:
        flow_at(tables, flow_id).state = LOST
        forget(tables, flow_id)


def drop_early(tables, flow_id):
    """Evict a flow's unassured entries. A UDP flow keeps its IPVS entry."""
    if flow_at(tables, flow_id).state == STREAM:
        pause(tables, flow_id)
    else:
        forget(tables, flow_id)


def lose(tables, flow_id):
    """Remove the IPVS entry of an open connection without notifying either end.

    The conntrack entry and NAT tuple in the IPVS namespace go with it (ip_vs_conn_drop_conntrack).
    """
    flow = flow_at(tables, flow_id)
    unlink(tables, flow_id)
    no_destination(tables, flow)
    no_tuple(tables, flow_id)
    leave(tables, flow, fragile=0, sandboxes=True)
    flow.state = LOST


def forget(tables, flow_id):
    """Remove all entries of a flow, and free its record if the connection is closed."""
    flow = flow_at(tables, flow_id)
    unlink(tables, flow_id)
    no_destination(tables, flow)
    no_tuple(tables, flow_id)
    leave(tables, flow, fragile=1 if flow.state in FRAGILE else 0)
    flow.state = LOST
    flow.in_pkts = 0
    flow.replaced = 0
    if flow.owned != NOT_CLOSED:
        tables.freed += 1
        if flow.port:
            remove(tables, port_key(flow.client, flow.towards, flow.port), flow_id)
            flow.port = 0
        give_back(tables, flow_id)


def answered(tables, flow_id, now):
    """Mark a connection as established. Its entries become assured."""
    flow = flow_at(tables, flow_id)
    if flow.state != SYN and flow.state != SENT and flow.state != REST:
        return
    tables.now = now
    unlink(tables, flow_id)
    assure(tables, flow)
    if flow.dest_id >= 0:
        link(tables, flow_id, OPEN, now)
    else:
        flow.state = UNTIMED


def refused(tables, flow_id, now):
    """Handle an RST in reply to a SYN. Conntrack drops its entries, and IPVS enters CLOSE."""
    flow = flow_at(tables, flow_id)
    if flow.state != SYN and flow.state != SENT and flow.state != REST:
        return
    tables.now = now
    no_tuple(tables, flow_id)
    leave(tables, flow, fragile=1)
    if flow.dest_id >= 0:
        closes(tables, flow_id, RESET, now)
    else:
        unlink(tables, flow_id)
        flow.state = LOST


def reset(tables, flow_id, now):
    """Handle an RST on an open connection. All entries enter CLOSE."""
    state = flow_at(tables, flow_id).state
    if state in (OPEN, UNTIMED):
        tables.now = now
        closes(tables, flow_id, RESET, now)


def closes(tables, flow_id, state, now):
    """Move a flow to a state in which IPVS counts it as inactive."""
    flow = flow_at(tables, flow_id)
    unlink(tables, flow_id)
    if flow.dest_id >= 0 and flow.active == 1:
        flow.active = 0
        turn(dest_at(tables, flow.dest_id), 0)
    link(tables, flow_id, state, now)
