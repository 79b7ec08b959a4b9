"""Explains why a service has fewer tasks than it should.

Raft, the allocator and the scheduler are inspected for what blocks a task now. Agents and the
restart policy report why a task exited. `outcomes` adds the consequence to these reasons.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection
from dataclasses import dataclass

from netsim.core.cause import Cause, CauseCode
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.network.model.manager_distance import get_max_round_trip_s
from netsim.network.model.ranking import NodeRejectionReason, host_mode_ports
from netsim.scenario.schema.services import ServiceSpec
from netsim.simulation.controlplane.managers.allocator import AddressAllocator
from netsim.simulation.controlplane.managers.raft import RaftGroup
from netsim.simulation.controlplane.managers.scheduler import TaskScheduler
from netsim.simulation.controlplane.managers.store import StoredService, StoredTask, TaskState
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext

_CAUSE_CODE_BY_PLACEMENT_FILTER = {
    NodeRejectionReason.RESOURCES: CauseCode.NO_SUITABLE_NODE,
    NodeRejectionReason.PORT: CauseCode.PORT_TAKEN,
    NodeRejectionReason.REPLICAS: CauseCode.NO_SUITABLE_NODE,
}


@dataclass(frozen=True, slots=True)
class TaskFailure:
    """The time and cause of an unexpected exit of a task."""

    at_ps: int
    task_id: int
    cause: Cause
    is_never_restarted: bool = False


def prepend_consequence_to_cause_message(cause: Cause, consequence: Message) -> Cause:
    """Return a copy of a failure cause with its consequence added to the message.

    The new message has the form "consequence, because original message".
    """
    combined = message("cause.because", consequence=consequence, reason=cause.message)
    return Cause(code=cause.code, where=cause.where, message=combined)


def explain_unmet_need(task: StoredTask) -> Cause:
    """Return the cause that names the service which a task has last failed to reach."""
    unmet = task.times.unmet_need
    assert unmet is not None
    if unmet.key == "healthcheck":
        reason = message("cause.check_needs", service=task.service, need=unmet.need)
    else:
        image = task.spec.image
        waits = image.if_unavailable == "wait" and not image.max_wait
        reason = message("cause.start_needs", service=task.service, need=unmet.need, waits=waits)
    return Cause(code=CauseCode.MISSING_DEPENDENCY, where=task.service, message=reason)


class MissingTaskCauseTracker(SwarmComponent):
    """Records why a service lacks tasks, such as a lost quorum, no free IP address or crashes.

    Attributes:
        last_failures: The latest unwanted task exit of each service.
        last_forced_kills: The latest time that each service needed SIGKILL to stop a task.
        lost_to_needs: The tasks that have exited or turned unhealthy for lack of a service.
        quorum_lost_at_ps: When the managers lost their quorum; None while they have it.
    """

    def __init__(
        self,
        context: SwarmContext,
        raft: RaftGroup,
        allocator: AddressAllocator,
        scheduler: TaskScheduler,
    ) -> None:
        super().__init__(context)
        self.raft = raft
        self.allocator = allocator
        self.scheduler = scheduler
        scheduler.on_unschedulable.append(
            lambda task: self._log_pending_cause_once(
                task.service, self._explain_unschedulable(task)
            )
        )
        self.last_failures: dict[str, TaskFailure] = {}
        self.last_forced_kills: dict[str, TaskFailure] = {}
        #: The tasks whose health checks timed out under load, in time order.
        self.health_check_kills: list[TaskFailure] = []
        self.lost_to_needs: set[StoredTask] = set()
        self.quorum_lost_at_ps: int | None = None
        self._logged_codes: set[tuple[str, str]] = set()
        self._initial_managers = frozenset(raft.peers)

    def report_waiting_for_address(self, task: StoredTask) -> None:
        """Log that a new task is waiting for an IP address."""
        if (task.service, "no_address") not in self._logged_codes:
            self._log_pending_cause_once(task.service, self._explain_no_address(task))

    def _log_pending_cause_once(self, service: str, cause: Cause | None) -> None:
        """Log why a service's tasks are pending, unless that kind of cause is already logged."""
        if cause is not None and (service, cause.code) not in self._logged_codes:
            self._logged_codes.add((service, cause.code))
            self.log("pending", service, cause.message)

    def record_task_failure_cause(
        self, task: StoredTask, code: CauseCode, reason: Message, *, is_final: bool = False
    ) -> None:
        """Record why a task that should be running has exited or is about to exit.

        `code` identifies the kind of failure, such as "memory". `is_final` means that the task will
        not be restarted.
        """
        cause = Cause(code=code, where=task.service, message=reason)
        self.last_failures[task.service] = TaskFailure(self.env.now_ps, task.id, cause, is_final)
        self._record_exit_cause(task, cause)

    def report_unmet_need(self, task: StoredTask) -> Cause:
        """Record that a task ends for lack of a service, and return that cause.

        It is not among the `last_failures`, because a restart succeeds once the service is back.
        """
        cause = explain_unmet_need(task)
        self.lost_to_needs.add(task)
        self._record_exit_cause(task, cause)
        return cause

    def _record_exit_cause(self, task: StoredTask, cause: Cause) -> None:
        if name := self.channel.task_names.get(task):
            self.channel.exit_causes.setdefault(name, cause)

    def report_address_failure(self, task: StoredTask) -> None:
        """Record that a task failed because its container or its node got no IP address."""
        if cause := self._explain_no_address(task):
            self.last_failures[task.service] = TaskFailure(self.env.now_ps, task.id, cause)

    def report_missing_attachment(self, task: StoredTask) -> None:
        """Record that dockerd has rejected a task, because its node had no overlay address."""
        if self.allocator.is_load_balancer_awaiting_address(task):
            self.report_address_failure(task)
            return
        assert task.node is not None
        reason = message("cause.late_attachment", node=self.underlay.names[task.node])
        self.record_task_failure_cause(task, CauseCode.SLOW_WRITES, reason)
        self._log_pending_cause_once(task.service, self.last_failures[task.service].cause)

    def report_forced_kill(self, task: StoredTask, *, by_daemon: bool) -> None:
        """Record that a task needs longer to shut down than Swarm or a stopping dockerd allows."""
        if by_daemon:
            timeout_s = self.constants.stop_timeout_ps / PS_PER_S
            reason = message("cause.daemon_stop", timeout_s=timeout_s)
            cause = Cause(code=CauseCode.DAEMON_STOP, where=task.service, message=reason)
        else:
            reason = _explain_forced_kill(task, self.store.services[task.service].spec)
            cause = Cause(code=CauseCode.GRACE_PERIOD, where=task.service, message=reason)
        self._record_exit_cause(task, cause)
        self.last_forced_kills[task.service] = TaskFailure(self.env.now_ps, task.id, cause)

    def update_quorum_loss_time(self) -> None:
        """Record when the managers lose their Raft quorum, and clear that time when it returns."""
        cause = self.explain_lost_quorum()
        if cause is None:
            self.quorum_lost_at_ps = None
        elif self.quorum_lost_at_ps is None:
            self.quorum_lost_at_ps = self.env.now_ps
            self.log("no majority", self.context.raft_group, cause.message)

    def explain_lost_quorum(self) -> Cause | None:
        """Return why the managers have lost their Raft quorum.

        Returns None if a majority of them is connected, even if they are still electing a leader.
        """
        peers = self.raft.peers
        manager = self.raft.find_best_connected_peer()
        connected = 0 if manager is None else self.raft.count_connected_peers(manager)
        if not peers or connected >= self.raft.quorum_size:
            return None
        rejoin_errors = Counter(self.underlay.rejoin_errors.get(node) for node in peers)
        reason = message(
            "cause.no_quorum",
            group=self.context.raft_group,
            connected=connected,
            total=len(peers),
            were_replaced=not self._initial_managers.issuperset(peers),
            locked=rejoin_errors["locked"],
            expired=rejoin_errors["expired"],
        )
        return Cause(code=CauseCode.NO_MAJORITY, where=self.context.raft_group, message=reason)

    def explain_missing_tasks(self, name: str, since_ps: int, last_task_id: int) -> Cause | None:
        """Return why a service has not got all its tasks back after a fault or operation.

        Args:
            name: The name of the service.
            since_ps: The time of the event.
            last_task_id: The highest task ID before the event.

        Returns:
            The cause, or None if nothing blocks the service and it only needs more time.
        """
        if cause := self.explain_lost_quorum():
            return cause
        service = self.store.services[name]
        # A stopping task is about to free the address or resources that pending tasks need.
        if not self.store.has_stopping_tasks(service):
            for task in self.allocator.waiting_tasks:
                if task.service == name:
                    return self._explain_no_address(task)
            for task in self.scheduler.pending_tasks:
                if task.service == name and task.desired_state <= TaskState.RUNNING:
                    if cause := self._explain_unschedulable(task):
                        return cause
                    break  # It only waits for the scheduler, perhaps between two failures.
        failure = self.last_failures.get(name)
        if (
            failure is not None
            and failure.at_ps >= since_ps
            and (failure.is_never_restarted or failure.task_id > last_task_id)
        ):
            return failure.cause
        return self._explain_stalled_job(service) or self._explain_write_backlog()

    def _explain_write_backlog(self) -> Cause | None:
        """Explain that the managers are so far apart that each write is slower than the last."""
        leader = self.raft.leader_with_quorum
        if leader is None or not self.raft.writes.queue:
            return None
        round_trip_s = self.raft.get_majority_round_trip_ps(leader) / PS_PER_S
        if round_trip_s < get_max_round_trip_s():
            return None
        reason = message("cause.slow_writes", round_trip_s=round_trip_s)
        return Cause(code=CauseCode.SLOW_WRITES, where=self.context.raft_group, message=reason)

    def _explain_unschedulable(self, task: StoredTask) -> Cause | None:
        """Return why no node can take a pending task, or None if some node can."""
        ranking = self.store.ranking
        spec = task.spec
        nodes = self.store.nodes
        allowed = ranking.eligible_nodes(spec) if task.node is None else [ranking.nodes[task.node]]
        available = [node for node in allowed if nodes[node.index].accepts_tasks]
        fixed_node = None if task.node is None else allowed[0].name
        replicas = self.scheduler.replicas_by_node[task.service]
        docker_error = ranking.explain_no_suitable_node(
            spec,
            replicas,
            None if task.node is None else allowed,
            lambda node: nodes[node.index].accepts_tasks,
        )
        if not available:
            reason = message(
                "cause.no_available_node",
                node=fixed_node,
                constraints=spec.placement.constraints,
                any_node_matches=bool(allowed),
                docker_error=docker_error,
            )
            return Cause(code=CauseCode.NO_SUITABLE_NODE, where=task.service, message=reason)
        counts = Counter(
            ranking.find_node_rejection_reason(node, spec, replicas) for node in available
        )
        refusals = [refusal for refusal, _ in counts.most_common() if refusal is not None]
        if None in counts and task in self.scheduler.dropped_tasks:
            reason = message("cause.dropped_by_scheduler")
            return Cause(code=CauseCode.NO_SUITABLE_NODE, where=task.service, message=reason)
        if not refusals:
            return None
        scarce = {ranking.find_insufficient_resource(node, spec) for node in available}
        reason = message(
            "cause.no_fitting_node",
            node=fixed_node,
            requirements=[
                _describe_unmet_node_requirement(refusal, task, scarce) for refusal in refusals
            ],
            constraints=spec.placement.constraints,
            docker_error=docker_error,
        )
        return Cause(
            code=_CAUSE_CODE_BY_PLACEMENT_FILTER[refusals[0]], where=task.service, message=reason
        )

    def _explain_no_address(self, task: StoredTask) -> Cause | None:
        """Return a cause that names the task's network that has run out of IP addresses.

        Returns None if all of the task's networks have a free address.
        """
        exhausted = self.allocator.find_exhausted_network(task)
        if exhausted is None:
            return None
        network, size = exhausted
        held_by_down_node = any(
            network in addresses and self._is_on_down_node(owner)
            for owner, addresses in self.allocator.swarm_addresses.items()
        )
        reason = message(
            "cause.no_address", network=network, addresses=size, held_by_down_node=held_by_down_node
        )
        return Cause(code=CauseCode.NO_ADDRESS, where=network, message=reason)

    def _is_on_down_node(self, task: StoredTask) -> bool:
        return task.node is not None and self.store.nodes[task.node].state == "down"

    def _explain_stalled_job(self, service: StoredService) -> Cause | None:
        """Explain that a job cannot finish because some of its tasks are on a node that is down.

        SwarmKit does not move the tasks of jobs. Returns None if the service is not a job or has no
        such tasks.
        """
        if not service.spec.is_job:
            return None
        stalled = {t.node for t in service.tasks if t.is_runnable and self._is_on_down_node(t)}
        if not stalled:
            return None
        names = [name for node, name in enumerate(self.underlay.names) if node in stalled]
        reason = message("cause.job_node_down", nodes=names)
        return Cause(code=CauseCode.NO_SUITABLE_NODE, where=service.name, message=reason)


def _describe_unmet_node_requirement(
    refusal: NodeRejectionReason, task: StoredTask, scarce_resources: Collection[str | None]
) -> Message:
    """Describe what a node lacks to run a task: CPU or memory, a free port or a replica slot.

    `refusal` is the scheduler's reason for rejecting the node. `scarce_resources` names the
    resources that are short: "cpus", "memory" or both.
    """
    spec = task.spec
    reserved = spec.resources.reservations
    if refusal == NodeRejectionReason.RESOURCES:
        return message(
            "cause.needs_resources",
            cpus=reserved.cpus if "cpus" in scarce_resources else None,
            memory_bytes=reserved.memory if "memory" in scarce_resources else None,
        )
    if refusal == NodeRejectionReason.PORT:
        return message("cause.needs_ports", ports=sorted(port for port, _ in host_mode_ports(spec)))
    limit = spec.placement.max_replicas_per_node
    return message("cause.needs_replica_slot", service=task.service, max_replicas=limit)


def _explain_forced_kill(task: StoredTask, current: ServiceSpec) -> Message:
    """Say why Swarm has killed a task. It keeps the grace period that it was created with."""
    grace_s = task.spec.stop_grace_period / PS_PER_S
    shutdown_s = (task.spec.image.shutdown_time or 0) / PS_PER_S
    if current.stop_grace_period > task.spec.stop_grace_period:
        return message("cause.old_grace_period", grace_period_s=grace_s)
    if shutdown_s > grace_s:
        return message("cause.grace_period", grace_period_s=grace_s, shutdown_s=shutdown_s)
    if task.spec.image.keeps_connections == "none":
        return message("cause.unfinished_work", grace_period_s=grace_s)
    return message("cause.kept_connections", grace_period_s=grace_s)
