"""The default checks that the load leaves every resource some spare capacity."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from statistics import fmean

from netsim.core.criteria import SATURATED_UTILIZATION
from netsim.core.messages import message
from netsim.core.stats.intervals import Estimate, estimate_mean
from netsim.network.demand import compute_demand
from netsim.results.metrics.cpu_credits import compute_cpu_credit_burn_ratios
from netsim.results.metrics.periods import MIN_CALM_PERIOD_PS
from netsim.results.metrics.resources import BOTTLENECK_RESOURCE_KINDS
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.thresholds.verdict import (
    build_condition_verdict,
    compute_margin,
    judge_confidence_interval_against_limit,
    keep_worst,
)
from netsim.scenario.open_load import split_endpoints_by_load

#: With fewer runs, the t interval of a utilization would reach 100% from almost any value.
MIN_RUNS_FOR_INTERVAL = 3


def judge_capacity(metrics: RunMetrics) -> list[ThresholdResult]:
    """Check that open load keeps no CPU, CPU limit, worker pool, connection pool or link saturated.

    A run cannot tell a utilization just below 100% from a slight overload, so saturation is
    inconclusive. The check fails if the utilization law proves the overload.
    """
    return keep_worst([*_judge_demand(metrics), *_judge_utilization(metrics)])


def _judge_demand(metrics: RunMetrics) -> Iterator[ThresholdResult]:
    scenario = metrics.model.scenario
    # The demand model describes the initial tasks at the peak load, so both must last.
    is_lasting = all(
        load.rate
        and load.rate.points[-1][1] == load.rate.peak_per_s
        and max(load.start, load.rate.points[-1][0]) < scenario.undisturbed_ps
        for load in scenario.load.values()
    )
    may_grow = any(spec.autoscale for spec in scenario.services.values()) or any(
        operation.at < MIN_CALM_PERIOD_PS for operation in scenario.operations
    )
    if scenario.load and is_lasting and not may_grow:
        for name, kind, demand in compute_demand(metrics.model).limiting[:1]:
            # Ports, conntrack tables and CPU credits have checks of their own.
            if demand > 1 and kind in ("cpu", *BOTTLENECK_RESOURCE_KINDS):
                yield build_condition_verdict(
                    "capacity",
                    message("implicit.capacity"),
                    message("implicit.excess_demand", resource=name, demand=demand),
                    margin=compute_margin(demand, "<", SATURATED_UTILIZATION),
                )


def _judge_utilization(metrics: RunMetrics) -> Iterator[ThresholdResult]:
    model, resources = metrics.model, metrics.resources
    open_endpoints, elastic = split_endpoints_by_load(model.scenario)

    def has_only_open_load(name: str) -> bool:
        task = model.tasks.get(name.rpartition("/")[0])
        return resources.get_kind(name) in BOTTLENECK_RESOURCE_KINDS and (
            not elastic or (task is not None and task.endpoint in open_endpoints - elastic)
        )

    for since_ps, until_ps, _ in metrics.calm_periods if open_endpoints - elastic else ():
        if until_ps < min(MIN_CALM_PERIOD_PS, model.scenario.duration):
            continue
        for name, samples in resources.iter_utilization_by_run(since_ps, until_ps):
            if has_only_open_load(name):
                # The part before or after an event is often too short for a useful interval.
                is_whole, mean = (
                    until_ps - since_ps == model.scenario.duration,
                    min(1.0, fmean(samples)),
                )
                high = _estimate_utilization(samples).high if is_whole else mean
                reason = message("implicit.saturated", resource=name, utilization=mean)
                yield build_condition_verdict(
                    "capacity",
                    message("implicit.capacity"),
                    reason if (high or 0) >= SATURATED_UTILIZATION else None,
                    "inconclusive",
                    margin=compute_margin(mean, "<", SATURATED_UTILIZATION),
                )
                break


def judge_cpu_credits(metrics: RunMetrics) -> Iterator[ThresholdResult]:
    """Yield a verdict on the CPU credits of each group of burstable cloud instances.

    A group fails if a node's CPU utilization exceeds the baseline that its instance type sustains.
    """
    for node, ratio in compute_cpu_credit_burn_ratios(metrics):
        if not ratio:
            continue
        samples = metrics.resources.get_per_run_metric_values(node.cpu_resource_name)["utilization"]
        baseline = metrics.model.scenario.nodes[node.group].cpu_baseline
        estimate = _estimate_utilization([each or 0.0 for each in samples])
        status = judge_confidence_interval_against_limit(estimate, "<=", baseline)
        reason = (
            message("overload.cpu_credits", node=node.name, ratio=ratio)
            if status == "fail"
            else message("implicit.near_cpu_baseline", node=node.name, ratio=ratio)
        )
        yield build_condition_verdict(
            f"nodes.{node.group}.cpu_credits",
            message("implicit.cpu_credits", group=node.group),
            None if status == "pass" else reason,
            status,
            margin=compute_margin(ratio, "<=", 1),
        )


def _estimate_utilization(samples: Sequence[float]) -> Estimate:
    if len(samples) < MIN_RUNS_FOR_INTERVAL:
        return Estimate(fmean(samples), min(samples), max(samples))
    return estimate_mean(samples)
