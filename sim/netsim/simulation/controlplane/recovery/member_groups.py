"""The members of a replica set: which of them run, which reach each other, and which serve."""

from __future__ import annotations

from abc import ABC, abstractmethod

import numpy as np

from netsim.core.cause import Cause, CauseCode
from netsim.core.messages import message
from netsim.core.time_units import NEVER_PS
from netsim.network.traffic import TrafficKind
from netsim.simulation.controlplane.managers.store import StoredTask, TaskState
from netsim.simulation.controlplane.recovery.failover_timeline import (
    FailoverRecord,
    FailoverTimeline,
)
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand

_CONNECTIVITY_COMMANDS = (CommandKind.LINK_STATE, CommandKind.PARTITION, CommandKind.DROP_RULES)
_TASK_END_COMMANDS = (
    CommandKind.TASK_STOPPING,
    CommandKind.TASK_EXITED,
    CommandKind.SANDBOX_REMOVED,
)


class MemberGroup(SwarmComponent, ABC):
    """Follows the tasks of a replica set, or of one of its shards, and tells the data plane.

    The store's own heartbeats are not simulated.

    Attributes:
        affected_by: The latest fault or operation at the time when the group last stopped serving.
        is_used: Whether clients call the set. If they call none, all sets count as used.
    """

    def __init__(
        self, context: SwarmContext, name: str, failovers: FailoverTimeline, shard: int = 0
    ) -> None:
        super().__init__(context)
        self.name = name
        self.shard = shard
        self.spec = self.scenario.replica_sets[name]
        self.failovers = failovers
        self.affected_by: FailoverRecord | None = None
        called = {edge.spec.to.replica_set for edge in self.model.graph.edges} - {None}
        self.is_used = name in called or not called
        self._services = {*self.spec.members, *self.spec.voting_services}
        # The tasks whose process is running, with the time from which they listen, by name.
        self._running = {
            name: (task, self.env.now_ps)
            for task, name in self.channel.task_names.items()
            if task.service in self._services
        }
        holders = (self._running.get(task.name) for task in self.model.list_shards(name)[shard])
        self._data_slots = {(each[0].service, each[0].slot) for each in holders if each}
        self._voter_count = self.model.count_replica_set_voters(name)
        self._sent_states: dict[StoredTask, int] = {}
        self._waits_for_member_ps: list[range] = []
        self._changed = self.env.event()

    def start(self) -> None:
        """Begin to react to the changes of tasks and of the network."""
        self.channel.subscribe(self._on_task_end, *_TASK_END_COMMANDS)
        self.channel.subscribe(self._on_node_down, CommandKind.NODE_DOWN)
        self.channel.subscribe(self._wake, *_CONNECTIVITY_COMMANDS)
        self.channel.on_task_start.append(self._on_task_start)

    @property
    @abstractmethod
    def has_primary(self) -> bool:
        """Whether a member serves the clients, and is not about to be replaced."""

    @abstractmethod
    def _find_state(self, task: StoredTask) -> int:
        """Return the value of `CommandKind.MEMBER_STATE` for a member."""

    @abstractmethod
    def _note_exit(self, task: StoredTask, failover_key: str) -> None:
        """React to the end of a task's process. The key names the failover time that applies."""

    def _wake(self, _: object = None) -> None:
        self._changed.succeed()
        self._changed = self.env.event()

    def _on_task_start(self, task: StoredTask, _: object) -> None:
        if task.service in self._services:
            self._running[self.channel.task_names[task]] = task, NEVER_PS
            self.channel.call_when_listening(task, lambda: self._on_task_listening(task))
            self._wake()

    def _on_task_listening(self, task: StoredTask) -> None:
        if (name := self.channel.task_names[task]) in self._running:
            self._running[name] = task, self.env.now_ps
            self._wake()

    def _on_task_end(self, command: DataPlaneCommand) -> None:
        if command.subject not in self._running:
            return
        task, _ = self._running.pop(command.subject)
        key = "failover_after_exit" if self.spec.failover_after_exit else "failover"
        if task.desired_state > TaskState.RUNNING and self.spec.switchover:
            key = "switchover"
        self._note_exit(task, key)
        self._wake()

    def _on_node_down(self, command: DataPlaneCommand) -> None:
        node = self.underlay.index[command.subject]
        self._running = {name: each for name, each in self._running.items() if each[0].node != node}
        self._wake()

    def _list_listening_tasks(self, services: tuple[str, ...]) -> list[StoredTask]:
        """Return the tasks of `services` that accept connections, in the order of `services`."""
        tasks = [task for task, at_ps in self._running.values() if at_ps <= self.env.now_ps]
        return [task for service in services for task in tasks if task.service == service]

    def _holds_data(self, task: StoredTask) -> bool:
        is_everywhere = self.spec.shards == 1 and self.spec.copies is None
        return is_everywhere or (task.service, task.slot) in self._data_slots

    def _list_holders(self) -> list[StoredTask]:
        """Return the listening members that hold the group's data."""
        return list(filter(self._holds_data, self._list_listening_tasks(self.spec.members)))

    def _list_voters(self) -> list[StoredTask]:
        return self._list_listening_tasks(self.spec.voting_services)

    def _count_reachable(self, task: StoredTask, others: list[StoredTask]) -> int:
        """Return in how many slots `others` have a task that can exchange packets with `task`."""
        underlay = self.underlay
        node = task.node
        assert node is not None
        is_encrypted = any(self.model.networks[name].spec.encrypted for name in task.spec.networks)
        traffic = TrafficKind.ESP if is_encrypted else TrafficKind.VXLAN
        slots = {
            (other.service, other.slot)
            for other in others
            if other.node is not None
            and underlay.can_deliver(node, other.node, traffic)
            and underlay.can_deliver(other.node, node, traffic)
        }
        return len(slots)

    def _has_quorum(self, task: StoredTask) -> bool:
        """Return whether a member reaches enough voters to be the primary."""
        underlay = self.underlay
        assert task.node is not None
        if not self._voter_count:  # Unnamed voters are where most of the swarm is.
            largest = np.bincount(underlay.partition_side, underlay.powered).argmax()
            is_in_largest = bool(underlay.partition_side[task.node] == largest)
            return is_in_largest and underlay.has_bidirectional_link(task.node)
        votes = self._count_reachable(task, self._list_voters())
        return votes >= self.spec.count_required_votes(self._voter_count)

    def _list_electable_members(self) -> list[StoredTask]:
        return list(filter(self._has_quorum, self._list_holders()))

    def _send_member_states(self) -> None:
        """Tell the data plane what each member can serve now, and let the held requests go on."""
        now_ps = self.env.now_ps
        for name, (task, _) in list(self._running.items()):
            is_own = self.spec.shards == 1 or self._holds_data(task)
            if task.service not in self.spec.members or not is_own:
                continue
            state = self._find_state(task)
            if self._sent_states.get(task) != state:
                self._sent_states[task] = state
                self.channel.send(DataPlaneCommand(CommandKind.MEMBER_STATE, name, now_ps, state))
        self.channel.send(DataPlaneCommand(CommandKind.MEMBERS_RECHECKED, self.name, now_ps))

    def was_waiting_for_member(self, at_ps: int) -> bool:
        """Return whether the set had no primary at that time, and needed a new task to get one."""
        return any(at_ps in period for period in self._waits_for_member_ps)

    def _explain_missing_quorum(self) -> Cause:
        text = message(
            "cause.no_primary",
            replica_set=self.name,
            has_members=bool(self._list_holders()),
            required=self.spec.count_required_votes(self._voter_count),
            voters=self._voter_count,
        )
        return Cause(code=CauseCode.NO_PRIMARY, where=self.name, message=text)

    def explain_missing_primary(self) -> Cause | None:
        """Return why the group cannot elect a primary. None if it has one or can elect one."""
        is_stuck = not self.has_primary and not self._list_electable_members()
        return self._explain_missing_quorum() if is_stuck else None
