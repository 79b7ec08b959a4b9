"""Turns the work that is done, and that which the remaining steps expect, into one fraction."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass

from netsim.analysis.answer.figures import FIGURES
from netsim.analysis.answer.state import Answer
from netsim.analysis.answer.step import Step
from netsim.analysis.experiment.budget import spend
from netsim.analysis.first_estimate import FirstEstimate
from netsim.results.result import ResultData
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.results.schema.summary import StepName
from netsim.simulation.runner.work import load_unit_costs

#: A step that exceeds its estimate is taken to have at least this part of its work left.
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
        on_step: Receives the name of each step of the answer when it begins.
        on_compile: Receives the fraction of the engine that is compiled and the estimated seconds
            left. The engine is compiled only on first use.
        on_forecast: Receives the estimated total time in seconds before the first run starts.
        on_partial_result: Receives the result so far: once after the runs, and again with its
            `summary.capacity`. Later steps only add to the summary.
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
        callbacks: Receive the fraction and the forecast.
        answer: The answer, whose runner counts the work.
        steps: All of its steps.
    """

    def __init__(self, callbacks: ProgressCallbacks, answer: Answer, steps: Sequence[Step]) -> None:
        self._callbacks = callbacks
        self._answer = answer
        self._steps_left = list(steps)
        self._reported = 0.0
        self._counted_s = 0.0
        self._counted_at_s = self._reported_at_s = time.perf_counter()
        self._begin_step()
        self._report(0.0)

    def report_forecast(self) -> None:
        """Report the expected wall-clock time of the whole answer."""
        if self._callbacks.on_forecast:
            workers = min(self._answer.runner.executor.jobs, MAX_BUSY_WORKERS)
            startup_s = load_unit_costs()["startup_s"]
            self._callbacks.on_forecast(startup_s + self.expected_s / workers)

    @property
    def expected_s(self) -> float:
        """The work that the remaining steps expect."""
        return sum(self._expected_s)

    def update(self) -> None:
        """Report the progress during a run, whose work is counted only when it ends."""
        now_s = time.perf_counter()
        if now_s < self._reported_at_s + REPORT_INTERVAL_S:
            return
        self._reported_at_s = now_s
        if self._answer.runner.ledger.total_s > self._counted_s:
            self._counted_s = self._answer.runner.ledger.total_s
            self._counted_at_s = now_s
        self._report(self._counted_s + now_s - self._counted_at_s)

    def finish_step(self) -> None:
        """Go on to the next step, and estimate the remaining ones from what is now known."""
        del self._steps_left[0]
        self._begin_step()
        self._report(self._step_started_s)

    def _begin_step(self) -> None:
        self._step_started_s = self._answer.runner.ledger.total_s
        self._expected_s = list(map(self._estimate_work_s, self._steps_left))
        if self._steps_left and self._callbacks.on_step:
            self._callbacks.on_step(self._steps_left[0].name)

    def _estimate_work_s(self, step: Step) -> float:
        with spend(step.share), suppress(Exception):  # `run_steps` asks again, and records it.
            work_s = step.estimate_work_s(self._answer)
            if step is FIGURES or step.name == "thresholds":
                return work_s
            return min(work_s, max(0.0, self._answer.runner.left_s))
        return 0.0

    def _report(self, done_s: float) -> None:
        fraction = 1.0
        if self._steps_left:
            current_s, *later_s = self._expected_s
            spent_s = done_s - self._step_started_s
            left_s = max(current_s - spent_s, MIN_FRACTION_LEFT * spent_s) + sum(later_s)
            fraction = min(MAX_OPEN_FRACTION, done_s / (done_s + left_s or 1))
        self._reported = max(self._reported, fraction)
        if self._callbacks.on_progress:
            self._callbacks.on_progress(self._reported)
