"""Keeps the time in which a node is frozen out of its load.

The engine freezes a node by slowing its CPUs a million times, so whatever they work on looks busy.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

import numpy as np

from netsim.results.records.resource_table import RESOURCE_COUNTERS, ResourceTable
from netsim.results.records.run_record import EndpointRecord, RunRecord
from netsim.simulation.dataplane.driver.memory import DataPlaneMemory
from netsim.simulation.dataplane.tables.ids import Ps

#: The resources that wait for the CPUs. The links of a frozen node still carry what is sent to it.
_STALLED_KINDS = ("cpu", "nic_rx", "workers", "threads")


class FrozenCpuTime:
    """Takes back the CPU time that the tasks of frozen nodes are charged."""

    def __init__(self, memory: DataPlaneMemory) -> None:
        self._memory = memory
        self._cpu_ps_by_node: dict[str, dict[str, Ps]] = {}  # Of each task, when it froze.

    def set_frozen(self, node: str, *, is_frozen: bool) -> None:
        """Note the state of a node, once its running threads have been charged up to now."""
        if not is_frozen:
            self._restore(self._cpu_ps_by_node.pop(node, {}))
        elif node not in self._cpu_ps_by_node:
            memory = self._memory
            self._cpu_ps_by_node[node] = {
                task: memory.run.servers[memory.builder.server_ids[task]].cpu_ps
                for task in memory.topology.tasks_by_node.get(node, ())
            }

    def settle(self) -> None:
        """Correct the tasks that are still frozen, before their counters are read."""
        for cpu_ps_by_task in self._cpu_ps_by_node.values():
            self._restore(cpu_ps_by_task)

    def _restore(self, cpu_ps_by_task: Mapping[str, Ps]) -> None:
        memory = self._memory
        for task, cpu_ps in cpu_ps_by_task.items():
            memory.run.servers[memory.builder.server_ids[task]].cpu_ps = cpu_ps


def clear_frozen_time(
    memory: DataPlaneMemory, record: RunRecord, freezes_ps: Mapping[str, Sequence[tuple[int, int]]]
) -> None:
    """Remove the load of each node in the time slices that its freezes touch."""
    table = ResourceTable.from_records(record.resources)
    busy_ps = table.counts[RESOURCE_COUNTERS.index("busy_ps")]
    is_stalled = np.isin(table.kinds, _STALLED_KINDS)
    nodes = np.array(table.nodes)
    frozen_tasks = set[str]()
    for node, periods_ps in freezes_ps.items():
        rows = np.flatnonzero(is_stalled & (nodes == node))
        for since_ps, until_ps in periods_ps:
            if until_ps <= 0 or since_ps >= record.duration_ps:
                continue
            slices = slice(max(0, since_ps) // record.slice_ps, until_ps // record.slice_ps + 1)
            busy_ps[rows] -= table.busy_by_slice_ps[rows, slices].sum(axis=1)
            table.busy_by_slice_ps[rows, slices] = 0
            frozen_tasks.update(memory.topology.tasks_by_node.get(node, ()))
    record.endpoints = {name: _clear_pools(x, frozen_tasks) for name, x in record.endpoints.items()}


def _clear_pools(endpoint: EndpointRecord, frozen_tasks: set[str]) -> EndpointRecord:
    """Leave out the pools of frozen tasks, whose busy time is only known as a total."""
    frozen = frozen_tasks.intersection(endpoint.tasks)
    idle = {name: endpoint.tasks[name]._replace(pool_utilization=0.0) for name in frozen}
    return replace(endpoint, tasks=endpoint.tasks | idle)
