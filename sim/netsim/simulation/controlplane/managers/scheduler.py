"""SwarmKit's scheduler, which assigns pending tasks to nodes in debounced batches."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Sequence

from netsim.core.grouping import group_by_key
from netsim.network.model.batches import place_batch
from netsim.simulation.controlplane.managers.allocator import AddressAllocator
from netsim.simulation.controlplane.managers.raft import RaftGroup
from netsim.simulation.controlplane.managers.store import StoredService, StoredTask, TaskState
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext
from netsim.simulation.environment import SimpyProcessGenerator


class TaskScheduler(SwarmComponent):
    """Models SwarmKit's scheduler, which assigns pending tasks to nodes.

    It calls `on_scheduled` with each task that it has assigned.

    A pass first checks the tasks of global services on their nodes. It then takes the other
    services in random order, and places all tasks of one version as a batch. The algorithm is in
    `netsim.network.model.batches`.

    Attributes:
        replicas_by_node: The number of runnable tasks, by service and node name.
        pending_tasks: The tasks that are waiting for a node, even if they were shut down.
        dropped_tasks: Pending tasks that found no node after their service got a new version, as
            by scaling. Only a change of the task or a new leader has them looked at again
            (scheduler.go, noSuitableNode).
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
        if task.node is None or task.state < TaskState.ASSIGNED:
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

    def release_addresses(self, task: StoredTask) -> None:
        """Free the IP addresses of a task, and queue the tasks that were waiting for them."""
        for unblocked in self.allocator.release(task):
            self.submit(unblocked)

    def reconsider(self, task: StoredTask) -> None:
        """Look at a task without a node again, because its desired state has changed."""
        self.dropped_tasks.discard(task)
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
        self.env.process(self._schedule_after_debounce(max(1, delay_ps), self._trigger_count))

    def _schedule_after_debounce(self, delay_ps: int, trigger_count: int) -> SimpyProcessGenerator:
        yield self.env.timeout_ps(delay_ps)
        if trigger_count == self._trigger_count:
            self._debounce_start_ps = None
            yield from self.raft.commit("scheduler", self.pending_tasks)
            self._schedule_pending_tasks()

    def _schedule_pending_tasks(self) -> None:
        nodes = zip(self.underlay.names, self.store.nodes, strict=True)
        unavailable = {name for name, node in nodes if not node.accepts_tasks}
        pending = (task for task in self.pending_tasks if task.state == TaskState.PENDING)
        queued = [task for task in pending if task not in self.dropped_tasks]
        for task in queued:
            if task.is_removed:  # The task reaper deletes it.
                self._end_without_node(task)
            elif task.node is not None and self._can_take(task.node, task):
                self._assign(task, task.node)
        unassigned = (x for x in queued if x.state == TaskState.PENDING and x.node is None)
        batches = group_by_key(((x.service, x.spec_version, x.is_runnable), x) for x in unassigned)
        for tasks in self.rng.shuffle("scheduler", "service order", batches.values()):
            self._schedule_batch(tasks, unavailable)
        self.pending_tasks = [x for x in self.pending_tasks if x.state == TaskState.PENDING]
        first_tasks = {x.service: x for x in reversed(self.pending_tasks) if x.is_runnable}
        for task in first_tasks.values():
            for callback in self.on_unschedulable:
                callback(task)

    def _schedule_batch(self, tasks: list[StoredTask], unavailable: set[str]) -> None:
        """Place the pending tasks of one version of a service, even if they were shut down."""
        first = tasks[0]
        service = self.store.services[first.service]
        nodes = place_batch(
            self.ranking,
            first.spec,
            self.replicas_by_node[service.name],
            len(tasks),
            draw=self.rng.get_fast_draw(service.name, "ties"),
            unavailable=unavailable,
            failures=self._find_nodes_with_repeated_task_failures(service, first.spec_version),
        )
        # Which tasks get which node, or none, decides what a later scaling down removes.
        shuffled = self.rng.shuffle(service.name, "task order", tasks)
        for task, node in zip(shuffled, nodes, strict=False):
            self._counted_tasks.add(task)
            self._reserving_tasks.add(task)
            self._assign(task, node.index)
        # After a rollback, the tasks of the abandoned version are the newer ones. They stay pending
        # even if they were shut down, and their successors wait for them in vain.
        if first.spec_version >= service.spec_version:
            return
        for task in shuffled[len(nodes) :]:
            if task.is_runnable:
                self.dropped_tasks.add(task)
            else:
                self._end_without_node(task)

    def _end_without_node(self, task: StoredTask) -> None:
        task.state = TaskState.SHUTDOWN
        task.ended_at_ps = self.env.now_ps
        self.release_addresses(task)
        self.context.notify_store_change()

    def _can_take(self, node: int, task: StoredTask) -> bool:
        """Return whether a node is available and has room for the task of a global service."""
        if not self.store.nodes[node].accepts_tasks:
            return False
        if not self.store.meets_constraints(node, task.spec):
            return False
        replicas = self.replicas_by_node[task.service]
        host = self.ranking.nodes[node]
        return not self.ranking.find_node_rejection_reason(host, task.spec, replicas)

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
