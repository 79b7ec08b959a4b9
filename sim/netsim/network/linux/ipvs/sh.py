"""Source hashing (net/netfilter/ipvs/ip_vs_sh.c), with 256 buckets assigned by weight.

With the flag `BY_PORT`, the source port is hashed too. With `FALLBACK`, other buckets are tried if
a destination is unavailable.
"""

from __future__ import annotations

from netsim.core.jit.records import RowMemory
from netsim.network.linux.ipvs.buckets import BUCKET_COUNT, fill_buckets, schedule_by_source
from netsim.network.linux.ipvs.layout import FirstPacket, VirtualService

CELLS = BUCKET_COUNT


def changed(tables: RowMemory, service: VirtualService, dest_id: int, event: int) -> None:
    """Refill the buckets after the list of destinations has changed."""
    fill_buckets(tables, service, weighted=True)


def schedule(tables: RowMemory, service: VirtualService, packet: FirstPacket) -> int:
    """Return the destination in the source's bucket, trying others if fallback is on."""
    return schedule_by_source(tables, service, packet)
