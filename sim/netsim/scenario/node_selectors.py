"""Replaces groups, patterns and labels with node names, where later code needs single nodes.

A selector that does not fit its place is left as it is, for validation to report.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from netsim.scenario.calls import ClientSpecT, replace_targets, transform_clients
from netsim.scenario.problems import PathTuple
from netsim.scenario.replace import replace_values
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.targets import Target, TargetGroup
from netsim.scenario.schema.work import DISCOVERY_ONLY_AT_STARTUP, LOCALHOST, CallSpec
from netsim.scenario.target_names import resolve_node_port_targets


def resolve_node_selectors(scenario: Scenario) -> Scenario:
    """Return the scenario with node names in containers, clients and VRRP priorities.

    After a change of the nodes, another call updates the targets of calls.
    """
    hosts = {*scenario.endpoints, *scenario.external, "outside", LOCALHOST}
    values = dict[PathTuple, object]()

    def expand(name: str) -> list[str]:
        return [name] if name in hosts else scenario.match_nodes(name) or [name]

    def resolve(path: PathTuple, source: str, client: ClientSpecT) -> ClientSpecT:
        to = client.to
        originals = dict.fromkeys(
            Target(x.selector, x.port) if x.selector else x for x in to.members
        )
        members = [
            x if name == x.name else replace(x, name=name, selector=x.name)
            for x in originals
            for name in expand(x.name)
        ]
        senders = expand(source)
        if len(senders) == 1 and senders != [source]:
            values[(*path, "from")] = senders[0]
        has_several_members = len(members) > 1
        if isinstance(to, Target) and not has_several_members:
            return client if members == [to] else client.replace(to=members[0])
        if not isinstance(client, CallSpec) or all(x.name in scenario.endpoints for x in members):
            return client
        if not has_several_members:  # Only one node is left, so there is nothing to balance.
            return client.replace(to=members[0], discovery=None)
        # No DNS name has these addresses, so the caller takes them in turn.
        group = TargetGroup(to.label, tuple(members))
        return client.replace(to=group, discovery=client.discovery or DISCOVERY_ONLY_AT_STARTUP)

    for name, spec in scenario.containers.items():
        nodes = scenario.match_nodes(spec.node)
        if len(nodes) == 1 and nodes != [spec.node]:
            values["containers", name, "node"] = nodes[0]
    if vrrp := scenario.outside.load_balancer.vrrp:
        members = set(scenario.list_ingress_nodes())
        values["outside", "load_balancer", "vrrp", "priorities"] = {
            node: priority
            for text, priority in vrrp.priorities.items()
            for node in sorted(members.intersection(scenario.match_nodes(text))) or [text]
        }
    return replace_values(transform_clients(scenario, resolve), values)


def rename_target_nodes(scenario: Scenario, new_names: Mapping[str, str]) -> Scenario:
    """Return a scenario whose calls and workloads follow a change of its nodes and their names."""

    def rename(target: Target) -> Target:
        return replace(target, node=new_names.get(target.node, target.node))

    renamed = transform_clients(scenario, lambda _path, _source, x: replace_targets(x, rename))
    return resolve_node_port_targets(resolve_node_selectors(renamed))
