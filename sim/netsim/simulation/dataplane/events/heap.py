"""A heap of events by (time, phase and key) with four children a node: what the wheel and the ties have no room for."""

from netsim.core.jit.records import view_ints
from netsim.simulation.dataplane.tables import W_HEAP


def rise(run, time, k, e):
    """Put an event at the heap's end, and up to where it belongs."""
    memory = view_ints(run)
    heap = run.heap.first
    i = run.in_heap
    run.in_heap = i + 1
    while i > 0:
        p = (i - 1) >> 2
        q = heap + p * W_HEAP
        if memory[q] < time or (memory[q] == time and memory[q + 1] <= k):
            break
        o = heap + i * W_HEAP
        memory[o] = memory[q]
        memory[o + 1] = memory[q + 1]
        memory[o + 2] = memory[q + 2]
        i = p
    o = heap + i * W_HEAP
    memory[o] = time
    memory[o + 1] = k
    memory[o + 2] = e


def sink(run, n, time, k, e):
    """Put an event at the top of a heap of n, and down to where it belongs. The heap has four children per node."""
    memory = view_ints(run)
    heap = run.heap.first
    i = 0
    while True:
        child = 4 * i + 1
        if child >= n:
            break
        q = heap + child * W_HEAP
        best, to, tk = child, memory[q], memory[q + 1]
        for j in range(child + 1, min(child + 4, n)):
            q += W_HEAP
            if memory[q] < to or (memory[q] == to and memory[q + 1] < tk):
                best, to, tk = j, memory[q], memory[q + 1]
        if to > time or (to == time and tk >= k):
            break
        o = heap + i * W_HEAP
        memory[o] = to
        memory[o + 1] = tk
        memory[o + 2] = memory[heap + best * W_HEAP + 2]
        i = best
    o = heap + i * W_HEAP
    memory[o] = time
    memory[o + 1] = k
    memory[o + 2] = e
