"""A 4-ary min-heap for the events that the timing wheel cannot hold, such as distant ones."""

from netsim.core.jit.records import IntView, view_as_int64_array
from netsim.simulation.dataplane.tables import INTS_PER_EVENT_HEAP_ENTRY, RunState
from netsim.simulation.dataplane.tables.ids import EventId, Ps


def heap_push(run: RunState, time_ps: Ps, tiebreak_order: int, event_id: EventId) -> None:
    """Add an event to the min-heap of events, which is ordered by time, then `tiebreak_order`."""
    memory = view_as_int64_array(run)
    heap = run.event_heap.first
    index = run.event_queue.heap_size
    run.event_queue.heap_size = index + 1
    while index > 0:
        parent_index = (index - 1) >> 2
        other_cell = heap + parent_index * INTS_PER_EVENT_HEAP_ENTRY
        if memory[other_cell] < time_ps or (
            memory[other_cell] == time_ps and memory[other_cell + 1] <= tiebreak_order
        ):
            break
        cell = heap + index * INTS_PER_EVENT_HEAP_ENTRY
        memory[cell] = memory[other_cell]
        memory[cell + 1] = memory[other_cell + 1]
        memory[cell + 2] = memory[other_cell + 2]
        index = parent_index
    cell = heap + index * INTS_PER_EVENT_HEAP_ENTRY
    memory[cell] = time_ps
    memory[cell + 1] = tiebreak_order
    memory[cell + 2] = event_id


def select_earlier_entry(heap: IntView, first: int, second: int) -> int:
    """Return the index of the earlier of two heap entries, or `first` if they are equal.

    Either result is as likely as the other, so this avoids a branch that the CPU would mispredict.
    """
    a = first * INTS_PER_EVENT_HEAP_ENTRY
    b = second * INTS_PER_EVENT_HEAP_ENTRY
    lead_ps = heap[b] - heap[a] - (heap[b + 1] < heap[a + 1])
    return first + ((second - first) & (lead_ps >> 63))


def heap_pop(run: RunState) -> None:
    """Remove the earliest entry from the heap of events."""
    heap = run.event_heap[0]
    run.event_queue.heap_size -= 1
    index = 0
    last = run.event_queue.heap_size
    while index < last:  # The last entry sinks from the root. It stands in for missing children.
        child = 4 * index + 1
        left = select_earlier_entry(heap, min(child, last), min(child + 1, last))
        right = select_earlier_entry(heap, min(child + 2, last), min(child + 3, last))
        child = select_earlier_entry(heap, last, select_earlier_entry(heap, left, right))
        for offset in (0, 1, 2):
            heap[index * INTS_PER_EVENT_HEAP_ENTRY + offset] = heap[
                child * INTS_PER_EVENT_HEAP_ENTRY + offset
            ]
        index = child
