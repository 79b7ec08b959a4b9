"""Turns the work that is done, and the budget, into one fraction."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import dataclass

from netsim.analysis.experiment.scheduler import Scheduler
from netsim.analysis.first_estimate import FirstEstimate
from netsim.results.result import ResultData
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.results.schema.summary import StepName

#: A verdict that exceeds its estimate is taken to have at least this part of its work left.
MIN_FRACTION_LEFT = 0.2
#: The steps keep about this many workers busy, because most of their runs depend on earlier ones.
MAX_BUSY_WORKERS = 2
REPORT_INTERVAL_S = 0.1
#: Only a finished answer gets further than this.
MAX_OPEN_FRACTION = 0.99


@dataclass(frozen=True, kw_only=True)
class ProgressCallbacks:
    """Functions that are called while a simulation is in progress.

    Attributes:
        on_progress: Receives the fraction of the work that is done, from 0 to 1.
        on_step: Receives the name of a step of the answer whenever the work turns to it.
        on_compile: Receives the fraction of the engine that is compiled and the estimated seconds
            left. The engine is compiled only on first use.
        on_forecast: Receives the estimated total time in seconds before the first run starts. With
            a budget, that is the time for all but its reserve, so a small swarm ends sooner.
        on_partial_result: Receives the result so far: once after the runs, and again whenever
            `summary.capacity` changes. That is final once it `is_confirmed`.
        on_estimate: Receives the demand model's figures before anything is simulated.
        on_row: Receives a row of the failure matrix after each of its runs, the number of rows
            that have a run, and the number of all rows.
    """

    on_progress: Callable[[float], None] | None = None
    on_step: Callable[[StepName], None] | None = None
    on_compile: Callable[[float, float], None] | None = None
    on_forecast: Callable[[float], None] | None = None
    on_partial_result: Callable[[ResultData], None] | None = None
    on_estimate: Callable[[FirstEstimate], None] | None = None
    on_row: Callable[[FailureImpact, int, int], None] | None = None


class ProgressTracker:
    """Reports the fraction of an answer's work that is done. The fraction never falls.

    Args:
        callbacks: Receive the fraction, the step and the forecast.
        scheduler: Counts the work, and has the budget.
        verdict_s: The expected work of the verdict, which is all that is left without a budget.
    """

    def __init__(
        self, callbacks: ProgressCallbacks, scheduler: Scheduler, verdict_s: float
    ) -> None:
        self._callbacks = callbacks
        self._scheduler = scheduler
        self._verdict_end_s = scheduler.work_s + verdict_s
        self._step: StepName | None = None
        self._reported = 0.0
        self._counted_s = scheduler.work_s
        self._counted_at_s = self._reported_at_s = time.perf_counter()
        self._report(0.0)
        self.begin("thresholds")

    def report_forecast(self) -> None:
        """Report the expected wall-clock time of the whole answer."""
        if self._callbacks.on_forecast:
            self._callbacks.on_forecast(estimate_wait_s(self._scheduler, self._total_s))

    def begin(self, step: StepName) -> None:
        """Report the step whose run comes next."""
        if step != self._step and self._callbacks.on_step:
            self._callbacks.on_step(step)
        self._step = step

    def update(self) -> None:
        """Report the progress during a run, whose work is counted only when it ends."""
        now_s = time.perf_counter()
        if now_s < self._reported_at_s + REPORT_INTERVAL_S:
            return
        self._reported_at_s = now_s
        if self._scheduler.work_s > self._counted_s:
            self._counted_s = self._scheduler.work_s
            self._counted_at_s = now_s
        done_s = self._counted_s + now_s - self._counted_at_s
        least_s = done_s if self._scheduler.budget_s else (1 + MIN_FRACTION_LEFT) * done_s
        self._report(min(MAX_OPEN_FRACTION, done_s / max(self._total_s, least_s)))

    def finish(self) -> None:
        """Report that nothing is left to do."""
        self._report(1.0)

    @property
    def _total_s(self) -> float:
        return max(self._scheduler.expected_s, self._verdict_end_s)

    def _report(self, fraction: float) -> None:
        self._reported = max(self._reported, fraction)
        if self._callbacks.on_progress:
            self._callbacks.on_progress(self._reported)


def estimate_wait_s(scheduler: Scheduler, work_s: float) -> float:
    """Return the wall-clock time of some work on the reference machine."""
    return work_s / min(scheduler.executor.jobs, MAX_BUSY_WORKERS)
