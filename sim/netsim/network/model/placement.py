"""Chooses a typical placement among those that Swarm may choose, whatever the order of keys.

Placements are compared by the CPU utilization of their busiest node, and by the services that have
all their tasks in one zone. The callers-first order is used if it is typical, because it stays the
same when a scenario is changed a little.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Collection, Iterable, Mapping
from statistics import median_low

from netsim.network.model.cpu_load import CpuLoad, Placement, estimate_cpu_shares
from netsim.network.model.deployments import Deployment, Deployments, get_deployments
from netsim.network.model.entities import SwarmNode
from netsim.network.model.fabric import list_zones
from netsim.network.model.names import parse_task_name
from netsim.network.model.problems import ModelProblems
from netsim.scenario.call_graph import AnyEdge, get_call_graph
from netsim.scenario.problems import join_quoted
from netsim.scenario.schema.root import Scenario

#: A placement is typical if a third of these samples are no better and a third are no worse.
SAMPLES_FOR_TYPICAL_PLACEMENT = 21
#: Utilizations that differ by less than this factor count as equal.
EQUAL_UTILIZATION_RATIO = 1.02


def choose_placement(
    scenario: Scenario, nodes: Mapping[str, SwarmNode], problems: ModelProblems
) -> Mapping[str, tuple[str, ...]]:
    """Return the node of each task of each service, in slot order.

    If no order of the services was found in which all tasks fit, the tasks that are left over are
    reported to `problems`.
    """
    deployments = get_deployments(scenario, nodes.values())
    order = _sort_callers_first(scenario)
    chosen = deployments.deploy_in_order(order)
    if scenario.draw:
        chosen = deployments.sample(scenario.draw - 1)
    elif len(nodes) > 1:
        load = CpuLoad(scenario, nodes, estimate_cpu_shares(scenario))
        chosen = _find_typical(deployments, chosen, load)
        chosen = _avoid_rare_zones(deployments, chosen, load, list_zones(scenario, nodes))
    if chosen.errors:  # Few orders may leave room for the services that have the least choice.
        other = deployments.deploy_in_order(sorted(order, key=deployments.count_eligible_nodes))
        chosen = chosen if other.errors else other
    for name, reason in chosen.errors.items():
        path: tuple[str, ...] = ("services", name)
        help = "add nodes, run fewer replicas, or relax the reservations and placement rules"
        if not deployments.count_eligible_nodes(name):
            path += ("placement",)
            help = f"no node matches {join_quoted(scenario.services[name].placement.constraints)}"
            if "node.labels." in help:
                help += '; add the label under "labels" of a node group'
        problem = f'cannot schedule task "{name}.{len(chosen.nodes[name]) + 1}": {reason}'
        problems.report(path, "NO_SUITABLE_NODE", problem, help)
    return chosen.nodes


def _find_typical(deployments: Deployments, preferred: Deployment, load: CpuLoad) -> Deployment:
    """Return `preferred` if it is typical of the samples without errors, or else their median."""
    own = load.compute_peak(preferred.nodes)
    if not own and not preferred.errors:
        return preferred
    count = deployments.count_affordable_samples(SAMPLES_FOR_TYPICAL_PLACEMENT)
    samples: list[tuple[float, int]] = []
    no_better = no_worse = 0
    for number in range(count):
        sample = deployments.sample(number)
        if not sample.errors:
            utilization = load.compute_peak(sample.nodes)
            samples.append((utilization, number))
            no_better += utilization * EQUAL_UTILIZATION_RATIO >= own
            no_worse += utilization <= own * EQUAL_UTILIZATION_RATIO
        most_samples = len(samples) + count - 1 - number
        if not preferred.errors and 3 * min(no_better, no_worse) >= most_samples:
            return preferred
    if not samples:
        return preferred
    _, median_number = sorted(samples)[len(samples) // 2]
    return deployments.sample(median_number)


def _avoid_rare_zones(
    deployments: Deployments, chosen: Deployment, load: CpuLoad, zones: Mapping[str, list[str]]
) -> Deployment:
    """Return `chosen`, or a similar sample if it confines a service that usually spans zones."""
    confined = list_confined_services(chosen.nodes, zones.values())
    if not confined or chosen.errors:
        return chosen
    count = deployments.count_affordable_samples(SAMPLES_FOR_TYPICAL_PLACEMENT)
    samples = [each for each in map(deployments.sample, range(count)) if not each.errors]
    found = [list_confined_services(each.nodes, zones.values()) for each in samples]
    counts = Counter(name for names in found for name in names)
    usual = {name for name in counts if 2 * counts[name] >= len(samples)}
    if len(confined - usual) <= median_low([len(names - usual) for names in found] or [math.inf]):
        return chosen
    own = load.compute_peak(chosen.nodes)
    ranks = [
        (len(names - usual), abs(load.compute_peak(each.nodes) - own))
        for each, names in zip(samples, found, strict=True)
    ]
    return samples[ranks.index(min(ranks))]


def list_confined_services(placement: Placement, groups: Iterable[Collection[str]]) -> set[str]:
    """Return the services that have several tasks, all of them in one of some groups of nodes."""
    sets = [set(each) for each in groups]
    return {
        name
        for name, hosts in placement.items()
        if len(hosts) > 1 and any(each.issuperset(hosts) for each in sets)
    }


def _list_served(edge: AnyEdge) -> list[str]:
    return sorted(member.name for member in edge.serving)


def _sort_callers_first(scenario: Scenario) -> list[str]:
    """Return the services breadth first from the entry points of the call graph, then by name."""
    graph = get_call_graph(scenario)
    callees = {
        name: [callee for call in graph.calls_by_caller[name] for callee in _list_served(call)]
        for name in scenario.services
    }
    called = {name for names in callees.values() for name in names}
    loaded = {callee for name in scenario.load for callee in _list_served(graph.workloads[name])}
    loaded |= {parse_task_name(load.from_).endpoint for load in scenario.load.values()}

    def rank(name: str) -> tuple[object, ...]:
        is_published = bool(scenario.services[name].ports)
        return name in called, not is_published, name not in loaded, not callees[name], name

    order: dict[str, None] = {}
    for root in sorted(callees, key=rank):
        queue = [root]
        for name in queue:
            if name in callees and name not in order:
                order[name] = None
                queue += callees[name]
    return list(order)
