"""The default checks that no resource is overloaded."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace
from statistics import fmean

from netsim.core.criteria import (
    MIN_RUNS_FOR_T_INTERVAL,
    MIN_SIGNIFICANT_Z_SCORE,
    SATURATED_UTILIZATION,
)
from netsim.core.messages import Message, message
from netsim.core.stats.intervals import Estimate, estimate_mean
from netsim.network.demand import ResourceDemand, compute_demand, find_limiting_resources
from netsim.network.model.entities import Model
from netsim.network.model.names import Owner, find_owner
from netsim.results.metrics.backlog import RISE_SPAN_FRACTION, measure_rise
from netsim.results.metrics.cpu_credits import compute_cpu_credit_burn_ratios
from netsim.results.metrics.periods import MIN_NO_FAULT_PERIOD_PS, Period
from netsim.results.metrics.resources import BOTTLENECK_RESOURCE_KINDS, Fullest
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.records.accounts import WORK_KINDS, Account
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.place import Place
from netsim.results.schema.thresholds import USERS_CAPACITY_CHECK, Status, ThresholdResult
from netsim.results.thresholds.verdict import (
    build_condition_verdict,
    compute_margin,
    judge_confidence_interval_against_limit,
    keep_worst,
)
from netsim.scenario.fan_out import get_fan_out
from netsim.scenario.open_load import (
    keep_lasting_load,
    list_least_loaded_groups,
    split_endpoints_by_load,
)

#: A queue at its limit that serves n requests has a `Rise.mean` of at least this multiple of the
#: root of n, and an overloaded one has more. Its length is 0.8 times the root of the requests so
#: far (Iglehart and Whitt, Advances in Applied Probability 2, 1970), after a usual warm-up.
CRITICAL_RISE = 0.31


def judge_capacity(metrics: RunMetrics) -> list[ThresholdResult]:
    """Check that open load overloads no CPU, CPU limit, worker pool, connection pool or link.

    The check fails if the utilization law proves an overload. A resource that is full passes once
    the runs show that no backlog builds up behind it. Its check then has a reason, and no margin.
    """
    verdicts = list(_judge_demand(metrics))
    for period, verdict in _judge_utilization(metrics):
        is_full = verdict.status != "pass"
        verdicts.append(_judge_full_resource(metrics, period, verdict) if is_full else verdict)
    verdicts = keep_worst(verdicts)
    if metrics.paced_users and all(each.status == "pass" for each in verdicts):
        return keep_worst([*verdicts, *_judge_paced_users(metrics)])
    return verdicts


def _judge_full_resource(
    metrics: RunMetrics, period: Period, full: ThresholdResult
) -> ThresholdResult:
    """Decide whether work piles up behind a resource that is full, or may be.

    Callers that reuse their connections avoid a full task, so it can stay full without a backlog.
    The limit grows with the runs, and their noise falls, so longer runs decide any load but the
    one at the limit itself.
    """
    owner = find_owner(metrics.model, full.resource or "")
    rises = [measure_rise(_list_accounts(metrics, run, owner), period) for run in metrics.records]
    arrivals = max(1.0, fmean(each.arrivals for each in rises))
    share = (period.until_ps - period.since_ps) / metrics.model.scenario.duration
    requests = min(arrivals, share * _count_requests(metrics, owner) or arrivals)
    limit = CRITICAL_RISE * math.sqrt(requests)
    rise = estimate_mean([each.mean for each in rises])
    # Fewer runs have no interval. The swing of a queue at its limit is four times that rise.
    has_interval = len(rises) >= MIN_RUNS_FOR_T_INTERVAL
    highest = rise.high or 0.0 if has_interval else max(each.swing for each in rises)
    # A hot spot can be in one run of many, where the mean would hide it.
    has_outlier = max(each.mean for each in rises) > MIN_SIGNIFICANT_Z_SCORE * math.sqrt(requests)
    growth = max(each.late for each in rises) / (MIN_SIGNIFICANT_Z_SCORE * math.sqrt(arrivals))

    status: Status = "inconclusive"
    if highest < limit and not has_outlier:
        status = "pass"
    elif growth > 1 and period.is_settled:
        status = "fail"
    margin = max(0.0, full.margin or 0.0)
    # The accounts also hold the work of other resources, whose noise can exceed the limit.
    excess = (rise.value or 0.0) - limit - math.hypot(*(each.error for each in rises)) / len(rises)
    if status == "fail":
        margin = compute_margin(max(growth * limit, rise.value or 0.0), "<", limit)
    elif excess > 0:  # As a share of the requests, this continues the margin of the utilization.
        margin = compute_margin(1 + excess / (RISE_SPAN_FRACTION * requests), "<", 1)
    reason = None
    if status != "pass" or not margin:  # Otherwise, it was not full after all.
        reason = message("implicit.saturated", resource=full.resource, status=status)
    return full.model_copy(update={"status": status, "margin": margin, "reason": reason})


def _list_accounts(metrics: RunMetrics, run: RunRecord, owner: Owner) -> list[Account]:
    """Return the accounts of the work that can wait for a resource. The rest only adds noise."""
    scenario = metrics.model.scenario

    def may_wait(place: Place) -> bool:
        if place.kind != "workload" or not owner.endpoint:
            return place.kind in WORK_KINDS
        return owner.endpoint in get_fan_out(scenario, place.name).requests_by_endpoint

    return [run.accounts[place] for place in run.accounts if may_wait(place)]


def _count_requests(metrics: RunMetrics, owner: Owner) -> float:
    """Return the requests that the owner's task, or the tasks on its node, serve in a run."""
    on_node = (task for task in metrics.model.tasks.values() if task.node is owner.node)
    names = [f"{task.name}/workers" for task in ([owner.task] if owner.task else on_node)]
    pools = (run.resources.get(name) for run in metrics.records for name in names)
    return sum(pool.waits for pool in pools if pool) / len(metrics.records)


def _judge_paced_users(metrics: RunMetrics) -> Iterator[ThresholdResult]:
    """Apply both tests to closed loops. They cannot overload a resource, so saturation fails."""
    verdicts = [verdict for _, verdict in _judge_utilization(metrics, metrics.paced_users)]
    model = metrics.model
    # A CPU that elastic load shares is saturated by the users if they alone would overload it.
    wanted = compute_demand(model).rps_by_workload
    rps = {name: wanted[name] for name in metrics.paced_users}
    for name, kind, demand in _find_limiting(model, model.scenario.duration, rps):
        if kind != "cpu" or demand <= 1:
            continue
        if fmean(metrics.resources.measure_busiest([name]).samples) >= SATURATED_UTILIZATION:
            reason = message("implicit.excess_demand", resource=name, demand=demand)
            verdicts.append(_fail_capacity(model, name, demand, reason))
    for each in verdicts:
        status = "fail" if (each.margin or 0) < 0 else each.status
        yield each.model_copy(update={"text": USERS_CAPACITY_CHECK, "status": status})


def _fail_capacity(model: Model, resource: str, demand: float, reason: Message) -> ThresholdResult:
    return build_condition_verdict(
        "capacity",
        "capacity",
        message("implicit.capacity"),
        reason,
        margin=compute_margin(demand, "<", SATURATED_UTILIZATION),
        place=_find_place(model, resource),
        resource=resource,
    )


def _judge_demand(metrics: RunMetrics) -> Iterator[ThresholdResult]:
    """Apply the utilization law to the initial tasks, and to those that the last event leaves."""
    model = metrics.model
    scenario = model.scenario
    may_grow = scenario.is_autoscaled or any(
        operation.at < MIN_NO_FAULT_PERIOD_PS for operation in scenario.operations
    )
    limiting = [] if may_grow else _find_limiting(model, scenario.undisturbed_ps, {})
    if metrics.surviving_model:
        limiting += _find_limiting(metrics.surviving_model, scenario.duration, {})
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
        # Ports, conntrack tables and CPU credits have separate checks.
        if demand > 1 and kind in (
            "cpu",
            "rate_limit",
            "concurrency_limit",
            *BOTTLENECK_RESOURCE_KINDS,
        ):
            reason = message("implicit.excess_demand", resource=name, demand=demand)
            yield _fail_capacity(model, name, demand, reason)


def _find_limiting(
    model: Model, before_ps: int, closed_rps: dict[str, float]
) -> list[ResourceDemand]:
    """Return the busiest resource, if any, under the rates that are final before a given time."""
    scenario = keep_lasting_load(model.scenario, before_ps, closed_rps)
    rates = {name: load.rate.peak_per_s for name, load in scenario.load.items() if load.rate}
    return [*find_limiting_resources(replace(model, scenario=scenario), rates)[:1]] if rates else []


def _find_place(model: Model, resource: str) -> Place | None:
    """Return the workload or service of a resource. Those of nodes and the fabric have none."""
    owner = find_owner(model, resource)
    if owner.workload:
        return Place("workload", owner.workload)
    return Place("service", owner.endpoint) if owner.endpoint else None


def _belongs_to(model: Model, resource: str, endpoints: set[str]) -> bool:
    task = find_owner(model, resource).task
    return task is not None and task.endpoint in endpoints


def _find_relieved_services(metrics: RunMetrics, busiest_first: list[str]) -> set[str]:
    """Return the services that may be full, because their only caller then prefers another one."""
    relieved: set[str] = set()
    for group in list_least_loaded_groups(metrics.model.scenario):
        tasks = (find_owner(metrics.model, x).task for x in busiest_first)
        ranked = list(dict.fromkeys(x.endpoint for x in tasks if x and x.endpoint in group))
        relieved.update(ranked[: len(group) - 1])
    return relieved


def _judge_utilization(
    metrics: RunMetrics, paced_users: Sequence[str] = ()
) -> Iterator[tuple[Period, ThresholdResult]]:
    """Yield each no-fault period, with an inconclusive verdict if a resource may be full."""
    model = metrics.model
    resources = metrics.resources
    open_endpoints, elastic = split_endpoints_by_load(model.scenario, paced_users)

    names = resources.list_by_kind(*BOTTLENECK_RESOURCE_KINDS)
    if elastic:
        names = [name for name in names if _belongs_to(model, name, open_endpoints - elastic)]
    if relieved := _find_relieved_services(metrics, names):
        names = [name for name in names if not _belongs_to(model, name, relieved)]
    if not open_endpoints - elastic:
        return
    for period in metrics.no_fault_periods:
        since_ps, until_ps, _ = period
        if until_ps < min(MIN_NO_FAULT_PERIOD_PS, model.scenario.duration):
            continue
        if busiest := resources.find_fullest(names, since_ps, until_ps):
            is_whole_run = until_ps - since_ps == model.scenario.duration
            yield period, _judge_fullest(metrics, names, busiest, is_whole_run=is_whole_run)


def _judge_fullest(
    metrics: RunMetrics, names: Sequence[str], busiest: Fullest, *, is_whole_run: bool
) -> ThresholdResult:
    """Judge the fullest of some resources. The verdict has the interval of its utilization."""
    name, samples, hot_spots = busiest
    mean = min(1.0, fmean(samples))
    # The part before or after an event is often too short for a useful interval.
    interval = _estimate_utilization(samples) if is_whole_run else Estimate(mean, mean, mean)
    high = interval.high or 0.0
    if mean < SATURATED_UTILIZATION <= high:
        # One resource can vary more between runs than the busiest does, which bounds it.
        bound = _estimate_utilization(metrics.resources.measure_busiest(names).samples).high
        high = min(high, bound or high)
    if mean < SATURATED_UTILIZATION <= max(hot_spots):
        high = mean = min(1.0, max(hot_spots))
    reason = message("implicit.saturated", resource=name, status=None)
    verdict = build_condition_verdict(
        "capacity",
        "capacity",
        message("implicit.capacity"),
        reason if high >= SATURATED_UTILIZATION else None,
        "inconclusive",
        margin=compute_margin(mean, "<", SATURATED_UTILIZATION),
        place=_find_place(metrics.model, name),
        resource=name,
    )
    return verdict.model_copy(update={"low": max(0.0, interval.low or 0.0), "high": high})


def judge_cpu_credits(metrics: RunMetrics) -> Iterator[ThresholdResult]:
    """Yield a verdict on the CPU credits of each group of burstable cloud instances.

    A group fails if a node's CPU utilization exceeds the baseline that its instance type sustains.
    """
    for node, ratio in compute_cpu_credit_burn_ratios(metrics):
        if not ratio:
            continue
        group = (x.cpu_resource_name for x in metrics.model.nodes.values() if x.group == node.group)
        samples = metrics.resources.measure_busiest(group).samples
        baseline = metrics.model.scenario.nodes[node.group].cpu_baseline
        estimate = _estimate_utilization(samples)
        status = judge_confidence_interval_against_limit(estimate, "<=", baseline)
        reason = (
            message("overload.cpu_credits", node=node.name, ratio=ratio)
            if status == "fail"
            else message("implicit.near_cpu_baseline", node=node.name, ratio=ratio)
        )
        yield build_condition_verdict(
            "cpu_credits",
            f"nodes.{node.group}.cpu_credits",
            message("implicit.cpu_credits", group=node.group),
            None if status == "pass" else reason,
            status,
            margin=compute_margin(ratio, "<=", 1),
            resource=node.cpu_resource_name,
        )


def _estimate_utilization(samples: Sequence[float]) -> Estimate:
    if len(samples) < MIN_RUNS_FOR_T_INTERVAL:
        return Estimate(fmean(samples), min(samples), max(samples))
    return estimate_mean(samples)
