"""The managers' CPU work. Each manager does it in order, so commits wait for earlier work."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable

from netsim.core.time_units import PS_PER_S
from netsim.network.model.manager_costs import (
    ManagerOperation,
    get_manager_constant,
    get_operation_cpu_s,
)
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext
from netsim.simulation.dataplane.commands import CommandKind

#: The data plane gets the work in pieces of this size, because each piece pauses it.
REPORTED_WORK_PS = PS_PER_S // 20


class ManagerWork(SwarmComponent):
    """The queue of CPU work on each manager.

    Attributes:
        total_ps: The CPU time that each node has been given so far.
        get_cores: Returns how many of a number of wanted cores a node's dockerd gets at the moment.
    """

    def __init__(self, context: SwarmContext) -> None:
        super().__init__(context)
        self.total_ps = Counter[int]()
        self.get_cores: Callable[[int, float], float] = lambda node, wanted: wanted
        self._busy_until_ps: dict[int, int] = {}

    def add(self, node: int, operation: ManagerOperation, count: int, *, is_leader: bool) -> None:
        """Queue `count` operations on a manager."""
        host = self.model.nodes[self.underlay.names[node]]
        cpu_s = count * get_operation_cpu_s(operation, is_leader=is_leader) / host.profile.speed
        cores = self.get_cores(node, min(host.cores, get_manager_constant("max_cores")))
        work_ps = round(cpu_s * PS_PER_S)
        wait_ps = self.get_backlog_ps(node)
        self._busy_until_ps[node] = self.env.now_ps + wait_ps + round(work_ps / cores)
        first_ps = REPORTED_WORK_PS - self.total_ps[node] % REPORTED_WORK_PS
        for done_ps in range(first_ps, work_ps + 1, REPORTED_WORK_PS):
            self.env.call_later(wait_ps + round(done_ps / cores), lambda: self._report(node))
        self.total_ps[node] += work_ps

    def _report(self, node: int) -> None:
        if node in self._busy_until_ps:
            self.channel.record_node_event(CommandKind.DOCKERD_WORK, node, REPORTED_WORK_PS)

    def get_backlog_ps(self, node: int | None) -> int:
        """Return how long a manager needs for its queued work."""
        now_ps = self.env.now_ps
        return 0 if node is None else max(0, self._busy_until_ps.get(node, now_ps) - now_ps)

    def discard(self, node: int) -> None:
        """Drop the queued work of a manager whose dockerd has stopped."""
        self._busy_until_ps.pop(node, None)
