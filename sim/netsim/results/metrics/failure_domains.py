"""Utilization by rack, site and hypervisor: groups of nodes that share links and fail together."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from netsim.core.grouping import group_by_key
from netsim.core.stats.intervals import estimate_mean
from netsim.network.devices.switch import (
    DIRECTION_DOWNLINK,
    DIRECTION_UPLINK,
    DIRECTION_WAN,
    fabric_port_name,
)
from netsim.network.model.entities import Model, SwarmNode, nic_tx_queue_name
from netsim.network.model.fabric import nodes_by_rack
from netsim.results.metrics.resources import ResourceStatistics
from netsim.results.records.resource_table import ResourceTable
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.resources import FailureDomainMetrics


def compute_failure_domain_metrics(
    model: Model, resources: ResourceStatistics, records: Sequence[RunRecord]
) -> list[FailureDomainMetrics]:
    """Return the metrics of all sites, then of all racks, then of all shared hypervisors."""
    nodes_by_domain = _group_nodes_by_failure_domain(model)
    if not nodes_by_domain:
        return []
    task_counts = Counter(task.node.name for task in model.tasks.values())
    busy_by_run = [
        ResourceTable.from_records(record.resources).sum_cpu_busy_ps() for record in records
    ]
    domains = []
    for (kind, name), nodes in nodes_by_domain.items():
        links = [
            link for link in _list_failure_domain_uplinks(model, kind, name) if link in resources
        ]
        busiest = resources.measure_busiest(links)
        cores = {node.machine: node.physical_machine_core_count for node in nodes}
        shares = []
        for record, busy in zip(records, busy_by_run, strict=True):
            up_cores = sum(count * record.measure_up_share(host) for host, count in cores.items())
            busy_ps = sum(busy.get(host, 0) for host in cores)
            shares.append(busy_ps / (up_cores * record.duration_ps) if up_cores else None)
        cpu = estimate_mean(shares)
        domains.append(
            FailureDomainMetrics(
                kind=kind,
                name=name,
                nodes=[node.name for node in nodes],
                tasks=sum(task_counts[node.name] for node in nodes),
                cpu=cpu.clip(0, 1),
                link=busiest.name if links else None,
                link_utilization=busiest.utilization if links else None,
            )
        )
    return domains


def _group_nodes_by_failure_domain(model: Model) -> dict[tuple[str, str], list[SwarmNode]]:
    """Return the nodes of each failure domain, keyed by the domain's kind and name."""
    wan = model.fabric.wan
    leaf_spine = model.fabric.leaf_spine
    nodes = model.nodes.values()
    domains: dict[tuple[str, str], list[SwarmNode]] = {}
    if wan is not None:
        domains |= group_by_key(((wan.label, model.switch.site_of(node)), node) for node in nodes)
    if leaf_spine is not None:
        domains |= {(leaf_spine.label, rack): each for rack, each in nodes_by_rack(model).items()}
    guests = (node for node in nodes if node.is_virtual_machine)
    return domains | group_by_key((("hypervisor", node.machine), node) for node in guests)


def _list_failure_domain_uplinks(model: Model, kind: str, name: str) -> list[str]:
    """Return the links that connect a failure domain to the rest of the network."""
    wan = model.fabric.wan
    leaf_spine = model.fabric.leaf_spine
    if kind == "hypervisor":
        nic = model.scenario.hypervisors[name].nic
        return [] if nic is None else [nic_tx_queue_name(name, nic), f"switch/{name}"]
    if wan is not None and kind == wan.label:
        return [fabric_port_name(name, DIRECTION_WAN)]
    spines = range(1, 1 + (0 if leaf_spine is None else leaf_spine.spines))
    return [
        f"{fabric_port_name(name, direction)}{spine}"
        for direction in (DIRECTION_UPLINK, DIRECTION_DOWNLINK)
        for spine in spines
    ]
