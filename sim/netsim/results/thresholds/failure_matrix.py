"""Evaluates thresholds on the failure matrix, such as `failure_matrix.node.errors_for < 30s`."""

from __future__ import annotations

from collections.abc import Iterable
from fnmatch import fnmatchcase

from netsim.core.messages import message
from netsim.core.stats.intervals import Estimate
from netsim.results.schema.failure_matrix import FailureCase, FailureImpact
from netsim.results.schema.summary import Summary
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.thresholds.verdict import (
    build_verdict,
    judge_estimate_against_threshold,
    select_worst_verdict,
)
from netsim.scenario.thresholds import Threshold

#: The metrics that have no confidence interval, with the section of a row and the field in it.
_MATRIX_ROW_FIELD_BY_METRIC = {
    "jobs_lost": ("jobs", "lost"),
    "redelivery": ("jobs", "longest_redelivery_s"),
    "disconnected": ("sessions", "max_disconnected_s"),
    "reconnect_rate": ("sessions", "peak_reconnects_per_s"),
}


def evaluate_failure_matrix_threshold(threshold: Threshold, summary: Summary) -> ThresholdResult:
    """Evaluate a threshold on the worst simulated node failure or service update that it covers.

    These cases are the rows of `summary.failure_matrix`. The threshold cannot pass if any case that
    it covers was skipped, or if it covers only services that no request reaches.
    """
    verdicts = [
        _judge_failure_matrix_row(threshold, row)
        for row in summary.failure_matrix
        if _does_threshold_cover_case(threshold, row) and row.outcome != "not_simulated"
    ]
    if not verdicts or any(
        _does_threshold_cover_case(threshold, case) for case in summary.failure_matrix_skipped
    ):
        reason = message("matrix.not_simulated", has_rows=bool(summary.failure_matrix))
        verdicts.append(
            build_verdict(threshold, "inconclusive", summary.failure_matrix_note or reason)
        )
    return select_worst_verdict(threshold, verdicts)


def threshold_covers_node_or_service(threshold: Threshold, names: Iterable[str]) -> bool:
    """Return whether a threshold on node failures or service updates applies to any of `names`.

    `names` are nodes or services. A threshold that names no node or service applies to all of them.
    """
    pattern = threshold.name.partition(".")[2]
    return not pattern or any(fnmatchcase(name, pattern) for name in names)


def _does_threshold_cover_case(threshold: Threshold, case: FailureCase) -> bool:
    return fnmatchcase(
        case.kind, threshold.name.partition(".")[0]
    ) and threshold_covers_node_or_service(threshold, (case.target, *case.equivalent))


def _judge_failure_matrix_row(threshold: Threshold, row: FailureImpact) -> ThresholdResult:
    if threshold.metric in _MATRIX_ROW_FIELD_BY_METRIC:
        section, field = _MATRIX_ROW_FIELD_BY_METRIC[threshold.metric]
        value = getattr(getattr(row, section), field, 0.0)
        if threshold.metric == "disconnected" and row.sessions and row.sessions.still_disconnected:
            reason = message("matrix.errors_continue", target=row.target, observed_s=row.observed_s)
            return build_verdict(threshold, "fail", reason, match=row.target)
        mean = Estimate(value, value, value)
        return judge_estimate_against_threshold(
            threshold, mean, len(row.errors_for_s.samples), row.target
        )
    estimate = row.errors_for_s if threshold.metric == "errors_for" else row.failed_requests
    if row.is_ongoing:  # The figures only depend on how long the case was observed.
        reason = message("matrix.errors_continue", target=row.target, observed_s=row.observed_s)
        return build_verdict(threshold, "fail", reason, match=row.target)
    return judge_estimate_against_threshold(threshold, estimate, len(estimate.samples), row.target)
