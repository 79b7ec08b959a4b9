"""Elections in the replica sets of applications, such as MongoDB or Redis with Sentinel."""

from __future__ import annotations

from collections.abc import Sequence

from netsim.core.cause import Cause, CauseCode
from netsim.core.messages import message
from netsim.results.records.recovery_steps import RecoveryStep, Repair
from netsim.scenario.safety import get_storage
from netsim.simulation.controlplane.managers.store import StoredTask
from netsim.simulation.controlplane.recovery.failover_timeline import FailoverTimeline
from netsim.simulation.controlplane.recovery.member_groups import MemberGroup
from netsim.simulation.controlplane.recovery.multi_primary import MultiPrimarySet
from netsim.simulation.controlplane.shared.context import SwarmContext
from netsim.simulation.dataplane.commands import STANDBY, CommandKind, DataPlaneCommand
from netsim.simulation.environment import SimpyProcessGenerator


def start_replica_sets(context: SwarmContext, failovers: FailoverTimeline) -> list[MemberGroup]:
    """Start and return a group for each replica set of the scenario, or for each of its shards."""
    groups: list[MemberGroup] = []
    for name, spec in context.model.scenario.replica_sets.items():
        if spec.mode == "multi-primary":
            groups.append(MultiPrimarySet(context, name, failovers))
            continue
        shards: list[ReplicaSet] = []
        for index in range(len(context.model.list_shards(name))):
            shards.append(ReplicaSet(context, name, failovers, index, shards))
        groups += shards
    for group in groups:
        group.start()
    return groups


class ReplicaSet(MemberGroup):
    """Simulates the failover of a replicated database, whose primary and secondaries are tasks.

    When the primary is lost, a secondary is promoted after the configured failover time. It must
    reach a quorum of the voters, the tasks that take part in elections. A replacement task joins as
    a secondary, unless the others take it for the primary, and is promoted only if no older member
    can be.

    Attributes:
        primary: The task to which clients are directed. It can be dead until the next promotion.
        is_stuck: Whether an election has ended without a primary, and none has been found since.
    """

    def __init__(
        self,
        context: SwarmContext,
        name: str,
        failovers: FailoverTimeline,
        shard: int,
        shards: Sequence[ReplicaSet],
    ) -> None:
        super().__init__(context, name, failovers, shard)
        self._shards = shards
        self._do_primaries_vote = self.spec.shards > 1 and self.spec.voters is None
        if self._do_primaries_vote:
            self._voter_count = len(self.model.list_shards(name))
        self.primary = next(iter(self._list_holders()), None)
        self.is_stuck = False
        self._failover_key = "failover"
        self._has_changed_primary = self._has_stepped_down = self._has_exited = False
        self._promotion_count = 0
        self._announced_at_ps = self._caught_up_at_ps = self.env.now_ps

    def start(self) -> None:
        """Begin to react to the changes of tasks and of the network."""
        super().start()
        self.env.process(self._replace_lost_primaries())
        self.env.process(self._follow_members())

    def _on_task_start(self, task: StoredTask, _: object) -> None:
        if self._has_changed_primary:
            self._direct_clients_to_primary()  # The new task may be a client.
        super()._on_task_start(task, _)

    def _note_exit(self, task: StoredTask, failover_key: str) -> None:
        if task is self.primary:
            self._failover_key = failover_key
            self._has_exited = True

    def _on_task_end(self, command: DataPlaneCommand) -> None:
        super()._on_task_end(command)
        is_primary = self.primary and command.subject == self.channel.task_names[self.primary]
        if is_primary and command.kind == CommandKind.TASK_EXITED:
            self._step_down()  # Its port is closed, and then its name no longer resolves.

    def _list_voters(self) -> list[StoredTask]:
        voters = super()._list_voters()
        if self._do_primaries_vote:
            return [each.primary for each in self._shards if each.primary in voters]
        return voters

    @property
    def has_primary(self) -> bool:
        """Whether the database has a working primary that is not about to be replaced."""
        if self._has_stepped_down or self.primary not in self._list_holders():
            return False
        electable = self._list_electable_members()
        return self.primary in electable or not (electable or self.spec.steps_down)

    def _find_state(self, task: StoredTask) -> int:
        primary = self.primary
        if self.spec.mode == "primary":
            if task is not primary or self._has_stepped_down:
                return STANDBY
        elif not (primary and self.has_primary and self._count_reachable(task, [primary])):
            return 0
        if self.spec.needs_all_shards and any(each.is_stuck for each in self._shards):
            return 0
        if self.env.now_ps < self._caught_up_at_ps:
            return 1
        return max(1, self._count_reachable(primary, self._list_holders()))

    def _follow_members(self) -> SimpyProcessGenerator:
        while True:
            wait_ps = self._caught_up_at_ps - self.env.now_ps
            yield self._changed | self.env.timeout_ps(wait_ps) if wait_ps > 0 else self._changed
            self._send_member_states()

    def _wake_all_shards(self) -> None:
        for each in self._shards:
            each._wake()

    def _replace_lost_primaries(self) -> SimpyProcessGenerator:
        while True:
            while self.has_primary:
                yield self._changed
            self.log("primary lost", self.name)
            self.affected_by = self.failovers.find_event_behind(
                [self.primary] if self.primary else []
            )
            while not self.has_primary:
                yield from self._hold_election()
            self.is_stuck = False
            self._wake_all_shards()

    def _hold_election(self) -> SimpyProcessGenerator:
        """Wait for the database's failover time, and then promote a secondary to primary.

        Nothing is promoted if the primary returns first. If no member has a quorum, this waits
        until one has, and returns so that the caller can start another election.
        """
        since_ps = self.env.now_ps
        key = self._failover_key
        failover_ps = self.rng.draw_duration_ps(self.name, self._purpose, getattr(self.spec, key))
        timer = self.env.timeout_ps(failover_ps)
        while not timer.processed:
            if successor := self._find_primary_replacement_task():
                self._resume(successor, since_ps)
                return
            yield timer | self._changed
            if self.has_primary:  # An unreachable primary has come back in time.
                self.log("primary back", self.name)
                return
        if electable := self._list_electable_members():
            # A task that has just started is still catching up.
            ready_ps = dict(self._running.values())
            self._promote(min(electable, key=ready_ps.__getitem__), since_ps, key)
            return
        self.log("no primary", self.name, self._explain_missing_quorum().message)
        self.is_stuck = True
        if self.spec.steps_down and self.primary is not None:
            self._step_down()
        self._wake_all_shards()
        while not (self.has_primary or self._list_electable_members()):
            if self._find_primary_replacement_task():
                break
            yield self._changed
        self._waits_for_member_ps.append(range(since_ps, self.env.now_ps + 1))

    @property
    def _purpose(self) -> str:
        return f"failover {self.shard}" if self.shard else "failover"

    def _step_down(self) -> None:
        """Demote the database's primary, so that connections fail until the next promotion."""
        self._has_stepped_down = self._has_changed_primary = True
        self._direct_clients_to_primary()

    def _find_primary_replacement_task(self) -> StoredTask | None:
        """Return the listening task that the other members take for the primary, which has exited.

        See `known_by`. Only the first primary is known by its service's VIP, since the members find
        each other by their own addresses.
        """
        old = self.primary
        if old is None or old in self._list_holders():
            return None
        task = next((each for each in self._list_holders() if each.name == old.name), None)
        if task is None or self.spec.known_by == "task":
            return None
        if self.spec.known_by == "data":
            return task if task.node == old.node else None
        return task if old.spec.endpoint_mode == "vip" and self._promotion_count == 0 else None

    def _resume(self, task: StoredTask, since_ps: int) -> None:
        """Let the primary's replacement keep its role, even if it is empty."""
        assert self.primary is not None
        storage = get_storage(self.scenario, task.service)
        has_moved = task.node != self.primary.node and storage != "shared"
        has_volume = task.spec.storage not in (None, "none")
        is_empty = self.spec.known_by == "address" and (has_moved or not has_volume)
        if is_empty and self.affected_by is not None:
            text = message(
                "cause.data_lost", replica_set=self.name, task=task.name, has_moved=has_moved
            )
            self.affected_by.cause = Cause(code=CauseCode.DATA_LOST, where=self.name, message=text)
        self._set_primary(task)
        self._waits_for_member_ps.append(range(since_ps, self.env.now_ps + 1))
        self.log("primary back", self.name)

    def _set_primary(self, task: StoredTask) -> None:
        self.primary = task
        self._failover_key = "failover"
        self._has_stepped_down, self._has_changed_primary, self._has_exited = False, True, False
        self._send_member_states()
        self._direct_clients_to_primary()

    def _promote(self, task: StoredTask, since_ps: int, failover_key: str) -> None:
        now_ps = self.env.now_ps
        self._promotion_count += 1
        self.log("promoted", task.name, message("swarm.primary_of", replica_set=self.name))
        delay_ps = self.rng.draw_duration_ps(self.name, "announcement", self.spec.announcement)
        self._announced_at_ps = now_ps + delay_ps
        prefix = f"replica_sets.{self.name}"
        last = RecoveryStep("reconnection", now_ps, now_ps + delay_ps, f"{prefix}.announcement")
        if not self._has_exited:
            catch_up_ps = self.rng.draw_duration_ps(self.name, "catch_up", self.spec.catch_up)
            self._caught_up_at_ps = now_ps + catch_up_ps
            if catch_up_ps > delay_ps:
                last = last._replace(end_ps=self._caught_up_at_ps, setting=f"{prefix}.catch_up")
        if self.is_used:
            election = RecoveryStep("election", since_ps, now_ps, f"{prefix}.{failover_key}")
            self.context.repairs.append(Repair((election, last), callee=self.name))
            if self.affected_by is not None:
                self.affected_by.record_milestone("promoted_s", now_ps)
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
                shard=self.shard,
            )
        )
        at_ps = max(self.env.now_ps, self._announced_at_ps)
        self.channel.send(
            DataPlaneCommand(CommandKind.PRIMARY_ANNOUNCED, self.name, at_ps, shard=self.shard)
        )
