"""Early removal of entries by conntrack's garbage collector and by IPVS's drop_entry."""

from __future__ import annotations

from netsim.core.jit.records import view_ints_at
from netsim.core.time_units import PS_PER_S
from netsim.network.linux.conntrack.keys import draw
from netsim.network.linux.conntrack.layout import (
    CLOSED,
    FRAGILE,
    NAMESPACES,
    NEVER,
    OPEN,
    PAUSED,
    RESET,
    STREAM,
    SYN,
    balancer_at,
    flow_at,
    node_at,
    state_at,
)
from netsim.network.linux.conntrack.namespaces import almost_full, leave_one, namespace_of
from netsim.network.linux.conntrack.timers import drop_early, forget, lose, no_tuple

#: IPVS scans 1/32 of its buckets each second, drawn with replacement (ip_vs_random_dropentry), so
#: it sees an entry with probability 1 - exp(-1/32). Scaled to 62 bits.
SEEN = int(0.030766766 * (1 << 62))
#: An open connection can be dropped after this idle time, if it has few packets (todrop_entry).
RESTED_PS, MAX_PACKETS = 60 * PS_PER_S, 8


def scan(tables):
    """Run the garbage collector on each node on which it is due."""
    due, tables.scan = tables.scan, NEVER
    node_id = tables.nodes
    while node_id:
        node = node_at(tables, node_id)
        if node.scan <= due:
            for state in (*FRAGILE, CLOSED, RESET):
                _drop_early(tables, node_id, state)
            node.scan = NEVER
        tables.scan = min(tables.scan, node.scan)
        node_id = node.before


def _drop_early(tables, node_id, state):
    """Evict the entries in one state from a node's nearly full tables (gc_worker)."""
    flow_id = state_at(tables, state).flows.head
    while flow_id >= 0:
        flow = flow_at(tables, flow_id)
        after_id = flow.next
        for i in range(NAMESPACES):
            if flow.held >> i & 1:
                namespace = namespace_of(tables, flow, i)
                if namespace.node_id == node_id and almost_full(namespace):
                    tables.early_drop += 1
                    if state != CLOSED and state != RESET:
                        drop_early(tables, flow_id)
                        break
                    leave_one(tables, flow, i, 0)
                    if namespace.sandbox or flow.dest_id < 0:
                        no_tuple(tables, flow_id)
        if state in (CLOSED, RESET) and flow.held == 0 and flow.dest_id < 0:
            forget(tables, flow_id)
        flow_id = after_id


def tick(tables):
    """Run one second's pass of drop_entry (ip_vs_random_dropentry in ip_vs_conn.c)."""
    now = tables.tick
    tables.tick += PS_PER_S
    for state in (SYN, OPEN, PAUSED):
        life = state_at(tables, state).timeout + (
            state_at(tables, STREAM).timeout if state == PAUSED else 0
        )
        flow_id = state_at(tables, state).flows.head
        while flow_id >= 0 and (
            state == SYN or flow_at(tables, flow_id).due - life + RESTED_PS <= now
        ):
            flow = flow_at(tables, flow_id)
            after_id = flow.next
            if _seen(tables, flow) and (state == SYN or _spared_enough(tables, flow.in_pkts)):
                tables.random_drop += 1
                if state == OPEN:
                    lose(tables, flow_id)
                else:
                    forget(tables, flow_id)
            flow_id = after_id


def _seen(tables, flow):
    """Return whether the random scan visits a flow's entry."""
    balancer = balancer_at(tables, flow.balancer_id)
    return balancer.drop_entry and draw(tables, balancer.key) < SEEN


def _spared_enough(tables, packets):
    """Select one of every n entries that have n packets, for n up to 8 (todrop_entry)."""
    if packets < 1 or packets > MAX_PACKETS:
        return False
    rates = view_ints_at(tables, tables.rates)
    rates[packets] -= 1
    if rates[packets] > 0:
        return False
    rates[packets] = packets
    return True
