"""EEVDF with equal weights, the fair scheduler of Linux since 6.6 (kernel/sched/fair.c).

A thread's vruntime is the CPU time that it has received. A thread is eligible if its vruntime is at
most the core's mean, and the eligible thread with the earliest deadline runs next (Stoica and
Abdel-Wahab, 1995). A sleeping thread keeps its lag behind the mean, up to two time slices. Negative
lag decays as the other threads catch up (delayed dequeue, Linux 6.12).

The parameter `ran_ps` is the CPU time of the running thread that its vruntime does not include yet.
"""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.simulation.dataplane.tables import CpuCore, CpuThread, RunState
from netsim.simulation.dataplane.tables.ids import Ps, ThreadId

#: The largest lag, in time slices (`entity_lag` in fair.c).
MAX_LAG_IN_TIME_SLICES = 2


def compute_deadline_ps(thread: CpuThread, vruntime_ps: Ps) -> Ps:
    """Return the virtual runtime at which a thread's time slice ends, its EEVDF deadline.

    If `vruntime_ps` has reached the old deadline, the deadline advances by whole time slices.
    """
    deadline_ps = thread.deadline_ps
    if vruntime_ps < deadline_ps:
        return deadline_ps
    return (
        deadline_ps
        + ((vruntime_ps - deadline_ps) // thread.time_slice_ps + 1) * thread.time_slice_ps
    )


def compute_mean_vruntime_ps(core: CpuCore, ran_ps: Ps) -> Ps:
    """Return the mean virtual runtime (CPU time received) of the runnable threads on a core.

    `ran_ps` is the CPU time that the core's running thread has used since it got the core, which
    its virtual runtime does not include yet.
    """
    return core.base_vruntime_ps + (core.vruntime_sum_ps + ran_ps) // core.runnable_thread_count


def is_eligible(core: CpuCore, vruntime_ps: Ps, ran_ps: Ps) -> bool:
    """Return whether the EEVDF scheduler may run a thread with this virtual runtime.

    A thread may run if its virtual runtime is at most the mean of the core's runnable threads.

    `ran_ps` is the CPU time that the core's running thread has used since it got the core, which
    its virtual runtime does not include yet.
    """
    return (
        vruntime_ps - core.base_vruntime_ps
    ) * core.runnable_thread_count <= core.vruntime_sum_ps + ran_ps


def add_thread_to_mean_vruntime(core: CpuCore, thread: CpuThread) -> None:
    """Count a thread that has become runnable in its core's mean virtual runtime."""
    core.runnable_thread_count += 1
    core.vruntime_sum_ps += thread.vruntime_ps - core.base_vruntime_ps


def remove_thread_from_mean_vruntime(core: CpuCore, thread: CpuThread) -> None:
    """Stop counting a thread that is no longer runnable in its core's mean virtual runtime."""
    core.runnable_thread_count -= 1
    core.vruntime_sum_ps -= thread.vruntime_ps - core.base_vruntime_ps
    if core.runnable_thread_count == 0:
        # An idle core forgives negative lag, so the base moves ahead by the most there can be.
        core.base_vruntime_ps = thread.vruntime_ps + MAX_LAG_IN_TIME_SLICES * thread.time_slice_ps


def set_waking_thread_vruntime_and_deadline(core: CpuCore, thread: CpuThread, ran_ps: Ps) -> None:
    """Set the virtual runtime and deadline of a thread that wakes up on a core.

    The thread keeps its lag, which is how far it was behind the other threads when it went to
    sleep. This follows `place_entity` in Linux.

    `ran_ps` is the CPU time that the core's running thread has used since it got the core, which
    its virtual runtime does not include yet.
    """
    other_count = core.runnable_thread_count
    thread.vruntime_ps = core.base_vruntime_ps
    if other_count > 0:
        thread.vruntime_ps = (
            compute_mean_vruntime_ps(core, ran_ps)
            - thread.lag_ps * (other_count + 1) // other_count
        )
    thread.deadline_ps = thread.vruntime_ps + thread.time_slice_ps
    add_thread_to_mean_vruntime(core, thread)


def put_to_sleep(core: CpuCore, thread: CpuThread) -> None:
    """Remove a thread from a core's runnable threads, and save its lag for when it wakes up.

    The lag is how far the thread's virtual runtime is behind the core's mean.
    """
    max_lag_ps = MAX_LAG_IN_TIME_SLICES * thread.time_slice_ps
    thread.lag_ps = min(
        max_lag_ps, max(-max_lag_ps, compute_mean_vruntime_ps(core, Ps(0)) - thread.vruntime_ps)
    )
    remove_thread_from_mean_vruntime(core, thread)


def decay_negative_lag(core: CpuCore, thread: CpuThread, ran_ps: Ps) -> None:
    """Reduce the penalty of a sleeping thread that had used more than its fair share of a core.

    The penalty (negative lag) shrinks as the core's other threads catch up in CPU time. It is the
    lag that the thread would have if it had stayed on the core, so it can also grow, in the rare
    case that the mean has fallen. Unlike in Linux, it is not limited to two time slices again.

    `ran_ps` is the CPU time that the core's running thread has used since it got the core, which
    its virtual runtime does not include yet.
    """
    if thread.lag_ps < 0:
        catch_up_ps = (
            compute_mean_vruntime_ps(core, ran_ps) - thread.vruntime_ps
            if core.runnable_thread_count > 0
            else Ps(0)
        )
        thread.lag_ps = min(
            Ps(0), catch_up_ps * core.runnable_thread_count // (core.runnable_thread_count + 1)
        )


def pick_next_thread(run: RunState, core: CpuCore, ran_ps: Ps) -> ThreadId:
    """Return the ID of the waiting thread that the EEVDF scheduler runs next on a core.

    Of the threads that have not had more than their fair share of CPU time, it is the one with the
    earliest deadline, or `NULL_ROW_INDEX` if there is none. `ran_ps` is the CPU time that the
    running thread has used since it got the core.
    """
    thread_id = core.first_waiting_thread_id
    for _ in range(core.waiting_thread_count):
        thread = run.threads[thread_id]
        if is_eligible(core, thread.vruntime_ps, ran_ps):
            return thread_id
        thread_id = thread.next_waiting_thread_id
    return NULL_ROW_INDEX


def compute_cpu_time_since_dispatch_ps(run: RunState, core: CpuCore) -> Ps:
    """Return the CPU time that the running thread has used since it last got the core."""
    if core.running_thread_id == NULL_ROW_INDEX:
        return Ps(0)
    now_ps = run.now_ps
    # The allotted time less what remains of it. The thread does not run during a softirq.
    return core.running_thread_allotted_cpu_ps - min(
        core.running_thread_allotted_cpu_ps,
        max(0, core.running_thread_stop_at_ps - max(now_ps, core.softirq_until_ps)),
    )


def charge_cpu_time_to_vruntime(core: CpuCore, thread: CpuThread) -> None:
    """Add the CPU time that a thread has just used to its vruntime, and update its deadline."""
    thread.remaining_ps -= core.running_thread_allotted_cpu_ps
    thread.vruntime_ps += core.running_thread_allotted_cpu_ps
    thread.deadline_ps = compute_deadline_ps(thread, thread.vruntime_ps)
    core.vruntime_sum_ps += core.running_thread_allotted_cpu_ps


def enqueue_after_equal_deadlines(run: RunState, core: CpuCore, thread_id: ThreadId) -> None:
    """Add a thread to the run queue, after other threads with the same deadline."""
    insert_by_deadline(run, core, thread_id, run.threads[thread_id].deadline_ps + 1)


def enqueue_before_equal_deadlines(run: RunState, core: CpuCore, thread_id: ThreadId) -> None:
    """Add a thread to the run queue, before other threads with the same deadline."""
    insert_by_deadline(run, core, thread_id, run.threads[thread_id].deadline_ps)


def insert_by_deadline(run: RunState, core: CpuCore, thread_id: ThreadId, deadline_ps: Ps) -> None:
    """Add a thread to the run queue after all threads whose deadline is before `deadline_ps`.

    The tail is checked first: a new thread usually belongs there, and thousands may be waiting.
    """
    previous_id, next_id = NULL_ROW_INDEX, NULL_ROW_INDEX
    if core.waiting_thread_count > 0:
        if run.threads[core.last_waiting_thread_id].deadline_ps < deadline_ps:
            previous_id = core.last_waiting_thread_id
        else:
            next_id = core.first_waiting_thread_id
            while run.threads[next_id].deadline_ps < deadline_ps:
                previous_id, next_id = next_id, run.threads[next_id].next_waiting_thread_id
    run.threads[thread_id].next_waiting_thread_id = next_id
    if previous_id == NULL_ROW_INDEX:
        core.first_waiting_thread_id = thread_id
    else:
        run.threads[previous_id].next_waiting_thread_id = thread_id
    if next_id == NULL_ROW_INDEX:
        core.last_waiting_thread_id = thread_id
    core.waiting_thread_count += 1
    run.nodes[run.threads[thread_id].node_id].may_have_waiting_threads = 1


def dequeue_thread(run: RunState, core: CpuCore, thread_id: ThreadId) -> None:
    """Remove a thread from a core's run queue because it is about to run."""
    previous_id = NULL_ROW_INDEX
    current_id = core.first_waiting_thread_id
    while current_id != thread_id:
        previous_id, current_id = current_id, run.threads[current_id].next_waiting_thread_id
    thread = run.threads[thread_id]
    if previous_id == NULL_ROW_INDEX:
        core.first_waiting_thread_id = thread.next_waiting_thread_id
    else:
        run.threads[previous_id].next_waiting_thread_id = thread.next_waiting_thread_id
    if core.last_waiting_thread_id == thread_id:
        core.last_waiting_thread_id = previous_id
    core.waiting_thread_count -= 1


def dequeue_next_thread(run: RunState, core: CpuCore) -> ThreadId:
    """Remove the thread that runs next from the nonempty run queue of a core. Return its ID."""
    thread_id = pick_next_thread(run, core, Ps(0))
    dequeue_thread(run, core, thread_id)
    return thread_id


def rebase_vruntimes(core: CpuCore, thread: CpuThread) -> None:
    """Make a core's sum of virtual runtimes relative to a thread's, so that it stays small."""
    core.vruntime_sum_ps -= core.runnable_thread_count * (
        thread.vruntime_ps - core.base_vruntime_ps
    )
    core.base_vruntime_ps = thread.vruntime_ps
