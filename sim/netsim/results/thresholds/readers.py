"""The function that reads each metric of a resource, node, queue, session or the bottleneck.

The metrics of workloads are in `metrics.workload_samples`, and those of the failure matrix in
`failure_matrix`. A failover metric needs no function, because it is a recorded milestone.
"""

from __future__ import annotations

from collections.abc import Callable

from netsim.core.stats.intervals import REASON_NO_DATA, Estimate, estimate_mean
from netsim.results.metrics.queues import compute_queue_metrics
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.metrics.sessions import compute_session_metrics
from netsim.results.schema.resources import Bottleneck
from netsim.scenario.thresholds import Threshold


def _find_bottleneck(metrics: RunMetrics) -> Bottleneck:
    return metrics.tightest_limit or metrics.bottleneck


def _read_drops(name: str, metrics: RunMetrics) -> Estimate:
    return estimate_mean(metrics.resources.get_per_run_metric_values(name)["drops"]).clip(0)


def _read_sessions_per_task(name: str, metrics: RunMetrics) -> Estimate:
    counts = (run.sessions[name].connections_by_task.values() for run in metrics.records)
    return estimate_mean(max(each, default=0) for each in counts).clip(0)


#: The functions by kind and name, as in `METRICS`. Each takes the name of the metric's owner.
READERS: dict[str, dict[str, Callable[[str, RunMetrics], Estimate]]] = {
    "resource": {
        "utilization": lambda name, metrics: metrics.resources[name].utilization,
        "wait": lambda name, metrics: metrics.resources[name].wait_s["mean"],
        "drops": _read_drops,
    },
    "node": {
        "cpu": lambda name, metrics: metrics.nodes[name].cpu,
        "nic_tx": lambda name, metrics: metrics.nodes[name].nic_tx,
        "nic_rx": lambda name, metrics: metrics.nodes[name].nic_rx,
    },
    "bottleneck": {
        "utilization": lambda _, metrics: _find_bottleneck(metrics).utilization,
        "headroom": lambda _, metrics: _find_bottleneck(metrics).headroom,
    },
    "queue": {
        "lost": lambda name, metrics: compute_queue_metrics(name, metrics.records).lost,
        "redelivery": lambda name, metrics: (
            compute_queue_metrics(name, metrics.records).longest_redelivery_s
        ),
    },
    "session": {
        "disconnected": lambda name, metrics: compute_session_metrics(
            name, metrics.records
        ).disconnected_s["max"],
        "disconnections": lambda name, metrics: (
            compute_session_metrics(name, metrics.records).disconnections
        ),
        "reconnect_rate": lambda name, metrics: (
            compute_session_metrics(name, metrics.records).peak_reconnects_per_s
        ),
        "per_task": _read_sessions_per_task,
    },
}


def read_metric(threshold: Threshold, name: str, metrics: RunMetrics) -> Estimate:
    """Return the threshold's metric for the resource, node, queue or session workload `name`."""
    if threshold.kind == "queue" and name not in metrics.records[0].queues:
        return Estimate(reason=REASON_NO_DATA)
    if threshold.kind == "resource" and name not in metrics.resources:
        return Estimate(reason=REASON_NO_DATA)
    return READERS[threshold.kind][threshold.metric](name, metrics)
