"""Simulates the cases that thresholds on the matrix or on the availability depend on.

A part of an event can fail such a threshold, but only plain runs can pass it. The worst cases come
first, and the work ends as soon as every threshold has failed.
"""

from __future__ import annotations

import math
from collections.abc import Sequence

from netsim.analysis.experiment.stopping import EVENT, RUNS_TO_AVERAGE
from netsim.analysis.failures.matrix import FailureMatrix
from netsim.analysis.failures.runs import (
    execute,
    plan_first_run,
    plan_plain_run,
    refine,
    repeat,
    rule_out_rare_losses,
)
from netsim.analysis.failures.series import CaseSeries
from netsim.analysis.failures.zero_failure import count_hang_runs, count_lossless_runs
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.thresholds.verdict import LIMIT_MULTIPLE_FOR_CERTAIN_FAILURE
from netsim.scenario.schema.root import Scenario
from netsim.scenario.thresholds import parse_thresholds

#: The thresholds are judged again after this many plain runs. It is fixed, so that no result
#: depends on the number of jobs.
BATCH_SIZE = 4


def has_matrix_thresholds(scenario: Scenario) -> bool:
    """Return whether a threshold refers to the failure matrix or to the availability."""
    return any(threshold.reads_matrix_rows for threshold in parse_thresholds(scenario))


def estimate_thresholds_work_s(matrix: FailureMatrix) -> float:
    """Return the work of the plain runs that the thresholds still need in order to pass."""
    return sum(series.work_s for series in _list_covered(matrix) if not series.runs)


def decide_thresholds(matrix: FailureMatrix) -> None:
    """Add evidence to a matrix until its thresholds are decided, or the budget is spent."""
    runner = matrix.runner
    covered = _list_covered(matrix)
    for plan_run in (plan_first_run, plan_plain_run):
        lacking = [series for series in covered if not series.runs]
        lacking.sort(key=lambda series: series.row.severity, reverse=True)
        for start in range(0, len(lacking), BATCH_SIZE):
            batch = lacking[start : start + BATCH_SIZE]
            execute(runner, [plan_run(runner, series) for series in batch])
            if _have_all_failed(matrix):
                return
    rule_out_rare_losses(runner, covered, math.inf)
    _rule_out_rare_harm(matrix, covered)
    refine(matrix, covered, runner.effort.cheap_step_s)
    for total in (RUNS_TO_AVERAGE, matrix.original_runs):
        repeat(runner, dict.fromkeys(_list_undecided(matrix, covered), total))


def _rule_out_rare_harm(matrix: FailureMatrix, cases: Sequence[CaseSeries]) -> None:
    """Give the updates that must lose nothing the runs of `netsim fix`, and look for hangs."""
    runner = matrix.runner
    wanted = {}
    for series in cases:
        row = series.row
        if not (series.runs and row.is_tested):
            continue
        affordable_runs = runner.effort.lossless_events / series.runs[0].record.events
        model = series.screener.model
        hang_runs = count_hang_runs(model, series.case, series.occurrences)
        wanted[series] = min(hang_runs, int(affordable_runs))
        if matrix.must_be_lossless(row):
            wanted[series] = count_lossless_runs(model, series.case, EVENT.runs, affordable_runs)
    for done in range(1, max(wanted.values(), default=0)):
        if _have_all_failed(matrix):
            return
        repeat(runner, {series: min(total, done + 1) for series, total in wanted.items()})


def _list_covered(matrix: FailureMatrix) -> list[CaseSeries]:
    return [series for series in matrix.series if matrix.is_covered(series.case.description)]


def _have_all_failed(matrix: FailureMatrix) -> bool:
    return all(check.status == "fail" for check in matrix.list_checks())


def _list_undecided(matrix: FailureMatrix, cases: Sequence[CaseSeries]) -> list[CaseSeries]:
    """Return the cases with a plain run whose further runs could decide a threshold."""
    checks = matrix.list_checks()
    is_availability_open = any(
        x.kind == "availability" and x.status == "inconclusive" for x in checks
    )
    open_texts = {check.text for check in checks if check.status != "fail"}
    wanted = []
    for series in cases:
        own = [check for check in matrix.list_row_checks(series) if check.text in open_texts]
        is_near = len(series.runs) < RUNS_TO_AVERAGE and any(map(_is_near_limit, own))
        is_own_open = is_near or any(check.status == "inconclusive" for check in own)
        counts = is_availability_open and matrix.counts_for_availability(series.case.description)
        if series.runs and series.row.is_tested and (is_own_open or counts):
            wanted.append(series)
    return wanted


def _is_near_limit(check: ThresholdResult) -> bool:
    """Return whether a figure is within a factor of its limit that one run cannot decide."""
    return check.margin is not None and check.margin < 1 - 1 / LIMIT_MULTIPLE_FOR_CERTAIN_FAILURE
