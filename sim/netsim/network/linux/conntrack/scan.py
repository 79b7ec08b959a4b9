"""What is taken out of tables before its time: by conntrack's garbage collector and by IPVS's drop_entry."""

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

#: Part of its buckets that IPVS looks into each second, drawn with repetition (ip_vs_random_dropentry): an entry is seen
#: with chance 1 - exp(-1/32).
SEEN = int(0.030766766 * (1 << 62))
#: An open connection that lasted for so long without a packet may go (todrop_entry), with at most so many packets.
RESTED_PS, MAX_PACKETS = 60 * PS_PER_S, 8


def scan(tables):
    """The scan that is due, of each node that waits for one; the next one is noted."""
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
    """Entries of one state in the node's tables that are almost full (gc_worker, gc_worker_can_early_drop)."""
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
    """One second's look of IPVS for entries that it drops at random, where drop_entry is 3
    (ip_vs_random_dropentry in net/netfilter/ipvs/ip_vs_conn.c)."""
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
    """Whether the look meets an entry."""
    balancer = balancer_at(tables, flow.balancer_id)
    return balancer.drop_entry and draw(tables, balancer.key) < SEEN


def _spared_enough(tables, packets):
    """One of n entries with n packets goes, n from 1 to 8 (todrop_entry)."""
    if packets < 1 or packets > MAX_PACKETS:
        return False
    rates = view_ints_at(tables, tables.rates)
    rates[packets] -= 1
    if rates[packets] > 0:
        return False
    rates[packets] = packets
    return True
