"""Single points of failure: managers, the key-value store, services, entry nodes and switches."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from netsim.core.messages import Message, message
from netsim.network.limits.base import Limit, limit_rule, make_limit
from netsim.network.model.entities import Model
from netsim.scenario.replica_sets import find_replica_set_of
from netsim.scenario.safety import (
    get_storage,
    is_data_store,
    is_singleton,
    suggest_fix_for_stored_data,
)


@limit_rule
def check_manager_quorum(model: Model) -> Iterator[Limit]:
    """Report a swarm with one or two managers, which loses its quorum if any of them fails."""
    managers = [node for node in model.nodes.values() if node.role == "manager"]
    if len(managers) in (1, 2):
        yield make_limit(
            "single-point.managers",
            "swarm",
            len(managers),
            None,
            ("nodes", managers[0].group),
            message("limit.manager_quorum", managers=len(managers)),
            message("limit.fix_manager_quorum"),
        )


@limit_rule
def check_key_value_store_redundancy(model: Model) -> Iterator[Limit]:
    """Report a key-value store (`cluster_store`) that loses its quorum if one node fails.

    This is the case if the store runs on one or two nodes.
    """
    node_count = len(model.scenario.list_cluster_store_nodes())
    if node_count in (1, 2):
        yield make_limit(
            "single-point.store",
            "cluster_store",
            node_count,
            None,
            ("cluster_store", "nodes"),
            message("limit.store_quorum", nodes=node_count),
            message("limit.fix_store_quorum"),
        )


@limit_rule
def check_single_node_services(model: Model) -> Iterator[Limit]:
    """Report services whose tasks all run on one node of a multi-node swarm.

    Programs that are meant to run as a single instance are not reported. Neither are services that
    belong to one of the scenario's `replica_sets`, which have their own check.
    """
    for name, tasks in model.services.items():
        is_on_one_node = len({task.node.name for task in tasks}) == 1 and len(model.nodes) > 1
        if is_on_one_node and not (
            is_singleton(model.scenario, name)
            or get_storage(model.scenario, name) == "replicated"
            or find_replica_set_of(model.scenario, name)
        ):
            yield make_limit(
                "single-point.service",
                name,
                1,
                None,
                ("services", name),
                message(
                    "limit.single_node_service",
                    service=name,
                    replicas=len(tasks),
                    node=tasks[0].node.name,
                ),
                suggest_fix_for_stored_data(model.scenario, name),
            )


@limit_rule
def check_replica_set_placement(model: Model) -> Iterator[Limit]:
    """Report replica sets that cannot elect a primary after the failure of one node."""
    for name in model.scenario.replica_sets:
        if found := _find_lost_election(model, name):
            path = ("replica_sets", name)
            yield make_limit("single-point.replica-set", name, 1, None, path, *found)


def _find_lost_election(model: Model, name: str) -> tuple[Message, Message] | None:
    """Describe a node without which a replica set cannot elect a primary, and the fix."""
    spec = model.scenario.replica_sets[name]
    members, votes = (
        Counter(task.node.name for service in services for task in model.services[service])
        for services in (spec.members, spec.voting_services)
    )
    voters = model.count_replica_set_voters(name)
    if spec.shards > 1 and spec.voters is None:
        votes = Counter(task.node.name for task in model.list_initial_primaries(name))
        voters = votes.total()
    needs_votes = spec.steps_down or spec.mode != "multi-primary"
    required = spec.count_required_votes(voters) if needs_votes else 0
    for node in votes + members:
        remaining = votes.total() - votes[node]
        if remaining < required or members.keys() == {node}:
            detail = message(
                "limit.replica_set_on_one_node",
                replica_set=name,
                node=node,
                remaining=remaining,
                voters=voters,
                required=required,
            )
            fix = message("limit.fix_replica_set_on_one_node", voters=voters, required=required)
            return detail, fix
    return None


@limit_rule
def check_replica_set_copies(model: Model) -> Iterator[Limit]:
    """Report replica sets in which too few members hold the data after the failure of one node."""
    for name in model.scenario.replica_sets:
        clients = (edge.spec for edge in model.graph.edges if edge.spec.to.replica_set == name)
        counts = (model.count_confirmations(name, each.confirmations) for each in clients)
        required = max(counts, default=1)
        for tasks in filter(None, model.list_shards(name)):
            ((node, count),) = Counter(task.node.name for task in tasks).most_common(1)
            remaining = len(tasks) - count
            # With no member to spare, the placement makes no difference, so it may be a guess.
            has_no_spare = len(tasks) <= required
            stands_alone = has_no_spare and model.scenario.are_nodes_assumed
            if remaining >= required or (not stands_alone and _find_lost_election(model, name)):
                continue
            detail = message(
                "limit.too_few_copies",
                replica_set=name,
                node=node,
                remaining=remaining,
                required=required,
            )
            fix = message("limit.fix_too_few_copies", required=required)
            code = "single-point.copies" if has_no_spare else "single-point.replica-set"
            yield make_limit(code, name, 1, None, ("replica_sets", name), detail, fix)
            break


@limit_rule
def check_broker_copies(model: Model) -> Iterator[Limit]:
    """Report brokers with several tasks that do not replicate, and so are several brokers."""
    scenario = model.scenario
    for name in dict.fromkeys(queue.at for queue in scenario.queues.values()):
        task_count = len(model.services.get(name, ()))
        if task_count < 2 or not is_data_store(scenario, name):
            continue
        if get_storage(scenario, name) == "replicated" or find_replica_set_of(scenario, name):
            continue
        yield make_limit(
            "separate-brokers",
            name,
            task_count,
            1,
            ("services", name),
            message("limit.separate_brokers", service=name, tasks=task_count),
            message("limit.fix_separate_brokers", service=name),
            is_hard=True,
            allows_start=True,
        )


@limit_rule
def check_single_ingress_node(model: Model) -> Iterator[Limit]:
    """Report a multi-node swarm that receives all external traffic through one node."""
    entry_nodes = model.entry_nodes()
    if len(entry_nodes) == 1 and len(model.nodes) > 1 and model.ports:
        yield make_limit(
            "single-point.entry",
            entry_nodes[0],
            1,
            None,
            ("outside", "load_balancer", "nodes"),
            message("limit.single_entry_node", node=entry_nodes[0]),
        )


@limit_rule
def check_single_switch(model: Model) -> Iterator[Limit]:
    """Report a fabric in which one switch connects all nodes, or one spine connects all racks."""
    leaf_spine = model.fabric.leaf_spine
    if leaf_spine is not None and leaf_spine.spines == 1:
        key_path = ("fabric", "leaf_spine", "spines")
        detail = message("limit.single_spine")
        yield make_limit("single-point.switch", "spine", 1, None, key_path, detail)
    if len(model.nodes) > 1 and leaf_spine is None and model.fabric.wan is None:
        detail = message("limit.single_switch", nodes=len(model.nodes))
        yield make_limit("single-point.switch", "switch", 1, None, ("fabric",), detail)
