"""Gives every class of events a run. The budget chooses how heavy the runs are.

1. Each case gets a first run, of the `extent` that it can afford. If even these exceed the whole
   budget, events get stand-ins. The loss of a zone is also tested with the Raft leader in it,
   unless its outage lasts anyway. A light run with too few failures gets a higher share.
2. Every row that `validity` doubts is repeated at the full load, and so is the first row. If a
   repeat agrees with its light run, it also clears the rows with the same doubt that go no further.
   Only beyond `Effort.budget_tasks` can the budget leave a row in doubt.
3. Rows are averaged over further runs, as far as that is cheap.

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
from netsim.analysis.experiment.case import WHOLE, Extent
from netsim.analysis.experiment.effort import EFFORTS
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import RUNS_TO_AVERAGE, StoppingRule
from netsim.analysis.failures.alike import STAND_IN_RATIOS
from netsim.analysis.failures.extent import (
    choose_extent,
    choose_load_share,
    choose_sharper_extent,
    estimate_work_s,
)
from netsim.analysis.failures.matrix import FailureMatrix, choose_stand_ins
from netsim.analysis.failures.series import CaseSeries
from netsim.analysis.failures.thresholds import count_needed_runs, count_wanted_runs
from netsim.analysis.failures.validity import Doubt, find_hot_spots, list_doubts
from netsim.core.grouping import group_by_key
from netsim.core.missing_parts import contain_errors
from netsim.results.schema.failure_matrix import CaseKind

#: The most further runs that are chosen at once. No result may depend on the number of cores.
BATCH_SIZE = 8
#: Only the largest budget limits the runs that a threshold or an option asks for.
MAX_REQUESTED_WORK_S = EFFORTS["full"].budget_s


def simulate_all_rows(
    matrix: FailureMatrix,
    *,
    at_full_load: bool = False,
    later: Callable[[Runner], None] = lambda runner: None,
    list_quoted: Callable[[], Sequence[CaseSeries]] = list,
) -> None:
    """Give each case a figure. Beyond `Effort.budget_tasks`, some may be left over.

    The repeats leave workers idle, which start on the runs of what comes `later`. Like the
    first row, those whose figures that will quote get the full load.
    """
    effort = matrix.runner.effort
    if at_full_load or effort.is_thorough:
        simulate_in_full(matrix, matrix.series)
    simulate_in_full(matrix, [x for x in matrix.series if matrix.is_covered(x.case.description)])
    lacking = _sort_by_kind(series for series in matrix.series if not series.during)
    lacking = _select_affordable(matrix, lacking)
    share = choose_load_share(lacking, effort.rows_s)
    _simulate_first_runs(matrix, lacking, share)
    matrix.runner.prefetch_during(partial(_refine, matrix, list_quoted), later)


def _refine(matrix: FailureMatrix, list_quoted: Callable[[], Sequence[CaseSeries]]) -> None:
    _Repeats(matrix, list_quoted).run()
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


def _simulate(matrix: FailureMatrix, series: CaseSeries, extent: Extent) -> None:
    """Add one run to a case. An internal error leaves the other rows as they are."""
    experiment = series.peak.during(series.case, extent, lasting_per_s=series.light_lasting_per_s)
    rule = StoppingRule.exactly(len(series.runs) + 1)
    with contain_errors("step", "figures"):
        series.add(matrix.runner.decide(experiment, rule))
        matrix.finish_run(series)


def _simulate_validly(matrix: FailureMatrix, series: CaseSeries, extent: Extent) -> None:
    """Add a run, and one with the steps or the workloads that it should not have left out."""
    _simulate(matrix, series, extent)
    if any(run.needs_all_steps for run in series.figure_runs):
        extent = extent._replace(is_sampled=False)
        _simulate(matrix, series, extent)
    if series.case.left_out and series.has_full_rate and list_doubts(series):
        _include_all_workloads(series)
        _simulate(matrix, series, extent)


def _add_plain_runs(matrix: FailureMatrix, cases: Sequence[CaseSeries]) -> None:
    matrix.runner.map(partial(_simulate_validly, matrix, extent=WHOLE), cases)


def _include_all_workloads(series: CaseSeries) -> None:
    series.case = replace(series.case, left_out=())
    series.work_s = estimate_work_s(series)


def _select_affordable(matrix: FailureMatrix, cases: Sequence[CaseSeries]) -> list[CaseSeries]:
    """Return the cases that get a run. No lighter load saves its setup, so some may stand in.

    In a very large swarm, the kinds of event take turns until half of the budget is spent.
    """
    effort = matrix.runner.effort
    share = choose_load_share(cases, effort.rows_s)
    work_s = {series: estimate_work_s(series, choose_extent(series, share)) for series in cases}
    stand_ins = {series: series for series in cases}
    for ratio in STAND_IN_RATIOS:
        if sum(work_s[x] for x in cases if stand_ins[x] is x) > effort.budget_s:
            stand_ins = choose_stand_ins(cases, ratio)
    matrix.use_stand_ins(stand_ins)
    cases = [series for series in cases if stand_ins[series] is series]
    if (
        _is_complete_answer_promised(matrix)
        or sum(map(work_s.__getitem__, cases)) <= effort.budget_s
    ):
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


def _is_complete_answer_promised(matrix: FailureMatrix) -> bool:
    max_tasks = matrix.runner.effort.budget_tasks
    return all(len(series.screener.model.tasks) <= max_tasks for series in matrix.series)


def _simulate_first_runs(matrix: FailureMatrix, cases: Sequence[CaseSeries], share: float) -> None:
    twins = _pair_zones_with_leader(cases) if share < 1 else {}
    extents = {series: choose_extent(series, share) for series in cases}
    needless = []

    def simulate(series: CaseSeries) -> None:
        _simulate_validly(matrix, series, extents[series])
        is_trusted = series.during and not (series.has_full_rate or list_doubts(series))
        if is_trusted and (sharper := choose_sharper_extent(series)):
            _simulate_validly(matrix, series, sharper)
        if not series.runs:
            series.work_s = estimate_work_s(series)
        for with_leader in (each for each in twins if twins[each] is series):
            # An election adds nothing to an outage that lasts.
            if series.row.is_ongoing:
                needless.append(with_leader)
            else:
                simulate(with_leader)

    first = [series for series in cases if series not in twins]
    if matrix.runner.executor.uses_workers:  # The short runs fill the gaps at the end.
        first.sort(key=lambda series: -estimate_work_s(series, extents[series]))
    matrix.runner.map(simulate, first)
    for with_leader in needless:
        matrix.merge(with_leader, twins[with_leader])


class _Repeats:
    """Repeats the rows that are in doubt at the full load, those that go furthest first."""

    def __init__(
        self, matrix: FailureMatrix, list_quoted: Callable[[], Sequence[CaseSeries]]
    ) -> None:
        self._list_quoted = list_quoted
        self._matrix = matrix
        unjudged = [series for series in matrix.series if series.during and not series.runs]
        self._doubts = {series: list_doubts(series) for series in unjudged}
        with contain_errors("step", "figures"):
            for series, doubt in find_hot_spots(matrix.runner, unjudged).items():
                self._doubts[series].append(doubt)
        is_promised = _is_complete_answer_promised(matrix)
        self._left_s = math.inf if is_promised else matrix.runner.effort.budget_s
        #: The level up to which a repeat has agreed with its light run, for each doubt.
        self._cleared: dict[Hashable, float] = {}
        #: The doubts for which a repeat has shown that light runs are wrong.
        self._refuted: set[Hashable] = set()
        self._tried: set[CaseSeries] = set()

    def run(self) -> None:
        """Repeat rows until none is in doubt, and the first has the full load."""
        try:
            while batch := self._choose_batch():
                self._tried.update(batch)
                lights = [series.row for series in batch]
                self._matrix.runner.map(self._repeat, batch)
                for series, light in zip(batch, lights, strict=True):
                    self._settle(series, is_confirmed=light.agrees_with(series.row))
        finally:  # Time may be up.
            for series in self._doubts:
                if not series.has_full_rate and any(x.is_overload for x in self._list_open(series)):
                    series.mark_unconfirmed()

    def _repeat(self, series: CaseSeries) -> None:
        _simulate_validly(self._matrix, series, self._choose_extent(series))

    def _choose_extent(self, series: CaseSeries) -> Extent:
        needs_all_steps = any(doubt.needs_all_steps for doubt in self._list_open(series))
        has_sample = any(run.sample for run in series.figure_runs)
        return Extent(is_sampled=has_sample and not needs_all_steps)

    def _settle(self, series: CaseSeries, *, is_confirmed: bool) -> None:
        for doubt in self._doubts.pop(series, ()):
            known = self._cleared.get(doubt.subject, doubt.level)
            if is_confirmed and doubt.subject not in self._refuted:
                self._cleared[doubt.subject] = max(doubt.level, known)
            else:
                self._refuted.add(doubt.subject)
                self._cleared.pop(doubt.subject, None)

    def _list_open(self, series: CaseSeries) -> list[Doubt]:
        doubts = self._doubts.get(series, ())
        return [x for x in doubts if x.level > self._cleared.get(x.subject, -math.inf)]

    def _choose_batch(self) -> list[CaseSeries]:
        """Return the next rows. Each has a doubt that no other of them can clear."""
        ranked = sorted(
            ((doubt, series) for series in self._doubts for doubt in self._list_open(series)),
            key=lambda pair: (pair[0].is_overload, pair[0].level, -pair[1].work_s),
            reverse=True,
        )
        batch: list[CaseSeries] = []
        taken = set[Hashable]()
        for doubt, series in ranked:
            if doubt.subject in self._refuted or doubt.subject not in taken:
                taken.add(doubt.subject)
                if series not in batch and self._pay_for(series):
                    batch.append(series)
        _, first = self._matrix.list_rows()[0]
        budget_s = self._matrix.runner.effort.budget_s
        # No change is tried on a row that alone would use up the share of the recommendations.
        limits_s = dict.fromkeys(self._list_quoted(), FRACTIONS[Share.RECOMMENDATIONS] * budget_s)
        for series, limit_s in {**limits_s, first: budget_s}.items():
            is_due = not (series.has_full_rate or series in batch or series in self._tried)
            if is_due and self._estimate_work_s(series) <= limit_s:
                batch.append(series)
        return sorted(batch, key=self._estimate_work_s, reverse=True)

    def _estimate_work_s(self, series: CaseSeries) -> float:
        return estimate_work_s(series, self._choose_extent(series))

    def _pay_for(self, series: CaseSeries) -> bool:
        work_s = self._estimate_work_s(series)
        fits = work_s <= self._left_s
        if fits:
            self._left_s -= work_s
        return fits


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
        batch = _take_within(lacking[:BATCH_SIZE], limit_s - matrix.work_s)
        if not batch:
            return
        tried.update((series, len(series.runs)) for series in batch)
        _add_plain_runs(matrix, batch)
