"""Memory usage of containers, and the kernel's out-of-memory (OOM) killer.

The kernel kills a process that exceeds its container's limit. On a node without free memory it
kills the largest process, because dockerd leaves `oom_score_adj` at 0 (mm/oom_kill.c,
oom_badness). There is no swap. A request holds its memory from the start of its processing until
its response, and the kill comes with the first request that does not fit.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from functools import partial

from netsim.core.messages import Message, message
from netsim.network.model.entities import Model
from netsim.scenario.schema.services import ContainerSpec, ServiceSpec
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.environment import SimpyProcessGenerator


@dataclass(eq=False, slots=True)
class ContainerMemoryAccountingEntry:
    """A container's process as the out-of-memory killer tracks it.

    `name` is the name that the process has in the data plane.
    """

    name: str
    node: int
    spec: ServiceSpec | ContainerSpec
    started_at_ps: int
    on_oom_kill: Callable[[Message], None]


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
        node = nodes[index]
        total_bytes = sum(usage_bytes[process] for process in processes)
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
        self._plane: DataPlane | None = None
        self._memory_bytes_by_node = [node.memory_bytes for node in self.model.nodes.values()]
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
        self._running_by_node[node].append(process)
        if self.env.now_ps > -self.scenario.warmup_ps:
            self._check_node_memory(node)
        self.env.process(self._check_memory_after_warmup(node))
        return process

    def remove_process(self, process: ContainerMemoryAccountingEntry | None) -> None:
        """Stop counting a process's memory against its node. Does nothing if it is not tracked."""
        if process is not None and process in self._running_by_node[process.node]:
            self._running_by_node[process.node].remove(process)

    def observe_load(self, plane: DataPlane) -> None:
        """Also count the memory of the requests that each process is serving."""
        self._plane = plane

    def _check_memory_after_warmup(self, node: int) -> SimpyProcessGenerator:
        yield self.env.timeout_ps(max(0, -self.env.now_ps))
        self._check_node_memory(node)
        self._check_request_memory(node)

    def _check_request_memory(self, node: int) -> None:
        """Kill the processes whose requests do not fit, and arrange the node's next check.

        Each process may use an equal share of the node's free memory before that check, so the node
        cannot run out of memory unnoticed.
        """
        plane = self._plane
        running = self._running_by_node[node]
        growing = [process for process in running if process.spec.memory.per_request]
        if plane is None or not growing or self.env.now_ps >= self.scenario.duration:
            return
        plane.advance(self.env.now_ps)  # It may lag unless it has an alarm that can go off.
        usage_bytes = {process: process.spec.memory.base for process in running}
        for process in growing:
            count = plane.count_active_requests(process.name)
            usage_bytes[process] += count * process.spec.memory.per_request
        for process, reason in list(select_oom_victims(self.model, usage_bytes, under_load=True)):
            del usage_bytes[process]
            self._kill(process, reason)
        free_bytes = (self._memory_bytes_by_node[node] or math.inf) - sum(usage_bytes.values())
        for process in filter(usage_bytes.__contains__, growing):
            memory = process.spec.memory
            limit_bytes = process.spec.resources.limits.memory
            max_bytes = min(
                limit_bytes or math.inf, usage_bytes[process] + free_bytes / len(growing)
            )
            if max_bytes < math.inf:
                count = int(max_bytes - memory.base) // memory.per_request + 1
                check = partial(self._check_request_memory, node)
                plane.set_request_count_alarm(process.name, count, check)

    def _check_node_memory(self, node: int) -> None:
        usage_bytes = {process: process.spec.memory.base for process in self._running_by_node[node]}
        for process, reason in list(select_oom_victims(self.model, usage_bytes)):
            self._kill(process, reason)

    def _kill(self, process: ContainerMemoryAccountingEntry, reason: Message) -> None:
        self.remove_process(process)
        process.on_oom_kill(reason)
