"""Rolling updates and rollbacks, which replace a service's tasks a few slots at a time."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from itertools import filterfalse

from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.scenario.schema.services import ServiceSpec
from netsim.simulation.controlplane.managers.jobs import JobOrchestrator
from netsim.simulation.controlplane.managers.store import StoredService, StoredTask, TaskState
from netsim.simulation.controlplane.recovery.failover_timeline import FailoverTimeline
from netsim.simulation.controlplane.recovery.pending_reasons import (
    MissingTaskCauseTracker,
    prepend_consequence_to_cause_message,
)
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext
from netsim.simulation.environment import SimpyProcessGenerator

#: How often an update checks its new task (20 ms). SwarmKit uses store events instead.
TASK_POLL_INTERVAL_PS = 20_000_000_000
#: How often an update checks for failures during its final monitoring period.
UPDATE_MONITOR_POLL_INTERVAL_PS = 5 * TASK_POLL_INTERVAL_PS


class ServiceUpdater(SwarmComponent):
    """Runs rolling updates and rollbacks of services. A new update cancels the one in progress."""

    def __init__(
        self,
        context: SwarmContext,
        jobs: JobOrchestrator,
        blockers: MissingTaskCauseTracker,
        failovers: FailoverTimeline,
    ) -> None:
        super().__init__(context)
        self.jobs = jobs
        self.orchestrator = jobs.orchestrator
        self.raft = jobs.raft
        self.tasks = jobs.tasks
        self.blockers = blockers
        self.failovers = failovers

    def scale(self, name: str, replicas: int) -> SimpyProcessGenerator:
        """Set the number of replicas. This is a new version, so it resumes a paused update."""
        service = self.store.services[name]
        # Requests that wait for a leader can resume in any order, but the newest one must win.
        service.replicas = replicas
        yield from self.raft.commit()
        yield from self.raft.commit()  # The orchestrator's reaction.
        service.revise(service.spec, keeps_containers=True)
        if service.update_state in (None, "completed", "rollback_completed"):
            service.update_state = None
            slots = self.orchestrator.reconcile_service(service)
            if not any(map(self._is_dirty, slots.values())):
                return
        self.env.process(self._roll_out(service, is_rollback=False))

    def update(
        self,
        name: str,
        spec: ServiceSpec,
        *,
        keeps_containers: bool = False,
    ) -> SimpyProcessGenerator:
        """Perform a rolling update of the service `name` to a new spec.

        With `keeps_containers`, it replaces only the tasks that violate new constraints.

        If the service is a job, it is instead run again with the new spec.
        """
        yield from self.raft.commit()
        service = self.store.services[name]
        if service.spec.is_job:
            self.jobs.rerun_job(service, spec)
        else:
            service.revise(spec, keeps_containers=keeps_containers)
            yield from self._roll_out(service, is_rollback=False)

    def rollback(self, name: str, *, is_automatic: bool = False) -> SimpyProcessGenerator:
        """Restore the previous version of a service. Only a manual rollback can be rolled back."""
        yield from self.raft.commit()
        service = self.store.services[name]
        if service.previous_version is None:
            self.log("no previous form", name)
        elif service.spec.is_job:
            self.jobs.rerun_job(service, service.revisions[service.previous_version].spec)
        else:
            service.switch_to(service.previous_version)
            if is_automatic:
                service.previous_version = None
            yield from self._roll_out(service, is_rollback=True)

    def _spare_unchanged_tasks(self, service: StoredService) -> None:
        """Stop expecting the exit of the tasks that already match the current spec."""
        kept = {x for x in service.tasks if x.is_runnable and not self.store.is_outdated(x)}
        for record in self.failovers.records:
            if record.verb in ("update", "rollback"):
                record.ended_tasks = tuple(task for task in record.ended_tasks if task not in kept)
        self.failovers.update_replacement_milestones()

    def _is_dirty(self, tasks: Sequence[StoredTask]) -> bool:
        return len(tasks) > 1 or any(map(self.store.is_outdated, tasks))

    def _roll_out(self, service: StoredService, *, is_rollback: bool) -> SimpyProcessGenerator:
        """Replace a service's outdated tasks with tasks of its current spec, a few at a time.

        If too many new tasks fail, the configured `failure_action` decides whether to pause,
        continue or roll back.
        """
        change_count = service.change_count
        service.update_state = "rollback_started" if is_rollback else "updating"
        slots = self.orchestrator.reconcile_service(service)
        self._spare_unchanged_tasks(service)
        self.context.notify_store_change()
        config = service.spec.rollback_config if is_rollback else service.spec.update_config
        monitor_ps = config.monitor if config.delay < config.monitor else config.delay + PS_PER_S
        dirty_slots = [tasks for tasks in slots.values() if self._is_dirty(tasks)]
        total = len(dirty_slots)
        has_failed = False
        exit_count = service.exit_count
        new_tasks: list[StoredTask] = []

        def should_stop() -> bool:
            nonlocal has_failed, exit_count
            if total and config.failure_action != "continue" and exit_count != service.exit_count:
                exit_count = service.exit_count
                failures = sum(_has_failed_within(task, monitor_ps) for task in new_tasks)
                has_failed |= failures / total > config.max_failure_ratio
            return has_failed or service.change_count != change_count

        def update_slots() -> SimpyProcessGenerator:
            while dirty_slots and not should_stop():
                slot = dirty_slots.pop(0)[0].slot
                yield from self.raft.commit()
                old_tasks = self.orchestrator.list_occupants(service, slot)
                if not old_tasks or service.change_count != change_count:
                    continue
                kept = next(filterfalse(self.store.is_outdated, old_tasks), None)
                if kept:
                    self.orchestrator.shut_down(task for task in old_tasks if task is not kept)
                    continue
                new = self._create_successor(service, old_tasks, config.order)
                new_tasks.append(new)
                yield from self._wait_until_started(new, should_stop)
                if config.order == "start-first" and new.state == TaskState.RUNNING:
                    yield from self.raft.commit()
                    self.orchestrator.shut_down(old_tasks)
                yield self.env.timeout_ps(max(1, config.delay))

        if parallelism := min(config.parallelism or total, total):
            yield self.env.all_of([self.env.process(update_slots()) for _ in range(parallelism)])
        end_ps = self.env.now_ps + monitor_ps
        while total and self.env.now_ps < end_ps and not should_stop():
            yield self.env.timeout_ps(
                min(UPDATE_MONITOR_POLL_INTERVAL_PS, end_ps - self.env.now_ps)
            )
        if service.change_count != change_count:
            return
        if has_failed and config.failure_action == "rollback" and not is_rollback:
            self.log("update failed, rolls back", service.name)
            self._record_rollback(service)
            yield from self.rollback(service.name, is_automatic=True)
            return
        result = "paused" if has_failed else "completed"
        self._record_result(service, result, is_rollback=is_rollback, had_outdated_tasks=total > 0)

    def _record_result(
        self, service: StoredService, result: str, *, is_rollback: bool, had_outdated_tasks: bool
    ) -> None:
        """Store and log the result of an update or a rollback: `paused` or `completed`."""
        if is_rollback:
            service.update_state = f"rollback_{result}"
            self.log(f"rollback {result}", service.name)
        else:
            service.update_state = result if had_outdated_tasks else None
            self.log(f"update {result}", service.name)

    def _wait_until_started(
        self, task: StoredTask, should_stop: Callable[[], bool]
    ) -> SimpyProcessGenerator:
        """Wait until a new task runs or has failed, or until the update stops."""
        while task.state < TaskState.RUNNING and task.is_runnable and not should_stop():
            yield from self.context.wait_for_poll_after_store_change(TASK_POLL_INTERVAL_PS)

    def _create_successor(
        self, service: StoredService, old_tasks: list[StoredTask], order: str
    ) -> StoredTask:
        """Create the task that replaces `old_tasks` in a rolling update, and return it.

        With the order "stop-first", the old tasks are shut down and the new task waits for that.
        With "start-first", the old tasks keep running for now.
        """
        if order == "start-first":
            return self.tasks.create_task(service, old_tasks[0].slot)
        self.orchestrator.shut_down(old_tasks)
        return self.tasks.create_task(service, old_tasks[0].slot, predecessor=old_tasks[0])

    def _record_rollback(self, service: StoredService) -> None:
        """Record in the failover record why a service update failed and was rolled back."""
        failure = self.blockers.last_failures.get(service.name)
        for record in reversed(self.failovers.records):
            if (record.verb, record.target) == ("update", service.name):
                record.is_rolled_back = True
                consequence = message("cause.rolled_back", service=service.name)
                record.cause = (
                    prepend_consequence_to_cause_message(failure.cause, consequence)
                    if failure
                    else None
                )
                return


def _has_failed_within(task: StoredTask, monitor_ps: int) -> bool:
    """Return whether a task failed or exited by itself within `monitor_ps` of starting."""
    return (
        task.ended_at_ps is not None
        and task.state != TaskState.SHUTDOWN
        and (task.started_at_ps is None or task.ended_at_ps - task.started_at_ps <= monitor_ps)
    )
