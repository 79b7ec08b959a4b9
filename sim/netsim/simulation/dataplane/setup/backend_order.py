"""Samples the order in which each node lists the tasks that a deployment started together.

IPVS puts each backend at the head of its list when dockerd learns of it, and round robin starts at
the head. A node knows its own tasks at once. It announces them together at its next gossip tick, to
a few nodes, which relay them. The lists of a small swarm therefore differ mainly in where a node's
own tasks are, and those of a large swarm are only correlated. See "Backend order" in
docs/validation.md.
"""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from netsim.core.arrays import Int64Array
from netsim.network.model.swarm_constants import load_swarm_constants

#: The nodes of a larger swarm share this many orders, and fewer if those would be too long.
MAX_ORDERS, MIN_ORDERS, MAX_ENTRIES = 128, 8, 2**19


def sample_backend_orders(task_nodes: Sequence[int], node_count: int, key: int) -> Int64Array:
    """Return the backend numbers in the order of each node's list, with one row for each node.

    Args:
        task_nodes: The index of each backend's node.
        node_count: The number of nodes in the swarm.
        key: The seed, which is not negative.

    Returns:
        At most `node_count` rows. Node `index` uses row `index % len(rows)`.
    """
    constants, rng = load_swarm_constants(), np.random.default_rng(key)
    count = min(node_count, MAX_ORDERS, max(MIN_ORDERS, MAX_ENTRIES // len(task_nodes)))
    numbers = rng.permutation(len(task_nodes))  # Decides among the tasks of one node.
    hosts, host_of_task = np.unique(np.asarray(task_nodes)[numbers], return_inverse=True)
    # Times are in gossip intervals.
    spread = constants.deployment_start_spread_ps / constants.gossip_interval_ps
    started, first_tick = rng.normal(0, spread, len(hosts)), rng.random(len(hosts))
    relayed = _sample_relay_times(rng, (count, len(hosts)), node_count, constants.gossip_nodes)
    is_remote = hosts != np.arange(count)[:, None]
    learned = started + is_remote * (first_tick + relayed)
    return numbers[np.argsort(-learned[:, host_of_task], axis=1, kind="stable")]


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
