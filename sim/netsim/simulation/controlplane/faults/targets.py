"""Resolves the target of a fault or operation, such as `leader`, `random(web)` or `rack=a`."""

from __future__ import annotations

from netsim.network.model.fabric import find_nodes_targeted_by_fault
from netsim.scenario.validation.targets import RANDOM_TARGET_PATTERN
from netsim.simulation.controlplane.managers.store import StoredTask
from netsim.simulation.controlplane.swarm import SwarmCluster


def resolve_nodes(swarm: SwarmCluster, target: str) -> list[int]:
    """Return the indices of the nodes that a fault's target names.

    A hypervisor or a label selects all matching nodes. So does a comma-separated list of nodes,
    which the failure matrix uses to crash several at once. Any other target selects at most one.
    """
    if target in swarm.scenario.hypervisors or "=" in target:
        return [node.index for node in find_nodes_targeted_by_fault(swarm.model, target)]
    nodes = (resolve_node(swarm, each) for each in target.split(","))
    return [node for node in nodes if node is not None]


def resolve_node(swarm: SwarmCluster, target: str) -> int | None:
    """Return the node that a fault's target, such as `leader`, currently names, or None.

    A target that names a task selects the node on which the task runs.
    """
    if target == "leader":
        return swarm.raft.leader
    if target in swarm.underlay.index:
        return swarm.underlay.index[target]
    if match := RANDOM_TARGET_PATTERN.fullmatch(target):
        group = [n.index for n in swarm.model.nodes.values() if match[1] in (n.group, n.role)]
        if group:
            live = [node for node in group if swarm.underlay.is_daemon_active_in_swarm(node)]
            return swarm.rng.choice(target, "target", live) if live else None
    task = resolve_task(swarm, target)
    return task.node if task is not None else None


def resolve_task(swarm: SwarmCluster, target: str) -> StoredTask | None:
    """Return the running task that a fault's target refers to, or None if there is none.

    A target such as `web.3` names one task. `web` and `random(web)` both select a random task of
    the service `web`.
    """
    name, services = RANDOM_TARGET_PATTERN.sub(r"\1", target), swarm.store.services
    if name in services:
        running = sorted(services[name].running_tasks, key=lambda task: task.id)
        return swarm.rng.choice(target, "target", running) if running else None
    service, _, slot = name.rpartition(".")
    candidates = services[service].running_tasks if service in services else set()
    matches = (task for task in candidates if task.name == name or str(task.slot) == slot)
    return max(matches, key=lambda task: task.id, default=None)
