"""The registry of workload metrics.

Thresholds, results, comparisons, reports and the JSON Schema all read these tables. To add a
latency percentile, add it to `LATENCY_QUANTILES`; nothing else has to change.
"""

from __future__ import annotations

from typing import NamedTuple

#: The latency percentiles of every workload, as quantiles by name, in ascending order.
LATENCY_QUANTILES = {"p50": 0.5, "p90": 0.9, "p95": 0.95, "p99": 0.99, "p999": 0.999, "max": 1.0}
#: The keys of a workload's `latency_s`.
LATENCY_STATISTICS = ("mean", *LATENCY_QUANTILES)


class MetricDefinition(NamedTuple):
    """A metric that is measured for each workload.

    Attributes:
        name: The name in thresholds, such as `latency.p99`.
        path: The path below `workloads.NAME` in a result, such as `latency_s.p99`.
        label: The name in tables and charts, such as `p99 latency`.
        unit: A unit of `netsim.core.formatting.format_quantity`; empty for a count.
        higher_is_worse: Whether an increase is a regression.
        is_included_in_comparisons: Whether comparisons and `baseline:` thresholds include the
            metric.
    """

    name: str
    path: str
    label: str
    unit: str
    higher_is_worse: bool = True
    is_included_in_comparisons: bool = True


#: All workload metrics by their name in thresholds.
WORKLOAD_METRICS = {
    metric.name: metric
    for metric in (
        *(
            # The maximum is too noisy to show a regression.
            MetricDefinition(
                f"latency.{key}",
                f"latency_s.{key}",
                f"{key} latency",
                "s",
                is_included_in_comparisons=key != "max",
            )
            for key in LATENCY_STATISTICS
        ),
        MetricDefinition("jitter", "jitter_s", "jitter", "s"),
        MetricDefinition("errors", "error_rate", "error rate", "share"),
        MetricDefinition("outage", "outage_s", "outage", "s"),
        MetricDefinition(
            "throughput", "throughput_per_s", "throughput", "/s", higher_is_worse=False
        ),
        MetricDefinition("goodput", "goodput_bps", "goodput", "bit/s", higher_is_worse=False),
        MetricDefinition("speed", "speed_bps", "transfer speed", "bit/s", higher_is_worse=False),
        MetricDefinition(
            "completed",
            "completed",
            "completed",
            "",
            higher_is_worse=False,
            is_included_in_comparisons=False,
        ),
        MetricDefinition("failed", "failed", "failed", "", is_included_in_comparisons=False),
    )
}
#: The metrics that comparisons and `baseline:` thresholds include, by path.
COMPARED_METRICS = {
    metric.path: metric for metric in WORKLOAD_METRICS.values() if metric.is_included_in_comparisons
}
