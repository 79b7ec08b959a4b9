"""Memory usage of containers, and the kernel's out-of-memory (OOM) killer.

The kernel kills a process that exceeds its container's limit. On a node without free memory it
kills the largest process, because dockerd leaves `oom_score_adj` at 0 (mm/oom_kill.c,
oom_badness). There is no swap. The memory that requests use is sampled once per second.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass

from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model
from netsim.scenario.schema.services import ContainerSpec, ServiceSpec
from netsim.simulation.controlplane.context import SwarmComponent, SwarmContext
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.environment import SimpyProcessGenerator

MEMORY_SAMPLE_INTERVAL_PS = PS_PER_S


@dataclass(eq=False, slots=True)
class ContainerMemoryAccountingEntry:
    """A container's process as the out-of-memory killer tracks it.

    `name` is the name that the process has in the data plane. `worker_busy_ps` is the total busy
    time of its workers at the latest sample.
    """

    name: str
    node: int
    spec: ServiceSpec | ContainerSpec
    started_at_ps: int
    on_oom_kill: Callable[[Message], None]
    worker_busy_ps: int | None = None


def select_oom_victims(
    model: Model,
    usage_bytes: Mapping[ContainerMemoryAccountingEntry, float],
    *,
    under_load: bool = False,
) -> Iterator[tuple[ContainerMemoryAccountingEntry, Message]]:
    """Yield the processes that the out-of-memory killer kills, each with the reason.

    A process is killed if `usage_bytes` exceeds its container's limit, or if it is the largest on a
    node that is out of memory. `under_load` affects only the wording of the reason.
    """
    by_node: dict[int, list[ContainerMemoryAccountingEntry]] = defaultdict(list)
    for process, used_bytes in usage_bytes.items():
        limit_bytes = process.spec.resources.limits.memory or math.inf
        if used_bytes > limit_bytes:
            reason = message(
                "cause.memory_limit",
                used_bytes=used_bytes,
                limit_bytes=limit_bytes,
                under_load=under_load,
            )
            yield process, reason
        else:
            by_node[process.node].append(process)
    nodes = list(model.nodes.values())
    for index, processes in by_node.items():
        node, total_bytes = nodes[index], sum(usage_bytes[process] for process in processes)
        for process in sorted(processes, key=lambda p: (-usage_bytes[p], -p.started_at_ps, p.name)):
            if node.memory_bytes is None or total_bytes <= node.memory_bytes:
                break
            reason = message(
                "cause.node_memory",
                node=node.name,
                used_bytes=total_bytes,
                memory_bytes=node.memory_bytes,
                under_load=under_load,
            )
            yield process, reason
            total_bytes -= usage_bytes[process]


class OomKiller(SwarmComponent):
    """Models the kernel's out-of-memory killer for the containers on all nodes."""

    def __init__(self, context: SwarmContext) -> None:
        super().__init__(context)
        self._uses_memory_per_request = False
        self._running_by_node: dict[int, list[ContainerMemoryAccountingEntry]] = defaultdict(list)

    def add_process(
        self,
        name: str,
        node: int,
        spec: ServiceSpec | ContainerSpec,
        on_oom_kill: Callable[[Message], None],
    ) -> ContainerMemoryAccountingEntry | None:
        """Start tracking a process's memory, which may trigger an out-of-memory kill at once.

        Returns None if the process uses no memory.

        Processes that exist from the start are checked when the warm-up ends, so that their kills
        appear in the results.
        """
        if not (spec.memory.base or spec.memory.per_request):
            return None
        process = ContainerMemoryAccountingEntry(name, node, spec, self.env.now_ps, on_oom_kill)
        self._uses_memory_per_request |= bool(spec.memory.per_request)
        self._running_by_node[node].append(process)
        if self.env.now_ps > -self.scenario.warmup_ps:
            self._check_node_memory(node)
        else:
            self.env.process(self._check_memory_after_warmup(node))
        return process

    def remove_process(self, process: ContainerMemoryAccountingEntry | None) -> None:
        """Stop counting a process's memory against its node. Does nothing if it is not tracked."""
        if process is not None and process in self._running_by_node[process.node]:
            self._running_by_node[process.node].remove(process)

    def watch_request_memory(self, plane: DataPlane) -> SimpyProcessGenerator:
        """Check memory once per second, and kill containers whose open requests use too much."""
        while self.env.now_ps + MEMORY_SAMPLE_INTERVAL_PS < self.scenario.duration:
            yield self.env.next_sample(MEMORY_SAMPLE_INTERVAL_PS)
            if self._uses_memory_per_request and self.env.now_ps >= 0:
                usage_bytes = {
                    process: _sample_memory_usage_bytes(plane, process)
                    for processes in self._running_by_node.values()
                    for process in processes
                }
                victims = select_oom_victims(self.model, usage_bytes, under_load=True)
                for process, reason in list(victims):
                    self._kill(process, reason)

    def _check_memory_after_warmup(self, node: int) -> SimpyProcessGenerator:
        yield self.env.timeout_ps(max(0, -self.env.now_ps))
        self._check_node_memory(node)

    def _check_node_memory(self, node: int) -> None:
        usage_bytes = {process: process.spec.memory.base for process in self._running_by_node[node]}
        for process, reason in list(select_oom_victims(self.model, usage_bytes)):
            self._kill(process, reason)

    def _kill(self, process: ContainerMemoryAccountingEntry, reason: Message) -> None:
        self.remove_process(process)
        process.on_oom_kill(reason)


def _sample_memory_usage_bytes(plane: DataPlane, process: ContainerMemoryAccountingEntry) -> float:
    """Return the mean memory usage of a container's process since the previous call for it.

    The usage is the base memory plus the memory per request times the mean number of requests being
    served.
    """
    memory, previous_ps = process.spec.memory, process.worker_busy_ps
    if not memory.per_request:
        return memory.base
    _, busy_ps = plane.get_worker_counters(process.name)
    process.worker_busy_ps = busy_ps
    # By Little's law, busy time per elapsed time is the mean concurrency.
    concurrency = 0 if previous_ps is None else (busy_ps - previous_ps) / MEMORY_SAMPLE_INTERVAL_PS
    return memory.base + concurrency * memory.per_request
