"""Overlays with several subnets, across which a VIP does not work.

A node's load balancer has an address in one subnet, and reaches neither a task nor a VIP in
another. The managers try the subnets in the random order of a Go map (`allocateNetworkIPs`), so
one address in eight is in the second even while the first has room. Each new task draws again.
"""

from __future__ import annotations

from collections.abc import Iterator

from netsim.core.grouping import group_by_key
from netsim.core.messages import message
from netsim.network.limits.base import Limit, limit_rule, make_limit
from netsim.network.model.entities import Model
from netsim.network.path.reachability_checks import iter_reachability_by_sender_node


@limit_rule
def check_vips_across_subnets(model: Model) -> Iterator[Limit]:
    """Find the networks with several subnets on which a call or workload needs a load balancer."""
    if not any(spec.extra_subnets for spec in model.scenario.networks.values()):
        return
    balanced = (
        (reach.network, model.tasks[reach.candidates[0]].endpoint)
        for _, reach in iter_reachability_by_sender_node(model)
        if reach.balancer and reach.candidates
    )
    for name, services in group_by_key(dict.fromkeys(balanced)).items():
        network = model.networks[name]
        if count := len(network.spec.extra_subnets):
            detail = message(
                "limit.split_subnets", network=name, count=count + 1, services=services
            )
            fix = message(
                "limit.fix_split_subnets",
                network=name,
                prefix_length=32 - (network.address_count + 1).bit_length(),
                is_ingress=network.spec.ingress,
            )
            path = ("networks", name, "extra_subnets")
            yield make_limit("split-subnets", name, count + 1, None, path, detail, fix)
