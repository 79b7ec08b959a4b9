"""The failover clock: for each fault or operation, when who knew, and when all was whole again."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

import numpy as np

from netsim.core.arrays import Ints
from netsim.core.cause import Cause
from netsim.core.time_units import PS_PER_S
from netsim.simulation.controlplane.managers.store import TaskRow

if TYPE_CHECKING:
    from netsim.simulation.controlplane.swarm import Swarm

MAX_WATCHED = 8


@dataclass(eq=False, slots=True)
class Mark:
    """One fault or operation. ``struck``: nodes it takes away; ``tasks``: what it ends; ``counts``: services whose
    replicas are to be complete again."""

    text: str
    at: int
    struck: frozenset[int] = frozenset()
    tasks: tuple[TaskRow, ...] = ()
    counts: tuple[str, ...] = ()
    led: bool = False
    away: frozenset[int] = frozenset()  # nodes whose tasks do not count although they run there
    times_s: dict[str, float] = field(
        default_factory=dict
    )  # those of the failover that are known, by name
    down: set[int] = field(default_factory=set)
    back: set[int] = field(default_factory=set)
    removed: bool = False
    waits: bool = False  # for the store
    refused: bool = False
    finishes: bool = False  # whether a job's tasks have to complete, not only to run
    missed: bool = False  # whether the managers have seen fewer than wanted since
    made: int = 0  # tasks that had been made until then
    lasts: bool = False  # whether the fault is not over yet
    cause: Cause | None = None  # why it was refused, or taken back
    views: dict[int, int] = field(
        default_factory=dict
    )  # node -> when it had dropped all rows of what is gone (ps)

    def note(self, number: str, now: int) -> None:
        """The first time counts."""
        self.times_s.setdefault(number, (now - self.at) / PS_PER_S)


class FailoverClock:
    """All marks of a replication, looked at after every change that can matter."""

    def __init__(self, swarm: Swarm) -> None:
        self.swarm = swarm
        self.marks: list[Mark] = []
        self.begun = swarm.env.event()  # fired as the next one happens
        self._had: int | None = None  # who had the entry's address last

    def begin(self, mark: Mark) -> Mark:
        """A fault happens now."""
        mark.made = self.swarm.tasks_made
        self.marks.append(mark)
        self.begun.succeed()
        self.begun = self.swarm.env.event()
        return mark

    def out_of_memory(self, task: TaskRow) -> None:
        """A process has been killed for its memory: an event of its own the first time in a service."""
        text = f"oom_kill {task.service}"
        if not any(mark.text == text for mark in self.marks):
            self.begin(Mark(text, self.swarm.env.now, tasks=(task,), counts=(task.service,)))

    def exit_seen(self, task: TaskRow) -> None:
        """The managers know of a task's end."""
        for mark in self.marks:
            if task in mark.tasks and not mark.struck:
                mark.note("exit_detected_s", self.swarm.env.now)
                mark.missed = True

    def node_down(self, node: int) -> None:
        """The managers hold a node for down: the last one of those struck counts."""
        for mark in self.marks:
            if node in mark.struck:
                mark.down.add(node)
                if mark.down == mark.struck:
                    mark.note("node_down_s", self.swarm.env.now)

    def node_ready(self, node: int) -> None:
        """A node that was down is ready again."""
        for mark in self.marks:
            if node in mark.down:
                mark.back.add(node)
                if mark.back == mark.struck:
                    mark.note("node_back_s", self.swarm.env.now)

    def elected(self) -> None:
        """There is a new leader."""
        for mark in self.marks:
            if mark.led:
                mark.note("leader_elected_s", self.swarm.env.now)

    def address(self, before: int | None, holder: int | None) -> None:
        """The entry's virtual address has come to another node, or is lost (None). Where it is again after it was lost or
        moved ends the takeover of the fault that struck who had it, or else of the latest event."""
        if before is not None:
            self._had = before
        if holder is not None:
            for mark in [m for m in self.marks if self._had in m.struck] or self.marks[-1:]:
                mark.note("takeover_s", self.swarm.env.now)

    def dropped(self, observer: int, task: TaskRow) -> None:
        """A node has dropped the row of a task: does it know of all that a mark ended? Of large services, as an update
        replaces them, nobody asks."""
        for mark in self.marks:
            watched = task in mark.tasks and not mark.struck and len(mark.tasks) <= MAX_WATCHED
            if watched and not any(self.swarm.journal.has(other, observer) for other in mark.tasks):
                mark.views.setdefault(observer, self.swarm.env.now)

    def buried(self, observers: Ints) -> None:
        """Some have dropped the rows of a dead node: was the last one among them who reaches the managers?"""
        for mark in self.marks:
            if not self._with_rows(mark) or mark.removed:
                continue
            struck = np.array(list(self._with_rows(mark)))
            know = self.swarm.members.dead(struck)
            for observer in observers[know[observers]].tolist():
                if observer not in mark.struck:
                    mark.views.setdefault(observer, self.swarm.env.now)
            others = self.swarm.underlay.live.copy()
            others[struck] = False
            if 0 < np.count_nonzero(others) == np.count_nonzero(know & others):
                mark.removed = True
                mark.note("gossip_removed_s", self.swarm.env.now)

    def _with_rows(self, mark: Mark) -> frozenset[int]:
        """Those struck whose rows the others have."""
        return mark.struck - self.swarm.apart

    def count(self) -> None:
        """Running replicas against the wanted ones, after a change of tasks."""
        now = self.swarm.env.now
        for mark in self.marks:
            if "replaced_s" in mark.times_s or not mark.counts or now <= mark.at:
                continue
            if all(self.complete(mark, name) for name in mark.counts):
                mark.note("replaced_s", now)

    def complete(self, mark: Mark, name: str) -> bool:
        """Whether a service has all that is wanted, without what a mark takes away and has not given back."""
        service = self.swarm.services[name]
        if service.spec.is_job and mark.finishes:
            return self.swarm.jobs.over(service)
        gone = (mark.struck - mark.back) | mark.away
        wanted = self.swarm.running(name)
        if service.spec.is_job:
            runs = sum(task.node not in gone and task not in mark.tasks for task in wanted)
            return runs >= self.swarm.jobs.wanted(service)
        if service.spec.mode == "replicated":
            left_out = {t for node in gone for t in self.swarm.nodes[node].tasks if t in wanted}
            running = len(wanted) - len(left_out | {t for t in mark.tasks if t in wanted})
            return (
                running >= service.replicas
                if not mark.text.startswith("scale")
                else running == service.replicas
            )
        return not any(t.runnable and t in mark.tasks for t in service.tasks) and all(
            any(t.slot == k for t in wanted) for k in self.swarm.wanted_nodes(service) - gone
        )

    def whole(self) -> None:
        """Replicas complete, all views agree and the managers can go on: asked once per gossip tick while something is open."""
        if self.swarm.obstacles.majority_lost is not None:
            return
        for mark in self.marks:
            if (
                mark.refused
                or mark.waits
                or "recovered_s" in mark.times_s
                or (mark.counts and "replaced_s" not in mark.times_s)
            ):
                continue
            gone = self._with_rows(mark) and not (mark.removed or mark.back)
            if (
                not gone
                and (not mark.led or "leader_elected_s" in mark.times_s)
                and self.swarm.views_agree()
            ):
                mark.note("recovered_s", self.swarm.env.now)

    @property
    def open(self) -> bool:
        """Whether some mark waits to be whole."""
        return any("recovered_s" not in mark.times_s and not mark.refused for mark in self.marks)
