"""One side of a comparison, which can get further runs unless it is a saved result."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial

from netsim.analysis.compare.calculated import calculate_capacity_rps
from netsim.analysis.experiment.evidence import find_worst, take_until_failure
from netsim.analysis.experiment.needs import Need, OutOfBudget
from netsim.analysis.experiment.stopping import PEAK, StoppingRule
from netsim.analysis.failures.matrix import FailureMatrix
from netsim.analysis.failures.refinement import simulate_all_rows
from netsim.analysis.failures.requested import BATCH_SIZE, simulate_in_full
from netsim.analysis.failures.series import CaseSeries
from netsim.analysis.run import OpenRun
from netsim.core.stats.intervals import Estimate
from netsim.results.result import ResultData
from netsim.results.schema.failure_matrix import FailureCase, FailureImpact

#: A tested load lies inside the interval of the max load by this fraction.
_BOUND_MARGIN = 1e-6


@dataclass
class Side:
    """A result and, if it was simulated for this comparison, the run that gave it."""

    result: ResultData
    run: OpenRun | None = None

    def __post_init__(self) -> None:
        if self.run:
            self.run.answer.runner.scheduler.add_round()

    def _refine(self, simulate: Callable[[], object]) -> None:
        """Ask for further runs, and take the result with those that fit the budget."""
        if self.run is None or self.result.is_cut_short:
            return
        scheduler = self.run.answer.runner.scheduler
        with suppress(OutOfBudget):  # What it would have decided stays undecided.
            scheduler.call(simulate, Need.DOUBT if scheduler.admits(Need.DOUBT) else Need.VERDICT)
        self.result = self.run.build()

    def calculate_capacity_rps(self) -> float | None:
        """Return the calculated capacity, which a saved result does not have."""
        metrics = self.run.answer.original.metrics if self.run else None
        return calculate_capacity_rps(metrics.model) if metrics else None

    def add_own_runs(self, total: int) -> None:
        """Give the scenario itself this many runs, of the same length, if the budget allows."""
        if not self.run or self.result.manifest.runs >= total:
            return
        run = self.run
        answer = run.answer
        rule = StoppingRule.exactly(total)._replace(may_extend=answer.rule.may_extend)
        experiment = answer.original.experiment
        self._refine(lambda: run.replace_own_runs(answer.runner.decide(experiment, rule)))

    def complete_matrix(self) -> None:
        """Simulate the rows that `netsim run` leaves out if the load is assumed."""
        if self.run and self.run.answer.matrix is None:
            answer = self.run.answer
            self._refine(lambda: simulate_all_rows(answer.screen_matrix()))

    def repeat_rows(self, rows: Sequence[FailureImpact], total: int) -> None:
        """Give some rows this many runs at the full load, one after another as far as they fit."""
        cases = [each for each in self._find_cases(rows) if len(each.runs) < total]
        if self.run and cases:
            matrix = self.run.answer.screen_matrix()
            self._refine(partial(_repeat_in_turn, matrix, cases, total))

    def _find_cases(self, rows: Sequence[FailureImpact]) -> list[CaseSeries]:
        matrix = self.run.answer.matrix if self.run else None
        if matrix is None:
            return []
        wanted = set(map(_identify, rows))
        return [series for series in matrix.series if _identify(series.row) in wanted]

    def test_load(self, rps: float) -> None:
        """Narrow the interval of the max load by the verdict at one load."""
        self._refine(lambda: self._test_load(rps))

    def _test_load(self, rps: float) -> None:
        capacity = self.result.summary.capacity
        load_rps = self.result.summary.load_rps
        if not (self.run and self.run.answer.limits and capacity and load_rps):
            return
        answer = self.run.answer
        peaks = (peak.at_load(rps / load_rps) for peak in answer.limits[-1].found.peaks)
        status = find_worst(take_until_failure(answer.runner.decide(x, PEAK) for x in peaks)).status
        value, low, high = capacity.rps.value or rps, capacity.rps.low, capacity.rps.high
        if status == "pass":
            low = max(low or 0, rps * (1 + _BOUND_MARGIN))
            narrowed = Estimate(max(value, low), low, high and max(high, low))
        elif status == "fail":
            high = min(high or rps, rps * (1 - _BOUND_MARGIN))
            narrowed = Estimate(min(value, high), low and min(low, high), high)
        else:
            return
        factor = narrowed.map_increasing(lambda each: each / load_rps)
        answer.update(capacity=capacity.model_copy(update={"rps": narrowed, "factor": factor}))


def _repeat_in_turn(matrix: FailureMatrix, cases: Sequence[CaseSeries], total: int) -> None:
    """Repeat a few rows at a time, so that those before the end of the budget get their runs."""
    for start in range(0, len(cases), BATCH_SIZE):
        simulate_in_full(matrix, cases[start : start + BATCH_SIZE], total)


def _identify(row: FailureCase) -> tuple[object, ...]:
    return row.kind, row.target, row.has_leader, row.unlucky, row.services
