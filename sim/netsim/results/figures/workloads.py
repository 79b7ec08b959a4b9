"""The rates and errors of workloads, and which of them deserve attention."""

from __future__ import annotations

from collections import defaultdict
from typing import NamedTuple

from netsim.core.grouping import sum_by_key
from netsim.core.metrics import LATENCY_QUANTILES
from netsim.core.stats.intervals import Estimate
from netsim.results.result import ResultData
from netsim.results.schema.workloads import WorkloadMetrics

#: The load counts as varying if one part of the run has this many times the requests of another.
_MIN_RATIO_FOR_VARYING_LOAD = 1.5
_LOAD_VARIATION_PERIOD_COUNT = 5
#: Fewer errors leave an availability of four nines.
MAX_NEGLIGIBLE_ERROR_RATE = 1e-4
# Unfinished requests get a column if they are at least this fraction of a workload.
MIN_UNFINISHED_FRACTION_SHOWN = 0.005
# Routes are alike if their median latencies are within this factor, and their error rates within
# this difference.
MAX_ALIKE_LATENCY_RATIO = 1.5
MAX_ALIKE_ERROR_RATE_DIFFERENCE = 0.01


class RequestRates(NamedTuple):
    """The requests that a workload started in a second, and how they ended."""

    sent: float
    succeeded: float
    failed: float
    unfinished: float


def measure_request_rates(result: ResultData, workload: WorkloadMetrics) -> RequestRates:
    """Return the rates of a workload or route. `throughput_per_s` counts by the end instead."""
    measured_s = result.manifest.runs * result.setup.duration_s
    unfinished = workload.sent - workload.completed - workload.failed
    counts = (workload.sent, workload.completed, workload.failed, unfinished)
    return RequestRates(*(count / measured_s for count in counts))


def get_percentile(result: ResultData, workload: str, metric: str) -> Estimate | None:
    """Return a metric such as `latency.p99`, which pools all runs. None if it is no percentile."""
    statistic = metric.removeprefix("latency.")
    if statistic not in LATENCY_QUANTILES or workload not in result.workload_metrics:
        return None
    return result.workload_metrics[workload].latency_s.get(statistic)


def has_changes_over_time(result: ResultData) -> bool:
    """Return whether a run varies enough over time for time series charts to be useful.

    Examples are runs with faults, errors, an overload or a changing request rate.
    """
    if all(workload.speed_bps for workload in result.workload_metrics.values()):
        return False  # Request rates say nothing about bulk transfers.
    is_overloaded = result.summary.load_status == "overloaded"
    has_errors = any(workload.failed for workload in result.workload_metrics.values())
    if result.failovers or result.has_jobs_or_autoscaling or is_overloaded or has_errors:
        return True
    started_by_part = [0.0] * _LOAD_VARIATION_PERIOD_COUNT
    for row in result.series:
        part = int(_LOAD_VARIATION_PERIOD_COUNT * row.t_s / result.setup.duration_s)
        started_by_part[min(part, _LOAD_VARIATION_PERIOD_COUNT - 1)] += row.started_per_s
    return max(started_by_part) > _MIN_RATIO_FOR_VARYING_LOAD * min(started_by_part)


def sort_workloads_by_importance(result: ResultData) -> dict[str, WorkloadMetrics]:
    """Return the metrics of each workload by name, in order of importance.

    The workload that the result's summary is about comes first. The others follow in descending
    order of the number of requests that they sent.
    """
    ranked = sorted(
        result.workload_metrics.items(),
        key=lambda item: (item[0] != result.summary.workload, -item[1].sent),
    )
    return dict(ranked)


def has_negligible_errors(result: ResultData) -> bool:
    """Return whether so few requests failed that they decide nothing, not even a threshold."""
    rates = [each.error_rate.value or 0 for each in result.workload_metrics.values()]
    is_open = any(x.status != "pass" and x.kind != "latency" for x in result.thresholds)
    return 0 < max(rates, default=0) < MAX_NEGLIGIBLE_ERROR_RATE and not is_open


def has_unknown_error_rate(result: ResultData) -> bool:
    """Return whether a setting that is not modeled can fail more requests than the runs show."""
    return any(each.kind == "policy" for each in result.thresholds)


def do_routes_differ(workload: WorkloadMetrics) -> bool:
    """Return whether the figures of a whole workload hide those of its routes."""
    routes = workload.routes.values()
    if len(routes) < 2:
        return False
    error_rates = [each.error_rate.value or 0 for each in routes]
    if max(error_rates) - min(error_rates) > MAX_ALIKE_ERROR_RATE_DIFFERENCE:
        return True
    medians_s = list(filter(None, (each.latency_s["p50"].value for each in routes)))
    return max(medians_s, default=0) > MAX_ALIKE_LATENCY_RATIO * min(medians_s, default=0)


def has_unfinished_requests(workload: WorkloadMetrics) -> bool:
    """Return whether a notable share of the requests has neither succeeded nor failed."""
    return (
        workload.sent - workload.completed - workload.failed
        > MIN_UNFINISHED_FRACTION_SHOWN * workload.sent
    )


def measure_failure_rates(result: ResultData) -> dict[str, dict[float, float]]:
    """Return the failed requests per second of all workloads, by error and then by time."""
    rates: dict[str, list[tuple[float, float]]] = defaultdict(list)
    for workload in result.workload_metrics.values():
        slice_s = workload.errors_over_time.slice_s
        for error, counts in workload.errors_over_time.counts.items():
            rates[error] += [
                (index * slice_s, count / (slice_s * result.manifest.runs))
                for index, count in enumerate(counts)
            ]
    return {error: sum_by_key(each) for error, each in rates.items()}
