"""Decides the thresholds, before anything else and at every effort."""

from __future__ import annotations

from netsim.analysis.answer.defaults.table import find_in_own_runs
from netsim.analysis.answer.figures import wait_for_waivers
from netsim.analysis.answer.state import Answer
from netsim.analysis.answer.step import Step
from netsim.analysis.answer.verdict_summary import summarize_verdict
from netsim.analysis.experiment.needs import Need, OutOfBudget
from netsim.analysis.failures.requested import decide_thresholds
from netsim.analysis.failures.thresholds import (
    has_matrix_thresholds,
)
from netsim.core.missing_parts import contain_errors
from netsim.simulation.runner.work import measure_run


def _decide_own_runs(answer: Answer) -> None:
    verdict = answer.runner.iter_verdict(answer.base, answer.rule)
    try:
        answer.verdict.append(next(verdict))
    except OutOfBudget:
        answer.verdict.append(answer.runner.recall())
        answer.summary = summarize_verdict(answer.verdict)
        raise
    answer.runner.set_need(Need.VERDICT)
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


def _decide_matrix(answer: Answer) -> None:
    answer.runner.set_need(Need.VERDICT)
    decide_thresholds(answer.screen_matrix())


THRESHOLDS = Step(
    name="thresholds",
    # Only a large scenario leaves the number of its runs to netsim.
    need=lambda answer: Need.VERDICT if answer.rule.early_precision else Need.ORDERED,
    is_needed=lambda answer: True,
    run=_decide_own_runs,
)
#: The thresholds on the failure matrix and on the availability.
MATRIX_THRESHOLDS = Step(
    name="thresholds",
    need=lambda answer: wait_for_waivers(answer, Need.VERDICT),
    is_needed=_needs_matrix,
    run=_decide_matrix,
)
