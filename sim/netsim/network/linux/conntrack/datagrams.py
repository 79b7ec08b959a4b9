"""Conntrack and IPVS for UDP: a socket keeps its destination for as long as it sends.

Source: ip_vs_in in net/netfilter/ipvs/ip_vs_core.c. A packet with an entry goes to the entry's
destination, whatever its weight. If that destination was removed, the packet is dropped. With
expire_nodest_conn, which Docker sets, the entry then expires and the next packet is scheduled
again. Since Linux 5.9, such entries expire one jiffy after the destination is removed.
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
    """Look up the entries of a datagram and refresh their timeouts.

    Returns:
        `ACCEPTED` if the datagram follows its entries, `DESTINATION_REMOVED` if it is dropped, or
        `NO_ENTRY` if the caller must schedule it and call `track_datagram`.
    """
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
    if flow.state == PAUSED:  # IPVS still has an entry, but conntrack does not.
        flow.state = NEW
        flow.in_pkts = 0
        return UNKNOWN
    link(tables, flow_id, STREAM, now)
    flow.in_pkts += 1
    return FINE


def pass_datagram(tables, flow_id, namespaces, space, now):
    """Create the entries of a datagram as for a SYN. IPVS counts them as inactive."""
    met = pass_tables(tables, flow_id, namespaces, space, now)
    if met == FINE:
        closes(tables, flow_id, STREAM, now)
        flow_at(tables, flow_id).in_pkts = 1
    return met
