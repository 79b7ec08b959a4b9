"""Weighted round robin (net/netfilter/ipvs/ip_vs_wrr.c).

Each pass through the list selects the destinations with at least the current weight, which then
decreases by one step.
"""

from __future__ import annotations

from netsim.core.jit.records import Row, make_row_accessor
from netsim.network.linux.ipvs.layout import OVERLOADED, dest_at
from netsim.network.linux.ipvs.lists import following, measured


class Mark(Row, line=False):
    """The position of weighted round robin in its cycle (struct ip_vs_wrr_mark)."""

    cw: int  # The weight that a destination needs in this pass.
    mw: int  # The highest weight, minus (weight_step - 1).
    di: int  # The greatest common divisor of all weights.


CELLS = Mark.WIDTH
mark_at = make_row_accessor(Mark)
#: Matches neither a destination nor the list head.
_NO_STOP = -2


def changed(tables, service, dest_id, what):
    """Restart at the head of the list and align the current weight with the new weights."""
    mark = mark_at(tables, service.sched_data)
    divisor, greatest = measured(tables, service, use_last_weight=False)
    service.last = -1
    mark.di = max(1, divisor)
    mark.mw = greatest - (mark.di - 1)
    if mark.cw > mark.mw or mark.cw == 0:
        mark.cw = mark.mw
    elif mark.di > 1:
        mark.cw = mark.cw // mark.di * mark.di + 1


def schedule(tables, service, packet):
    """Return the next destination that has at least the current weight."""
    mark, last = mark_at(tables, service.sched_data), service.last
    if mark.mw == 0:
        return -1
    dest_id, stop, last_pass, again = last, _NO_STOP, False, False
    while True:
        dest_id = following(tables, service, dest_id)
        while dest_id >= 0:
            dest = dest_at(tables, dest_id)
            if dest.weight >= mark.cw and not dest.flags & OVERLOADED:
                service.last = dest_id
                return dest_id
            if dest_id == stop:
                service.last = dest_id
                return -1
            dest_id = dest.next
        mark.cw -= mark.di
        if mark.cw <= 0:
            mark.cw = mark.mw
            if last_pass or last < 0:
                service.last = -1
                return -1
            again = True
        last_pass = mark.cw <= mark.di
        if last_pass and again and last >= 0:
            stop = last
