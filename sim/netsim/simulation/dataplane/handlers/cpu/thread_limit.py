"""Limits how many CPUs a task uses at once (`work.threads`).

As in an event loop, each piece of CPU work runs to completion, and further work waits in the order
of its arrival. Work that continues a request at the instant its last work ends belongs to the same
callback, so it does not wait again.
"""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.simulation.dataplane.handlers.cpu import run_queue
from netsim.simulation.dataplane.handlers.engine import primitives, upcalls
from netsim.simulation.dataplane.handlers.engine.registry import HOLDS_OWNER, Event, Work
from netsim.simulation.dataplane.tables import CpuThread, RunState
from netsim.simulation.dataplane.tables.ids import ThreadId


def applies_to(run: RunState, thread: CpuThread) -> bool:
    """Return whether a thread's work counts toward its task's limit on concurrent CPU work.

    The limit is the `work.threads` setting. Background work is exempt, and so is a health check's
    command, which runs as a separate process.
    """
    return (
        thread.server_id != NULL_ROW_INDEX
        and run.servers[thread.server_id].max_threads > 0
        and thread.completion_opcode & Work.IGNORES_THREAD_LIMIT == 0
    )


def admit_or_enqueue(run: RunState, thread_id: ThreadId) -> bool:
    """Return whether a task's limit on concurrent CPU work lets a thread start its work now.

    If so, the thread is counted toward the limit (`work.threads`). Otherwise it joins the task's
    queue of waiting threads.
    """
    thread = run.threads[thread_id]
    server = run.servers[thread.server_id]
    op = thread.completion_opcode
    primitives.count_arrival_at_resource(run, server.thread_counters_id)
    is_continuation = (
        server.thread_released_at_ps == run.now_ps
        and op & HOLDS_OWNER
        and op & Work.STARTS_CALLBACK == 0
    )
    is_first = is_continuation or server.waiting_threads.head == NULL_ROW_INDEX
    if is_first and server.busy_thread_count < server.max_threads:
        admit(run, thread)
        return True
    if is_continuation:
        run_queue.prepend_thread(run, server.waiting_threads, thread_id)
    else:
        run_queue.append_thread(run, server.waiting_threads, thread_id)
    return False


def admit(run: RunState, thread: CpuThread) -> None:
    """Count a thread toward its task's limit on concurrent CPU work, and record its wait."""
    server = run.servers[thread.server_id]
    wait_ps = run.now_ps - thread.work_started_ps
    server.busy_thread_count += 1
    primitives.record_queueing_delay(
        run, server.thread_counters_id, thread.work_started_ps, wait_ps
    )
    thread.work_started_ps = run.now_ps
    if thread.completion_opcode & HOLDS_OWNER:
        upcalls.work_admitted(run, thread.completion_object_id, wait_ps)


def release(run: RunState, thread: CpuThread) -> None:
    """Stop counting a thread whose work is done toward its task's limit on concurrent CPU work.

    Waiting threads start later in the same instant, so that the finished work's next step goes
    first. The limit's utilization includes only the thread's CPU time, not time spent waiting for a
    core or throttled.
    """
    server = run.servers[thread.server_id]
    server.busy_thread_count -= 1
    server.thread_released_at_ps = run.now_ps
    run.resources[server.thread_counters_id].served_count += 1
    primitives.record_busy_time(
        run, server.thread_counters_id, run.now_ps - thread.work_ps, run.now_ps
    )
    if server.waiting_threads.head != NULL_ROW_INDEX:
        primitives.push_operation(run, Event.start_waiting_threads(thread.server_id))


def drop(run: RunState, thread: CpuThread) -> None:
    """Stop counting an exited task's thread toward the task's limit on concurrent CPU work.

    The thread's unfinished work is recorded as dropped.
    """
    server = run.servers[thread.server_id]
    server.busy_thread_count -= 1
    primitives.count_drop_at_resource(run, server.thread_counters_id)
