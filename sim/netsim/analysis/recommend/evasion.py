"""Finds changes that seem to help only because a scenario's faults name their nodes."""

from __future__ import annotations

from collections.abc import Iterable

from netsim.analysis.recommend.change import ScenarioChange
from netsim.network.build import build_model
from netsim.network.model.entities import Model
from netsim.network.model.fabric import find_nodes_targeted_by_fault
from netsim.scenario.key_paths import parse_key_path
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario

#: The keys below which a change only decides where tasks run.
_PLACEMENT_KEYS = frozenset(("nodes", "placement", "reservations"))


def only_places(keys: Iterable[str]) -> bool:
    """Return whether some keys of `--set` decide nothing but where tasks run."""
    return all(not _PLACEMENT_KEYS.isdisjoint(parse_key_path(key)) for key in keys)


def evades_fault(system: Scenario, change: ScenarioChange) -> bool:
    """Return whether a change moves a service's only task off a node that a fault takes down.

    The loss of its new node would do the same harm.
    """
    if change.adds_nodes or not (system.faults and only_places(change.cli_overrides)):
        return False
    try:
        before, after = (build_model(x, audit=True) for x in (system, change.apply_to(system)))
    except ScenarioError:
        return False
    return not _list_lost_single_tasks(before) <= _list_lost_single_tasks(after)


def _list_lost_single_tasks(model: Model) -> set[str]:
    """Return the services with one task, whose node a fault takes down."""
    targets = filter(None, (fault.downed_nodes_target for fault in model.scenario.faults))
    lost = {node.name for each in targets for node in find_nodes_targeted_by_fault(model, each)}
    single = {name: tasks[0] for name, tasks in model.services.items() if len(tasks) == 1}
    return {name for name, task in single.items() if task.node.name in lost}
