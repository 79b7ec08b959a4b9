"""SwarmKit's orchestrators for replicated and global services (manager/orchestrator).

A slot is a replica number, or a node for a global service. The orchestrators fill and remove slots.
They leave the tasks that end to the restart supervisor, and outdated ones to the updater.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterable

from netsim.simulation.controlplane.managers.restarts import RestartSupervisor
from netsim.simulation.controlplane.managers.store import StoredService, StoredTask, TaskState
from netsim.simulation.controlplane.managers.tasks import TaskLifecycle
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext
from netsim.simulation.environment import SimpyProcessGenerator

#: The tasks that occupy each slot.
_Slots = dict[int, list[StoredTask]]


class Orchestrator(SwarmComponent):
    """Keeps the desired slots of each service occupied."""

    def __init__(self, context: SwarmContext, tasks: TaskLifecycle) -> None:
        super().__init__(context)
        self.raft = tasks.raft
        self.tasks = tasks
        self.restarts = RestartSupervisor(context, tasks)

    def replace_task(self, task: StoredTask) -> SimpyProcessGenerator:
        """Shut down a task that has exited or lost its node, and create a successor if needed.

        The task is restarted even if its slot has another one, as during a start-first update.
        """
        write = self.raft.submit("orchestrator", [task])
        yield write.done
        if task.desired_state > TaskState.RUNNING:
            return
        service = self.store.services[task.service]
        if service.spec.is_global and not self._wants_global_task(service, task.slot):
            self.tasks.shut_down_task(task)
        else:
            self.restarts.restart(task, write.started_ps)

    def _wants_global_task(self, service: StoredService, node: int) -> bool:
        stored = self.store.nodes[node]
        if stored.state == "down" or stored.availability != "active":
            return False
        return self.store.meets_constraints(node, service.spec)

    def reconcile_service(self, service: StoredService) -> list[list[StoredTask]]:
        """Fill and remove slots as the service's spec demands. Return the other slots' tasks."""
        occupants = {x: self.restarts.list_occupants(service, x) for x in service.tasks_by_slot}
        slots = {slot: tasks for slot, tasks in sorted(occupants.items()) if tasks}
        if service.spec.is_global:
            return self._reconcile_global_service(service, slots)
        return self._reconcile_replicated_service(service, slots)

    def _reconcile_global_service(
        self, service: StoredService, slots: _Slots
    ) -> list[list[StoredTask]]:
        kept = []
        for node, stored in enumerate(self.store.nodes):
            if stored.is_down_or_drained or not self.store.meets_constraints(node, service.spec):
                self._shut_down(slots.get(node, ()))
            elif stored.availability == "pause":
                continue
            elif node in slots:
                kept.append(slots[node])
            else:
                self.tasks.create_task(service, node)
        return kept

    def _reconcile_replicated_service(
        self, service: StoredService, slots: _Slots
    ) -> list[list[StoredTask]]:
        free = [slot for slot in range(1, service.replicas + 1) if slot not in slots]
        missing = free[: max(0, service.replicas - len(slots))]
        for slot in sorted(service.tasks_by_slot.keys() - {*slots, *missing}):
            del service.tasks_by_slot[slot]
            self.channel.record_slot_removal(service.name, slot)
        for slot in sorted(_rank_slots(slots)[service.replicas :], reverse=True):
            # The slot's earlier tasks stay in the store, and one of them may occupy it again.
            for task in slots.pop(slot):
                self.tasks.remove_task(task)
            self.channel.record_slot_removal(service.name, slot)
        for slot in missing:
            self.tasks.create_task(service, slot)
        return list(slots.values())

    def reconcile_node(self, node: int) -> SimpyProcessGenerator:
        """Give an available node a current task of each global service, and retry pending tasks.

        This replaces an outdated task at once, even if the update of its service is paused.
        """
        if any(service.spec.is_global for service in self.store.services.values()):
            yield from self.raft.commit("orchestrator")
        for service in self.store.services.values():
            if service.spec.mode == "global" and self._wants_global_task(service, node):
                tasks = self.restarts.list_occupants(service, node)
                current = [task for task in tasks if not self.store.is_outdated(task)]
                self._shut_down(task for task in tasks if task not in current[:1])
                if not current:
                    self.tasks.create_task(service, node)
        self.tasks.scheduler.request_scheduling_pass()

    def _shut_down(self, tasks: Iterable[StoredTask]) -> None:
        for task in tasks:
            self.tasks.shut_down_task(task)


def _rank_slots(slots: _Slots) -> list[int]:
    """Order slots so that the first ones are spread over the nodes, and run if possible."""
    running = {x for x in slots if any(task.state == TaskState.RUNNING for task in slots[x])}
    counts = Counter[int | None]()
    ranks = {}
    for slot in sorted(slots, key=lambda slot: (slot not in running, slot)):
        node = slots[slot][0].node if len(slots[slot]) == 1 else None
        counts[node] += 1
        ranks[slot] = math.inf if node is None else counts[node]
    return sorted(ranks, key=ranks.__getitem__)
