"""Gives every class of events a run. The budget chooses how heavy the runs are.

1. Each case gets a first run. If they do not all fit, they have the same share of the load. If
   even that exceeds the whole budget, events get `stand_ins`.
2. A light run that `validity` doubts is repeated at the full load. If the two agree, the repeat
   also clears the rows that have the same doubt, and go no further.
3. The loss of a zone is also tested with the Raft leader in it, unless its outage lasts anyway.
4. The first row is repeated at the full load, as is any that then takes its place.
5. Rows are averaged over further runs, as far as that is cheap.

Decisions read only the work of the matrix, and the runs of a batch are chosen before any starts.
The result is therefore the same with any number of jobs, whichever other steps run.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import accumulate, chain, zip_longest
from typing import get_args

from netsim.analysis.experiment.budget import FRACTIONS, Share
from netsim.analysis.experiment.effort import EFFORTS
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import RUNS_TO_AVERAGE, StoppingRule
from netsim.analysis.failures.extent import choose_load_share, estimate_work_s, fit_load_share
from netsim.analysis.failures.matrix import FailureMatrix
from netsim.analysis.failures.series import CaseSeries
from netsim.analysis.failures.stand_ins import STAKE_RATIOS, find_stand_ins
from netsim.analysis.failures.thresholds import count_needed_runs, count_wanted_runs
from netsim.analysis.failures.validity import Doubt, list_doubts
from netsim.core.grouping import group_by_key
from netsim.core.missing_parts import contain_errors
from netsim.results.schema.failure_matrix import CaseKind

#: The most repeats that are chosen at once. It is fixed, so that no result depends on the cores.
BATCH_SIZE = 2
#: Only the largest budget limits the runs that a threshold or an option asks for.
MAX_REQUESTED_WORK_S = EFFORTS["full"].budget_s


def simulate_all_rows(
    matrix: FailureMatrix,
    *,
    at_full_load: bool = False,
    later: Callable[[Runner], None] = lambda runner: None,
) -> None:
    """Give each case a figure. Beyond `Effort.budget_tasks`, some may be left over.

    The repeats leave workers idle, which start on the runs of what comes `later`.
    """
    effort = matrix.runner.effort
    if at_full_load or effort.is_thorough:
        simulate_in_full(matrix, matrix.series)
    simulate_in_full(matrix, [x for x in matrix.series if matrix.is_covered(x.case.description)])
    lacking = _sort_by_kind(series for series in matrix.series if not series.during)
    lacking = _select_affordable(matrix, lacking)
    share = choose_load_share(lacking, effort.rows_s)
    twins = _pair_zones_with_leader(lacking) if share < 1 else {}
    _simulate_first_runs(matrix, [series for series in lacking if series not in twins], share)
    matrix.runner.prefetch_during(partial(_refine, matrix, twins, share), later)


def _refine(matrix: FailureMatrix, twins: Mapping[CaseSeries, CaseSeries], share: float) -> None:
    repeats = _Repeats(matrix)
    repeats.run()
    for with_leader, without in twins.items():
        if without.row.is_ongoing:  # An election adds nothing to that.
            matrix.merge(with_leader, without)
    _simulate_first_runs(matrix, [series for series in twins if series in matrix.series], share)
    repeats.run()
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


def _select_affordable(matrix: FailureMatrix, cases: Sequence[CaseSeries]) -> list[CaseSeries]:
    """Return the cases that get a run. No lighter load saves its setup, so some may stand in.

    In a very large swarm, the kinds of event take turns until half of the budget is spent.
    """
    effort = matrix.runner.effort
    share = choose_load_share(cases, effort.rows_s)
    work_s = {series: estimate_work_s(series, fit_load_share(series, share)) for series in cases}
    stand_ins = {series: series for series in cases}
    for ratio in STAKE_RATIOS:
        if sum(work_s[x] for x in cases if stand_ins[x] is x) > effort.budget_s:
            stand_ins = find_stand_ins(cases, ratio)
    matrix.use_stand_ins(stand_ins)
    cases = [series for series in cases if stand_ins[series] is series]
    is_promised = all(len(x.screener.model.tasks) <= effort.budget_tasks for x in cases)
    if is_promised or sum(map(work_s.__getitem__, cases)) <= effort.budget_s:
        return cases
    by_kind = group_by_key((series.case.description.kind, series) for series in cases)
    left_s = effort.budget_s / 2
    chosen = []
    for series in filter(None, chain.from_iterable(zip_longest(*by_kind.values()))):
        if work_s[series] <= left_s:
            left_s -= work_s[series]
            chosen.append(series)
    return chosen


def _pair_zones_with_leader(cases: Sequence[CaseSeries]) -> dict[CaseSeries, CaseSeries]:
    """Return the loss of each zone without the leader, by that of the same zone with it."""
    zones = [
        x for x in cases if x.case.description.kind == "zone" and not x.case.description.unlucky
    ]
    without = {x.case.subject: x for x in zones if not x.case.has_leader}
    return {
        x: without[x.case.subject] for x in zones if x.case.has_leader and x.case.subject in without
    }


def _simulate_first_runs(matrix: FailureMatrix, cases: Sequence[CaseSeries], share: float) -> None:
    def simulate(series: CaseSeries) -> None:
        if (own_share := fit_load_share(series, share)) < 1:
            _simulate(matrix, series, own_share)
            series.work_s = estimate_work_s(series)
        else:
            _add_plain_runs(matrix, [series])

    if matrix.runner.executor.uses_workers and cases:  # The others run beside the longest.
        longest = max(cases, key=lambda series: series.work_s)
        cases = sorted(cases, key=lambda series: series is not longest)
    matrix.runner.map(simulate, cases)


class _Repeats:
    """Repeats the light rows that are in doubt at the full load, those that go furthest first."""

    def __init__(self, matrix: FailureMatrix) -> None:
        self._matrix = matrix
        self._spent_s = 0.0
        #: The level up to which a repeat has agreed with its light run, for each doubt.
        self._cleared: dict[Hashable, float] = {}
        #: The doubts for which a repeat has shown that light runs are wrong.
        self._refuted: set[Hashable] = set()

    def run(self) -> None:
        """Repeat rows as far as the budget allows. One that stays in doubt says so."""
        matrix = self._matrix
        doubts = {x: list_doubts(x) for x in matrix.series if x.during and not x.runs}
        while batch := self._choose_batch(doubts):
            for series in batch:
                if any(each.is_overload for each in doubts[series]):
                    _include_all_workloads(series)
            started_s = matrix.work_s
            _add_plain_runs(matrix, batch)
            self._spent_s += matrix.work_s - started_s
            for series in batch:
                for subject, level, _ in doubts.pop(series):
                    if series.confirmed_light:
                        self._cleared[subject] = max(level, self._cleared.get(subject, level))
                    else:
                        self._refuted.add(subject)
        for series, left in doubts.items():
            if any(each.is_overload for each in self._select_open(left)):
                series.mark_unconfirmed()

    def _select_open(self, doubts: Sequence[Doubt]) -> list[Doubt]:
        return [x for x in doubts if x.level > self._cleared.get(x.subject, -math.inf)]

    def _choose_batch(self, doubts: Mapping[CaseSeries, Sequence[Doubt]]) -> list[CaseSeries]:
        """Return the next rows. No two have the same open doubt, as one may clear the other."""
        budget_s = self._matrix.runner.effort.budget_s
        open_doubts = {series: self._select_open(each) for series, each in doubts.items()}
        ranked = sorted(
            ((doubt, series) for series, each in open_doubts.items() for doubt in each),
            key=lambda pair: (pair[0].is_overload, pair[0].level, -pair[1].work_s),
            reverse=True,
        )
        batch: list[CaseSeries] = []
        taken = set[Hashable]()
        spent_s = self._spent_s
        for doubt, series in ranked:
            # A figure that is known to be wrong is worth more than the share of the matrix.
            fraction = 1 if doubt.subject in self._refuted else FRACTIONS[Share.FAILURES]
            fits = spent_s + series.work_s <= fraction * budget_s
            if fits and doubt.subject not in taken and series not in batch:
                batch.append(series)
                taken.update({each.subject for each in open_doubts[series]} - self._refuted)
                spent_s += series.work_s
        return batch[:BATCH_SIZE]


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
