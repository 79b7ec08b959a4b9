"""The metrics of each service: requests, latency, CPU usage, throttling and restarts."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterable, Sequence
from typing import Any

from netsim.core.stats.intervals import Estimate, estimate_mean
from netsim.core.stats.quantiles import min_samples_for_quantile
from netsim.core.time_units import PS_PER_S
from netsim.results.metrics.calls import CallCounts
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.records.histogram import compute_sparse_quantile
from netsim.results.records.latency import ps_to_seconds
from netsim.results.records.run_record import EndpointRecord
from netsim.results.schema.base import SampledEstimate
from netsim.results.schema.services import (
    TASK_LIMIT_KINDS,
    AutoscalingMetrics,
    JobMetrics,
    ServiceMetrics,
)
from netsim.scenario.schema.work import UNLIMITED_WORKERS

SERVICE_LATENCY_QUANTILES = {"p50": 0.5, "p95": 0.95, "p99": 0.99}


def compute_service_metrics(metrics: RunMetrics, name: str) -> ServiceMetrics:
    """Compute the request rate, CPU usage and latency of the service `name` over all runs.

    For a job or an autoscaled service, the result is a subclass with additional metrics.
    """
    records = metrics.records
    tasks = metrics.model.tasks_of(name)
    cpus = dict.fromkeys(task.node.cpu_resource_name for task in tasks)
    runs = [record.endpoints.get(name, EndpointRecord(0, {}, {})) for record in records]
    duration_ps = records[0].duration_ps
    requests_by_task: Counter[str] = Counter()
    for run in runs:
        requests_by_task.update({task: each.requests for task, each in run.tasks.items()})

    def estimate_per_s(counter: str, unit: int = 1) -> Estimate:
        return estimate_mean(
            run.sum_over_tasks(counter) / unit / (duration_ps / PS_PER_S) for run in runs
        ).clip(0)

    resources = metrics.model.scenario.services[name].resources
    received = [each for run in metrics.accounts_by_callee for each in run.get(name, ())]
    counters = [record.services.get(name, {}) for record in records]
    fields: dict[str, Any] = {
        "replicas": len(tasks),
        "rps": estimate_per_s("requests"),
        "cpu": estimate_per_s("cpu_ps", PS_PER_S),
        "cpu_reserved": len(tasks) * (resources.reservations.cpus or 0.0),
        "cpu_limit": resources.limits.cpus and len(tasks) * resources.limits.cpus,
        "error_rate": CallCounts.add_up(received).error_rate,
        "busiest_node_cpu": metrics.resources.measure_busiest(cpus).utilization.value,
        "busiest_task": _measure_busiest_task(metrics, name, requests_by_task),
        "throttled": estimate_mean(run.throttled_fraction for run in runs).clip(0, 1),
        "throttled_s": estimate_mean(
            run.sum_over_tasks("throttled_ps") / PS_PER_S for run in runs
        ).clip(0),
        "latency_s": _estimate_latency_s(runs),
        "connections_per_s": estimate_per_s("accepted_connections"),
        "fallbacks_per_s": estimate_per_s("fallbacks"),
        "restarts": estimate_mean(run.get("restarts", 0) for run in counters).clip(0),
        "requests_by_task": dict(requests_by_task),
    }
    for counter in counters[0].keys() - fields.keys():
        # A job can finish during the warm-up, which is before time 0.
        minimum = -math.inf if counter == "finished_at_s" else 0
        fields[counter] = SampledEstimate.from_samples([run[counter] for run in counters], minimum)
    if "completed" in fields:
        return JobMetrics(**fields)
    return AutoscalingMetrics(**fields) if "decisions" in fields else ServiceMetrics(**fields)


def _measure_busiest_task(metrics: RunMetrics, name: str, tasks: Iterable[str]) -> dict[str, float]:
    is_unlimited = metrics.model.scenario.services[name].work.workers >= UNLIMITED_WORKERS
    utilizations = {}
    for kind in TASK_LIMIT_KINDS:
        if kind == "workers" and is_unlimited:
            continue
        busiest = metrics.resources.measure_busiest(f"{task}/{kind}" for task in tasks)
        if busiest.utilization.value is not None:
            utilizations[kind] = busiest.mean
    return utilizations


def _estimate_latency_s(runs: Sequence[EndpointRecord]) -> dict[str, Estimate]:
    counted = [(run, count) for run in runs if (count := sum(run.latency_histogram.values()))]
    samples_ps: dict[str, list[float | None]] = {
        "mean": [run.latency_sum_ps / count for run, count in counted]
    }
    for name, quantile in SERVICE_LATENCY_QUANTILES.items():
        samples_ps[name] = [
            compute_sparse_quantile(run.latency_histogram, quantile)
            for run, count in counted
            if count >= min_samples_for_quantile(quantile)
        ]
    return {
        name: estimate_mean(map(ps_to_seconds, values)).clip(0)
        for name, values in samples_ps.items()
    }
