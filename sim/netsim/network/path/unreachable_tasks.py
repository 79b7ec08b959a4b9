"""Finds the calls and workloads whose overlay traffic to some tasks is dropped for good.

The error rate alone can miss them: a connection pool discards the connections that time out, and
then keeps reusing those that happen to reach a working task.
"""

from __future__ import annotations

from contextlib import suppress
from typing import NamedTuple

from netsim.network.model.entities import Model, cached_per_model
from netsim.network.model.fabric import find_nodes_targeted_by_fault
from netsim.network.path.blockages import list_permanent_drop_rules
from netsim.network.path.reachability import UnreachableError, determine_how_target_is_reached
from netsim.network.traffic import TRAFFIC_BY_FIREWALL_RULE, DropRule, TrafficKind
from netsim.scenario.call_graph import iter_clients
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.client import ClientSpec
from netsim.scenario.schema.connection import ConnectionPolicy
from netsim.scenario.schema.targets import Destination, Target
from netsim.scenario.schema.work import CallSpec

FINDING_UNREACHABLE_TASKS = "unreachable-tasks"


class UnreachableTasks(NamedTuple):
    """A call or workload that cannot reach some tasks of its target.

    Attributes:
        key_path: The call or workload in the scenario.
        source: The service, container or node that sends the requests, or "outside".
        target: The target as the scenario names it.
        broken_paths: The number of pairs of a sending node and a task that exchange no packets.
        paths: The number of all such pairs.
        assumes_new_connections: Whether netsim opens a connection for each call, because the
            scenario leaves that open and the default pool would hide the broken paths.
    """

    key_path: PathTuple
    source: str
    target: Destination
    broken_paths: int
    paths: int
    assumes_new_connections: bool


@cached_per_model
def list_unreachable_tasks(model: Model) -> list[UnreachableTasks]:
    """Return the calls and workloads with broken paths, for the initial placement of the tasks."""
    rules = _list_lasting_overlay_rules(model)
    if not rules:
        return []
    found = []
    for path, source, client in iter_clients(model.scenario):
        are_broken = [
            is_broken
            for target in client.to.members
            for is_broken in _test_paths(model, rules, source, target)
        ]
        if any(are_broken) and (all(are_broken) or not _skips_silent_tasks(model, client)):
            assumes = _has_default_pool(client) and not all(are_broken)
            counts = sum(are_broken), len(are_broken)
            found.append(UnreachableTasks(path, source, client.to, *counts, assumes))
    return found


def choose_connection_policy(model: Model, caller: str, call: CallSpec) -> ConnectionPolicy:
    """Return a call's own policy, or `new` if its default pool would hide unreachable tasks."""
    is_assumed = _has_default_pool(call) and any(
        each.assumes_new_connections and (each.source, each.target) == (caller, call.to)
        for each in list_unreachable_tasks(model)
    )
    return call.connection.without_reuse() if is_assumed else call.connection


def _skips_silent_tasks(model: Model, client: ClientSpec) -> bool:
    """Return whether a client sees the tasks' addresses, and tries another one in time."""
    if getattr(client, "discovery", None) is not None:
        return False
    services = model.scenario.services
    sees_tasks = all(
        each.name in services and (each.is_tasks or services[each.name].endpoint_mode == "dnsrr")
        for each in client.to.members
    )
    delay = client.dns.next_address
    return sees_tasks and isinstance(delay, int) and delay < (client.timeout or 0)


def _has_default_pool(client: object) -> bool:
    """Return whether neither the scenario nor a preset says how a call uses connections."""
    return (
        isinstance(client, CallSpec)
        and client.publish is None
        and client.client is None
        and client.connection.is_pool_assumed
    )


def _list_lasting_overlay_rules(model: Model) -> list[DropRule]:
    """Return the rules that drop overlay traffic until the end of the run."""
    rules = list(list_permanent_drop_rules(model))
    faults = model.scenario.faults
    # The swarm stops using the tasks of a node that it has lost contact with.
    abandoned = {
        fault.target if fault.silences_nodes else fault.block
        for fault in faults
        if fault.traffic in (None, "control", "gossip")
    }
    for fault in faults:
        is_rule = fault.traffic in TRAFFIC_BY_FIREWALL_RULE
        if fault.block and is_rule and fault.for_ is None and fault.block not in abandoned:
            nodes = frozenset(n.index for n in find_nodes_targeted_by_fault(model, fault.block))
            traffic = TRAFFIC_BY_FIREWALL_RULE[str(fault.traffic)]
            rules.append(DropRule(traffic, nodes, frozenset(range(len(model.nodes)))))
    return [rule for rule in rules if rule.traffic & TrafficKind.OVERLAY]


def _test_paths(model: Model, rules: list[DropRule], source: str, target: Target) -> list[bool]:
    """Return for each pair of a sending node and a task of `target` whether a rule cuts it."""
    are_broken = []
    senders = {task.node.name: task.name for task in model.tasks_of(source)} or {source: source}
    for node, sender in senders.items():
        with suppress(UnreachableError):
            reach = determine_how_target_is_reached(model, sender, target)
            network = model.networks.get(reach.network)
            traffic = network.traffic_kind if network else 0
            starts = [model.nodes[n].index for n in reach.entry_nodes or [node] if n in model.nodes]
            ends = [model.tasks[t].node.index for t in reach.candidates if t in model.tasks]
            are_broken += [
                start != end and any(rule.separates(start, end, traffic) for rule in rules)
                for start in starts
                for end in ends
            ]
    return are_broken
