"""Memory limits of containers and nodes. Usage and maximum are in MiB and exclude requests."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from netsim.core.data_files import extract_data_table_values, load_data_table
from netsim.core.messages import message
from netsim.network.limits.base import (
    Limit,
    busiest_node_per_group,
    limit_rule,
    make_limit,
)
from netsim.network.model.entities import Model, Task
from netsim.network.path.attachments import can_publish_ports
from netsim.network.path.obstacles import find_closed_port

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
def check_userland_proxy_memory(model: Model) -> Iterator[Limit]:
    """Compare the memory of docker-proxy with what the idle tasks leave of their node's.

    Only the node with the most such ports in each node group is reported.
    """
    constants = extract_data_table_values(load_data_table("docker_proxy.yaml"))
    ports = Counter[str]()
    tasks_bytes = Counter[str]()
    for task in model.tasks.values():
        ports[task.node.name] += _count_proxied_ports(model, task)
        tasks_bytes[task.node.name] += task.spec.memory.base
    for node, count in busiest_node_per_group(model, ports):
        if node.memory_bytes is None or tasks_bytes[node.name] >= node.memory_bytes:
            continue  # `check_node_memory` reports tasks that do not fit by themselves.
        used_bytes = count * constants["memory_per_port_bytes"]
        free_bytes = node.memory_bytes - tasks_bytes[node.name]
        detail = message(
            "limit.proxy_memory",
            node=node.name,
            ports=count,
            used_bytes=used_bytes,
            free_bytes=free_bytes,
        )
        yield make_limit(
            "memory.proxy",
            node.name,
            round(used_bytes / BYTES_PER_MIB),
            round(free_bytes / BYTES_PER_MIB),
            ("nodes", node.group, "memory"),
            detail,
            message("limit.fix_proxy_memory", group=node.group),
            is_hard=True,
        )


def _count_proxied_ports(model: Model, task: Task) -> int:
    """Return the number of a task's published ports for which dockerd starts docker-proxy."""
    if not task.spec.ports or not model.scenario.nodes[task.node.group].userland_proxy:
        return 0
    gateway = task.gateway_network
    if gateway is None or not can_publish_ports(model, gateway) or find_closed_port(model, gateway):
        return 0
    return sum(port.size for port in task.spec.ports if port.mode == "host" or not task.service)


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
