"""Variants of a scenario with more or fewer nodes.

A group loses last the nodes that constraints, containers and workloads depend on. New nodes repeat
the group's labels, except for one that pins a single-replica service.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping

from netsim.analysis.recommend.change import list_labels_of_grown_group
from netsim.core.messages import Message
from netsim.scenario.node_removal import (
    choose_nodes_to_remove,
    explain_dependency_on_nodes,
    rename_nodes_in,
)
from netsim.scenario.node_selectors import rename_target_nodes
from netsim.scenario.problems import PathTuple, ScenarioError
from netsim.scenario.replace import replace_values
from netsim.scenario.schema.root import Scenario


def resize_group(
    scenario: Scenario, group: str, count: int
) -> tuple[Scenario | Message, dict[str, str]]:
    """Return the scenario with `count` nodes in a group, or why its nodes cannot be removed.

    The second item is the original name of each node that was renumbered.
    """
    if not (removed := choose_nodes_to_remove(scenario, group, count)):
        return add_nodes(scenario, group, count), {}
    names = _map_remaining_nodes_to_new_names(scenario, removed)
    variant = explain_dependency_on_nodes(scenario, removed) or remove_nodes(scenario, removed)
    return variant, {new: old for old, new in names.items() if new != old}


def lacks_nodes(error: ScenarioError) -> bool:
    """Return whether a variant's tasks do not fit. Any other error says nothing about the swarm."""
    return error.problems[0].code == "NO_SUITABLE_NODE"


def add_nodes(scenario: Scenario, group: str, count: int) -> Scenario:
    """Return a copy of the scenario in which a group has grown to `count` nodes."""
    labels = list_labels_of_grown_group(scenario, group, count)
    grown: dict[PathTuple, object] = {
        ("nodes", group, "count"): count,
        ("nodes", group, "labels"): labels,
    }
    return rename_target_nodes(replace_values(scenario, grown), {})


def _map_remaining_nodes_to_new_names(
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
    new_names = _map_remaining_nodes_to_new_names(scenario, removed)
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
