"""Tasks that could not be replaced if a single node failed, for lack of a node or an address."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator
from typing import NamedTuple

from netsim.core.messages import message
from netsim.network.limits.addresses import is_rescheduled_on_node_failure, suggest_subnet
from netsim.network.limits.base import Limit, limit_rule, make_limit, scenario_key_path_of_network
from netsim.network.model.entities import Model, SwarmNode, Task, count_tasks_by_network_and_node
from netsim.network.model.rescheduling import Rescheduler
from netsim.scenario.fabric_parts import find_fabric_links
from netsim.scenario.replica_sets import find_replica_set_of
from netsim.scenario.safety import (
    get_storage,
    suggest_fix_for_stored_data,
)


class UnreschedulableTasks(NamedTuple):
    """The tasks of one service on a failed node that no other node can take."""

    service: str
    unreschedulable_task_count: int
    task_count_on_failed_node: int
    scheduler_error: str


@limit_rule
def check_tasks_fit_after_node_loss(model: Model) -> Iterator[Limit]:
    """Report tasks that no other node could take over if their node failed.

    Nodes whose failure would have the same effect are reported together.
    """
    nodes_by_outcome: dict[UnreschedulableTasks, list[str]] = defaultdict(list)
    scheduler = Rescheduler(model)
    for nodes in _group_equivalent_nodes(model):
        moves = scheduler.lose([nodes[0].name]) if scheduler.may_lack_room(nodes[0].name) else []
        for move in (each for each in moves if each.unplaced):
            tasks = UnreschedulableTasks(move.service, move.unplaced, move.lost, move.error)
            has_peers = get_storage(model.scenario, tasks.service) == "replicated"
            if not (has_peers or find_replica_set_of(model.scenario, tasks.service)):
                nodes_by_outcome[tasks] += [node.name for node in nodes]
    for tasks, names in nodes_by_outcome.items():
        yield make_limit(
            "single-point.placement",
            names[0] if len(names) == 1 else f"{names[0]} (+{len(names) - 1})",
            tasks.unreschedulable_task_count,
            None,
            ("services", tasks.service),
            message(
                "limit.stranded_tasks",
                nodes=names,
                service=tasks.service,
                stranded=tasks.unreschedulable_task_count,
                on_node=tasks.task_count_on_failed_node,
                scheduler_error=tasks.scheduler_error,
            ),
            suggest_fix_for_stored_data(model.scenario, tasks.service)
            or message("limit.fix_stranded_tasks", service=tasks.service),
        )


@limit_rule
def check_addresses_after_node_loss(model: Model) -> Iterator[Limit]:
    """Find networks that have too few free addresses to replace the tasks of one node."""
    faults = (x for x in model.scenario.faults if not find_fabric_links(model.scenario, x))
    if any(fault.silences_nodes for fault in faults):
        return  # `check_free_addresses_after_faults` covers the nodes that the faults name.
    counts = count_tasks_by_network_and_node(_iter_reschedulable_tasks(model))
    for deployed_network in model.networks.values():
        if (
            deployed_network.name not in counts
            or not deployed_network.subnet
            or deployed_network.driver.scope != "swarm"
        ):
            continue
        node, extra = counts[deployed_network.name].most_common(1)[0]
        used = deployed_network.requested_address_counts.get("", 0) + extra
        maximum = deployed_network.address_count
        if used - extra <= maximum < used:
            yield make_limit(
                "single-point.addresses",
                f"{deployed_network.name} without {node}",
                used,
                maximum,
                scenario_key_path_of_network(model, deployed_network.name),
                message(
                    "limit.addresses_node_down",
                    network=deployed_network.name,
                    used=used,
                    max=maximum,
                    nodes=[node],
                    extra_tasks=extra,
                ),
                suggest_subnet(model, deployed_network, used),
            )


def _iter_reschedulable_tasks(model: Model) -> Iterator[Task]:
    """Yield the tasks that Swarm would replace if their node failed.

    Replacing a task requires that the remaining managers still have a quorum.
    """
    managers = sum(node.role == "manager" for node in model.nodes.values())
    for tasks in model.services.values():
        if tasks and is_rescheduled_on_node_failure(tasks[0]):
            yield from (task for task in tasks if managers > 2 or task.node.role != "manager")


def _group_equivalent_nodes(model: Model) -> list[list[SwarmNode]]:
    """Group nodes that differ only in name. The groups with the most tasks per node come first."""
    tasks: dict[str, Counter[str]] = defaultdict(Counter)
    for task in _iter_reschedulable_tasks(model):
        tasks[task.node.name][task.endpoint] += 1
    pinned_hostnames = {
        token
        for service in model.scenario.services.values()
        for constraint in service.placement.constraints
        if constraint.startswith("node.hostname")
        for token in constraint.split()
    }
    groups: dict[object, list[SwarmNode]] = defaultdict(list)
    for name, counts in tasks.items():
        node = model.nodes[name]
        identity = name if (node.hostname or name) in pinned_hostnames else ""
        key = (node.group, *sorted(node.labels.items()), identity, *sorted(counts.items()))
        groups[key].append(node)
    return sorted(groups.values(), key=lambda nodes: -tasks[nodes[0].name].total())
