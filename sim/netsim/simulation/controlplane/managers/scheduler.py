"""SwarmKit's scheduler, which assigns pending tasks to nodes in debounced batches."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Sequence

from netsim.network.model.entities import SwarmNode
from netsim.simulation.controlplane.managers.allocator import AddressAllocator
from netsim.simulation.controlplane.managers.raft import RaftGroup
from netsim.simulation.controlplane.managers.store import StoredService, StoredTask, TaskState
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext
from netsim.simulation.environment import SimpyProcessGenerator


class TaskScheduler(SwarmComponent):
    """Models SwarmKit's scheduler, which assigns pending tasks to nodes.

    It calls `on_scheduled` with each task that it has assigned.

    `netsim.network.model.ranking` has the filters and the ranking of nodes.

    Attributes:
        replicas_by_node: The number of runnable tasks, by service and node name.
        pending_tasks: The tasks that are waiting for a node.
        dropped_tasks: Pending tasks that found no node after their service got a new version, as
            by scaling. Only a new leader looks at them again (scheduler.go, noSuitableNode).
        on_unschedulable: Callbacks that receive, after each batch, the first task of each service
            that fits on no node.
    """

    def __init__(
        self,
        context: SwarmContext,
        raft: RaftGroup,
        allocator: AddressAllocator,
        on_scheduled: Callable[[StoredTask], None],
    ) -> None:
        super().__init__(context)
        self.raft = raft
        self.allocator = allocator
        self.ranking = self.store.ranking
        self._on_scheduled = on_scheduled
        self.on_unschedulable: list[Callable[[StoredTask], None]] = []
        self.replicas_by_node: dict[str, Counter[str]] = defaultdict(Counter)
        self.pending_tasks: list[StoredTask] = []
        self.dropped_tasks: set[StoredTask] = set()
        raft.on_leader_change.append(lambda _: self.dropped_tasks.clear())
        self._counted_tasks: set[StoredTask] = set()
        self._reserving_tasks: set[StoredTask] = set()
        self._debounce_start_ps: int | None = None
        self._trigger_count = 0

    def adopt_initial_tasks(self, tasks: Sequence[StoredTask]) -> None:
        """Count the replicas and reserved resources of a service's initial tasks."""
        self._counted_tasks.update(tasks)
        self._reserving_tasks.update(tasks)
        replicas = self.replicas_by_node[tasks[0].service]
        for node, count in Counter(task.node for task in tasks if task.node is not None).items():
            self.ranking.add_tasks(self.ranking.nodes[node], tasks[0].spec, replicas, count)

    def update_node_reservations(self, task: StoredTask) -> None:
        """Update a node's task count and reservations after a task's state has changed.

        A task that is shutting down no longer counts as a replica, but it keeps its reserved
        resources and host ports until it has exited.
        """
        if task.node is None:
            return
        node = self.ranking.nodes[task.node]
        counts = task.is_runnable
        if counts != (task in self._counted_tasks):
            self._counted_tasks ^= {task}
            self.ranking.count_tasks(node, self.replicas_by_node[task.service], 1 if counts else -1)
        reserves = task.state <= TaskState.RUNNING
        if reserves != (task in self._reserving_tasks):
            self._reserving_tasks ^= {task}
            self.ranking.reserve_resources(node, task.spec, 1 if reserves else -1)

    def submit(self, task: StoredTask) -> None:
        """Queue a task for scheduling.

        The task of a global service already has a node, but must still pass the placement filters.
        """
        task.state = TaskState.PENDING
        self.pending_tasks.append(task)
        self.request_scheduling_pass()

    def request_scheduling_pass(self) -> None:
        """Schedule the pending tasks after a short debounce delay. Each call restarts the delay."""
        if not self.pending_tasks:
            return
        self._trigger_count += 1
        if self._debounce_start_ps is None:
            self._debounce_start_ps = self.env.now_ps
        deadline_ps = self._debounce_start_ps + self.constants.scheduler_max_latency_ps
        delay_ps = min(self.constants.scheduler_debounce_ps, deadline_ps - self.env.now_ps)
        self.env.process(self._schedule_batch_after_debounce(max(1, delay_ps), self._trigger_count))

    def _schedule_batch_after_debounce(
        self, delay_ps: int, trigger_count: int
    ) -> SimpyProcessGenerator:
        yield self.env.timeout_ps(delay_ps)
        if trigger_count == self._trigger_count:
            self._debounce_start_ps = None
            yield from self.raft.commit()
            self._schedule_batch()

    def _schedule_batch(self) -> None:
        batch, self.pending_tasks = self.pending_tasks, []
        allowed: dict[tuple[str, int], list[SwarmNode]] = {}
        best: list[SwarmNode] = []
        ranked_for = None
        for task in batch:
            if task.desired_state > TaskState.RUNNING:
                # This releases tasks that wait for this one (scheduler.go, noSuitableNode).
                task.state = TaskState.SHUTDOWN
                self.context.notify_store_change()
                continue
            if task in self.dropped_tasks:
                self.pending_tasks.append(task)
                continue
            key = (task.service, task.spec_version)
            if key not in allowed:
                allowed[key] = self.ranking.eligible_nodes(task.spec)
            # Without placement preferences, a task changes only its own node's rank, so the other
            # tied nodes remain the best for the next task.
            if not best or ranked_for != (key, task.node) or task.spec.placement.preferences:
                best = self._find_best_nodes(task, allowed[key])
                ranked_for = (key, task.node)
            if best:
                self._assign(task, best.pop(self._pick_random_tied_node(range(len(best)))).index)
            else:
                self.pending_tasks.append(task)
                is_old = task.spec_version < self.store.services[task.service].spec_version
                if is_old and task.node is None and not task.is_start_delayed:
                    self.dropped_tasks.add(task)
        for task in {task.service: task for task in reversed(self.pending_tasks)}.values():
            for callback in self.on_unschedulable:
                callback(task)

    def _find_best_nodes(self, task: StoredTask, allowed: list[SwarmNode]) -> list[SwarmNode]:
        """Return the nodes among `allowed` that are equally the best choice for a task.

        The list is empty if no node can take the task.
        """
        nodes = self.store.nodes
        replicas = self.replicas_by_node[task.service]
        candidates = allowed if task.node is None else [self.ranking.nodes[task.node]]
        available = [node for node in candidates if nodes[node.index].accepts_tasks]
        fitting = self.ranking.nodes_with_capacity(available, task.spec, replicas)
        if not fitting:
            return []
        faulty = self._find_nodes_with_repeated_task_failures(
            self.store.services[task.service], task.spec_version
        )
        return self.ranking.find_best_nodes_for_next_task(
            fitting, allowed, task.spec, replicas, faulty, self._pick_random_tied_node
        )

    def _assign(self, task: StoredTask, node: int) -> None:
        task.node = node
        task.state = TaskState.ASSIGNED
        self.store.nodes[node].tasks.add(task)
        self.update_node_reservations(task)
        attachments = len(self.allocator.balancer_addresses)
        self.allocator.attach_node_to_task_networks(task)
        self.raft.charge("attach", len(self.allocator.balancer_addresses) - attachments)
        self.raft.charge("assign")
        self._on_scheduled(task)

    def _pick_random_tied_node(self, tied: Sequence[int]) -> int:
        return self.rng.choice("scheduler", "alike", tied)

    def _find_nodes_with_repeated_task_failures(
        self, service: StoredService, version: int
    ) -> dict[str, int]:
        """Return the nodes on which tasks of one version of a service have failed repeatedly.

        The result maps each node's name to its number of recent failures.
        """
        since_ps = self.env.now_ps - self.constants.failure_window_ps
        faulty = {}
        for (node, failed_version), times_ps in service.failure_times_ps.items():
            count = sum(at_ps > since_ps for at_ps in times_ps)
            if failed_version == version and count >= self.constants.max_node_failures:
                faulty[self.underlay.names[node]] = count
        return faulty
