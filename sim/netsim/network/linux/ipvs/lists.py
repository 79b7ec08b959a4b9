"""Helpers that schedulers share for walking and comparing the destinations of a service.

Source: net/netfilter/ipvs/ip_vs_ctl.c, include/net/ip_vs.h.
"""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX, MemoryBlockReference
from netsim.network.linux.ipvs.layout import (
    DEST_FLAG_OVERLOADED,
    Destination,
    VirtualService,
    dest_at,
)
from netsim.network.linux.ipvs.lazy_destinations import allocate_next_backend_record


def accepts_new_connections(dest: Destination) -> bool:
    """Return whether an IPVS backend has a positive weight and is not overloaded."""
    return dest.weight > 0 and not dest.flags & DEST_FLAG_OVERLOADED


def compute_connection_overhead(dest: Destination) -> int:
    """Return a backend's load as 256 times its active connections plus its inactive connections.

    The kernel's function is ip_vs_dest_conn_overhead.
    """
    return (dest.activeconns << 8) + dest.inactconns


def get_next_destination(
    tables: MemoryBlockReference, service: VirtualService, dest_id: int
) -> int:
    """Return the ID of the backend after `dest_id` in a service's list, or -1 at the end.

    Passing -1 as `dest_id` returns the first backend.
    """
    next_id = (
        service.destinations.head if dest_id == NULL_ROW_INDEX else dest_at(tables, dest_id).next
    )
    return allocate_next_backend_record(tables, service) if next_id == NULL_ROW_INDEX else next_id


def compute_weight_gcd_and_max(
    tables: MemoryBlockReference, service: VirtualService, *, use_last_weight: bool
) -> tuple[int, int]:
    """Return the greatest common divisor and the maximum of a service's backend weights.

    Both are 0 if no weight is positive. With `use_last_weight`, each backend's most recent positive
    weight is used instead of its current weight.
    """
    divisor, greatest = 0, 0
    dest_id = service.destinations.head
    while dest_id != NULL_ROW_INDEX:
        dest = dest_at(tables, dest_id)
        weight = dest.last_weight if use_last_weight else dest.weight
        greatest = max(greatest, weight)
        if weight > 0:
            while divisor:
                weight, divisor = divisor, weight % divisor
            divisor = weight
        dest_id = dest.next
    return divisor, greatest


def is_less_loaded(
    tables: MemoryBlockReference, dest: Destination, load: int, best_id: int, lowest_load: int
) -> bool:
    """Return whether backend `dest` has less load per unit of weight than backend `best_id`.

    `load` and `lowest_load` are their respective loads. Returns True if `best_id` is -1.
    """
    return (
        best_id == NULL_ROW_INDEX
        or lowest_load * dest.weight > load * dest_at(tables, best_id).weight
    )


def find_least_loaded_destination(tables: MemoryBlockReference, service: VirtualService) -> int:
    """Return the ID of the available backend with the fewest connections per unit of weight.

    An active connection counts as much as 256 inactive ones. Returns -1 if no backend is
    available.
    """
    best_id, lowest_load = NULL_ROW_INDEX, 0
    dest_id = service.destinations.head
    while dest_id != NULL_ROW_INDEX:
        dest = dest_at(tables, dest_id)
        if accepts_new_connections(dest) and is_less_loaded(
            tables, dest, compute_connection_overhead(dest), best_id, lowest_load
        ):
            best_id = dest_id
            lowest_load = compute_connection_overhead(dest)
        dest_id = dest.next
    return best_id


def should_rebalance_from_destination(
    tables: MemoryBlockReference, service: VirtualService, dest: Destination
) -> bool:
    """Return whether a backend is overloaded while another backend is lightly loaded.

    Overloaded means more active connections than its weight. Lightly loaded means fewer than half
    its weight.
    """
    if dest.activeconns <= dest.weight:
        return False
    other_id = service.destinations.head
    while other_id != NULL_ROW_INDEX:
        other = dest_at(tables, other_id)
        if 2 * other.activeconns < other.weight:
            return True
        other_id = other.next
    return False
