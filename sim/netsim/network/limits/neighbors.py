"""The neighbor (ARP) table, whose size limit all network namespaces of a node share.

See `neigh_alloc` in net/core/neighbour.c. The entries of overlay networks are permanent, and
`device_capacity` counts them.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from netsim.core.messages import message
from netsim.network.devices import VxlanTunnel
from netsim.network.flows import list_flows
from netsim.network.limits.base import Limit, busiest_node_per_group, limit_rule, make_limit
from netsim.network.model.entities import Model


def count_neighbor_entries(model: Model) -> Counter[str]:
    """Count, by node, the entries of containers that talk to each other outside overlay networks.

    Both ends of a connection need an entry for the other.
    """
    groups = set()
    for flow in list_flows(model):
        if flow.reachability.kind != "direct":
            continue
        network = model.networks.get(flow.reachability.network)
        if not network or network.driver.scope == "swarm":
            continue
        if all(name in model.tasks for stop in flow.stops for name in stop):
            groups.add((frozenset(map(tuple, flow.stops)), network.has_bridge))
    entries: Counter[str] = Counter()
    for ends, is_node_local in groups:
        sides = [Counter(model.tasks[name].node.name for name in end) for end in ends]
        # The tasks of a service that calls itself form a single side.
        for own, peers in zip(sides, reversed(sides), strict=True):
            for node, count in own.items():
                reachable = peers[node] if is_node_local else peers.total()
                if own is peers:
                    reachable -= 1  # A task needs no entry for itself.
                entries[node] += count * reachable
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
