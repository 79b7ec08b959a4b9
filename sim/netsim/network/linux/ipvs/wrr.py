"""Weighted round robin (net/netfilter/ipvs/ip_vs_wrr.c).

The weight asked for falls by a step with every pass through the list, down to 1.
"""

from __future__ import annotations

from netsim.core.jit.records import Row, make_row_accessor
from netsim.network.linux.ipvs.layout import OVERLOADED, dest_at
from netsim.network.linux.ipvs.lists import following, measured


class Mark(Row, line=False):
    """Where the ladder of weights stands (struct ip_vs_wrr_mark)."""

    cw: int  # the weight that is asked for now
    mw: int  # the greatest one, less (di - 1)
    di: int  # the step: the greatest common divisor of all weights


CELLS = Mark.WIDTH
mark_at = make_row_accessor(Mark)


def changed(tables, service, dest_id, what):
    """Back to the head; the weight asked for stays on the ladder of the new weights."""
    mark = mark_at(tables, service.sched_data)
    divisor, greatest = measured(tables, service, False)
    service.last = -1
    mark.di = max(1, divisor)
    mark.mw = greatest - (mark.di - 1)
    if mark.cw > mark.mw or mark.cw == 0:
        mark.cw = mark.mw
    elif mark.di > 1:
        mark.cw = mark.cw // mark.di * mark.di + 1


def schedule(tables, service, packet):
    """The next destination that has at least the weight asked for."""
    mark, last = mark_at(tables, service.sched_data), service.last
    if mark.mw == 0:
        return -1
    dest_id, stop, last_pass, again = last, -2, False, False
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
