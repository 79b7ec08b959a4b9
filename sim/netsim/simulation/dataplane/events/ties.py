"""Sorts the events of one picosecond in a single batch when their time comes.

Periodic sources send at the same instants. Their events are ordered by hashed keys, so a comparison
sort would mispredict half of its branches. A rank sort avoids branches: the position of an event is
the number of smaller keys, counted with SIMD instructions. For a few dozen events this is several
times faster than a heap. The heap takes any beyond `MAX_SIMULTANEOUS_EVENTS`.
"""

from netsim.core.jit.compiled import vector_range
from netsim.core.jit.records import NULL_ROW_INDEX, view_as_int64_array
from netsim.simulation.dataplane.events.heap import heap_push
from netsim.simulation.dataplane.tables import (
    EVENT_IN_HEAP,
    EVENT_IN_SIMULTANEOUS_BATCH,
    MAX_SIMULTANEOUS_EVENTS,
    NEVER,
    SIMD_WIDTH,
    QueuedEvent,
    RunState,
)
from netsim.simulation.dataplane.tables.ids import EventId

MAX_TIEBREAK_KEY = (1 << 63) - 1  # Sorts after every event.
# The sections of `RunState.simultaneous_events_buffer`: sort orders and event IDs, unsorted and
# then sorted.
UNSORTED_TIEBREAK_KEYS_OFFSET = 0
UNSORTED_EVENT_IDS_OFFSET = MAX_SIMULTANEOUS_EVENTS + SIMD_WIDTH
SORTED_TIEBREAK_KEYS_OFFSET = 2 * MAX_SIMULTANEOUS_EVENTS + SIMD_WIDTH
SORTED_EVENT_IDS_OFFSET = 3 * MAX_SIMULTANEOUS_EVENTS + 2 * SIMD_WIDTH


def count_smaller_tiebreak_keys(
    run: RunState, first_cell: int, length: int, tiebreak_order: int
) -> int:
    """Count the simultaneous events that must run before one with this `tiebreak_order`.

    Their sort keys are the `length` integers from index `first_cell` of the run's memory, and are
    compared with SIMD instructions.
    """
    memory = view_as_int64_array(run)
    count = 0
    for j in vector_range(
        first_cell, first_cell + (length + SIMD_WIDTH - 1) // SIMD_WIDTH * SIMD_WIDTH
    ):
        count += memory[j] < tiebreak_order
    return count


def pad_tiebreak_keys_for_simd(run: RunState, first_cell: int, length: int) -> None:
    """Append maximal values to an array of sort keys, so that SIMD code can read past its end.

    The array is the `length` integers from index `first_cell` of the run's memory.
    """
    memory = view_as_int64_array(run)
    for j in range(first_cell + length, first_cell + length + SIMD_WIDTH):
        memory[j] = MAX_TIEBREAK_KEY


def collect_simultaneous_events(run: RunState, event_id: EventId) -> EventId:
    """Move the events that are due at the same time as `event_id` into a buffer, and sort them.

    The events are taken from the linked list that starts at `event_id`. Any that do not fit in the
    buffer go to the heap. Return the ID of the list's first event with a later time, or
    `NULL_ROW_INDEX` if there is none.
    """
    memory = view_as_int64_array(run)
    buffer_cell, count = run.simultaneous_events_buffer.first, 0
    time_ps = run.events[event_id].time_ps
    while event_id != NULL_ROW_INDEX:
        event = run.events[event_id]
        if event.time_ps != time_ps:
            break
        if count < MAX_SIMULTANEOUS_EVENTS:
            memory[buffer_cell + UNSORTED_TIEBREAK_KEYS_OFFSET + count] = event.tiebreak_order
            memory[buffer_cell + UNSORTED_EVENT_IDS_OFFSET + count] = event_id
            memory[buffer_cell + SORTED_EVENT_IDS_OFFSET + count] = NULL_ROW_INDEX
            event.location = EVENT_IN_SIMULTANEOUS_BATCH
            count += 1
        else:
            event.location = EVENT_IN_HEAP
            heap_push(run, time_ps, event.tiebreak_order, event_id)
        event_id = event.next_id
    run.event_queue.simultaneous_events_time_ps = time_ps
    run.event_queue.next_simultaneous_event_index = 0
    run.event_queue.tied_event_count = count
    rank_sort_tied_events(run, buffer_cell, count)
    return event_id


def rank_sort_tied_events(run: RunState, buffer_cell: int, count: int) -> None:
    """Sort simultaneous events by counting, for each one, how many others must run earlier.

    The `count` events are in a buffer that starts at index `buffer_cell` of the run's memory. Its
    section for the sorted IDs must be filled with `NULL_ROW_INDEX`.
    """
    memory = view_as_int64_array(run)
    pad_tiebreak_keys_for_simd(run, buffer_cell + UNSORTED_TIEBREAK_KEYS_OFFSET, count)
    for i in range(count):
        tiebreak_order = memory[buffer_cell + UNSORTED_TIEBREAK_KEYS_OFFSET + i]
        rank = count_smaller_tiebreak_keys(
            run, buffer_cell + UNSORTED_TIEBREAK_KEYS_OFFSET, count, tiebreak_order
        )
        # Events with equal keys have the same rank, and keep their order.
        while memory[buffer_cell + SORTED_EVENT_IDS_OFFSET + rank] != NULL_ROW_INDEX:
            rank += 1
        memory[buffer_cell + SORTED_TIEBREAK_KEYS_OFFSET + rank] = tiebreak_order
        memory[buffer_cell + SORTED_EVENT_IDS_OFFSET + rank] = memory[
            buffer_cell + UNSORTED_EVENT_IDS_OFFSET + i
        ]
    pad_tiebreak_keys_for_simd(run, buffer_cell + SORTED_TIEBREAK_KEYS_OFFSET, count)


def try_insert_tied_event(
    run: RunState, event_id: EventId, event: QueuedEvent, tiebreak_order: int
) -> bool:
    """Insert a new event among the already sorted events of the current picosecond.

    Returns:
        False if the buffer has no free space, in which case the event must go to the heap.
    """
    memory = view_as_int64_array(run)
    head = run.event_queue.next_simultaneous_event_index
    if head == 0:
        return False
    orders_cell = run.simultaneous_events_buffer.first + SORTED_TIEBREAK_KEYS_OFFSET + head
    events_cell = run.simultaneous_events_buffer.first + SORTED_EVENT_IDS_OFFSET + head
    count = count_smaller_tiebreak_keys(
        run, orders_cell, run.event_queue.tied_event_count - head, tiebreak_order
    )
    for j in range(count):
        memory[orders_cell + j - 1] = memory[orders_cell + j]
    for j in range(count):
        memory[events_cell + j - 1] = memory[events_cell + j]
    memory[orders_cell + count - 1] = tiebreak_order
    memory[events_cell + count - 1] = event_id
    run.event_queue.next_simultaneous_event_index = head - 1
    event.location = EVENT_IN_SIMULTANEOUS_BATCH
    return True


def peek_tied_event(run: RunState) -> EventId:
    """Return the ID of the next event in the sorted buffer of simultaneous events.

    Return `NULL_ROW_INDEX` if the buffer is empty.
    """
    memory = view_as_int64_array(run)
    if run.event_queue.next_simultaneous_event_index == run.event_queue.tied_event_count:
        return NULL_ROW_INDEX
    return memory[
        run.simultaneous_events_buffer.first
        + SORTED_EVENT_IDS_OFFSET
        + run.event_queue.next_simultaneous_event_index
    ]


def pop_tied_event(run: RunState) -> None:
    """Remove the next event from the sorted buffer of simultaneous events."""
    run.event_queue.next_simultaneous_event_index += 1
    if run.event_queue.next_simultaneous_event_index == run.event_queue.tied_event_count:
        run.event_queue.simultaneous_events_time_ps = -NEVER


def move_tied_events_to_linked_list(run: RunState, head_id: EventId) -> EventId:
    """Empty the buffer of simultaneous events into the linked list that starts at `head_id`.

    Return the ID of the list's new first event.
    """
    while run.event_queue.next_simultaneous_event_index < run.event_queue.tied_event_count:
        event_id = peek_tied_event(run)
        run.events[event_id].next_id = head_id
        head_id = event_id
        pop_tied_event(run)
    return head_id
