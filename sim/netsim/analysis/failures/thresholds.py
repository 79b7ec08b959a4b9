"""Says how many runs at the full load a row needs: for its precision, and for the thresholds.

Only such runs can pass a threshold on the matrix or on the availability.

A threshold has its rows simulated first and in full, as a part of the verdict, and
repeated if a figure is within a factor of 2 of its limit.
"""

from __future__ import annotations

from collections.abc import Sequence

from netsim.analysis.experiment.stopping import EVENT, RUNS_TO_AVERAGE
from netsim.analysis.failures.matrix import FailureMatrix
from netsim.analysis.failures.series import CaseSeries
from netsim.analysis.failures.zero_failure import count_hang_runs, count_lossless_runs
from netsim.results.schema.failure_matrix import MIN_COMPARED_OUTAGE_S
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.thresholds.verdict import LIMIT_MULTIPLE_FOR_CERTAIN_FAILURE
from netsim.scenario.schema.root import Scenario
from netsim.scenario.thresholds import parse_thresholds


def has_matrix_thresholds(scenario: Scenario) -> bool:
    """Return whether a threshold refers to the failure matrix or to the availability."""
    return any(threshold.reads_matrix_rows for threshold in parse_thresholds(scenario))


def count_needed_runs(matrix: FailureMatrix) -> dict[CaseSeries, int]:
    """Return the plain runs that the thresholds need of each case, given the evidence so far."""
    covered = _list_covered(matrix)
    if any(series.during for series in covered) and _have_all_failed(matrix):
        return {}
    if not all(series.runs for series in covered):
        return dict.fromkeys(covered, 1)
    needed = count_wanted_runs(matrix, covered)
    for series in covered:
        needed[series] = max(needed.get(series, 1), _count_rare_harm_runs(matrix, series))
    for series in _list_undecided(matrix, covered):
        has_interval = len(series.runs) >= RUNS_TO_AVERAGE
        needed[series] = max(
            needed[series], matrix.original_runs if has_interval else RUNS_TO_AVERAGE
        )
    return needed


def count_runs_for_hangs(matrix: FailureMatrix) -> dict[CaseSeries, int]:
    """Return the plain runs of each crash that show a hang, unless one has already lasted."""
    crashes = (x for x in matrix.series if x.runs and x.case.nodes)
    return {
        x: _count_rare_harm_runs(matrix, x) for x in crashes if x.row.outcome != "not_recovered"
    }


def count_wanted_runs(
    matrix: FailureMatrix, cases: Sequence[CaseSeries], *, at_any_cost: bool = False
) -> dict[CaseSeries, int]:
    """Return the runs that rule out a rare loss of each case, and average it if that is cheap.

    All rows are averaged or none, so that those of a table stay comparable.
    """
    simulated = [x for x in cases if x.runs and x.row.is_tested]
    averaged = [x for x in simulated if at_any_cost or _needs_precision(x)]
    round_s = 0.0 if at_any_cost else sum(series.work_s for series in averaged)
    totals = (1, RUNS_TO_AVERAGE, matrix.original_runs)
    total = max(x for x in totals if (x - 1) * round_s <= matrix.runner.allowances.cheap_step_s)
    wanted = dict.fromkeys(averaged, total)
    for series in simulated:
        # An update that has failed requests has shown its harm. A crash can do far more in one run.
        may_be_lucky = series.case.nodes or not series.row.failed.value
        if may_be_lucky and not (series.row.is_ongoing or series.row.is_unaffected):
            wanted[series] = max(wanted.get(series, 1), series.required_runs)
        if series.row.has_close_threshold and series in wanted:
            wanted[series] = max(wanted[series], RUNS_TO_AVERAGE)
    return wanted


def _needs_precision(series: CaseSeries) -> bool:
    """Return False for an event other than a crash that fails too few requests to be compared."""
    row = series.row
    if row.kind == "node" or row.other_impacts or not row.has_recovered:
        return True
    return (row.failed.high or 0) >= MIN_COMPARED_OUTAGE_S * series.load_rps


def _count_rare_harm_runs(matrix: FailureMatrix, series: CaseSeries) -> int:
    """Return the runs that look for a hang, or those of `netsim fix` for a lossless update."""
    if not series.row.is_tested:
        return 1
    affordable_runs = matrix.runner.allowances.lossless_events / series.runs[0].record.events
    model = series.screener.model
    if matrix.must_be_lossless(series.row):
        return count_lossless_runs(model, series.case, EVENT.runs, affordable_runs)
    return min(count_hang_runs(model, series.case, series.occurrences), int(affordable_runs))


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
