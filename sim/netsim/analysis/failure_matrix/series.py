"""Collects the runs of one case of the failure matrix."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field

from netsim.analysis.failure_matrix.aftermath import count_open_async_calls
from netsim.analysis.failure_matrix.cases import Case
from netsim.analysis.failure_matrix.observation import FailureCaseRun
from netsim.analysis.failure_matrix.rows import build_failure_matrix_row, build_screened_row
from netsim.analysis.failure_matrix.screening import Prediction
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.results.schema.thresholds import ThresholdResult


@dataclass
class CaseSeries:
    """The runs so far of one case, the row that they give, and the run indexes to use next."""

    case: Case
    prediction: Prediction
    run_indexes: Iterator[int]
    runs: list[FailureCaseRun] = field(default_factory=list)
    work: float = 0.0  # Of the last run in events, or the estimate for the first.
    simulation_count: int = 0  # Includes those without load.
    attempt_count: int = 0  # Includes the runs that were interrupted or over budget.
    required_runs: int = 1  # With fewer, the row cannot be `unaffected`.
    row: FailureImpact = field(init=False)  # It has no `checks`.
    aftermaths: list[RunRecord] = field(default_factory=list)  # They follow some of the runs.
    checks: list[ThresholdResult] = field(default_factory=list)  # The verdict on `aftermaths`.

    def __post_init__(self) -> None:
        """Start with the row that screening predicts."""
        self.row = build_screened_row(self.case, self.prediction)

    def add(self, run: FailureCaseRun, work: float) -> None:
        """Add a run that cost `work` events, and update the row."""
        self.runs.append(run)
        self.case, self.work = run.case, work
        self._update_row()

    def choose_run_to_follow(self) -> FailureCaseRun | None:
        """Return the run whose aftermath is most likely to show harm, of those that have none."""
        judged = {each.replication for each in self.aftermaths}
        runs = (each for each in self.runs if each.record.replication not in judged)
        return max(runs, key=count_open_async_calls, default=None)

    def require_runs(self, count: int) -> None:
        """Keep the row from being `unaffected` until it has this many runs."""
        if count > self.required_runs:
            self.required_runs = count
            self._update_row()

    def _update_row(self) -> None:
        row = build_failure_matrix_row(self.case, self.runs, self.required_runs)
        self.row = row.model_copy(update={"screening": self.prediction.screening})
