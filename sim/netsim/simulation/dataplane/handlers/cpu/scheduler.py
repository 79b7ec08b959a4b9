"""Decides which thread runs on each core, and for how long.

Threads share a core under EEVDF (see `eevdf`). A turn lasts until the thread's deadline or until a
waking thread preempts it.
A thread that has the core to itself runs until it is done. A thread that gets new work at the
instant its work ends has not slept, so it keeps the rest of its turn. A core that runs out of
threads takes a waiting one from another core.

An end-of-turn event is never removed from the queue. If softirq has delayed the thread, the event
is scheduled again. If the thread has lost the core, `CpuCore.scheduling_decision_count` marks
the event as stale.
"""

from netsim.core.jit.compiled import always_inline
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.simulation.dataplane.handlers.cpu import cpu_quota, eevdf, run_queue, thread_limit
from netsim.simulation.dataplane.handlers.engine import primitives, upcalls
from netsim.simulation.dataplane.handlers.engine.registry import HOLDS_OWNER, Event, Work, event
from netsim.simulation.dataplane.randomness.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
)
from netsim.simulation.dataplane.tables import CpuCore, CpuThread, RunState
from netsim.simulation.dataplane.tables.applications import OnDisconnect
from netsim.simulation.dataplane.tables.ids import CoreId, NodeId, Ps, ThreadId

MAX_SOFTIRQ_TIME_PS = 2 * 10**9  # MAX_SOFTIRQ_TIME in kernel/softirq.c: 2 ms.

#: Go preempts a goroutine after this much wall time: forcePreemptNS in runtime/proc.go, 10 ms.
PREEMPTION_INTERVAL_PS = Ps(10 * 10**9)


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


def enqueue_thread(run: RunState, core_id: CoreId, thread_id: ThreadId) -> None:
    """Add a waking thread to a core's run queue, and let it preempt if EEVDF allows it."""
    core = run.cores[core_id]
    thread = run.threads[thread_id]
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
    thread = run.threads[core.running_thread_id]
    waking_thread = run.threads[thread_id]
    vruntime_ps = thread.vruntime_ps + ran_ps
    if eevdf.is_eligible(core, vruntime_ps, ran_ps) and (
        vruntime_ps < core.no_preempt_until_vruntime_ps
        or waking_thread.deadline_ps > eevdf.compute_deadline_ps(thread, vruntime_ps)
    ):
        return False
    return eevdf.pick_next_thread(run, core, ran_ps) == thread_id


def preempt_running_thread(run: RunState, core: CpuCore, ran_ps: Ps) -> None:
    """Interrupt a core's running thread after `ran_ps` of CPU time, and put it in the run queue."""
    thread_id = core.running_thread_id
    now_ps = run.now_ps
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
            thread.completion_opcode & Work.IS_CANCELABLE
            and run.servers[thread.server_id].on_disconnect == OnDisconnect.CANCEL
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
    core = run.cores[core_id]
    now_ps = run.now_ps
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
    node = run.nodes[node_id]
    core = run_queue.get_core(run, node_id, core_index)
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
    core.last_finished_thread_id = NULL_ROW_INDEX if is_slice_used else thread_id
    core.last_thread_finished_at_ps = now_ps
    run_next_thread(run, core_id)
    if (
        core.running_thread_id == NULL_ROW_INDEX
        and run.nodes[thread.node_id].may_have_waiting_threads
    ):
        # This runs after the thread's next step, with which it may keep the core.
        primitives.push_operation(run, Event.pull_thread_if_idle(thread.node_id, thread.core_index))
    cost_ps = thread.work_ps
    started_ps = thread.work_started_ps
    resource_counters_id = core.resource_counters_id
    wait_ps = now_ps - started_ps - cost_ps
    primitives.record_queueing_delay(run, resource_counters_id, started_ps, wait_ps)
    run.resources[resource_counters_id].served_count += 1
    run.handled_resource_event_count += 1
    if thread_limit.applies_to(run, thread):
        thread_limit.release(run, thread)
    if thread.completion_opcode & HOLDS_OWNER:
        upcalls.work_finished(run, thread.completion_object_id, thread_id)
    primitives.push_operation_without_retaining(
        run,
        (thread.completion_opcode, thread.completion_object_id, thread.completion_operand, wait_ps),
    )


def check_disconnect_and_limit_run_ps(run: RunState, thread: CpuThread) -> Ps:
    """Return how long a server thread may run before it checks whether its client has disconnected.

    The result is at most 10 ms. If the thread's work started at least 10 ms ago and the client has
    left, the request is canceled and the remaining work is cut to 1 ps.
    """
    if (
        run.now_ps - thread.work_started_ps >= PREEMPTION_INTERVAL_PS
        and upcalls.cancel_if_abandoned(run, thread.completion_object_id)
    ):
        thread.work_ps -= thread.remaining_ps - 1
        thread.remaining_ps = Ps(1)
    return min(thread.remaining_ps, PREEMPTION_INTERVAL_PS)
