"""Variants of a scenario with more or fewer nodes.

A group loses last the nodes that constraints, containers and workloads depend on. New nodes repeat
the group's labels, except for one that pins a single-replica service.
"""

from __future__ import annotations

from netsim.analysis.recommend.change import list_labels_of_grown_group
from netsim.core.messages import Message
from netsim.scenario.node_removal import (
    choose_nodes_to_remove,
    explain_dependency_on_nodes,
    map_remaining_nodes_to_new_names,
    remove_nodes,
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
    names = map_remaining_nodes_to_new_names(scenario, removed)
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
