"""Flows in the order in which they fall due: each state has one time-out, so its list is in order by itself."""

from __future__ import annotations

from netsim.network.linux.conntrack.free_rows import give_back
from netsim.network.linux.conntrack.keys import port_key, remove, tuple_key
from netsim.network.linux.conntrack.layout import (
    CLOSED,
    FRAGILE,
    LOST,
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
    """A flow enters a state, or its time-out begins anew."""
    flow, its = flow_at(tables, flow_id), state_at(tables, state)
    flow.state = state
    flow.due = now + its.timeout
    if state == CLOSED:
        tables.freed += 1
    if its.flows.head < 0:
        tables.next = min(tables.next, flow.due)
    put_behind(tables, its.flows, its.flows.tail, flow_id)


def unlink(tables, flow_id):
    """Out of the list of its state."""
    state = flow_at(tables, flow_id).state
    if state < STATES:
        take_out(tables, state_at(tables, state).flows, flow_id)


def due_flows(tables, now):
    """What has timed out goes."""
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
    """Note when there is something to do again."""
    tables.next = min(tables.scan, tables.tick)
    for state in range(STATES):
        flow_id = state_at(tables, state).flows.head
        if flow_id >= 0:
            tables.next = min(tables.next, flow_at(tables, flow_id).due)


def no_destination(tables, flow):
    """Its IPVS entry goes."""
    if flow.dest_id >= 0:
        unbind(dest_at(tables, flow.dest_id), flow.active)
        flow.dest_id = -1
        if flow.control >= 0:
            template = template_at(tables, flow.control)
            template.n_control -= 1
            template.idle_since = tables.now
            flow.control = -1


def no_tuple(tables, flow_id):
    """Its translated source is free again."""
    flow = flow_at(tables, flow_id)
    if flow.nat_port:
        remove(tables, tuple_key(flow.space, flow.nat_port), flow_id)
        flow.nat_port = 0


def unanswered(tables, flow_id):
    """IPVS forgets a SYN (SYN_RECV), and takes the sandbox's entry with it; conntrack elsewhere keeps its own for
    longer (SYN_SENT)."""
    flow = flow_at(tables, flow_id)
    no_destination(tables, flow)
    no_tuple(tables, flow_id)
    leave(tables, flow, 1, True)
    _rest(tables, flow_id, REST, flow.held)


def pause(tables, flow_id):
    """Conntrack forgets a stream of datagrams that nobody answered; IPVS keeps its entry for longer (udp_timeouts in
    net/netfilter/ipvs/ip_vs_proto_udp.c)."""
    flow = flow_at(tables, flow_id)
    no_tuple(tables, flow_id)
    leave(tables, flow, 1, False)
    _rest(tables, flow_id, PAUSED, flow.dest_id >= 0)


def _rest(tables, flow_id, state, known):
    """A flow of which something is still known waits in another state; else it is forgotten."""
    unlink(tables, flow_id)
    if known:
        link(tables, flow_id, state, tables.now)
    else:
        flow_at(tables, flow_id).state = LOST
        forget(tables, flow_id)


def drop_early(tables, flow_id):
    """A full table drops what is not assured: IPVS's entry of a stream of datagrams stays."""
    if flow_at(tables, flow_id).state == STREAM:
        pause(tables, flow_id)
    else:
        forget(tables, flow_id)


def lose(tables, flow_id):
    """The IPVS entry of an open connection goes, and with it the sandbox's conntrack entry and tuple
    (ip_vs_conn_expire, ip_vs_conn_drop_conntrack); both ends do not know."""
    flow = flow_at(tables, flow_id)
    unlink(tables, flow_id)
    no_destination(tables, flow)
    no_tuple(tables, flow_id)
    leave(tables, flow, 0, True)
    flow.state = LOST


def forget(tables, flow_id):
    """All entries of a flow go; its row, too, when its connection is closed."""
    flow = flow_at(tables, flow_id)
    unlink(tables, flow_id)
    no_destination(tables, flow)
    no_tuple(tables, flow_id)
    leave(tables, flow, 1 if flow.state in FRAGILE else 0, False)
    flow.state = LOST
    flow.in_pkts = 0
    flow.replaced = 0
    if flow.owned != 1:
        tables.freed += 1
        if flow.port:
            remove(tables, port_key(flow.client, flow.towards, flow.port), flow_id)
            flow.port = 0
        give_back(tables, flow_id)


def answered(tables, flow_id, now):
    """A connection is open: its entries are assured, IPVS's lives as long as it is used."""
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
    """A SYN was answered with RST: conntrack forgets what never had another answer (nf_conntrack_tcp_packet), IPVS
    waits in CLOSE."""
    flow = flow_at(tables, flow_id)
    if flow.state != SYN and flow.state != SENT and flow.state != REST:
        return
    tables.now = now
    no_tuple(tables, flow_id)
    leave(tables, flow, 1, False)
    if flow.dest_id >= 0:
        closes(tables, flow_id, RESET, now)
    else:
        unlink(tables, flow_id)
        flow.state = LOST


def reset(tables, flow_id, now):
    """An open connection was answered with RST: all entries wait in CLOSE."""
    state = flow_at(tables, flow_id).state
    if state in (OPEN, UNTIMED):
        tables.now = now
        closes(tables, flow_id, RESET, now)


def closes(tables, flow_id, state, now):
    """What is known waits in another state, in which IPVS does not count a connection as active: RESET, CLOSED, or STREAM."""
    flow = flow_at(tables, flow_id)
    unlink(tables, flow_id)
    if flow.dest_id >= 0 and flow.active == 1:
        flow.active = 0
        turn(dest_at(tables, flow.dest_id), 0)
    link(tables, flow_id, state, now)
