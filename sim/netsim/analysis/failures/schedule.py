"""Gives every class of events a run. The budget chooses how heavy the runs are.

1. Each case gets a first run. If they do not all fit, they have the same share of the load.
2. A light run that `validity` doubts is repeated at the full load. If the two agree, the repeat
   also clears the rows that have the same doubt, and go no further.
3. The first row is repeated at the full load, as is any that then takes its place.
4. Rows are averaged over further runs, as far as that is cheap.

Decisions read only the work of the matrix, and the runs of a batch are chosen before any starts.
The result is therefore the same with any number of jobs, and beside any other step.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import accumulate
from typing import get_args

from netsim.analysis.experiment.budget import FRACTIONS, Share
from netsim.analysis.experiment.effort import EFFORTS
from netsim.analysis.experiment.stopping import RUNS_TO_AVERAGE, StoppingRule
from netsim.analysis.failures.extent import choose_load_share, estimate_work_s, fit_load_share
from netsim.analysis.failures.matrix import FailureMatrix
from netsim.analysis.failures.series import CaseSeries
from netsim.analysis.failures.thresholds import count_needed_runs, count_wanted_runs
from netsim.analysis.failures.validity import Doubt, list_doubts
from netsim.core.missing_parts import contain_errors
from netsim.results.schema.failure_matrix import CaseKind

#: The most repeats that are chosen at once. It is fixed, so that no result depends on the cores.
BATCH_SIZE = 2
#: Only the largest budget limits the runs that a threshold or an option asks for.
MAX_REQUESTED_WORK_S = EFFORTS["full"].budget_s


def simulate_all_rows(matrix: FailureMatrix, *, at_full_load: bool = False) -> None:
    """Give each case a figure. In a swarm beyond `Effort.budget_tasks`, some may be left over."""
    effort = matrix.runner.effort
    if at_full_load or effort.is_thorough:
        simulate_in_full(matrix, matrix.series)
    simulate_in_full(matrix, [x for x in matrix.series if matrix.is_covered(x.case.description)])
    _simulate_first_runs(matrix)
    _repeat_doubtful_rows(matrix)
    _repeat_first_row(matrix)
    _average_rows(matrix)


def simulate_in_full(matrix: FailureMatrix, cases: Sequence[CaseSeries], runs: int = 1) -> None:
    """Give some cases this many runs at the full load, one more of each in turn."""
    for done in range(runs):
        lacking = _sort_by_kind(series for series in cases if len(series.runs) == done)
        _add_plain_runs(matrix, _take_within(lacking, MAX_REQUESTED_WORK_S - matrix.work_s))


def decide_thresholds(matrix: FailureMatrix) -> None:
    """Add runs at the full load until the thresholds on a matrix are decided."""
    _add_wanted_runs(matrix, partial(count_needed_runs, matrix), MAX_REQUESTED_WORK_S)


def _sort_by_kind(cases: Iterable[CaseSeries]) -> list[CaseSeries]:
    return sorted(cases, key=lambda x: get_args(CaseKind).index(x.case.description.kind))


def _take_within(cases: Sequence[CaseSeries], max_work_s: float) -> list[CaseSeries]:
    """Return the first cases, as far as a plain run of each fits into some work."""
    sums_s = accumulate(series.work_s for series in cases)
    return [series for series, sum_s in zip(cases, sums_s, strict=True) if sum_s <= max_work_s]


def _simulate(matrix: FailureMatrix, series: CaseSeries, load_share: float) -> None:
    """Add one run to a case. An internal error leaves the other rows as they are."""
    experiment = series.peak.during(series.case, load_share=load_share)
    rule = StoppingRule.exactly(len(series.runs) + 1)
    with contain_errors("step", "figures"):
        series.add(matrix.runner.decide(experiment, rule))
        matrix.finish_run(series)


def _add_plain_runs(matrix: FailureMatrix, cases: Sequence[CaseSeries]) -> None:
    def add(series: CaseSeries) -> None:
        _simulate(matrix, series, 1.0)
        if series.case.left_out and series.runs and list_doubts(series):
            _include_all_workloads(series)
            _simulate(matrix, series, 1.0)

    matrix.runner.map(add, cases)


def _include_all_workloads(series: CaseSeries) -> None:
    series.case = replace(series.case, left_out=())
    series.work_s = estimate_work_s(series)


def _simulate_first_runs(matrix: FailureMatrix) -> None:
    effort = matrix.runner.effort
    lacking = _sort_by_kind(series for series in matrix.series if not series.during)
    if not lacking:
        return
    share = choose_load_share(lacking, effort.rows_s)
    max_work_s = math.inf
    if len(lacking[0].screener.model.tasks) > effort.budget_tasks:
        max_work_s = FRACTIONS[Share.FAILURES] * effort.budget_s
    sums_s = accumulate(estimate_work_s(series, share) for series in lacking)
    chosen = [x for x, sum_s in zip(lacking, sums_s, strict=True) if sum_s <= max_work_s]

    def simulate(series: CaseSeries) -> None:
        if (own_share := fit_load_share(series, share)) < 1:
            _simulate(matrix, series, own_share)
        else:
            _add_plain_runs(matrix, [series])

    matrix.runner.map(simulate, chosen)


def _repeat_doubtful_rows(matrix: FailureMatrix) -> None:
    """Repeat the rows that go furthest first. One that stays in doubt says so."""
    effort = matrix.runner.effort
    limit_s = matrix.work_s + FRACTIONS[Share.FAILURES] * effort.budget_s
    doubts = {x: list_doubts(x) for x in matrix.series if x.during and not x.runs}
    cleared: dict[Hashable, float] = {}
    while batch := _choose_repeats(doubts, cleared, limit_s - matrix.work_s):
        for series in batch:
            if any(each.is_overload for each in doubts[series]):
                _include_all_workloads(series)
        _add_plain_runs(matrix, batch)
        for series in batch:
            for subject, level, _ in doubts.pop(series):
                if series.confirmed_light:
                    cleared[subject] = max(level, cleared.get(subject, level))
    for series, left in doubts.items():
        if any(each.is_overload for each in _select_open(left, cleared)):
            series.mark_unconfirmed()


def _select_open(doubts: Sequence[Doubt], cleared: Mapping[Hashable, float]) -> list[Doubt]:
    return [each for each in doubts if each.level > cleared.get(each.subject, -math.inf)]


def _choose_repeats(
    doubts: Mapping[CaseSeries, Sequence[Doubt]], cleared: Mapping[Hashable, float], left_s: float
) -> list[CaseSeries]:
    """Return the next rows to repeat. No two have the same doubt, as one may clear the other."""
    open_doubts = {series: _select_open(each, cleared) for series, each in doubts.items()}
    ranked = sorted(
        ((doubt, series) for series, each in open_doubts.items() for doubt in each),
        key=lambda pair: (pair[0].is_overload, pair[0].level, -pair[1].work_s),
        reverse=True,
    )
    batch: list[CaseSeries] = []
    taken = set[Hashable]()
    for doubt, series in ranked:
        if doubt.subject in taken or series.work_s > left_s or len(batch) == BATCH_SIZE:
            continue
        batch.append(series)
        taken.update(each.subject for each in open_doubts[series])
        left_s -= series.work_s
    return batch


def _repeat_first_row(matrix: FailureMatrix) -> None:
    """Simulate the first row at the full load, unless that takes more than the whole budget."""
    tried = set[CaseSeries]()
    while True:
        _, first = matrix.list_rows()[0]
        is_too_long = first.during and first.work_s > matrix.runner.effort.budget_s
        if first.runs or first in tried or is_too_long:
            return
        tried.add(first)
        _add_plain_runs(matrix, [first])


def _average_rows(matrix: FailureMatrix) -> None:
    effort = matrix.runner.effort

    def count_runs() -> dict[CaseSeries, int]:
        wanted = count_wanted_runs(matrix, [series for _, series in matrix.list_rows()])
        for series in (x for x in wanted if x.row.has_close_threshold):
            wanted[series] = max(wanted[series], RUNS_TO_AVERAGE)
        return wanted

    extra_s = FRACTIONS[Share.FAILURES] * effort.budget_s
    if not effort.is_thorough:
        extra_s = min(effort.cheap_step_s, effort.rows_s + effort.cheap_step_s - matrix.work_s)
    _add_wanted_runs(matrix, count_runs, matrix.work_s + extra_s)


def _add_wanted_runs(
    matrix: FailureMatrix, count_runs: Callable[[], Mapping[CaseSeries, int]], limit_s: float
) -> None:
    """Add plain runs, to the cases with the fewest first, until the matrix has had some work."""
    tried = set[tuple[CaseSeries, int]]()  # A run that ends in an internal error adds nothing.
    while True:
        lacking = [
            series
            for series, total in count_runs().items()
            if len(series.runs) < total and (series, len(series.runs)) not in tried
            if matrix.work_s + series.work_s <= limit_s
        ]
        lacking.sort(key=lambda series: len(series.runs))
        batch = _take_within(lacking[: 2 * BATCH_SIZE], limit_s - matrix.work_s)
        if not batch:
            return
        tried.update((series, len(series.runs)) for series in batch)
        _add_plain_runs(matrix, batch)
