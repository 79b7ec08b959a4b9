"""Decides how many replications to run: a fixed number, or until a precision is reached."""

from __future__ import annotations

import time
from collections.abc import Sequence
from dataclasses import dataclass, field

from netsim.core.errors import EngineError
from netsim.core.stats.sequential import (
    INITIAL_REPLICATIONS,
    find_least_precise_metric,
    plan_next_replication_count,
)
from netsim.core.time_units import PS_PER_S
from netsim.results.metrics.workloads import compute_per_run_workload_metrics
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.manifest import PrecisionReport
from netsim.scenario.schema.root import Scenario

#: The metrics of each workload to which a target precision applies.
REQUEST_PRECISION_METRICS = ("throughput_per_s", "latency_s.mean", "latency_s.p99")
BULK_PRECISION_METRICS = ("goodput_bps",)
DEFAULT_MAX_RUNS = 100
HARD_MAX_RUNS = 10_000


@dataclass(slots=True)
class StoppingRule:
    """Decides how many runs to simulate: a fixed number, or enough to reach a target precision.

    Runs are planned in batches, and the precision is checked after each batch.

    Batch sizes depend only on the results, so they are the same for any number of workers. Only
    the time budget depends on the machine.

    Attributes:
        planned_runs: The total number of replications at the end of the current batch.
        target_precision: The target relative half-width, or None for a fixed number of
            replications.
        max_runs: The limit on `planned_runs`.
        max_time_s: The budget of wall-clock time, or None for no limit.
        started_at_s: The `time.perf_counter` value at which the budget started.
        run_counts_at_precision_checks: The number of replications at each check so far.
        least_precise_metric: The path and relative half-width of the worst metric at the last
            check.
        stop_reason: `precision`, `max_runs`, `max_time` or `no_data`, once the rule has
            stopped.
    """

    planned_runs: int
    target_precision: float | None = None
    max_runs: int = DEFAULT_MAX_RUNS
    max_time_s: float | None = None
    started_at_s: float = 0.0
    run_counts_at_precision_checks: list[int] = field(default_factory=list)
    least_precise_metric: tuple[str, float] | None = None
    stop_reason: str = ""

    def is_out_of_time(self) -> bool:
        """Return whether the wall-clock time limit has passed.

        The first batch of replications is always allowed to finish, so the result is False until
        then.
        """
        return (
            bool(self.run_counts_at_precision_checks)
            and self.max_time_s is not None
            and time.perf_counter() - self.started_at_s >= self.max_time_s
        )

    def plan_more_runs_if_needed(self, scenario: Scenario, records: Sequence[RunRecord]) -> bool:
        """Decide whether more replications are needed to reach the target precision.

        If so, increase `planned_runs` and return True. Return False if the target is reached, a
        limit on runs or time is reached, or there is no target or no data.
        """
        if self.target_precision is None:
            return False
        self._check_precision(scenario, records)
        if self.least_precise_metric is None:
            self.stop_reason = "no_data"
        elif self.least_precise_metric[1] <= self.target_precision:
            self.stop_reason = "precision"
        elif len(records) >= self.max_runs:
            self.stop_reason = "max_runs"
        elif self.is_out_of_time():
            self.stop_reason = "max_time"
        else:
            needed = plan_next_replication_count(
                len(records), self.least_precise_metric[1], self.target_precision
            )
            self.planned_runs = min(self.max_runs, needed)
        return not self.stop_reason

    def stop_mid_batch(self, scenario: Scenario, records: Sequence[RunRecord]) -> None:
        """Record that the time limit interrupted a batch, and compute the precision reached."""
        self._check_precision(scenario, records)
        self.stop_reason = "max_time"

    def _check_precision(self, scenario: Scenario, records: Sequence[RunRecord]) -> None:
        samples_by_path = {}
        for name, load in scenario.load.items():
            workloads = [record.workloads[name] for record in records]
            samples = compute_per_run_workload_metrics(workloads, records[0].duration_ps)
            for metric in (
                REQUEST_PRECISION_METRICS if load.bulk is None else BULK_PRECISION_METRICS
            ):
                if None not in samples[metric]:
                    samples_by_path[f"workloads.{name}.{metric}"] = samples[metric]
        self.run_counts_at_precision_checks.append(len(records))
        self.least_precise_metric = find_least_precise_metric(samples_by_path)

    def build_report(self) -> PrecisionReport | None:
        """Return how narrow the confidence intervals became, or None if there was no target."""
        if self.target_precision is None:
            return None
        metric, achieved = self.least_precise_metric or (None, None)
        return PrecisionReport.model_validate(
            {
                "target": self.target_precision,
                "achieved": achieved,
                "metric": metric,
                "stopped_by": self.stop_reason,
                "runs_at_checks": self.run_counts_at_precision_checks,
            }
        )


def build_stopping_rule(
    scenario: Scenario,
    runs: int | None,
    precision: float | None,
    max_runs: int | None,
    max_time_s: float | None,
) -> StoppingRule:
    """Create the rule that decides how many runs to simulate.

    An argument that is None defaults to the scenario's setting.

    Args:
        scenario: The scenario.
        runs: The number of replications. Without a `precision` argument it is exact, even if the
            scenario sets a precision. With one, it is the minimum.
        precision: The target half-width of the confidence intervals, as a fraction of the value.
        max_runs: The maximum number of replications to spend on reaching the precision.
        max_time_s: The maximum wall-clock time to spend on it.

    Raises:
        EngineError: `runs` or `precision` is out of range.
    """
    if runs is None:
        runs, precision = scenario.runs, scenario.precision if precision is None else precision
    if not 1 <= runs <= HARD_MAX_RUNS:
        raise EngineError(f"the number of runs must be from 1 to {HARD_MAX_RUNS}, not {runs}")
    if precision is None:
        return StoppingRule(runs)
    if not 0 < precision < 1:
        raise EngineError(f"the precision must be a fraction between 0 and 1, not {precision}")
    if max_runs is None:
        max_runs = scenario.max_runs or DEFAULT_MAX_RUNS
    if max_time_s is None and scenario.max_time is not None:
        max_time_s = scenario.max_time / PS_PER_S
    max_runs = min(max_runs, HARD_MAX_RUNS)
    first_batch = min(max(runs, INITIAL_REPLICATIONS), max_runs)
    return StoppingRule(first_batch, precision, max_runs, max_time_s)
