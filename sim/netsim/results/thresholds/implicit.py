"""The thresholds that apply although the scenario does not list them.

They keep a run from passing while its requests fail, a backlog grows, clients never recover from a
fault or a rolling update does not complete. `thresholds: []` turns them off.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from statistics import fmean

import numpy as np

from netsim.core.messages import Message, message
from netsim.core.stats.intervals import Estimate, estimate_mean
from netsim.network.limits.max_connections import enforced_connection_limits
from netsim.network.model.entities import Model
from netsim.network.path.unreachable_tasks import FINDING_UNREACHABLE_TASKS
from netsim.results.criteria import MAX_ERROR_RATE, SATURATED_UTILIZATION
from netsim.results.findings import collect_findings
from netsim.results.measured_load import explain_possible_overload
from netsim.results.metrics.backlog import MAX_BACKLOG_GROWTH_FRACTION, measure_overload_fraction
from netsim.results.metrics.cpu_credits import compute_cpu_credit_burn_ratios
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.metrics.sessions import MAX_DISCONNECTED_SESSION_FRACTION
from netsim.results.records.run_record import RecoveryOutcome, RunRecord
from netsim.results.schema.failovers import FailoverMetrics
from netsim.results.schema.thresholds import Status, ThresholdResult
from netsim.results.thresholds.recovery import judge_recovery
from netsim.results.thresholds.verdict import (
    build_condition_verdict,
    judge_estimate_against_threshold,
)
from netsim.scenario.findings import Finding
from netsim.scenario.schema.root import Scenario
from netsim.scenario.thresholds import Threshold, parse_thresholds

#: A message queue must grow by this many standard deviations of a Poisson count.
MIN_QUEUE_GROWTH_Z_SCORE = 3.0
_LIMITS_WITH_ASSUMED_DEFAULTS = ("connections", "open-files")


def evaluate_implicit_thresholds(metrics: RunMetrics) -> list[ThresholdResult]:
    """Evaluate the default checks that apply although the scenario does not list them.

    They cover failed requests, growing backlogs, recovery from faults, capacity limits and rolling
    updates. If netsim had to assume the load, only rolling updates are checked, because an
    assumption must not fail a run.
    """
    scenario = metrics.model.scenario
    if not scenario.has_implicit_thresholds:
        return []
    verdicts: list[ThresholdResult] = []
    events = metrics.failovers
    warnings = (warning for record in metrics.records for warning in record.warnings)
    findings = collect_findings(metrics.measured_model, warnings)
    if not scenario.is_load_assumed:
        for name in scenario.load:
            verdicts += _judge_workload(name, metrics, events)
        verdicts += (
            _judge_sessions_stay_connected(name, metrics, events) for name in scenario.sessions
        )
        if (risk := explain_possible_overload(metrics)) and all(
            each.status != "fail" for each in verdicts
        ):
            condition = message("implicit.headroom")
            verdicts.append(build_condition_verdict("headroom", condition, risk, "inconclusive"))
        verdicts += _judge_message_queue_growth(scenario, metrics.records)
        verdicts += _judge_cpu_credits(metrics)
        verdicts += _list_exceeded_limits(metrics.model, findings)
        if all(each.status != "fail" for each in verdicts):
            verdicts += _judge_reachability(scenario, findings)
    verdicts += _judge_rolling_updates(scenario, metrics.records)
    return verdicts


def _judge_workload(
    name: str, metrics: RunMetrics, events: Sequence[FailoverMetrics]
) -> Iterator[ThresholdResult]:
    scenario = metrics.model.scenario
    error_limits = _list_error_rate_limits(scenario, name)
    if not error_limits:
        for verdict in _judge_error_rate(name, metrics):
            yield verdict
            if verdict.status == "fail":  # Requests that time out leave no backlog to find.
                return
    if scenario.faults or scenario.operations:
        yield from filter(None, [judge_recovery(name, metrics, events)])
    # Requests without a timeout wait instead of failing, so a strict limit on errors misses them.
    accepts_overload = min(error_limits, default=0) > MAX_ERROR_RATE
    if scenario.load[name].rate and not accepts_overload and scenario.undisturbed_ps:
        yield _judge_backlog(name, metrics)


def _list_error_rate_limits(scenario: Scenario, name: str) -> list[float]:
    """Return the error rate limits that the scenario's thresholds set for the workload `name`.

    A threshold on the number of failed requests (`failed`) contributes an infinite limit.
    """
    return [
        each.limit if each.metric == "errors" else math.inf
        for each in parse_thresholds(scenario)
        if each.metric in ("errors", "failed") and name in each.filter_matching_names([name])
    ]


def _judge_reachability(
    scenario: Scenario, findings: Sequence[Finding]
) -> Iterator[ThresholdResult]:
    """Yield a failed verdict if `findings` reports that some tasks cannot be reached.

    There is no verdict if every workload has its own threshold on errors or failed requests.
    """
    finding = next((each for each in findings if each.code == FINDING_UNREACHABLE_TASKS), None)
    if finding and not all(_list_error_rate_limits(scenario, name) for name in scenario.load):
        yield build_condition_verdict("reachable", message("implicit.reachable"), finding.detail)


def _judge_error_rate(name: str, metrics: RunMetrics) -> Iterator[ThresholdResult]:
    """Check the error rate of the workload `name` against the default limit.

    With faults or operations, only the undisturbed period before them counts.
    """
    scenario, records = metrics.model.scenario, metrics.records
    has_events = bool(scenario.faults or scenario.operations)
    estimate = metrics.workloads[name].error_rate
    if has_events:
        estimate = estimate_mean(
            _measure_undisturbed_error_rate(scenario, record, name) for record in records
        ).clip(0, 1)
    if estimate.value is None and (has_events or scenario.load[name].bulk is not None):
        return
    if estimate.low is None:  # A single run has no interval, so its value decides.
        estimate = Estimate(estimate.value, estimate.value, estimate.value, estimate.reason)
    text = f"{name}.errors < {MAX_ERROR_RATE:.0%}"
    threshold = Threshold(text, "workload", name, "errors", "", "<", MAX_ERROR_RATE)
    verdict = judge_estimate_against_threshold(threshold, estimate, len(records))
    condition = message("implicit.errors", threshold=text, has_events=has_events)
    yield verdict.model_copy(update={"implicit": condition})


def _measure_undisturbed_error_rate(
    scenario: Scenario, record: RunRecord, name: str
) -> float | None:
    workload = record.workloads[name]
    before = workload.request_totals_by_end_slice[: scenario.undisturbed_ps // workload.slice_ps]
    completed, failed = before[:, :2].sum(axis=0).tolist()
    return failed / (completed + failed) if completed + failed else None


def _judge_backlog(name: str, metrics: RunMetrics) -> ThresholdResult:
    """Fail if a workload's requests pile up before the first fault or operation."""
    scenario = metrics.model.scenario
    growth = measure_overload_fraction(
        [record.workloads[name] for record in metrics.records],
        scenario.undisturbed_ps,
        is_saturated=(metrics.bottleneck.utilization.value or 0) >= SATURATED_UTILIZATION,
    )
    violation = message("overload.backlog", workload=name, growth=growth)
    return build_condition_verdict(
        f"{name}.sustained",
        message("implicit.sustained", workload=name),
        violation if growth > MAX_BACKLOG_GROWTH_FRACTION else None,
    )


def _judge_sessions_stay_connected(
    name: str, metrics: RunMetrics, events: Sequence[FailoverMetrics]
) -> ThresholdResult:
    """Check that the long-lived connections (sessions) of the workload `name` stay connected.

    The check fails if more than 1% are disconnected just before the first fault or operation, or at
    the end of the run. It is inconclusive if they may still be recovering from one of `events`.
    """
    scenario, violation, is_final = metrics.model.scenario, None, True
    runs = [record.sessions[name] for record in metrics.records]
    for at_ps in (scenario.duration, scenario.undisturbed_ps):
        fraction = fmean(
            np.sum((run.outages_ps[:, 0] < at_ps) & (run.outages_ps[:, 2] >= at_ps)) / run.count
            for run in runs
        )
        if fraction > MAX_DISCONNECTED_SESSION_FRACTION:
            is_before = at_ps < scenario.duration
            is_final = is_before or not events or any(e.outcome == "not_recovered" for e in events)
            violation = message(
                "sessions.not_connected", fraction=fraction, is_before=is_before, is_final=is_final
            )
    condition = message("sessions.connected", workload=name)
    status: Status = "fail" if is_final else "inconclusive"
    return build_condition_verdict(f"sessions.{name}.connected", condition, violation, status)


def _judge_message_queue_growth(
    scenario: Scenario, records: Sequence[RunRecord]
) -> Iterator[ThresholdResult]:
    """Fail for each message queue that ends a run much deeper than it was on average."""
    for name in () if scenario.faults or scenario.operations else scenario.queues:
        queues = [record.queues[name] for record in records]
        published = fmean(queue.published for queue in queues)
        # A queue that grows steadily ends half of its growth above its mean depth.
        gained = 2 * fmean(queue.depth_at_end_of_run - queue.depth_mean for queue in queues)
        noise = MIN_QUEUE_GROWTH_Z_SCORE * math.sqrt(2 * published / len(records))
        violation = None
        if published and gained > max(noise, MAX_BACKLOG_GROWTH_FRACTION * published):
            violation = message("overload.queue", queue=name, growth=min(1.0, gained / published))
        condition = message("implicit.queue", queue=name)
        yield build_condition_verdict(f"queues.{name}.sustained", condition, violation)


def _judge_cpu_credits(metrics: RunMetrics) -> Iterator[ThresholdResult]:
    """Yield a verdict on the CPU credits of each group of burstable cloud instances.

    A group fails if a node's CPU utilization exceeds the baseline that its instance type sustains.
    """
    for node, ratio in compute_cpu_credit_burn_ratios(metrics):
        violation = message("overload.cpu_credits", node=node.name, ratio=ratio)
        condition = message("implicit.cpu_credits", group=node.group)
        name = f"nodes.{node.group}.cpu_credits"
        yield build_condition_verdict(name, condition, violation if ratio > 1 else None)


def _list_exceeded_limits(model: Model, findings: Sequence[Finding]) -> Iterator[ThresholdResult]:
    """Yield a failed verdict for each kind of exceeded capacity limit, such as a conntrack table.

    Usage is predicted by formulas, so a limit fails even if a run is too short to reach it.
    """
    certain = {limit.detail for limit in enforced_connection_limits(model)}
    exceeded = {
        finding.code: finding
        for finding in reversed(findings)
        if finding.is_exceeded_limit
        and (finding.code not in _LIMITS_WITH_ASSUMED_DEFAULTS or finding.detail in certain)
    }
    for code, finding in exceeded.items():
        condition = message("implicit.limit", limit=code)
        yield build_condition_verdict(f"limits.{code}", condition, finding.detail)


def _judge_rolling_updates(
    scenario: Scenario, records: Sequence[RunRecord]
) -> Iterator[ThresholdResult]:
    """Judge whether the rolling updates of each service completed in every run."""
    for service in dict.fromkeys(name for op in scenario.operations for name in op.update or ()):
        outcomes = [
            outcome
            for record in records
            for event, outcome in zip(record.failovers, record.outcomes, strict=False)
            if event["fault"] == f"update {service}"
        ]
        causes = [each.cause for each in outcomes if each.cause and _has_update_failed(each)]
        violation: Message | None = causes[0].message if causes else None
        if not causes and any("replaced_s" in each.missed_milestones for each in outcomes):
            violation = message("implicit.update_in_progress")
        yield build_condition_verdict(
            f"services.{service}.updated",
            message("implicit.update", service=service),
            violation,
            "fail" if causes else "inconclusive",
        )


def _has_update_failed(outcome: RecoveryOutcome) -> bool:
    return outcome.state == "not_recovered" or outcome.is_rolled_back
