"""What a datagram does to the tables on its way: a socket's flow keeps its destination for as long as it sends.

Source: ip_vs_in in net/netfilter/ipvs/ip_vs_core.c. A packet that is no SYN goes where its entry leads, whatever the weight of
that destination. Where the destination was removed it is dropped, and with expire_nodest_conn (which Docker sets) the entry goes,
so that the next one is balanced anew. Kernels since 5.9 do not wait for that packet: all such entries go a tick of their clock
after the destination.
"""

from __future__ import annotations

from netsim.network.linux.conntrack.layout import (
    FINE,
    GONE,
    NEW,
    PAUSED,
    STREAM,
    UNKNOWN,
    balancer_at,
    flow_at,
)
from netsim.network.linux.conntrack.steps import changes, expire, pass_tables
from netsim.network.linux.conntrack.timers import closes, forget, link, unlink
from netsim.network.linux.ipvs.layout import AVAILABLE, dest_at


def meet(tables, flow_id, now):
    """A datagram comes to its entries: FINE if it goes where they lead, GONE if it is dropped since that is gone, UNKNOWN if there
    are none: then it is to be balanced (`steps.choose`), and makes them (`pass_datagram`)."""
    expire(tables, now)
    flow = flow_at(tables, flow_id)
    if flow.state != STREAM and flow.state != PAUSED:
        return UNKNOWN
    if flow.dest_id >= 0:
        changes(tables, flow.balancer_id, now)
        if not dest_at(tables, flow.dest_id).flags & AVAILABLE:
            balancer = balancer_at(tables, flow.balancer_id)
            if not balancer.expire_nodest_conn:
                return GONE
            forget(tables, flow_id)
            return GONE if balancer.lingers else UNKNOWN
    unlink(tables, flow_id)
    if flow.state == PAUSED:  # IPVS knows it, conntrack does not
        flow.state = NEW
        flow.in_pkts = 0
        return UNKNOWN
    link(tables, flow_id, STREAM, now)
    flow.in_pkts += 1
    return FINE


def pass_datagram(tables, flow_id, namespaces, space, now):
    """A datagram without entries in conntrack makes them, as a SYN does (`steps.pass_tables`); for IPVS it is never an active
    connection."""
    met = pass_tables(tables, flow_id, namespaces, space, now)
    if met == FINE:
        closes(tables, flow_id, STREAM, now)
        flow_at(tables, flow_id).in_pkts = 1
    return met
