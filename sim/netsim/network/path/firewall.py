"""Which connections the provider's firewall in front of a node forgets when they are idle.

Only those that a node opens to an external host need its state. The rules of a swarm admit its
published ports and the traffic between its nodes in any case.
"""

from __future__ import annotations

from netsim.network.model.entities import Model


def find_firewall_timeout_ps(model: Model, source: str, destination: str) -> int | None:
    """Return the silence that ends the connections of a task or node, or None if none does."""
    task = model.tasks.get(source)
    node = task.node if task else model.nodes.get(source)
    if node is None or not model.scenario.is_external(destination):
        return None
    timeout_ps = model.scenario.nodes[node.group].firewall.idle_timeout
    if timeout_ps and task and task.sends_keepalive_within(timeout_ps):
        return None
    return timeout_ps
