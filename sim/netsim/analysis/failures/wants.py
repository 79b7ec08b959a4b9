"""Says which run each row wants next, and how urgent that is. The scheduler decides if it gets it.

| Need           | Run                                                                           |
|----------------|-------------------------------------------------------------------------------|
| `OUTAGE`       | The first one: whole if the matrix is small, else light, sampled and shared   |
| `CONFIRMATION` | The worst row and its likeliest rival at the full rate, and cheap averages    |
| `COVERAGE`     | The first one of a crash that hits new services, but has an alike stand-in    |
| `DOUBT`        | More of an event whose run may not stand for it, by its worst case            |
| `DETAIL`       | The first one of a row with a stand-in, or a higher share for a small count   |
| `PRECISION`    | The whole event at the full load, and then further runs to average            |
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence
from typing import NamedTuple

from netsim.analysis.experiment.case import WHOLE, Extent
from netsim.analysis.experiment.needs import Need, Priority
from netsim.analysis.failures.extent import (
    choose_extent,
    choose_load_share,
    choose_shared_extent,
    choose_sharper_extent,
    estimate_work_s,
)
from netsim.analysis.failures.matrix import FailureMatrix
from netsim.analysis.failures.packing import is_shareable
from netsim.analysis.failures.series import CaseSeries
from netsim.analysis.failures.stand_ins import (
    choose_stand_ins,
    list_crashes_of_new_services,
    pair_zones,
)
from netsim.analysis.failures.thresholds import count_wanted_runs


class Want(NamedTuple):
    """The next run of a row.

    Attributes:
        priority: How urgent it is.
        extent: How much of the event it has.
        may_share: Whether other events may be in it.
    """

    priority: Priority
    extent: Extent
    may_share: bool = False


class Wants:
    """The next run of each row of a matrix.

    Args:
        matrix: The matrix. This chooses its stand-ins.
        list_quoted: Returns the rows whose figures a recommendation will quote.
    """

    def __init__(
        self, matrix: FailureMatrix, list_quoted: Callable[[], Collection[CaseSeries]] = list
    ) -> None:
        self._matrix = matrix
        self._list_quoted = list_quoted
        self._version = -1
        self._wants = dict[CaseSeries, Want]()
        self._unhit: Collection[CaseSeries] = ()
        rows_s = matrix.runner.allowances.rows_s
        lacking = [x for x in matrix.series if not (x.during or x.is_unreached)]
        self._share = choose_load_share(lacking, rows_s)
        is_small = sum(map(estimate_work_s, lacking)) <= rows_s
        self._first = {x: WHOLE if is_small else choose_extent(x, self._share) for x in lacking}
        self._is_large = sum(estimate_work_s(*each) for each in self._first.items()) > rows_s
        if self._share < 1:
            matrix.stand_ins = pair_zones(lacking)
        if self._is_large:
            self._first = {x: choose_extent(x, self._share, is_large=True) for x in lacking}
            self._unhit = list_crashes_of_new_services(lacking)
            matrix.stand_ins |= choose_stand_ins([x for x in lacking if x not in matrix.stand_ins])
        self._stakes = self._rank_first_runs(lacking)

    def get(self, series: CaseSeries) -> Want | None:
        """Return the next run of a row, or None if it has all that it can use."""
        if self._version != self._matrix.version:
            self._version = self._matrix.version
            self._wants = {}
            for each, want in self._iter_wants():
                self._wants.setdefault(each, want)
        return self._wants.get(series)

    def _rank_first_runs(self, cases: Collection[CaseSeries]) -> dict[CaseSeries, float]:
        """Return stakes that put the worst event of each kind first, and then the shared runs."""
        rows_s = self._matrix.runner.allowances.rows_s
        kinds = set[tuple[str, bool]]()
        stakes = {}
        for position, series in enumerate(cases):
            kind = series.row_kind, series.prediction.is_ongoing
            tier = -(series in self._unhit)
            if series not in self._matrix.stand_ins:
                tier = 1 + is_shareable(series) if kind in kinds else 3
                kinds.add(kind)
            # A drain can far outlast its estimate, and would take the place of hundreds of rows.
            if series.case.drained and estimate_work_s(series, self._first[series]) > rows_s:
                tier = -2
            stakes[series] = tier - position / len(cases)
        return stakes

    def _iter_wants(self) -> Iterator[tuple[CaseSeries, Want]]:
        """Yield what the rows want. Of several wants of one row, the most urgent comes first."""
        simulated = [series for series in self._matrix.series if series.figure_runs]
        for series in (each for each in self._first if not each.during):
            yield series, self._want_first_run(series)
        worst = max(simulated, key=lambda series: series.row.known_severity, default=None)
        if rival := worst and _find_rival(worst, simulated):
            repeat = self._want_repeat(rival)
            priority = repeat.priority._replace(need=Need.CONFIRMATION)
            yield rival, repeat._replace(priority=priority)
        for series in filter(None, (worst, *self._list_quoted())):
            if not series.has_full_rate:
                yield series, _want(series, Need.CONFIRMATION, 1, _raise_rate(series))
        for series in (each for each in simulated if each.doubts):
            yield series, self._want_repeat(series)
        yield from self._iter_cheap_averages(simulated)
        for series in (each for each in simulated if not each.runs):
            if sharper := choose_sharper_extent(series):
                stake = series.row.projected_failures
                yield series, self._want_shared(series, Need.DETAIL, stake, sharper)
            yield series, _want(series, Need.PRECISION, series.row.projected_failures, WHOLE)
        for series, total in count_wanted_runs(self._matrix, simulated, at_any_cost=True).items():
            if len(series.runs) < total:
                yield series, _want(series, Need.PRECISION, -len(series.runs), WHOLE)

    def _want_first_run(self, series: CaseSeries) -> Want:
        need = Need.OUTAGE
        if series in self._matrix.stand_ins and series.row_kind != "update":
            # The first pass hits every service, but such crashes rarely fit into one run.
            need = Need.COVERAGE if series in self._unhit else Need.DETAIL
        if self._is_large and is_shareable(series):
            extent = choose_shared_extent(series, self._share)
            return self._want_shared(series, need, self._stakes[series], extent)
        return _want(series, need, self._stakes[series], self._first[series])

    def _want_repeat(self, series: CaseSeries) -> Want:
        """Return the least further part of an event that can settle one of its doubts."""
        run = series.figure_runs[0]
        doubts = series.doubts
        if any(each.is_joint for each in doubts):
            extent = Extent(run.load_share, bool(run.sample))
        elif any(not each.needs_all_steps for each in doubts):
            extent = _raise_rate(series)
        else:
            extent = Extent(1.0 if any(x.is_hot_spot for x in doubts) else run.load_share)
        stake = series.row.ranked_failures
        if any(each.needs_own_run or each.is_expected for each in doubts) or series.has_full_rate:
            return _want(series, Need.DOUBT, stake, extent)
        return self._want_shared(series, Need.DOUBT, stake, extent)

    def _want_shared(self, series: CaseSeries, need: Need, stake: float, extent: Extent) -> Want:
        may_share = self._is_large and is_shareable(series)
        return _want(series, need, stake, extent)._replace(may_share=may_share)

    def _iter_cheap_averages(
        self, simulated: Sequence[CaseSeries]
    ) -> Iterator[tuple[CaseSeries, Want]]:
        """Yield further runs while all of them take seconds. They precede the advice for a row."""
        need = Need.DETAIL if self._is_large else Need.CONFIRMATION
        repeated_s = sum((len(x.runs) - 1) * x.work_s for x in simulated if x.runs)
        for series, total in count_wanted_runs(self._matrix, simulated).items():
            is_cheap = repeated_s + series.work_s <= self._matrix.runner.allowances.cheap_step_s
            if is_cheap and len(series.runs) < total:
                yield series, _want(series, need, -len(series.runs), WHOLE)


def _find_rival(worst: CaseSeries, simulated: Sequence[CaseSeries]) -> CaseSeries | None:
    """Return the row that is most likely worse than the worst known one, for its work.

    It is expected to fill something. A drain takes too long to precede the advice.
    """
    rivals = (
        series
        for series in simulated
        if any(each.is_expected for each in series.doubts) and not series.case.drained
        if not series.has_full_rate and series.row.ranked_failures > worst.row.known_failures
    )
    return max(rivals, key=lambda x: x.row.ranked_failures / x.work_s, default=None)


def _want(series: CaseSeries, need: Need, stake: float, extent: Extent) -> Want:
    work_s = series.work_s if extent == WHOLE and series.runs else estimate_work_s(series, extent)
    return Want(Priority(need, stake, work_s), extent)


def _raise_rate(series: CaseSeries) -> Extent:
    return Extent(is_sampled=bool(series.figure_runs[0].sample))
