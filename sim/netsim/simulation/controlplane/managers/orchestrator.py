"""SwarmKit's orchestrators for replicated and global services, and the restart policy."""

from __future__ import annotations

from collections import Counter
from itertools import count

from netsim.core.cause import CauseCode
from netsim.core.messages import message
from netsim.simulation.controlplane.context import SwarmComponent, SwarmContext
from netsim.simulation.controlplane.managers.raft import RaftGroup
from netsim.simulation.controlplane.managers.store import StoredService, StoredTask, TaskState
from netsim.simulation.controlplane.managers.tasks import TaskLifecycle
from netsim.simulation.controlplane.pending_reasons import MissingTaskCauseTracker
from netsim.simulation.environment import SimpyProcessGenerator


class Orchestrator(SwarmComponent):
    """Keeps each service at its desired number of tasks. Every change waits for a Raft commit."""

    def __init__(
        self,
        context: SwarmContext,
        raft: RaftGroup,
        tasks: TaskLifecycle,
        blockers: MissingTaskCauseTracker,
    ) -> None:
        super().__init__(context)
        self.raft = raft
        self.tasks = tasks
        self.blockers = blockers
        self._scale_request_numbers = count()
        self._newest_scale_request_by_service: dict[str, int] = {}

    def replace_task(self, task: StoredTask) -> SimpyProcessGenerator:
        """Shut down a task that has exited or lost its node, and create a successor if needed."""
        yield from self.raft.commit()
        if task.desired_state > TaskState.RUNNING:
            return
        service = self.store.services[task.service]
        has_exited = task.state > TaskState.RUNNING
        self.tasks.shut_down_task(task)
        if service.has_other_task_in_slot(task):
            return
        if service.spec.is_global:
            if self.store.nodes[task.slot].is_down_or_drained:
                return
        elif (
            task.slot > service.replicas
            and len(service.group_runnable_tasks_by_slot()) >= service.replicas
        ):
            self.channel.record_slot_removal(service.name, task.slot)
            return
        if has_exited:
            if not self.should_restart(service, task):
                self.report_not_restarted(task)
                return
            service.restart_times_ps.setdefault(task.slot, []).append(self.env.now_ps)
        if self.store.is_on_drained_node(task):
            self.tasks.create_task(service, task.slot, predecessor=task)
        else:
            self.tasks.create_task(service, task.slot, service.spec.restart_policy.delay)

    def should_restart(self, service: StoredService, task: StoredTask) -> bool:
        """Return whether the service's restart policy allows restarting a task that has exited."""
        policy = service.spec.restart_policy
        if _is_restart_excluded_by_condition(policy.condition, task):
            return False
        if not policy.max_attempts:
            return True
        attempts = sum(
            not policy.window or at_ps > self.env.now_ps - policy.window
            for at_ps in service.restart_times_ps.get(task.slot, ())
        )
        return attempts < policy.max_attempts

    def report_not_restarted(self, task: StoredTask) -> None:
        """Log which setting of the restart policy prevents a task from being restarted."""
        policy = task.spec.restart_policy
        key = (
            "condition"
            if _is_restart_excluded_by_condition(policy.condition, task)
            else "max_attempts"
        )
        setting = message("swarm.restart_policy", key=key, value=getattr(policy, key))
        self.log("not restarted", task.name, setting)
        succeeded = task.state == TaskState.COMPLETE
        reason = message("cause.not_restarted", succeeded=succeeded, setting=setting)
        self.blockers.record_task_failure_cause(task, CauseCode.EXIT_CODE, reason, is_final=True)

    def reconcile_node(self, node: int) -> SimpyProcessGenerator:
        """Start global services on a node that has become available, and retry pending tasks."""
        yield from self.raft.commit()
        for service in self.store.services.values():
            if (
                service.spec.mode == "global"
                and not any(task.is_runnable and task.node == node for task in service.tasks)
                and node in self.store.find_eligible_nodes(service)
            ):
                self.tasks.create_task(service, node)
        self.tasks.scheduler.request_scheduling_pass()

    def scale(self, name: str, replicas: int) -> SimpyProcessGenerator:
        """Set the number of replicas of a service.

        Scaling up fills the lowest free slots. Scaling down first removes tasks that are not
        running, then those on the nodes with the most replicas.
        """
        # Requests that wait for a leader can resume in any order, but the newest one must win.
        request_number = next(self._scale_request_numbers)
        yield from self.raft.commit()
        if request_number < self._newest_scale_request_by_service.get(name, 0):
            return
        self._newest_scale_request_by_service[name] = request_number
        service = self.store.services[name]
        service.replicas = replicas
        yield from self.raft.commit()
        if request_number < self._newest_scale_request_by_service[name]:
            return
        slots = service.group_runnable_tasks_by_slot()
        free_slots = (slot for slot in range(1, replicas + len(slots) + 1) if slot not in slots)
        for _ in range(replicas - len(slots)):
            self.tasks.create_task(service, next(free_slots))
        per_node = Counter(task.node for tasks in slots.values() for task in tasks)
        for _ in range(len(slots) - replicas):
            slot = max(
                slots,
                key=lambda k: (
                    slots[k][0].state != TaskState.RUNNING,
                    per_node[slots[k][0].node],
                    k,
                ),
            )
            for task in slots.pop(slot):
                per_node[task.node] -= 1
                task.times.scaled_down_ps = self.env.now_ps
                self.tasks.shut_down_task(task)
            self.channel.record_slot_removal(name, slot)


def _is_restart_excluded_by_condition(condition: str, task: StoredTask) -> bool:
    return condition == "none" or (condition == "on-failure" and task.state == TaskState.COMPLETE)
