"""Combines the runs of a case into a row of the failure matrix."""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from dataclasses import replace
from statistics import fmean

import numpy as np

from netsim.analysis.experiment.cases import Case
from netsim.analysis.experiment.observation import CaseRun, count_failed_async_calls
from netsim.analysis.experiment.rates import count_requests
from netsim.analysis.failure_matrix.screening import Prediction
from netsim.core.cause import Cause, CauseCode
from netsim.core.criteria import MAX_NEGLIGIBLE_FAILURES, MIN_RUNS_FOR_T_INTERVAL
from netsim.core.messages import message
from netsim.core.stats.intervals import compute_poisson_interval
from netsim.core.time_units import PS_PER_S
from netsim.results.metrics.failovers import compute_failover_metrics
from netsim.results.metrics.outage import MIN_REQUESTS_PER_ERROR_RATE_WINDOW, ServedRequestHistory
from netsim.results.metrics.recovery import get_fault_and_next_fault_times_ps
from netsim.results.schema.base import SampledEstimate
from netsim.results.schema.causes import EventCauses
from netsim.results.schema.failure_matrix import (
    FailureImpact,
    MatrixOutcome,
)
from netsim.results.schema.thresholds import ThresholdResult
from netsim.scenario.fan_out import list_unreached_services
from netsim.scenario.schema.root import Scenario

ERROR_RATE_TIMELINE_STEP_COUNT = 40
#: With too few runs for a t interval, one run is assumed to be within this factor of the mean.
#: "Failure matrix" in docs/validation.md says how often that holds.
SINGLE_RUN_ERROR_FACTOR = 3.0


def build_failure_matrix_row(
    case: Case, runs: Sequence[CaseRun], required_runs: int = 1
) -> FailureImpact:
    """Summarize the runs of one node failure or update as a row of the failure matrix.

    It is not `unaffected` with fewer than `required_runs`, or if any run lost several requests.
    """
    records = [run.record for run in runs]
    event = compute_failover_metrics(records)[0]
    failed = [run.impact.failed_requests for run in runs]
    outcome: MatrixOutcome = event.outcome or "degraded"
    explained = {name: getattr(event, name) for name in EventCauses.model_fields}
    async_calls = fmean(map(count_failed_async_calls, records))
    if outcome == "recovered" and fmean(failed) < 0.5 and max(failed) <= MAX_NEGLIGIBLE_FAILURES:
        explained = dict(EventCauses.without_failures(next(iter(event.other_causes), None), None))
        is_in_doubt = event.jobs or event.sessions or len(runs) < required_runs
        outcome = "recovered" if is_in_doubt or round(async_calls) else "unaffected"
    outages_s = [each or 0.0 for each in event.outage_s.samples]
    problems = [run.impact.problem for run in runs]
    # One failure makes a whole window an outage.
    gap_s = records[0].duration_ps / PS_PER_S / max(1, count_requests(records[0]))
    buckets_s = [
        each.outage_bucket_duration_ps / PS_PER_S for each in records[0].workloads.values()
    ]
    window_s = max(*buckets_s, MIN_REQUESTS_PER_ERROR_RATE_WINDOW * gap_s) if buckets_s else 0.0
    return FailureImpact(
        **dict(case.description),
        outcome=outcome,
        errors_for_s=_estimate(outages_s, sum(failed), window_s),
        failed_requests=_estimate(failed, sum(failed), 1),
        failed_async_calls=async_calls,
        phases=event.phases,
        longest_phase=event.longest_phase,
        jobs=event.jobs,
        sessions=event.sessions,
        is_ongoing=any(problem and problem.code == "unserved" for problem in problems),
        observed_s=round(max(run.observed_s for run in runs), 1),
        **explained,
        error_rates=_compute_error_rates(runs),
    )


def build_screened_row(case: Case, prediction: Prediction) -> FailureImpact:
    """Return the row of a case that was not simulated."""
    unknown = SampledEstimate(reason=message("matrix.screened"))
    return FailureImpact(
        **dict(case.description),
        method="screened",
        screening=prediction.screening,
        imbalance=prediction.imbalance,
        outcome=prediction.outcome,
        errors_for_s=unknown,
        failed_requests=unknown,
        is_ongoing=prediction.is_ongoing,
        observed_s=0.0,
        simulated_fraction=0.0,
        **dict(EventCauses.without_failures(prediction.cause, prediction.cause)),
    )


def mark_unreached_services(
    rows: Iterable[FailureImpact], scenario: Scenario
) -> tuple[FailureImpact, ...]:
    """Return the rows, with `not_simulated` for harmless updates of services without traffic."""
    unreached = list_unreached_services(scenario)
    return tuple(
        row.model_copy(update={"outcome": "not_simulated"})
        if row.kind == "update"
        and row.target in unreached
        and row.outcome == ("unaffected" if row.method == "simulated" else "recovered")
        else row
        for row in rows
    )


def is_missed(check: ThresholdResult) -> bool:
    """Return whether a check fails, or is undecided with a value beyond its limit."""
    return check.status == "fail" or (check.status == "inconclusive" and (check.margin or 0) < 0)


def add_thresholds(row: FailureImpact, checks: Sequence[ThresholdResult]) -> FailureImpact:
    """Return a row with the checks of the state after its event, degraded if any is missed."""
    update: dict[str, object] = {"thresholds": tuple(checks)}
    if missed := [each for each in checks if is_missed(each)]:
        # The reason of an undecided value is about its precision, and not about the swarm.
        first = min(missed, key=lambda each: each.status != "fail")
        is_imprecise = first.status == "inconclusive" and first.value is not None
        text = message(
            "matrix.thresholds_unmet",
            thresholds=[each.text for each in missed],
            is_certain=first.status == "fail",
            reason=None if is_imprecise else first.reason,
        )
        if cause := row.outcome_cause:
            text = message("cause.several", causes=[cause.message, text])
        if row.outcome in ("recovered", "unaffected"):
            update["outcome"] = "degraded"
            # A past outage does not explain a missed threshold, but continuing kills do.
            cause = cause if cause and cause.code == CauseCode.HEALTH_CHECK else None
        code, where = (cause.code, cause.where) if cause else (CauseCode.THRESHOLD, row.target)
        update["outcome_cause"] = cause = Cause(code=code, where=where, message=text)
        if not row.errors_by_cause:
            update |= dict(EventCauses.without_failures(cause, cause))
    return row.model_copy(update=update)


def _estimate(samples: Sequence[float], count: float, resolution: float) -> SampledEstimate:
    """Estimate the mean impact of a failure, such as its outage time, over several runs.

    The confidence interval is at least as wide as that of a Poisson count of the failed requests. A
    few runs with small counts can agree by chance, which would make a t interval too narrow.

    Args:
        samples: The impact in each run.
        count: The number of failed requests in all runs.
        resolution: How much one failed request would add to a sample. It sets the width of the
            interval if no request failed.
    """
    mean = SampledEstimate.from_samples(samples)
    unit = (sum(samples) / count if count and sum(samples) else resolution) / len(samples)
    low, high = (unit * bound for bound in compute_poisson_interval(count * any(samples)))
    if len(samples) >= MIN_RUNS_FOR_T_INTERVAL:
        low, high = min(low, mean.low or 0.0), max(high, mean.high or 0.0)
    else:
        value, factor = fmean(samples), SINGLE_RUN_ERROR_FACTOR ** (1 / math.sqrt(len(samples)))
        low, high = min(low, value / factor, *samples), max(high, value * factor)
    return replace(mean, low=low, high=high, reason=None)


def _compute_error_rates(runs: Sequence[CaseRun]) -> tuple[float, ...]:
    """Return the error rate over time after a node failure or update, pooled over all runs.

    The observed period is divided into `ERROR_RATE_TIMELINE_STEP_COUNT` equal intervals.
    """
    step_ps = round(max(run.observed_s for run in runs) * PS_PER_S / ERROR_RATE_TIMELINE_STEP_COUNT)
    counts = np.zeros((ERROR_RATE_TIMELINE_STEP_COUNT, 2))
    for run in runs:
        at_ps, _ = get_fault_and_next_fault_times_ps(run.record, 0)
        lowered = {each.workload for each in run.record.rate_steps}
        starts_ps = range(at_ps, at_ps + ERROR_RATE_TIMELINE_STEP_COUNT * step_ps, step_ps)
        for name, workload in run.record.workloads.items():
            history = ServedRequestHistory.from_record(workload)
            own = np.array([history.count_demand_and_unserved(x, x + step_ps) for x in starts_ps])
            if name in lowered and (rate := run.scenario.load[name].rate):
                # The requests that were not sent would have succeeded.
                own[:, 0] = np.maximum(own[:, 1], rate.peak_per_s * step_ps / PS_PER_S)
            counts += own
    return tuple(round(unserved / (demand or 1), 4) for demand, unserved in counts.tolist())
