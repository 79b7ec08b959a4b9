"""A 4-ary min-heap for the events that the timing wheel cannot hold, such as distant ones."""

from netsim.core.jit.records import view_as_int64_array
from netsim.simulation.dataplane.tables import INTS_PER_EVENT_HEAP_ENTRY, RunState


def heap_push(run: RunState, time_ps: int, tiebreak_order: int, event_id: int) -> None:
    """Add an event to the min-heap of events, which is ordered by time, then `tiebreak_order`."""
    memory = view_as_int64_array(run)
    heap = run.event_heap.first
    index = run.event_heap_size
    run.event_heap_size = index + 1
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


def heap_replace_root(
    run: RunState, size: int, time_ps: int, tiebreak_order: int, event_id: int
) -> None:
    """Overwrite the earliest entry of the event heap with an event, and sift that event down.

    The heap has `size` entries, and is ordered by time, then by `tiebreak_order`.
    """
    memory = view_as_int64_array(run)
    heap = run.event_heap.first
    index = 0
    while True:
        child = 4 * index + 1
        if child >= size:
            break
        other_cell = heap + child * INTS_PER_EVENT_HEAP_ENTRY
        best, best_time_ps, best_order = child, memory[other_cell], memory[other_cell + 1]
        for sibling in range(child + 1, min(child + 4, size)):
            other_cell += INTS_PER_EVENT_HEAP_ENTRY
            if memory[other_cell] < best_time_ps or (
                memory[other_cell] == best_time_ps and memory[other_cell + 1] < best_order
            ):
                best, best_time_ps, best_order = sibling, memory[other_cell], memory[other_cell + 1]
        if best_time_ps > time_ps or (best_time_ps == time_ps and best_order >= tiebreak_order):
            break
        cell = heap + index * INTS_PER_EVENT_HEAP_ENTRY
        memory[cell] = best_time_ps
        memory[cell + 1] = best_order
        memory[cell + 2] = memory[heap + best * INTS_PER_EVENT_HEAP_ENTRY + 2]
        index = best
    cell = heap + index * INTS_PER_EVENT_HEAP_ENTRY
    memory[cell] = time_ps
    memory[cell + 1] = tiebreak_order
    memory[cell + 2] = event_id
