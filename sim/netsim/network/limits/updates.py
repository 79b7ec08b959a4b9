"""Start-first updates that can never finish because no node has room for the new task."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator

from netsim.core.messages import message
from netsim.network.limits.base import Limit, limit_rule, make_limit
from netsim.network.model.entities import Model
from netsim.network.model.ranking import TaskPlacementRanker


@limit_rule
def check_room_for_start_first_updates(model: Model) -> Iterator[Limit]:
    """Report services whose start-first rolling update hangs because no node fits an extra task.

    Such an update starts each new task before it stops the old one. A replicated service needs room
    for just one extra task, because each replaced task makes room for the next. A global service
    needs room for one on each of its nodes.
    """
    scenario = model.scenario
    services = {
        name: spec
        for name, spec in scenario.services.items()
        if spec.update_config.order == "start-first" and not spec.is_job and model.services[name]
    }
    if not services:
        return
    ranker = TaskPlacementRanker(model.nodes.values())
    running: dict[str, Counter[str]] = defaultdict(Counter)
    for name, spec in scenario.services.items():
        for task in () if spec.is_job else model.services[name]:
            ranker.add_tasks(task.node, spec, running[name])
    is_assumed = any(assumption.path[0] == "nodes" for assumption in scenario.assumptions)
    for name, spec in services.items():
        nodes = (
            [task.node for task in model.services[name]]
            if spec.is_global
            else ranker.eligible_nodes(spec)
        )
        full = {
            node.name: reason
            for node in nodes
            if (reason := ranker.find_node_rejection_reason(node, spec, running[name]))
        }
        if not full or (len(full) < len(nodes) and not spec.is_global):
            continue
        considered = [model.nodes[node] for node in full] if spec.is_global else None
        is_pinned = any(rule.startswith("node.hostname ==") for rule in spec.placement.constraints)
        yield make_limit(
            "update-stuck",
            name,
            len(model.services[name]) + 1,
            len(model.services[name]),
            ("services", name, "update_config", "order"),
            message(
                "limit.update_stuck",
                service=name,
                scheduler_error=ranker.explain_no_suitable_node(spec, running[name], considered),
                assumed_nodes=len(model.nodes) if is_assumed else None,
            ),
            message(
                "limit.fix_update_stuck",
                service=name,
                reason=next(iter(full.values())).name,
                can_add_node=not spec.is_global and not is_pinned,
            ),
            is_hard=not is_assumed,
            allows_start=True,
        )
