"""Decides whether a load is sustained: thresholds are met, few requests fail, no backlog grows."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from fnmatch import fnmatchcase
from typing import NamedTuple

from netsim.analysis.advice.bisection import SearchPointVerdict
from netsim.analysis.advice.objectives import (
    MAX_LOG_METRIC_TO_THRESHOLD_RATIO,
    ServiceLevelObjectives,
)
from netsim.analysis.advice.trial import Trial
from netsim.core.messages import Message, message
from netsim.core.stats.intervals import Estimate
from netsim.core.time_units import PS_PER_S
from netsim.network.limits import connections, dns, max_connections
from netsim.results.metrics.backlog import (
    MAX_BACKLOG_GROWTH_FRACTION,
    measure_workload_backlog_growth,
)
from netsim.results.metrics.cpu_credits import compute_cpu_credit_burn_ratios
from netsim.results.metrics.health_checks import list_unhealthy_services
from netsim.results.schema.thresholds import Status, ThresholdResult
from netsim.results.thresholds.evaluate import evaluate_thresholds
from netsim.scenario.call_graph import list_queue_consumers, list_route_handlers
from netsim.scenario.fan_out import RequestFanOut
from netsim.scenario.thresholds import parse_thresholds

# Half the width of a 95% confidence interval, in standard errors.
CI_HALF_WIDTH_IN_STANDARD_ERRORS = 2.0
SATURATED_UTILIZATION = 0.98
# Hardware that is this busy in a short run is overloaded in a long one. Random arrivals always
# leave a little of it idle.
OVERLOADED_UTILIZATION = 0.985
MIN_ERROR_RATE_FOR_FAILURE = 0.01
# A task becomes unhealthy or it does not, so this failure has no measurable size.
LOG_RATIO_FOR_UNHEALTHY_TASKS = 1.0
# Above this utilization, latency is mostly queueing, so it predicts when a threshold will fail.
QUEUEING_ONSET_UTILIZATION = 0.6
# In this range, the served fraction of an overload predicts the capacity. Above it, only latency
# fails. Below it, timeouts have caused a congestion collapse.
MIN_SERVED_FRACTION_TO_PREDICT_CAPACITY, MAX_SERVED_FRACTION_TO_PREDICT_CAPACITY = 0.02, 0.97
# The hard limits that can explain an error. Utilization does not show them.
HARD_LIMITS_THAT_EXPLAIN_REQUEST_ERROR = {
    "ports_exhausted": (connections.check_ephemeral_port_exhaustion,),
    "snat_exhausted": (
        connections.check_masquerade_port_exhaustion,
        connections.check_snat_port_exhaustion,
    ),
    "dns": (dns.check_concurrent_dns_query_limit,),
    "refused": (max_connections.enforced_connection_limits,),
}


@dataclass(slots=True)
class TrialOutcome:
    """Whether a modified scenario sustained its load in simulation, and why or why not.

    Attributes:
        status: Whether the load is sustained.
        trial: The measurements. None if the variant could not be simulated.
        thresholds: The result of each threshold of the objectives.
        worst_threshold_index: The index of the threshold that is closest to failing, or fails by
            most.
        log_ratio_to_limit: The logarithm of the ratio between the worst value and its limit.
        reason: Why the trial failed or is inconclusive, unless the worst threshold explains it.
    """

    status: Status
    trial: Trial | None = None
    thresholds: Sequence[ThresholdResult] = ()
    worst_threshold_index: int | None = None
    log_ratio_to_limit: float | None = None
    reason: Message | None = None

    @property
    def runs(self) -> int:
        """The number of simulation runs on which this outcome is based."""
        return 0 if self.trial is None else len(self.trial.records)

    @property
    def threshold_estimates(self) -> list[Estimate]:
        """The measured value of each threshold, rounded as in a result."""
        return [threshold.estimate for threshold in self.thresholds]

    def to_search_point_verdict(
        self, predicted_pass_fail_boundary: float | None = None
    ) -> SearchPointVerdict:
        """Convert this outcome to the form that the bisection over loads or node counts uses."""
        return SearchPointVerdict(
            self.status, self.log_ratio_to_limit, predicted_pass_fail_boundary
        )

    def predict_capacity(self, factor: float, max_utilization: float = 1.0) -> float | None:
        """Extrapolate the maximum load from this one simulated load.

        If the load failed, the prediction is the throughput that was achieved. Otherwise,
        utilization is assumed to grow in proportion to the load, and latency as 1 / (1 -
        utilization).

        Args:
            factor: The simulated load, as a multiple of the current load.
            max_utilization: The utilization at which the maximum load is assumed to be reached,
                unless the measured latency gives a better estimate.

        Returns:
            The maximum load as a multiple of the current load, or None if it cannot be predicted.
        """
        if self.trial is None:
            return None
        utilization = self.trial.max_utilization
        is_queueing = utilization > QUEUEING_ONSET_UTILIZATION
        if self.status == "fail":
            served_fraction = self.trial.lowest_throughput_to_offered_load_ratio
            is_informative = (
                MIN_SERVED_FRACTION_TO_PREDICT_CAPACITY
                < served_fraction
                < MAX_SERVED_FRACTION_TO_PREDICT_CAPACITY
            )
            return factor * served_fraction if is_informative and is_queueing else None
        if not 0 < utilization < 1:
            return None
        if self.log_ratio_to_limit is not None and is_queueing:
            max_utilization = 1 - math.exp(min(self.log_ratio_to_limit, 0.0)) * (1 - utilization)
        return factor / utilization * max_utilization


class _OverloadEvidence(NamedTuple):
    """A sign that a simulated load is too high, such as a growing backlog of requests.

    `log_ratio_to_limit` is its severity: the logarithm of the measured value divided by the
    tolerated one. Signs without a measured value get a fixed severity.
    """

    reason: Message
    log_ratio_to_limit: float


def judge_whether_trial_sustained_load(
    trial: Trial,
    objectives: ServiceLevelObjectives,
    *,
    use_intervals: bool = False,
    margin: float = 0.0,
) -> TrialOutcome:
    """Judge whether a trial sustained its load.

    Args:
        trial: A trial whose scenario has the thresholds of `objectives`.
        objectives: The thresholds to meet.
        use_intervals: Whether to judge by confidence intervals, which can be inconclusive, instead
            of by the measured values.
        margin: The fraction by which utilization must stay below saturation. With intervals, it
            follows from the noise of the runs instead.
    """
    runs = len(trial.records)
    if trial.metrics.workloads and not any(each.sent for each in trial.metrics.workloads.values()):
        return TrialOutcome("inconclusive", reason=message("overload.nothing_observed"))
    thresholds = evaluate_thresholds(trial.scenario, trial.metrics)
    outcome = TrialOutcome("pass", trial, thresholds)
    if use_intervals:
        outcome.status = objectives.judge_thresholds_by_confidence_intervals(
            outcome.threshold_estimates, runs
        )
        # A plan must also hold in a longer run with another seed.
        margin = (
            CI_HALF_WIDTH_IN_STANDARD_ERRORS
            * trial.utilization_relative_standard_error
            / math.sqrt(runs)
        )
    elif objectives.list_violated_thresholds(outcome.threshold_estimates):
        outcome.status = "fail"
    outcome.log_ratio_to_limit, outcome.worst_threshold_index = objectives.find_worst_threshold(
        outcome.threshold_estimates
    )
    for workload in trial.metrics.workloads:
        if overload := (
            _detect_overload(trial, workload, margin)
            or _detect_unhealthy_tasks(trial)
            or _detect_credit_exhaustion(trial, margin)
        ):
            if outcome.status != "fail":
                outcome.status, outcome.reason = "fail", overload.reason
            if (
                outcome.log_ratio_to_limit is None
                or outcome.log_ratio_to_limit < overload.log_ratio_to_limit
            ):
                outcome.log_ratio_to_limit = overload.log_ratio_to_limit
    unknown = next((threshold for threshold in thresholds if threshold.value is None), None)
    if outcome.status == "inconclusive" and unknown is not None:
        outcome.reason = message("overload.no_value", threshold=unknown.text, reason=unknown.reason)
    return outcome


def explain_failure(outcome: TrialOutcome) -> Message | None:
    """Return why a trial did not sustain its load, or None if that is unknown."""
    if outcome.reason is not None or outcome.worst_threshold_index is None or outcome.trial is None:
        return outcome.reason
    name, worst = max(
        outcome.trial.metrics.workloads.items(), key=lambda item: item[1].error_rate.value or 0.0
    )
    if (worst.error_rate.value or 0.0) < MIN_ERROR_RATE_FOR_FAILURE:
        return message(
            "overload.threshold", threshold=outcome.thresholds[outcome.worst_threshold_index].text
        )
    errors = [error for error, _ in Counter(worst.errors).most_common(2)]
    exceeded = [
        limit
        for rule in HARD_LIMITS_THAT_EXPLAIN_REQUEST_ERROR.get(errors[0], ())
        for limit in rule(outcome.trial.model)
        if limit.max and limit.used > limit.max
    ]
    if not exceeded:
        return message("overload.errors", workload=name, errors=errors)
    limit = max(exceeded, key=lambda limit: limit.used / (limit.max or 1))
    return message(
        "overload.hard_limit",
        workload=name,
        errors=errors,
        limit=limit.title,
        where=limit.where,
        used=limit.used,
        maximum=limit.max,
    )


def list_failing_workloads(outcome: TrialOutcome, objectives: ServiceLevelObjectives) -> list[str]:
    """Return the workloads that have errors, violate a threshold or are overloaded in a trial."""
    if outcome.trial is None:
        return []
    violated = [
        each.name
        for each in objectives.list_violated_thresholds(outcome.threshold_estimates)
        if each.kind == "workload"
    ]
    return [
        name
        for name, workload in outcome.trial.metrics.workloads.items()
        if (workload.error_rate.value or 0.0) >= MIN_ERROR_RATE_FOR_FAILURE
        or name in violated
        or _detect_overload(outcome.trial, name)
    ]


def _detect_overload(trial: Trial, workload: str, margin: float = 0.0) -> _OverloadEvidence | None:
    """Look for signs that a workload overloads the system, such as a growing request backlog.

    Thresholds can miss an overload, because requests without a timeout wait instead of failing.
    Return None if there is no sign of overload.

    Args:
        trial: The trial to examine.
        workload: The name of the workload.
        margin: The fraction by which utilization could be higher with another seed.
    """
    metrics, spec = trial.metrics.workloads[workload], trial.scenario.load[workload]
    if spec.bulk is not None:
        return None
    if metrics.sent and not metrics.completed:
        errors = [error for error, _ in Counter(metrics.errors).most_common(2)]
        reason = message("overload.nothing_completed", workload=workload, errors=errors)
        return _OverloadEvidence(reason, MAX_LOG_METRIC_TO_THRESHOLD_RATIO)
    saturated = trial.find_saturated_resource(SATURATED_UTILIZATION)
    if spec.users is not None:
        # A closed loop builds no backlog. Once a resource is saturated, more users only wait.
        if saturated is None or _has_latency_threshold(trial, workload):
            return None
        reason = message("overload.saturated", resource=saturated.description)
        return _OverloadEvidence(
            reason, math.log(saturated.utilization / SATURATED_UTILIZATION) + 0.01
        )
    records = [record.workloads[workload] for record in trial.records]
    growth = measure_workload_backlog_growth(records, is_saturated=saturated is not None)
    if growth > MAX_BACKLOG_GROWTH_FRACTION:
        reason = message("overload.backlog", workload=workload, growth=growth)
        return _OverloadEvidence(reason, math.log1p(growth / MAX_BACKLOG_GROWTH_FRACTION))
    return _detect_queue_growth(trial, workload) or _detect_hardware_overload(trial, margin)


def _detect_unhealthy_tasks(trial: Trial) -> _OverloadEvidence | None:
    """Return evidence of overload if health check timeouts made a task unhealthy, or None.

    These short simulations do not replace unhealthy tasks, so the error rate would not show this.
    """
    if not (services := list_unhealthy_services(trial.records)):
        return None
    reason = message("overload.unhealthy", services=services)
    return _OverloadEvidence(reason, LOG_RATIO_FOR_UNHEALTHY_TASKS)


def _detect_credit_exhaustion(trial: Trial, margin: float) -> _OverloadEvidence | None:
    """Return evidence of overload if a burstable instance exceeds its CPU baseline, or None."""
    for node, ratio in compute_cpu_credit_burn_ratios(trial.metrics):
        if ratio * (1 + margin) > 1:
            reason = message("overload.cpu_credits", node=node.name, ratio=ratio)
            return _OverloadEvidence(reason, math.log(ratio * (1 + margin)))
    return None


def _detect_hardware_overload(trial: Trial, margin: float) -> _OverloadEvidence | None:
    scenario = trial.scenario
    # Background threads, jobs and bulk transfers saturate hardware at any request rate.
    if any(workload.bulk is not None for workload in scenario.load.values()) or any(
        service.work.background_threads or service.image.job_duration is not None
        for service in scenario.services.values()
    ):
        return None
    for candidate in trial.bottleneck_candidates:
        utilization = candidate.utilization * (1 + margin)
        if candidate.is_hardware_resource and utilization >= OVERLOADED_UTILIZATION:
            reason = message("overload.saturated", resource=candidate.description)
            return _OverloadEvidence(reason, math.log(utilization / OVERLOADED_UTILIZATION) + 0.01)
    return None


def _detect_queue_growth(trial: Trial, workload: str) -> _OverloadEvidence | None:
    """Check whether a workload publishes messages to a queue faster than they can be consumed.

    A short simulation has too few messages to show growth, so this compares mean rates instead.
    Return None if the consumers of every queue keep up.
    """
    scenario = trial.scenario
    if not scenario.queues:
        return None
    published_per_s: dict[str, float] = {}
    for name in dict.fromkeys((workload, *scenario.load)):
        spec = scenario.load[name]
        offered_rps = trial.metrics.workloads[name].offered_per_s.value or 0.0
        for made in RequestFanOut(scenario, spec.to, spec.from_, spec.route).list_calls():
            queue = made.call.publish
            if (
                made.expected_calls_per_request
                and queue is not None
                and (name == workload or queue in published_per_s)
            ):
                published_per_s[queue] = (
                    published_per_s.get(queue, 0.0) + offered_rps * made.expected_calls_per_request
                )
    for queue, rate in published_per_s.items():
        max_rate = sum(
            _estimate_max_messages_per_s(trial, name)
            for name in list_queue_consumers(scenario, queue)
        )
        growth = 1 - max_rate / rate if rate else 0.0
        if growth > 0:
            reason = message("overload.queue", queue=queue, growth=growth)
            return _OverloadEvidence(reason, math.log1p(growth / MAX_BACKLOG_GROWTH_FRACTION))
    return None


def _estimate_max_messages_per_s(trial: Trial, service: str) -> float:
    """Return the messages per second that all workers of a consumer service can process."""
    spec, tasks = trial.scenario.services[service], trial.model.tasks_of(service)
    handlers = list_route_handlers(spec)
    time_s = sum(each.share * (each.cpu.mean + each.io_wait.mean) for each in handlers) / PS_PER_S
    if any(call.wait for handler in handlers for call in handler.calls):
        # The time spent waiting for other services is only known from the simulation.
        pools = [
            record.resources[f"{task.name}/workers"] for record in trial.records for task in tasks
        ]
        busy_s = sum(pool.busy_ps for pool in pools) / PS_PER_S
        time_s = busy_s / max(1, sum(pool.waits for pool in pools))
    cpu_s = sum(each.share * each.cpu.mean for each in handlers) / PS_PER_S
    interval_s = max(time_s / spec.work.workers, cpu_s / (spec.work.threads or math.inf))
    return len(tasks) / interval_s if interval_s else math.inf


def _has_latency_threshold(trial: Trial, workload: str) -> bool:
    return any(
        each.metric == "latency" and fnmatchcase(workload, each.name)
        for each in parse_thresholds(trial.scenario)
    )
