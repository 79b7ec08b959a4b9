"""Gives rows the plain runs that a threshold, a goal, an option or a comparison asks for."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from functools import partial
from typing import get_args

from netsim.analysis.experiment.case import WHOLE
from netsim.analysis.failures.matrix import FailureMatrix
from netsim.analysis.failures.series import CaseSeries
from netsim.analysis.failures.thresholds import count_needed_runs, count_runs_for_hangs
from netsim.results.schema.failure_matrix import CaseKind

#: The most runs that are chosen at once. No result may depend on the number of cores.
BATCH_SIZE = 8


def simulate_in_full(matrix: FailureMatrix, cases: Sequence[CaseSeries], runs: int = 1) -> None:
    """Give some cases this many runs at the full load, one more of each in turn."""
    for done in range(runs):
        _add_plain_runs(matrix, _sort_by_kind(x for x in cases if len(x.runs) == done))


def decide_thresholds(matrix: FailureMatrix) -> None:
    """Add plain runs, to the cases with the fewest first, until the thresholds are decided."""
    _add_runs(matrix, count_needed_runs)


def rule_out_hangs(matrix: FailureMatrix) -> None:
    """Repeat each crash that has recovered, if it may only have missed a kept connection."""
    _add_runs(matrix, count_runs_for_hangs)


def _add_runs(
    matrix: FailureMatrix, count_runs: Callable[[FailureMatrix], dict[CaseSeries, int]]
) -> None:
    tried = set[tuple[CaseSeries, int]]()  # A run that ends in an internal error adds nothing.
    while True:
        lacking = [
            series
            for series, total in count_runs(matrix).items()
            if len(series.runs) < total and (series, len(series.runs)) not in tried
        ]
        batch = sorted(lacking, key=lambda series: len(series.runs))[:BATCH_SIZE]
        if not batch:
            return
        tried.update((series, len(series.runs)) for series in batch)
        _add_plain_runs(matrix, batch)


def _sort_by_kind(cases: Iterable[CaseSeries]) -> list[CaseSeries]:
    return sorted(cases, key=lambda series: get_args(CaseKind).index(series.row_kind))


def _add_plain_runs(matrix: FailureMatrix, cases: Sequence[CaseSeries]) -> None:
    matrix.runner.map(partial(_add_plain_run, matrix), cases)


def _add_plain_run(matrix: FailureMatrix, series: CaseSeries) -> None:
    matrix.simulate(series, WHOLE)
    if series.doubts and series.case.left_out:
        matrix.simulate(series, WHOLE)
