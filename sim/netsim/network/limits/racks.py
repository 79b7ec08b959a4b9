"""Limits of failure domains: oversubscribed uplinks, and managers or replicas that share a rack."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator

from netsim.core.messages import message
from netsim.network.limits.base import Limit, limit_rule, make_limit
from netsim.network.limits.hypervisors import BPS_PER_GBPS
from netsim.network.model.entities import Model, SwarmNode
from netsim.network.model.fabric import nodes_by_rack


@limit_rule
def check_rack_uplink_oversubscription(model: Model) -> Iterator[Limit]:
    """Compare the total NIC rate of each rack with the rate of its uplinks, in Gbit/s."""
    leaf_spine = model.fabric.leaf_spine
    for rack, nodes in nodes_by_rack(model).items():
        assert leaf_spine is not None
        nic_bps = sum(node.nic.rate for node in nodes)
        uplink_bps = leaf_spine.spines * leaf_spine.uplink
        yield make_limit(
            "oversubscription",
            f"rack {rack}",
            round(nic_bps / BPS_PER_GBPS, 3),
            round(uplink_bps / BPS_PER_GBPS, 3),
            ("fabric", "leaf_spine"),
            message(
                "limit.oversubscription",
                rack=rack,
                nodes=len(nodes),
                used_bps=nic_bps,
                max_bps=uplink_bps,
            ),
            message("limit.fix_oversubscription"),
            near_fraction=1,
        )


@limit_rule
def check_managers_per_failure_domain(model: Model) -> Iterator[Limit]:
    """Check whether losing one hypervisor, rack or site would cost the managers their quorum."""
    managers = [node for node in model.nodes.values() if node.role == "manager"]
    tolerated = (len(managers) - 1) // 2
    if tolerated == 0:
        return  # `check_manager_quorum` reports this once for the swarm.
    domains = [("hypervisor", node.machine) for node in managers if node.is_virtual_machine] + [
        (kind, domain_of(node))
        for kind, domain_of in _iter_fabric_failure_domains(model)
        for node in managers
    ]
    for (kind, domain), count in Counter(domains).items():
        yield make_limit(
            f"single-point.{kind}-quorum",
            domain if kind == "hypervisor" else f"{kind} {domain}",
            count,
            tolerated,
            ("hypervisors", domain, "nodes") if kind == "hypervisor" else ("nodes",),
            message(
                "limit.colocated_managers",
                kind=kind,
                domain=domain,
                count=count,
                managers=len(managers),
                tolerated=tolerated,
            ),
            message("limit.fix_colocated_managers", kind=kind),
            near_fraction=1,
        )


@limit_rule
def check_replicas_per_failure_domain(model: Model) -> Iterator[Limit]:
    """Check that no service has all of its replicas in a single rack or a single site."""
    for kind, domain_of in _iter_fabric_failure_domains(model):
        if len({domain_of(node) for node in model.nodes.values()}) < 2:
            continue
        for service, tasks in model.services.items():
            if len(tasks) > 1:
                counts = Counter(domain_of(task.node) for task in tasks)
                domain, count = counts.most_common(1)[0]
                yield make_limit(
                    f"single-point.{kind}-replicas",
                    f"{service} in {kind} {domain}",
                    count,
                    len(tasks) - 1,
                    ("services", service),
                    message(
                        "limit.colocated_replicas",
                        service=service,
                        kind=kind,
                        domain=domain,
                        count=count,
                        replicas=len(tasks),
                    ),
                    message("limit.fix_colocated_replicas", service=service, kind=kind),
                    near_fraction=1,
                )


def _iter_fabric_failure_domains(model: Model) -> Iterator[tuple[str, Callable[[SwarmNode], str]]]:
    """Yield "rack" and "site", if the network has them, each with a lookup function.

    The function returns the name of the rack or site that a node is in.
    """
    if model.fabric.leaf_spine is not None:
        yield "rack", model.switch.rack_of
    if model.fabric.wan is not None:
        yield "site", model.switch.site_of
