"""Which node gets the next task: swarmkit's filters and ranking, for the first placement and for every later one.

Filters: reserved processors and memory, constraints, published host ports, most replicas per node. Ranking: nodes where the
service failed often go last; the branch of each placement preference with the fewest tasks of the service; then
the node with the fewest tasks of the service, then with the fewest tasks in total. Which of those that are alike swarmkit leaves
to the order of a Go map, which is a matter of chance; at deployment the order of the nodes decides here.
Limits do not count. (swarmkit's manager/scheduler: filter.go, nodeset.go, scheduler.go)
"""

from __future__ import annotations

import heapq
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from enum import StrEnum
from typing import NamedTuple, TypeVar

from netsim.network.model.entities import SwarmNode
from netsim.scenario.schema.services import ServiceSpec

# The swarm adds reservations up in whole nano-CPUs.
NANO_CPUS_PER_CPU = 10**9

Item = TypeVar("Item")


class FilterReason(StrEnum):
    """Why a node cannot take a task, in the words of the swarm and the order in which it looks (swarmkit's
    manager/scheduler/pipeline.go)."""

    READY = "not available for new tasks"
    RESOURCES = "insufficient resources"
    CONSTRAINTS = "scheduling constraints not satisfied"
    PORT = "host-mode port already in use"
    REPLICAS = "max replicas per node limit exceed"

    def on(self, nodes: int) -> str:
        """What is said of so many nodes."""
        many = f"{nodes} node{'' if nodes == 1 else 's'}"
        if self is FilterReason.READY:
            return f"{many} {self}"
        return str(self) if self is FilterReason.REPLICAS else f"{self} on {many}"


FILTER_ORDER = {reason: k for k, reason in enumerate(FilterReason)}


def first(alike: Sequence[Item]) -> Item:
    """The first one."""
    return alike[0]


class TaskRequirements(NamedTuple):
    """What a task of a service takes of its node: processors (nano-CPUs), memory (bytes) and ports."""

    cpus: int
    memory: int
    ports: set[tuple[int, str]]


class NodeRanking:
    """What is placed where, and where the next task fits best. ``total``: tasks by node."""

    def __init__(self, nodes: Iterable[SwarmNode]) -> None:
        self.nodes = list(nodes)
        self.task_counts: Counter[str] = Counter()
        self.reserved_nano_cpus: Counter[str] = Counter()  # nano-CPUs
        self.reserved_bytes: Counter[str] = Counter()
        self.host_ports: Counter[tuple[str, int, str]] = Counter()
        self._wants: dict[
            int, tuple[ServiceSpec, TaskRequirements]
        ] = {}  # by the identity of a service's words

    def eligible_nodes(self, service: ServiceSpec) -> list[SwarmNode]:
        """The nodes that meet the constraints of the service."""
        return [node for node in self.nodes if meets_constraints(node, service)]

    def nodes_with_capacity(
        self, nodes: list[SwarmNode], service: ServiceSpec, here: Mapping[str, int]
    ) -> list[SwarmNode]:
        """Which of some nodes that meet the constraints can take one more task of the service now."""
        if self._fits_anywhere(service):
            return nodes
        return [node for node in nodes if self.filter_reason(node, service, here) is None]

    def _fits_anywhere(self, service: ServiceSpec) -> bool:
        """Whether no node that meets the constraints ever refuses a task of the service."""
        return not any(self._wanted(service)) and not service.placement.max_replicas_per_node

    def filter_reason(
        self, node: SwarmNode, service: ServiceSpec, here: Mapping[str, int]
    ) -> FilterReason | None:
        """Why a node that meets the constraints cannot take one more task of the service now; None if it can. ``here``: its
        tasks by node."""
        if self.missing_resource(node, service):
            return FilterReason.RESOURCES
        if any(self.host_ports[(node.name, *port)] for port in self._wanted(service).ports):
            return FilterReason.PORT
        most = service.placement.max_replicas_per_node
        return FilterReason.REPLICAS if most and here[node.name] >= most else None

    def _wanted(self, service: ServiceSpec) -> TaskRequirements:
        wants = self._wants.get(id(service))
        if wants is None:
            memory = service.resources.reservations.memory or 0
            wants = self._wants[id(service)] = (
                service,
                TaskRequirements(reservation(service), memory, host_mode_ports(service)),
            )
        return wants[1]

    def missing_resource(self, node: SwarmNode, service: ServiceSpec) -> str | None:
        """Of what a node has less free than a task reserves, ``cpus`` or ``memory``; None if there is enough of both. A service
        that reserves nothing fits everywhere."""
        cpus, memory, _ = self._wanted(service)
        if cpus and self.reserved_nano_cpus[node.name] + cpus > node.cores * NANO_CPUS_PER_CPU:
            return "cpus"
        if (
            memory
            and node.memory_bytes is not None
            and self.reserved_bytes[node.name] + memory > node.memory_bytes
        ):
            return "memory"
        return None

    def explain_no_suitable_node(
        self,
        service: ServiceSpec,
        here: Mapping[str, int],
        nodes: Iterable[SwarmNode] | None = None,
        ready: Callable[[SwarmNode], bool] = lambda node: True,
    ) -> str:
        """Why none of the nodes (all without ``nodes``) takes a task, as ``docker service ps`` says it: how many nodes fail at
        which filter first, most first."""
        refusals: Counter[FilterReason] = Counter()
        for node in self.nodes if nodes is None else nodes:
            reason = (
                FilterReason.READY if not ready(node) else self.filter_reason(node, service, here)
            )
            if reason not in (FilterReason.READY, FilterReason.RESOURCES) and not meets_constraints(
                node, service
            ):
                reason = FilterReason.CONSTRAINTS
            if reason is not None:
                refusals[reason] += 1
        told = "; ".join(
            reason.on(refusals[reason])
            for reason in sorted(refusals, key=lambda r: (-refusals[r], FILTER_ORDER[r]))
        )
        return f"no suitable node ({told})" if told else "no suitable node"

    def place_tasks(self, service: ServiceSpec, here: Counter[str], count: int) -> list[SwarmNode]:
        """Places so many more tasks of a service that is not global, one after the other: their nodes; fewer if some fit nowhere."""
        allowed = self.eligible_nodes(service)
        placed: list[SwarmNode] = []
        if service.placement.preferences:
            while len(placed) < count:
                fitting = self.nodes_with_capacity(allowed, service, here)
                if not fitting:
                    break
                placed.append(self.best_nodes(fitting, allowed, service, here)[0])
                self.add_tasks(placed[-1], service, here)
            return placed
        # Only the node just taken changes its rank, and one that refuses goes on refusing.
        rank = [
            (here[node.name], self.task_counts[node.name], node.index, node) for node in allowed
        ]
        heapq.heapify(rank)
        asks = not self._fits_anywhere(service)
        while len(placed) < count:
            while asks and rank and self.filter_reason(rank[0][3], service, here) is not None:
                heapq.heappop(rank)
            if not rank:
                break
            mine, total, index, node = rank[0]
            if asks:
                self.add_tasks(node, service, here)
            placed.append(node)
            heapq.heapreplace(rank, (mine + 1, total + 1, index, node))
        if not asks:  # nobody has looked at what nodes hold meanwhile: all of a node at once
            more = Counter(node.name for node in placed)
            for node in (node for node in allowed if node.name in more):
                self.add_tasks(node, service, here, more[node.name])
        return placed

    def add_tasks(
        self, node: SwarmNode, service: ServiceSpec, here: Counter[str], count: int = 1
    ) -> None:
        """So many more tasks of the service on the node."""
        self.count_tasks(node, here, count)
        self.reserve_resources(node, service, count)

    def count_tasks(self, node: SwarmNode, here: Counter[str], count: int) -> None:
        """So many more tasks that are wanted there; -1: one less."""
        here[node.name] += count
        self.task_counts[node.name] += count

    def reserve_resources(self, node: SwarmNode, service: ServiceSpec, count: int) -> None:
        """So many more tasks of the service have their processors, memory and ports there, which they keep until they have ended
        (addTask and removeTask in swarmkit's manager/scheduler/nodeinfo.go); -1: one less."""
        cpus, memory, ports = self._wanted(service)
        self.reserved_nano_cpus[node.name] += count * cpus
        self.reserved_bytes[node.name] += count * memory
        for port in ports:
            self.host_ports[(node.name, *port)] += count

    def best_nodes(
        self,
        fitting: list[SwarmNode],
        allowed: list[SwarmNode],
        service: ServiceSpec,
        here: Mapping[str, int],
        failures: Mapping[str, int] | None = None,
        pick: Callable[[Sequence[int]], int] = first,
    ) -> list[SwarmNode]:
        """Those among ``fitting`` that the ranking puts first. ``failures``: many recent ones, by node. ``pick``: which of the branches
        that are alike."""
        for depth, preference in enumerate(service.placement.preferences):
            # A branch is a value of each label so far; nodes without the label are a branch of their own.
            keys = service.placement.preferences[:depth]
            chosen = {tuple(label_value(node, key) for key in keys) for node in fitting}
            load: Counter[str] = Counter()
            for node in allowed:
                if tuple(label_value(node, key) for key in keys) in chosen:
                    load[label_value(node, preference)] += here[node.name]
            least = min(load[label_value(node, preference)] for node in fitting)
            branches = [
                value
                for value in dict.fromkeys(label_value(n, preference) for n in fitting)
                if load[value] == least
            ]
            branch = branches[pick(range(len(branches)))]
            fitting = [node for node in fitting if label_value(node, preference) == branch]
        failed = failures or {}
        ranks = [(failed.get(n.name, 0), here[n.name], self.task_counts[n.name]) for n in fitting]
        best = min(ranks)
        return [node for node, rank in zip(fitting, ranks, strict=True) if rank == best]


def matches_constraint(node: SwarmNode, constraint: str) -> bool:
    """Whether a node meets ``KEY == VALUE`` or ``KEY != VALUE``. Case does not count; a missing label is empty. All nodes run Linux on
    x86_64, as Docker calls it (amd64 is another word, and no node has it)."""
    key, _, rest = constraint.partition(" ")
    operator, _, value = rest.partition(" ")
    hostname = node.hostname or node.name
    known = {
        "node.role": node.role,
        "node.hostname": hostname,
        "node.platform.os": "linux",
        "node.platform.arch": "x86_64",
    }
    actual = known.get(key)
    if actual is None:
        actual = label_value(node, key)
    return (actual.casefold() == value.casefold()) == (operator == "==")


def meets_constraints(node: SwarmNode, service: ServiceSpec) -> bool:
    """Whether a node meets all constraints of a service."""
    return all(matches_constraint(node, constraint) for constraint in service.placement.constraints)


def label_value(node: SwarmNode, key: str) -> str:
    """The value of ``node.labels.NAME`` or ``engine.labels.NAME`` on a node; empty without it."""
    if key.startswith("engine.labels."):
        return node.engine_labels.get(key.removeprefix("engine.labels."), "")
    return node.labels.get(key.removeprefix("node.labels."), "")


def reservation(service: ServiceSpec) -> int:
    """Reserved processors of one task (nano-CPUs)."""
    return round((service.resources.reservations.cpus or 0) * NANO_CPUS_PER_CPU)


def host_mode_ports(service: ServiceSpec) -> set[tuple[int, str]]:
    """Ports that a task takes on its node."""
    return {
        (port.published, port.protocol)
        for port in service.ports
        if port.mode == "host" and port.published is not None
    }
