"""Resolves the target of a fault or operation, such as `leader`, `random(web)` or `rack=a`."""

from __future__ import annotations

from netsim.network.model.fabric import find_nodes_targeted_by_fault
from netsim.scenario.schema.targets import Selector
from netsim.simulation.controlplane.managers.store import StoredTask
from netsim.simulation.controlplane.swarm import SwarmCluster


def resolve_nodes(swarm: SwarmCluster, target: Selector) -> list[int]:
    """Return the indices of the nodes that a fault's target names.

    `leader`, `random(...)`, a service and a task select at most one.
    """
    if nodes := find_nodes_targeted_by_fault(swarm.model, target):
        return [node.index for node in nodes]
    node = resolve_node(swarm, target)
    return [] if node is None else [node]


def resolve_node(swarm: SwarmCluster, target: Selector) -> int | None:
    """Return the node that a fault's target, such as `leader`, currently names, or None.

    A target that names a task selects the node on which the task runs.
    """
    if target.text == "leader":
        return swarm.raft.leader
    if target.text in swarm.underlay.index:
        return swarm.underlay.index[target.text]
    if target.random_of:
        names = set(swarm.model.scenario.match_nodes(target.random_of))
        group = [
            n.index
            for n in swarm.model.nodes.values()
            if n.name in names or n.role == target.random_of
        ]
        if group:
            live = [node for node in group if swarm.underlay.is_daemon_active_in_swarm(node)]
            return swarm.rng.choice(target.text, "target", live) if live else None
    task = resolve_task(swarm, target)
    return task.node if task is not None else None


def resolve_task(swarm: SwarmCluster, target: Selector) -> StoredTask | None:
    """Return the running task that a fault's target refers to, or None if there is none.

    A target such as `web.3` names one task. `web` and `random(web)` both select a random task of
    the service `web`.
    """
    name = target.random_of or target.text
    services = swarm.store.services
    if name in services:
        running = sorted(services[name].running_tasks, key=lambda task: task.id)
        return swarm.rng.choice(target.text, "target", running) if running else None
    service, slot = target.task or ("", 0)
    candidates = services[service].running_tasks if service in services else set()
    matches = (task for task in candidates if task.name == name or task.slot == slot)
    return max(matches, key=lambda task: task.id, default=None)
