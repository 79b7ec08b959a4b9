"""Raft snapshots of the managers' store.

A snapshot truncates the log to its last 500 entries. A manager that has missed more must receive
the whole store before it counts toward the quorum (SwarmKit manager/state/raft/storage.go,
triggerSnapshot). The size of the store depends on the task history that is retained for each slot
(manager/orchestrator/taskreaper).
"""

from __future__ import annotations

from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext


class RaftSnapshots(SwarmComponent):
    """Models Raft log snapshots, which managers that have fallen far behind must download.

    Attributes:
        log_index: The number of entries committed since the simulation started.
        snapshot_index: The log index of the latest snapshot; negative if it predates the start.
    """

    def __init__(self, context: SwarmContext) -> None:
        super().__init__(context)
        self.log_index = 0
        interval = self.scenario.swarm.snapshot_interval
        self.snapshot_index = -self.rng.randrange("raft", "entries before", interval)
        self._restoring_until_ps: dict[int, int] = {}
        self._log_index_at_stop: dict[int, int] = {}

    def on_entry_committed(self) -> None:
        """Count a committed Raft log entry, and take a snapshot of the store if one is due."""
        self.log_index += 1
        settings = self.scenario.swarm
        is_due = self.log_index - self.snapshot_index >= settings.snapshot_interval
        if is_due and self.scenario.cluster_store is None:
            self.snapshot_index = self.log_index
            detail = message(
                "swarm.snapshot",
                tasks=self.count_stored_tasks(),
                size_bytes=self._compute_size_bytes(),
                retained=settings.max_snapshots,
            )
            self.log("snapshot", self.context.raft_group, detail)

    def on_member_stop(self, node: int) -> None:
        """Remember the Raft log index at which a manager stopped, to know later what it missed."""
        self._log_index_at_stop.setdefault(node, self.log_index)

    def send_snapshot_if_behind(self, node: int, leader: int | None) -> None:
        """Send a snapshot to a restarted manager if the log no longer has the entries it missed."""
        last_index = self._log_index_at_stop.pop(node, self.log_index)
        if last_index >= self.snapshot_index - self.constants.slow_follower_entries:
            return
        sender = self.model.nodes[self.underlay.names[node if leader is None else leader]]
        size_bytes = self._compute_size_bytes()
        transfer_ps = round(size_bytes * 8 / sender.nic.rate * PS_PER_S)
        self._restoring_until_ps[node] = self.env.now_ps + transfer_ps
        detail = message("swarm.size", size_bytes=size_bytes)
        self.log("snapshot sent", self.underlay.names[node], detail)

    def is_caught_up(self, node: int) -> bool:
        """Return whether a manager can accept new Raft log entries.

        It cannot while it is still receiving a snapshot.
        """
        return self.env.now_ps >= self._restoring_until_ps.get(node, self.env.now_ps)

    def count_stored_tasks(self) -> int:
        """Count the tasks in the managers' store, including old tasks kept as task history."""
        total = 0
        for service in self.store.services.values():
            attempts = service.spec.restart_policy.max_attempts
            limit = max(1, attempts + 1 if attempts else self.scenario.swarm.task_history_limit)
            total += sum(min(created, limit) for created in service.task_count_by_slot.values())
        return total

    def _compute_size_bytes(self) -> int:
        objects = self.count_stored_tasks() + len(self.store.services) + len(self.store.nodes)
        return objects * self.constants.store_object_bytes
