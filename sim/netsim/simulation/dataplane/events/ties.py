"""Events of one picosecond: sorted when their time comes, all at once.

Sources of one rhythm send at the same time, and which of their events is first is a matter of keys, which are hashes: each
comparison of two would be a coin toss for the processor's branch prediction. Here none is decided upon: an event's place is
the number of those before it, counted in vector instructions. With a few dozen at once that is several times faster than a
heap; beyond `TIES` the heap takes the rest.
"""

from netsim.core.jit.compiled import vector_range
from netsim.core.jit.records import view_ints
from netsim.simulation.dataplane.events.heap import rise
from netsim.simulation.dataplane.tables import HEAP, NEVER, TIE, TIES, VECTOR

LAST = (1 << 63) - 1  # no order comes after
ORDERS, EVENTS, SORTED, SORTED_EVENTS = 0, TIES + VECTOR, 2 * TIES + VECTOR, 3 * TIES + 2 * VECTOR


def before(run, o, length, k):
    """How many of so many orders come before ``k``; they are filled up, and counted in whole vectors."""
    memory = view_ints(run)
    count = 0
    for j in vector_range(o, o + (length + VECTOR - 1) // VECTOR * VECTOR):
        count += memory[j] < k
    return count


def fill_up(run, o, length):
    """Behind so many orders, what no order comes after: a vector of it, wherever the count begins."""
    memory = view_ints(run)
    for j in range(o + length, o + length + VECTOR):
        memory[j] = LAST


def gather(run, e):
    """Make the events from ``e`` on that share its time the tied ones, and put those for which there is no room into the
    heap. The first event after them; -1 if none."""
    memory = view_ints(run)
    raw, n = run.ties.first, 0
    time = run.events[e].time
    while e >= 0:
        o = run.events[e]
        if o.time != time:
            break
        if n < TIES:
            memory[raw + ORDERS + n] = o.order
            memory[raw + EVENTS + n] = e
            o.where = TIE
            n += 1
        else:
            o.where = HEAP
            rise(run, time, o.order, e)
        e = o.next
    run.tied_time = time
    run.first_tied = 0
    run.tied = n
    sort(run, raw, n)
    return e


def sort(run, raw, n):
    """Put ``n`` events into their order."""
    memory = view_ints(run)
    fill_up(run, raw + ORDERS, n)
    places = 0
    for i in range(n):
        k = memory[raw + ORDERS + i]
        place = before(run, raw + ORDERS, n, k)
        places += place
        memory[raw + SORTED + place] = k
        memory[raw + SORTED_EVENTS + place] = memory[raw + EVENTS + i]
    if places != n * (n - 1) // 2:
        sort_equals(run, raw, n)
    fill_up(run, raw + SORTED, n)


def sort_equals(run, raw, n):
    """The same where some have one order: by insertion."""
    memory = view_ints(run)
    for i in range(n):
        k, j = memory[raw + ORDERS + i], i
        while j > 0 and memory[raw + SORTED + j - 1] > k:
            memory[raw + SORTED + j] = memory[raw + SORTED + j - 1]
            memory[raw + SORTED_EVENTS + j] = memory[raw + SORTED_EVENTS + j - 1]
            j -= 1
        memory[raw + SORTED + j] = k
        memory[raw + SORTED_EVENTS + j] = memory[raw + EVENTS + i]


def join(run, e, o, k):
    """An event of their time that comes later: in among those that are left. Whether there was room, which those leave who
    were taken."""
    memory = view_ints(run)
    head = run.first_tied
    if head == 0:
        return False
    a = run.ties.first + SORTED + head
    b = run.ties.first + SORTED_EVENTS + head
    n = before(run, a, run.tied - head, k)
    for j in range(n):
        memory[a + j - 1] = memory[a + j]
    for j in range(n):
        memory[b + j - 1] = memory[b + j]
    memory[a + n - 1] = k
    memory[b + n - 1] = e
    run.first_tied = head - 1
    o.where = TIE
    return True


def tied(run):
    """The first of them; -1 without any."""
    memory = view_ints(run)
    if run.first_tied == run.tied:
        return -1
    return memory[run.ties.first + SORTED_EVENTS + run.first_tied]


def take_tied(run):
    """The first of them is taken."""
    run.first_tied += 1
    if run.first_tied == run.tied:
        run.tied_time = -NEVER


def untie(run, chain):
    """All that are left, before a chain of events: its new beginning."""
    while run.first_tied < run.tied:
        e = tied(run)
        run.events[e].next = chain
        chain = e
        take_tied(run)
    return chain
