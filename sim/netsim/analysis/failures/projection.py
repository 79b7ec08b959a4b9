"""Extends what the runs of a case saw to the time after them.

Only a state that was simulated is projected: the end of a run in which the swarm has settled, or a
steady start of the nodes that are left.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Protocol

from netsim.analysis.experiment.case import Case
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.observation import CaseRun
from netsim.analysis.failures.bounds import BOUND_CAUSES
from netsim.analysis.failures.screening import Prediction, Screener
from netsim.core.grouping import sum_by_key
from netsim.core.time_units import PS_PER_S
from netsim.results.impact.harm import Harm
from netsim.results.impact.outcome import find_end_by_timers_s
from netsim.results.impact.recovery import RECOVERY_CHECK_WINDOW_PS
from netsim.results.schema.causes import PlaceHarm
from netsim.results.schema.failure_matrix import LOSS_HORIZON_S, STANDARD_FAULT_S, FailureImpact
from netsim.results.schema.outcome import Outcome
from netsim.results.schema.place import Place

#: Fewer failures at the end of a run can be chance, and give no rate.
MIN_LASTING_FAILURES = 4


class CaseEvidence(Protocol):
    """What is known of one case. `CaseSeries` describes the members."""

    case: Case
    no_fault: Evidence
    screener: Screener
    prediction: Prediction

    @property
    def figure_runs(self) -> Sequence[CaseRun]:
        """The runs behind its figures."""

    @property
    def runs(self) -> Sequence[CaseRun]:
        """Those of them at the full load."""

    @property
    def after(self) -> Evidence | None:
        """The evidence of the state that the event leaves."""

    @property
    def survivors(self) -> Evidence | None:
        """That of a steady start of that state, if its runs were too short to show it."""


def find_end_of_hang_s(series: CaseEvidence) -> float | None:
    """Return when timers end the failures that remain, if that is known of them all."""
    if series.prediction.is_ongoing:
        return None
    return find_end_by_timers_s(run.impact for run in series.figure_runs)


def project_failures(series: CaseEvidence, row: FailureImpact) -> FailureImpact:
    """Return a row with its `projected_failures`, and with those of each place."""
    runs = series.figure_runs
    by_place = sum_by_key(
        (place, _project(series, row, run, place) / len(runs))
        for run in runs
        for place in run.impact.harms
    )
    # An outage can be too rare for a run to count, and certain all the same.
    certain = series.prediction.lasting_rps * LOSS_HORIZON_S if row.is_ongoing else 0.0
    harms = {each.place: each for each in row.harms}
    for place, count in by_place.items():
        if count or place in harms:
            harm = harms.get(place) or PlaceHarm(
                place=place, failed=0, outage_s=0, is_ongoing=False
            )
            harms[place] = harm.model_copy(update={"projected_failures": count})
    total = sum(by_place.values()) or certain
    return row.model_copy(update={"projected_failures": total, "harms": tuple(harms.values())})


def _project(series: CaseEvidence, row: FailureImpact, run: CaseRun, place: Place) -> float:
    harm = run.impact.harms[place]
    failed = harm.failed
    if row.duration_s > STANDARD_FAULT_S and place.kind != "session":  # netsim chose that length.
        end_ps = run.at_ps + row.duration_s * PS_PER_S
        later = sum(float(x.by_bucket[end_ps // x.bucket_ps :].sum()) for x in harm.losses)
        failed = (failed - later) * STANDARD_FAULT_S / row.duration_s + later
    rest_s = max(0.0, (row.ends_within_s or LOSS_HORIZON_S) - run.observed_s)
    return failed + find_lasting_share(series, row, run, place) * harm.rate_per_s * rest_s


def find_lasting_share(
    series: CaseEvidence, row: FailureImpact, run: CaseRun, place: Place
) -> float:
    """Return the share of the work at a place that goes on failing after a run."""
    harm = run.impact.harms[place]
    if row.result is Outcome.UNFINISHED and not series.case.loses_hardware:
        return 0.0  # The next step, or the end of the backlog, may end the failures.
    if place.kind != "workload":
        return (harm.final_error_rate or 0.0) if harm.is_ongoing else 0.0
    if series.survivors and series.survivors.runs:
        return _measure_excess_errors(series, series.survivors, place)
    if _is_piling_up(series, row, place):
        return 1.0
    # Without a health check, even a few errors are those of a dead entry node, and never end.
    is_unchecked = series.case.nodes and not series.screener.model.outside.load_balancer.healthcheck
    if harm.is_ongoing or (row.is_ongoing and series.prediction.is_ongoing) or is_unchecked:
        return harm.final_error_rate or 0.0
    if series.after and row.has_lasting_errors:
        return _measure_excess_errors(series, series.after, place)
    return _measure_rare_errors(run, harm) if series.case.loses_hardware else 0.0


def _is_piling_up(series: CaseEvidence, row: FailureImpact, place: Place) -> bool:
    """Return whether a queue keeps growing, until every request waits longer than its client."""
    may_wait_for = partial(series.screener.may_wait_for, place.name)
    failed = (check for check in row.thresholds if check.status == "fail")
    growing = (check for check in failed if check.kind in ("backlog", "capacity"))
    return row.is_ongoing and any(
        check.place == place or (check.resource and may_wait_for(check.resource))
        for check in growing
    )


def _measure_excess_errors(series: CaseEvidence, state: Evidence, place: Place) -> float:
    if place.name not in state.workloads:
        return 0.0
    usual = series.no_fault.workloads[place.name].error_rate.value or 0.0
    return max(0.0, (state.workloads[place.name].error_rate.value or 0.0) - usual)


def _measure_rare_errors(run: CaseRun, harm: Harm) -> float:
    """Return the share of the errors that are too few for an outage, and that no timer ends."""
    since_ps = run.record.duration_ps - RECOVERY_CHECK_WINDOW_PS
    failed = sum(
        float(loss.by_bucket[since_ps // loss.bucket_ps :].sum())
        for loss in harm.losses
        if loss.failure.cause.code in BOUND_CAUSES
    )
    requests = harm.rate_per_s * RECOVERY_CHECK_WINDOW_PS / PS_PER_S
    return failed / requests if failed >= MIN_LASTING_FAILURES else 0.0
