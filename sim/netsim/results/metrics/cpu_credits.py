"""Compares the CPU utilization of burstable instances with the baseline that they can sustain."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.network.model.entities import SwarmNode
from netsim.results.metrics.run_metrics import RunMetrics


def compute_cpu_credit_burn_ratios(metrics: RunMetrics) -> Iterator[tuple[SwarmNode, float]]:
    """Yield (node, ratio) for the busiest node of each group of burstable cloud instances.

    The ratio is the node's CPU utilization divided by the baseline utilization that its instance
    type can sustain. Above 1, the node spends CPU credits faster than it earns them (Amazon EC2
    User Guide, Key concepts for burstable performance instances).
    """
    for name, group in metrics.model.scenario.nodes.items():
        if group.cpu_baseline < 1:
            nodes = metrics.model.nodes.values()
            cpus = {node.cpu_resource_name: node for node in nodes if node.group == name}
            busiest = metrics.resources.measure_busiest(cpus)
            yield cpus[busiest.name], busiest.mean / group.cpu_baseline
