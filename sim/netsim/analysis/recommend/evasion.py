"""Judges a change against the same faults. It gets no credit for moving a task out of their way.

A changed scenario is deployed anew, so its tasks may start on nodes that the faults do not name.
In a running swarm, a task stays where it is for as long as its constraints allow that.
"""

from __future__ import annotations

from collections.abc import Iterable

from netsim.analysis.recommend.change import ScenarioChange
from netsim.core.messages import message
from netsim.network.build import build_model
from netsim.network.model.entities import Model
from netsim.network.model.fabric import find_nodes_lost_to
from netsim.network.model.ranking import can_host
from netsim.scenario.key_paths import parse_key_path
from netsim.scenario.overrides import to_yaml_text
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario

#: The keys below which a change only decides where tasks run.
_PLACEMENT_KEYS = frozenset(("nodes", "placement", "reservations"))


def only_places(keys: Iterable[str]) -> bool:
    """Return whether some keys of `--set` decide nothing but where tasks run."""
    return all(not _PLACEMENT_KEYS.isdisjoint(parse_key_path(key)) for key in keys)


def find_exposed_services(system: Scenario) -> dict[str, str]:
    """Return the services that lose all their tasks to the faults, each with one of its nodes."""
    if not system.faults:
        return {}
    try:
        model = build_model(system, audit=True)
    except ScenarioError:
        return {}
    lost = _list_lost_nodes(model)
    return {name: x[0] for name, x in model.placement.items() if x and lost.issuperset(x)}


def list_spared_services(changed: Scenario, exposed: Iterable[str]) -> list[str]:
    """Return those of some services of which no task starts on a node of a fault."""
    model = build_model(changed, audit=True)
    lost = _list_lost_nodes(model)
    return [name for name in exposed if lost.isdisjoint(model.placement.get(name) or lost)]


def keep_tasks_exposed(
    change: ScenarioChange, system: Scenario, exposed: dict[str, str]
) -> ScenarioChange:
    """Return a change with which a task of each `exposed` service starts on its old node."""
    if not exposed or change.cli_additions:
        return change
    try:
        changed = change.apply_to(system)
        spared = list_spared_services(changed, exposed)
        nodes = build_model(changed, audit=True).nodes if spared else {}
    except ScenarioError:
        return change
    staying = [
        name
        for name in spared
        if exposed[name] in nodes and can_host(nodes[exposed[name]], changed.services[name])
    ]
    if not staying:
        return change
    tasks = {x: tuple(f"{name}.1" for name in staying if exposed[name] == x) for x in nodes}
    note = message("change.tasks_stay", services=staying)
    kept = ScenarioChange.from_keys_and_value(
        [("swarm", "tasks")], tasks, note, to_yaml_text(tasks)
    )
    return change._replace(
        values_by_key_path={**change.values_by_key_path, **kept.values_by_key_path},
        cli_overrides={**change.cli_overrides, **kept.cli_overrides},
        notes=(*change.notes, note),
    )


def _list_lost_nodes(model: Model) -> set[str]:
    return {name for fault in model.scenario.faults for name in find_nodes_lost_to(model, fault)}
