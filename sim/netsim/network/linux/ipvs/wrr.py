"""Weighted round robin (net/netfilter/ipvs/ip_vs_wrr.c).

Each pass through the list selects the destinations with at least the current weight, which then
decreases by one step.
"""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX, MemoryBlockReference, Row, make_row_accessor
from netsim.network.linux.ipvs.layout import (
    DEST_FLAG_OVERLOADED,
    FirstPacket,
    VirtualService,
    dest_at,
)
from netsim.network.linux.ipvs.lists import compute_weight_gcd_and_max, get_next_destination


class WrrCyclePosition(Row, line=False):
    """The position of the weighted round-robin scheduler in its cycle (struct ip_vs_wrr_mark)."""

    current_weight: int  # The weight that a destination needs in this pass.
    max_weight: int  # The highest weight, minus (weight_step - 1).
    weight_step: int  # The greatest common divisor of all weights.


CELLS = WrrCyclePosition.WIDTH
cycle_position_at = make_row_accessor(WrrCyclePosition)
#: Matches neither a destination nor the list head.
_NO_SEARCH_END_BACKEND = -2


def changed(
    tables: MemoryBlockReference, service: VirtualService, dest_id: int, event: int
) -> None:
    """Restart the weighted round-robin cycle at the first backend after the backends change."""
    mark = cycle_position_at(tables, service.sched_data)
    divisor, greatest = compute_weight_gcd_and_max(tables, service, use_last_weight=False)
    service.last_dest_id = NULL_ROW_INDEX
    mark.weight_step = max(1, divisor)
    mark.max_weight = greatest - (mark.weight_step - 1)
    if mark.current_weight > mark.max_weight or mark.current_weight == 0:
        mark.current_weight = mark.max_weight
    elif mark.weight_step > 1:
        mark.current_weight = mark.current_weight // mark.weight_step * mark.weight_step + 1


def schedule(tables: MemoryBlockReference, service: VirtualService, packet: FirstPacket) -> int:
    """Return the next backend in weighted round-robin order, or -1 if none is available.

    Each pass over the list skips the backends whose weight is below a threshold, which falls from
    pass to pass.
    """
    mark = cycle_position_at(tables, service.sched_data)
    last = service.last_dest_id
    if mark.max_weight == 0:
        return NULL_ROW_INDEX
    dest_id, stop, last_pass, has_wrapped = last, _NO_SEARCH_END_BACKEND, False, False
    while True:
        dest_id = get_next_destination(tables, service, dest_id)
        while dest_id != NULL_ROW_INDEX:
            dest = dest_at(tables, dest_id)
            if dest.weight >= mark.current_weight and not dest.flags & DEST_FLAG_OVERLOADED:
                service.last_dest_id = dest_id
                return dest_id
            if dest_id == stop:
                service.last_dest_id = dest_id
                return NULL_ROW_INDEX
            dest_id = dest.next
        mark.current_weight -= mark.weight_step
        if mark.current_weight <= 0:
            mark.current_weight = mark.max_weight
            if last_pass or last == NULL_ROW_INDEX:
                service.last_dest_id = NULL_ROW_INDEX
                return NULL_ROW_INDEX
            has_wrapped = True
        last_pass = mark.current_weight <= mark.weight_step
        if last_pass and has_wrapped and last != NULL_ROW_INDEX:
            stop = last
