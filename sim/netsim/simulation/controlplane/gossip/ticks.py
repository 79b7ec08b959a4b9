"""The phases of the nodes' gossip timers.

Each daemon gossips every 200 ms on its own timer (memberlist state.go, schedule; Moby
networkdb/cluster.go, clusterInit). Because the timers are not synchronized, news crosses a swarm
in about half as many intervals as it would in lockstep.

The interval is divided into steps, and one SimPy event handles all nodes whose timer falls in a
step. They run in the order of their phases, so a later node can relay what an earlier one sent.
"""

from __future__ import annotations

from bisect import bisect_right

import numpy as np
import simpy

from netsim.core.arrays import Int64Array
from netsim.network.model.swarm_constants import SwarmConstants
from netsim.simulation.environment import PicosecondEnvironment


class GossipTimerSchedule:
    """Schedules each node's gossip timer at a random offset within the gossip interval.

    The interval is divided into steps, and `node_steps` has the step of each node.
    """

    def __init__(
        self,
        env: PicosecondEnvironment,
        rng: np.random.Generator,
        node_count: int,
        constants: SwarmConstants,
    ) -> None:
        self.env = env
        self.step_ps = constants.gossip_step_ps
        self.interval_ps = constants.gossip_interval_ps
        step_count = self.interval_ps // self.step_ps
        phases = rng.random(node_count) * step_count
        self.node_steps = phases.astype(np.int64)
        order = phases.argsort()
        nodes_by_step = [order[self.node_steps[order] == step] for step in range(step_count)]
        used = [step for step, nodes in enumerate(nodes_by_step) if len(nodes)]
        self._steps = [(nodes, step == used[0]) for step, nodes in enumerate(nodes_by_step)]
        # The time from the start of each step to the next step that has any nodes.
        self._gaps_ps = [
            ([*used, used[0] + step_count][bisect_right(used, step)] - step) * self.step_ps
            for step in range(step_count)
        ]

    def get_current_step(self) -> tuple[Int64Array, bool]:
        """Return the nodes that send gossip now, and whether a new gossip interval starts now."""
        return self._steps[self.env.now_ps % self.interval_ps // self.step_ps]

    def wait_for_next_step(self) -> simpy.Event:
        """Return a timeout for the next step in which any node gossips."""
        step, elapsed_ps = divmod(self.env.now_ps % self.interval_ps, self.step_ps)
        return self.env.timeout_ps(self._gaps_ps[step] - elapsed_ps)
