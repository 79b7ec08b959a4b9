"""Maglev hashing (net/netfilter/ipvs/ip_vs_mh.c; Eisenbud et al., Maglev, NSDI 2016).

The destinations take turns claiming their next preferred free cell in a table of prime size, with
as many turns as their weight. The last positive weight is used, so a drained destination keeps its
cells.
"""

from __future__ import annotations

from netsim.network.linux.ipvs.buckets import bucket_of, by_source
from netsim.network.linux.ipvs.hashing import KEY_2, MASK_32, hsiphash
from netsim.network.linux.ipvs.layout import dest_at, sched_data
from netsim.network.linux.ipvs.lists import measured

CELLS = 4093  # CONFIG_IP_VS_MH_TAB_INDEX=12, the default
BITS = 6  # Half of that index. Weights are scaled down to this many bits.


def changed(tables, service, dest_id, what):
    """Refill the lookup table after the list of destinations has changed."""
    cells = sched_data(tables, service)
    for cell in range(CELLS):
        cells[cell] = -1
    divisor, greatest = measured(tables, service, use_last_weight=True)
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
    """Compute each destination's first cell, step and number of turns per round."""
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
    """Return the destination in the source's cell, trying other cells if fallback is on."""
    return by_source(tables, service, packet)
