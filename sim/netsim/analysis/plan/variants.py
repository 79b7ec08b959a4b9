"""Variants of a scenario with more or fewer nodes, or with some nodes down."""

from __future__ import annotations

import itertools
from collections import Counter, defaultdict
from collections.abc import Collection, Mapping

from netsim.core.errors import EngineError
from netsim.core.messages import Message, message
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.work import TARGET_NODE_SEPARATOR

#: The maximum number of different sets of failed nodes. Each one is simulated at every point.
MAX_FAILED_NODE_COMBINATIONS = 500


def list_failed_node_combinations(scenario: Scenario, size: int) -> list[tuple[str, ...]]:
    """List the sets of `size` nodes that can fail, with one representative for equivalent sets.

    Nodes are equivalent if they have the same group and labels, and the scenario does not refer
    to them by name. If the scenario has no more than `size` nodes, all of them fail.

    Raises:
        EngineError: There are more than `MAX_FAILED_NODE_COMBINATIONS` sets.
    """
    if size >= len(scenario.node_names()):
        return [tuple(scenario.node_names())]
    referenced = _list_nodes_named_in_scenario(scenario)
    nodes_by_class = defaultdict(list)
    for group, spec in scenario.nodes.items():
        for index in range(spec.count):
            name = f"{group}-{index + 1}"
            labels = tuple(spec.label(key, index) for key in spec.labels)
            is_referenced = not referenced.isdisjoint({name, spec.hostname(group, index)})
            nodes_by_class[group, labels, name if is_referenced else ""].append(name)
    failure_sets = []
    for classes in itertools.combinations_with_replacement(nodes_by_class, size):
        # Removing the last nodes of a class renumbers the fewest others.
        names = tuple(
            name for key, n in Counter(classes).items() for name in nodes_by_class[key][::-1][:n]
        )
        if len(names) == size:
            failure_sets.append(names)
        if len(failure_sets) > MAX_FAILED_NODE_COMBINATIONS:
            raise EngineError(
                f"--n-plus {size} gives more than {MAX_FAILED_NODE_COMBINATIONS} "
                "different sets of failed "
                "nodes; use a smaller number"
            )
    return failure_sets


def _list_nodes_named_in_scenario(scenario: Scenario) -> set[str]:
    names = set(_map_pinned_nodes_to_loss_effects(scenario))
    if scenario.outside.load_balancer.nodes != "all":
        names.update(scenario.outside.load_balancer.nodes)
    for service in scenario.services.values():
        for constraint in service.placement.constraints:
            names.update(constraint.split())
    return names


def _map_pinned_nodes_to_loss_effects(scenario: Scenario) -> dict[str, Message]:
    """Map each node that a standalone container or workload is tied to, to what its loss breaks."""
    effects = {
        node: message("analysis.workload_lost", workload=name)
        for name, workload in scenario.load.items()
        for node in (workload.from_, workload.to.partition(TARGET_NODE_SEPARATOR)[2])
    }
    return effects | {
        container.node: message("analysis.container_lost", container=name)
        for name, container in scenario.containers.items()
    }


def choose_nodes_to_remove(scenario: Scenario, group: str, count: int) -> list[str]:
    """Return the nodes to remove from a group so that `count` are left.

    Nodes that a constraint, container or workload depends on go last. Among the others, those with
    the most common labels go first, so that every zone keeps a node for as long as possible.
    """
    spec = scenario.nodes[group]
    required = {
        (key, value.casefold())
        for service in scenario.services.values()
        for key, operator, value in (rule.split(" ", 2) for rule in service.placement.constraints)
        if operator == "=="
    }
    fixed, referenced = (
        _map_pinned_nodes_to_loss_effects(scenario),
        _list_nodes_named_in_scenario(scenario),
    )
    seen: Counter[frozenset[tuple[str, str]]] = Counter()
    priorities = {}
    for index in range(spec.count):
        name = f"{group}-{index + 1}"
        labels = frozenset(
            (f"node.labels.{key}", str(spec.label(key, index)).casefold()) for key in spec.labels
        )
        is_pinned = ("node.hostname", spec.hostname(group, index).casefold()) in required
        is_needed = name in fixed or is_pinned or bool(labels & required and not seen[labels])
        priorities[name] = (not is_needed, name not in referenced, seen[labels], index)
        seen[labels] += 1
    return sorted(priorities, key=priorities.__getitem__)[count:]


def add_nodes(scenario: Scenario, group: str, count: int) -> Scenario:
    """Return a copy of the scenario in which a group has grown to `count` nodes.

    New nodes repeat the group's labels. The exception is a label that ties a single-replica service
    to one node, because it usually marks the node that holds the service's data.
    """
    spec = scenario.nodes[group]
    pins = {
        constraint.casefold()
        for service in scenario.services.values()
        if service.replicas == 1 and not service.is_global
        for constraint in service.placement.constraints
    }
    labels = {}
    for key in spec.labels:
        values = [str(spec.label(key, index)) for index in range(count)]
        unique = {value for value, n in Counter(values[: spec.count]).items() if n == 1}
        pinned = {value for value in unique if f"node.labels.{key} == {value}".casefold() in pins}
        added = ("" if value in pinned else value for value in values[spec.count :])
        labels[key] = (*values[: spec.count], *added)
    grown = spec.model_copy(update={"count": count, "labels": labels})
    return scenario.model_copy(update={"nodes": {**scenario.nodes, group: grown}})


def explain_unrecoverable_node_loss(
    scenario: Scenario, nodes_down: Collection[str]
) -> Message | None:
    """Return why the swarm cannot recover from losing these nodes, or None if it may recover."""
    managers = [
        name
        for name in scenario.node_names()
        if scenario.nodes[name.rpartition("-")[0]].role == "manager"
    ]
    remaining = len(set(managers).difference(nodes_down))
    if remaining < len(managers) and remaining <= len(managers) // 2:
        return message("analysis.quorum_lost", remaining=remaining, managers=len(managers))
    return explain_dependency_on_nodes(scenario, nodes_down)


def explain_dependency_on_nodes(scenario: Scenario, nodes_down: Collection[str]) -> Message | None:
    """Return a message if a container, workload or all ingress traffic depends on these nodes.

    Unlike the tasks of a service, these cannot move to another node. Returns None otherwise.
    """
    for node, effect in _map_pinned_nodes_to_loss_effects(scenario).items():
        if node in nodes_down:
            return effect
    ingress_nodes = scenario.outside.load_balancer.nodes
    if ingress_nodes != "all" and set(ingress_nodes) <= set(nodes_down):
        return message("analysis.ingress_lost")
    return None


def map_surviving_nodes_to_new_names(
    scenario: Scenario, nodes_down: Collection[str]
) -> dict[str, str]:
    """Map the old name of each surviving node to its new name once `nodes_down` are removed.

    For example, `worker-3` becomes `worker-2` if `worker-1` is removed.
    """
    new_names: dict[str, str] = {}
    for group, spec in scenario.nodes.items():
        names = (f"{group}-{number}" for number in range(1, spec.count + 1))
        remaining = (name for name in names if name not in nodes_down)
        new_names |= {name: f"{group}-{number}" for number, name in enumerate(remaining, 1)}
    return new_names


def remove_nodes(scenario: Scenario, nodes_down: Collection[str]) -> Scenario:
    """Return a copy of the scenario without the nodes in `nodes_down`.

    The remaining nodes of each group are renumbered, along with all references to them.

    Args:
        scenario: The scenario with all nodes.
        nodes_down: Names of nodes for which `explain_dependency_on_nodes` returns None.
    """
    groups, new_names = {}, map_surviving_nodes_to_new_names(scenario, nodes_down)
    for group, spec in scenario.nodes.items():
        remaining = [i for i in range(spec.count) if f"{group}-{i + 1}" not in nodes_down]
        if remaining:
            labels = {key: tuple(str(spec.label(key, i)) for i in remaining) for key in spec.labels}
            hostnames = tuple(spec.hostname(group, i) for i in remaining) if spec.hostnames else ()
            groups[group] = spec.model_copy(
                update={"count": len(remaining), "labels": labels, "hostnames": hostnames}
            )
    balancer = scenario.outside.load_balancer
    if balancer.nodes != "all":
        ingress_nodes = tuple(new_names[name] for name in balancer.nodes if name in new_names)
        balancer = balancer.model_copy(update={"nodes": ingress_nodes})
    hosts = scenario.map_nodes_to_hypervisors()
    hypervisors = {
        name: spec.model_copy(update={"nodes": guests})
        for name, spec in scenario.hypervisors.items()
        if (guests := tuple(new for old, new in new_names.items() if hosts.get(old) == name))
    }
    load = {}
    for name, workload in scenario.load.items():
        target, separator, node = workload.to.partition(TARGET_NODE_SEPARATOR)
        ends = {
            "from_": new_names.get(workload.from_, workload.from_),
            "to": target + separator + new_names.get(node, node),
        }
        load[name] = workload.model_copy(update=ends)
    new_names |= dict.fromkeys(nodes_down, "-")  # No node has this name.
    services = {}
    for name, service in scenario.services.items():
        constraints = tuple(
            _rename_node_in_constraint(text, new_names) for text in service.placement.constraints
        )
        placement = service.placement.model_copy(update={"constraints": constraints})
        services[name] = service.model_copy(update={"placement": placement})
    return scenario.model_copy(
        update={
            "nodes": groups,
            "hypervisors": hypervisors,
            "load": load,
            "outside": scenario.outside.model_copy(update={"load_balancer": balancer}),
            "services": services,
            "containers": {
                name: container.model_copy(update={"node": new_names[container.node]})
                for name, container in scenario.containers.items()
            },
        }
    )


def _rename_node_in_constraint(constraint: str, new_names: Mapping[str, str]) -> str:
    """Update the node name in a `node.hostname` placement constraint."""
    comparison, _, name = constraint.rpartition(" ")
    is_on_hostname = comparison.startswith("node.hostname ")
    return f"{comparison} {new_names.get(name, name)}" if is_on_hostname else constraint
