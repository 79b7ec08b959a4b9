"""The `samples` and `null_reasons` sections: each run's values, and why a value is missing."""

from __future__ import annotations

from itertools import islice, product

from netsim.core.grouping import group_by_key
from netsim.core.messages import Message, message
from netsim.core.stats.intervals import Estimate
from netsim.results.metrics.calls import collect_call_error_rates
from netsim.results.metrics.resources import BOTTLENECK_RESOURCE_KINDS, list_node_resources
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.schema.base import SamplesByMetric

#: With 7 significant digits, a difference of 0.1% between two samples still has four.
SAMPLE_SIGNIFICANT_DIGITS = 7


def collect_per_run_values_by_metric(metrics: RunMetrics, max_resources: int) -> SamplesByMetric:
    """Return the per-run values of each metric, keyed by the metric's path in `result.json`.

    All workloads and calls are included. A resource is included only if it is among the
    `max_resources` busiest and is of a kind that can be a bottleneck. CPU and NIC utilization is
    stored under the node's name.
    """
    resources = metrics.resources
    samples = {
        f"workloads.{name}.{path}": values
        for name, workload in metrics.workloads.items()
        for path, values in workload.samples.items()
    }
    samples |= collect_call_error_rates(metrics.records)
    node_paths = {}
    for node in metrics.model.nodes.values():
        if not node.is_virtual_machine:
            node_paths[node.cpu_resource_name] = f"nodes.{node.name}.cpu"
        node_paths[resources.find_busiest(node.tx_queue_names_per_link)] = (
            f"nodes.{node.name}.nic_tx"
        )
        node_paths[resources.find_busiest(node.switch_port_names_per_link)] = (
            f"nodes.{node.name}.nic_rx"
        )
    for name in islice(resources, max_resources):
        if resources[name].kind in BOTTLENECK_RESOURCE_KINDS:
            by_run = resources.get_per_run_metric_values(name)
            samples[node_paths.get(name, f"resources.{name}.utilization")] = by_run["utilization"]
            samples[f"resources.{name}.wait_s.mean"] = by_run["wait_s.mean"]
    for node, metric in product(metrics.model.nodes.values(), ("nic_tx", "nic_rx")):
        if (path := f"nodes.{node.name}.{metric}") in samples:  # A bond has several links.
            samples[path] = [*resources.measure_busiest(list_node_resources(node, metric)).samples]
    return {
        path: [
            None if value is None else float(f"{value:.{SAMPLE_SIGNIFICANT_DIGITS}g}")
            for value in values
        ]
        for path, values in samples.items()
    }


def explain_missing_values(metrics: RunMetrics) -> dict[str, Message]:
    """Return why each null value or interval in `result.json` is missing, by metric path.

    Resources with the same reason share one entry.
    """
    reasons = {
        f"workloads.{name}.{path}": _describe_missing_estimate(estimate)
        for name, workload in metrics.workloads.items()
        for path, estimate in workload.get_estimates().items()
        if estimate.reason is not None
    }
    groups = group_by_key(
        (f"resources.*.{path}", (_describe_missing_estimate(example), count))
        for path, example, count in metrics.resources.group_missing_estimates_by_reason()
    )
    return reasons | {
        path: message("estimate.resource_groups", groups=counts) for path, counts in groups.items()
    }


def _describe_missing_estimate(estimate: Estimate) -> Message:
    if estimate.value is None:
        return message("estimate.no_value", reason=estimate.reason)
    return message("estimate.no_interval", reason=estimate.reason)
