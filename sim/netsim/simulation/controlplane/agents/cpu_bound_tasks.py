"""Containers whose threads compute (`work.background_threads`) share the cores of their machine, so a task that ends by
itself needs longer beside others.

Each container is a control group of the same weight (Docker's cpu-shares, 1024), and so is each virtual
machine on a hypervisor; the kernel shares cores between groups before it shares them between threads
(Documentation/scheduler/sched-design-CFS.rst, group scheduling). None has more than its threads, its limit or
its node's cores can use. Where requests use these cores, all have as much less as the threads had in the data
plane (`netsim.simulation.controlplane.cpu_feedback`).
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Generator, Iterable, Iterator

import numpy as np
import simpy

from netsim.core.arrays import Floats
from netsim.network.model.entities import SwarmNode
from netsim.scenario.schema.services import ContainerSpec, ServiceSpec
from netsim.simulation.controlplane.agents.dockerd_cpu import SharedCores
from netsim.simulation.controlplane.agents.fair_share import Job, level
from netsim.simulation.controlplane.cpu_feedback import MIN_SHARE
from netsim.simulation.controlplane.environment import Environment
from netsim.simulation.dataplane.commands import NEVER_PS


class Computing(SharedCores):
    """``nodes``: cores of each node on the machine, by index; ``runs``: from when to when tasks computed that
    end by themselves (ps)."""

    def __init__(self, env: Environment, cores: float, nodes: dict[int, int]) -> None:
        super().__init__(env, cores)
        self.nodes = nodes
        self.runs: list[list[int]] = []

    def begin(
        self,
        node: int,
        spec: ServiceSpec | ContainerSpec,
        lasts_ps: int | None = None,
        done: Callable[[], None] | None = None,
        later_ps: int = 0,
    ) -> simpy.Process | None:
        """The threads of a container compute from now or so much later on, if it has such; ``done()`` when
        each has had so much processor time (None: for ever)."""
        return (
            self.env.process(self._run(node, spec, lasts_ps, done, later_ps))
            if spec.work.background_threads
            else None
        )

    def end(self, process: simpy.Process | None) -> None:
        """They compute no more; nothing if they were done."""
        if process is not None and process.is_alive and process is not self.env.active_process:
            process.interrupt()

    def _run(
        self,
        node: int,
        spec: ServiceSpec | ContainerSpec,
        lasts_ps: int | None,
        done: Callable[[], None] | None,
        later_ps: int,
    ) -> Generator[simpy.Event, object, None]:
        threads, limit = spec.work.background_threads, spec.resources.limits.cpus
        left = float("inf") if lasts_ps is None else float(lasts_ps * threads)
        width = float(min(threads, self.nodes[node]))
        job = Job(node, left, width if limit is None else min(width, limit))
        run = [self.env.now + later_ps, NEVER_PS]
        if lasts_ps is not None:
            self.runs.append(run)
        try:
            if later_ps:
                yield self.env.timeout(later_ps)
            yield from self.do(job)
        except simpy.Interrupt:
            run[1] = 0  # who is killed is not late
            return
        run[1] = self.env.now
        if done is not None:
            done()

    def lasts(self) -> float:
        """Who never ends does not ask."""
        return (
            super().lasts()
            if any(job.left < float("inf") for job in self.jobs.values())
            else float("inf")
        )

    def wanted(self, edges_ps: list[int], got: bool = False) -> Floats:
        """What all threads can use up to each of these times, or what they were taken to get of it (core
        ps)."""
        since = np.array(
            [*(at for at, _, _ in self.wants), max(edges_ps[-1], self.env.now)], np.float64
        )
        rates = np.array([cores * share if got else cores for _, cores, share in self.wants])
        done = np.append(0.0, np.cumsum(np.diff(since) * rates))
        return np.asarray(np.interp(edges_ps, since, done), np.float64)

    def late(self, edges_ps: list[int], had: Floats) -> Iterator[tuple[int, float]]:
        """What runs have taken together, and how much longer they take if all threads had so much up to each
        edge (ps); after each run that began before the last edge."""
        if not self.runs:
            return
        given, took, late = self.wanted(edges_ps, got=True), 0, 0.0
        for began, ended in self.runs:
            until = min(ended, edges_ps[-1])
            first, last = bisect_right(edges_ps, began) - 1, bisect_left(edges_ps, until)
            if began < until:
                share = float((had[last] - had[first]) / (given[last] - given[first]))
                took += until - began
                late += (until - began) * (1 / max(MIN_SHARE, share) - 1)
                yield took, late

    def share(self) -> None:
        """Max-min fair between nodes, and on each between its containers."""
        here: dict[int, list[Job]] = {}
        for job in self.jobs.values():
            here.setdefault(job.node, []).append(job)
        wanted = {
            node: min(self.nodes[node], sum(job.width for job in jobs))
            for node, jobs in here.items()
        }
        total = min(self.whole, sum(wanted.values()))
        most = level(self.cores, [(1.0, width) for width in wanted.values()])
        for node, jobs in here.items():
            each = level(min(most, wanted[node]), [(1.0, job.width) for job in jobs])
            for job in jobs:
                job.speed = min(each, job.width)
        self.beside(total, 1.0 if self.left is None else self.left.got(self.env.now, total))


def machines(env: Environment, nodes: Iterable[SwarmNode]) -> list[Computing]:
    """For each node, the cores of its machine."""
    nodes = list(nodes)
    guests: dict[str, dict[int, int]] = {}
    for node in nodes:
        guests.setdefault(node.machine, {})[node.index] = node.cores
    shared = {
        node.machine: Computing(env, node.machine_cores, guests[node.machine]) for node in nodes
    }
    return [shared[node.machine] for node in nodes]
