"""The thresholds that apply although the scenario does not list them.

They keep a run from passing while its requests fail, a backlog grows, clients never recover from a
fault or a rolling update does not complete. `thresholds: []` turns them off.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from statistics import fmean

import numpy as np

from netsim.core.criteria import MAX_ERROR_RATE
from netsim.core.messages import message
from netsim.core.stats.intervals import estimate_mean
from netsim.network.limits.max_connections import enforced_connection_limits
from netsim.network.model.entities import Model
from netsim.network.path.unreachable_tasks import FINDING_UNREACHABLE_TASKS
from netsim.results.findings import collect_findings
from netsim.results.measured_load import explain_possible_overload
from netsim.results.metrics.failovers import is_superseded
from netsim.results.metrics.health_checks import list_unhealthy_services
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.records.accounts import BACKGROUND_KINDS, Place
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.failovers import FailoverMetrics
from netsim.results.schema.thresholds import Status, ThresholdResult
from netsim.results.thresholds.accounts import is_error_burst, judge_backlog, judge_calm_errors
from netsim.results.thresholds.recovery import judge_recovery
from netsim.results.thresholds.saturation import judge_capacity, judge_cpu_credits
from netsim.results.thresholds.verdict import (
    build_condition_verdict,
    judge_default_error_rate,
)
from netsim.scenario.call_graph import iter_endpoint_calls
from netsim.scenario.findings import Finding
from netsim.scenario.open_load import split_endpoints_by_load
from netsim.scenario.schema.root import Scenario
from netsim.scenario.thresholds import parse_thresholds

_LIMITS_WITH_ASSUMED_DEFAULTS = ("connections", "open-files")
#: The finding for a task that dockerd rejects, although the simulation starts it.
_FINDING_REJECTED_TASK = "cpu.limit"


def evaluate_implicit_thresholds(metrics: RunMetrics) -> list[ThresholdResult]:
    """Evaluate the default checks that apply although the scenario does not list them.

    If netsim had to assume the load, only the deployment is checked, because an assumption must not
    fail a run.
    """
    scenario = metrics.model.scenario
    if not scenario.has_implicit_thresholds:
        return []
    warnings = (warning for record in metrics.records for warning in record.warnings)
    findings = collect_findings(metrics.measured_model, warnings)
    return [
        *(() if scenario.is_load_assumed else _judge_load(metrics, findings)),
        *(_fail_limit(each) for each in findings if each.code == _FINDING_REJECTED_TASK),
        *_judge_rollouts(scenario, metrics.records),
    ]


def _judge_load(metrics: RunMetrics, findings: Sequence[Finding]) -> Iterator[ThresholdResult]:
    scenario = metrics.model.scenario
    for name in scenario.load:
        yield from _judge_workload(name, metrics)
    for name in scenario.sessions:
        yield _judge_sessions_stay_connected(name, metrics, metrics.failovers)
    places = [Place("queue", name) for name in scenario.queues]
    places += (
        Place.of_call(scenario, by, x) for _, by, x in iter_endpoint_calls(scenario) if not x.wait
    )
    for place in dict.fromkeys(places):
        yield from judge_backlog(place, metrics)
        if place.kind in BACKGROUND_KINDS:
            yield from _judge_background_errors(place, metrics)
    yield from judge_cpu_credits(metrics)
    exceeded = list(_list_exceeded_limits(metrics.measured_model, findings))
    if not exceeded and (survivors := metrics.surviving_model) and survivors.down_nodes:
        exceeded += _list_exceeded_limits(survivors, collect_findings(survivors))
    yield from exceeded
    for name in sorted(split_endpoints_by_load(scenario)[0]):
        yield from judge_backlog(Place("service", name), metrics)
    yield from judge_capacity(metrics)
    unhealthy = list_unhealthy_services(metrics.records)
    if unhealthy and not (scenario.faults or scenario.operations):
        reason = message("overload.unhealthy", services=unhealthy)
        yield build_condition_verdict("health", "healthy", message("implicit.healthy"), reason)
    if finding := next((each for each in findings if each.code == FINDING_UNREACHABLE_TASKS), None):
        yield build_condition_verdict(
            "reachability", "reachable", message("implicit.reachable"), finding.detail
        )
    for each in findings:
        if each.detail.code == "scenario.proxy_without_calls":
            proxy = each.detail.params["proxy"]
            condition = message("implicit.forwards", proxy=proxy)
            reason = message("implicit.no_calls")
            yield build_condition_verdict(
                "upstreams", f"services.{proxy}.upstreams", condition, reason, "inconclusive"
            )
    if risk := explain_possible_overload(metrics):
        yield build_condition_verdict(
            "calibration", "headroom", message("implicit.headroom"), risk, "inconclusive"
        )


def _judge_background_errors(place: Place, metrics: RunMetrics) -> list[ThresholdResult]:
    verdicts = judge_calm_errors(place, metrics)
    if metrics.list_accounts(place) and all(each.status != "fail" for each in verdicts):
        recovery = judge_recovery(place, metrics, metrics.failovers)
        if recovery and recovery.status != "pass":
            verdicts.append(recovery)
    return verdicts


def _judge_workload(name: str, metrics: RunMetrics) -> list[ThresholdResult]:
    scenario = metrics.model.scenario
    place = Place("workload", name)
    verdicts = []
    load = scenario.load[name]
    has_events = bool(scenario.faults or scenario.operations)
    rate = metrics.workloads[name].error_rate
    is_burst = False
    if has_events:
        rates = [_measure_undisturbed_error_rate(scenario, run, name) for run in metrics.records]
        rate = estimate_mean(rates)
        is_burst = is_error_burst(rates)
    is_replaced = any(
        each.metric == "errors" and name in each.filter_matching_names([name])
        for each in parse_thresholds(scenario)
    )
    if not is_replaced and (rate.value is not None or (load.bulk is None and not has_events)):
        runs = len(metrics.records)
        verdicts.append(judge_default_error_rate(place, rate, scenario, runs, is_burst=is_burst))
    if has_events and all(each.status != "fail" for each in verdicts):
        verdicts += filter(None, [judge_recovery(place, metrics, metrics.failovers)])
    is_repaired = has_events and all(each.outcome == "recovered" for each in metrics.failovers)
    if is_repaired and not is_replaced and all(each.status == "pass" for each in verdicts):
        # Each run may be within its noise of the usual error rate, and their mean still too high.
        later = judge_calm_errors(place, metrics)
        if any((each.value or 0) > MAX_ERROR_RATE for each in later):
            verdicts = later + [each for each in verdicts if each.kind != "errors"]
    has_failed = any(each.status == "fail" for each in verdicts)
    if load.rate and not (has_failed and has_events):
        backlog = judge_backlog(place, metrics)
        # Requests that time out leave no backlog, which is no sign of health.
        verdicts += (each for each in backlog if each.status == "fail" or not has_failed)
    return verdicts


def _measure_undisturbed_error_rate(
    scenario: Scenario, record: RunRecord, name: str
) -> float | None:
    workload = record.workloads[name]
    before = workload.request_totals_by_end_slice[: scenario.undisturbed_ps // workload.slice_ps]
    completed, failed = before[:, :2].sum(axis=0).tolist()
    return failed / (completed + failed) if completed + failed else None


def _judge_sessions_stay_connected(
    name: str, metrics: RunMetrics, events: Sequence[FailoverMetrics]
) -> ThresholdResult:
    """Check that the long-lived connections (sessions) of the workload `name` stay connected.

    The check fails if more than 1% are disconnected just before the first fault or operation, or at
    the end of the run. It is inconclusive if they may still be recovering from one of `events`.
    """
    scenario = metrics.model.scenario
    violation = None
    is_final = True
    runs = [record.sessions[name] for record in metrics.records]
    for at_ps in (scenario.duration, scenario.undisturbed_ps):
        fraction = fmean(
            np.sum((run.outages_ps[:, 0] < at_ps) & (run.outages_ps[:, 2] >= at_ps)) / run.count
            for run in runs
        )
        if fraction > MAX_ERROR_RATE:
            is_before = at_ps < scenario.duration
            is_final = is_before or not events or any(e.outcome == "not_recovered" for e in events)
            violation = message(
                "sessions.not_connected", fraction=fraction, is_before=is_before, is_final=is_final
            )
    condition = message("sessions.connected", workload=name)
    status: Status = "fail" if is_final else "inconclusive"
    return build_condition_verdict(
        "sessions",
        f"sessions.{name}.connected",
        condition,
        violation,
        status,
        place=Place("session", name),
    )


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
    return map(_fail_limit, exceeded.values())


def _fail_limit(finding: Finding) -> ThresholdResult:
    condition = message("implicit.limit", limit=finding.code)
    return build_condition_verdict("limit", f"limits.{finding.code}", condition, finding.detail)


def _judge_rollouts(scenario: Scenario, records: Sequence[RunRecord]) -> Iterator[ThresholdResult]:
    """Judge whether the rolling updates and the scaling of each service completed in every run."""
    rollouts = (
        (verb, service)
        for operation in scenario.operations
        for verb, services in (("update", operation.update), ("scale", operation.scale))
        for service in services or ()
    )
    for verb, service in dict.fromkeys(rollouts):
        events = [
            (record, index)
            for record in records
            for index, event in enumerate(record.failovers[: len(record.outcomes)])
            if (event["kind"], event["target"]) == (verb, service)
        ]
        outcomes = [record.outcomes[index] for record, index in events]
        failed = (each for each in outcomes if each.state == "not_recovered" or each.is_rolled_back)
        cause = next((each.cause.message for each in failed if each.cause), None)
        is_running = any("replaced_s" in each.missed_milestones for each in outcomes)
        if events and not (cause or is_running) and all(is_superseded(*each) for each in events):
            continue  # The scenario itself cancels it.
        yield build_condition_verdict(
            "rollout",
            f"services.{service}.{verb}d",
            message("implicit.rollout", verb=verb, service=service),
            cause or (message("implicit.rollout_in_progress", verb=verb) if is_running else None),
            "fail" if cause else "inconclusive",
            place=Place("service", service),
        )
