"""The scheduler on the leader: pending tasks to nodes, 50 ms after the last commit, 1 s at the latest."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Generator, Sequence
from typing import TYPE_CHECKING

import simpy

from netsim.network.model.entities import SwarmNode
from netsim.network.model.ranking import NodeRanking
from netsim.simulation.controlplane.managers.store import ServiceRow, State, TaskRow

if TYPE_CHECKING:
    from netsim.simulation.controlplane.swarm import Swarm


class Scheduler:
    """Counts every task that is wanted on a node and runs or will run (desired state up to COMPLETE)."""

    def __init__(self, swarm: Swarm) -> None:
        self.swarm = swarm
        self.env = swarm.env
        self.table = swarm.table
        self.ranking = NodeRanking(swarm.model.nodes.values())
        self.here: dict[str, Counter[str]] = defaultdict(Counter)
        self.pending: list[TaskRow] = []
        self._counted: set[TaskRow] = set()
        self._holding: set[TaskRow] = set()
        self._first: int | None = None
        self._turn = 0

    def adopt(self, tasks: Sequence[TaskRow]) -> None:
        """Tasks of a service run when the clock starts."""
        self._counted.update(tasks)
        self._holding.update(tasks)
        for node, count in Counter(task.node for task in tasks if task.node is not None).items():
            self.ranking.add_tasks(
                self.ranking.nodes[node], tasks[0].spec, self.here[tasks[0].service], count
            )

    def count(self, task: TaskRow) -> None:
        """A task is on its node; one that is no longer wanted counts there no more, but has its processors and ports until it
        has ended."""
        if task.node is None:
            return
        node = self.ranking.nodes[task.node]
        if task.runnable != (task in self._counted):
            (self._counted.add if task.runnable else self._counted.discard)(task)
            self.ranking.count_tasks(node, self.here[task.service], 1 if task.runnable else -1)
        holds = task.state <= State.RUNNING
        if holds != (task in self._holding):
            (self._holding.add if holds else self._holding.discard)(task)
            self.ranking.reserve_resources(node, task.spec, 1 if holds else -1)

    def submit(self, task: TaskRow) -> None:
        """A new task that needs a node, or has one (global services) and needs the scheduler's consent."""
        task.state = State.PENDING
        self.pending.append(task)
        self.kick()

    def kick(self) -> None:
        """Something was committed that may let a pending task run."""
        if not self.pending:
            return
        self._turn += 1
        if self._first is None:
            self._first = self.env.now
        wait = min(
            self.table.scheduler_debounce_ps,
            self._first + self.table.scheduler_latest_ps - self.env.now,
        )
        self.env.process(self._later(self._turn, max(1, wait)))

    def _later(self, turn: int, wait: int) -> Generator[simpy.Event, object, None]:
        yield self.env.timeout(wait)
        if turn != self._turn:
            return
        self._first = None
        yield from self.swarm.raft.commit()
        self._run()

    def _run(self) -> None:
        waiting, self.pending = self.pending, []
        allowed: dict[tuple[str, int], list[SwarmNode]] = {}
        best: list[SwarmNode] = []
        before = None
        for task in waiting:
            if task.desired > State.RUNNING:
                # Who waits for its end need not wait longer (SK scheduler.go noSuitableNode).
                task.state = State.SHUTDOWN
                continue
            key = (task.service, task.version)
            if key not in allowed:
                allowed[key] = self.ranking.eligible_nodes(task.spec)
            # A task changes the rank of its own node alone, but for preferences: who was as good is still first for the next one.
            if not best or before != (key, task.node) or task.spec.placement.preferences:
                best, before = self._best(task, allowed[key]), (key, task.node)
            if best:
                self._place(task, best.pop(self._any(range(len(best)))).index)
            else:
                self.pending.append(task)
        for task in {task.service: task for task in reversed(self.pending)}.values():
            self.swarm.obstacles.refused(task)

    def _best(self, task: TaskRow, allowed: list[SwarmNode]) -> list[SwarmNode]:
        """The nodes that are as good as any for a task; none if it fits nowhere."""
        rows, here = self.swarm.nodes, self.here[task.service]
        candidates = allowed if task.node is None else [self.ranking.nodes[task.node]]
        fitting = self.ranking.nodes_with_capacity(
            [n for n in candidates if rows[n.index].valid], task.spec, here
        )
        if not fitting:
            return []
        failing = self._failing(self.swarm.services[task.service], task.version)
        return self.ranking.best_nodes(fitting, allowed, task.spec, here, failing, self._any)

    def _place(self, task: TaskRow, node: int) -> None:
        task.node, task.state = node, State.ASSIGNED
        self.swarm.nodes[node].tasks.add(task)
        self.count(task)
        self.swarm.allocator.placed(task)
        self.swarm.assign(task)

    def _any(self, alike: Sequence[int]) -> int:
        return self.swarm.chance.pick("scheduler", "alike", alike)

    def _failing(self, service: ServiceRow, version: int) -> dict[str, int]:
        """Nodes with at least 5 failures of this version within 5 minutes, and how many."""
        since, failing = self.env.now - self.table.failure_window_ps, {}
        for (node, of), times in service.failures.items():
            recent = sum(t > since for t in times)
            if of == version and recent >= self.table.failures_to_avoid:
                failing[self.swarm.underlay.names[node]] = recent
        return failing
