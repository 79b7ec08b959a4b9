"""Bottleneck candidates: NICs, switch links, burst credit and receive queues."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from typing import Any

from netsim.analysis.capacity.bottlenecks.base import (
    SCALE_UP_FACTOR_TO_CONFIRM_BOTTLENECK,
    BottleneckCandidate,
    TrialMeasurements,
)
from netsim.core.criteria import BUSY_UTILIZATION
from netsim.core.grouping import group_by_key
from netsim.core.messages import message
from netsim.network.drivers.overlay import is_encrypted, without_encryption
from netsim.network.limits.ipsec import check_sequence_numbers
from netsim.network.model.entities import SwarmNode, Task
from netsim.network.model.resource_labels import resource_label
from netsim.results.metrics.burst_credit import compute_nic_burst_credit_metrics
from netsim.results.metrics.connection_limits import add_response_time_to_think_time
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.root import Scenario

MAX_RX_QUEUES = 256
# A CPU that is this many times as busy as the node's other CPUs serves a receive queue alone.
MIN_SOFTIRQ_CPU_IMBALANCE_RATIO = 4.0


def find_node_link_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield a bottleneck candidate for the busiest node-to-switch link of each node group."""
    for group, nodes in group_by_key((x.group, x) for x in trial.model.nodes.values()).items():
        owners = {
            name: node.name
            for node in nodes
            for name in (*node.tx_queue_names_per_link, *node.switch_port_names_per_link)
        }
        busiest = trial.metrics.resources.measure_busiest(owners)
        if not busiest.mean:
            continue
        nic = nodes[0].nic
        is_inbound = any(busiest.name in node.switch_port_names_per_link for node in nodes)
        rate_bps = nic.receive_rate_bps if is_inbound else nic.rate
        faster_bps = rate_bps * SCALE_UP_FACTOR_TO_CONFIRM_BOTTLENECK
        relief: dict[PathTuple, Any] = {("nodes", group, "nic", "rate"): faster_bps}
        if nic.pps is not None:
            relief["nodes", group, "nic", "pps"] = None
        description = message(
            "bottleneck.link",
            link=resource_label(busiest.name),
            rate_bps=rate_bps,
            pps=nic.pps,
            group=group if len({owners[x] for x in busiest.tied}) > 1 else None,
        )
        if nic.bond is not None and nic.bond.mode == "balance":
            policy = nic.bond.xmit_hash_policy
            description = message("bottleneck.bond_link", link=description, policy=policy)
        yield BottleneckCandidate(
            "link",
            group,
            description,
            relief,
            busiest.mean,
            resource=busiest.name,
            node=owners[busiest.name],
        )


def find_fabric_link_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield a bottleneck candidate for the busiest switch, inter-switch link or site link."""
    resources = trial.metrics.resources
    node_ports = {
        name for node in trial.model.nodes.values() for name in node.switch_port_names_per_link
    }
    links = [name for name in resources.list_by_kind("switch") if name not in node_ports]
    if not links:
        return
    busiest = resources.measure_busiest(links)
    relief: dict[PathTuple, int] = {
        path: bps * SCALE_UP_FACTOR_TO_CONFIRM_BOTTLENECK
        for path, bps in list_fabric_rates_bps(trial.scenario).items()
    }
    text = resource_label(busiest.name)
    yield BottleneckCandidate("link", "fabric", text, relief, busiest.mean, resource=busiest.name)


def list_fabric_rates_bps(scenario: Scenario) -> dict[PathTuple, int]:
    """Return the rates of the switch, the uplinks and the WAN links by key path, if they exist."""
    fabric = scenario.fabric
    rates_bps = {
        ("fabric", "rate"): fabric.rate,
        ("fabric", "leaf_spine", "uplink"): fabric.leaf_spine and fabric.leaf_spine.uplink,
        ("fabric", "wan", "rate"): fabric.wan and fabric.wan.rate,
    }
    return {path: bps for path, bps in rates_bps.items() if bps}


def find_buffer_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield the buffers that bursts overflow: those of switch ports and of UDP sockets."""
    fabric = trial.scenario.fabric
    resources = trial.metrics.resources
    dropping = [name for name in resources.list_by_kind("switch") if resources.count_drops(name)]
    # No buffer is enough for a link that is always busy.
    if any(resources.get_utilization(name) < BUSY_UTILIZATION for name in dropping):
        parts = {(): fabric, ("leaf_spine",): fabric.leaf_spine, ("wan",): fabric.wan}
        usual_bytes = fabric.defaults().buffer
        relief: dict[PathTuple, int] = {
            ("fabric", *key, "buffer"): usual_bytes
            for key, part in parts.items()
            if getattr(part, "buffer", usual_bytes) < usual_bytes
        }
        if relief:
            yield BottleneckCandidate("buffer", "fabric", message("bottleneck.buffer"), relief)
    for name in sorted(trial.list_places("receive_queue").intersection(trial.scenario.services)):
        old_bytes = max(trial.scenario.services[name].work.receive_buffer or 0, 2**20)
        size_bytes = SCALE_UP_FACTOR_TO_CONFIRM_BOTTLENECK * old_bytes
        relief = {("services", name, "work", "receive_buffer"): size_bytes}
        text = message("bottleneck.socket_buffer", service=name)
        yield BottleneckCandidate("buffer", name, text, relief)


def find_cloud_baseline_rate_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield bottleneck candidates for the baseline network bandwidth of cloud instances.

    An instance can exceed its baseline only until its burst credit runs out.
    """
    busiest: dict[str, tuple[float, str]] = {}
    for credit in compute_nic_burst_credit_metrics(trial.model, trial.records):
        ratio = credit.baseline_ratio.value or 0.0
        node = trial.model.nodes.get(credit.node)
        if node is not None and ratio > busiest.get(node.group, (0.0, ""))[0]:
            busiest[node.group] = ratio, node.name
    for group, (ratio, name) in busiest.items():
        if trial.scenario.nodes[group].nic.burst is None:
            continue
        yield BottleneckCandidate(
            "burst_credit",
            group,
            message("bottleneck.burst_baseline", node=name),
            {("nodes", group, "nic", "burst"): None},
            ratio,
            node=name,
            is_utilization_analytical_estimate=True,
        )


def find_ipsec_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield the pair of nodes that uses up its IPsec sequence numbers first, which takes hours."""
    model = add_response_time_to_think_time(trial.model, trial.metrics.workloads)
    for limit in check_sequence_numbers(model):
        resource = f"{limit.where}/ipsec_packets"
        networks = trial.scenario.networks.items()
        yield BottleneckCandidate(
            "ipsec_packets",
            str(limit.key_path[1]),
            resource_label(resource),
            {("networks", name): without_encryption(x) for name, x in networks if is_encrypted(x)},
            limit.usage,
            is_utilization_analytical_estimate=True,
            resource=resource,
        )


def find_receive_queue_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield a bottleneck candidate for each node group with overloaded NIC receive queues.

    The queues count as overloaded if they overflow or concentrate their work on a single CPU.
    """
    tasks_by_node = group_by_key((task.node.name, task) for task in trial.model.tasks.values())
    for group, spec in trial.scenario.nodes.items():
        utilizations = {
            name: _measure_receive_cpu_utilization(trial, node, tasks_by_node.get(name, ()))
            for name, node in trial.model.nodes.items()
            if node.group == group
        }
        name, utilization = max(utilizations.items(), key=lambda item: item[1])
        if not utilization:
            continue
        relief: dict[PathTuple, Any] = {
            ("nodes", group, "nic", "rx_queues"): min(MAX_RX_QUEUES, spec.cores),
            ("nodes", group, "nic", "offloads"): tuple(dict.fromkeys((*spec.nic.offloads, "rps"))),
            ("nodes", group, "nic", "ring"): 65_536,
        }
        description = message("bottleneck.receive_queues", node=name)
        yield BottleneckCandidate(
            "receive_queue", group, description, relief, utilization, node=name
        )


def _measure_receive_cpu_utilization(
    trial: TrialMeasurements, node: SwarmNode, tasks: Sequence[Task]
) -> float:
    """Return the utilization of the busiest CPU that processes a node's NIC receive queues.

    Return 1 if a receive queue dropped packets. Unless one queue alone keeps its CPU busy, return 0
    if the other CPUs are busy too or if `tasks` account for the CPU usage.
    """
    resources = trial.metrics.resources
    queues = [f"{node.name}/{node.nic.name}.rx{queue}" for queue in range(node.rx_queues)]
    if any(map(resources.count_drops, queues)):
        return 1.0
    busy = [
        resources.get_utilization(f"{node.machine}/cpu{core}")
        for core in range(node.physical_machine_core_count)
    ]
    highest = max(busy[: node.rx_queues], default=0.0)
    if len(busy) < 2:
        return 0.0
    busiest_queue = max(map(resources.get_utilization, queues))
    if busiest_queue >= BUSY_UTILIZATION and node.rx_queues < len(busy):
        return busiest_queue
    is_balanced = highest < MIN_SOFTIRQ_CPU_IMBALANCE_RATIO * (math.fsum(busy) - highest) / (
        len(busy) - 1
    )
    outside_tasks = math.fsum(busy) - trial.measure_cpus(tasks)
    return 0.0 if is_balanced or outside_tasks < highest / 2 else highest
