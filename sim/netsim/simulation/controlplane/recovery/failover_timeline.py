"""Times the milestones of each failover, from the fault or operation to full recovery."""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import dataclass, field

import numpy as np

from netsim.core.arrays import Int64Array
from netsim.core.cause import Cause
from netsim.core.time_units import PS_PER_S
from netsim.scenario.needs import list_providers
from netsim.scenario.schema.fault_spec import Damage, list_faults_with
from netsim.simulation.controlplane.gossip.backend_views import PerNodeLoadBalancerBackends
from netsim.simulation.controlplane.gossip.memberlist import Memberlist
from netsim.simulation.controlplane.managers.store import StoredTask
from netsim.simulation.controlplane.recovery.two_copies import TwoCopies
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext

#: Removal times by node are not tracked for events that end more tasks, such as large updates.
MAX_TASKS_TRACKED_PER_FAILOVER = 8
_BOOTING_VERBS = list_faults_with(Damage.POWER)
_RESTARTING_VERBS = list_faults_with(Damage.SHUTDOWN)


@dataclass(eq=False, slots=True)
class FailoverRecord:
    """One fault or operation, such as a node crash, and how far the swarm has recovered from it.

    Attributes:
        verb: The kind of event, such as `crash` or `update`.
        target: What it is aimed at, as the scenario names it. Empty if it has no single target.
        at_ps: When the event happened.
        failed_nodes: The nodes that the event took down.
        ended_tasks: The tasks that the event ends.
        affected_services: The services that must get back to their desired number of replicas.
        dependent_tasks: The tasks that ended because it took away a service that they need.
        took_down_leader: Whether the Raft leader is among the failed nodes.
        drained_nodes: Nodes whose tasks do not count as replicas although they are running.
        detail: What the label adds to the target, such as `to 6` for `scale web to 6`.
        replicas: The number of replicas that a scaling asks for.
        labeled_node: The node that a label selector took down, if it was only one.
        waits_for_job_completion: Whether a job's tasks must complete, rather than only start.
        is_waiting_for_kv_store: Whether the operation is waiting for the key-value store.
        is_operation_refused: Whether the operation was refused.
        is_rolled_back: Whether the update failed and was rolled back.
        update_state: The `update_state` of the service, while this update or rollback is its last.
        update_failure: The failed task that has paused it or rolled it back, and why it failed.
        is_fault_active: Whether the fault has not ended yet.
        waits_for_fault_end: Whether the fault is known to end, and nothing else repairs it.
        fault_ended_at_ps: When the fault ended.
        cause: Why the operation was refused or rolled back, or what lasting damage it did.
        blocked_traffic_cause: What a firewall rule or a VPN restart drops, if the swarm needs it.
        blocked_traffic: The kind of traffic that such a firewall rule drops, such as `gossip`.
        blocked_nodes: The nodes that have that rule.
        two_copies: The first tasks of a data store that it has let run at once.
        max_task_id_before_fault: The highest task ID before the event.
        milestone_times_s: The time from the event to each milestone reached, by name.
        nodes_marked_down: The failed nodes that the managers have marked Down.
        nodes_returned: The nodes that were marked Down or drained, and take tasks again.
        backend_removed_at_ps_by_node: When each node stopped sending traffic to the lost tasks.
    """

    verb: str
    target: str
    at_ps: int
    failed_nodes: frozenset[int] = frozenset()
    ended_tasks: tuple[StoredTask, ...] = ()
    affected_services: tuple[str, ...] = ()
    took_down_leader: bool = False
    drained_nodes: frozenset[int] = frozenset()
    detail: str = ""
    replicas: int | None = None
    labeled_node: str = ""
    waits_for_job_completion: bool = False
    is_waiting_for_kv_store: bool = False
    is_operation_refused: bool = False
    is_rolled_back: bool = False
    update_state: str | None = None
    update_failure: Cause | None = None
    is_fault_active: bool = False
    waits_for_fault_end: bool = False
    fault_ended_at_ps: int | None = None
    cause: Cause | None = None
    blocked_traffic_cause: Cause | None = None
    blocked_traffic: str | None = None
    blocked_nodes: tuple[str, ...] = ()
    two_copies: TwoCopies | None = None
    max_task_id_before_fault: int = 0
    dependent_tasks: set[StoredTask] = field(default_factory=set)
    milestone_times_s: dict[str, float] = field(default_factory=dict)
    nodes_marked_down: set[int] = field(default_factory=set)
    nodes_returned: set[int] = field(default_factory=set)
    backend_removed_at_ps_by_node: dict[int, int] = field(default_factory=dict)

    @property
    def label(self) -> str:
        """The event's name for display, such as `crash worker-1`."""
        return " ".join(part for part in (self.verb, self.target, self.detail) if part)

    @property
    def subject(self) -> str:
        """The target, with a label that selects one node replaced by that node."""
        return self.labeled_node or self.target

    @property
    def is_awaiting_recovery(self) -> bool:
        """Whether the swarm has not yet recovered from this fault or operation."""
        return "recovered_s" not in self.milestone_times_s and not self.is_operation_refused

    @property
    def is_paused(self) -> bool:
        """Whether a failed task has paused this update, or its rollback."""
        return self.update_state in ("paused", "rollback_paused")

    @property
    def has_rebooted_nodes(self) -> bool:
        """Whether the event has shut its nodes down, and all of them are back."""
        is_back = bool(self.failed_nodes) and self.nodes_returned == self.failed_nodes
        return is_back and self.verb in _BOOTING_VERBS

    def record_milestone(self, milestone: str, now_ps: int) -> None:
        """Record the time of a recovery milestone, such as `node_down_s`, if it is not yet set."""
        self.milestone_times_s.setdefault(milestone, (now_ps - self.at_ps) / PS_PER_S)


class FailoverTimeline(SwarmComponent):
    """Records how long the swarm takes to recover from each fault and operation of a run.

    Each one gets a `FailoverRecord` with the times of its milestones, such as the node being marked
    Down or its tasks being replaced.

    Attributes:
        record_added: Triggers when the next record is added, or awaits its recovery again.
    """

    def __init__(
        self, context: SwarmContext, members: Memberlist, views: PerNodeLoadBalancerBackends
    ) -> None:
        super().__init__(context)
        self.members = members
        self.views = views
        views.on_backend_removed.append(self._on_backend_removed)
        self.records: list[FailoverRecord] = []
        self._unrecovered: list[FailoverRecord] = []  # A rollout can have thousands of records.
        self._last_lacking = dict[FailoverRecord, str | None]()
        self.record_added = self.env.event()
        self._last_vip_holder: int | None = None

    def add_record(self, record: FailoverRecord) -> FailoverRecord:
        """Start tracking a fault or operation that is happening now, and return its record."""
        record.max_task_id_before_fault = self.store.last_task_id
        self.records.append(record)
        self._unrecovered.append(record)
        self._announce_record()
        return record

    def _announce_record(self) -> None:
        self.record_added.succeed()
        self.record_added = self.env.event()

    def has_unrecovered_failovers(self) -> bool:
        """Return whether the swarm is still recovering from any fault or operation."""
        return any(record.is_awaiting_recovery for record in self._unrecovered)

    def on_oom_kill(self, task: StoredTask) -> None:
        """Track the first out-of-memory kill in each service as a separate fault."""
        if not any(
            (record.verb, record.target) == ("oom_kill", task.service) for record in self.records
        ):
            self.add_record(
                FailoverRecord(
                    "oom_kill",
                    task.service,
                    self.env.now_ps,
                    ended_tasks=(task,),
                    affected_services=(task.service,),
                )
            )

    def on_unmet_need(self, task: StoredTask) -> None:
        """Extend the event that took a service away to a task that ends for lack of it."""
        assert task.times.unmet_need is not None
        if not self.records:
            return
        providers = set(list_providers(self.scenario, task.times.unmet_need.need))
        latest_first = self.records[::-1]
        causes = (x for x in latest_first if not providers.isdisjoint(x.affected_services))
        open_causes = (x for x in causes if x.is_awaiting_recovery)
        record = next(open_causes, latest_first[0])
        record.dependent_tasks.add(task)
        record.affected_services = tuple(sorted({*record.affected_services, task.service}))
        record.milestone_times_s.pop("replaced_s", None)
        record.milestone_times_s.pop("recovered_s", None)
        if record not in self._unrecovered:
            self._unrecovered.append(record)
            self._announce_record()

    def find_event_behind(self, lost: Collection[StoredTask]) -> FailoverRecord | None:
        """Return the latest open event that has hit one of some tasks, or else the latest."""
        for record in reversed(self.records):
            hits = (
                task.node in record.failed_nodes or task.service in record.affected_services
                for task in lost
            )
            if record.is_awaiting_recovery and any(hits):
                return record
        return self.records[-1] if self.records else None

    def on_two_copies(self, copies: TwoCopies) -> None:
        """Blame the latest event that has affected a data store for running it twice."""
        for record in reversed(self.records):
            if record.verb != "oom_kill" and copies.new.service in record.affected_services:
                record.two_copies = record.two_copies or copies
                return

    def on_task_exit(self, task: StoredTask) -> None:
        """Record when the managers learned of a task's exit, for the faults that caused it."""
        for record in self.records:
            if task in record.ended_tasks and not record.failed_nodes:
                record.record_milestone("exit_detected_s", self.env.now_ps)

    def on_node_down(self, node: int) -> None:
        """Record that the managers have marked a node Down.

        A fault reaches its `node_down_s` milestone once all of its nodes are marked Down.
        """
        for record in self.records:
            if node in record.failed_nodes:
                record.nodes_marked_down.add(node)
                if record.nodes_marked_down == record.failed_nodes:
                    record.record_milestone("node_down_s", self.env.now_ps)

    def on_node_ready(self, node: int) -> None:
        """Record that a node which was marked Down is Ready again."""
        for record in self.records:
            if node in record.nodes_marked_down:
                record.nodes_returned.add(node)
                if record.nodes_returned == record.failed_nodes:
                    record.record_milestone("node_back_s", self.env.now_ps)

    def on_host_back(self, node: int) -> None:
        """Record that a host without a swarm is up again. No manager has marked it Down."""
        for record in self.records:
            if node in record.failed_nodes:
                record.nodes_returned.add(node)
                if record.nodes_returned == record.failed_nodes:
                    record.record_milestone("node_back_s", self.env.now_ps)

    def on_node_registered(self, node: int) -> None:
        """Count a node's tasks as replicas again after its new dockerd has reported them.

        The managers need not have marked it Down, because it can be back sooner, or lead them.
        """
        for record in self.records:
            if record.verb in _RESTARTING_VERBS and node in record.failed_nodes:
                record.nodes_returned.add(node)
                if record.has_rebooted_nodes:
                    record.record_milestone("node_back_s", self.env.now_ps)
                self.update_replacement_milestones()

    def on_daemon_resume(self, node: int) -> None:
        """Count a node's tasks as replicas again if its dockerd hung too briefly to be Down."""
        if self.store.nodes[node].state == "down":
            return
        for record in self.records:
            if record.verb == "pause_daemon" and node in record.failed_nodes:
                record.nodes_returned.add(node)
                self.update_replacement_milestones()

    def on_node_activated(self, node: int) -> None:
        """Record that a drained node takes tasks again, so that those count as replicas."""
        for record in self.records:
            record.nodes_returned.update(record.drained_nodes & {node})

    def on_leader_elected(self) -> None:
        """Record that a new Raft leader has been elected.

        Every fault that took down a leader reaches its `leader_elected_s` milestone.
        """
        for record in self.records:
            if record.took_down_leader:
                record.record_milestone("leader_elected_s", self.env.now_ps)

    def on_vip_moved(self, previous: int | None, holder: int | None) -> None:
        """Record the `takeover_s` milestone when the VRRP virtual IP moves to a new node.

        `previous` and `holder` are the nodes that have the IP before and after the move; None means
        no node. The milestone is recorded for the faults that took down the previous node. If there
        are none, it is recorded for the latest fault or operation.
        """
        if previous is not None:
            self._last_vip_holder = previous
        if holder is not None:
            faults = [r for r in self.records if self._last_vip_holder in r.failed_nodes]
            for record in faults or self.records[-1:]:
                record.record_milestone("takeover_s", self.env.now_ps)

    def _on_backend_removed(self, task_ids: Int64Array, nodes: Int64Array) -> None:
        removed = set(task_ids.tolist())
        for record in self.records:
            tasks = record.ended_tasks
            if record.failed_nodes or len(tasks) > MAX_TASKS_TRACKED_PER_FAILOVER:
                continue
            for task in tasks:
                if task.id not in removed:
                    continue
                for node in nodes[task_ids == task.id].tolist():
                    if not any(self.views.has_backend(node, other) for other in tasks):
                        record.backend_removed_at_ps_by_node.setdefault(node, self.env.now_ps)

    def on_member_dead(self, observers: Int64Array) -> None:
        """Update the failover records after the nodes in `observers` have declared a node dead.

        For each fault, this records when an observer first considers all of the fault's failed
        nodes dead. Once every surviving node does, the fault reaches its `gossip_removed_s`
        milestone.
        """
        for record in self.records:
            failed = list(record.failed_nodes - self.context.kv_nodes)
            if not failed or "gossip_removed_s" in record.milestone_times_s:
                continue
            informed = self.members.find_nodes_considering_dead(np.array(failed))
            for observer in observers[informed[observers]].tolist():
                if observer not in record.failed_nodes:
                    record.backend_removed_at_ps_by_node.setdefault(observer, self.env.now_ps)
            survivors = self.underlay.live.copy()
            survivors[failed] = False
            if 0 < np.count_nonzero(survivors) == np.count_nonzero(informed & survivors):
                record.record_milestone("gossip_removed_s", self.env.now_ps)

    def update_replacement_milestones(self) -> None:
        """Record the time at which a fault's affected services have all their replicas again.

        The time is stored as the `replaced_s` milestone of each such fault or operation.
        """
        for record in self.records:
            if (
                record.affected_services
                and "replaced_s" not in record.milestone_times_s
                and self.env.now_ps > record.at_ps
                and self._is_replaced(record)
            ):
                record.record_milestone("replaced_s", self.env.now_ps)

    def _is_replaced(self, record: FailoverRecord) -> bool:
        # Every change of a task asks this. The service that was lacking last time usually still is.
        names = record.affected_services
        last = self._last_lacking.get(record)
        if last and last in names and not self.has_all_replicas(record, last):
            return False
        lacking = next((x for x in names if not self.has_all_replicas(record, x)), None)
        self._last_lacking[record] = lacking
        return lacking is None

    def has_all_replicas(self, record: FailoverRecord, service_name: str) -> bool:
        """Return whether a service has its desired replicas again after a fault or operation.

        Tasks that the event ended, and tasks on failed or drained nodes, do not count.
        """
        service = self.store.services[service_name]
        ended = (*record.ended_tasks, *record.dependent_tasks)
        if service.spec.is_in_crash_loop and (record.failed_nodes or record.drained_nodes):
            return True  # It had no replicas to get back.
        if service.spec.is_job and record.waits_for_job_completion:
            return self.store.is_job_complete(service)
        lost_nodes = (record.failed_nodes | record.drained_nodes) - record.nodes_returned
        running = service.running_tasks
        if service.spec.is_job:
            count = sum(task.node not in lost_nodes and task not in ended for task in running)
            return count >= service.job_concurrency
        if service.spec.mode == "replicated":
            if len(running) < service.replicas:
                return False
            lost = {task for node in lost_nodes for task in self.store.nodes[node].tasks}
            count = len(running) - len(lost.union(ended) & running)
            return (
                count == service.replicas if record.verb == "scale" else count >= service.replicas
            )
        if any(task.service == service_name and task.is_runnable for task in ended):
            return False
        wanted = self.store.find_eligible_nodes(service) - lost_nodes
        return wanted <= {task.slot for task in running}

    def update_recovery_milestones(self, has_converged: Callable[[], bool]) -> None:
        """Record the `recovered_s` milestone of each fault or operation that is now overcome.

        Recovery requires that the lost tasks have been replaced, that a lost Raft leader has a
        successor, and that gossip has converged, which the callback `has_converged` reports.
        """
        for record in self._unrecovered:
            if self._has_reached_recovery_milestones(record) and has_converged():
                record.record_milestone("recovered_s", self.env.now_ps)
        self._unrecovered = [
            record for record in self._unrecovered if "recovered_s" not in record.milestone_times_s
        ]

    def _has_reached_recovery_milestones(self, record: FailoverRecord) -> bool:
        """Return whether a recovery waits for nothing but the convergence of gossip."""
        if not record.is_awaiting_recovery or record.is_waiting_for_kv_store:
            return False
        if record.waits_for_fault_end and record.is_fault_active:
            return False
        reached = record.milestone_times_s
        failed_gossip_members = record.failed_nodes - self.context.kv_nodes
        if failed_gossip_members and not ("gossip_removed_s" in reached or record.nodes_returned):
            return False
        if record.affected_services and "replaced_s" not in reached:
            return False
        return not record.took_down_leader or "leader_elected_s" in reached
