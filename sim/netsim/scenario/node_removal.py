"""Removes nodes from a scenario, and says what is tied to a node so that it must stay."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Mapping
from dataclasses import replace
from typing import Any

from pydantic import BaseModel

from netsim.core.messages import Message, message
from netsim.scenario.call_graph import iter_clients
from netsim.scenario.node_selectors import rename_target_nodes
from netsim.scenario.problems import PathTuple
from netsim.scenario.replace import replace_values
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.targets import Selector


def rename_nodes_in(value: Any, rename: Callable[[str], str]) -> Any:
    """Return an event, or any value in one, with other names in its selectors."""
    if isinstance(value, Selector):
        nodes = tuple(map(rename, value.nodes))
        return replace(value, text=",".join(nodes) or rename(value.text), nodes=nodes)
    if isinstance(value, BaseModel):
        given = value.model_fields_set
        return value.model_copy(
            update={k: rename_nodes_in(v, rename) for k, v in value if k in given}
        )
    return tuple(rename_nodes_in(x, rename) for x in value) if type(value) is tuple else value


def _list_nodes_named_in_scenario(scenario: Scenario) -> set[str]:
    names = set(_map_pinned_nodes_to_loss_effects(scenario))
    if scenario.outside.load_balancer.nodes != "all":
        names.update(scenario.list_ingress_nodes())
    for service in scenario.services.values():
        for constraint in service.placement.constraints:
            names.update(constraint.split())
    return names


def _map_pinned_nodes_to_loss_effects(scenario: Scenario) -> dict[str, Message]:
    """Map each node that a container, client or event is tied to, to what its loss breaks."""
    effects = {
        node: message("analysis.workload_lost", workload=name)
        for name, workload in scenario.load.items()
        for node in (workload.from_, *(each.node for each in workload.to.members))
    }
    for _, source, client in iter_clients(scenario):
        for to in client.to.members:
            # A selector needs only one of its nodes.
            if to.node and (not to.selector or to.node == scenario.match_nodes(to.selector)[0]):
                effects.setdefault(
                    to.node, message("analysis.callee_lost", caller=source, node=to.node)
                )

    def pin(node: str) -> str:
        effects[node] = message("analysis.event_lost", node=node)
        return node

    rename_nodes_in((scenario.faults, scenario.operations), pin)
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
    fixed = _map_pinned_nodes_to_loss_effects(scenario)
    referenced = _list_nodes_named_in_scenario(scenario)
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


def explain_dependency_on_nodes(scenario: Scenario, removed: Collection[str]) -> Message | None:
    """Return a message if a container, workload or all ingress traffic depends on these nodes.

    Unlike the tasks of a service, these cannot move to another node. Returns None otherwise.
    """
    for node, effect in _map_pinned_nodes_to_loss_effects(scenario).items():
        if node in removed:
            return effect
    ingress_nodes = scenario.outside.load_balancer.nodes
    if ingress_nodes != "all" and set(scenario.list_ingress_nodes()) <= set(removed):
        return message("analysis.ingress_lost")
    return None


def map_remaining_nodes_to_new_names(
    scenario: Scenario, removed: Collection[str]
) -> dict[str, str]:
    """Map the old name of each surviving node to its new name once `removed` are removed.

    For example, `worker-3` becomes `worker-2` if `worker-1` is removed.
    """
    new_names: dict[str, str] = {}
    for group, spec in scenario.nodes.items():
        names = (f"{group}-{number}" for number in range(1, spec.count + 1))
        remaining = (name for name in names if name not in removed)
        new_names |= {name: f"{group}-{number}" for number, name in enumerate(remaining, 1)}
    return new_names


def remove_nodes(scenario: Scenario, removed: Collection[str]) -> Scenario:
    """Return a copy of the scenario without the nodes in `removed`.

    The remaining nodes of each group are renumbered, along with all references to them.

    Args:
        scenario: The scenario with all nodes.
        removed: Names of nodes that no container or workload is tied to.
    """
    groups = {}
    new_names = map_remaining_nodes_to_new_names(scenario, removed)
    for group, spec in scenario.nodes.items():
        remaining = [i for i in range(spec.count) if f"{group}-{i + 1}" not in removed]
        if remaining:
            labels = {key: tuple(str(spec.label(key, i)) for i in remaining) for key in spec.labels}
            hostnames = tuple(spec.hostname(group, i) for i in remaining) if spec.hostnames else ()
            groups[group] = spec.model_copy(
                update={"count": len(remaining), "labels": labels, "hostnames": hostnames}
            )
    values: dict[PathTuple, object] = {("nodes",): groups}
    if scenario.outside.load_balancer.nodes != "all":
        remaining_names = (new_names[x] for x in scenario.list_ingress_nodes() if x in new_names)
        values["outside", "load_balancer", "nodes"] = tuple(remaining_names)
    hosts = scenario.map_nodes_to_hypervisors()
    values["hypervisors",] = {
        name: spec.model_copy(update={"nodes": guests})
        for name, spec in scenario.hypervisors.items()
        if (guests := tuple(new for old, new in new_names.items() if hosts.get(old) == name))
    }
    for name, workload in scenario.load.items():
        values["load", name, "from"] = new_names.get(workload.from_, workload.from_)
    new_names |= dict.fromkeys(removed, "-")  # No node has this name.
    for name, service in scenario.services.items():
        values["services", name, "placement", "constraints"] = tuple(
            _rename_node_in_constraint(text, new_names) for text in service.placement.constraints
        )
    for name, container in scenario.containers.items():
        values["containers", name, "node"] = new_names[container.node]
    for key in ("faults", "operations"):
        values[key,] = rename_nodes_in(getattr(scenario, key), lambda x: new_names.get(x, x))
    return rename_target_nodes(replace_values(scenario, values), new_names)


def _rename_node_in_constraint(constraint: str, new_names: Mapping[str, str]) -> str:
    """Update the node name in a `node.hostname` placement constraint."""
    comparison, _, name = constraint.rpartition(" ")
    is_on_hostname = comparison.startswith("node.hostname ")
    return f"{comparison} {new_names.get(name, name)}" if is_on_hostname else constraint
