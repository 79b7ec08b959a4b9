"""The queue of events by (time, phase, key): a wheel of sorted buckets for what is near, a heap for the rest.

A bucket of the wheel is some power of two of picosecond wide, about the mean time between two events, so that it holds one
event or two; bits say which buckets hold any. The wheel spans `NEAR` buckets from the present one. Events beyond it,
and those that find a long row in their bucket, wait in a heap with four children a node; the first of both is next, so the
order is exact whatever the width. (Calendar queue: Brown, CACM 31 (10), 1988; here without overflow years.)
A bucket's row is sorted by time alone: who of one picosecond is first is found when it comes (netsim.simulation.dataplane.events.ties).
"""

import numpy as np

from netsim.core.jit.compiled import always_inline, find_lowest_set_bit
from netsim.core.jit.records import view_ints
from netsim.simulation.dataplane.events.heap import rise, sink
from netsim.simulation.dataplane.events.ties import gather, join, take_tied, tied, untie
from netsim.simulation.dataplane.tables import HEAP, NEAR, NOWHERE, TIE, W_HEAP, WHEEL

WALK = 8  # how far an event looks for its place in a bucket's row
TUNE = 4096  # events between two looks at the width
WIDEST = 50


def order(phase, key):
    """Phase and key (62 bits) in one number that is compared with its sign."""
    return ((phase - 2) << 62) + key


@always_inline
def queue(run, time, k, op, a, b, c):
    """Queue an event; ``k``: its phase and key as `order` makes it of them."""
    event_id = run.events.free
    event = run.events[event_id]
    run.events.free = event.next
    run.events.left -= 1
    event.operation = op
    event.a = a
    event.b = b
    event.c = c
    event.time = time
    event.order = k
    place(run, event_id, event)


def place(run, event_id, event):
    """Put an event whose row is filled into the wheel or the heap."""
    time, k = event.time, event.order
    event.where = WHEEL
    if not turn_in(run, event_id, event, time, k):
        event.where = HEAP
        rise(run, time, k, event_id)


def turn_in(run, e, o, time, k):
    """Into the wheel, if it spans that time and the bucket's row is short. Whether it was taken."""
    memory = view_ints(run)
    if time <= run.tied_time:
        return time == run.tied_time and join(run, e, o, k)
    bucket = time >> run.bucket_shift
    if np.uint64(bucket - (run.now >> run.bucket_shift)) >= np.uint64(NEAR):
        return False
    slot = bucket & (NEAR - 1)
    head, w = run.buckets.first + slot, run.bits.first + (slot >> 6)
    word, bit = memory[w], np.int64(1 << (slot & 63))
    if (word & bit) == 0:
        memory[w] = word | bit
        run.words |= np.int64(1 << (slot >> 6))
        memory[head] = e
        o.next = -1
        return True
    f = memory[head]
    p = run.events[f]
    if time <= p.time:
        o.next = f
        memory[head] = e
        return True
    for _ in range(WALK):
        f = p.next
        q = run.events[f]
        if f < 0 or time <= q.time:
            o.next = f
            p.next = e
            return True
        p = q
    return False


def in_wheel(run):
    """The wheel's first event; -1 if it is empty."""
    memory = view_ints(run)
    bits = run.words
    if bits == 0:
        return np.int64(-1)
    slot = (run.now >> run.bucket_shift) & (NEAR - 1)
    word = slot >> 6
    rest = np.uint64(memory[run.bits.first + word]) >> np.uint64(slot & 63)
    if rest != 0:
        return memory[run.buckets.first + slot + find_lowest_set_bit(np.int64(rest))]
    above = bits & ~((np.int64(2 << word)) - 1)
    if above == 0:
        above = bits
    word = find_lowest_set_bit(above)
    return memory[
        run.buckets.first + (word << 6) + find_lowest_set_bit(memory[run.bits.first + word])
    ]


def tie(run, event_id):
    """Several events of one time begin the wheel's first bucket, of which this is one: the first of them."""
    event = run.events[event_id]
    bucket_begins(run, event, gather(run, event_id))
    return tied(run)


def bucket_begins(run, event, e):
    """The bucket of this event's time begins with ``e`` now."""
    memory = view_ints(run)
    slot = (event.time >> run.bucket_shift) & (NEAR - 1)
    memory[run.buckets.first + slot] = e
    if e < 0:
        w = run.bits.first + (slot >> 6)
        memory[w] &= ~(np.int64(1 << (slot & 63)))
        if memory[w] == 0:
            run.words &= ~(np.int64(1 << (slot >> 6)))


def first(run):
    """The first event of all; -1 if there is none."""
    memory = view_ints(run)
    e = tied(run)
    if e < 0:
        e = in_wheel(run)
        if e >= 0:
            f = run.events[e].next
            if f >= 0 and run.events[f].time == run.events[e].time:
                e = tie(run, e)
    if run.in_heap == 0:
        return e
    h = run.heap.first
    if e < 0:
        return memory[h + 2]
    event = run.events[e]
    if memory[h] < event.time or (memory[h] == event.time and memory[h + 1] < event.order):
        return memory[h + 2]
    return e


@always_inline
def take(run, event_id):
    """Take an event that is the first: where its row stands, readable until the next one is queued."""
    memory = view_ints(run)
    event = run.events[event_id]
    if event.where == WHEEL:
        bucket_begins(run, event, event.next)
    elif event.where == TIE:
        take_tied(run)
    else:
        n = run.in_heap - 1
        run.in_heap = n
        if n > 0:
            p = run.heap.first + n * W_HEAP
            sink(run, n, memory[p], memory[p + 1], memory[p + 2])
    event.where = NOWHERE
    event.next = run.events.free
    run.events.free = event_id
    run.events.left += 1
    return event


def tune(run):
    """Make buckets about as wide as the mean time between the events since the last look."""
    memory = view_ints(run)
    gap = (run.now - run.tuned_at) // TUNE
    run.tuned_at = run.now
    run.until_tuning = TUNE
    shift = min(max(gap, 0).bit_length(), WIDEST)
    if abs(shift - run.bucket_shift) < 2:
        return
    chain = untie(run, np.int64(-1))
    for word in range(NEAR >> 6):
        w = run.bits.first + word
        while memory[w] != 0:
            slot = find_lowest_set_bit(memory[w])
            memory[w] &= np.int64(memory[w] - 1)
            event_id = memory[run.buckets.first + (word << 6) + slot]
            while event_id >= 0:
                event = run.events[event_id]
                following = event.next
                event.next = chain
                chain, event_id = event_id, following
    run.words = 0
    run.bucket_shift = shift
    while chain >= 0:
        event = run.events[chain]
        following = event.next
        place(run, chain, event)
        chain = following
