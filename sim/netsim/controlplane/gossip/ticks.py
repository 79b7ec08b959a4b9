"""When each node gossips: every 200 ms by a clock of its own, which its daemon started at a moment that no other knows of
(ML state.go schedule, MB networkdb/cluster.go clusterInit: tickers of one daemon begin together). What a node hears it sends on
within its own next tick, so news cross a swarm in about half the ticks that nodes of one clock would need.

A tick is divided into steps, and each node has one of them; one event is a step of all nodes that have it. While news spread they take turns
within it, since who is later in a step sends on what it has just heard from who is earlier.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Generator, Iterator
from typing import TYPE_CHECKING

import numpy as np
import simpy

from netsim.controlplane.gossip.queues import Bools, Ints

if TYPE_CHECKING:
    from netsim.controlplane.constants import SwarmTable
    from netsim.controlplane.environment import Environment


#: Turns in a step: nodes of one turn send at once.
TURNS = 4


class Ticks:
    """The nodes' clocks. ``step``: which one of a tick's steps is each node's."""

    def __init__(self, env: Environment, luck: np.random.Generator, count: int, table: SwarmTable) -> None:
        self.env = env
        self.step_ps, self.tick_ps = table.gossip_step_ps, table.gossip_ps
        self.steps = self.tick_ps // self.step_ps
        phase = luck.integers(0, self.steps * TURNS, count)
        self.step = phase // TURNS
        self._own = [np.flatnonzero(self.step == k) for k in range(self.steps)]
        self._turns = [
            [np.flatnonzero(phase == TURNS * k + turn) for turn in range(TURNS)] for k in range(self.steps)
        ]
        self._used = [k for k in range(self.steps) if len(self._own[k])]
        self.now = 0  # the step that is now, for whoever has waited for it

    @property
    def own(self) -> Ints:
        """The nodes whose tick is now."""
        return self._own[self.now]

    def turns(self, live: Bools, news: bool) -> Iterator[Ints]:
        """Those of them who live, one turn after the other if there are news to spread."""
        for nodes in self._turns[self.now] if news else (self.own,):
            if len(nodes):
                yield nodes[live[nodes]]

    @property
    def first(self) -> bool:
        """Once in the tick of all."""
        return self.now == self._used[0]

    def wait(self) -> Generator[simpy.Event, object, None]:
        """Until the next step that is some node's."""
        here = self.env.now % self.tick_ps
        at = bisect_right(self._used, here // self.step_ps)
        later = self._used[at] if at < len(self._used) else self._used[0] + self.steps
        yield self.env.timeout(later * self.step_ps - here)
        self.now = self.env.now % self.tick_ps // self.step_ps
