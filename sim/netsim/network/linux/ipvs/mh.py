"""Maglev hashing (net/netfilter/ipvs/ip_vs_mh.c; Eisenbud et al., Maglev, NSDI 2016).

A table of a prime size; in turns, as many as its weight, each destination takes its next preferred free cell.
Weights are the last ones above 0, so that a drained destination keeps its cells.
"""

from __future__ import annotations

from netsim.network.linux.ipvs.buckets import bucket_of, by_source
from netsim.network.linux.ipvs.hashing import KEY_2, MASK_32, hsiphash
from netsim.network.linux.ipvs.layout import dest_at, sched_data
from netsim.network.linux.ipvs.lists import measured

CELLS = 4093  # CONFIG_IP_VS_MH_TAB_INDEX=12, the default
BITS = 6  # half of that index: weights are shifted to this many bits


def changed(tables, service, dest_id, what):
    """Fill the table anew."""
    cells = sched_data(tables, service)
    for cell in range(CELLS):
        cells[cell] = -1
    divisor, greatest = measured(tables, service, True)
    if divisor < 1:
        return
    _prepare(tables, service, divisor, greatest)
    filled = 0
    while True:
        dest_id = service.destinations.head
        while dest_id >= 0:
            dest = dest_at(tables, dest_id)
            for _ in range(dest.turns):
                while cells[dest.offset] >= 0:
                    dest.offset = (dest.offset + dest.skip) % CELLS
                cells[dest.offset] = dest_id
                filled += 1
                if filled == CELLS:
                    return
            dest_id = dest.next


def _prepare(tables, service, divisor, greatest):
    """Where each destination begins, how far it steps, and how often it takes a cell in a round."""
    bits = 0
    while greatest // divisor >> bits:
        bits += 1
    shift = max(0, bits - BITS)
    dest_id = service.destinations.head
    while dest_id >= 0:
        dest = dest_at(tables, dest_id)
        dest.offset = bucket_of(dest.addr, dest.port, 0, CELLS)
        dest.skip = hsiphash((dest.port + dest.addr) & MASK_32, KEY_2) % (CELLS - 1) + 1
        dest.turns = max((dest.last_weight // divisor) >> shift, min(1, dest.last_weight))
        dest_id = dest.next


def schedule(tables, service, packet):
    """The cell of the source; with fallback other cells until somebody is available, else nobody."""
    return by_source(tables, service, packet)
