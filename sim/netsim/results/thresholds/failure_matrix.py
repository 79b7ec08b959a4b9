"""Evaluates thresholds on the failure matrix, such as `failure_matrix.node.errors_for < 30s`."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from fnmatch import fnmatchcase
from functools import partial
from typing import NamedTuple

from netsim.core.messages import message
from netsim.core.stats.intervals import Estimate
from netsim.results.schema.failure_matrix import (
    FailureCase,
    FailureImpact,
)
from netsim.results.schema.other_work import FIGURE_BY_METRIC, WorkFigure
from netsim.results.schema.outcome import Outcome
from netsim.results.schema.summary import Summary
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.thresholds.verdict import (
    build_verdict,
    judge_estimate_against_threshold,
    meets_limit,
    select_worst_verdict,
)
from netsim.scenario.thresholds import Threshold


class RowReader(NamedTuple):
    """How to read a metric from a row of the failure matrix.

    Attributes:
        read: Returns the figure of a simulated row.
        is_endless: Returns whether that figure only depends on how long the case was observed.
        counts_requests: Whether an overload after the event would add to the figure.
    """

    read: Callable[[FailureImpact], Estimate]
    is_endless: Callable[[FailureImpact], bool] = lambda _: False
    counts_requests: bool = False


def _build_reader(figure: WorkFigure) -> RowReader:
    """Return the reader of a figure that has no confidence interval."""

    def read(row: FailureImpact) -> Estimate:
        value = figure.read(row)
        return Estimate(value, value, value)

    return RowReader(read, is_endless=figure.is_lower_bound)


#: The reader of each metric in `METRICS["failure_matrix"]`.
ROW_READERS = {
    "errors_for": RowReader(
        lambda row: row.errors_for_s,
        is_endless=lambda row: row.is_ongoing,
        counts_requests=True,
    ),
    "failed_requests": RowReader(
        lambda row: row.failed, is_endless=lambda row: row.is_ongoing, counts_requests=True
    ),
    **{name: _build_reader(figure) for name, figure in FIGURE_BY_METRIC.items()},
}


def evaluate_failure_matrix_threshold(threshold: Threshold, summary: Summary) -> ThresholdResult:
    """Evaluate a threshold on the worst row of `summary.failure_matrix` that it covers.

    The threshold cannot pass if it covers only services that no request reaches. A row that
    is approximate or screened can fail it, but never passes.
    """
    if threshold.kind == "availability":
        names = threshold.filter_matching_names(summary.availability) or [threshold.name]
        return select_worst_verdict(
            threshold, [_judge_availability(threshold, x, summary) for x in names]
        )
    verdicts = [
        _judge_row(threshold, row)
        for row in summary.failure_matrix
        if does_threshold_cover_case(threshold, row)
        and (row.is_tested or row.lost_data or row.target not in summary.unreached_services)
    ]
    if not verdicts:
        reason = message("matrix.not_simulated", has_rows=bool(summary.failure_matrix))
        return build_verdict(threshold, "inconclusive", summary.failure_matrix_note or reason)
    # Of equal verdicts, one with a reason is preferred.
    return select_worst_verdict(threshold, sorted(verdicts, key=lambda each: not each.reason))


def _judge_row(threshold: Threshold, row: FailureImpact) -> ThresholdResult:
    judge = _judge_failure_matrix_row if row.method == "simulated" else _judge_without_plain_runs
    verdict = _judge_data(threshold, row) or judge(threshold, row)
    return verdict.model_copy(update={"chance": row.unlucky and row.unlucky.chance})


def _judge_data(threshold: Threshold, row: FailureImpact) -> ThresholdResult | None:
    """Fail a threshold on a row that loses data, however soon requests succeed again."""
    stores = [name for name in row.lost_data if name not in threshold.accepted]
    if not stores:
        return None
    reason = message("implicit.loses_data", service=stores[0], overlaps=row.has_two_writers)
    return build_verdict(threshold, "fail", reason, match=row.target)


def _judge_availability(threshold: Threshold, name: str, summary: Summary) -> ThresholdResult:
    """Judge the range of a workload's availability. A bound can fail it, but not pass it."""
    if (found := summary.availability.get(name)) is None:
        reason = message("matrix.not_simulated", has_rows=bool(summary.failure_matrix))
        return build_verdict(threshold, "inconclusive", summary.failure_matrix_note or reason)
    counted = (row for row in summary.failure_matrix if row.kind not in found.kinds_without_rate)
    if lost := next(filter(None, (_judge_data(threshold, row) for row in counted)), None):
        return lost
    match = name if name != threshold.name else None
    decide = partial(build_verdict, threshold, estimate=found.estimate, match=match)
    if not meets_limit(found.high, threshold.op, threshold.limit):
        return decide("fail", None)
    if found.caveat or not meets_limit(found.low, threshold.op, threshold.limit):
        return decide("inconclusive", found.caveat or message("matrix.limit_in_range"))
    return decide("pass", None)


def _judge_without_plain_runs(threshold: Threshold, row: FailureImpact) -> ThresholdResult:
    if row.is_ongoing:
        reason = message("matrix.screened_outage", target=row.target, method=row.method)
        return build_verdict(threshold, "fail", reason, match=row.target)
    reason = message("matrix.only_screened", target=row.target)
    return build_verdict(threshold, "inconclusive", reason, match=row.target)


def get_estimate(row: FailureImpact, metric: str) -> Estimate:
    """Return the figure of a simulated row that a threshold's metric names."""
    return ROW_READERS[metric].read(row)


def threshold_covers_node_or_service(threshold: Threshold, names: Iterable[str]) -> bool:
    """Return whether a threshold on node failures or service updates applies to any of `names`.

    `names` are nodes or services. A threshold that names no node or service applies to all of them.
    """
    pattern = threshold.case_target
    return not pattern or any(fnmatchcase(name, pattern) for name in names)


def does_threshold_cover_case(threshold: Threshold, case: FailureCase) -> bool:
    """Return whether a threshold on the failure matrix applies to a case."""
    if case.target in threshold.accepted:
        return False
    if case.kind == "cold_start" and threshold.case_kind != case.kind:
        return False  # A limit for single failures cannot hold when everything is down.
    return fnmatchcase(case.kind, threshold.case_kind) and threshold_covers_node_or_service(
        threshold, (case.target, *case.equivalent)
    )


def _judge_failure_matrix_row(threshold: Threshold, row: FailureImpact) -> ThresholdResult:
    if not row.is_tested:
        reason = message("matrix.untested", target=row.target)
        return build_verdict(threshold, "inconclusive", reason, match=row.target)
    reader = ROW_READERS[threshold.metric]
    if reader.is_endless(row):
        reason = message("matrix.errors_continue", target=row.target, observed_s=row.observed_s)
        return build_verdict(threshold, "fail", reason, match=row.target)
    estimate = get_estimate(row, threshold.metric)
    runs = len(row.errors_for_s.samples)
    if reader.counts_requests and (threshold.op, threshold.limit) == ("<=", 0):
        verdict = _judge_zero_limit(threshold, row, estimate)
    else:
        verdict = judge_estimate_against_threshold(threshold, estimate, runs, row.target)
    if verdict.status != "fail" and row.result is Outcome.UNFINISHED:
        reason = message("matrix.unfinished", target=row.target, observed_s=row.observed_s)
        return build_verdict(threshold, "inconclusive", reason, match=row.target)
    if verdict.status == "pass" and reader.counts_requests and row.may_be_overloaded:
        reason = message("matrix.may_be_overloaded", target=row.target)
        return build_verdict(threshold, "inconclusive", reason, match=row.target)
    return verdict


def _judge_zero_limit(
    threshold: Threshold, row: FailureImpact, estimate: Estimate
) -> ThresholdResult:
    """Judge `<= 0` as a zero-failure test, because no confidence interval of a count ends at 0."""
    decide = partial(build_verdict, threshold, match=row.target)
    if estimate.value:
        return decide("fail", None, estimate=Estimate(estimate.value))
    if row.result in (Outcome.STUCK, Outcome.ROLLED_BACK):
        return decide("fail", message("matrix.unfinished_update", target=row.target))
    if not row.has_interval or row.has_few_requests:
        return decide("inconclusive", message("matrix.untested", target=row.target))
    return build_verdict(threshold, "pass", None, estimate=Estimate(0.0))
