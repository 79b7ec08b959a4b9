"""Destination hashing (net/netfilter/ipvs/ip_vs_dh.c), with 256 buckets."""

from __future__ import annotations

from netsim.network.linux.ipvs.buckets import BITS, BUCKETS, fill
from netsim.network.linux.ipvs.hashing import hash_32
from netsim.network.linux.ipvs.layout import AVAILABLE, dest_at, sched_data
from netsim.network.linux.ipvs.lists import eligible

CELLS = BUCKETS


def changed(tables, service, dest_id, what):
    """Refill the buckets after the list of destinations has changed."""
    fill(tables, service, weighted=False)


def schedule(tables, service, packet):
    """Return the destination in the target address's bucket, or `NO_ROW` if unavailable."""
    dest_id = sched_data(tables, service)[hash_32(packet.target, BITS)]
    if dest_id < 0:
        return -1
    dest = dest_at(tables, dest_id)
    return dest_id if eligible(dest) and dest.flags & AVAILABLE else -1
