"""Snapshots of the managers' store: one after so many entries of Raft's log, which is cut then but for the last 500; a manager that
has missed more gets the whole store before it counts again (SK manager/state/raft/storage.go triggerSnapshot).

How large the store is hangs on the tasks that have ended: of each slot so many are kept as the history limit says, the running
one among them, or one more than the restart policy counts (SK manager/orchestrator/taskreaper).
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from netsim.core.time_units import PS_PER_S
from netsim.core.units import format_memory
from netsim.simulation.controlplane.managers.store import ServiceRow

if TYPE_CHECKING:
    from netsim.simulation.controlplane.swarm import Swarm


class Snapshots:
    """``entries``: of the log since the clock started; ``taken_at``: how many there were at the last snapshot; ``kept``: snapshots
    on each manager's disk; ``restoring``: until when managers are busy with one that they were sent (ps)."""

    def __init__(self, swarm: Swarm) -> None:
        self.swarm = swarm
        self.words = swarm.scenario.swarm
        self.entries = 0
        self.taken_at = -swarm.chance.below("raft", "entries before", self.words.snapshot_interval)
        self.kept = 1 + self.words.max_snapshots
        self.restoring: dict[int, int] = {}
        self._had: dict[int, int] = {}  # entries of managers that are away

    def entry(self) -> None:
        """The log has one more entry."""
        self.entries += 1
        if self.swarm.scenario.cluster_store is None and (
            self.entries - self.taken_at >= self.words.snapshot_interval
        ):
            self.taken_at = self.entries
            size = format_memory(self.size_bytes())
            old = f"{self.kept - 1:,} older one{'' if self.kept == 2 else 's'} kept"
            self.swarm.log("snapshot", self.swarm.voters, f"{self.stored():,} tasks, {size}; {old}")

    def away(self, node: int) -> None:
        """A manager gets no entries from now on."""
        self._had.setdefault(node, self.entries)

    def back(self, node: int) -> None:
        """It gets what it lacks: entries, or the last snapshot where the log does not go back so far."""
        had, now = self._had.pop(node, self.entries), self.swarm.env.now
        if had >= self.taken_at - self.swarm.table.slow_follower_entries:
            return
        lead = self.swarm.raft.leader
        rate_bps = list(self.swarm.model.nodes.values())[node if lead is None else lead].nic.rate
        takes_ps = round(self.size_bytes() * 8 / rate_bps * PS_PER_S)
        self.restoring[node] = now + takes_ps
        self.swarm.log(
            "snapshot sent", self.swarm.underlay.names[node], format_memory(self.size_bytes())
        )

    def counts(self, node: int) -> bool:
        """Whether a manager that can be reached writes new entries to its log."""
        return self.swarm.env.now >= self.restoring.get(node, self.swarm.env.now)

    def stored(self) -> int:
        """Tasks in the store, those that have ended among them."""
        return sum(self._of(service) for service in self.swarm.services.values())

    def _of(self, service: ServiceRow) -> int:
        attempts = service.spec.restart_policy.max_attempts
        most = max(1, attempts + 1 if attempts else self.words.task_history_limit)
        return sum(min(made, most) for made in service.made.values())

    def size_bytes(self) -> int:
        """Of the store."""
        return (
            self.stored() + len(self.swarm.services) + len(self.swarm.nodes)
        ) * self.swarm.table.store_object_bytes
