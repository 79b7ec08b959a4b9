"""Starting and stopping containers takes processor time: the cores of a machine, shared as Linux shares them,
and with the data's load."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Callable, Generator, Iterator
from functools import cached_property
from itertools import pairwise

import numpy as np
import simpy

from netsim.simulation.controlplane.agents.fair_share import Job, Shared, level
from netsim.simulation.controlplane.cpu_feedback import Left
from netsim.simulation.controlplane.environment import Environment

#: How often other work is looked at in the time in which one change of it is expected.
LOOKS = 4


class OtherWork:
    """What else wants a machine's cores: threads in groups of their own, which come at random times and stay for a time
    that is exponential (an M/M/inf queue): ``mean`` of them on average, each for ``stay_ps`` on average.

    Only how many there are is kept, and it is drawn only when somebody looks.
    """

    def __init__(
        self, luck: Callable[[], np.random.Generator], mean: float, stay_ps: int, now_ps: int
    ) -> None:
        self._begin = luck
        self.mean = mean
        self.stay_ps = stay_ps
        self._at_ps = now_ps

    @cached_property
    def luck(self) -> np.random.Generator:
        """Made when somebody looks, since on most machines nobody does."""
        return self._begin()

    @cached_property
    def _count(self) -> int:
        return int(self.luck.poisson(self.mean))

    def running(self, now_ps: int) -> int:
        """How many there are now: those that stayed since the last look, and those that came."""
        if now_ps > self._at_ps:
            stays = math.exp((self._at_ps - now_ps) / self.stay_ps)
            self._count = int(
                self.luck.binomial(self._count, stays) + self.luck.poisson(self.mean * (1 - stays))
            )
            self._at_ps = now_ps
        return self._count

    def lasts(self) -> float:
        """When to look again: often enough that a change in between is rare (ps)."""
        return self.stay_ps / (LOOKS * (self.mean + self._count)) if self.mean else float("inf")


class SharedCores(Shared):
    """The cores of a machine. ``left``: what the data's load leaves of them, if that is known; ``wants``:
    from when on (ps) how many cores the jobs had if there were no such load, and the share of it that they
    are taken to get."""

    def __init__(self, env: Environment, cores: float) -> None:
        super().__init__(env)
        self.cores = self.whole = cores
        self.left: Left | None = None
        self.wants: list[tuple[int, float, float]] = [(env.now, 0.0, 1.0)]

    def change(self, cores: float) -> None:
        """More or fewer cores from now on."""
        self.cores = cores
        self.changed()

    def lasts(self) -> float:
        """The load takes something else in each second."""
        return float("inf") if self.left is None else self.left.lasts(self.env.now)

    def beside(self, wanted: float, got: float) -> None:
        """The jobs have so much less than they ``wanted`` together from now on."""
        self.wants.append((self.env.now, wanted, got))
        if got < 1:
            for job in self.jobs.values():
                job.speed *= got

    def _next(self) -> None:
        if not self.jobs:
            self.wants.append((self.env.now, 0.0, 1.0))
        super()._next()


class Cores(SharedCores):
    """Processor sharing between groups, and within a group between its jobs.

    The daemon of each node is a scheduling group of its own (``sched_autogroup``, man 7 sched; a container or
    a virtual machine has a control group anyway), so a node with four starts gets no more than one with one
    while there are too few cores. ``others``: what else runs on the machine, of which the data's load may be
    a part: the jobs have what either leaves. ``busy``: is told of each node how much longer dockerd takes for so much work as it has
    while it does all this at the same time, as a ratio.
    """

    def __init__(self, env: Environment, cores: float, others: OtherWork | None = None) -> None:
        super().__init__(env, cores)
        self.others = others
        self.busy: Callable[[dict[int, float]], None] | None = None

    def work(
        self, node: int, amount_ps: int, width: float = 1.0
    ) -> Generator[simpy.Event, object, None]:
        """Wait until ``amount_ps`` of one core's time is done, on at most ``width`` cores at once."""
        yield from self.do(Job(node, float(amount_ps), width))

    def late(self, left: Left) -> Iterator[tuple[float, float]]:
        """Of each time in which something was done, how long it was, and how much longer it is if that is
        left (ps)."""
        took = late = 0.0
        for (since, wanted, got), (until, *_) in pairwise([*self.wants, (self.env.now, 0.0, 1.0)]):
            if wanted:
                took += until - since
                late += (until - since) * (got / left.spared(since, wanted) - 1)
            elif took:
                yield took, late
                took = late = 0.0
        yield took, late

    def share(self) -> None:
        """The groups' shares, max-min fair, and within a group by what each can use."""
        wanted: dict[int, float] = {}
        threads = Counter[int]()
        for job in self.jobs.values():
            wanted[job.node] = wanted.get(job.node, 0.0) + job.width
            threads[job.node] += 1
        groups = [(1.0, width) for width in wanted.values()]
        if self.others is not None:
            groups += [(1.0, 1.0)] * self.others.running(self.env.now)
        most = level(self.cores, groups)
        for job in self.jobs.values():
            job.speed = job.width * min(1.0, most / wanted[job.node])
        given = sum(job.speed for job in self.jobs.values())
        got = 1.0 if self.left is None else self.left.spared(self.env.now, given)
        self.beside(given, got)
        if self.busy is not None:  # a message is one thread more among those of its daemon
            self.busy(
                {node: threads[node] / (min(most, width) * got) for node, width in wanted.items()}
            )

    def _next(self) -> None:
        super()._next()
        if not self.jobs and self.busy is not None:
            self.busy({})

    def lasts(self) -> float:
        """Other work comes and goes, too."""
        return min(super().lasts(), float("inf") if self.others is None else self.others.lasts())
