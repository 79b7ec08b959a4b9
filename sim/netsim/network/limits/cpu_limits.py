"""CPU limits that dockerd rejects because the node has fewer CPUs."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.core.messages import message
from netsim.network.limits.base import Limit, limit_rule, make_limit
from netsim.network.model.entities import Model, SwarmNode


def find_smallest_node(model: Model, endpoint: str) -> SwarmNode | None:
    """Return the node with the fewest CPUs that runs a service or container, or None if none does.

    Its CPU count is the highest CPU limit with which all tasks start. The scheduler ignores limits,
    but dockerd does not create a container whose limit exceeds the node's CPUs (moby#40303).
    """
    nodes = (task.node for task in model.tasks_of(endpoint))
    return min(nodes, key=lambda node: node.cores, default=None)


def is_cpu_limit_rejected(model: Model, cpus: float, node: SwarmNode) -> bool:
    """Return whether a CPU limit exceeds a node's CPU count, unless that count is only assumed."""
    path = ("nodes", node.group, "cores")
    return cpus > node.cores and all(each.path != path for each in model.scenario.assumptions)


@limit_rule
def check_cpu_limits(model: Model) -> Iterator[Limit]:
    """Find the CPU limits with which dockerd would reject an initial task."""
    for name, spec in model.scenario.endpoints.items():
        cpus = spec.resources.limits.cpus
        node = find_smallest_node(model, name) if cpus else None
        if cpus and node and is_cpu_limit_rejected(model, cpus, node):
            yield make_limit(
                "cpu.limit",
                name,
                cpus,
                node.cores,
                (*model.scenario.get_endpoint_path(name), "resources", "limits", "cpus"),
                message("limit.task_cpus", name=name, limit=cpus, node=node.name, cpus=node.cores),
                message("limit.fix_task_cpus", cpus=node.cores),
            )
