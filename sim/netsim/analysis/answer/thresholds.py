"""Step 1: decides the thresholds. It takes the work that this needs, whatever the budget is."""

from __future__ import annotations

from netsim.analysis.answer.defaults.table import find_in_own_runs
from netsim.analysis.answer.figures import estimate_row_s
from netsim.analysis.answer.state import Answer
from netsim.analysis.answer.step import Step
from netsim.analysis.answer.verdict_summary import summarize_verdict
from netsim.analysis.experiment.budget import Share
from netsim.analysis.failures.schedule import decide_thresholds
from netsim.analysis.failures.thresholds import (
    estimate_thresholds_work_s,
    has_matrix_thresholds,
)
from netsim.core.missing_parts import contain_errors
from netsim.simulation.runner.work import measure_run


def _estimate_own_runs_s(answer: Answer) -> float:
    rule = answer.rule
    return (rule.runs if rule.needs_all_runs else rule.min_runs) * answer.run_size.work_s


def _decide_own_runs(answer: Answer) -> None:
    verdict = answer.runner.iter_verdict(answer.base, answer.rule)
    answer.verdict.append(next(verdict))
    try:
        with contain_errors("step", "thresholds"):
            for peak in verdict:
                answer.verdict.append(peak)
    finally:  # Ctrl-C during the peaks keeps the scenario's own runs.
        answer.summary = summarize_verdict(answer.verdict)
    metrics = answer.original.metrics
    assert metrics is not None
    answer.run_size = measure_run(metrics.model, metrics.records[0])
    is_load_failing = answer.summary.load_status == "failing"
    checks = answer.original.checks
    with contain_errors("step", "other_values"):
        answer.defaults = find_in_own_runs(metrics, checks, is_load_failing=is_load_failing)


def _needs_matrix(answer: Answer) -> bool:
    return has_matrix_thresholds(answer.base.system)


def _estimate_matrix_s(answer: Answer) -> float:
    if not _needs_matrix(answer):
        return 0.0
    if answer.matrix is None:
        return estimate_row_s(answer)
    return estimate_thresholds_work_s(answer.matrix)


def _decide_matrix(answer: Answer) -> None:
    decide_thresholds(answer.screen_matrix())


THRESHOLDS = Step(
    name="thresholds",
    share=Share.VERDICT,
    is_needed=lambda answer: True,
    estimate_work_s=_estimate_own_runs_s,
    run=_decide_own_runs,
    always_starts=True,
)
#: The thresholds on the failure matrix and on the availability.
MATRIX_THRESHOLDS = Step(
    name="thresholds",
    share=Share.FAILURES,
    is_needed=_needs_matrix,
    estimate_work_s=_estimate_matrix_s,
    run=_decide_matrix,
    always_starts=True,
)
