"""Measures the figures without and with a change, so that they can be compared."""

from __future__ import annotations

from statistics import fmean
from typing import Any

from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.observation import CaseRun
from netsim.analysis.experiment.rates import measure_rps
from netsim.results.impact.outcome import is_missed
from netsim.results.metrics.failovers import summarize_event
from netsim.results.records.accounts import WORK_KINDS
from netsim.results.schema.failovers import FailoverMetrics
from netsim.results.schema.summary import Performance


def compare_performance(
    before: Evidence, after: Evidence, workload: str | None, event_index: int | None = None
) -> list[Performance]:
    """Return the figures without and with a change, and the thresholds that either one misses."""
    all_checks = (*before.checks, *after.checks)
    missed = {check.text for check in all_checks if is_missed(check)}
    period_s = find_common_period_s(before, after)

    def describe(evidence: Evidence) -> Performance:
        checks = [check for check in evidence.checks if check.text in missed]
        thresholds = {
            "thresholds": tuple(check for check in checks if not check.implicit),
            "default_thresholds": tuple(check for check in checks if check.implicit),
        }
        figures = measure_performance(evidence, workload, event_index)
        return extrapolate_outage(figures, evidence, period_s).model_copy(update=thresholds)

    return [describe(before), describe(after)]


def measure_performance(
    evidence: Evidence, workload: str | None, event_index: int | None = None
) -> Performance:
    """Return the p99 and error rate of a workload, and the impact of an event, if given."""
    figures: dict[str, Any] = {}
    if metrics := evidence.workloads.get(workload or ""):
        figures = {"p99_s": metrics.latency_s["p99"].value, "error_rate": metrics.error_rate.value}
    if event_index is None:
        return Performance(**figures)
    event = find_event(evidence, event_index)
    if event is None:  # A change can prevent the event itself, such as an OOM kill.
        return Performance(**figures, outcome="recovered", failed_requests=0.0)
    return Performance(
        **figures,
        outcome=event.outcome,
        **event.other_impacts,
        failed_requests=event.count_failed(*WORK_KINDS),
        failed_jobs=event.count_failed("queue"),
        recovered_s=event.recovered_s.value,
    )


def find_event(evidence: Evidence, event_index: int) -> FailoverMetrics | None:
    """Return the metrics of an event by its position in time, or None if it did not happen."""
    if runs := evidence.case_runs:
        return summarize_event(evidence.records, 0, [each.impact for each in runs])
    events = evidence.metrics.failovers if evidence.metrics else ()
    return events[event_index] if event_index < len(events) else None


def find_common_period_s(before: Evidence, after: Evidence) -> float | None:
    """Return the time after an event to which an outage that does not end must be extrapolated.

    The runs of such an outage stop early, so their failed requests are only a lower bound. The
    result is None if each of them already covers the errors of all other runs.
    """
    runs = [*before.case_runs, *after.case_runs]
    period_s = max((run.impact.recovered_s or run.observed_s for run in runs), default=0.0)
    is_cut_short = any(run.observed_s < period_s and _list_lasting_shares(run) for run in runs)
    return period_s if is_cut_short else None


def extrapolate_outage(
    figures: Performance, evidence: Evidence, period_s: float | None
) -> Performance:
    """Add the requests that fail from the end of the runs until `period_s` after the event."""
    if period_s is None or figures.failed_requests is None:
        return figures
    pilot = evidence.experiment.pilot
    later = []
    for run in evidence.case_runs:
        shares = _list_lasting_shares(run)
        failed_per_s = sum(share * measure_rps(pilot, name) for name, share in shares.items())
        later.append(failed_per_s * max(0.0, period_s - run.observed_s))
    return figures.model_copy(update={"failed_requests": figures.failed_requests + fmean(later)})


def _list_lasting_shares(run: CaseRun) -> dict[str, float]:
    """Return the error rate of each workload whose requests keep failing."""
    return {
        place.name: harm.final_error_rate or 0.0
        for place, harm in run.impact.harms.items()
        if place.kind == "workload" and harm.is_ongoing
    }
