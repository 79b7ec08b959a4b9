"""The neighbor (ARP) table, whose size limit all network namespaces of a node share.

See `neigh_alloc` in net/core/neighbour.c. The entries of overlay networks are permanent, and
`device_capacity` counts them.
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from collections.abc import Iterator

from netsim.core.messages import message
from netsim.network.devices import VxlanTunnel
from netsim.network.flows import Flow, list_flows
from netsim.network.limits.base import Limit, busiest_node_per_group, limit_rule, make_limit
from netsim.network.model.entities import Model


def _count_lasting_connections(flow: Flow) -> float:
    """Return the most connections that a flow opens, or infinity if a pool does not bound them."""
    policy = flow.client.connection
    is_renewed = policy.requests or policy.idle or policy.max_age or policy.new_share
    is_trimmed = policy.max_idle is not None
    is_discovered = getattr(flow.client, "discovery", None) is not None
    uses_every_address = is_discovered or policy.balance == "round_robin"
    if policy.pool is None or is_renewed or is_trimmed or uses_every_address:
        return math.inf
    return len(flow.stops[0]) * policy.pool


def _count_entries_of_all_pairs(
    model: Model, ends: frozenset[tuple[str, ...]], *, is_node_local: bool
) -> Counter[str]:
    """Count, by node, the entries if each task at one end talks to each task at the other."""
    entries: Counter[str] = Counter()
    sides = [Counter(model.tasks[name].node.name for name in end) for end in ends]
    # The tasks of a service that calls itself form a single side.
    for own, peers in zip(sides, reversed(sides), strict=True):
        for node, count in own.items():
            reachable = peers[node] if is_node_local else peers.total()
            if own is peers:
                reachable -= 1  # A task needs no entry for itself.
            entries[node] += count * reachable
    return entries


def count_neighbor_entries(model: Model) -> Counter[str]:
    """Count, by node, the entries of containers that talk to each other outside overlay networks.

    Both ends of a connection need an entry for the other. A pool that keeps its connections
    reaches no more peers than it has connections.
    """
    connections_by_group: defaultdict[tuple[frozenset[tuple[str, ...]], bool], float]
    connections_by_group = defaultdict(float)
    for flow in list_flows(model):
        if flow.reachability.kind != "direct":
            continue
        network = model.networks.get(flow.reachability.network)
        if not network or network.driver.scope == "swarm":
            continue
        if all(name in model.tasks for stop in flow.stops for name in stop):
            group = frozenset(map(tuple, flow.stops)), network.has_bridge
            connections_by_group[group] += _count_lasting_connections(flow)
    entries: Counter[str] = Counter()
    for (ends, is_node_local), connections in connections_by_group.items():
        all_pairs = _count_entries_of_all_pairs(model, ends, is_node_local=is_node_local)
        for node, count in all_pairs.items():
            entries[node] += int(min(count, 2 * connections))
    return entries


@limit_rule
def check_shared_neighbor_table(model: Model) -> Iterator[Limit]:
    """Check that the neighbor entries of a node's containers fit below gc_thresh3.

    Docker's overlay driver raises that limit on every node of a swarm that uses it.
    """
    networks = (model.networks[name] for name, used in model.endpoint_counts.items() if used)
    uses_overlays = model.services or any(each.driver.scope == "swarm" for each in networks)
    minimum = VxlanTunnel.max_neighbor_entries if uses_overlays else 0
    for node, used in busiest_node_per_group(model, count_neighbor_entries(model)):
        maximum = max(minimum, round(node.profile.kernel["gc_thresh3"]))
        yield make_limit(
            "neighbors",
            node.name,
            used,
            maximum,
            ("nodes", node.group),
            message("limit.shared_neighbors", node=node.name, used=used, max=maximum),
            message("limit.fix_shared_neighbors"),
        )
