"""Memory usage of containers, and the kernel's out-of-memory (OOM) killer.

The kernel kills a process that exceeds its container's limit. On a node without free memory it
kills the largest process, because dockerd leaves `oom_score_adj` at 0 (mm/oom_kill.c,
oom_badness). There is no swap. Memory used by requests is known only in the data plane, so those
kills are found in passes, like the decisions of the autoscaler.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model
from netsim.scenario.schema.services import ContainerSpec, ServiceSpec
from netsim.simulation.controlplane.context import SwarmComponent, SwarmContext
from netsim.simulation.dataplane.commands import NEVER_PS
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.environment import SimpyProcessGenerator

MEMORY_SAMPLE_INTERVAL_PS = PS_PER_S
#: The most rounds of kills caused by requests that are simulated. Each costs one more pass.
MAX_OOM_KILL_ROUNDS = 12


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
    ended_at_ps: int = NEVER_PS


class OomKills(NamedTuple):
    """The processes killed at one instant because their requests used too much memory.

    `victims` has the name of each process and the reason for killing it.
    """

    at_ps: int
    victims: tuple[tuple[str, Message], ...]


def select_oom_victims(
    model: Model,
    usage_bytes: Mapping[ContainerMemoryAccountingEntry, float],
    *,
    under_load: bool = False,
) -> Iterator[tuple[ContainerMemoryAccountingEntry, Message]]:
    """Yield the processes that the kernel kills at the given memory usage, each with the reason."""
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
    """Models the kernel's out-of-memory killer for the containers on all nodes.

    It checks only the base memory of each process. `MemoryUsageMonitor` finds the kills caused by
    the additional memory that requests use.

    Attributes:
        processes: All processes that have used memory during the run.
    """

    def __init__(self, context: SwarmContext) -> None:
        super().__init__(context)
        self.processes: list[ContainerMemoryAccountingEntry] = []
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
        self.processes.append(process)
        self._running_by_node[node].append(process)
        if self.env.now_ps > -self.scenario.warmup_ps:
            self._check_node_memory(node)
        else:
            self.env.process(self._check_memory_after_warmup(node))
        return process

    def remove_process(self, process: ContainerMemoryAccountingEntry | None) -> None:
        """Free the memory of a process, unless it has already ended."""
        if process is not None and process.ended_at_ps == NEVER_PS:
            process.ended_at_ps = self.env.now_ps
            self._running_by_node[process.node].remove(process)

    def replay_oom_kills(self, kills: OomKills) -> None:
        """Repeat the out-of-memory kills that an earlier simulation of the requests found."""
        for name, reason in kills.victims:
            for process in [
                p for p in self.processes if p.name == name and p.ended_at_ps == NEVER_PS
            ]:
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


class MemoryUsageMonitor:
    """Finds the out-of-memory kills that are caused by the memory use of in-flight requests.

    It periodically samples how many requests each container is handling in the data plane.
    """

    def __init__(
        self,
        model: Model,
        processes: Sequence[ContainerMemoryAccountingEntry],
        known_kills: Sequence[OomKills],
    ) -> None:
        self.model = model
        self.processes = processes
        self.known_kills = known_kills
        self._previous_busy_ps: dict[str, int] = {}

    def list_sample_times(self, duration_ps: int) -> range:
        """Return the times (ps) at which to sample memory usage; empty if requests use none."""
        is_needed = any(process.spec.memory.per_request for process in self.processes)
        can_kill = len(self.known_kills) < MAX_OOM_KILL_ROUNDS
        return range(0, duration_ps if is_needed and can_kill else 0, MEMORY_SAMPLE_INTERVAL_PS)

    def measure_memory_and_find_oom_kills(self, plane: DataPlane, at_ps: int) -> OomKills | None:
        """Measure memory usage at `at_ps`, and return the out-of-memory kills that it causes.

        Returns None if no process is killed. It also returns None if `at_ps` is not later than the
        kills that are already known from an earlier simulation pass.
        """
        usage_bytes = {}
        for process in self.processes:
            if process.started_at_ps <= at_ps < process.ended_at_ps:
                memory, concurrency = process.spec.memory, 0.0
                if memory.per_request:
                    # By Little's law, busy time per elapsed time is the mean concurrency.
                    _, busy_ps = plane.get_worker_counters(process.name)
                    previous_ps = self._previous_busy_ps.get(process.name, busy_ps)
                    concurrency = (busy_ps - previous_ps) / MEMORY_SAMPLE_INTERVAL_PS
                    self._previous_busy_ps[process.name] = busy_ps
                usage_bytes[process] = memory.base + concurrency * memory.per_request
        if any(at_ps <= kills.at_ps for kills in self.known_kills):
            return None
        selected = select_oom_victims(self.model, usage_bytes, under_load=True)
        victims = tuple((process.name, reason) for process, reason in selected)
        return OomKills(at_ps, victims) if victims else None
