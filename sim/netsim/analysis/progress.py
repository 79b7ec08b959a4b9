"""Combines the progress of the runs, the searches and the failure matrix into one fraction."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.first_estimate import FirstEstimate
from netsim.core.time_units import PS_PER_S
from netsim.results.result import ResultData
from netsim.simulation.runner.cost_model import RunTimeAndMemoryEstimate

#: The trials take about this many times as long as the runs, and the matrix at least as long.
TRIALS_TO_RUNS_TIME_RATIO = 1.5
#: Each takes at least this long, even for the smallest scenario.
MIN_ANALYSIS_TIME_S = 1.5
#: The number of further runs is not known in advance, so each one shrinks the part of its step that
#: is left by this factor.
REMAINING_PROGRESS_DECAY_PER_RUN = 0.92
#: The matrix simulates at least two cases of about 35 s. Detecting a dead node takes 15 to 20 s.
MIN_MATRIX_PS = 70 * PS_PER_S


@dataclass(frozen=True, kw_only=True)
class ProgressCallbacks:
    """Functions that are called while a simulation is in progress.

    Attributes:
        on_progress: Receives the fraction of the work that is done, from 0 to 1.
        on_compile: Receives the fraction of the engine that is compiled and the estimated seconds
            left. The engine is compiled only on first use.
        on_forecast: Receives the estimated total time in seconds before the first run starts.
        on_partial_result: Receives the result so far: once after the runs, and again with its
            `summary.capacity` as soon as that is known. Later steps only add to the summary.
        on_estimate: Receives the demand model's figures before anything is simulated.
    """

    on_progress: Callable[[float], None] | None = None
    on_compile: Callable[[float, float], None] | None = None
    on_forecast: Callable[[float], None] | None = None
    on_partial_result: Callable[[ResultData], None] | None = None
    on_estimate: Callable[[FirstEstimate], None] | None = None


class ProgressTracker:
    """Weights each step of `netsim run` by its expected CPU time.

    Args:
        on_progress: Receives the fraction of all work that is done. The fraction never falls.
        cost: The estimated cost of one run of the scenario as it is written.
        first: The experiment that is simulated first, which may be shorter.
        runs: Its number of runs.
        steps: Those of "advice" and "matrix" that follow.
    """

    def __init__(
        self,
        on_progress: Callable[[float], None] | None,
        cost: RunTimeAndMemoryEstimate,
        first: Experiment,
        runs: int,
        steps: Sequence[str],
    ) -> None:
        original_ps = first.scenario.warmup_ps + first.scenario.duration
        per_ps = cost.simulation_time_s / original_ps
        self.run_time_s = cost.setup_time_s + per_ps * sum(first.period or [original_ps])
        runs_s = runs * self.run_time_s or 1.0
        advice_s = max(MIN_ANALYSIS_TIME_S, TRIALS_TO_RUNS_TIME_RATIO * runs_s)
        later = {"advice": advice_s, "matrix": max(advice_s, MIN_MATRIX_PS * per_ps)}
        self._expected_s = [runs_s, *(later[each] for each in steps)]
        self._on_progress = on_progress or (lambda fraction: None)
        self._cost = cost
        self._planned_runs, self._step, self._runs_done = runs, 0, 0.0

    def estimate_total_s(self, workers: int) -> float:
        """Return the expected wall-clock time of all steps, with at most two workers busy."""
        return self._cost.process_startup_time_s + sum(self._expected_s) / min(workers, 2)

    def add_runs(self, runs: float) -> None:
        """Record that a further fraction of a run is done."""
        self._runs_done += runs
        done = 1 - REMAINING_PROGRESS_DECAY_PER_RUN**self._runs_done
        done = done if self._step else min(1.0, self._runs_done / self._planned_runs)
        done_s = sum(self._expected_s[: self._step]) + done * sum(
            self._expected_s[self._step :][:1]
        )
        self._on_progress(done_s / sum(self._expected_s))

    def finish_step(self) -> None:
        """Go on to the next step."""
        self._step = self._step + 1
        self._runs_done = 0.0
        self.add_runs(0)
