"""Zones that a spread preference gives more tasks than their share of the CPUs."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.core.grouping import group_by_key, sum_by_key
from netsim.core.messages import message
from netsim.network.limits.base import Limit, limit_rule, make_limit
from netsim.network.model.entities import Model
from netsim.network.model.ranking import can_host, get_node_label_value
from netsim.scenario.schema.placement import parse_label_name

#: A zone is undersized if its CPUs get this many times the tasks of those in the other zones.
MAX_ZONE_LOAD_RATIO = 1.25


@limit_rule
def check_zone_sizes(model: Model) -> Iterator[Limit]:
    """Report the smallest zone of each set of nodes over which services are spread.

    Swarm gives each value of the label the same number of tasks, however many nodes have it.
    """
    specs = model.scenario.services
    spread = group_by_key(
        ((spec.placement.preferences[0], spec.placement.constraints), name)
        for name, spec in specs.items()
        if spec.placement.preferences and not (spec.is_global or spec.is_job)
    )
    for (label, _), names in spread.items():
        nodes = [node for node in model.nodes.values() if can_host(node, specs[names[0]])]
        zone_of = {node.name: get_node_label_value(node, label) for node in nodes}
        cores = sum_by_key((zone_of[node.name], node.cores) for node in nodes)
        tasks = sum_by_key((zone_of[x.node.name], 1) for n in names for x in model.services[n])
        # With fewer tasks than nodes, even the smallest zone may have a node for each.
        if len(cores) < 2 or sum(tasks.values()) < len(nodes):
            continue
        zone = min(cores, key=cores.__getitem__)
        cpu_share = cores[zone] / sum(cores.values())
        task_share = tasks.get(zone, 0) / sum(tasks.values())
        if all(
            share * (1 - cpu_share) >= MAX_ZONE_LOAD_RATIO * cpu_share * (1 - share)
            for share in (task_share, 1 / len(cores))
        ):
            key = parse_label_name(label)
            members = [n for n in nodes if zone_of[n.name] == zone]
            groups = sorted({node.group for node in nodes})
            detail = message(
                "limit.undersized_zone",
                label=key,
                zone=zone,
                groups=groups,
                nodes=len(members),
                all_nodes=len(nodes),
                cpu_share=cpu_share,
                task_share=task_share,
            )
            fix = message("limit.fix_undersized_zone", label=key, zone=zone)
            where = f"{key}={zone} ({', '.join(groups)})"
            path = ("nodes", members[0].group)
            yield make_limit("undersized-zone", where, len(members), None, path, detail, fix)
