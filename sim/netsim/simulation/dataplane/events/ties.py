"""Sorts the events of one picosecond in a single batch when their time comes.

Periodic sources send at the same instants. Their events are ordered by hashed keys, so a comparison
sort would mispredict half of its branches. A rank sort avoids branches: the position of an event is
the number of smaller keys, counted with SIMD instructions. For a few dozen events this is several
times faster than a heap. The heap takes any beyond `MAX_TIES`.
"""

from netsim.core.jit.compiled import vector_range
from netsim.core.jit.records import NO_ROW, view_ints
from netsim.simulation.dataplane.events.heap import heap_push
from netsim.simulation.dataplane.tables import (
    IN_HEAP,
    IN_TIES,
    MAX_TIES,
    NEVER,
    SIMD_WIDTH,
    RunState,
    ScheduledEvent,
)

MAX_SORT_ORDER = (1 << 63) - 1  # Sorts after every event.
# The sections of `RunState.tie_buffer`: sort orders and event IDs, unsorted and then sorted.
UNSORTED_ORDERS_OFFSET, UNSORTED_EVENTS_OFFSET, SORTED_ORDERS_OFFSET, SORTED_EVENTS_OFFSET = (
    0,
    MAX_TIES + SIMD_WIDTH,
    2 * MAX_TIES + SIMD_WIDTH,
    3 * MAX_TIES + 2 * SIMD_WIDTH,
)


def count_smaller_orders(run: RunState, first_cell: int, length: int, sort_order: int) -> int:
    """Count the sort orders below a value in an array that is padded to whole SIMD vectors."""
    memory = view_ints(run)
    count = 0
    for j in vector_range(
        first_cell, first_cell + (length + SIMD_WIDTH - 1) // SIMD_WIDTH * SIMD_WIDTH
    ):
        count += memory[j] < sort_order
    return count


def pad_sort_orders(run: RunState, first_cell: int, length: int) -> None:
    """Write one SIMD vector of maximal sort orders after the end of an array."""
    memory = view_ints(run)
    for j in range(first_cell + length, first_cell + length + SIMD_WIDTH):
        memory[j] = MAX_SORT_ORDER


def collect_ties(run: RunState, event_id: int) -> int:
    """Move the linked events that have the same time as `event_id` into the sorted batch of ties.

    Events that do not fit go to the heap. Return the first later event, or `NO_ROW`.
    """
    memory = view_ints(run)
    buffer_cell, count = run.tie_buffer.first, 0
    time_ps = run.events[event_id].time_ps
    while event_id != NO_ROW:
        event = run.events[event_id]
        if event.time_ps != time_ps:
            break
        if count < MAX_TIES:
            memory[buffer_cell + UNSORTED_ORDERS_OFFSET + count] = event.sort_order
            memory[buffer_cell + UNSORTED_EVENTS_OFFSET + count] = event_id
            event.location = IN_TIES
            count += 1
        else:
            event.location = IN_HEAP
            heap_push(run, time_ps, event.sort_order, event_id)
        event_id = event.next_id
    run.tie_time_ps = time_ps
    run.tie_head = 0
    run.tie_count = count
    rank_sort_ties(run, buffer_cell, count)
    return event_id


def rank_sort_ties(run: RunState, buffer_cell: int, count: int) -> None:
    """Rank-sort the unsorted section of the tie buffer into the sorted section."""
    memory = view_ints(run)
    pad_sort_orders(run, buffer_cell + UNSORTED_ORDERS_OFFSET, count)
    rank_sum = 0
    for i in range(count):
        sort_order = memory[buffer_cell + UNSORTED_ORDERS_OFFSET + i]
        rank = count_smaller_orders(run, buffer_cell + UNSORTED_ORDERS_OFFSET, count, sort_order)
        rank_sum += rank
        memory[buffer_cell + SORTED_ORDERS_OFFSET + rank] = sort_order
        memory[buffer_cell + SORTED_EVENTS_OFFSET + rank] = memory[
            buffer_cell + UNSORTED_EVENTS_OFFSET + i
        ]
    if rank_sum != count * (count - 1) // 2:
        insertion_sort_ties(run, buffer_cell, count)
    pad_sort_orders(run, buffer_cell + SORTED_ORDERS_OFFSET, count)


def insertion_sort_ties(run: RunState, buffer_cell: int, count: int) -> None:
    """Sort the ties by insertion. A rank sort fails if two sort orders are equal."""
    memory = view_ints(run)
    for i in range(count):
        sort_order, j = memory[buffer_cell + UNSORTED_ORDERS_OFFSET + i], i
        while j > 0 and memory[buffer_cell + SORTED_ORDERS_OFFSET + j - 1] > sort_order:
            memory[buffer_cell + SORTED_ORDERS_OFFSET + j] = memory[
                buffer_cell + SORTED_ORDERS_OFFSET + j - 1
            ]
            memory[buffer_cell + SORTED_EVENTS_OFFSET + j] = memory[
                buffer_cell + SORTED_EVENTS_OFFSET + j - 1
            ]
            j -= 1
        memory[buffer_cell + SORTED_ORDERS_OFFSET + j] = sort_order
        memory[buffer_cell + SORTED_EVENTS_OFFSET + j] = memory[
            buffer_cell + UNSORTED_EVENTS_OFFSET + i
        ]


def try_insert_tie(run: RunState, event_id: int, event: ScheduledEvent, sort_order: int) -> bool:
    """Insert a new event into the current batch of ties, and return whether it fitted.

    It needs the space of an event that has already been taken from the batch.
    """
    memory = view_ints(run)
    head = run.tie_head
    if head == 0:
        return False
    orders_cell = run.tie_buffer.first + SORTED_ORDERS_OFFSET + head
    events_cell = run.tie_buffer.first + SORTED_EVENTS_OFFSET + head
    count = count_smaller_orders(run, orders_cell, run.tie_count - head, sort_order)
    for j in range(count):
        memory[orders_cell + j - 1] = memory[orders_cell + j]
    for j in range(count):
        memory[events_cell + j - 1] = memory[events_cell + j]
    memory[orders_cell + count - 1] = sort_order
    memory[events_cell + count - 1] = event_id
    run.tie_head = head - 1
    event.location = IN_TIES
    return True


def peek_tie(run: RunState) -> int:
    """Return the ID of the next event in the batch of ties, or `NO_ROW` if it is empty."""
    memory = view_ints(run)
    if run.tie_head == run.tie_count:
        return NO_ROW
    return memory[run.tie_buffer.first + SORTED_EVENTS_OFFSET + run.tie_head]


def pop_tie(run: RunState) -> None:
    """Remove the next event from the batch of ties."""
    run.tie_head += 1
    if run.tie_head == run.tie_count:
        run.tie_time_ps = -NEVER


def drain_ties(run: RunState, head_id: int) -> int:
    """Prepend all remaining ties to a linked list of events, and return the list's new head."""
    while run.tie_head < run.tie_count:
        event_id = peek_tie(run)
        run.events[event_id].next_id = head_id
        head_id = event_id
        pop_tie(run)
    return head_id
