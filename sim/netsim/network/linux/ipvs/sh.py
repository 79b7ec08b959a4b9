"""Source hashing (net/netfilter/ipvs/ip_vs_sh.c), with 256 buckets assigned by weight.

With the flag `BY_PORT`, the source port is hashed too. With `FALLBACK`, other buckets are tried if
a destination is unavailable.
"""

from __future__ import annotations

from netsim.network.linux.ipvs.buckets import BUCKETS, by_source, fill

CELLS = BUCKETS


def changed(tables, service, dest_id, what):
    """Refill the buckets after the list of destinations has changed."""
    fill(tables, service, weighted=True)


def schedule(tables, service, packet):
    """Return the destination in the source's bucket, trying others if fallback is on."""
    return by_source(tables, service, packet)
