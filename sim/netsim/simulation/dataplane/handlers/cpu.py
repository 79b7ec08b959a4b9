"""Runs softirq work and threads on CPU cores.

Softirq work is served first come, first served, and preempts threads. Threads share a core under
EEVDF (see `eevdf`). A turn lasts until the thread's deadline or until a waking thread preempts it.
A thread that has the core to itself runs until it is done. A thread that gets new work at the
instant its work ends has not slept, so it keeps the rest of its turn. A core that runs out of
threads takes a waiting one from another core.

An end-of-turn event is never removed from the queue. If softirq has delayed the thread, the event
is scheduled again. If the thread has lost the core, `CpuCore.scheduling_decision_count` marks
the event as stale.
"""

from netsim.core.jit.compiled import always_inline, entry_point
from netsim.core.jit.records import NULL_ROW_INDEX, init_row
from netsim.network.linux.cpu_speed import (
    MILLION,
    compute_smt_slowdown_ppm,
)
from netsim.simulation.dataplane.handlers import (
    cpu_quota,
    eevdf,
    primitives,
    run_queue,
    thread_limit,
)
from netsim.simulation.dataplane.handlers.attempt import get_blocked_caller_thread_id
from netsim.simulation.dataplane.handlers.cancellation import check_disconnect_and_limit_run_ps
from netsim.simulation.dataplane.handlers.registry import HOLDS_ATTEMPT, Event, event
from netsim.simulation.dataplane.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
)
from netsim.simulation.dataplane.tables import (
    NEVER,
    UNSET,
    CpuCore,
    Operation,
    RunState,
    has_exited,
)
from netsim.simulation.dataplane.tables.ids import (
    AttemptId,
    CoreId,
    NodeId,
    Ps,
    QuotaId,
    ServerId,
    ThreadId,
)

MAX_SOFTIRQ_TIME_PS = 2 * 10**9  # MAX_SOFTIRQ_TIME in kernel/softirq.c: 2 ms.

#: The CPU time after which a startup's thread checks whether it is still needed (5 ms).
STARTUP_STEP_PS = Ps(5_000_000_000)


def add_softirq_work(run: RunState, node_id: NodeId, core_index: int, cost_ps: Ps) -> Ps:
    """Queue softirq work on a CPU core, and return the time at which that work will start.

    A thread that is running on the core is delayed by `cost_ps`.
    """
    core = run_queue.get_core(run, node_id, core_index)
    start_ps = max(run.now_ps, core.softirq_until_ps)
    core.softirq_until_ps = start_ps + cost_ps
    run.nodes[node_id].softirq_until_ps = max(
        run.nodes[node_id].softirq_until_ps, start_ps + cost_ps
    )
    if core.running_thread_id != NULL_ROW_INDEX:
        core.running_thread_stop_at_ps += cost_ps
    primitives.record_busy_time(run, core.resource_counters_id, start_ps, start_ps + cost_ps)
    return start_ps


def compute_slowed_duration_ps(cost_ps: Ps, slowdown_ppm: int) -> Ps:
    """Return how long `cost_ps` of work takes on a core that has lost part of its speed.

    `slowdown_ppm` is the lost part in parts per million: 500,000 doubles the duration.
    """
    speed_ppm = MILLION - slowdown_ppm
    return cost_ps // speed_ppm * MILLION + cost_ps % speed_ppm * MILLION // speed_ppm


def count_busy_cores(run: RunState, node_id: NodeId) -> int:
    """Count the cores of a node that are running a thread or softirq."""
    count = 0
    for core_index in range(run.nodes[node_id].core_count):
        core = run_queue.get_core(run, node_id, core_index)
        count += core.running_thread_id != NULL_ROW_INDEX or core.softirq_until_ps > run.now_ps
    return count


@always_inline
def compute_duration_with_steal_and_smt_ps(run: RunState, node_id: NodeId, cost_ps: Ps) -> Ps:
    """Return how long `cost_ps` of CPU work takes on a node, given CPU steal and SMT slowdown."""
    node = run.nodes[node_id]
    if node.speed_with_busy_sibling_ppm > 0:
        cost_ps = compute_slowed_duration_ps(
            cost_ps,
            compute_smt_slowdown_ppm(
                min(count_busy_cores(run, node_id) + 1, node.core_count),
                node.core_count,
                node.speed_with_busy_sibling_ppm,
            ),
        )
    return (
        cost_ps
        if node.cpu_steal_ppm == 0
        else compute_slowed_duration_ps(cost_ps, node.cpu_steal_ppm)
    )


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
    thread_id = primitives.allocate_row(run, run.threads)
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


def start_cpu_work(run: RunState, thread_id: ThreadId, cost_ps: Ps, done: Operation) -> None:
    """Give a thread `cost_ps` of CPU work, and run the operation `done` when it has finished.

    The third argument of `done` is replaced by the time that the thread has waited for a core.
    """
    if cost_ps == 0:
        primitives.push_operation(run, done)
        return
    primitives.retain_operation_attempt_or_stream(run, done[0], done[1])
    thread = run.threads[thread_id]
    thread.remaining_ps = cost_ps
    thread.work_started_ps = run.now_ps
    thread.completion_opcode, thread.completion_object_id, thread.completion_operand, _ = done
    if not thread_limit.applies_to(run, thread) or thread_limit.admit_or_enqueue(run, thread_id):
        wake_thread(run, thread_id)


@event()
def finish_background_work(run: RunState, thread_id: ThreadId, is_startup: int = 0) -> None:
    """End a task's background thread. While it runs, this event marks it as such a thread.

    The thread of a startup goes on until the control plane, which tracks its progress, ends it.
    """
    if is_startup and run.servers[run.threads[thread_id].server_id].is_using_startup_cpu:
        start_cpu_work(run, thread_id, STARTUP_STEP_PS, Event.finish_background_work(thread_id, 1))
    else:
        primitives.free_row(run, run.threads, thread_id)


@event()
def finish_dockerd_work(run: RunState, thread_id: ThreadId) -> None:
    """End a thread of dockerd. While it runs, this event marks it as such a thread."""
    primitives.free_row(run, run.threads, thread_id)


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


@always_inline
def wake_thread_on_core(run: RunState, thread_id: ThreadId, core_index: int) -> None:
    """Make a sleeping thread runnable, and add it to the run queue of one core of its node."""
    thread = run.threads[thread_id]
    thread.core_index = core_index
    core_id = run_queue.get_core_id(run, thread.node_id, core_index)
    primitives.count_arrival_at_resource(run, run.cores[core_id].resource_counters_id)
    enqueue_thread(run, core_id, thread_id)


@always_inline
def try_keep_thread_on_core(run: RunState, thread_id: ThreadId) -> bool:
    """Let a thread keep its core if it gets new work at the instant that its last work ends.

    Returns:
        True if it keeps the core, which requires that its time slice is not used up.
    """
    thread = run.threads[thread_id]
    if thread.core_index < 0:
        return False
    core_id = run_queue.get_core_id(run, thread.node_id, thread.core_index)
    core = run.cores[core_id]
    if core.last_finished_thread_id != thread_id or core.last_thread_finished_at_ps != run.now_ps:
        return False
    if core.running_thread_id != NULL_ROW_INDEX:
        cpu_quota.refund_unused_cpu_quota(
            run, run.threads[core.running_thread_id], core.running_thread_allotted_cpu_ps
        )
        eevdf.enqueue_before_equal_deadlines(run, core, core.running_thread_id)
    primitives.count_arrival_at_resource(run, core.resource_counters_id)
    eevdf.add_thread_to_mean_vruntime(core, thread)
    run_thread(run, core_id, thread_id)
    return True


@event()
def unthrottle_task(run: RunState, server_id: ServerId) -> None:
    """Let the threads that a task's CPU limit has throttled run again in a new quota period.

    The threads keep their order. If a thread's core already has at least the average number of
    threads, the thread moves to the least loaded core, as Linux's load balancer would move it. If
    the task has exited, the threads' work is discarded.
    """
    server = run.servers[server_id]
    quota, node_id = run.cpu_quotas[server.quota_id], server.node_id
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
    """Discard a killed thread's unfinished CPU work, and release the request it was serving."""
    thread = run.threads[thread_id]
    thread.remaining_ps = Ps(0)
    if thread_limit.applies_to(run, thread):
        thread_limit.drop(run, thread)
    op, subject_id = thread.completion_opcode, thread.completion_object_id
    if op in (
        Event.send_server_hello.opcode,
        Event.schedule_dns_answer_arrival.opcode,
        Event.finish_background_work.opcode,
        Event.finish_dockerd_work.opcode,
    ):
        primitives.free_row(run, run.threads, thread_id)
    primitives.release_operation_attempt_or_stream(run, op, subject_id)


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


def enqueue_thread(run: RunState, core_id: CoreId, thread_id: ThreadId) -> None:
    """Add a waking thread to a core's run queue, and let it preempt if EEVDF allows it."""
    core, thread = run.cores[core_id], run.threads[thread_id]
    ran_ps = eevdf.compute_cpu_time_since_dispatch_ps(run, core)
    eevdf.set_waking_thread_vruntime_and_deadline(core, thread, ran_ps)
    if core.runnable_thread_count == 1:
        run_thread(run, core_id, thread_id)
        return
    eevdf.enqueue_after_equal_deadlines(run, core, thread_id)
    if core.running_thread_id == NULL_ROW_INDEX:
        run_next_thread(run, core_id)
    elif should_preempt(run, core, thread_id, ran_ps):
        preempt_running_thread(run, core, ran_ps)
        eevdf.dequeue_thread(run, core, thread_id)
        run_thread(run, core_id, thread_id)
    else:
        stop_running_thread_at_slice_end(run, core_id, ran_ps)


def should_preempt(run: RunState, core: CpuCore, thread_id: ThreadId, ran_ps: Ps) -> bool:
    """Return whether a waking thread takes the core from the running thread at once.

    `ran_ps` is the CPU time that the core's running thread has used since it got the core, which
    its virtual runtime does not include yet.
    """
    if ran_ps >= core.running_thread_allotted_cpu_ps:  # The running thread's turn ends now anyway.
        return False
    thread, waking_thread = run.threads[core.running_thread_id], run.threads[thread_id]
    vruntime_ps = thread.vruntime_ps + ran_ps
    if eevdf.is_eligible(core, vruntime_ps, ran_ps) and (
        vruntime_ps < core.no_preempt_until_vruntime_ps
        or waking_thread.deadline_ps > eevdf.compute_deadline_ps(thread, vruntime_ps)
    ):
        return False
    return eevdf.pick_next_thread(run, core, ran_ps) == thread_id


def preempt_running_thread(run: RunState, core: CpuCore, ran_ps: Ps) -> None:
    """Interrupt a core's running thread after `ran_ps` of CPU time, and put it in the run queue."""
    thread_id, now_ps = core.running_thread_id, run.now_ps
    primitives.record_busy_time(run, core.resource_counters_id, now_ps - ran_ps, now_ps)
    cpu_quota.refund_unused_cpu_quota(
        run, run.threads[thread_id], core.running_thread_allotted_cpu_ps - ran_ps
    )
    core.running_thread_allotted_cpu_ps = ran_ps
    run_queue.record_cpu_usage(run, core, thread_id, ran_ps)
    eevdf.charge_cpu_time_to_vruntime(core, run.threads[thread_id])
    eevdf.enqueue_after_equal_deadlines(run, core, thread_id)
    core.scheduling_decision_count += 1


def schedule_running_thread_stop(run: RunState, core_id: CoreId) -> None:
    """Schedule the event at which the thread that is running on a core must stop."""
    core = run.cores[core_id]
    key = derive_key(core.entity_key, RandomKeyPurpose.CORE, core.scheduling_decision_count)
    primitives.schedule_event(
        run,
        core.running_thread_stop_at_ps,
        SimultaneousEventPriority.FINISH,
        key,
        Event.handle_running_thread_stop(core_id, core.scheduling_decision_count),
    )


def stop_running_thread_at_slice_end(run: RunState, core_id: CoreId, ran_ps: Ps) -> None:
    """Make a core's running thread stop when its time slice ends, because another now waits.

    `ran_ps` is the CPU time that the running thread has used since it got the core.
    """
    core = run.cores[core_id]
    thread = run.threads[core.running_thread_id]
    thread.deadline_ps = eevdf.compute_deadline_ps(thread, thread.vruntime_ps + ran_ps)
    turn_ps = thread.deadline_ps - thread.vruntime_ps
    if turn_ps >= core.running_thread_allotted_cpu_ps:
        return
    cut_ps = core.running_thread_allotted_cpu_ps - turn_ps
    core.running_thread_allotted_cpu_ps = turn_ps
    core.running_thread_stop_at_ps -= cut_ps
    cpu_quota.refund_unused_cpu_quota(run, thread, cut_ps)
    core.scheduling_decision_count += 1
    schedule_running_thread_stop(run, core_id)


@always_inline
def run_next_thread(run: RunState, core_id: CoreId) -> None:
    """Let the scheduler pick a waiting thread and run it on a core, or leave the core idle."""
    core = run.cores[core_id]
    core.running_thread_id = NULL_ROW_INDEX
    if core.waiting_thread_count > 0:
        run_thread(run, core_id, eevdf.dequeue_next_thread(run, core))


def run_thread(run: RunState, core_id: CoreId, thread_id: ThreadId) -> None:
    """Give a core to a runnable thread that is not in its run queue.

    If the thread's task has used up its CPU limit, the thread is throttled until the next quota
    period, and the scheduler picks another one.
    """
    core = run.cores[core_id]
    core.running_thread_id = NULL_ROW_INDEX
    while True:
        thread = run.threads[thread_id]
        eevdf.rebase_vruntimes(core, thread)
        allotted_ps = thread.remaining_ps
        if (
            thread.completion_opcode == Event.start_app_non_cpu_wait.opcode
            and run.servers[thread.server_id].cancels_on_disconnect
        ):
            allotted_ps = check_disconnect_and_limit_run_ps(run, thread)
        if core.runnable_thread_count > 1:
            allotted_ps = min(allotted_ps, thread.deadline_ps - thread.vruntime_ps)
        # A thread that was moved just as its work ended needs no quota, and would never get any.
        if thread.quota_id == NULL_ROW_INDEX or thread.remaining_ps == 0:
            break
        allotted_ps = cpu_quota.take_cpu_quota_ps(run, run.cpu_quotas[thread.quota_id], allotted_ps)
        if allotted_ps > 0:
            break
        cpu_quota.throttle_thread(run, core, thread_id)
        if core.waiting_thread_count == 0:
            return
        thread_id = eevdf.dequeue_next_thread(run, core)
    core.running_thread_id = thread_id
    core.no_preempt_until_vruntime_ps = thread.deadline_ps
    core.running_thread_allotted_cpu_ps = allotted_ps
    core.running_thread_stop_at_ps = max(run.now_ps, core.softirq_until_ps) + allotted_ps
    core.scheduling_decision_count += 1
    schedule_running_thread_stop(run, core_id)


def try_migrate_starved_thread(run: RunState, core_id: CoreId) -> bool:
    """Migrate a thread that softirq has starved to an idle core, and return whether it moved.

    After MAX_SOFTIRQ_TIME, Linux hands softirq work to ksoftirqd (kernel/softirq.c). That is an
    ordinary thread, so the load balancer pulls away the threads that wait beside it.
    """
    core, now_ps = run.cores[core_id], run.now_ps
    thread_id = core.running_thread_id
    thread = run.threads[thread_id]
    is_starved = (
        core.softirq_until_ps > now_ps
        and now_ps - thread.work_started_ps - thread.work_ps >= MAX_SOFTIRQ_TIME_PS
    )
    if not is_starved or thread.completion_opcode == Event.finish_background_work.opcode:
        return False
    core_index = run_queue.choose_core(run, thread.node_id, NULL_ROW_INDEX)
    if (
        run_queue.compute_core_load_score(run, run_queue.get_core(run, thread.node_id, core_index))
        > 0
    ):
        return False
    preempt_running_thread(run, core, eevdf.compute_cpu_time_since_dispatch_ps(run, core))
    migrate_waiting_thread(run, thread_id, core_index)
    run_next_thread(run, core_id)
    return True


@event()
def pull_thread_if_idle(run: RunState, node_id: NodeId, core_index: int) -> None:
    """Let a core that has run out of threads take one that waits for another core of the node.

    This is `sched_balance_newidle` in kernel/sched/fair.c, without the cost of a migration.
    """
    node, core = run.nodes[node_id], run_queue.get_core(run, node_id, core_index)
    while node.may_have_waiting_threads and core.running_thread_id == NULL_ROW_INDEX:
        if core.softirq_until_ps > run.now_ps:
            return
        thread_id = run_queue.find_thread_to_pull(run, node_id)
        if thread_id == NULL_ROW_INDEX:
            node.may_have_waiting_threads = 0
        else:
            migrate_waiting_thread(run, thread_id, core_index)  # Its CPU limit may throttle it.


def migrate_waiting_thread(run: RunState, thread_id: ThreadId, core_index: int) -> None:
    """Move a thread from its core's run queue to another core of its node."""
    thread = run.threads[thread_id]
    core = run_queue.get_core(run, thread.node_id, thread.core_index)
    run.resources[core.resource_counters_id].served_count += 1
    eevdf.dequeue_thread(run, core, thread_id)
    eevdf.rebase_vruntimes(core, thread)
    eevdf.put_to_sleep(core, thread)
    wake_thread_on_core(run, thread_id, core_index)


@event()
def handle_running_thread_stop(
    run: RunState, core_id: CoreId, scheduling_decision_count: int
) -> None:
    """Stop a core's running thread because its work is done or its time slice is used up.

    If the work is done, the handler that was waiting for it runs next. Otherwise the thread returns
    to the run queue. `scheduling_decision_count` is the core's count of scheduling decisions
    when this event was queued. If that count has changed since, the event is outdated and ignored.
    """
    core = run.cores[core_id]
    if (
        scheduling_decision_count != core.scheduling_decision_count
        or core.running_thread_id == NULL_ROW_INDEX
    ):
        return
    now_ps = run.now_ps
    if now_ps < core.running_thread_stop_at_ps:  # Softirq has delayed the thread.
        if not try_migrate_starved_thread(run, core_id):
            schedule_running_thread_stop(run, core_id)
        return
    thread_id = core.running_thread_id
    thread = run.threads[thread_id]
    primitives.record_busy_time(
        run, core.resource_counters_id, now_ps - core.running_thread_allotted_cpu_ps, now_ps
    )
    is_slice_used = thread.vruntime_ps + core.running_thread_allotted_cpu_ps >= thread.deadline_ps
    run_queue.record_cpu_usage(run, core, thread_id, core.running_thread_allotted_cpu_ps)
    eevdf.charge_cpu_time_to_vruntime(core, thread)
    if thread.remaining_ps > 0:
        eevdf.enqueue_after_equal_deadlines(run, core, thread_id)
        run_next_thread(run, core_id)
        pull_thread_if_idle(run, thread.node_id, thread.core_index)
        return
    eevdf.put_to_sleep(core, thread)
    core.last_finished_thread_id, core.last_thread_finished_at_ps = (
        NULL_ROW_INDEX if is_slice_used else thread_id,
        now_ps,
    )
    run_next_thread(run, core_id)
    if (
        core.running_thread_id == NULL_ROW_INDEX
        and run.nodes[thread.node_id].may_have_waiting_threads
    ):
        # This runs after the thread's next step, with which it may keep the core.
        primitives.push_operation(run, Event.pull_thread_if_idle(thread.node_id, thread.core_index))
    cost_ps, started_ps, resource_counters_id = (
        thread.work_ps,
        thread.work_started_ps,
        core.resource_counters_id,
    )
    wait_ps = now_ps - started_ps - cost_ps
    primitives.record_queueing_delay(run, resource_counters_id, started_ps, wait_ps)
    run.resources[resource_counters_id].served_count += 1
    run.handled_resource_event_count += 1
    if thread_limit.applies_to(run, thread):
        thread_limit.release(run, thread)
    if thread.completion_opcode & HOLDS_ATTEMPT:
        end_attempt_with_deferred_outcome(run, thread.completion_object_id, thread_id)
    elif thread.completion_opcode == Event.handle_skb_written.opcode:
        transfer_id = run.tcp_streams[thread.completion_object_id].writing_transfer_id
        end_attempt_with_deferred_outcome(run, run.transfers[transfer_id].attempt_id, thread_id)
    primitives.push_operation_without_retaining(
        run,
        (thread.completion_opcode, thread.completion_object_id, thread.completion_operand, wait_ps),
    )


def end_attempt_with_deferred_outcome(
    run: RunState, attempt_id: AttemptId, thread_id: ThreadId
) -> None:
    """End a downstream call that failed or finished while its calling thread was still busy.

    A thread notices such a result only when its current CPU work is done, which is when this runs.
    It does nothing if no result is waiting for the thread.
    """
    attempt = run.attempts[attempt_id]
    if (
        attempt.deferred_outcome != UNSET
        and get_blocked_caller_thread_id(run, attempt_id) == thread_id
    ):
        primitives.push_operation(
            run, Event.end_deferred_attempt(attempt_id, attempt.deferred_outcome)
        )
        attempt.deferred_outcome = UNSET
