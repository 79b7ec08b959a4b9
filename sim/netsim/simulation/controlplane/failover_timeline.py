"""Times the milestones of each failover, from the fault or operation to full recovery."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field

import numpy as np

from netsim.core.arrays import Ints
from netsim.core.cause import Cause
from netsim.core.time_units import PS_PER_S
from netsim.simulation.controlplane.context import SwarmComponent, SwarmContext
from netsim.simulation.controlplane.gossip.backend_views import BackendViews
from netsim.simulation.controlplane.gossip.memberlist import Memberlist
from netsim.simulation.controlplane.managers.store import StoredTask

#: Removal times by node are not tracked for events that end more tasks, such as large updates.
MAX_TASKS_TRACKED_PER_FAILOVER = 8


@dataclass(eq=False, slots=True)
class FailoverRecord:
    """A fault or operation, and the progress of the recovery from it.

    Attributes:
        label: The verb and target, such as `crash worker-1`.
        at_ps: When the event happened.
        failed_nodes: The nodes that the event took down.
        ended_tasks: The tasks that the event ends.
        services: The services that must get back to their desired number of replicas.
        hit_leader: Whether the Raft leader is among the failed nodes.
        drained_nodes: Nodes whose tasks do not count as replicas although they are running.
        waits_for_completion: Whether a job's tasks must complete, rather than only start.
        is_pending: Whether the operation is waiting for the key-value store.
        is_refused: Whether the operation was refused.
        is_active: Whether the fault has not ended yet.
        cause: Why the operation was refused or rolled back, or what lasting damage it did.
        last_task_id: The highest task ID before the event.
        milestones_s: The time from the event to each milestone reached, by name.
        nodes_marked_down: The failed nodes that the managers have marked Down.
        nodes_returned: The nodes that were marked Down and are Ready again.
        removed_at_ps: When each node stopped sending traffic to the lost tasks.
    """

    label: str
    at_ps: int
    failed_nodes: frozenset[int] = frozenset()
    ended_tasks: tuple[StoredTask, ...] = ()
    services: tuple[str, ...] = ()
    hit_leader: bool = False
    drained_nodes: frozenset[int] = frozenset()
    waits_for_completion: bool = False
    is_pending: bool = False
    is_refused: bool = False
    is_active: bool = False
    cause: Cause | None = None
    last_task_id: int = 0
    milestones_s: dict[str, float] = field(default_factory=dict)
    nodes_marked_down: set[int] = field(default_factory=set)
    nodes_returned: set[int] = field(default_factory=set)
    removed_at_ps: dict[int, int] = field(default_factory=dict)

    @property
    def verb(self) -> str:
        """The kind of fault or operation, such as `crash` or `update`."""
        return self.label.partition(" ")[0]

    @property
    def is_open(self) -> bool:
        """Whether the swarm has yet to recover from the event."""
        return "recovered_s" not in self.milestones_s and not self.is_refused


class FailoverTimeline(SwarmComponent):
    """Keeps the failover records of a run and updates their milestones as events occur.

    Attributes:
        record_added: Triggers when the next record is added.
    """

    def __init__(self, context: SwarmContext, members: Memberlist, views: BackendViews) -> None:
        super().__init__(context)
        self.members = members
        self.views = views
        views.on_backend_removed.append(self._on_backend_removed)
        self.records: list[FailoverRecord] = []
        self.record_added = self.env.event()
        self._last_vip_holder: int | None = None

    def add(self, record: FailoverRecord) -> FailoverRecord:
        """Start tracking a fault or operation that is happening now, and return its record."""
        record.last_task_id = self.store.last_task_id
        self.records.append(record)
        self.record_added.succeed()
        self.record_added = self.env.event()
        return record

    def has_open_records(self) -> bool:
        """Return whether the swarm has yet to recover from any event."""
        return any(record.is_open for record in self.records)

    def _reach_milestone(self, record: FailoverRecord, milestone: str) -> None:
        """Record the time of a milestone, unless it was reached before."""
        record.milestones_s.setdefault(milestone, (self.env.now - record.at_ps) / PS_PER_S)

    def on_oom_kill(self, task: StoredTask) -> None:
        """Track the first out-of-memory kill in each service as a separate fault."""
        label = f"oom_kill {task.service}"
        if not any(record.label == label for record in self.records):
            self.add(
                FailoverRecord(label, self.env.now, ended_tasks=(task,), services=(task.service,))
            )

    def on_task_exit(self, task: StoredTask) -> None:
        """Record that the managers have learned of a task's exit."""
        for record in self.records:
            if task in record.ended_tasks and not record.failed_nodes:
                self._reach_milestone(record, "exit_detected_s")

    def on_node_down(self, node: int) -> None:
        """Record that a node is marked Down. The last of a fault's nodes sets the milestone."""
        for record in self.records:
            if node in record.failed_nodes:
                record.nodes_marked_down.add(node)
                if record.nodes_marked_down == record.failed_nodes:
                    self._reach_milestone(record, "node_down_s")

    def on_node_ready(self, node: int) -> None:
        """Record that a node which was marked Down is Ready again."""
        for record in self.records:
            if node in record.nodes_marked_down:
                record.nodes_returned.add(node)
                if record.nodes_returned == record.failed_nodes:
                    self._reach_milestone(record, "node_back_s")

    def on_leader_elected(self) -> None:
        """Record an election for the faults that took down the previous leader."""
        for record in self.records:
            if record.hit_leader:
                self._reach_milestone(record, "leader_elected_s")

    def on_vip_moved(self, previous: int | None, holder: int | None) -> None:
        """Attribute a VRRP takeover to the last holder's faults, or else to the latest event."""
        if previous is not None:
            self._last_vip_holder = previous
        if holder is not None:
            faults = [r for r in self.records if self._last_vip_holder in r.failed_nodes]
            for record in faults or self.records[-1:]:
                self._reach_milestone(record, "takeover_s")

    def _on_backend_removed(self, node: int, task: StoredTask) -> None:
        for record in self.records:
            tasks = record.ended_tasks
            is_tracked = (
                task in tasks
                and not record.failed_nodes
                and len(tasks) <= MAX_TASKS_TRACKED_PER_FAILOVER
            )
            if is_tracked and not any(self.views.has_backend(node, other) for other in tasks):
                record.removed_at_ps.setdefault(node, self.env.now)

    def on_member_dead(self, observers: Ints) -> None:
        """Record which nodes have now declared all of a fault's nodes dead."""
        for record in self.records:
            failed = list(record.failed_nodes - self.context.kv_nodes)
            if not failed or "gossip_removed_s" in record.milestones_s:
                continue
            informed = self.members.find_observers_of_death(np.array(failed))
            for observer in observers[informed[observers]].tolist():
                if observer not in record.failed_nodes:
                    record.removed_at_ps.setdefault(observer, self.env.now)
            survivors = self.underlay.live.copy()
            survivors[failed] = False
            if 0 < np.count_nonzero(survivors) == np.count_nonzero(informed & survivors):
                self._reach_milestone(record, "gossip_removed_s")

    def check_replicas(self) -> None:
        """Set the `replaced_s` milestone of the records whose services are complete again."""
        for record in self.records:
            if (
                record.services
                and "replaced_s" not in record.milestones_s
                and self.env.now > record.at_ps
                and all(self.has_all_replicas(record, name) for name in record.services)
            ):
                self._reach_milestone(record, "replaced_s")

    def has_all_replicas(self, record: FailoverRecord, service_name: str) -> bool:
        """Return whether a service is complete without the nodes and tasks that an event took."""
        service, ended = self.store.services[service_name], record.ended_tasks
        if service.spec.is_job and record.waits_for_completion:
            return self.store.is_job_complete(service)
        lost_nodes = (record.failed_nodes - record.nodes_returned) | record.drained_nodes
        running = service.running_tasks
        if service.spec.is_job:
            count = sum(task.node not in lost_nodes and task not in ended for task in running)
            return count >= service.job_concurrency
        if service.spec.mode == "replicated":
            lost = {task for node in lost_nodes for task in self.store.nodes[node].tasks}
            count = len(running) - len(lost.union(ended) & running)
            return (
                count == service.replicas if record.verb == "scale" else count >= service.replicas
            )
        return not any(task.is_runnable and task in ended for task in service.tasks) and all(
            any(task.slot == node for task in running)
            for node in self.store.find_eligible_nodes(service) - lost_nodes
        )

    def check_recovery(self, has_converged: Callable[[], bool]) -> None:
        """Set `recovered_s` once tasks are replaced, a leader exists and gossip has converged."""
        for record in self.records:
            reached = record.milestones_s
            awaits_gossip = record.failed_nodes - self.context.kv_nodes and not (
                "gossip_removed_s" in reached or record.nodes_returned
            )
            if (
                record.is_open
                and not record.is_pending
                and not awaits_gossip
                and (not record.services or "replaced_s" in reached)
                and (not record.hit_leader or "leader_elected_s" in reached)
                and has_converged()
            ):
                self._reach_milestone(record, "recovered_s")
