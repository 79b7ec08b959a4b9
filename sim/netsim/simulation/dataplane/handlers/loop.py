"""The event loop. It takes events in order and dispatches each operation to its handler."""

from __future__ import annotations

from netsim.core.jit.compiled import always_inline, call_at, entry_point, hot, releases_gil
from netsim.core.jit.records import NULL_ROW_INDEX, mark_row_freed
from netsim.network.linux.conntrack.layout import conntrack_state_at
from netsim.simulation.dataplane.events.queue import (
    peek_next_event,
    pop_event,
    resize_timing_wheel_buckets,
)
from netsim.simulation.dataplane.handlers.devices.routing import is_route_missing
from netsim.simulation.dataplane.handlers.dispatch import call_handler
from netsim.simulation.dataplane.handlers.engine.opcodes import LoopStatus
from netsim.simulation.dataplane.handlers.engine.primitives import (
    advance_utilization_time_slice,
    call_unit,
    get_unit_address,
    push_operation_without_retaining,
    release_subject,
)
from netsim.simulation.dataplane.handlers.engine.registry import (
    HANDLER_MASK,
    HOLDS_OWNER,
    UNIT_SHIFT,
    Event,
)
from netsim.simulation.dataplane.tables import RunState
from netsim.simulation.dataplane.tables.ids import Ps

#: The loop pauses to have this many finished requests added to the statistics.
FINISHED_REQUESTS_PER_FLUSH = 4000
#: More operations in one event are taken for an endless cycle.
MAX_OPERATIONS_PER_EVENT = 100_000_000


@entry_point
@hot
@releases_gil
def run_events_until(run: RunState, until_ps: Ps, max_events: int) -> int:
    """Run the simulation's main loop, which handles events in time order until `until_ps`.

    It stops early when something happens that a SimPy process must be notified of.

    Args:
        run: The data plane's memory.
        until_ps: The simulation time to advance to.
        max_events: The number of events after which to return, so that Python can report progress.

    Returns:
        A `LoopStatus`. Unless it is `DONE`, the caller resolves it and calls again.
    """
    if run.notifications.head == NULL_ROW_INDEX:  # Otherwise the batch is about to end.
        run.advance_until_ps = until_ps
    operation_count = 0
    while True:
        if run.operation_stack_depth > 0:
            operation_count += 1
            if operation_count > MAX_OPERATIONS_PER_EVENT:
                return LoopStatus.STALLED
            run.operation_stack_depth -= 1
            top = run.operation_stack[run.operation_stack_depth]
            op = top.opcode
            subject_id = top.subject_id
            first_operand = top.first_operand
            second_operand = top.second_operand
        else:
            event_id = peek_next_event(run)
            if event_id == NULL_ROW_INDEX or run.events[event_id].time_ps >= run.advance_until_ps:
                run.now_ps = max(run.now_ps, run.advance_until_ps)
                return LoopStatus.DONE
            if max_events == 0 or is_short_of_space(run):
                return LoopStatus.EVENT_BATCH_FINISHED
            if run.finished_request_count >= FINISHED_REQUESTS_PER_FLUSH:
                return LoopStatus.NEEDS_STATISTICS_FLUSH
            if run.event_queue.events_until_wheel_resize <= 0:
                resize_timing_wheel_buckets(run)
                continue
            max_events -= 1
            operation_count = 0
            run.event_queue.events_until_wheel_resize -= 1
            event = pop_event(run, event_id)
            advance_clock(run, event.time_ps)
            op = event.opcode
            subject_id = event.subject_id
            first_operand = event.first_operand
            second_operand = event.second_operand
            mark_row_freed(run.events, event_id)
            prefetch_if_due(run)
        trace_operation(run, op, subject_id, first_operand)
        if op >> UNIT_SHIFT:
            call_at(get_unit_address(run, op), run, op, subject_id, first_operand)
        else:
            call_handler(op & HANDLER_MASK, run, subject_id, first_operand, second_operand)
        if is_route_missing(run):
            push_operation_without_retaining(run, (op, subject_id, first_operand, second_operand))
            return LoopStatus.NEEDS_PACKET_ROUTES_BUILT
        release_subject(run, op, subject_id)


@always_inline
def is_short_of_space(run: RunState) -> int:
    """Return nonzero if a long loop should let `TableLayout.call` move the tables apart."""
    conntrack = conntrack_state_at(run.conntrack_tables_address)
    return run.is_short_of_space | conntrack.is_short_of_space


@always_inline
def advance_clock(run: RunState, time_ps: Ps) -> None:
    """Set the clock, and start a new time slice of the utilization counters if one has ended."""
    run.now_ps = time_ps
    if run.now_ps >= run.timeline.slice_end_ps:
        advance_utilization_time_slice(run)


@always_inline
def prefetch_if_due(run: RunState) -> None:
    """Load the rows of upcoming events into the CPU cache, if it is time for the next step."""
    if run.now_ps >= run.prefetch.until_ps:
        call_unit(run, Event.advance_prefetching())


@always_inline
def trace_operation(run: RunState, op: int, subject_id: int, first_operand: int) -> None:
    """Report an operation on a request's attempt to the request tracer, if there is one."""
    if run.request_tracer_callback_address and op & HOLDS_OWNER:
        call_at(run.request_tracer_callback_address, run, op, subject_id, first_operand)
