"""One pass of SwarmKit's updater over the outdated slots of a service (update/updater.go).

Workers take the slots from a queue. They see each slot as it was when the pass began, although the
restart supervisor keeps replacing the tasks that fail. A worker keeps a task of the current spec if
the slot has one, however unhealthy that is, and stops the others. Otherwise it creates a task and
waits until that runs or ends. Only the tasks that the pass has created count as its failures.

The real behavior is reproduced by:
- validation/behavior/swarm-global-rollback-never-completes.sh
- validation/behavior/swarm-start-first-continue-stops-healthy-tasks.sh
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Generator, Sequence

import simpy

from netsim.core.time_units import PS_PER_S
from netsim.simulation.controlplane.managers.store import StoredService, StoredTask, TaskState
from netsim.simulation.controlplane.managers.tasks import TaskLifecycle
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext
from netsim.simulation.environment import SimpyProcessGenerator

#: How soon a pass notices a change of its tasks (20 ms). SwarmKit uses store events instead.
TASK_POLL_INTERVAL_PS = 20_000_000_000

#: The tasks of a slot, each with its desired state at the start of the pass.
_SlotSnapshot = dict[StoredTask, TaskState]


class Rollout(SwarmComponent):
    """Updates some slots of a service, and calls `on_failure` if too many new tasks fail.

    Attributes:
        revision: The version of the service that the slots get.
        config: The service's `update_config`, or its `rollback_config` in a rollback.
        is_canceled: Whether a newer version or a new leader has ended the pass.
        failed_task: The new task that has last counted as a failure.
    """

    def __init__(
        self,
        context: SwarmContext,
        tasks: TaskLifecycle,
        service: StoredService,
        slots: Sequence[Sequence[StoredTask]],
        on_failure: Callable[[Rollout], None],
    ) -> None:
        super().__init__(context)
        self.service = service
        self.revision = service.revisions[service.spec_version]
        self.is_rollback = service.update_state == "rollback_started"
        spec = service.spec
        self.config = spec.rollback_config if self.is_rollback else spec.update_config
        self.is_canceled = False
        self.failed_task: StoredTask | None = None
        self._tasks = tasks
        self._on_failure = on_failure
        self._queue = deque({task: task.desired_state for task in slot} for slot in slots)
        self._slot_count = len(slots)
        self._failure_count = 0
        self._has_failed = False
        # The new tasks that have not ended, with the time at which their worker let go of them.
        self._watched: dict[StoredTask, int | None] = {}

    def cancel(self) -> None:
        """End the pass. The tasks that it has created stay."""
        self.is_canceled = True
        self._queue.clear()
        self.context.notify_store_change()

    def skip_slots_after(self, count: int) -> list[StoredTask]:
        """Leave out the slots that still wait beyond the first `count`, and return their tasks."""
        skipped: list[StoredTask] = []
        while self._queue and self._slot_count > count:
            skipped += self._queue.pop()
            self._slot_count -= 1
        return skipped

    def run(self) -> Generator[simpy.Event, object, bool]:
        """Update the slots, and return whether the pass has neither failed nor been canceled."""
        config = self.config
        worker_count = min(config.parallelism or self._slot_count, self._slot_count)
        workers = [self.env.process(self._work()) for _ in range(worker_count)]
        self.env.process(self._watch_while_slots_wait())
        # Once the last slot is handed out, failures go unnoticed until all workers have finished.
        yield self.env.all_of(workers)
        monitor_ps = config.monitor if config.delay < config.monitor else config.delay + PS_PER_S
        end_ps = self.env.now_ps + monitor_ps
        self.env.call_later(monitor_ps, self.context.notify_store_change)
        self._count_failures(monitor_ps)
        while self.env.now_ps < end_ps and not self._is_stopped:
            yield from self._wait_for_change()
            self._count_failures(monitor_ps)
        return not self._is_stopped

    @property
    def _is_stopped(self) -> bool:
        return self._has_failed or self.is_canceled

    def _wait_for_change(self) -> SimpyProcessGenerator:
        return self.context.wait_for_poll_after_store_change(TASK_POLL_INTERVAL_PS)

    def _watch_while_slots_wait(self) -> SimpyProcessGenerator:
        while self._queue:
            self._count_failures(self.config.monitor)
            yield from self._wait_for_change()

    def _count_failures(self, monitor_ps: int) -> None:
        """Count the new tasks that have ended, for any reason, within `monitor_ps` of starting."""
        if self._is_stopped or self.config.failure_action == "continue":
            return
        for task in [task for task in self._watched if task.state > TaskState.RUNNING]:
            since_ps = self._watched.pop(task)
            if since_ps is None or self.env.now_ps - since_ps <= monitor_ps:
                self._failure_count += 1
                self.failed_task = task
        if self._failure_count / self._slot_count > self.config.max_failure_ratio:
            self._has_failed = True
            self._queue.clear()
            self._on_failure(self)

    def _work(self) -> SimpyProcessGenerator:
        while self._queue:
            slot = self._queue.popleft()
            yield from self._tasks.raft.commit()
            if self.is_canceled:
                return
            if kept := self._find_task_to_keep(slot):
                yield from self._keep_task(kept, slot)
            else:
                yield from self._replace_tasks(slot)
            yield self.env.timeout_ps(max(1, self.config.delay))
            if self._queue:  # In Swarm, this races with taking the next slot, and mostly wins.
                self._count_failures(self.config.monitor)

    def _find_task_to_keep(self, slot: _SlotSnapshot) -> StoredTask | None:
        """Return a task of the current spec that should run, or else one that waits to start."""
        wanted = [task for task in slot if slot[task] <= TaskState.RUNNING]
        current = [task for task in wanted if not self.store.is_outdated(task)]
        return max(current, key=slot.__getitem__, default=None)

    def _keep_task(self, kept: StoredTask, slot: _SlotSnapshot) -> SimpyProcessGenerator:
        others = {task: state for task, state in slot.items() if task is not kept}
        if _was_shut_down_meanwhile(others):
            return
        predecessor = self._shut_down(others)
        if slot[kept] < TaskState.RUNNING:  # This cuts its restart delay short.
            yield self._tasks.delay_start(kept, 0, predecessor)

    def _replace_tasks(self, slot: _SlotSnapshot) -> SimpyProcessGenerator:
        number = next(iter(slot)).slot
        starts_first = self.config.order == "start-first"
        if starts_first:
            new = self._tasks.create_task(self.service, number)
        elif _was_shut_down_meanwhile(slot):
            return
        else:
            new = self._tasks.create_task(self.service, number, predecessor=self._shut_down(slot))
        new.is_from_rollout = True
        self._watched[new] = None
        while new.state < TaskState.RUNNING and not self.is_canceled:
            yield from self._wait_for_change()
        if new in self._watched:
            self._watched[new] = self.env.now_ps
        if starts_first and new.state == TaskState.RUNNING and not self.is_canceled:
            yield from self._tasks.raft.commit()
            self._shut_down(slot)

    def _shut_down(self, slot: _SlotSnapshot) -> StoredTask | None:
        """Shut down the tasks of a slot, and return the one that a successor waits for."""
        wanted = [task for task in slot if task.desired_state <= TaskState.RUNNING]
        for task in wanted:
            task.times.outdated_ps = self.env.now_ps
            self._tasks.shut_down_task(task)
        return wanted[-1] if wanted else None


def _was_shut_down_meanwhile(slot: _SlotSnapshot) -> bool:
    """Return whether all tasks that the worker would stop are gone, so that it skips the slot."""
    wanted = [task for task in slot if slot[task] <= TaskState.RUNNING]
    return bool(wanted) and all(task.desired_state > TaskState.RUNNING for task in wanted)
