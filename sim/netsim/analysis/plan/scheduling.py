"""Works out which tasks still run when nodes are down, and builds the scenario to simulate."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable
from typing import NamedTuple

from netsim.analysis.plan.variants import explain_unrecoverable_node_loss, remove_nodes
from netsim.analysis.result_base import get_hostnames
from netsim.core.messages import Message, message
from netsim.network.model.nodes import build_nodes
from netsim.network.model.problems import ModelProblems
from netsim.network.model.ranking import TaskPlacementRanker
from netsim.scenario.call_graph import iter_calls
from netsim.scenario.fan_out import count_requests_by_endpoint
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import ServiceSpec


class PendingTasks(NamedTuple):
    """A service with tasks that fit on no node: only `running` of its `wanted` tasks were placed.

    `error` is the scheduler's explanation.
    """

    service: str
    running: int
    wanted: int
    error: str


def build_runnable_variant(
    scenario: Scenario, nodes_down: Collection[str]
) -> tuple[Scenario | Message, dict[str, Message]]:
    """Build the scenario that is left after some nodes have failed and Swarm has reacted.

    If `nodes_down` is empty, every task must fit on a node. Otherwise, tasks that no longer fit are
    left out, and a simulation has to show whether the remaining ones are enough.

    Returns:
        A pair. The first item is the new scenario, or a message that says why it is certain to
        fail. The second maps each service that lost tasks to a note about them.
    """
    if len(nodes_down) == len(scenario.node_names()):
        return message("analysis.no_node_left"), {}
    if reason := explain_unrecoverable_node_loss(scenario, nodes_down):
        return reason, {}
    pending, notes = find_pending_tasks(scenario, nodes_down), {}
    for service, running, wanted, error in pending:
        effect = message(
            "analysis.pending_tasks", service=service, running=running, wanted=wanted, error=error
        )
        if not nodes_down or (not running and service in _list_services_in_use(scenario)):
            return effect, {}
        names = [get_hostnames(scenario).get(name, name) for name in nodes_down]
        notes[service] = message(
            "analysis.pending_note", nodes=names, effect=effect, is_down=not running
        )
    if not nodes_down:
        return scenario, {}
    variant = _remove_pending_tasks(remove_nodes(scenario, nodes_down), pending)
    # The simulation places all tasks afresh, which can pack them less tightly.
    return _remove_pending_tasks(variant, find_pending_tasks(variant)), notes


def place_initial_tasks(scenario: Scenario) -> tuple[TaskPlacementRanker, dict[str, Counter[str]]]:
    """Place all tasks that fit, and return the scheduler and each service's task count by node."""
    nodes = build_nodes(scenario, ModelProblems(scenario))
    ranker = TaskPlacementRanker(nodes.values())
    placement = {name: Counter[str]() for name in scenario.services}
    for name, service in scenario.services.items():
        if service.is_global:
            eligible = ranker.eligible_nodes(service)
            for node in ranker.nodes_with_capacity(eligible, service, placement[name]):
                ranker.add_tasks(node, service, placement[name])
        else:
            ranker.place_tasks(service, placement[name], service.initial_task_count)
    return ranker, placement


def find_pending_tasks(scenario: Scenario, nodes_down: Collection[str] = ()) -> list[PendingTasks]:
    """Return the services with tasks that fit on no node after `nodes_down` have failed.

    As in Swarm, the tasks on the other nodes stay where they are, and only the displaced ones
    compete for the room that is left. A global service needs room on each node that it selects.
    """
    ranker, placement = place_initial_tasks(scenario)
    ranker.nodes = [node for node in ranker.nodes if node.name not in nodes_down]
    pending = []
    for name, service in scenario.services.items():
        tasks = Counter({node.name: placement[name][node.name] for node in ranker.nodes})
        if service.is_global:
            wanted = max(1, len(ranker.eligible_nodes(service)))
        else:
            wanted = service.initial_task_count
            ranker.place_tasks(service, tasks, wanted - tasks.total())
        if tasks.total() < wanted:
            error = ranker.explain_no_suitable_node(service, tasks)
            pending.append(PendingTasks(name, tasks.total(), wanted, error))
    return pending


def _remove_pending_tasks(scenario: Scenario, pending: Iterable[PendingTasks]) -> Scenario:
    """Return a copy of the scenario in which each service has only the replicas that can run."""
    services: dict[str, ServiceSpec] = dict(scenario.services)
    for tasks in pending:
        service = services[tasks.service]
        mode = service.mode.replace("global", "replicated")
        services[tasks.service] = service.model_copy(
            update={"replicas": tasks.running, "mode": mode}
        )
    return scenario.model_copy(update={"services": services})


def _list_services_in_use(scenario: Scenario) -> set[str]:
    """Return the services that send or receive a workload's requests or consume its messages."""
    used = {workload.from_ for workload in scenario.workloads.values()}
    consumers = [name for name, service in scenario.services.items() if service.consume]
    targets = [(workload.to, workload.from_) for workload in scenario.workloads.values()]
    targets += [
        (call.to, "") for name in consumers for _, call in iter_calls(scenario.services[name])
    ]
    for target, source in targets:
        used.update(count_requests_by_endpoint(scenario, target, source))
    return used.union(consumers)
