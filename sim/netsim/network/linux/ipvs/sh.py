"""Source hashing (net/netfilter/ipvs/ip_vs_sh.c): 256 buckets, as many in a row as a destination has weight.

Flags: by port, hash the source port too; fallback, go on with the next bucket when a destination is unavailable.
"""

from __future__ import annotations

from netsim.network.linux.ipvs.buckets import BUCKETS, by_source, fill

CELLS = BUCKETS


def changed(tables, service, dest_id, what):
    """Fill the buckets anew."""
    fill(tables, service, True)


def schedule(tables, service, packet):
    """The bucket of the source; with fallback the next one with somebody available, else nobody."""
    return by_source(tables, service, packet)
