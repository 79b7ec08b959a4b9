"""SwarmKit's orchestrators for replicated and global services (manager/orchestrator)."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterable

from netsim.simulation.controlplane.managers.restarts import RestartSupervisor
from netsim.simulation.controlplane.managers.store import StoredService, StoredTask, TaskState
from netsim.simulation.controlplane.managers.tasks import TaskLifecycle
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext
from netsim.simulation.environment import SimpyProcessGenerator

#: The tasks that occupy each slot. A slot is a replica number, or a node for a global service.
Slots = dict[int, list[StoredTask]]


class Orchestrator(SwarmComponent):
    """Keeps the desired slots of each service occupied."""

    def __init__(self, context: SwarmContext, tasks: TaskLifecycle) -> None:
        super().__init__(context)
        self.raft = tasks.raft
        self.tasks = tasks
        self.restarts = RestartSupervisor(context, tasks)
        self.raft.on_leader_change.append(self._on_leader_change)

    def replace_task(self, task: StoredTask) -> SimpyProcessGenerator:
        """Shut down a task that has exited or lost its node, and create a successor if needed."""
        yield from self.raft.commit()
        if task.desired_state > TaskState.RUNNING:
            return
        service = self.store.services[task.service]
        if len(service.list_wanted_tasks(task.slot)) > 1 or not self._is_usable(service, task.slot):
            self.tasks.shut_down_task(task)
        else:
            self.restarts.restart(task)

    def _is_usable(self, service: StoredService, slot: int) -> bool:
        """Return False for a global service's slot on a node that is down, drained or paused."""
        node = self.store.nodes[slot] if service.spec.is_global else None
        return node is None or (node.state != "down" and node.availability == "active")

    def list_occupants(self, service: StoredService, slot: int) -> list[StoredTask]:
        """Return the tasks that count as a slot's replica (restart.go, UpdatableTasksInSlot).

        A task that may not be restarted keeps its slot until an update or a rollback.
        """
        if slot not in service.tasks_by_slot or not self._is_usable(service, slot):
            return []
        wanted = service.list_wanted_tasks(slot)
        last = service.tasks_by_slot[slot][-1]
        if wanted or service.update_state == "rollback_started":
            return wanted
        return [last] if self.restarts.find_forbidding_setting(last) else []

    def reconcile_service(self, service: StoredService) -> Slots:
        """Fill and remove slots as the service's spec demands, and return the other slots."""
        slots = {k: x for k in service.tasks_by_slot if (x := self.list_occupants(service, k))}
        if service.spec.is_global:
            allowed = {node.index for node in self.store.ranking.eligible_nodes(service.spec)}
            missing = [k for k in sorted(allowed - slots.keys()) if self._is_usable(service, k)]
            for slot in sorted(service.tasks_by_slot.keys() - allowed):
                slots.pop(slot, None)
                self.shut_down(service.list_wanted_tasks(slot))
        else:
            free = [slot for slot in range(1, service.replicas + 1) if slot not in slots]
            missing = free[: max(0, service.replicas - len(slots))]
            slots = {k: slots[k] for k in sorted(_rank_slots(slots)[: service.replicas])}
            for slot in sorted(service.tasks_by_slot.keys() - {*slots, *missing}, reverse=True):
                for task in service.tasks_by_slot.pop(slot):
                    task.times.scaled_down_ps = self.env.now_ps
                    self.tasks.shut_down_task(task)
                self.channel.record_slot_removal(service.name, slot)
        for slot in missing:
            self.tasks.create_task(service, slot)
        return slots

    def reconcile_node(self, node: int) -> SimpyProcessGenerator:
        """Start global services on a node that has become available, and retry pending tasks."""
        yield from self.raft.commit()
        for service in self.store.services.values():
            if service.spec.mode != "global" or not self.store.nodes[node].accepts_tasks:
                continue
            tasks = self.list_occupants(service, node)
            # A rolling update will get to the tasks that still run.
            is_kept = service.update_state not in (None, "completed", "rollback_completed")
            if not any(
                (is_kept and x.is_runnable) or not self.store.is_outdated(x) for x in tasks
            ) and node in self.store.find_eligible_nodes(service):
                self.shut_down(tasks)
                self.tasks.create_task(service, node)
        self.tasks.scheduler.request_scheduling_pass()

    def shut_down(self, tasks: Iterable[StoredTask]) -> None:
        """Shut tasks down without successors."""
        for task in tasks:
            self.tasks.shut_down_task(task)

    def _on_leader_change(self, leader: int | None) -> None:
        """Refill the slots that were out of attempts, because a new leader counts from zero."""
        if leader is not None:
            names = dict.fromkeys(name for name, _ in self.restarts.history)
            self.restarts.history.clear()
            for name in names:
                if not self.store.services[name].spec.is_job:
                    self.reconcile_service(self.store.services[name])


def _rank_slots(slots: Slots) -> list[int]:
    """Order slots so that the first ones are spread over the nodes, and run if possible."""
    counts = Counter[int | None]()
    ranks = {}
    for slot in sorted(slots, key=lambda k: (slots[k][0].state != TaskState.RUNNING, k)):
        node = slots[slot][0].node if len(slots[slot]) == 1 else None
        counts[node] += 1
        ranks[slot] = math.inf if node is None else counts[node]
    return sorted(ranks, key=ranks.__getitem__)
