"""Replica sets in which every member serves by itself, such as Galera."""

from __future__ import annotations

from netsim.results.records.recovery_steps import RecoveryStep, Repair
from netsim.simulation.controlplane.managers.store import StoredTask
from netsim.simulation.controlplane.recovery.failover_timeline import FailoverTimeline
from netsim.simulation.controlplane.recovery.member_groups import MemberGroup
from netsim.simulation.controlplane.shared.context import SwarmContext
from netsim.simulation.environment import SimpyProcessGenerator


class MultiPrimarySet(MemberGroup):
    """Stalls all members from the loss of one until they have agreed on a view without it.

    With `steps_down`, a member that does not reach a quorum serves nothing.
    """

    def __init__(self, context: SwarmContext, name: str, failovers: FailoverTimeline) -> None:
        super().__init__(context, name, failovers)
        self._view = set(self._list_holders())
        self._failover_keys: dict[StoredTask, str] = {}
        self._is_stalled = False

    def start(self) -> None:
        """Begin to react to the changes of tasks and of the network."""
        super().start()
        self.env.process(self._follow_view())

    @property
    def has_primary(self) -> bool:
        """Whether any member serves."""
        return not self._is_stalled and bool(self._list_serving())

    def _list_serving(self) -> list[StoredTask]:
        return self._list_electable_members() if self.spec.steps_down else self._list_holders()

    def _note_exit(self, task: StoredTask, failover_key: str) -> None:
        self._failover_keys[task] = failover_key

    def _find_state(self, task: StoredTask) -> int:
        if self._is_stalled or task not in self._list_serving():
            return 0
        return self._count_reachable(task, self._list_holders())

    def _follow_view(self) -> SimpyProcessGenerator:
        while True:
            yield self._changed
            while lost := self._view.difference(self._list_serving()):
                self.affected_by = self.failovers.find_event_behind(lost)
                yield from self._stall(lost)
            self._view = set(self._list_serving())
            self._send_member_states()

    def _stall(self, lost: set[StoredTask]) -> SimpyProcessGenerator:
        """Wait until the members give the `lost` ones up, or until all of those are back."""
        key = min(self._failover_keys.get(task, "failover") for task in lost)  # The longest.
        since_ps = self.env.now_ps
        stall_ps = self.rng.draw_duration_ps(self.name, "failover", getattr(self.spec, key))
        timer = self.env.timeout_ps(stall_ps)
        self._is_stalled = stall_ps > 0
        while not (timer.processed or lost.issubset(self._list_serving())):
            self._send_member_states()
            yield timer | self._changed
        self._is_stalled = False
        self._view -= lost
        if stall_ps and self.is_used:
            setting = f"replica_sets.{self.name}.{key}"
            step = RecoveryStep("detection", since_ps, self.env.now_ps, setting)
            self.context.repairs.append(Repair((step,), callee=self.name))
