"""Assumes a cluster that satisfies a stack's placement constraints and reservations.

The cluster starts small. Each service selects as many nodes as it needs and gives them the hostname
and labels that its constraints require. A node is added when no existing one is compatible.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Mapping, Sequence, Set
from copy import deepcopy
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from netsim.core.grouping import group_by_key
from netsim.importers.stack.draft import ScenarioDraft
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.programs import identify_service
from netsim.importers.stack.service import StackService, parse_constraints
from netsim.scenario.problems import PathTuple

#: Assumed number of nodes and CPUs per node.
DEFAULT_CLUSTER_SIZE = (3, 4)
MAX_ASSUMED_NODES, DEFAULT_MANAGERS = 200, 3
#: A cluster that needs workers gets three managers and two workers.
MIN_NODES_WITH_WORKERS = 5
#: The CPUs of the cluster as a multiple of those that its tasks reserve.
CPUS_PER_RESERVED_CPU = 1.25
ROLE, HOSTNAME = "node.role", "node.hostname"
NODE_LABEL, ENGINE_LABEL = "node.labels.", "engine.labels."
#: Stands in a list of labels for a node that has no such label.
NO_VALUE = "other"


class _PlacementRequirements(NamedTuple):
    """A service's placement requirements: required and excluded node attributes, and host ports."""

    service: StackService
    required: dict[str, str]
    excluded: set[tuple[str, str]]
    host_ports: set[tuple[int, str]]

    @property
    def node_count(self) -> int:
        """The fewest nodes that can hold all replicas of the service.

        This exceeds 1 only if a host-mode port or `max_replicas_per_node` limits tasks per node.
        """
        limit = self.service.get_text_at_path("deploy", "placement", "max_replicas_per_node")
        per_node = int(limit) if limit.isdecimal() else 0
        if self.host_ports:
            per_node = 1
        is_limited = per_node and "global" not in self.service.mode
        return math.ceil(self.service.task_count / per_node) if is_limited else 1

    @property
    def reserved_cpus(self) -> float:
        """The CPUs that each task reserves."""
        return self.service.get_cpus("reservations") or 0.0


@dataclass(slots=True, eq=False)
class _AssumedNode:
    """A node that the importer invents, with attributes chosen to satisfy placement constraints.

    An attribute that is not set yet can still take any value that is not excluded.
    """

    attributes: dict[str, str]
    excluded: set[tuple[str, str]] = field(default_factory=set)
    host_ports: set[tuple[int, str]] = field(default_factory=set)

    def can_satisfy(self, demand: _PlacementRequirements) -> bool:
        """Return whether the node could meet a service's placement constraints.

        Attributes that the node lacks, such as labels, may be added. Existing ones may not change.
        """
        merged = {
            (key, v.casefold()) for key, v in (*self.attributes.items(), *demand.required.items())
        }
        has_one_value_per_key = len(merged) == len(dict(merged))
        return has_one_value_per_key and not merged & (self.excluded | demand.excluded)

    def satisfies(self, demand: _PlacementRequirements) -> bool:
        """Return whether the node meets a service's constraints as it is."""
        return self.can_satisfy(demand) and demand.required.keys() <= self.attributes.keys()

    def adapt_to(self, demand: _PlacementRequirements) -> None:
        """Set the node's attributes, such as labels, so that it meets a service's constraints."""
        self.attributes = demand.required | self.attributes
        self.excluded |= demand.excluded


def estimate_cluster_nodes(
    stack: Stack, size: tuple[int, int] | None, managers: int | None = None
) -> ScenarioDraft:
    """Return a draft that has only the nodes on which to simulate a stack.

    `size` is the node count and the CPUs per node. If it is None, the cluster gets as many of both
    as the stack needs. Without `managers`, the constraints decide the roles.
    """
    running = (each for each in stack.services.values() if each.has_tasks)
    demands = list(filter(None, map(_read_placement_requirements, running)))
    count, cores = size or DEFAULT_CLUSTER_SIZE
    reasons = ["this is a typical small swarm"]
    has_workers = any(each.required.get(ROLE) == "worker" for each in demands)
    if size is None:
        reserved = sum(each.reserved_cpus * each.service.task_count for each in demands)
        cores = max([cores, *(math.ceil(each.reserved_cpus) for each in demands)])
        for minimum, reason in (
            (MIN_NODES_WITH_WORKERS if has_workers else 0, "constraints require worker nodes"),
            (
                math.ceil(reserved / cores * CPUS_PER_RESERVED_CPU),
                f"tasks reserve {reserved:g} CPUs",
            ),
        ):
            if minimum > count:
                count = min(minimum, MAX_ASSUMED_NODES)
                reasons = [reason]
    managers = managers or (
        1 if has_workers and count < MIN_NODES_WITH_WORKERS else DEFAULT_MANAGERS
    )
    nodes = [_AssumedNode({ROLE: "manager" if k < managers else "worker"}) for k in range(count)]
    _label_nodes_to_fit_constraints(nodes, demands, count if size else MAX_ASSUMED_NODES, managers)
    # The label of a data store marks the node with its data, whichever services share it.
    stores = (each for each in demands if identify_service(each.service).is_stateful)
    pins = _list_labels(stores)
    # A label means one node, unless the replicas of a service need more.
    pins |= _list_labels(demands) - _list_labels(
        each for each in demands if each.service.has_copies
    )
    extremes = nodes, _spread_labels(nodes, demands, set())
    nodes = _spread_labels(nodes, demands, pins)
    if len(nodes) > count:
        reasons = [f"the placement rules require {len(nodes)} nodes"]
    min_cores = math.ceil(
        max((_compute_required_cpus_per_node(each, demands, nodes) for each in demands), default=1)
    )
    if size is None and min_cores > DEFAULT_CLUSTER_SIZE[1]:
        reasons.append(f"the reservations require {min_cores} CPUs per node")
    groups = _build_node_groups(nodes, cores if size else max(cores, min_cores))
    choices = _list_label_choices(groups, *(_build_node_groups(each, cores) for each in extremes))
    draft = ScenarioDraft(groups, choices=choices)
    if size is None:
        _record_sizes(draft, min_cores, "; ".join(["nodes are not in the stack file", *reasons]))
    return draft


def _record_sizes(draft: ScenarioDraft, min_cores: int, reason: str) -> None:
    for group, settings in draft.nodes.items():
        core_range = str(max(2, min_cores)), str(max(16, settings["cores"]))
        draft.record_assumption(f"nodes.{group}.count", str(settings["count"]), reason)
        draft.record_assumption(f"nodes.{group}.cores", str(settings["cores"]), reason, core_range)


def list_unschedulable_services(stack: Stack) -> list[str]:
    """Return the services whose constraints no real node can meet."""
    running = (each for each in stack.services.values() if each.has_tasks)
    return [each.name for each in running if _read_placement_requirements(each) is None]


def _list_labels(demands: Iterable[_PlacementRequirements]) -> set[tuple[str, str]]:
    return {pair for each in demands for pair in each.required.items() if ".labels." in pair[0]}


def _read_placement_requirements(service: StackService) -> _PlacementRequirements | None:
    """Convert a service's placement constraints and host ports to requirements on its nodes.

    Returns None if no real node could meet them, for example because they contradict each other.
    """
    ports = {(p.published, p.protocol) for p in service.ports if p.published and p.mode == "host"}
    demand = _PlacementRequirements(service, {}, set(), ports)
    for key, operator, value, *_ in parse_constraints(service):
        if (key, operator) == (ROLE, "!="):
            # There are only two roles, always in lower case, so excluding one requires the other.
            other_role = "worker" if value == "manager" else "manager"
            if demand.required.setdefault(key, other_role).casefold() != other_role:
                return None
        elif operator == "!=":
            demand.excluded.add((key, value.casefold()))
        elif demand.required.setdefault(key, value).casefold() != value.casefold():
            return None
    # Docker reports the architecture as `uname -m` does, so it is never amd64.
    is_possible = demand.required.get("node.platform.arch") != "amd64"
    return demand if is_possible and _AssumedNode({}).can_satisfy(demand) else None


def _label_nodes_to_fit_constraints(
    nodes: list[_AssumedNode], demands: Sequence[_PlacementRequirements], limit: int, managers: int
) -> None:
    """Set the labels and roles of `nodes` so that every service's placement constraints are met.

    Nodes are added as needed, up to `limit` in total. An added node is a manager while there are
    fewer than `managers` nodes, unless a constraint sets its role.
    """
    for demand in sorted(demands, key=lambda d: (HOSTNAME not in d.required, -len(d.required))):
        host = demand.required.get(HOSTNAME, "").casefold()
        named = [n for n in nodes if host and n.attributes.get(HOSTNAME, "").casefold() == host]
        usable = [
            node
            for node in named or nodes
            if node.can_satisfy(demand) and not node.host_ports & demand.host_ports
        ]
        usable.sort(key=lambda node: (not node.satisfies(demand), len(node.attributes)))
        count = 1 if host else demand.node_count
        while len(usable) < count and len(nodes) < limit and not named:
            role = demand.required.get(ROLE, "manager" if len(nodes) < managers else "worker")
            nodes.append(_AssumedNode({ROLE: role}))
            usable.append(nodes[-1])
        for node in usable[:count]:
            node.adapt_to(demand)
            node.host_ports |= demand.host_ports


def _spread_labels(
    nodes: list[_AssumedNode], demands: Sequence[_PlacementRequirements], kept: Set[tuple[str, str]]
) -> list[_AssumedNode]:
    """Return copies of the nodes that get the labels in turn, except those in `kept`."""
    nodes = deepcopy(nodes)
    spreading = [
        each
        for each in demands
        if HOSTNAME not in each.required and kept.isdisjoint(each.required.items())
    ]
    # In each round, every service gets one more node. No service can need more rounds.
    for demand in spreading * len(nodes):
        if not demand.required:
            continue
        free = (node for node in nodes if node.can_satisfy(demand) and not node.satisfies(demand))
        if other := next(free, None):
            other.adapt_to(demand)
    return nodes


def _list_label_choices(*layouts: dict[str, dict[str, Any]]) -> dict[PathTuple, list[object]]:
    """Return the distinct values that each label of the first node groups has in all of them."""
    choices: dict[PathTuple, list[object]] = {}
    for name, group in layouts[0].items():
        for key in group.get("labels", ()):
            alike = (x[name] for x in layouts if x.get(name, {}).get("count") == group["count"])
            values = [each.get("labels", {}).get(key, NO_VALUE) for each in alike]
            distinct = {repr(value): value for value in values}  # A list cannot be a key.
            choices["nodes", name, "labels", key] = list(distinct.values())
    return {path: values for path, values in choices.items() if values[1:]}


def _compute_required_cpus_per_node(
    demand: _PlacementRequirements,
    demands: Sequence[_PlacementRequirements],
    nodes: Sequence[_AssumedNode],
) -> float:
    """Return how many CPUs each node needs so that a service's CPU reservations always fit.

    The result covers the worst case: the task is scheduled last, and all other reservations are
    spread evenly over the nodes on which it may run.
    """
    eligible = [node for node in nodes if node.satisfies(demand)] if demand.reserved_cpus else []
    if not eligible:
        return 1
    reserved = 0.0
    for other in demands:
        shared = sum(node.satisfies(other) for node in eligible) if other.reserved_cpus else 0
        tasks = (
            shared if "global" in other.service.mode else other.service.task_count * (shared > 0)
        )
        reserved += other.reserved_cpus * tasks
    return demand.reserved_cpus + (reserved - demand.reserved_cpus) / len(eligible)


def _build_node_groups(nodes: Sequence[_AssumedNode], cores: int) -> dict[str, dict[str, object]]:
    """Combine nodes with the same role and engine labels into the node groups of a scenario."""
    shared = (ROLE, ENGINE_LABEL)
    members = group_by_key(
        (frozenset(x for x in node.attributes.items() if x[0].startswith(shared)), node)
        for node in nodes
    )
    groups: dict[str, dict[str, object]] = {}
    for group in members.values():
        role = group[0].attributes[ROLE]
        name = role if len(members) > 1 else "node"
        taken = {node.attributes.get(HOSTNAME) for node in set(nodes).difference(group)}
        if name in groups or taken.intersection(_list_names(name, len(group))):
            name = f"{role}{len(groups) + 1}"
        attributes = [node.attributes for node in _sort_by_hostname(group, name)]
        settings = {
            "count": len(group),
            "role": role if role == "manager" else None,
            "cores": cores,
            **describe_attributes(attributes, name, lambda x: x if len(set(x)) > 1 else x[0]),
        }
        groups[name] = {key: value for key, value in settings.items() if value}
    return groups


def describe_attributes(
    nodes: Sequence[Mapping[str, str]], group: str, shorten: Callable[[list[str]], object]
) -> dict[str, object]:
    """Return the hostnames and labels of a group, from its nodes' values by constraint key."""
    count = max((index + 1 for index, node in enumerate(nodes) if HOSTNAME in node), default=0)
    names = enumerate(_list_names(group, count))
    labels = {}
    engine_labels = {}
    for key in dict.fromkeys(key for node in nodes for key in node):
        if key.startswith(NODE_LABEL):
            labels[key.removeprefix(NODE_LABEL)] = shorten([x.get(key, NO_VALUE) for x in nodes])
        elif key.startswith(ENGINE_LABEL):
            engine_labels[key.removeprefix(ENGINE_LABEL)] = next(x[key] for x in nodes if key in x)
    return {
        "hostnames": [nodes[index].get(HOSTNAME, name) for index, name in names],
        "labels": labels,
        "engine_labels": dict(sorted(engine_labels.items())),
    }


def _list_names(group: str, count: int) -> list[str]:
    return [f"{group}-{number}" for number in range(1, count + 1)]


def _sort_by_hostname(nodes: list[_AssumedNode], group: str) -> list[_AssumedNode]:
    """Put the nodes with a hostname first, except that one named `node-2` is the second node."""
    names = _list_names(group, len(nodes))
    by_hostname = {node.attributes.get(HOSTNAME): node for node in nodes}
    others = [node for node in nodes if node.attributes.get(HOSTNAME) not in names]
    others.sort(key=lambda node: HOSTNAME not in node.attributes)
    return [by_hostname[name] if name in by_hostname else others.pop(0) for name in names]
