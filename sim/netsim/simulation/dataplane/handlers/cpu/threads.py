"""Creates, wakes and kills threads. Other layers use a CPU through `start_cpu_work`."""

from netsim.core.jit.compiled import always_inline, entry_point
from netsim.core.jit.records import NULL_ROW_INDEX, init_row
from netsim.simulation.dataplane.handlers.cpu import eevdf, run_queue, thread_limit
from netsim.simulation.dataplane.handlers.cpu.scheduler import (
    enqueue_thread,
    run_next_thread,
    try_keep_thread_on_core,
    wake_thread_on_core,
)
from netsim.simulation.dataplane.handlers.cpu.speed import compute_duration_with_steal_and_smt_ps
from netsim.simulation.dataplane.handlers.engine import primitives
from netsim.simulation.dataplane.handlers.engine.registry import Event, Work, event
from netsim.simulation.dataplane.randomness.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
)
from netsim.simulation.dataplane.tables import NEVER, Operation, RunState, has_exited
from netsim.simulation.dataplane.tables.allocation import allocate_row, free_row
from netsim.simulation.dataplane.tables.ids import CoreId, NodeId, Ps, QuotaId, ServerId, ThreadId

#: The CPU time after which a startup's thread checks whether it is still needed (5 ms).
STARTUP_STEP_PS = Ps(5_000_000_000)
#: The period of `work.background_cpu` (100 ms), which is also that of a CPU limit.
BACKGROUND_PERIOD_PS = Ps(100_000_000_000)


def create_thread(
    run: RunState,
    key: int,
    node_id: NodeId,
    quota_id: QuotaId = NULL_ROW_INDEX,
    server_id: ServerId = NULL_ROW_INDEX,
) -> ThreadId:
    """Create an idle simulated thread on a node, and return its ID.

    `server_id` is the task that it belongs to and `quota_id` is that task's CPU limit, if there are
    any. `key` identifies the thread, so that simultaneous events have a reproducible order.
    """
    thread_id = allocate_row(run, run.threads)
    init_row(
        run.threads[thread_id],
        entity_key=key,
        node_id=node_id,
        server_id=server_id,
        quota_id=quota_id,
        core_index=NULL_ROW_INDEX,
        time_slice_ps=max(1, run.nodes[node_id].time_slice_ps),
    )
    return thread_id


def create_non_worker_thread(run: RunState, server_id: ServerId) -> ThreadId:
    """Create a thread of a task outside its worker pool, such as for TLS, and return its ID."""
    server = run.servers[server_id]
    server.non_worker_thread_count += 1
    key = derive_key(
        server.entity_key, RandomKeyPurpose.EXTRA_THREAD, server.non_worker_thread_count
    )
    return create_thread(run, key, server.node_id, server.quota_id, server_id)


def start_cpu_work(run: RunState, thread_id: ThreadId, cost_ps: Ps, done: Operation) -> None:
    """Give a thread `cost_ps` of CPU work, and run the operation `done` when it has finished.

    The third argument of `done` is replaced by the time that the thread has waited for a core.
    """
    if cost_ps == 0:
        primitives.push_operation(run, done)
        return
    primitives.retain_subject(run, done[0], done[1])
    thread = run.threads[thread_id]
    thread.remaining_ps = cost_ps
    thread.work_started_ps = run.now_ps
    thread.completion_opcode, thread.completion_object_id, thread.completion_operand, _ = done
    if not thread_limit.applies_to(run, thread) or thread_limit.admit_or_enqueue(run, thread_id):
        wake_thread(run, thread_id)


@event(work=Work.ENDS_THREAD | Work.IGNORES_THREAD_LIMIT)
def finish_background_work(run: RunState, thread_id: ThreadId, is_startup: int = 0) -> None:
    """End a task's background thread. While it runs, this event marks it as such a thread.

    The thread of a startup goes on until the control plane, which tracks its progress, ends it.
    """
    if is_startup and run.servers[run.threads[thread_id].server_id].is_using_startup_cpu:
        start_cpu_work(run, thread_id, STARTUP_STEP_PS, Event.finish_background_work(thread_id, 1))
    else:
        free_row(run, run.threads, thread_id)


@event()
def start_periodic_work(run: RunState, server_id: ServerId, cost_ps: Ps, epoch: int) -> None:
    """Begin one period of `work.background_cpu`, unless the process of `epoch` has exited."""
    if run.servers[server_id].process_epoch == epoch and run.now_ps < run.duration_ps:
        thread_id = create_non_worker_thread(run, server_id)
        start_cpu_work(run, thread_id, cost_ps, Event.finish_periodic_work(thread_id, cost_ps))


@event(work=Work.ENDS_THREAD | Work.IGNORES_THREAD_LIMIT)
def finish_periodic_work(run: RunState, thread_id: ThreadId, cost_ps: Ps) -> None:
    """Wait for the next period of `work.background_cpu`. Work that is late does not pile up."""
    thread = run.threads[thread_id]
    server_id = thread.server_id
    next_ps = max(run.now_ps, thread.work_started_ps + BACKGROUND_PERIOD_PS)
    free_row(run, run.threads, thread_id)
    schedule_periodic_work(run, server_id, next_ps, cost_ps)


def schedule_periodic_work(run: RunState, server_id: ServerId, at_ps: Ps, cost_ps: Ps) -> None:
    """Let a task's current process begin `cost_ps` of background work at `at_ps`."""
    server = run.servers[server_id]
    if has_exited(server.process_epoch):
        return
    work = Event.start_periodic_work(server_id, cost_ps, server.process_epoch)
    primitives.schedule_event(
        run, at_ps, SimultaneousEventPriority.ARRIVAL, server.entity_key, work
    )


@event(work=Work.ENDS_THREAD)
def finish_dockerd_work(run: RunState, thread_id: ThreadId) -> None:
    """End a thread of dockerd. While it runs, this event marks it as such a thread."""
    free_row(run, run.threads, thread_id)


@event()
def start_waiting_threads(run: RunState, server_id: ServerId) -> None:
    """Wake the threads that wait for a task's limit on concurrent CPU work (`work.threads`).

    Threads start in queue order until the limit is reached again. If the task has exited, the work
    of all waiting threads is discarded.
    """
    server = run.servers[server_id]
    is_dead = has_exited(server.process_epoch)
    while server.waiting_threads.head != NULL_ROW_INDEX and (
        is_dead or server.busy_thread_count < server.max_threads
    ):
        thread_id = run_queue.pop_thread(run, server.waiting_threads)
        thread_limit.admit(run, run.threads[thread_id])
        if is_dead:
            discard_cpu_work(run, thread_id)
        else:
            wake_thread(run, thread_id)


@always_inline
def wake_thread(run: RunState, thread_id: ThreadId) -> None:
    """Hand a thread with new work to the scheduler of its node."""
    thread = run.threads[thread_id]
    thread.work_ps = compute_duration_with_steal_and_smt_ps(
        run, thread.node_id, thread.remaining_ps
    )
    thread.remaining_ps = thread.work_ps
    if try_keep_thread_on_core(run, thread_id):
        return
    if thread.core_index >= 0:
        previous_core = run_queue.get_core(run, thread.node_id, thread.core_index)
        eevdf.decay_negative_lag(
            previous_core, thread, eevdf.compute_cpu_time_since_dispatch_ps(run, previous_core)
        )
    if thread.completion_opcode == Event.finish_background_work.opcode:
        wake_thread_on_core(
            run, thread_id, run_queue.choose_core_for_background_thread(run, thread.node_id)
        )
    else:
        wake_thread_on_core(
            run, thread_id, run_queue.choose_core(run, thread.node_id, thread.core_index)
        )


@event()
def unthrottle_task(run: RunState, server_id: ServerId) -> None:
    """Let the threads that a task's CPU limit has throttled run again in a new quota period.

    The threads keep their order. If a thread's core already has at least the average number of
    threads, the thread moves to the least loaded core, as Linux's load balancer would move it. If
    the task has exited, the threads' work is discarded.
    """
    server = run.servers[server_id]
    quota = run.cpu_quotas[server.quota_id]
    node_id = server.node_id
    count, quota.throttled_thread_count = quota.throttled_thread_count, 0
    threads_per_core = run_queue.compute_mean_threads_per_core(run, node_id, count)
    for _ in range(count):  # A thread that is throttled again joins the end of the queue.
        thread_id = run_queue.pop_thread(run, quota.throttled_threads)
        thread = run.threads[thread_id]
        core_id = run_queue.get_core_id(run, node_id, thread.core_index)
        core = run.cores[core_id]
        # A standalone container counts as exited until its restart is complete.
        if has_exited(server.process_epoch) and not server.is_using_startup_cpu:
            primitives.count_drop_at_resource(run, core.resource_counters_id)
            discard_cpu_work(run, thread_id)
        elif (
            core.runnable_thread_count < threads_per_core
            or thread.completion_opcode == Event.finish_background_work.opcode
        ):
            enqueue_thread(run, core_id, thread_id)
        else:
            run.resources[core.resource_counters_id].served_count += 1
            wake_thread_on_core(run, thread_id, run_queue.choose_core(run, node_id, NULL_ROW_INDEX))
    start_waiting_threads(run, server_id)


def discard_cpu_work(run: RunState, thread_id: ThreadId) -> None:
    """Discard a killed thread's unfinished CPU work, and release the row that it was for."""
    thread = run.threads[thread_id]
    thread.remaining_ps = Ps(0)
    if thread_limit.applies_to(run, thread):
        thread_limit.drop(run, thread)
    op = thread.completion_opcode
    subject_id = thread.completion_object_id
    if op & Work.ENDS_THREAD:
        free_row(run, run.threads, thread_id)
    primitives.release_subject(run, op, subject_id)


def remove_killed_thread_from_core(run: RunState, core_id: CoreId, thread_id: ThreadId) -> None:
    """Remove a killed thread from a core's scheduler and discard its work."""
    core = run.cores[core_id]
    eevdf.remove_thread_from_mean_vruntime(core, run.threads[thread_id])
    primitives.count_drop_at_resource(run, core.resource_counters_id)
    discard_cpu_work(run, thread_id)


def is_thread_of_killed_task_or_node(
    run: RunState, thread_id: ThreadId, node_id: NodeId, server_id: ServerId
) -> int:
    """Return whether a thread belongs to the task `server_id`, which is being killed.

    If `server_id` is `NULL_ROW_INDEX`, the whole node is being killed, and every thread on
    `node_id` matches.
    """
    thread = run.threads[thread_id]
    return (
        thread.node_id == node_id if server_id == NULL_ROW_INDEX else thread.server_id == server_id
    )


@entry_point
def kill_threads(run: RunState, node_id: NodeId, server_id: ServerId) -> None:
    """Kill the threads of the task `server_id`, and discard their unfinished work.

    If `server_id` is `NULL_ROW_INDEX`, the node has lost power. All its threads are then killed,
    and its softirq work is lost too unless other VMs share its cores.
    """
    now_ps = run.now_ps
    for core_index in range(run.nodes[node_id].core_count):
        core_id = run_queue.get_core_id(run, node_id, core_index)
        core = run.cores[core_id]
        thread_id = core.running_thread_id
        if thread_id != NULL_ROW_INDEX and is_thread_of_killed_task_or_node(
            run, thread_id, node_id, server_id
        ):
            primitives.record_busy_time(
                run,
                core.resource_counters_id,
                now_ps - eevdf.compute_cpu_time_since_dispatch_ps(run, core),
                now_ps,
            )
            run_queue.record_cpu_usage(
                run, core, thread_id, eevdf.compute_cpu_time_since_dispatch_ps(run, core)
            )
            remove_killed_thread_from_core(run, core_id, thread_id)
            core.running_thread_id = NULL_ROW_INDEX
            core.scheduling_decision_count += 1
        waiting = core.waiting_thread_count
        following = core.first_waiting_thread_id
        core.waiting_thread_count = 0
        for _ in range(waiting):
            thread_id = following
            following = run.threads[thread_id].next_waiting_thread_id
            if is_thread_of_killed_task_or_node(run, thread_id, node_id, server_id):
                remove_killed_thread_from_core(run, core_id, thread_id)
            else:
                eevdf.enqueue_after_equal_deadlines(run, core, thread_id)
        if server_id == NULL_ROW_INDEX and not run.nodes[node_id].shares_cores_with_other_vms:
            core.softirq_until_ps = -NEVER
        elif core.running_thread_id == NULL_ROW_INDEX:
            run_next_thread(run, core_id)
    if server_id != NULL_ROW_INDEX:
        start_waiting_threads(run, server_id)
