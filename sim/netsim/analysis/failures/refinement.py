"""The rows of a matrix as figures of the scheduler. A row takes others along into a shared run.

An event that a shared run cannot tell apart bids again, with at most half of its companions. At the
full rate, a shared run gives no figure: it only settles the doubts of the rows that it agrees with.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Hashable, Sequence
from dataclasses import replace

from netsim.analysis.experiment.case import Extent
from netsim.analysis.experiment.judging import judge_shared_run
from netsim.analysis.experiment.needs import Figure, Need, Priority
from netsim.analysis.experiment.stopping import RUNS_TO_AVERAGE
from netsim.analysis.failures.attribution import Attribution
from netsim.analysis.failures.extent import count_tasks_for_work
from netsim.analysis.failures.hot_spots import HotSpots
from netsim.analysis.failures.matrix import FailureMatrix
from netsim.analysis.failures.packing import pack
from netsim.analysis.failures.requested import BATCH_SIZE
from netsim.analysis.failures.series import CaseSeries
from netsim.analysis.failures.wants import Want, Wants
from netsim.core.missing_parts import contain_errors
from netsim.results.schema.summary import StepName

#: The tasks of a shared run take at most this multiple of the work of its first event alone. More
#: would save little setup, and cost more if the run is unsafe or does not fit.
MAX_SHARED_WORK_RATIO = 3


def simulate_all_rows(matrix: FailureMatrix) -> None:
    """Refine a matrix that only one figure needs, until each row has a run and no doubt."""
    figures = MatrixRefinement(matrix).figures if matrix.series else []
    while True:
        priorities = {x: priority for x in figures if (priority := x.get_priority())}
        need = min((each.need for each in priorities.values()), default=Need.DETAIL)
        if need >= Need.DETAIL:
            return
        due = [figure for figure, priority in priorities.items() if priority.need is need]
        due.sort(key=lambda figure: -priorities[figure].stake)
        matrix.runner.map(lambda figure: figure.refine(), due[:BATCH_SIZE])


class MatrixRefinement:
    """The figures of one matrix, and the runs in which its rows are at present.

    Args:
        matrix: The matrix.
        list_quoted: See `Wants`.
    """

    def __init__(
        self, matrix: FailureMatrix, list_quoted: Callable[[], Collection[CaseSeries]] = list
    ) -> None:
        self._matrix = matrix
        self._wants = Wants(matrix, list_quoted)
        self._busy = set[CaseSeries]()
        self._broken = set[CaseSeries]()
        #: Events that have been split apart differ in this, and never share a run again.
        self._halves = dict[CaseSeries, Hashable]()
        self.figures: list[Figure] = [_Row(self, series) for series in matrix.series]
        self.figures.append(HotSpots(matrix))

    def get_want(self, series: CaseSeries) -> Want | None:
        """Return the next run of a row. An internal error has ended it for good."""
        return None if series in self._broken else self._wants.get(series)

    def estimate_rest_s(self) -> float:
        """Return the work until every row is an average of whole runs."""
        runs = max(RUNS_TO_AVERAGE, self._matrix.original_runs)
        tested = (series for series in self._matrix.series if not series.is_unreached)
        return sum(max(0, runs - len(series.runs)) * series.work_s for series in tested)

    def is_busy(self, series: CaseSeries) -> bool:
        """Return whether a row is in a run that is under way."""
        return series in self._busy

    def gather(self, first: CaseSeries, want: Want) -> list[CaseSeries]:
        """Return a row, and those that want the same kind of run and fit into its own."""
        if not want.may_share:
            return [first]
        alike = {}
        for series in self._matrix.series:
            other = self.get_want(series)
            is_free = series is not first and series not in self._busy
            if is_free and other and self._identify(series, other) == self._identify(first, want):
                alike[series] = other
        others = sorted(alike, key=lambda series: -alike[series].priority.stake)
        if _only_clears(first, want.extent):
            others = _select_other_doubts(first, others)
        max_tasks = count_tasks_for_work(first, MAX_SHARED_WORK_RATIO * want.priority.work_s)
        return pack(first, others, max_tasks)

    def simulate(self, members: Sequence[CaseSeries], extent: Extent) -> None:
        """Give some rows one run. An internal error leaves the other rows as they are."""
        self._busy.update(members)
        try:
            is_refined = False
            with contain_errors("step", "figures"):
                if members[1:]:
                    self._simulate_together(members, extent)
                is_refined = bool(members[1:]) or self._matrix.simulate(members[0], extent)
            if not is_refined:
                self._broken.update(members)
        finally:
            self._busy.difference_update(members)

    def _identify(self, series: CaseSeries, want: Want) -> Hashable:
        has_all_steps = series.step_share < 1 and not want.extent.is_sampled
        kind = want.priority.need, want.extent.load_share, has_all_steps, bool(series.during)
        return want.may_share and (kind, self._halves.get(series))

    def _simulate_together(self, members: Sequence[CaseSeries], extent: Extent) -> None:
        first = members[0]
        left_out = tuple(
            x for x in first.case.left_out if all(x in y.case.left_out for y in members)
        )
        has_all_steps = first.step_share < 1 and not extent.is_sampled
        extent = Extent(extent.load_share, is_sampled=not has_all_steps, is_shared=True)
        cases = [replace(series.case, left_out=left_out) for series in members]
        samples = [None if has_all_steps else series.step_sample for series in members]
        shared = self._matrix.runner.observe_together(
            first.peak, dict(zip(cases, samples, strict=True)), extent
        )
        attribution = Attribution(shared, members)
        found = {}
        for series, case in zip(members, cases, strict=True):
            if run := attribution.find_run(series):
                found[series] = judge_shared_run(first.peak.during(case, extent), run)
        if _only_clears(first, extent):
            settled = [] if attribution.has_filled_up else self._matrix.confirm(found)
        else:
            self._matrix.add(found)
            settled = [x for x in found if not any(doubt.is_joint for doubt in x.doubts)]
        self._split([series for series in members if series not in settled])

    def _split(self, unclear: Sequence[CaseSeries]) -> None:
        """Part some events in halves. The likely culprits of a doubt come together in one."""
        ranked = sorted(unclear, key=lambda series: -series.row.projected_failures)
        halves = object(), object()
        for position, series in enumerate(ranked):
            self._halves[series] = halves[2 * position >= len(ranked)]


def _only_clears(series: CaseSeries, extent: Extent) -> bool:
    return extent.load_share == 1 and any(run.load_share < 1 for run in series.figure_runs)


def _select_other_doubts(first: CaseSeries, others: Sequence[CaseSeries]) -> list[CaseSeries]:
    """Return rows that are in doubt for different things. Together they would fill a common one."""
    taken = {doubt.subject for doubt in first.doubts}
    selected = []
    for series in others:
        subjects = {doubt.subject for doubt in series.doubts}
        if taken.isdisjoint(subjects):
            taken |= subjects
            selected.append(series)
    return selected


class _Row:
    """The figure of one row, which also bids for the rows that share its run."""

    name: StepName = "figures"

    def __init__(self, rows: MatrixRefinement, series: CaseSeries) -> None:
        self._rows = rows
        self._series = series
        #: The rows of its run that is under way, with what each wanted at its start.
        self._members = dict[CaseSeries, Extent]()

    def get_priority(self) -> Priority | None:
        if not self._members:
            want = None if self._rows.is_busy(self._series) else self._rows.get_want(self._series)
            return want and want.priority
        wants = ((self._rows.get_want(x), extent) for x, extent in self._members.items())
        unchanged = (want.priority for want, extent in wants if want and want.extent == extent)
        return min(unchanged, key=lambda each: (each.need, -each.stake), default=None)

    def refine(self) -> None:
        want = self._rows.get_want(self._series)
        if want is None or self._rows.is_busy(self._series):  # An earlier row has taken it along.
            return
        members = self._rows.gather(self._series, want)
        wants = {series: self._rows.get_want(series) for series in members}
        self._members = {series: each.extent for series, each in wants.items() if each}
        try:
            self._rows.simulate(members, want.extent)
        finally:
            self._members = {}
