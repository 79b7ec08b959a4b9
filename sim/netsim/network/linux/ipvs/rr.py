"""Round robin, the only scheduler that Docker configures (net/netfilter/ipvs/ip_vs_rr.c)."""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX, MemoryBlockReference
from netsim.network.linux.ipvs.layout import (
    EVENT_DESTINATION_REMOVED,
    FirstPacket,
    VirtualService,
    dest_at,
)
from netsim.network.linux.ipvs.lists import accepts_new_connections, get_next_destination


def changed(
    tables: MemoryBlockReference, service: VirtualService, dest_id: int, event: int
) -> None:
    """Keep the round-robin position valid when a backend is removed.

    If the removed backend was the most recently chosen one, the position moves to its predecessor.
    """
    if event == EVENT_DESTINATION_REMOVED and service.last_dest_id == dest_id:
        service.last_dest_id = dest_at(tables, dest_id).prev


def schedule(tables: MemoryBlockReference, service: VirtualService, packet: FirstPacket) -> int:
    """Return the ID of the next available backend in round-robin order, or -1 if none."""
    last = service.last_dest_id
    dest_id = last
    for _ in range(2):
        dest_id = get_next_destination(tables, service, dest_id)
        while dest_id != NULL_ROW_INDEX:
            dest = dest_at(tables, dest_id)
            if accepts_new_connections(dest):
                service.last_dest_id = dest_id
                return dest_id
            if dest_id == last:
                return NULL_ROW_INDEX
            dest_id = get_next_destination(tables, service, dest_id)
        if last == NULL_ROW_INDEX:  # The whole list has been searched.
            return NULL_ROW_INDEX
    return NULL_ROW_INDEX
