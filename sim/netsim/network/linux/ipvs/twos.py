"""Power of two random choices (ip_vs_twos.c; Mitzenmacher, IEEE TPDS 12(10), 2001).

The kernel draws from 0 to the sum of the weights inclusive, which slightly favors the first
destination.
"""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX, MemoryBlockReference
from netsim.network.linux.ipvs.layout import FirstPacket, VirtualService, dest_at
from netsim.network.linux.ipvs.lists import accepts_new_connections, compute_connection_overhead


def pick_by_weight(tables: MemoryBlockReference, service: VirtualService, weight: int) -> int:
    """Return the ID of the backend that the random number `weight` selects in a weighted draw.

    This is the first available backend at which the running sum of weights reaches that number.
    """
    dest_id = service.destinations.head
    while dest_id != NULL_ROW_INDEX:
        dest = dest_at(tables, dest_id)
        if accepts_new_connections(dest):
            weight -= dest.weight
            if weight <= 0:
                return dest_id
        dest_id = dest.next
    return NULL_ROW_INDEX


def sum_weights(tables: MemoryBlockReference, service: VirtualService) -> int:
    """Return the total weight of the backends that accept new connections."""
    total = 0
    dest_id = service.destinations.head
    while dest_id != NULL_ROW_INDEX:
        dest = dest_at(tables, dest_id)
        if accepts_new_connections(dest):
            total += dest.weight
        dest_id = dest.next
    return total


def schedule(tables: MemoryBlockReference, service: VirtualService, packet: FirstPacket) -> int:
    """Pick two backends at random, in proportion to weight, and return the less loaded one."""
    total = sum_weights(tables, service)
    if total == 0:
        return NULL_ROW_INDEX
    first_id = pick_by_weight(tables, service, packet.random % (total + 1))
    second_id = pick_by_weight(tables, service, packet.random_2 % (total + 1))
    first = dest_at(tables, first_id)
    second = dest_at(tables, second_id)
    return (
        second_id
        if second.weight * compute_connection_overhead(first)
        > first.weight * compute_connection_overhead(second)
        else first_id
    )
