"""Elections in the replica sets of applications, such as MongoDB or Redis with Sentinel."""

from __future__ import annotations

import numpy as np

from netsim.core.cause import Cause, CauseCode
from netsim.core.messages import message
from netsim.core.time_units import NEVER_PS
from netsim.network.traffic import TrafficKind
from netsim.results.records.recovery_steps import RecoveryStep, Repair
from netsim.simulation.controlplane.managers.store import StoredTask, TaskState
from netsim.simulation.controlplane.recovery.failover_timeline import (
    FailoverRecord,
    FailoverTimeline,
)
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.environment import SimpyProcessGenerator

_CONNECTIVITY_COMMANDS = (CommandKind.LINK_STATE, CommandKind.PARTITION, CommandKind.DROP_RULES)
_TASK_END_COMMANDS = (
    CommandKind.TASK_STOPPING,
    CommandKind.TASK_EXITED,
    CommandKind.SANDBOX_REMOVED,
)


class ReplicaSet(SwarmComponent):
    """Simulates the failover of a replicated database, whose primary and secondaries are tasks.

    When the primary is lost, a secondary is promoted after the configured failover time. It must
    reach a quorum of the voters, the tasks that take part in elections. The database's own
    heartbeats are not simulated. A replacement task joins as a secondary, and is promoted only if
    no older member can be.

    Attributes:
        primary: The task to which clients are directed. It can be dead until the next promotion.
        affected_by: The latest fault or operation at the time when the set last lost its primary.
    """

    def __init__(self, context: SwarmContext, name: str, failovers: FailoverTimeline) -> None:
        super().__init__(context)
        self.name = name
        self.spec = self.scenario.replica_sets[name]
        self.failovers = failovers
        self._services = {*self.spec.members, *self.spec.voting_services}
        # The tasks whose process is running, with the time from which they listen, by name.
        self._running = {
            name: (task, self.env.now_ps)
            for task, name in self.channel.task_names.items()
            if task.service in self._services
        }
        self._voter_count = self.model.count_replica_set_voters(name)
        self._required_votes = self.spec.count_required_votes(self._voter_count)
        self.primary = next(iter(self._list_listening_tasks(self.spec.members)), None)
        self.affected_by: FailoverRecord | None = None
        self._failover = self.spec.failover
        self._has_changed_primary = self._has_stepped_down = self._was_stopped = False
        self._promotion_count = 0
        self._waits_for_member_ps: list[range] = []
        self._announced_at_ps = self.env.now_ps
        self._changed = self.env.event()
        self.channel.subscribe(self._on_task_end, *_TASK_END_COMMANDS)
        self.channel.subscribe(self._on_node_down, CommandKind.NODE_DOWN)
        self.channel.subscribe(self._wake, *_CONNECTIVITY_COMMANDS)
        self.channel.on_task_start.append(self._on_task_start)
        self.env.process(self._replace_lost_primaries())

    def _wake(self, _: object = None) -> None:
        self._changed.succeed()
        self._changed = self.env.event()

    def _on_task_start(self, task: StoredTask, _: object) -> None:
        if self._has_changed_primary:
            self._direct_clients_to_primary()  # The new task may be a client.
        if task.service in self._services:
            self._running[self.channel.task_names[task]] = task, NEVER_PS
            self.channel.call_when_listening(task, lambda: self._on_task_listening(task))

    def _on_task_listening(self, task: StoredTask) -> None:
        if (name := self.channel.task_names[task]) in self._running:
            self._running[name] = task, self.env.now_ps
            self._wake()

    def _on_task_end(self, command: DataPlaneCommand) -> None:
        if command.subject in self._running:
            task, _ = self._running.pop(command.subject)
            if task is self.primary:
                self._was_stopped = task.desired_state > TaskState.RUNNING
                switchover = self.spec.switchover if self._was_stopped else None
                self._failover = switchover or self.spec.failover_after_exit or self.spec.failover
            self._wake()
        is_primary = self.primary and command.subject == self.channel.task_names[self.primary]
        if is_primary and command.kind == CommandKind.TASK_EXITED:
            self._step_down()  # Its port is closed, and then its name no longer resolves.

    def _on_node_down(self, command: DataPlaneCommand) -> None:
        node = self.underlay.index[command.subject]
        self._running = {name: each for name, each in self._running.items() if each[0].node != node}
        self._wake()

    def _list_listening_tasks(self, services: tuple[str, ...]) -> list[StoredTask]:
        """Return the tasks of `services` that accept connections, in the order of `services`."""
        tasks = [task for task, at_ps in self._running.values() if at_ps <= self.env.now_ps]
        return [task for service in services for task in tasks if task.service == service]

    def _has_quorum(self, task: StoredTask) -> bool:
        """Return whether a database task reaches enough voting members to be the primary."""
        underlay = self.underlay
        node = task.node
        assert node is not None
        if not self._voter_count:  # Unnamed voters are where most of the swarm is.
            largest = np.bincount(underlay.partition_side, underlay.powered).argmax()
            is_in_largest = bool(underlay.partition_side[node] == largest)
            return is_in_largest and underlay.has_bidirectional_link(node)
        is_encrypted = any(self.model.networks[name].spec.encrypted for name in task.spec.networks)
        traffic = TrafficKind.ESP if is_encrypted else TrafficKind.VXLAN
        votes = {
            (voter.service, voter.slot)
            for voter in self._list_listening_tasks(self.spec.voting_services)
            if voter.node is not None
            and underlay.can_deliver(node, voter.node, traffic)
            and underlay.can_deliver(voter.node, node, traffic)
        }
        return len(votes) >= self._required_votes

    def _list_electable_members(self) -> list[StoredTask]:
        return list(filter(self._has_quorum, self._list_listening_tasks(self.spec.members)))

    @property
    def has_primary(self) -> bool:
        """Whether the database has a working primary that is not about to be replaced."""
        if self._has_stepped_down or self.primary not in self._list_listening_tasks(
            self.spec.members
        ):
            return False
        electable = self._list_electable_members()
        return self.primary in electable or not (electable or self.spec.steps_down)

    def _replace_lost_primaries(self) -> SimpyProcessGenerator:
        while True:
            while self.has_primary:
                yield self._changed
            self.log("primary lost", self.name)
            self.affected_by = next(reversed(self.failovers.records), None)
            while not self.has_primary:
                yield from self._hold_election()

    def _hold_election(self) -> SimpyProcessGenerator:
        """Wait for the database's failover time, and then promote a secondary to primary.

        Nothing is promoted if the primary returns first. If no member has a quorum, this waits
        until one has, and returns so that the caller can start another election.
        """
        assert self._failover is not None
        since_ps = self.env.now_ps
        timer = self.env.timeout_ps(
            self.rng.draw_duration_ps(self.name, "failover", self._failover)
        )
        while not timer.processed:
            yield timer | self._changed
            if self.has_primary:  # An unreachable primary has come back in time.
                self.log("primary back", self.name)
                return
            if successor := self._find_primary_replacement_task():
                self._set_primary(successor)
                self._waits_for_member_ps.append(range(since_ps, self.env.now_ps + 1))
                self.log("primary back", self.name)
                return
        if electable := self._list_electable_members():
            # A task that has just started is still catching up.
            ready_ps = dict(self._running.values())
            self._promote(min(electable, key=ready_ps.__getitem__), since_ps)
            return
        self.log("no primary", self.name, self._explain_missing_quorum().message)
        if self.spec.steps_down and self.primary is not None:
            self._step_down()
        while not (self.has_primary or self._list_electable_members()):
            yield self._changed
        self._waits_for_member_ps.append(range(since_ps, self.env.now_ps + 1))

    def was_waiting_for_member(self, at_ps: int) -> bool:
        """Return whether the set had no primary at that time, and needed a new task to get one."""
        return any(at_ps in period for period in self._waits_for_member_ps)

    def _step_down(self) -> None:
        """Demote the database's primary, so that connections fail until the next promotion."""
        self._has_stepped_down = self._has_changed_primary = True
        self._direct_clients_to_primary()

    def _find_primary_replacement_task(self) -> StoredTask | None:
        """Return the task that has replaced the database's primary in an update and keeps its role.

        The other members know the original primary by its service's virtual IP, so they take the
        replacement for the same server and hold no election. Returns None if that does not apply,
        or if the replacement does not accept connections yet.
        """
        old = self.primary
        if not (self.spec.resumes_after_update and self._was_stopped and old):
            return None
        tasks = self._list_listening_tasks(self.spec.members[:1])
        has_vip = old.spec.endpoint_mode == "vip" and self._promotion_count == 0
        return next((task for task in tasks if has_vip and task.name == old.name), None)

    def _set_primary(self, task: StoredTask) -> None:
        self.primary = task
        self._failover = self.spec.failover
        self._has_stepped_down, self._has_changed_primary, self._was_stopped = False, True, False
        self._direct_clients_to_primary()

    def _promote(self, task: StoredTask, since_ps: int) -> None:
        self._promotion_count += 1
        self.log("promoted", task.name, message("swarm.primary_of", replica_set=self.name))
        if self.affected_by is not None:
            self.affected_by.record_milestone("promoted_s", self.env.now_ps)
        delay_ps = self.rng.draw_duration_ps(self.name, "announcement", self.spec.announcement)
        self._announced_at_ps = self.env.now_ps + delay_ps
        keys = ("failover", "failover_after_exit", "switchover")
        key = next(key for key in keys if getattr(self.spec, key) is self._failover)
        now_ps = self.env.now_ps
        prefix = f"replica_sets.{self.name}"
        steps = (
            RecoveryStep("election", since_ps, now_ps, f"{prefix}.{key}"),
            RecoveryStep("reconnection", now_ps, now_ps + delay_ps, f"{prefix}.announcement"),
        )
        self.context.repairs.append(Repair(steps, callee=self.name))
        self._set_primary(task)

    def _direct_clients_to_primary(self) -> None:
        assert self.primary is not None
        self.channel.send(
            DataPlaneCommand(
                CommandKind.PRIMARY_CHANGED,
                self.channel.task_names[self.primary],
                self.env.now_ps,
                value=int(not self._has_stepped_down),
                groups=((self.name,),),
            )
        )
        at_ps = max(self.env.now_ps, self._announced_at_ps)
        self.channel.send(DataPlaneCommand(CommandKind.PRIMARY_ANNOUNCED, self.name, at_ps))

    def _explain_missing_quorum(self) -> Cause:
        text = message(
            "cause.no_primary",
            replica_set=self.name,
            has_members=bool(self._list_listening_tasks(self.spec.members)),
            required=self._required_votes,
            voters=self._voter_count,
        )
        return Cause(code=CauseCode.NO_PRIMARY, where=self.name, message=text)

    def explain_missing_primary(self) -> Cause | None:
        """Return why the database cannot elect a primary. None if it has one or can elect one."""
        is_stuck = not self.has_primary and not self._list_electable_members()
        return self._explain_missing_quorum() if is_stuck else None
