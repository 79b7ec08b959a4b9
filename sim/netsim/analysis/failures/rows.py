"""Combines the runs of a case into a row of the failure matrix."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace

import numpy as np

from netsim.analysis.experiment.case import Case
from netsim.analysis.experiment.observation import CaseRun
from netsim.analysis.experiment.rates import count_requests
from netsim.analysis.failures.screening import Prediction
from netsim.core.criteria import MIN_RUNS_FOR_T_INTERVAL
from netsim.core.grouping import sum_by_key
from netsim.core.messages import message
from netsim.core.stats.intervals import compute_poisson_interval
from netsim.core.time_units import PS_PER_S
from netsim.network.model.swarm_constants import load_swarm_constants
from netsim.results.impact.history import MIN_REQUESTS_PER_ERROR_RATE_WINDOW, History
from netsim.results.impact.outcome import (
    Circumstances,
    ClientImpact,
    classify,
    is_negligible,
    summarize_interruptions,
)
from netsim.results.impact.recovery import get_fault_and_next_fault_times_ps
from netsim.results.metrics.event_series import measure_event_series
from netsim.results.metrics.failovers import summarize_event
from netsim.results.metrics.one_run import measure_typical_timeline
from netsim.results.records.accounts import WORK_KINDS
from netsim.results.records.recovery_steps import BALANCER_CHECK_SETTING, HEARTBEAT_SETTING
from netsim.results.records.run_record import RecoveryOutcome
from netsim.results.schema.base import SampledEstimate
from netsim.results.schema.causes import EventCauses, ExplainedEvent
from netsim.results.schema.event_series import EventSeries
from netsim.results.schema.failure_matrix import (
    FailureImpact,
)
from netsim.results.schema.phases import PhaseKind
from netsim.results.schema.place import Place

ERROR_RATE_TIMELINE_STEP_COUNT = 40
#: Some member probes a given node within this many intervals, with a probability of 1 - e^-3 = 95%
#: (Das et al., SWIM, DSN 2002).
PROBES_TO_FIND_NODE = 3


def build_failure_matrix_row(
    case: Case, runs: Sequence[CaseRun], known: Circumstances
) -> FailureImpact:
    """Summarize the runs of a case as a row of the failure matrix."""
    impacts = [run.impact for run in runs]
    records = [run.record for run in runs]
    target = case.description.target
    event = summarize_event(records, 0, impacts, target)
    ending = classify(impacts, known)
    fields = {name: getattr(event, name) for name in ExplainedEvent.model_fields}
    share = runs[0].load_share
    series = measure_event_series(
        runs[0].scenario, records, 0, event.harms, 1 / runs[0].counted_share
    )
    fields["series"] = _scale_series(series, 1 / share) if series and share < 1 else series
    is_harmless = is_negligible([each.failed for each in impacts]) and event.outcome == "recovered"
    if not event.errors_by_cause or is_harmless:
        cause = ending.outcome_cause or next(iter(event.other_causes), None)
        fields |= dict(EventCauses.without_failures(cause, None))
    else:
        run = measure_typical_timeline(records, 0, impacts, target)
        fields["typical_timeline"] = run and run.model_copy(update={"milestones_s": {}})
    fields |= ending.to_row_fields()
    if sample := runs[0].sample:
        fields |= {"steps": (sample.steps, sample.all_steps), "simulated_fraction": sample.share}
    return FailureImpact(
        **dict(case.description),
        **fields,
        method=known.method,
        load_share=share,
        errors_for_s=_estimate_outage_s(runs),
        failed=estimate_failures(runs, lambda place: place.kind in WORK_KINDS),
        failed_requests=estimate_failures(runs, lambda place: place.kind == "workload"),
        has_few_requests=known.coverage == "none",
        failed_async_calls=event.count_failed("async_call"),
        **summarize_interruptions(impacts),
        observed_s=round(max(run.observed_s for run in runs), 1),
        error_rates=_compute_error_rates(runs),
        thresholds=tuple(known.checks_after),
    )


def _scale_series(series: EventSeries, factor: float) -> EventSeries:
    """Return the course of a light run at the full load. It says nothing of the utilization."""
    workloads = {}
    for name, each in series.workloads.items():
        values = tuple(x and x * factor for x in each.succeeded_per_s.values)
        succeeded = each.succeeded_per_s.model_copy(update={"values": values})
        workloads[name] = each.model_copy(update={"succeeded_per_s": succeeded})
    return series.model_copy(update={"workloads": workloads, "utilization": {}})


def build_screened_row(case: Case, prediction: Prediction, known: Circumstances) -> FailureImpact:
    """Return the row of a case that was not simulated."""
    unknown = SampledEstimate(reason=message("matrix.screened"))
    expected = ClientImpact(RecoveryOutcome(prediction.outcome, prediction.cause), {})
    causes = EventCauses.without_failures(prediction.cause, None)
    return FailureImpact(
        **dict(case.description),
        **dict(causes) | classify([expected], known).to_row_fields(),
        method="screened",
        errors_for_s=unknown,
        failed=unknown,
        failed_requests=unknown,
        observed_s=0.0,
        simulated_fraction=0.0,
    )


def estimate_failures(
    runs: Sequence[CaseRun], is_counted: Callable[[Place], bool]
) -> SampledEstimate:
    """Return the mean number of failures at some places, with its range."""
    harms = [[x for place, x in run.impact.harms.items() if is_counted(place)] for run in runs]
    failed = [sum(each.failed for each in run) for run in harms]
    return _estimate(failed, sum(failed), 1 / runs[0].counted_share, runs)


def _measure_timer_spread(run: CaseRun) -> float:
    """Return by which fraction the outage of another run can be shorter or longer.

    An event can meet each timer that clients waited for at any point of its interval.
    """
    times_s = sum_by_key(((x.kind, x.setting), x.end_s - x.start_s) for x in run.phases)
    total_s = sum(times_s.values()) or 1.0
    spread = 0.0
    steps = [step for repair in run.record.repairs for step in repair.steps]
    for key, time_s in times_s.items():
        # Clients may have waited for only a part of the timer, which then grows in proportion.
        lengths_ps = (x.end_ps - x.start_ps for x in steps if (x.kind, x.setting) == key)
        timer_ps = max([time_s * PS_PER_S, *lengths_ps])
        spread += _get_timer_interval_ps(run, *key) / timer_ps * time_s / total_s
    return spread


def _get_timer_interval_ps(run: CaseRun, kind: PhaseKind, setting: str | None) -> float:
    """Return by how much a phase of an outage differs between runs."""
    constants = load_swarm_constants()
    if kind == "election":
        return constants.election_spread * constants.raft_tick_ps
    if kind != "detection":
        return 0.0
    if setting == HEARTBEAT_SETTING:
        return run.scenario.swarm.dispatcher_heartbeat + 2 * constants.heartbeat_epsilon_ps
    check = run.scenario.outside.load_balancer.healthcheck
    if check and setting == BALANCER_CHECK_SETTING:
        return check.interval
    # The times of many lost nodes do not average out, because the last one ends the errors.
    return PROBES_TO_FIND_NODE * constants.probe_interval_ps


def _estimate_outage_s(runs: Sequence[CaseRun]) -> SampledEstimate:
    record = runs[0].record
    # One failure makes a whole window an outage.
    gap_s = record.duration_ps / PS_PER_S / max(1, count_requests(record))
    buckets_s = [each.outage_bucket_duration_ps / PS_PER_S for each in record.workloads.values()]
    window_s = max(*buckets_s, MIN_REQUESTS_PER_ERROR_RATE_WINDOW * gap_s) if buckets_s else 0.0
    counted = sum(each.failed for run in runs for each in run.impact.select(*WORK_KINDS))
    return _estimate([run.impact.outage_s or 0.0 for run in runs], counted, window_s, runs)


def _estimate(
    samples: Sequence[float], count: float, resolution: float, runs: Sequence[CaseRun]
) -> SampledEstimate:
    """Estimate the mean impact of a failure, such as its outage time, over several runs.

    The confidence interval is at least as wide as that of a Poisson count of the failed requests. A
    few runs with small counts can agree by chance, which would make a t interval too narrow.

    Args:
        samples: The impact in each run.
        count: The number of failed requests in all runs.
        resolution: How much one failed request would add to a sample. It sets the width of the
            interval if no request failed.
        runs: The runs. If they are too few for a t interval, their timers give the spread.
    """
    count *= runs[0].counted_share  # Only the requests that were simulated narrow it.
    mean = SampledEstimate.from_samples(samples)
    unit = (sum(samples) / count if count and sum(samples) else resolution) / len(samples)
    low_count, high_count = compute_poisson_interval(count if any(samples) else 0)
    low = unit * low_count
    high = unit * high_count
    if len(samples) >= MIN_RUNS_FOR_T_INTERVAL:
        low = min(low, mean.low or 0.0)
        high = max(high, mean.high or 0.0)
    else:
        spread = _measure_timer_spread(runs[0])
        low = min(low * max(0.0, 1 - spread), *samples)
        high = max(high * (1 + spread), *samples)
    return replace(mean, low=low, high=high, reason=None)


def _compute_error_rates(runs: Sequence[CaseRun]) -> tuple[float, ...]:
    """Return the error rate over time after a node failure or update, pooled over all runs.

    The observed period is divided into `ERROR_RATE_TIMELINE_STEP_COUNT` equal intervals.
    """
    step_ps = round(max(run.observed_s for run in runs) * PS_PER_S / ERROR_RATE_TIMELINE_STEP_COUNT)
    counts = np.zeros((ERROR_RATE_TIMELINE_STEP_COUNT, 2))
    for run in runs:
        at_ps, _ = get_fault_and_next_fault_times_ps(run.record, 0)
        starts_ps = range(at_ps, at_ps + ERROR_RATE_TIMELINE_STEP_COUNT * step_ps, step_ps)
        for workload in run.record.workloads.values():
            history = History.from_record(workload)
            counts += np.array(
                [history.count_demand_and_unserved(x, x + step_ps) for x in starts_ps]
            )
    return tuple(round(unserved / (demand or 1), 4) for demand, unserved in counts.tolist())
