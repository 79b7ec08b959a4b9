"""Which nodes a smaller group does without, and what is tied to a node so that it must stay."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection
from dataclasses import replace
from typing import Any

from pydantic import BaseModel

from netsim.core.messages import Message, message
from netsim.scenario.call_graph import iter_clients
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
