"""Which connections the provider forgets when they are idle, at a node's firewall or its address.

Only those that a node opens to an external host need its state. The rules of a swarm admit its
published ports and the traffic between its nodes in any case.
"""

from __future__ import annotations

from typing import NamedTuple

from netsim.network.model.entities import Model


class IdleRule(NamedTuple):
    """The silence that ends a connection, and whether the client's next packet restores it."""

    timeout_ps: int
    reopens: bool = False


def find_idle_rule(model: Model, source: str, destination: str) -> IdleRule | None:
    """Return the strictest rule for the connections of a task or node, or None if none applies."""
    task = model.tasks.get(source)
    node = task.node if task else model.nodes.get(source)
    if node is None or not model.scenario.is_external(destination):
        return None
    group = model.scenario.nodes[node.group]
    rules = []
    if group.firewall.idle_timeout:
        rules.append(IdleRule(group.firewall.idle_timeout, group.firewall.reopens))
    if group.public.idle_timeout and model.scenario.uses_public_address(destination):
        rules.append(IdleRule(group.public.idle_timeout))
    rule = min(rules, default=None)
    return None if rule and task and task.sends_keepalive_within(rule.timeout_ps) else rule
