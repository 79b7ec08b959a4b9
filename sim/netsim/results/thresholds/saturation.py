"""The default checks that the load leaves every resource some spare capacity."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from statistics import fmean

from netsim.core.criteria import MIN_RUNS_FOR_T_INTERVAL, SATURATED_UTILIZATION
from netsim.core.messages import message
from netsim.core.stats.intervals import Estimate, estimate_mean
from netsim.network.build import replace_services
from netsim.network.demand import ResourceDemand, find_limiting_resources
from netsim.network.model.entities import Model
from netsim.results.metrics.cpu_credits import compute_cpu_credit_burn_ratios
from netsim.results.metrics.periods import MIN_CALM_PERIOD_PS
from netsim.results.metrics.resources import BOTTLENECK_RESOURCE_KINDS
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.schema.summary import Summary
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.thresholds.verdict import (
    build_condition_verdict,
    compute_margin,
    judge_confidence_interval_against_limit,
    keep_worst,
)
from netsim.scenario.open_load import keep_lasting_load, split_endpoints_by_load
from netsim.scenario.schema.root import Scenario


def judge_capacity(metrics: RunMetrics) -> list[ThresholdResult]:
    """Check that open load keeps no CPU, CPU limit, worker pool, connection pool or link saturated.

    A run cannot tell a utilization just below 100% from a slight overload, so saturation is
    inconclusive. The check fails if the utilization law proves the overload.
    """
    return keep_worst([*_judge_demand(metrics), *_judge_utilization(metrics)])


def _judge_demand(metrics: RunMetrics) -> Iterator[ThresholdResult]:
    """Apply the utilization law to the initial tasks, and to those that the last event leaves."""
    model, scenario = metrics.model, metrics.model.scenario
    may_grow = any(spec.autoscale for spec in scenario.services.values()) or any(
        operation.at < MIN_CALM_PERIOD_PS for operation in scenario.operations
    )
    limiting = [] if may_grow else _find_limiting(model, scenario.undisturbed_ps, {})
    # The demand model knows only the first primary of a replica set.
    if (final := metrics.records[0].final_services) and not scenario.replica_sets:
        limiting += _find_limiting(replace_services(model, final), scenario.duration, {})
    closed_rps = {
        name: metrics.workloads[name].throughput_per_s.low or 0.0
        for name, load in scenario.load.items()
        if load.users
    }
    open_endpoints, elastic = split_endpoints_by_load(scenario)
    if closed_rps and open_endpoints - elastic and not scenario.has_planned_events:
        # Users do not wait for their jobs and asynchronous calls, so these keep their rate.
        found = _find_limiting(model, scenario.duration, closed_rps)
        limiting += (x for x in found if _belongs_to(model, x.name, open_endpoints - elastic))
    for name, kind, demand in limiting:
        # Ports, conntrack tables and CPU credits have checks of their own.
        if demand > 1 and kind in (
            "cpu",
            "rate_limit",
            "concurrency_limit",
            *BOTTLENECK_RESOURCE_KINDS,
        ):
            yield build_condition_verdict(
                "capacity",
                message("implicit.capacity"),
                message("implicit.excess_demand", resource=name, demand=demand),
                margin=compute_margin(demand, "<", SATURATED_UTILIZATION),
            )


def _find_limiting(
    model: Model, before_ps: int, closed_rps: dict[str, float]
) -> list[ResourceDemand]:
    """Return the busiest resource, if any, under the rates that are final before a given time."""
    scenario = keep_lasting_load(model.scenario, before_ps, closed_rps)
    rates = {name: load.rate.peak_per_s for name, load in scenario.load.items() if load.rate}
    return [*find_limiting_resources(replace(model, scenario=scenario), rates)[:1]] if rates else []


def _belongs_to(model: Model, resource: str, endpoints: set[str]) -> bool:
    task = model.tasks.get(resource.rpartition("/")[0])
    return task is not None and task.endpoint in endpoints


def _judge_utilization(metrics: RunMetrics) -> Iterator[ThresholdResult]:
    model, resources = metrics.model, metrics.resources
    open_endpoints, elastic = split_endpoints_by_load(model.scenario)

    def has_only_open_load(name: str) -> bool:
        return resources.get_kind(name) in BOTTLENECK_RESOURCE_KINDS and (
            not elastic or _belongs_to(model, name, open_endpoints - elastic)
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
                reason = message(
                    "implicit.saturated",
                    resource=name,
                    utilization=mean,
                    is_noisy=mean < SATURATED_UTILIZATION,
                )
                yield build_condition_verdict(
                    "capacity",
                    message("implicit.capacity"),
                    reason if (high or 0) >= SATURATED_UTILIZATION else None,
                    "inconclusive",
                    margin=compute_margin(mean, "<", SATURATED_UTILIZATION),
                )
                break


def judge_peak_load(
    scenario: Scenario, summary: Summary, status: str, *, is_constant: bool
) -> Iterator[ThresholdResult]:
    """Yield a verdict if the capacity search found that the current load fails.

    The runs may then have passed by being too short or too few. A peak that ends may leave a
    backlog and slow requests behind without harm, but errors can be a collapse that only some runs
    show. The max load says nothing about a swarm that operations change.

    If the `status` of the runs is a pass, the evidence conflicts and the verdict is inconclusive.
    If they are undecided, it fails, provided that the load `is_constant` and a lower one failed.
    """
    unmet = summary.capacity.unmet_at_peak if summary.capacity else ()
    rates = [load.rate for load in scenario.load.values() if load.rate]
    if any(rate.points[-1][1] < rate.peak_per_s for rate in rates):
        unmet = tuple(each for each in unmet if each.endswith((".errors", "healthy")))
    is_judged = scenario.has_implicit_thresholds and not scenario.is_load_assumed
    if not (is_judged and summary.capacity) or any(
        x.scale or x.update for x in scenario.operations
    ):
        return
    reason = message("implicit.fails_if_lasting", reason=summary.overload_reason)
    if unmet and status == "pass":
        yield build_condition_verdict("peak", message("implicit.peak"), reason, "inconclusive")
    is_steady = is_constant and len(rates) == len(scenario.load) and not scenario.has_task_changes
    if status == "inconclusive" and is_steady and (summary.capacity.factor.high or 1) < 1:
        yield build_condition_verdict("peak", message("implicit.peak"), reason)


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
    if len(samples) < MIN_RUNS_FOR_T_INTERVAL:
        return Estimate(fmean(samples), min(samples), max(samples))
    return estimate_mean(samples)
