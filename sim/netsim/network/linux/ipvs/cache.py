"""What schedulers by locality remember: the servers of each target address (ip_vs_lblc.c and ip_vs_lblcr.c in net/netfilter/ipvs).

What was not used for a day counts as collected, as by the kernel's timer (which looks every half hour). When rows are short, the one
that was not used for the longest time is given to another address: targets are virtual addresses, which are few.
"""

from __future__ import annotations

from netsim.core.jit.records import Row, make_row_accessor
from netsim.network.linux.ipvs.hashing import hash_32
from netsim.network.linux.ipvs.layout import sched_data

BITS = 10
BUCKETS = 1 << BITS
EXPIRATION_PS = 86_400 * 10**12  # net.ipv4.vs.lblc_expiration and lblcr_expiration


class Entry(Row, line=False):
    """A target address (struct ip_vs_lblcr_entry). Its servers stand behind it, the newest last."""

    next: int  # of the same bucket; -1: none
    addr: int  # 32 bits in host order
    lastuse: int  # ps
    lastmod: int  # when its servers changed, ps
    size: int  # how many they are


entry_at = make_row_accessor(Entry)


def cells(rows: int, servers: int) -> int:
    """Numbers for so many addresses with at most so many servers each: buckets, then rows."""
    return BUCKETS + rows * (Entry.WIDTH + servers)


def start(tables, service, rows):
    """Nothing is known. Rows that nobody uses yet stand in buckets, too."""
    buckets = sched_data(tables, service)
    for bucket in range(BUCKETS):
        buckets[bucket] = -1
    for row in range(rows):
        entry_id = service.sched_data + BUCKETS + row * ((service.cells - BUCKETS) // rows)
        entry = entry_at(tables, entry_id)
        entry.lastuse = -EXPIRATION_PS
        entry.next = buckets[0]
        buckets[0] = entry_id


def entry_of(tables, service, packet):
    """What is known of a packet's target; used now."""
    buckets = sched_data(tables, service)
    bucket = hash_32(packet.target, BITS)
    entry_id = buckets[bucket]
    while entry_id >= 0 and entry_at(tables, entry_id).addr != packet.target:
        entry_id = entry_at(tables, entry_id).next
    if entry_id < 0:
        entry_id = _oldest(tables, buckets)
        entry = entry_at(tables, entry_id)
        entry.addr, entry.size = packet.target, 0
        entry.next = buckets[bucket]
        buckets[bucket] = entry_id
    entry = entry_at(tables, entry_id)
    if packet.now - entry.lastuse >= EXPIRATION_PS:
        entry.size = 0
    entry.lastuse = packet.now
    return entry


def _oldest(tables, buckets):
    """The row that was not used for the longest time, taken out of its bucket."""
    oldest_id, before_id, where = -1, -1, 0
    for bucket in range(BUCKETS):
        last_id, entry_id = -1, buckets[bucket]
        while entry_id >= 0:
            entry = entry_at(tables, entry_id)
            if oldest_id < 0 or entry.lastuse < entry_at(tables, oldest_id).lastuse:
                oldest_id, before_id, where = entry_id, last_id, bucket
            last_id, entry_id = entry_id, entry.next
    after_id = entry_at(tables, oldest_id).next
    if before_id < 0:
        buckets[where] = after_id
    else:
        entry_at(tables, before_id).next = after_id
    return oldest_id
