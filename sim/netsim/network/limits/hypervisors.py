"""Limits of hypervisors: overcommitted CPUs and NICs, and replicas that fail together."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from netsim.core.messages import message
from netsim.network.limits.base import Limit, limit_rule, make_limit
from netsim.network.model.entities import Model

BPS_PER_GBPS = 1e9


@limit_rule
def check_vcpu_and_bandwidth_overcommit(model: Model) -> Iterator[Limit]:
    """Check whether a hypervisor's VMs have more vCPUs or NIC bandwidth than it provides.

    Bandwidths are reported in Gbit/s.
    """
    for name, spec in model.scenario.hypervisors.items():
        guests = [
            node
            for node in model.nodes.values()
            if node.is_virtual_machine and node.machine == name
        ]
        vcpus = sum(node.cores for node in guests)
        yield make_limit(
            "hypervisor.cores",
            name,
            vcpus,
            spec.cores,
            ("hypervisors", name, "cores"),
            message(
                "limit.hypervisor_cpus",
                hypervisor=name,
                guests=len(guests),
                used=vcpus,
                max=spec.cores,
                oversized=[node.name for node in guests if node.cores > spec.cores],
            ),
            message("limit.fix_hypervisor_cpus"),
            near_fraction=1,
        )
        if spec.nic is not None:
            guest_bps = sum(node.nic.rate for node in guests)
            yield make_limit(
                "hypervisor.nic",
                name,
                round(guest_bps / BPS_PER_GBPS, 3),
                round(spec.nic.rate / BPS_PER_GBPS, 3),
                ("hypervisors", name, "nic"),
                message(
                    "limit.hypervisor_nic",
                    hypervisor=name,
                    guests=len(guests),
                    used_bps=guest_bps,
                    max_bps=spec.nic.rate,
                ),
                message("limit.fix_hypervisor_nic"),
                near_fraction=1,
            )


@limit_rule
def check_replicas_per_hypervisor(model: Model) -> Iterator[Limit]:
    """Find services that have several replicas on the same hypervisor."""
    for service, tasks in model.services.items():
        if model.scenario.services[service].mode != "replicated":
            continue
        for name, count in Counter(
            task.node.machine for task in tasks if task.node.is_virtual_machine
        ).items():
            if count > 1:
                yield make_limit(
                    "single-point.hypervisor-replicas",
                    f"{service} on {name}",
                    count,
                    1,
                    ("services", service),
                    message(
                        "limit.colocated_replicas",
                        service=service,
                        kind="hypervisor",
                        domain=name,
                        count=count,
                        replicas=len(tasks),
                    ),
                    message("limit.fix_colocated_replicas", service=service, kind="hypervisor"),
                )
