"""Combines the progress of the runs, the trials and the failure matrix into one fraction."""

from __future__ import annotations

import threading
from collections.abc import Callable

from netsim.analysis.failure_matrix.build import (
    REQUIRED_FAILURE_CASE_COUNT,
    TYPICAL_FAILURE_CASE_DURATION_S,
)
from netsim.core.time_units import PS_PER_S
from netsim.scenario.schema.root import Scenario
from netsim.simulation.runner.cost_model import RunTimeAndMemoryEstimate

#: The trials take about this many times as long as the runs, and the matrix at least as long.
TRIALS_TO_RUNS_TIME_RATIO = 1.5
#: Each takes at least this long, even for the smallest scenario.
MIN_ANALYSIS_TIME_S = 1.5
#: The number of trials is not known in advance, so each one shrinks the part of their progress that
#: is left by this factor.
REMAINING_PROGRESS_DECAY_PER_TRIAL = 0.88


class ProgressTracker:
    """Combines the progress of the steps of `netsim run` into one fraction from 0 to 1.

    The steps are the scenario's own runs, the trials (extra simulations that find the maximum load
    and test changes) and the failure matrix (simulated node crashes and rolling updates). Each step
    is weighted by its expected CPU time. Any thread can report progress.

    Args:
        scenario: The scenario as the user wrote it.
        cost: The estimated cost of one of its runs.
        on_progress: Receives the fraction of all work that is done. The fraction never falls.
        advice: Whether trials follow the runs.
        matrix: Whether the failure matrix follows the runs.
    """

    def __init__(
        self,
        scenario: Scenario,
        cost: RunTimeAndMemoryEstimate,
        on_progress: Callable[[float], None] | None,
        *,
        advice: bool,
        matrix: bool,
    ) -> None:
        self._cost, self._on_progress = cost, on_progress or (lambda fraction: None)
        self._has_advice, self._has_matrix = advice, matrix
        self._time_per_simulated_s = cost.simulation_time_s / _get_duration_with_warmup_s(scenario)
        self._expected_s: dict[str, float] = {}
        self._done: dict[str, float] = {}
        self._discarded_s = self._reported = 0.0
        self._lock = threading.Lock()

    def set_expected_runs(self, scenario: Scenario, runs: int) -> None:
        """Set the expected time of all steps, given that `scenario` will be simulated `runs` times.

        Call this again if short runs were inconclusive and longer ones follow. The time of the
        discarded runs then counts as work done.
        """
        run_s = self._cost.setup_time_s + self._time_per_simulated_s * _get_duration_with_warmup_s(
            scenario
        )
        analysis_s = max(MIN_ANALYSIS_TIME_S, TRIALS_TO_RUNS_TIME_RATIO * runs * run_s)
        cases_s = (
            REQUIRED_FAILURE_CASE_COUNT
            * TYPICAL_FAILURE_CASE_DURATION_S
            * self._time_per_simulated_s
        )
        self._discarded_s += self._expected_s.get("runs", 0.0)
        self._done = {}
        self._expected_s = {
            "runs": runs * run_s or 1.0,
            "trials": analysis_s * self._has_advice,
            "matrix": max(analysis_s, cases_s) * self._has_matrix,
        }

    def estimate_total_s(self, threads: int) -> float:
        """Return the expected wall-clock time of all steps, with at most two threads busy."""
        return self._cost.process_startup_time_s + sum(self._expected_s.values()) / min(threads, 2)

    def report_run_progress(self, fraction: float) -> None:
        """Record the fraction of the runs that is done."""
        self._report(runs=fraction)

    def report_trial_count(self, count: int) -> None:
        """Advance the progress, given that `count` extra simulations of variants have finished."""
        self._report(trials=1 - REMAINING_PROGRESS_DECAY_PER_TRIAL**count)

    def finish_trials(self) -> None:
        """Mark the search for the maximum load and for recommended changes as complete."""
        self._report(trials=1.0)

    def report_failure_matrix_progress(self, fraction: float) -> None:
        """Record the fraction of the failure matrix that is done."""
        self._report(matrix=fraction)

    def finish(self) -> None:
        """Report that all work is done."""
        self._on_progress(1.0)

    def _report(self, **fractions: float) -> None:
        with self._lock:
            self._done |= fractions
            done_s = sum(self._expected_s[step] * done for step, done in self._done.items())
            total_s = self._discarded_s + sum(self._expected_s.values())
            self._reported = max(self._reported, min(1.0, (self._discarded_s + done_s) / total_s))
            self._on_progress(self._reported)


def _get_duration_with_warmup_s(scenario: Scenario) -> float:
    return (scenario.duration + scenario.warmup_ps) / PS_PER_S
