"""Estimates the nodes for a stack from its placement constraints and reservations."""

from __future__ import annotations

import math
import re
from dataclasses import dataclass, field

from netsim.importers.stack.lint import constraints
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.roles import STORES, role_of
from netsim.importers.stack.service import StackService

#: Assumed number of nodes and CPUs per node.
USUAL = (3, 4)
_SIZE = re.compile(r"(\d{1,4})\s*x\s*(\d{1,4})")


@dataclass(slots=True)
class Machines:
    """The nodes that are assumed for a stack.

    Attributes:
        groups: The scenario settings of each node group.
        reasons: Why the groups have this size.
        unschedulable: The services whose constraints no node can meet.
    """

    groups: dict[str, dict[str, object]]
    why: list[str] = field(default_factory=list)
    lost: list[str] = field(default_factory=list)


def parse_nodes(text: str) -> tuple[int, int] | None:
    """Parse `3x4` as three nodes with four CPUs each. Return None for other text."""
    match = _SIZE.fullmatch(text.strip().lower())
    return (
        (int(match[1]), int(match[2]))
        if match is not None and int(match[1]) and int(match[2])
        else None
    )


def machines_for(stack: Stack, size: tuple[int, int] | None) -> Machines:
    """Return nodes of the given count and CPUs, or at least as many as the stack needs."""
    services = [one for one in stack.services.values() if one.count or "global" in one.mode]
    rules = {one.name: constraints(one) for one in services}
    count, cores = size or USUAL
    why = [] if size else ["this is a typical small swarm"]
    hosts = list(
        dict.fromkeys(
            v
            for wants in rules.values()
            for k, op, v, _ in wants
            if (k, op) == ("node.hostname", "==")
        )
    )
    if size is None:
        for text, least in _needs(services, hosts, cores):
            if least > count:
                count, why = min(least, 200), [text]
        most = max((_reserved(one) for one in services), default=0.0)
        if most > cores:
            cores = math.ceil(most)
            why.append(f"a task reserves {most:g} CPUs")
    workers = any(
        (k, op, v) == ("node.role", "==", "worker")
        for wants in rules.values()
        for k, op, v, _ in wants
    )
    if workers and size is None and count < 5:
        count, why = 5, [*why, "constraints require worker nodes"]
    groups = _groups(count, cores, hosts, rules, workers=workers and count > 1)
    for words in groups.values():
        labels = _labels(services, rules, int(str(words["count"])))
        if labels:
            words["labels"] = labels
        engines = {
            k.removeprefix("engine.labels."): v
            for wants in rules.values()
            for k, _, v, _ in wants
            if k.startswith("engine.labels.")
        }
        if engines:
            words["engine_labels"] = engines
    lost = [one.name for one in services if _impossible(rules[one.name])]
    return Machines(groups, why, lost)


def _needs(services: list[StackService], hosts: list[str], cores: int) -> list[tuple[str, int]]:
    """Return each lower bound on the number of nodes, with its reason."""
    needs = [(f"{len(hosts)} hosts are named in constraints", len(hosts))]
    for one in services:
        most = one.text("deploy", "placement", "max_replicas_per_node")
        if most.isdigit() and int(most):
            needs.append(
                (f"{one.name} has at most {most} tasks per node", math.ceil(one.count / int(most)))
            )
        if (
            any(port.mode == "host" and port.published for port in one.ports)
            and "global" not in one.mode
        ):
            needs.append((f"each task of {one.name} binds a host port", one.count))
    reserved = sum(_reserved(one) * one.count for one in services)
    return [*needs, (f"tasks reserve {reserved:g} CPUs", math.ceil(reserved / cores * 1.25))]


def _reserved(service: StackService) -> float:
    text = service.text("deploy", "resources", "reservations", "cpus")
    return float(text) if re.fullmatch(r"\d*\.?\d+", text) else 0.0


def _groups(
    count: int,
    cores: int,
    hosts: list[str],
    rules: dict[str, list[tuple[str, str, str, int]]],
    *,
    workers: bool,
) -> dict[str, dict[str, object]]:
    """Return the node groups. Small swarms are all managers unless the stack needs workers."""
    managers = (1 if count < 5 else 3) if workers else min(count, 7)
    working = {
        v
        for wants in rules.values()
        if any(v == "worker" for _, _, v, _ in wants)
        for k, _, v, _ in wants
        if k == "node.hostname"
    }
    groups: dict[str, dict[str, object]] = {}
    parts = [
        ("manager" if workers or count > managers else "node", managers, True),
        ("worker", count - managers, False),
    ]
    for name, size, managing in parts:
        if size:
            named = [one for one in hosts if (one not in working) == managing or not workers][:size]
            hosts = [one for one in hosts if one not in named]
            groups[name] = (
                {"count": size} | ({"role": "manager"} if managing else {}) | {"cores": cores}
            )
            if named:
                groups[name]["hostnames"] = named
    return groups


def _labels(
    services: list[StackService], rules: dict[str, list[tuple[str, str, str, int]]], count: int
) -> dict[str, object]:
    """Return the node labels that constraints require.

    A label for data stores goes on one node, a label with several values is spread over the nodes,
    and any other label goes on all nodes.
    """
    values: dict[str, list[str]] = {}
    stores: dict[str, bool] = {}
    for one in services:
        for key, operator, value, _ in rules[one.name]:
            if key.startswith("node.labels.") and operator == "==":
                label = key.removeprefix("node.labels.")
                if value not in values.setdefault(label, []):
                    values[label].append(value)
                stores[label] = stores.get(label, True) and role_of(one) in STORES
    labels: dict[str, object] = {}
    for label, said in values.items():
        if len(said) > 1:
            labels[label] = said[:count]
        else:
            labels[label] = (
                [said[0], *["other"] * (count - 1)] if stores[label] and count > 1 else said[0]
            )
    return labels


def _impossible(rules: list[tuple[str, str, str, int]]) -> bool:
    """Return whether no node can meet all of a service's constraints."""
    wanted: dict[str, str] = {}
    for key, operator, value, _ in rules:
        if operator == "==" and wanted.setdefault(key, value).casefold() != value.casefold():
            return True
        if (key, operator) == ("node.platform.os", "==") and value.casefold() != "linux":
            return True
        if (key, operator) == ("node.platform.arch", "==") and value.casefold() != "x86_64":
            return True
    return False
