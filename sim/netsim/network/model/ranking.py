"""What SwarmKit's scheduler knows about each node, and the filters that a node must pass.

The filters are CPU and memory reservations (limits are ignored), constraints, host-mode ports, and
the maximum number of replicas per node. `batches` chooses among the nodes that pass them. See
filter.go and nodeset.go in swarmkit's manager/scheduler.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from enum import StrEnum
from typing import NamedTuple

from netsim.core.grouping import group_by_key
from netsim.network.model.entities import SwarmNode
from netsim.scenario.schema.services import ServiceSpec

# SwarmKit adds up reservations as integer nano-CPUs.
NANO_CPUS_PER_CPU = 10**9


class NodeRejectionReason(StrEnum):
    """The reason why a node cannot take a task.

    The texts and their order are those of swarmkit's manager/scheduler/pipeline.go.
    """

    READY = "not available for new tasks"
    RESOURCES = "insufficient resources"
    CONSTRAINTS = "scheduling constraints not satisfied"
    PORT = "host-mode port already in use"
    REPLICAS = "max replicas per node limit exceed"

    def format_for_node_count(self, node_count: int) -> str:
        """Return this reason in SwarmKit's words, such as "insufficient resources on 3 nodes"."""
        nodes = f"{node_count} node{'' if node_count == 1 else 's'}"
        if self is NodeRejectionReason.READY:
            return f"{nodes} {self}"
        return str(self) if self is NodeRejectionReason.REPLICAS else f"{self} on {nodes}"


NODE_FILTER_ORDER = {reason: k for k, reason in enumerate(NodeRejectionReason)}


class TaskRequirements(NamedTuple):
    """The CPU and memory that a task reserves, and its host-mode ports with their protocols."""

    nano_cpus: int
    memory_bytes: int
    host_ports: set[tuple[int, str]]


class Branch(NamedTuple):
    """A part of the tree that a service's placement preferences make of the nodes.

    Attributes:
        nodes: All nodes in it. Even those that violate the constraints form branches.
        eligible_nodes: Those that meet the constraints.
        children: One branch for each value of the next label. A missing label is a value too.
    """

    nodes: list[SwarmNode]
    eligible_nodes: list[SwarmNode]
    children: list[Branch]


def _build_tree(
    nodes: list[SwarmNode], eligible: list[SwarmNode], preferences: Sequence[str]
) -> Branch:
    if not preferences:
        return Branch(nodes, eligible, [])
    label, *inner_labels = preferences
    nodes_by_value = group_by_key((get_node_label_value(x, label), x) for x in nodes)
    eligible_by_value = group_by_key((get_node_label_value(x, label), x) for x in eligible)
    children = [
        _build_tree(members, eligible_by_value.get(value, []), inner_labels)
        for value, members in nodes_by_value.items()
    ]
    return Branch(nodes, eligible, children)


class TaskPlacementRanker:
    """Tracks the tasks and reservations on each node, which decide where a new task can go.

    Callers keep the number of a service's tasks by node name and pass it as `tasks_by_node`.
    """

    def __init__(self, nodes: Iterable[SwarmNode], *, with_inactive: bool = False) -> None:
        """Start with no tasks or reservations on any of `nodes`."""
        self.nodes = list(nodes)
        self.task_counts: Counter[str] = Counter()
        self.reserved_nano_cpus: Counter[str] = Counter()
        self.reserved_bytes: Counter[str] = Counter()
        self.host_ports: Counter[tuple[str, int, str]] = Counter()
        # Keyed by id() of the spec. Each entry holds on to its spec, so that the id is not reused.
        self._requirements_cache: dict[int, tuple[ServiceSpec, TaskRequirements]] = {}
        self._eligible: dict[tuple[str, ...], list[SwarmNode]] = {}
        self._matching: dict[tuple[str, ...], set[str]] = {}
        self._trees: dict[object, Branch] = {}
        self._with_inactive = with_inactive

    def without_tasks(self) -> TaskPlacementRanker:
        """Return a ranker for the same nodes that has no tasks, and shares this one's caches."""
        other = TaskPlacementRanker(self.nodes, with_inactive=self._with_inactive)
        other._eligible = self._eligible
        other._trees = self._trees
        return other

    def set_role(self, index: int, role: str) -> None:
        """Give the node at an index of `nodes` another role, which constraints can refer to."""
        self.nodes[index] = replace(self.nodes[index], role=role)
        self._eligible = {}
        self._matching = {}
        self._trees = {}

    def eligible_nodes(self, service: ServiceSpec) -> list[SwarmNode]:
        """Return the nodes that may run a service's tasks. Callers share the list."""
        if (key := service.placement.constraints) not in self._eligible:
            is_eligible = meets_constraints if self._with_inactive else can_host
            self._eligible[key] = [node for node in self.nodes if is_eligible(node, service)]
        return self._eligible[key]

    def nodes_with_capacity(
        self, nodes: list[SwarmNode], service: ServiceSpec, tasks_by_node: Mapping[str, int]
    ) -> list[SwarmNode]:
        """Return those of the given eligible nodes that can take one more task of the service."""
        if self.needs_no_capacity_check(service):
            return nodes
        return [
            node
            for node in nodes
            if self.find_node_rejection_reason(node, service, tasks_by_node) is None
        ]

    def needs_no_capacity_check(self, service: ServiceSpec) -> bool:
        """Return whether a service's tasks can be placed without checking a node's capacity.

        This is true if the service has no reservation, host-mode port or per-node replica limit.
        """
        return (
            not any(self._get_task_requirements(service))
            and not service.placement.max_replicas_per_node
        )

    def find_node_rejection_reason(
        self, node: SwarmNode, service: ServiceSpec, tasks_by_node: Mapping[str, int]
    ) -> NodeRejectionReason | None:
        """Return why an eligible node cannot take one more task, or None if it can."""
        if self.find_insufficient_resource(node, service):
            return NodeRejectionReason.RESOURCES
        if any(
            self.host_ports[(node.name, *port)]
            for port in self._get_task_requirements(service).host_ports
        ):
            return NodeRejectionReason.PORT
        max_replicas = service.placement.max_replicas_per_node
        return (
            NodeRejectionReason.REPLICAS
            if max_replicas and tasks_by_node.get(node.name, 0) >= max_replicas
            else None
        )

    def _get_task_requirements(self, service: ServiceSpec) -> TaskRequirements:
        if id(service) not in self._requirements_cache:
            reserved = service.resources.reservations
            nano_cpus = round((reserved.cpus or 0) * NANO_CPUS_PER_CPU)
            needs = TaskRequirements(nano_cpus, reserved.memory or 0, host_mode_ports(service))
            self._requirements_cache[id(service)] = service, needs
        return self._requirements_cache[id(service)][1]

    def find_insufficient_resource(self, node: SwarmNode, service: ServiceSpec) -> str | None:
        """Return "cpus" or "memory" if a task's reservation does not fit on the node, else None."""
        cpus, memory, _ = self._get_task_requirements(service)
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
        tasks_by_node: Mapping[str, int],
        nodes: Iterable[SwarmNode] | None = None,
        ready: Callable[[SwarmNode], bool] = lambda node: node.is_active,
    ) -> str:
        """Explain why a task cannot be scheduled, in the words of `docker service ps`.

        Args:
            service: The task's service.
            tasks_by_node: The number of its tasks on each node.
            nodes: The nodes that were considered. Defaults to all nodes.
            ready: Returns whether a node is available for new tasks.

        Returns:
            SwarmKit's error text, which counts the nodes by the first filter that they fail.
        """
        reasons: Counter[NodeRejectionReason] = Counter()
        for node in self.nodes if nodes is None else nodes:
            if not ready(node):
                reasons[NodeRejectionReason.READY] += 1
            elif node.name not in self._find_matching_nodes(service):
                is_full = self.find_insufficient_resource(node, service)
                reasons[NodeRejectionReason["RESOURCES" if is_full else "CONSTRAINTS"]] += 1
            elif rejection := self.find_node_rejection_reason(node, service, tasks_by_node):
                reasons[rejection] += 1
        details = "; ".join(
            reason.format_for_node_count(reasons[reason])
            for reason in sorted(reasons, key=lambda r: (-reasons[r], NODE_FILTER_ORDER[r]))
        )
        return f"no suitable node ({details})" if details else "no suitable node"

    def _find_matching_nodes(self, service: ServiceSpec) -> set[str]:
        if (key := service.placement.constraints) not in self._matching:
            self._matching[key] = {x.name for x in self.nodes if meets_constraints(x, service)}
        return self._matching[key]

    def get_preference_tree(self, service: ServiceSpec) -> Branch:
        """Return the root of the tree over which a service's tasks are spread."""
        placement = service.placement
        key = (placement.constraints, placement.preferences)
        if key not in self._trees:
            eligible = self.eligible_nodes(service)
            self._trees[key] = _build_tree(self.nodes, eligible, placement.preferences)
        return self._trees[key]

    def add_tasks(
        self, node: SwarmNode, service: ServiceSpec, tasks_by_node: Counter[str], count: int = 1
    ) -> None:
        """Count `count` more tasks of a service on a node and reserve their resources."""
        self.count_tasks(node, tasks_by_node, count)
        self.reserve_resources(node, service, count)

    def count_tasks(self, node: SwarmNode, tasks_by_node: Counter[str], count: int) -> None:
        """Add `count` to a node's recorded number of tasks, which sets its placement rank.

        A negative count removes tasks.
        """
        tasks_by_node[node.name] += count
        self.task_counts[node.name] += count

    def reserve_resources(self, node: SwarmNode, service: ServiceSpec, count: int) -> None:
        """Reserve CPU, memory and host-mode ports on a node for `count` tasks of a service.

        A negative count releases them. A task holds its reservations until it has stopped (addTask
        and removeTask in swarmkit's manager/scheduler/nodeinfo.go).
        """
        cpus, memory, ports = self._get_task_requirements(service)
        if cpus or memory:
            self.reserved_nano_cpus[node.name] += count * cpus
            self.reserved_bytes[node.name] += count * memory
        for port in ports:
            self.host_ports[(node.name, *port)] += count


def matches_constraint(node: SwarmNode, constraint: str) -> bool:
    """Return whether a node satisfies a `KEY == VALUE` or `KEY != VALUE` constraint.

    Values are case-insensitive, and a missing label counts as empty. All nodes report Linux on
    "x86_64" or "aarch64", so "amd64" matches none of them, as in Docker.
    """
    key, _, rest = constraint.partition(" ")
    operator, _, value = rest.partition(" ")
    hostname = node.hostname or node.name
    known = {
        "node.role": node.role,
        "node.hostname": hostname,
        "node.platform.os": "linux",
        "node.platform.arch": node.architecture,
    }
    actual = known[key] if key in known else get_node_label_value(node, key)
    return (actual.casefold() == value.casefold()) == (operator == "==")


def can_host(node: SwarmNode, service: ServiceSpec) -> bool:
    """Return whether a node is active at first, and satisfies a service's constraints."""
    return node.is_active and meets_constraints(node, service)


def meets_constraints(node: SwarmNode, service: ServiceSpec) -> bool:
    """Return whether a node satisfies all placement constraints of a service."""
    return all(matches_constraint(node, constraint) for constraint in service.placement.constraints)


def get_node_label_value(node: SwarmNode, key: str) -> str:
    """Return a node's value for `node.labels.NAME` or `engine.labels.NAME`, or "" if unset."""
    if key.startswith("engine.labels."):
        return node.engine_labels.get(key.removeprefix("engine.labels."), "")
    return node.labels.get(key.removeprefix("node.labels."), "")


def host_mode_ports(service: ServiceSpec) -> set[tuple[int, str]]:
    """Return the number and protocol of each port that a task occupies on its node."""
    return {
        (port.published, port.protocol)
        for port in service.ports
        if port.mode == "host" and port.published is not None
    }
