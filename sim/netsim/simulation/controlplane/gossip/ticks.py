"""When each node gossips: every 200 ms by a clock of its own, which its daemon started at a moment that no other knows of
(ML state.go schedule, MB networkdb/cluster.go clusterInit: tickers of one daemon begin together). What a node hears it sends on
within its own next tick, so news cross a swarm in about half the ticks that nodes of one clock would need.

A tick is divided into steps, and each node has one of them; one event is a step of all nodes that have it. Within it they keep their order,
so who is later sends on what it has just heard from who is earlier.
"""

from __future__ import annotations

from bisect import bisect_right
from typing import TYPE_CHECKING

import numpy as np
import simpy

from netsim.core.arrays import Ints

if TYPE_CHECKING:
    from netsim.network.model.swarm_constants import SwarmTable
    from netsim.simulation.controlplane.environment import Environment


class Ticks:
    """The nodes' clocks. ``step``: which one of a tick's steps is each node's."""

    def __init__(
        self, env: Environment, luck: np.random.Generator, count: int, table: SwarmTable
    ) -> None:
        self.env = env
        self.step_ps, self.tick_ps = table.gossip_step_ps, table.gossip_ps
        steps = self.tick_ps // self.step_ps
        phase = luck.random(count) * steps
        self.step, order = phase.astype(np.int64), phase.argsort()
        own = [order[self.step[order] == k] for k in range(steps)]
        used = [k for k in range(steps) if len(own[k])]
        self._now = [(own[k], k == used[0]) for k in range(steps)]
        #: From the begin of each step to the next one that is some node's.
        self._gap_ps = [
            ([*used, used[0] + steps][bisect_right(used, k)] - k) * self.step_ps
            for k in range(steps)
        ]

    def now(self) -> tuple[Ints, bool]:
        """The nodes whose tick is in the present step, and whether that is the first one in the tick of all."""
        return self._now[self.env.now % self.tick_ps // self.step_ps]

    def next_step(self) -> simpy.Event:
        """The next one that is some node's."""
        step, since_ps = divmod(self.env.now % self.tick_ps, self.step_ps)
        return self.env.timeout(self._gap_ps[step] - since_ps)
