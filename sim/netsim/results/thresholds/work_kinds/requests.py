"""Requests, which a client waits for."""

from __future__ import annotations

from collections.abc import Collection, Iterator

from netsim.core.criteria import MAX_ERROR_RATE
from netsim.core.stats.intervals import estimate_mean
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.records.columns import TotalColumn
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.place import Place
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.thresholds.accounts import is_error_burst, judge_backlog, judge_no_fault_errors
from netsim.results.thresholds.recovery import judge_recovery
from netsim.results.thresholds.verdict import (
    judge_default_error_rate,
)
from netsim.results.thresholds.work_kinds.base import WorkKind, has_failure
from netsim.scenario.schema.root import Scenario
from netsim.scenario.thresholds import parse_thresholds


class Requests(WorkKind):
    """The workloads under `load`."""

    place_kind = "workload"
    noun = "workload"
    is_noticed_by_users = True

    def list_names(self, scenario: Scenario) -> Collection[str]:
        """Return the workloads."""
        return scenario.load

    def list_default_checks(self, metrics: RunMetrics) -> Iterator[ThresholdResult]:
        """Yield the checks of each workload's errors, recovery and backlog."""
        for name in metrics.model.scenario.load:
            yield from _judge_workload(name, metrics)


def _judge_workload(name: str, metrics: RunMetrics) -> list[ThresholdResult]:
    """Judge a workload's errors, its recovery from events and its backlog."""
    scenario = metrics.model.scenario
    place = Place("workload", name)
    has_events = scenario.has_events
    has_explicit_error_limit = _has_explicit_error_limit(scenario, name)

    verdicts: list[ThresholdResult] = []
    if not has_explicit_error_limit:
        verdicts += _judge_undisturbed_errors(place, metrics)
    if has_events and not has_failure(verdicts):
        recovery = judge_recovery(place, metrics, metrics.failovers)
        if recovery is not None:
            verdicts.append(recovery)
    if has_events and not has_explicit_error_limit:
        verdicts = _recheck_errors_after_recovery(place, metrics, verdicts)

    if not scenario.load[name].rate:
        return verdicts  # Only requests that arrive at a fixed rate can pile up.
    if not has_failure(verdicts):
        return verdicts + judge_backlog(place, metrics)
    if has_events:
        return verdicts
    # Requests that time out leave no backlog, so its absence is no sign of health here.
    return verdicts + [each for each in judge_backlog(place, metrics) if each.status == "fail"]


def _has_explicit_error_limit(scenario: Scenario, name: str) -> bool:
    """Return whether the scenario limits a workload's errors, which replaces the default limit."""
    return any(
        threshold.limits_error_rate and name in threshold.filter_matching_names([name])
        for threshold in parse_thresholds(scenario)
    )


def _judge_undisturbed_errors(place: Place, metrics: RunMetrics) -> list[ThresholdResult]:
    """Judge a workload's error rate before the first event, or in the whole run without events."""
    scenario = metrics.model.scenario
    name = place.name
    has_events = scenario.has_events
    if has_events:
        rates = [_measure_undisturbed_error_rate(scenario, run, name) for run in metrics.records]
        rate = estimate_mean(rates)
        is_burst = is_error_burst(rates)
    else:
        rate = metrics.workloads[name].error_rate
        is_burst = False
    # It is normal that no request ends before an early event, or during a long transfer.
    may_lack_data = has_events or scenario.load[name].bulk is not None
    if rate.value is None and may_lack_data:
        return []
    runs = len(metrics.records)
    return [judge_default_error_rate(place, rate, scenario, runs, is_burst=is_burst)]


def _measure_undisturbed_error_rate(
    scenario: Scenario, record: RunRecord, name: str
) -> float | None:
    """Return the error rate of the requests that ended before the first event, if any did."""
    workload = record.workloads[name]
    slice_count = scenario.undisturbed_ps // workload.slice_ps
    totals = workload.request_totals_by_end_slice[:slice_count, TotalColumn.ENDED]
    completed, failed = totals.sum(axis=0).tolist()
    total = completed + failed
    if scenario.load[name].bulk is not None:  # The transfers that are still running count too.
        total = max(total, int(workload.outcome_counts_by_start_slice[:slice_count].sum()))
    return failed / total if total else None


def _recheck_errors_after_recovery(
    place: Place, metrics: RunMetrics, verdicts: list[ThresholdResult]
) -> list[ThresholdResult]:
    """Return the verdicts, with the one on errors replaced if too many remain after the recovery.

    Each run may be within its sampling error of the usual error rate, and their mean still too
    high. That only needs checking if everything else looks fine.
    """
    if any(event.outcome != "recovered" for event in metrics.failovers):
        return verdicts
    if any(verdict.status != "pass" for verdict in verdicts):
        return verdicts
    no_fault_errors = judge_no_fault_errors(place, metrics)
    if any((verdict.value or 0) > MAX_ERROR_RATE for verdict in no_fault_errors):
        return no_fault_errors + [verdict for verdict in verdicts if verdict.kind != "errors"]
    return verdicts
