"""Runs the periodic checks of a healthy task as dockerd does (Moby daemon/health.go).

A check has up to three steps. dockerd starts an exec, which uses CPU time on the node. The command
runs in the container, under its CPU limit. If it calls the service, its request then waits for a
worker like any other. The timeout covers the last two steps, and the next check starts one
interval after this one has ended.
"""

from netsim.core.jit.compiled import entry_point
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.simulation.dataplane.handlers.application.servers.workers import (
    assign_worker_to_health_check,
    take_idle_worker,
)
from netsim.simulation.dataplane.handlers.cpu.threads import create_thread, start_cpu_work
from netsim.simulation.dataplane.handlers.engine import primitives
from netsim.simulation.dataplane.handlers.engine.draws import draw_uniform
from netsim.simulation.dataplane.handlers.engine.opcodes import NotificationKind
from netsim.simulation.dataplane.handlers.engine.registry import Event, Work, event
from netsim.simulation.dataplane.randomness.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
)
from netsim.simulation.dataplane.tables import (
    NEVER,
    HealthCheckStep,
    Operation,
    RunState,
    has_exited,
)
from netsim.simulation.dataplane.tables.applications import HealthCheckRow
from netsim.simulation.dataplane.tables.ids import HealthCheckId, Ps, ThreadId, WorkerId


@entry_point
def schedule_first_health_check(
    run: RunState, check_id: HealthCheckId, has_random_phase: int
) -> None:
    """Schedule a task's first Docker health check one check interval from now.

    If `has_random_phase` is nonzero, the check starts at a random time within that interval
    instead.
    """
    check = run.health_checks[check_id]
    delay_ps = check.interval_ps
    if has_random_phase:
        delay_ps = Ps(delay_ps * draw_uniform(run, check.entity_key, 0))
    check.failing_streak = 0
    start_timer(run, check_id, HealthCheckStep.INTERVAL, delay_ps)


def start_timer(run: RunState, check_id: HealthCheckId, step: int, delay_ps: Ps) -> None:
    """Move a health check to the `HealthCheckStep` `step`, and set its timer to `delay_ps`.

    The timer starts the next check or times out the current one. It replaces any earlier timer.
    """
    check = run.health_checks[check_id]
    check.step = step
    check.timer_at_ps = run.now_ps + delay_ps
    check.worker_id = NULL_ROW_INDEX
    primitives.schedule_event(
        run,
        check.timer_at_ps,
        SimultaneousEventPriority.TIMEOUT,
        check.entity_key,
        Event.handle_check_timer(check_id),
    )


def is_task_running(run: RunState, check: HealthCheckRow) -> bool:
    """Return whether the checked task is running. Otherwise its check ignores all events."""
    return not has_exited(run.servers[check.server_id].process_epoch)


@event(unit="health_checks")
def handle_check_timer(run: RunState, check_id: HealthCheckId) -> None:
    """Start the next health check, or fail the current one because of its timeout."""
    check = run.health_checks[check_id]
    if is_task_running(run, check) and check.timer_at_ps == run.now_ps:
        if check.step == HealthCheckStep.INTERVAL:
            start_health_check_exec(run, check_id)
        else:
            finish_check(run, check_id, has_passed=False)


@event(unit="health_checks")
def start_check_command(run: RunState, check_id: HealthCheckId) -> None:
    """Run a health check's command, once Docker has launched it."""
    check = run.health_checks[check_id]
    if is_task_running(run, check) and check.step == HealthCheckStep.EXEC:
        start_timer(run, check_id, HealthCheckStep.COMMAND, check.timeout_ps)
        done = Event.finish_check_command(check_id)
        start_check_cpu_work_if_idle(run, check.command_thread_id, check.command_cpu_ps, done)


@event(unit="health_checks", work=Work.IGNORES_THREAD_LIMIT)
def finish_check_command(run: RunState, check_id: HealthCheckId) -> None:
    """Pass a health check whose command has run, or send its request if it has one."""
    check = run.health_checks[check_id]
    if is_task_running(run, check) and check.step == HealthCheckStep.COMMAND:
        if check.calls_service:
            send_request_to_task(run, check_id)
        else:
            finish_check(run, check_id, has_passed=True)


@event(unit="health_checks")
def start_check_request(run: RunState, check_id: HealthCheckId, worker_id: WorkerId) -> None:
    """Let a worker process a health check's request."""
    check = run.health_checks[check_id]
    if is_task_running(run, check):
        done = Event.finish_check_request(check_id, worker_id)
        start_cpu_work(run, run.workers[worker_id].thread_id, check.request_cpu_ps, done)


@event(unit="health_checks")
def finish_check_request(run: RunState, check_id: HealthCheckId, worker_id: WorkerId) -> None:
    """Free the worker, and pass the health check unless it has timed out."""
    check = run.health_checks[check_id]
    if is_task_running(run, check):
        primitives.push_operation(run, Event.release_worker(check.server_id, worker_id))
        if worker_id == check.worker_id:
            finish_check(run, check_id, has_passed=True)


def start_health_check_exec(run: RunState, check_id: HealthCheckId) -> None:
    """Begin a health check with the CPU work that dockerd, containerd and runc need to launch it.

    This work runs on the task's node, and does not count toward the task's CPU limit.
    """
    check = run.health_checks[check_id]
    if check.exec_thread_id == NULL_ROW_INDEX:
        server = run.servers[check.server_id]
        key = derive_key(check.entity_key, RandomKeyPurpose.DOCKERD, 0)
        check.exec_thread_id = create_thread(run, key, server.node_id)
        check.command_thread_id = create_thread(
            run, check.entity_key, server.node_id, server.quota_id, check.server_id
        )
    check.step = HealthCheckStep.EXEC
    check.timer_at_ps = NEVER
    done = Event.start_check_command(check_id)
    start_check_cpu_work_if_idle(run, check.exec_thread_id, check.exec_cpu_ps, done)


def start_check_cpu_work_if_idle(
    run: RunState, thread_id: ThreadId, cost_ps: Ps, done: Operation
) -> None:
    """Start `cost_ps` of CPU work for a health check on a thread, unless the thread is busy.

    The operation `done` runs when the work has finished. A busy thread is still working for
    an earlier, abandoned check, and the end of that work then counts for the current check.
    """
    if run.threads[thread_id].remaining_ps == 0:
        start_cpu_work(run, thread_id, cost_ps, done)


def send_request_to_task(run: RunState, check_id: HealthCheckId) -> None:
    """Pass a health check's request to an idle worker of the checked task, or queue it there.

    The task serves a queued request even if the health check has timed out by then.
    """
    check = run.health_checks[check_id]
    server = run.servers[check.server_id]
    check.step = HealthCheckStep.REQUEST
    primitives.count_arrival_at_resource(run, server.resource_counters_id)
    worker_id = take_idle_worker(run, check.server_id)
    if worker_id == NULL_ROW_INDEX:
        op = Event.start_check_request.opcode
        primitives.append_queue_entry(run, server.waiting_attempts, check.timer_at_ps, check_id, op)
    else:
        assign_worker_to_health_check(run, worker_id, check.timer_at_ps, check_id)


def finish_check(run: RunState, check_id: HealthCheckId, *, has_passed: bool) -> None:
    """Record whether a health check has passed, and schedule the next one an interval later.

    The task is reported as unhealthy when its consecutive failures reach the `retries` setting.
    """
    check = run.health_checks[check_id]
    check.failing_streak = 0 if has_passed else check.failing_streak + 1
    if run.now_ps < run.duration_ps:
        check.finished_count += 1
        check.timeout_count += not has_passed
        if check.failing_streak == check.retries:
            check.unhealthy_count += 1
            primitives.notify(run, NotificationKind.TASK_UNHEALTHY, check_id, 0)
    start_timer(run, check_id, HealthCheckStep.INTERVAL, check.interval_ps)
