"""Where the tasks of a running swarm are after nodes have joined it.

A scenario with more nodes is a new deployment. In a running swarm, no task moves, and the added
replicas of a service form one batch, which can put most of them on a single new node.
"""

from __future__ import annotations

from collections import Counter
from typing import NamedTuple

from netsim.network.model.cpu_load import Placement
from netsim.network.model.deployments import Deployments
from netsim.network.model.entities import SwarmNode
from netsim.network.model.nodes import build_nodes
from netsim.network.model.placement import choose_placement
from netsim.network.model.problems import ModelProblems
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import KEYS_THAT_KEEP_CONTAINERS, ServiceSpec


class GrownSwarm(NamedTuple):
    """The placement after nodes were added, next to that of a new deployment on the same nodes."""

    new_nodes: tuple[str, ...]
    running: Placement
    redeployed: Placement

    def count_tasks_on_new_nodes(self, service: str) -> list[int]:
        """Return how many tasks of a service each new node gets, the highest count first."""
        counts = Counter(self.running[service])
        return sorted((counts[node] for node in self.new_nodes), reverse=True)

    def is_unbalanced(self, service: str) -> bool:
        """Return whether a new deployment would spread a service's tasks better."""
        running = Counter(self.running[service])
        redeployed = Counter(self.redeployed[service])
        if redeployed.keys() & self.new_nodes and running.keys().isdisjoint(self.new_nodes):
            return True
        return sorted(running.values(), reverse=True) > sorted(redeployed.values(), reverse=True)


def grow_swarm(before: Scenario, after: Scenario) -> GrownSwarm:
    """Let the further nodes of `after` join the swarm of `before`, and then change its services.

    A service that needs new containers is placed anew. Among tied nodes, the first one wins.
    """
    old_nodes, old_placement = _deploy(before)
    nodes, redeployed = _deploy(after)
    kept: dict[tuple[str, int], SwarmNode] = {}
    for name, spec in after.services.items():
        if name in before.services and _keeps_containers(before.services[name], spec):
            slots = enumerate(old_placement[name], start=1)
            kept |= {(name, slot): nodes[node] for slot, node in slots if node in nodes}
    # A node gets the tasks of global services as soon as it joins.
    order = sorted(after.services, key=lambda name: (not after.services[name].is_global, name))
    running = Deployments(after, nodes.values(), kept).deploy_in_order(order).nodes
    return GrownSwarm(tuple(name for name in nodes if name not in old_nodes), running, redeployed)


def _deploy(scenario: Scenario) -> tuple[dict[str, SwarmNode], Placement]:
    """Return the nodes and the placement of a scenario, without the tasks that fit nowhere."""
    problems = ModelProblems(scenario)
    nodes = build_nodes(scenario, problems)
    return nodes, choose_placement(scenario, nodes, problems)


def _keeps_containers(old: ServiceSpec, new: ServiceSpec) -> bool:
    changed = {key for key, value in new if value != getattr(old, key)}
    # The autoscaler runs outside Swarm, and calls to the ports of nodes change with the nodes.
    return changed <= KEYS_THAT_KEEP_CONTAINERS | {"autoscale", "calls", "routes"}
