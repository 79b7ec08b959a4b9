"""Never queue (net/netfilter/ipvs/ip_vs_nq.c)."""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX, MemoryBlockReference
from netsim.network.linux.ipvs import sed
from netsim.network.linux.ipvs.layout import FirstPacket, VirtualService, dest_at
from netsim.network.linux.ipvs.lists import accepts_new_connections


def schedule(tables: MemoryBlockReference, service: VirtualService, packet: FirstPacket) -> int:
    """Return the ID of the first available backend that has no active connections.

    If every backend is busy, the shortest expected delay scheduler (sed) chooses instead.
    """
    dest_id = service.destinations.head
    while dest_id != NULL_ROW_INDEX:
        dest = dest_at(tables, dest_id)
        if accepts_new_connections(dest) and dest.activeconns == 0:
            return dest_id
        dest_id = dest.next
    return sed.schedule(tables, service, packet)
