"""Samples the order in which each node lists the tasks that a deployment started together.

IPVS puts each backend at the head of its list when dockerd learns of it, and round robin starts at
the head. A node knows its own tasks at once. It announces them together at its next gossip tick, to
a few nodes, which relay them. The lists of a small swarm therefore differ mainly in where a node's
own tasks are, and those of a large swarm are only correlated. A node with many tasks needs several
ticks to start them, so they mix with those of others. See docs/validation/orchestration.md.
"""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from netsim.core.arrays import Int64Array
from netsim.network.model.swarm_constants import load_swarm_constants

#: Random numbers are drawn for this many nodes at once, which is faster.
NODES_PER_DRAW = 32


class BackendOrders:
    """The orders of one service's backends. Only those that a run needs are sampled.

    Args:
        task_nodes: The index of each backend's node.
        node_count: The number of nodes in the swarm.
        key: The seed, which is not negative.
    """

    def __init__(self, task_nodes: Sequence[int], node_count: int, key: int) -> None:
        constants, rng = load_swarm_constants(), np.random.default_rng(key)
        self._rng, self._node_count, self._fanout = rng, node_count, constants.gossip_nodes
        self._numbers = rng.permutation(len(task_nodes))  # Decides among the tasks of one node.
        self._nodes = np.asarray(task_nodes)[self._numbers]
        hosts, self._host_of_task = np.unique(self._nodes, return_inverse=True)
        # Times are in gossip intervals.
        spread = constants.deployment_start_spread_ps / constants.gossip_interval_ps
        self._started = rng.normal(0, spread, len(hosts))[self._host_of_task]
        self._first_tick = rng.random(len(hosts))
        further = (np.bincount(self._host_of_task) - constants.tasks_started_together).clip(0)
        if further.any():
            spreads = further * constants.start_spread_per_task_ps / constants.gossip_interval_ps
            self._started += rng.normal(0, spreads)[self._host_of_task]  # Nodes differ as much.
            self._started += rng.normal(0, spreads[self._host_of_task]).round()
        self._delays: list[np.ndarray] = []

    def sample(self, node: int) -> Int64Array:
        """Draw the backend numbers in the order of the list of the node with this index."""
        if not self._delays:
            shape = min(self._node_count, NODES_PER_DRAW), len(self._first_tick)
            relayed = _sample_relay_times(self._rng, shape, self._node_count, self._fanout)
            self._delays = list((self._first_tick + relayed)[::-1, self._host_of_task])
        learned = self._started + (self._nodes != node) * self._delays.pop()
        order: Int64Array = self._numbers[(-learned).argsort(kind="stable")]
        return order


def _sample_relay_times(
    rng: np.random.Generator, shape: tuple[int, int], node_count: int, fanout: int
) -> np.ndarray:
    """Return how many gossip intervals after its first transmission a message reaches a node.

    The first `fanout` nodes get it at once. Each informed node then tells `fanout` random nodes per
    interval, so the number of informed nodes follows a logistic curve.
    """
    if node_count <= fanout + 1:
        return np.zeros(shape)
    rank = np.maximum(fanout, rng.integers(1, node_count, shape))
    odds = rank / (node_count - rank) * (node_count - fanout) / fanout
    return np.asarray(np.log(odds) / fanout)
