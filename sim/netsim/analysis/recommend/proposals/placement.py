"""Proposals for where tasks run, and where outside clients enter the swarm."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from itertools import permutations
from statistics import fmean

from netsim.analysis.capacity.diagnosis import Diagnosis
from netsim.analysis.recommend.change import ScenarioChange, join_changes, propose_settings
from netsim.core.criteria import MIN_IMBALANCE_RATIO
from netsim.core.messages import Message, message
from netsim.network.limits.alignment import find_aligned_entry
from netsim.network.model.entities import Model
from netsim.network.model.ranking import get_node_label_value, matches_constraint
from netsim.scenario.call_graph import get_call_graph
from netsim.scenario.calls import iter_calls
from netsim.scenario.safety import can_move
from netsim.scenario.schema.root import Scenario

#: The managers crowd a service if the workers have this multiple of their cores.
MIN_CORE_GAIN = 1.5


def propose_fewer_constraints(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose removing a constraint that leaves a service no node, or all its tasks on one.

    Those on a hostname go first, and then the narrowest. Tasks are never moved to the managers,
    and those that are on them may need the Docker API.
    """
    for name in cause.services:
        spec = cause.scenario.services.get(name)
        if spec is None or (spec.is_global and cause.code != "no_suitable_node"):
            continue
        if cause.code == "single_replica" and spec.replicas == 1:  # It is alone on any node.
            continue
        old = spec.placement.constraints
        pins = [text for text in old if not text.startswith("node.role")]
        pins.sort(key=lambda x: (not x.startswith("node.hostname"), _count_cores(cause.model, [x])))
        for count in range(1, len(pins) + 1):
            kept = [text for text in old if text not in pins[:count]]
            is_wider = _count_cores(cause.model, kept) > _count_cores(cause.model, old)
            if is_wider or cause.code == "no_suitable_node":
                step = message("change.remove_constraints", service=name, constraints=pins[:count])
                yield _change_constraints(name, kept, step)


def propose_leaving_managers(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose moving the replicas of the busiest service from a manager to the workers."""
    model = cause.model
    spec = cause.scenario.services.get(cause.service)
    if not (spec and cause.node and cause.node.role == "manager") or spec.is_global:
        return
    old = spec.placement.constraints
    wanted = "node.role == worker"
    new = [*(text for text in old if not text.startswith("node.role")), wanted]
    # A proxy gets its backends from the Docker API.
    is_proxy = any(call.discovery for _, call in iter_calls(spec))
    on_managers = _count_cores(model, [*old, "node.role == manager"])
    if not is_proxy and _count_cores(model, new) >= MIN_CORE_GAIN * on_managers:
        yield _change_constraints(
            cause.service, new, message("change.to_workers", service=cause.service)
        )


def propose_same_site(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose moving one end of a call to the site of the other, the most frequent call first.

    Of two ends that can move, the one that leaves fewer callers and callees behind does.
    """
    scenario = cause.scenario
    wan = scenario.fabric.wan
    if wan is None:
        return
    sites = {
        name: {task.node.labels.get(wan.label) for task in tasks}
        for name, tasks in cause.model.services.items()
    }
    calls = [call for call in cause.model.graph.calls if call.path in cause.calls]
    calls.sort(key=lambda call: -call.spec.mean_calls_per_request)
    for ends in ((call.source, member.name) for call in calls for member in call.serving):
        ties = {}
        for name, other in permutations(ends):
            is_apart = name in sites and sites[name] != sites.get(other)
            if is_apart and len(sites.get(other, ())) == 1 and can_move(scenario, name):
                ties[name, other] = _count_peers_elsewhere(scenario, name, other, sites)
        for (name, other), count in ties.items():
            if count > min(ties.values()):
                continue
            (site,) = sites[other]
            wanted = f"node.labels.{wan.label} == {site}"
            old = scenario.services[name].placement.constraints
            kept = [text for text in old if _count_cores(cause.model, [text, wanted])]
            step = message(
                "change.same_site", service=name, other=other, label=wan.label, site=site
            )
            yield _change_constraints(name, [*kept, wanted], step)


def _count_peers_elsewhere(
    scenario: Scenario, name: str, other: str, sites: Mapping[str, set[str | None]]
) -> int:
    """Count the workloads and calls of a service whose other end is not at the site of `other`."""
    peers = []
    for edge in get_call_graph(scenario).edges:
        for callee in (member.name for member in edge.serving):
            if name in (edge.source, callee):
                peers.append(callee if name == edge.source else edge.source)
    return sum(sites.get(peer) != sites[other] for peer in peers)


def propose_spread(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose spreading each service over the zones if one of them has most of its tasks."""
    scenario = cause.scenario
    names = [x for x in cause.services if x in scenario.services and can_move(scenario, x)]
    for label in scenario.list_zone_labels():
        changes = [each for name in names for each in _spread(cause, name, label)]
        if changes and (scenario.faults or scenario.draw):
            yield join_changes(changes)


def _spread(cause: Diagnosis, name: str, label: str) -> Iterator[ScenarioChange]:
    spec = cause.scenario.services[name]
    counts = Counter(get_node_label_value(x.node, label) for x in cause.model.tasks_of(name))
    # Unless the cause names it, a service matters only if it can go down.
    most = max(counts.values(), default=0)
    is_crowded = 2 * most > counts.total() if name == cause.service else most == counts.total()
    if most > 1 and is_crowded and not (spec.placement.preferences or spec.is_global):
        path = ("services", name, "placement", "preferences")
        step = message("change.spread", service=name, label=label)
        yield from propose_settings(cause.scenario, {path: [{"spread": label}]}, step)


def propose_no_spread(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose removing a spread preference that gives one node far more tasks than the others."""
    if not cause.node:
        return
    for name in cause.services:
        if name not in cause.scenario.services:
            continue
        counts = Counter(cause.model.placement[name]).values()
        is_crowded = counts and max(counts) > MIN_IMBALANCE_RATIO * math.ceil(fmean(counts))
        if is_crowded and cause.scenario.services[name].placement.preferences:
            path = ("services", name, "placement", "preferences")
            step = message("change.no_spread", service=name)
            yield from propose_settings(cause.scenario, {path: []}, step)


def propose_more_entry_nodes(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose sending outside clients to all nodes with a published port, or all of their group."""
    model = cause.model
    old = set(model.entry_nodes())
    if cause.scenario.outside.load_balancer.vrrp or (cause.node and cause.node.name not in old):
        return
    serving = {task.node.group for port in model.ports for task in model.tasks_of(port.endpoint)}
    current = {model.nodes[name].group for name in old}
    for groups in (sorted(current), sorted(serving)):
        if any(node.group in groups and name not in old for name, node in model.nodes.items()):
            path = ("outside", "load_balancer", "nodes")
            step = message("change.entry_nodes", groups=groups)
            yield from propose_settings(cause.scenario, {path: groups}, step)


def propose_balancer_algorithm(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose random entry nodes if the load balancer prefers some, or keeps them aligned."""
    is_biased = cause.scenario.outside.load_balancer.algorithm in ("first", "source-hash")
    aligned = find_aligned_entry(cause.model) if cause.trial else None
    if is_biased or (aligned and (cause.node or cause.where in (aligned.member.name, "fabric"))):
        path = ("outside", "load_balancer", "algorithm")
        step = message("change.balancer_algorithm")
        note = (
            message(
                "change.aligned_entry",
                service=aligned.member.name,
                nodes=len(aligned.reachability.entry_nodes),
            )
            if aligned
            else None
        )
        yield ScenarioChange.from_keys_and_value([path], "random", step, note=note)


def _count_cores(model: Model, constraints: Sequence[str]) -> int:
    nodes = model.nodes.values()
    return sum(
        node.cores for node in nodes if all(matches_constraint(node, x) for x in constraints)
    )


def _change_constraints(service: str, constraints: Sequence[str], step: Message) -> ScenarioChange:
    text = "[" + ", ".join(f"'{each}'" for each in constraints) + "]"
    path = ("services", service, "placement", "constraints")
    return ScenarioChange.from_keys_and_value([path], tuple(constraints), step, text)
