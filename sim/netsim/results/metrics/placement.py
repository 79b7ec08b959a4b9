"""Compares where the tasks are after some events with where they were at first."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from itertools import chain

from netsim.network.demand import compute_demand
from netsim.network.model.cpu_load import CpuLoad, Placement
from netsim.network.model.entities import Model
from netsim.network.model.ranking import can_host, get_node_label_value
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.failure_matrix import Imbalance
from netsim.scenario.schema.placement import parse_label_name

#: These events leave the scheduler all nodes to choose from.
_KINDS_THAT_KEEP_NODES = ("update", "rollback", "scale", "reload", "kill_task", "oom_kill")


def measure_imbalance(
    model: Model, load: CpuLoad, placement: Placement, unavailable: Collection[str] = ()
) -> Imbalance:
    """Compare the nodes' tasks and expected CPU usage under a placement with those at first.

    A node that is `unavailable` accepts no tasks, so it does not count as left empty.
    """
    first = _select_replicated(model, model.placement)
    last = _select_replicated(model, placement)
    before = Counter(node for nodes in first.values() for node in nodes)
    after = Counter(node for nodes in last.values() for node in nodes)
    emptied = [x for x in model.nodes if before[x] and not after[x] and x not in unavailable]
    utilizations = load.compute_utilizations(placement)
    busiest = max(model.nodes, key=lambda node: (utilizations.get(node, 0.0), after[node]))
    return Imbalance(
        emptied_nodes=tuple(emptied),
        emptied_zones=tuple(_iter_emptied_zones(model, emptied, after)),
        services_on_one_node=dict(_iter_services_on_one_node(first, last)),
        max_tasks_before=max(before.values(), default=0),
        max_tasks_after=max(after.values(), default=0),
        busiest_node=busiest,
        utilization_before=load.compute_peak(model.placement),
        utilization_after=utilizations.get(busiest, 0.0),
    )


def measure_final_placement(model: Model, run: RunRecord) -> Imbalance | None:
    """Return where a run's events leave the tasks, if that is worse than the nodes allow.

    That is so if an available node stays empty, or all tasks of a service share one node.
    """
    displaced = list_displaced_services(model, run)
    if not displaced:
        return None
    placement = {name: service.nodes for name, service in run.final_services.items()}
    load = CpuLoad(model.scenario, model.nodes, compute_demand(model).cpus)
    found = measure_imbalance(model, load, placement, run.unavailable_nodes)
    is_crowded = found.emptied_nodes and max(Counter(chain(*placement.values())).values()) > 1
    return found if is_crowded or found.services_on_one_node else None


def list_displaced_services(model: Model, run: RunRecord) -> list[str]:
    """Return the services that end a run without a task on a node that could still run theirs."""
    if all(event["kind"] in _KINDS_THAT_KEEP_NODES for event in run.failovers):
        return []
    names = []
    for name, first in _select_replicated(model, model.placement).items():
        final = run.final_services.get(name)
        if final is None or len(final.nodes) < len(first):
            continue
        left = set(first).difference(final.nodes, run.unavailable_nodes)
        if any(can_host(model.nodes[node], final.spec) for node in left):
            names.append(name)
    return names


def _select_replicated(model: Model, placement: Placement) -> Placement:
    specs = model.scenario.services
    return {name: nodes for name, nodes in placement.items() if not specs[name].is_global}


def _iter_services_on_one_node(first: Placement, last: Placement) -> Iterator[tuple[str, str]]:
    for name, nodes in last.items():
        was_spread = len(set(first.get(name, ()))) > 1
        if was_spread and len(nodes) > 1 and len(set(nodes)) == 1:
            yield name, nodes[0]


def _iter_emptied_zones(
    model: Model, emptied: Collection[str], tasks_by_node: Mapping[str, int]
) -> Iterator[str]:
    for label in model.scenario.list_zone_labels():
        used = {get_node_label_value(model.nodes[node], label) for node in tasks_by_node}
        left = {get_node_label_value(model.nodes[node], label) for node in emptied}
        for zone in sorted(filter(None, left - used)):
            yield f"{parse_label_name(label)}={zone}"
