"""SwarmKit's restart supervisor (manager/orchestrator/restart/restart.go).

It applies the restart policy alike to tasks that exit, lose their node or are drained.
"""

from __future__ import annotations

from netsim.core.cause import CauseCode
from netsim.core.messages import message
from netsim.simulation.controlplane.managers.store import StoredTask, TaskState
from netsim.simulation.controlplane.managers.tasks import TaskLifecycle
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext


class RestartSupervisor(SwarmComponent):
    """Decides whether a task gets a successor, and creates it.

    Attributes:
        history: By service and slot, a spec version and the times of the restarts into it. Only
            the leader's memory holds this.
    """

    def __init__(self, context: SwarmContext, tasks: TaskLifecycle) -> None:
        super().__init__(context)
        self.tasks = tasks
        self.history: dict[tuple[str, int], tuple[int, list[int]]] = {}

    def restart(self, task: StoredTask) -> StoredTask | None:
        """Shut a task down, and return its successor, or None if the policy allows none."""
        service = self.store.services[task.service]
        key = (task.service, task.slot)
        task.has_succeeded = task.state == TaskState.COMPLETE
        self.tasks.shut_down_task(task)
        if setting := self.find_forbidding_setting(task):
            self._report_refusal(task, setting)
            return None
        if service.spec.restart_policy.max_attempts:
            if key not in self.history or self.history[key][0] != service.spec_version:
                self.history[key] = service.spec_version, []
            self.history[key][1].append(self.env.now_ps)
        service.restart_count += task.state > TaskState.RUNNING and self.env.now_ps >= 0
        if self.store.is_on_drained_node(task):
            return self.tasks.create_task(service, task.slot, predecessor=task)
        return self.tasks.create_task(service, task.slot, task.spec.restart_policy.delay)

    def find_forbidding_setting(self, task: StoredTask) -> str | None:
        """Return the key of a task's restart policy that denies it a successor, if any."""
        policy = task.spec.restart_policy
        if policy.condition == "none" or (policy.condition == "on-failure" and task.has_succeeded):
            return "condition"
        version, times_ps = self.history.get((task.service, task.slot), (None, []))
        if version != task.spec_version:
            return None
        # The window ends at the task's last report. For a running task, that is its start.
        end_ps = task.ended_at_ps or task.started_at_ps or self.env.now_ps
        attempts = sum(not policy.window or at_ps > end_ps - policy.window for at_ps in times_ps)
        return "max_attempts" if attempts >= policy.max_attempts else None

    def _report_refusal(self, task: StoredTask, key: str) -> None:
        value = getattr(task.spec.restart_policy, key)
        has_exited = task.state > TaskState.RUNNING
        setting = message("swarm.restart_policy", key=key, value=value)
        self.log("not restarted", task.name, setting)
        if has_exited:
            reason = message("cause.not_restarted", succeeded=task.has_succeeded, setting=setting)
        else:
            is_drained = self.store.is_on_drained_node(task)
            reason = message("cause.not_moved", is_drained=is_drained, setting=setting)
        code = CauseCode.EXIT_CODE if has_exited else CauseCode.RESTART_POLICY
        self.tasks.blockers.record_task_failure_cause(task, code, reason, is_final=True)
