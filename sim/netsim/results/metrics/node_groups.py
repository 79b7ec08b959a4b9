"""CPU utilization by node group and zone, and why some of them are busier than the others."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from statistics import fmean

from netsim.core.grouping import group_by_key
from netsim.core.messages import message
from netsim.network.model.entities import Model, SwarmNode
from netsim.results.schema.resources import NodeGroupMetrics, NodeMetrics
from netsim.results.schema.summary import Slowdown

#: Below this CPU utilization, it does not matter which nodes are the busiest.
MIN_NOTABLE_UTILIZATION = 0.2
#: A zone stands out at this multiple of the utilization of its group's other zones. A group needs
#: a larger lead, since groups are meant to differ.
MIN_ZONE_RATIO, MIN_GROUP_RATIO = 1.15, 1.5
#: A zone has fewer nodes, or more tasks per node, than the others if they differ by this factor.
_MIN_COUNT_RATIO = 1.1
_LABEL_PREFIX = "node.labels."


def compute_node_group_metrics(
    model: Model, nodes: Mapping[str, NodeMetrics]
) -> list[NodeGroupMetrics]:
    """Return the metrics of each node group in each zone, in the order of the scenario."""
    fabrics = (model.fabric.wan, model.fabric.leaf_spine)
    labels = [*_list_spread_labels(model, model.scenario.services)]
    labels += [fabric.label for fabric in fabrics if fabric]

    def locate(node: SwarmNode) -> tuple[str, str | None, str | None]:
        label = next((label for label in labels if label in node.labels), None)
        return node.group, label, label and node.labels[label]

    members = group_by_key((locate(node), name) for name, node in model.nodes.items())
    return [
        NodeGroupMetrics(
            group=group,
            label=label,
            zone=zone,
            nodes=names,
            tasks=sum(nodes[name].tasks for name in names),
            cpu=measure_mean_cpu([nodes[name] for name in names]),
            up_share=fmean(nodes[name].up_share for name in names),
        )
        for (group, label, zone), names in members.items()
    ]


def measure_mean_cpu(nodes: Sequence[NodeMetrics]) -> float:
    """Return the mean CPU utilization of some nodes while they were up, or 0 if none ever was."""
    up_count = sum(node.up_share for node in nodes)
    return min(1.0, sum(node.cpu.value or 0.0 for node in nodes) / up_count) if up_count else 0.0


def _list_spread_labels(model: Model, names: Mapping[str, object]) -> list[str]:
    """Return the node labels that the named services are spread over, the most used first."""
    counts = Counter(
        preference.removeprefix(_LABEL_PREFIX)
        for name, service in model.scenario.services.items()
        if name in names
        for preference in service.placement.preferences
    )
    return [label for label, _ in counts.most_common()]


def explain_busiest_nodes(model: Model, nodes: Mapping[str, NodeMetrics]) -> Iterator[Slowdown]:
    """Yield a message on the busiest zone of a group that stands out, and on such a group."""
    all_parts = compute_node_group_metrics(model, nodes)
    parts = [x for x in all_parts if x.tasks and x.up_share]
    by_group = group_by_key((part.group, part) for part in parts)
    for part in sorted(parts, key=lambda part: -part.cpu):
        others = [other for other in by_group[part.group] if other is not part]
        # The explanations count the tasks at the start, which a lost node has passed on.
        has_lost_node = any(x.up_share < 1 for x in all_parts if x.group == part.group)
        if has_lost_node or not _stands_out([part], others, MIN_ZONE_RATIO):
            continue
        if found := _explain_zone(model, nodes, part, others):
            yield found
            break
    if by_group:
        busiest = max(by_group.values(), key=_compute_mean_cpu)
        others = [part for part in parts if part.group != busiest[0].group]
        if _stands_out(busiest, others, MIN_GROUP_RATIO) and _leads(nodes, busiest, others):
            yield _explain_group(model, busiest, others)


def _list_nodes(parts: Sequence[NodeGroupMetrics]) -> list[str]:
    return [name for part in parts for name in part.nodes]


def _compute_mean_cpu(parts: Sequence[NodeGroupMetrics]) -> float:
    return fmean([part.cpu for part in parts], [len(x.nodes) * x.up_share for x in parts])


def _stands_out(
    own: Sequence[NodeGroupMetrics], others: Sequence[NodeGroupMetrics], ratio: float
) -> bool:
    return (
        len(_list_nodes(own)) > 1
        and bool(others)
        and _compute_mean_cpu(own)
        >= max(MIN_NOTABLE_UTILIZATION, ratio * _compute_mean_cpu(others))
    )


def _leads(
    nodes: Mapping[str, NodeMetrics],
    own: Sequence[NodeGroupMetrics],
    others: Sequence[NodeGroupMetrics],
) -> bool:
    """Return whether no other node is as busy as the mean of these."""
    return all((nodes[n].cpu.value or 0.0) < _compute_mean_cpu(own) for n in _list_nodes(others))


def _is_significant(
    nodes: Mapping[str, NodeMetrics], part: NodeGroupMetrics, others: Sequence[NodeGroupMetrics]
) -> bool:
    """Return False if the intervals are so wide that other runs could favor other nodes."""
    lows = [low for name in part.nodes if (low := nodes[name].cpu.low) is not None]
    return not lows or fmean(lows) > _compute_mean_cpu(others)


def _count_tasks_by_service(model: Model, parts: Sequence[NodeGroupMetrics]) -> Counter[str]:
    names = set(_list_nodes(parts))
    return Counter(task.endpoint for task in model.tasks.values() if task.node.name in names)


def _explain_zone(
    model: Model,
    nodes: Mapping[str, NodeMetrics],
    part: NodeGroupMetrics,
    others: Sequence[NodeGroupMetrics],
) -> Slowdown | None:
    count = len(part.nodes)
    other_count = len(_list_nodes(others))
    tasks = part.tasks / count
    other_tasks = sum(each.tasks for each in others) / other_count
    is_small = _MIN_COUNT_RATIO * count <= other_count / len(others)
    is_spread = part.label in _list_spread_labels(model, _count_tasks_by_service(model, [part]))
    if is_small and is_spread and tasks > other_tasks:
        reason = "spread"
    elif tasks >= _MIN_COUNT_RATIO * other_tasks:
        reason = "tasks"
    elif _leads(nodes, [part], others) and _is_significant(nodes, part, others):
        reason = "work"
    else:
        return None
    return Slowdown.at(
        part.group,
        message(
            "slowdown.busy_zone",
            group=part.group,
            label=part.label,
            zone=part.zone,
            share=part.cpu,
            other_share=_compute_mean_cpu(others),
            reason=reason,
            nodes=count,
            group_nodes=count + other_count,
            tasks=tasks,
            other_tasks=other_tasks,
        ),
        part.zone,
    )


def _explain_group(
    model: Model, own: Sequence[NodeGroupMetrics], others: Sequence[NodeGroupMetrics]
) -> Slowdown:
    specs = model.scenario.services
    elsewhere = _count_tasks_by_service(model, others)
    constrained = [
        name
        for name, _ in _count_tasks_by_service(model, own).most_common()
        if name in specs and specs[name].placement.constraints and name not in elsewhere
    ]
    cores = fmean(model.nodes[name].cores for name in _list_nodes(own))
    other_cores = fmean(model.nodes[name].cores for name in _list_nodes(others))
    if constrained:
        reason = "constraints"
    elif cores < other_cores:
        reason = "cores"
    else:
        reason = "work"
    return Slowdown.at(
        own[0].group,
        message(
            "slowdown.busy_group",
            group=own[0].group,
            share=_compute_mean_cpu(own),
            other_share=_compute_mean_cpu(others),
            reason=reason,
            services=constrained,
            cores=cores,
        ),
    )
