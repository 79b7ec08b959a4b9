"""Enforces the CPU limit of a task, as CFS bandwidth control does (kernel/sched/fair.c)."""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.cpu_speed import CPU_QUOTA_PERIOD_PS, CPU_QUOTA_SLICE_PS
from netsim.simulation.dataplane.handlers.cpu import eevdf, run_queue
from netsim.simulation.dataplane.handlers.engine import primitives
from netsim.simulation.dataplane.handlers.engine.registry import Event
from netsim.simulation.dataplane.randomness.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
)
from netsim.simulation.dataplane.tables import CpuCore, CpuQuota, CpuThread, RunState
from netsim.simulation.dataplane.tables.ids import Ps, ThreadId

THROTTLED_CORE_MASK_BITS = 62  # Cores that are this far apart share a bit in a mask.


def take_cpu_quota_ps(run: RunState, quota: CpuQuota, wanted_ps: Ps) -> Ps:
    """Take up to `wanted_ps` of CPU time from a task's quota, and return the amount."""
    period_index = run.now_ps // CPU_QUOTA_PERIOD_PS
    if period_index != quota.period_index:
        start_quota_period(run, quota, period_index)
    taken_ps = Ps(max(0, min(wanted_ps, quota.remaining_ps, CPU_QUOTA_SLICE_PS)))
    quota.remaining_ps -= taken_ps
    return taken_ps


def throttle_thread(run: RunState, core: CpuCore, thread_id: ThreadId) -> None:
    """Suspend a thread until the next quota period because its task has used up its CPU limit.

    The thread joins the task's queue of throttled threads, which `threads.unthrottle_task` resumes
    in order. That preserves fairness, so the thread's scheduler credit (EEVDF lag) is reset to 0.
    """
    thread = run.threads[thread_id]
    quota = run.cpu_quotas[thread.quota_id]
    record_throttling(run, quota, thread.core_index)
    eevdf.remove_thread_from_mean_vruntime(core, thread)
    thread.lag_ps = Ps(0)
    run_queue.append_thread(run, quota.throttled_threads, thread_id)
    quota.throttled_thread_count += 1
    if quota.throttled_thread_count == 1:
        primitives.schedule_event(
            run,
            Ps((quota.period_index + 1) * CPU_QUOTA_PERIOD_PS),
            SimultaneousEventPriority.FINISH,
            derive_key(thread.entity_key, RandomKeyPurpose.THROTTLE, thread.core_index),
            Event.unthrottle_task(thread.server_id),
        )


def refund_unused_cpu_quota(run: RunState, thread: CpuThread, unused_ps: Ps) -> None:
    """Return unused CPU time to the quota of a thread's task."""
    if thread.quota_id != NULL_ROW_INDEX:
        run.cpu_quotas[thread.quota_id].remaining_ps += unused_ps


def start_quota_period(run: RunState, quota: CpuQuota, period_index: int) -> None:
    """Refill a task's CPU quota when it first runs in a period, and count the period.

    The kernel's period timer stops only after a whole idle period, which nr_periods also counts
    (do_sched_cfs_period_timer in kernel/sched/fair.c).
    """
    if primitives.is_in_measured_period(run):
        quota.active_period_count += 1 if period_index == quota.period_index + 1 else 2
    quota.period_index = period_index
    quota.remaining_ps = quota.budget_ps
    quota.throttled_core_mask = 0


def record_throttling(run: RunState, quota: CpuQuota, core_index: int) -> None:
    """Record in the statistics that a task is throttled on a core until its quota period ends.

    As in the kernel's `cpu.stat`, the time counts once for each core, however many threads wait.
    """
    quota.last_throttled_ps = run.now_ps
    core_bit = 1 << (core_index % THROTTLED_CORE_MASK_BITS)
    if primitives.is_in_measured_period(run) and quota.throttled_core_mask & core_bit == 0:
        quota.throttled_period_count += quota.throttled_core_mask == 0
        quota.throttled_ps += (quota.period_index + 1) * CPU_QUOTA_PERIOD_PS - run.now_ps
        quota.throttled_core_mask |= core_bit
