"""Estimates the nodes for a stack from its placement constraints and reservations."""

from __future__ import annotations

import math
import re
from dataclasses import dataclass, field

from netsim.importers.stack.lint import parse_constraints
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.roles import DATA_STORE_ROLES, infer_service_role
from netsim.importers.stack.service import StackService

#: Assumed number of nodes and CPUs per node.
DEFAULT_CLUSTER_SIZE = (3, 4)
_CLUSTER_SIZE_PATTERN = re.compile(r"(\d{1,4})\s*x\s*(\d{1,4})")


@dataclass(slots=True)
class AssumedNodes:
    """The cluster that the importer assumes for a stack file, which does not describe its nodes.

    Attributes:
        groups: The scenario settings of each node group.
        sizing_reasons: Why the groups have this size.
        unschedulable_services: The services whose constraints no node can meet.
    """

    groups: dict[str, dict[str, object]]
    sizing_reasons: list[str] = field(default_factory=list)
    unschedulable_services: list[str] = field(default_factory=list)


def parse_cluster_size(text: str) -> tuple[int, int] | None:
    """Parse `3x4` as three nodes with four CPUs each. Return None for other text."""
    match = _CLUSTER_SIZE_PATTERN.fullmatch(text.strip().lower())
    return (
        (int(match[1]), int(match[2]))
        if match is not None and int(match[1]) and int(match[2])
        else None
    )


def estimate_cluster_nodes(stack: Stack, size: tuple[int, int] | None) -> AssumedNodes:
    """Choose the cluster nodes on which to simulate a stack.

    `size` is the node count and the CPUs per node. If it is None, the cluster gets at least as many
    nodes as the stack needs.
    """
    services = [
        item for item in stack.services.values() if item.task_count or "global" in item.mode
    ]
    rules = {item.name: parse_constraints(item) for item in services}
    count, cores = size or DEFAULT_CLUSTER_SIZE
    reason = [] if size else ["this is a typical small swarm"]
    hosts = list(
        dict.fromkeys(
            v
            for constraints in rules.values()
            for k, op, v, _ in constraints
            if (k, op) == ("node.hostname", "==")
        )
    )
    if size is None:
        for text, minimum in _list_minimum_node_counts(services, hosts, cores):
            if minimum > count:
                count, reason = min(minimum, 200), [text]
        maximum = max((_get_reserved_cpus(item) for item in services), default=0.0)
        if maximum > cores:
            cores = math.ceil(maximum)
            reason.append(f"a task reserves {maximum:g} CPUs")
    workers = any(
        (k, op, v) == ("node.role", "==", "worker")
        for constraints in rules.values()
        for k, op, v, _ in constraints
    )
    if workers and size is None and count < 5:
        count, reason = 5, [*reason, "constraints require worker nodes"]
    groups = _build_node_groups(count, cores, hosts, rules, workers=workers and count > 1)
    for settings in groups.values():
        labels = _assign_required_node_labels(services, rules, int(str(settings["count"])))
        if labels:
            settings["labels"] = labels
        engines = {
            k.removeprefix("engine.labels."): v
            for constraints in rules.values()
            for k, _, v, _ in constraints
            if k.startswith("engine.labels.")
        }
        if engines:
            settings["engine_labels"] = engines
    lost = [item.name for item in services if _has_unsatisfiable_constraints(rules[item.name])]
    return AssumedNodes(groups, reason, lost)


def _list_minimum_node_counts(
    services: list[StackService], hosts: list[str], cores: int
) -> list[tuple[str, int]]:
    """Return the minimum node counts that a stack's placement rules and reservations require.

    Each item is a (reason, node count) pair. `hosts` holds the hostnames that placement constraints
    name, and `cores` is the number of CPUs per node.
    """
    needs = [(f"{len(hosts)} hosts are named in constraints", len(hosts))]
    for item in services:
        maximum = item.get_text_at_path("deploy", "placement", "max_replicas_per_node")
        if maximum.isdigit() and int(maximum):
            needs.append(
                (
                    f"{item.name} has at most {maximum} tasks per node",
                    math.ceil(item.task_count / int(maximum)),
                )
            )
        if (
            any(port.mode == "host" and port.published for port in item.ports)
            and "global" not in item.mode
        ):
            needs.append((f"each task of {item.name} binds a host port", item.task_count))
    reserved = sum(_get_reserved_cpus(item) * item.task_count for item in services)
    return [*needs, (f"tasks reserve {reserved:g} CPUs", math.ceil(reserved / cores * 1.25))]


def _get_reserved_cpus(service: StackService) -> float:
    text = service.get_text_at_path("deploy", "resources", "reservations", "cpus")
    return float(text) if re.fullmatch(r"\d*\.?\d+", text) else 0.0


def _build_node_groups(
    count: int,
    cores: int,
    hosts: list[str],
    rules: dict[str, list[tuple[str, str, str, int]]],
    *,
    workers: bool,
) -> dict[str, dict[str, object]]:
    """Divide `count` nodes into a manager group and a worker group for a scenario.

    `workers` says whether the stack requires worker nodes. If it is false, up to seven nodes are
    managers and only the rest are workers.
    """
    managers = (1 if count < 5 else 3) if workers else min(count, 7)
    working = {
        v
        for constraints in rules.values()
        if any(v == "worker" for _, _, v, _ in constraints)
        for k, _, v, _ in constraints
        if k == "node.hostname"
    }
    groups: dict[str, dict[str, object]] = {}
    parts = [
        ("manager" if workers or count > managers else "node", managers, True),
        ("worker", count - managers, False),
    ]
    for name, size, managing in parts:
        if size:
            named = [item for item in hosts if (item not in working) == managing or not workers][
                :size
            ]
            hosts = [item for item in hosts if item not in named]
            groups[name] = (
                {"count": size} | ({"role": "manager"} if managing else {}) | {"cores": cores}
            )
            if named:
                groups[name]["hostnames"] = named
    return groups


def _assign_required_node_labels(
    services: list[StackService], rules: dict[str, list[tuple[str, str, str, int]]], count: int
) -> dict[str, object]:
    """Choose labels for a group of `count` nodes that satisfy the services' placement constraints.

    If constraints require several values of a label, the values are spread over the nodes. A label
    that only data stores require is put on one node. Any other label is put on all nodes.
    """
    values: dict[str, list[str]] = {}
    stores: dict[str, bool] = {}
    for item in services:
        for key, operator, value, _ in rules[item.name]:
            if key.startswith("node.labels.") and operator == "==":
                label = key.removeprefix("node.labels.")
                if value not in values.setdefault(label, []):
                    values[label].append(value)
                stores[label] = (
                    stores.get(label, True) and infer_service_role(item) in DATA_STORE_ROLES
                )
    labels: dict[str, object] = {}
    for label, label_values in values.items():
        if len(label_values) > 1:
            labels[label] = label_values[:count]
        else:
            labels[label] = (
                [label_values[0], *["other"] * (count - 1)]
                if stores[label] and count > 1
                else label_values[0]
            )
    return labels


def _has_unsatisfiable_constraints(rules: list[tuple[str, str, str, int]]) -> bool:
    """Return whether no node can meet all of a service's constraints."""
    expected: dict[str, str] = {}
    for key, operator, value, _ in rules:
        if operator == "==" and expected.setdefault(key, value).casefold() != value.casefold():
            return True
        if (key, operator) == ("node.platform.os", "==") and value.casefold() != "linux":
            return True
        if (key, operator) == ("node.platform.arch", "==") and value.casefold() != "x86_64":
            return True
    return False
