"""The one queue of runs of the failure matrix.

Each case has at most one entry: its next run, with the `Reason` for it. The queue takes the entries
in the order of their reasons, and within one reason by what is at stake. Choosing the events that
hit the most new calls is greedy set cover (Chvátal, Mathematics of Operations Research 4, 1979).

A calculation only orders this work. The runs of a batch are chosen before any of them starts, so
the result does not depend on the number of jobs.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Iterator
from enum import IntEnum
from functools import cache
from typing import NamedTuple

from netsim.analysis.experiment.budget import FRACTIONS, Share
from netsim.analysis.experiment.stopping import RUNS_TO_AVERAGE
from netsim.analysis.failures.coverage import Coverage, iter_hits
from netsim.analysis.failures.matrix import FailureMatrix
from netsim.analysis.failures.runs import (
    PlannedRun,
    count_wanted_runs,
    execute,
    plan_final_state,
    plan_first_run,
    plan_plain_run,
)
from netsim.analysis.failures.series import CaseSeries
from netsim.analysis.failures.thresholds import count_needed_runs

#: The most runs that are simulated side by side.
BATCH_SIZE = 4
#: The terminal shows this many rows.
SHOWN_ROWS = 3


class Reason(IntEnum):
    """Why a case should get its next run, from the weakest reason to the strongest."""

    #: Further runs narrow its figures, or rule out a rare loss.
    PRECISION = 0
    #: It has no run.
    HARM = 1
    #: Screening has a doubt, a threshold is close, or the row is shown or has a failure rate.
    DOUBT = 2
    #: No event of its kind has a run, or the state that its first steps lead to has none.
    NEW_KIND = 3
    #: It hits calls that no run has hit.
    NEW_CALLS = 4
    #: It is the first row.
    WORST = 5
    #: A threshold needs the run, or the user has asked for it.
    REQUIRED = 6


class _Entry(NamedTuple):
    reason: Reason
    stake: float
    series: CaseSeries
    plan: PlannedRun


class RunQueue:
    """Simulates the runs of a matrix that matter most, within the current share of the budget.

    Args:
        matrix: The cases.
        asked: The cases that must get a figure.
        decides_thresholds: Whether the thresholds on the matrix get all runs that they need.
    """

    def __init__(
        self,
        matrix: FailureMatrix,
        asked: Collection[CaseSeries] = (),
        *,
        decides_thresholds: bool = False,
    ) -> None:
        self._matrix = matrix
        self._runner = matrix.runner
        self._asked = set(asked)
        self._decides_thresholds = decides_thresholds
        self._first_run = cache(lambda series: plan_first_run(matrix.runner, series))
        self._hits = cache(lambda series: list(iter_hits(series)))
        self._tried: set[tuple[CaseSeries, object, object]] = set()
        self._precision_s = 0.0
        done_s = max((series.work_s for series in matrix.series if series.runs), default=0.0)
        self._started_s = matrix.runner.work_s - done_s

    def work(self, weakest: Reason = Reason.PRECISION) -> None:
        """Simulate batches until no run with at least this reason is left, or none fits."""
        while batch := self._choose_batch(weakest):
            # A run that fails with an internal error leaves its case as it was.
            self._tried.update(_get_state(entry.series) for entry in batch)
            self._precision_s += sum(x.plan.work_s for x in batch if x.reason is Reason.PRECISION)
            execute(self._runner, [entry.plan for entry in batch])

    def _choose_batch(self, weakest: Reason) -> list[_Entry]:
        """Return the next runs. They have one reason, because each can change the weaker ones."""
        matrix = self._matrix
        ranked = [series for _, series in matrix.list_rows()]
        required = count_needed_runs(matrix) if self._decides_thresholds else {}
        wanted = count_wanted_runs(matrix, ranked) if weakest is Reason.PRECISION else {}
        coverage = Coverage(matrix.series)
        batch: list[_Entry] = []
        while len(batch) < BATCH_SIZE:
            taken = {entry.series for entry in batch}
            work_s = sum(entry.plan.work_s for entry in batch)
            entries = [
                entry
                for series in (*ranked, *required, *self._list_asked())
                if series not in taken and _get_state(series) not in self._tried
                for entry in self._iter_entries(series, ranked, required, wanted, coverage)
                if entry.reason >= weakest and self._fits(entry, ranked[0], work_s)
            ]
            best = max(entries, key=lambda entry: entry[:2], default=None)
            if best is None or (batch and best.reason is not batch[0].reason):
                break
            # A run can take far more work than expected, so a batch leaves half of the rest.
            if batch and not self._runner.can_afford(2 * (work_s + best.plan.work_s)):
                break
            batch.append(best)
            coverage.add(best.series, self._hits(best.series))
        return batch

    def _list_asked(self) -> list[CaseSeries]:
        return [series for series in self._matrix.series if series in self._asked]

    def _iter_entries(
        self,
        series: CaseSeries,
        ranked: list[CaseSeries],
        required: dict[CaseSeries, int],
        wanted: dict[CaseSeries, int],
        coverage: Coverage,
    ) -> Iterator[_Entry]:
        """Yield the runs that a case could get next."""
        runner = self._runner
        runs = len(series.runs)
        if not runs and series in self._asked and self._has_rate(series):
            # A few steps of an event do not give its downtime.
            stake = series.row.projected_failures
            yield _Entry(Reason.REQUIRED, stake, series, plan_plain_run(runner, series))
            return
        if not series.during:
            reason, stake = self._weigh_first_run(series, ranked, coverage)
            if series in required or series in self._asked:
                reason, stake = Reason.REQUIRED, series.row.projected_failures
            yield _Entry(reason, stake, series, self._first_run(series))
            return
        if runs < required.get(series, 0):
            yield _Entry(Reason.REQUIRED, -1 - runs, series, plan_plain_run(runner, series))
        if final_state := plan_final_state(runner, series):
            reason = Reason.REQUIRED if series in self._asked else Reason.NEW_KIND
            yield _Entry(reason, 0, series, final_state)
        if 0 < runs < RUNS_TO_AVERAGE and series.row.has_close_threshold:
            yield _Entry(Reason.DOUBT, -runs, series, plan_plain_run(runner, series))
        if 0 < runs < wanted.get(series, 0):
            yield _Entry(Reason.PRECISION, -runs, series, plan_plain_run(runner, series))

    def _weigh_first_run(
        self, series: CaseSeries, ranked: list[CaseSeries], coverage: Coverage
    ) -> tuple[Reason, float]:
        """Return why a case should get its first run, and how many requests are at stake."""
        prediction = series.prediction
        if series is ranked[0]:
            return Reason.WORST, 0
        hits = self._hits(series)
        stake = max(prediction.screening.requests_at_risk, sum(hit.stake for hit in hits))
        if prediction.is_ongoing:  # Its outcome is certain, and hides what else it hits.
            return Reason.HARM, 0
        new = coverage.select_new(hits)
        if new:
            return Reason.NEW_CALLS, sum(hit.stake for hit in new)
        if not coverage.has_kind(series) and series.row.is_tested:
            return Reason.NEW_KIND, stake
        is_twin = self._matrix.find_simulated_twin(series) is not None
        has_doubt = prediction.screening.doubts or series in ranked[:SHOWN_ROWS]
        if self._has_rate(series) or (has_doubt and not is_twin):
            return Reason.DOUBT, stake * (series.occurrences if self._has_rate(series) else 1)
        return Reason.HARM, stake

    def _has_rate(self, series: CaseSeries) -> bool:
        return series.row.kind in self._matrix.base.system.availability.rates

    def _fits(self, entry: _Entry, worst: CaseSeries, batch_s: float) -> bool:
        """Return whether the budget has room for a run, besides those of its batch so far."""
        runner = self._runner
        effort = runner.effort
        work_s = batch_s + entry.plan.work_s
        if entry.reason is Reason.WORST and not any(x.during for x in self._matrix.series):
            return True
        if entry.reason >= Reason.WORST:
            return runner.can_afford(work_s)
        # A recommendation has to repeat the first row, which may take more than its own share.
        lack_s = worst.work_s - FRACTIONS[Share.RECOMMENDATIONS] * effort.budget_s
        reserve_s = lack_s if 0 < lack_s <= runner.left_s else 0.0
        limit_s = math.inf
        if entry.reason is Reason.PRECISION:
            limit_s = math.inf if effort.is_thorough else effort.cheap_step_s - self._precision_s
        elif entry.reason <= Reason.DOUBT and not self._has_rate(entry.series):
            limit_s = self._started_s + effort.minor_rows_s - runner.work_s
        return work_s <= limit_s and runner.can_afford(work_s + reserve_s)


def decide_thresholds(matrix: FailureMatrix) -> None:
    """Add evidence to a matrix until its thresholds are decided, or the budget is spent."""
    RunQueue(matrix, decides_thresholds=True).work(Reason.REQUIRED)


def _get_state(series: CaseSeries) -> tuple[CaseSeries, object, object]:
    return series, (bool(series.during), len(series.runs)), bool(series.final_state)
