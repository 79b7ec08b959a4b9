"""Memory limits of containers and nodes. Usage and maximum are in MiB and exclude requests."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from netsim.core.messages import message
from netsim.network.limits.base import (
    Limit,
    busiest_node_per_group,
    limit_rule,
    make_limit,
)
from netsim.network.model.entities import Model

BYTES_PER_MIB = 2**20


@limit_rule
def check_container_memory(model: Model) -> Iterator[Limit]:
    """Compare the memory that each idle process uses with its container's limit."""
    for name, spec in model.scenario.endpoints.items():
        used_bytes = spec.memory.base
        max_bytes = spec.resources.limits.memory
        if used_bytes and max_bytes:
            yield make_limit(
                "memory.limit",
                name,
                round(used_bytes / BYTES_PER_MIB),
                round(max_bytes / BYTES_PER_MIB),
                (*model.scenario.get_endpoint_path(name), "resources", "limits", "memory"),
                message("limit.task_memory", name=name, used_bytes=used_bytes, max_bytes=max_bytes),
                message("limit.fix_task_memory"),
                is_hard=True,
                allows_start=True,
            )


@limit_rule
def check_node_memory(model: Model) -> Iterator[Limit]:
    """Check that the tasks on a node fit in its memory when they are idle.

    Only the fullest node of each node group is reported.
    """
    usage_bytes: Counter[str] = Counter()
    for task in model.tasks.values():
        usage_bytes[task.node.name] += task.spec.memory.base
    for node, used_bytes in busiest_node_per_group(model, usage_bytes):
        if node.memory_bytes is not None:
            yield make_limit(
                "memory.node",
                node.name,
                round(used_bytes / BYTES_PER_MIB),
                round(node.memory_bytes / BYTES_PER_MIB),
                ("nodes", node.group, "memory"),
                message(
                    "limit.node_memory",
                    node=node.name,
                    used_bytes=used_bytes,
                    max_bytes=node.memory_bytes,
                ),
                message("limit.fix_node_memory"),
                is_hard=True,
                allows_start=True,
            )


@limit_rule
def check_unknown_node_memory(model: Model) -> Iterator[Limit]:
    """Find node groups that hold memory reservations but do not state their memory size."""
    reservations: Counter[str] = Counter()
    for task in model.tasks.values():
        reservations[task.node.name] += task.spec.resources.reservations.memory or 0
    for node, reserved_bytes in busiest_node_per_group(model, reservations):
        if node.memory_bytes is None:
            yield make_limit(
                "memory.unknown",
                node.name,
                round(reserved_bytes / BYTES_PER_MIB),
                None,
                ("nodes", node.group),
                message("limit.unknown_memory", node=node.name, reserved_bytes=reserved_bytes),
                message("limit.fix_unknown_memory", group=node.group),
            )
