"""Tries fixes for the worst rows of the failure matrix."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import islice

from netsim.analysis.advice.advise import AdviceLevel
from netsim.analysis.advice.fault_impact import (
    JOB_OR_SESSION_METRIC_BY_CAUSE,
    FaultRemedyExperiment,
)
from netsim.analysis.advice.remedies import choose_cause_to_fix, has_safe_remedy
from netsim.analysis.experiment.steady_state import to_steady_state
from netsim.analysis.failure_matrix.cases import Case
from netsim.analysis.failure_matrix.observation import FailureCaseSimulator
from netsim.analysis.failure_matrix.series import CaseSeries
from netsim.core.cause import Cause
from netsim.network.build import build_model
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.results.schema.summary import Recommendation
from netsim.scenario.schema.root import Scenario

#: The number of rows for which fixes are tried, by advice level, and the fixes for each.
MAX_ROWS_WITH_FIXES = {"quick": 2, "full": 6}
MAX_FIXES_TRIED_PER_ROW = 2
#: A row that recovers needs a fix only if it loses the requests of this many seconds.
MIN_OUTAGE_TO_SEEK_FIX_S = 1
#: The worst update needs one from this many failed requests on. Halving fewer is within the noise.
MIN_FAILED_REQUESTS_TO_FIX_UPDATE = 20

Rows = Sequence[tuple[FailureImpact, CaseSeries]]


@dataclass(frozen=True)
class FixFinder:
    """Repeats cases with the changes that their causes suggest.

    Attributes:
        observer: Simulates the cases, and counts their work.
        budget: The work in events after which only the first row and the worst update are tried.
    """

    observer: FailureCaseSimulator
    budget: float

    def find(self, rows: Rows, level: AdviceLevel) -> Iterator[Recommendation]:
        """Yield the fixes that help, given the rows of the matrix with the worst first."""
        if level != "none":
            yield from self._find_for_outages(rows, MAX_ROWS_WITH_FIXES[level])
            yield from self._find_for_jobs_and_sessions(rows)

    def _find_for_outages(self, rows: Rows, max_rows: int) -> Iterator[Recommendation]:
        """Simulate fixes for the most harmful failures, and yield the fixes that help.

        `rows` are the rows of the failure matrix, worst first. At most `max_rows` of them are
        tried, each with a different cause. The worst update that has a remedy is tried in addition,
        because updates happen far more often than crashes.
        """
        observer, tried, has_tried_update = self.observer, set[tuple[str, ...]](), False
        for index, (_, series) in enumerate(rows):
            # Fixes address the outage itself, and not the thresholds that are missed afterward.
            row, cause = series.row, choose_cause_to_fix(series.row)
            is_first_update = row.kind == "update" and not has_tried_update
            is_affordable = not tried or observer.work <= self.budget
            min_failed = MIN_OUTAGE_TO_SEEK_FIX_S * observer.load_rps
            if is_first_update:
                min_failed = min(min_failed, MIN_FAILED_REQUESTS_TO_FIX_UPDATE)
            if (
                cause is None
                or row.kind not in ("node", "update")
                or not (is_first_update or (is_affordable and len(tried) < max_rows))
                or cause.code in JOB_OR_SESSION_METRIC_BY_CAUSE
                or (row.kind, cause.code, cause.where) in tried
                or row.simulated_fraction < 1
                or (row.outcome == "recovered" and series.work > self.budget / 2)
                or (row.outcome == "recovered" and (row.failed_requests.value or 0) < min_failed)
                or not has_safe_remedy(series.runs[0].scenario, cause)
            ):
                continue
            tried.add((row.kind, cause.code, cause.where))
            has_tried_update |= is_first_update
            yield from self._find_fix(series, cause, index)

    def _find_for_jobs_and_sessions(self, rows: Rows) -> Iterator[Recommendation]:
        """Simulate fixes for harm to queued jobs and client sessions, and yield those that help.

        `rows` are the simulated node failures and updates, worst first. Each cause of harm is
        tried once, on the worst row that has it.
        """
        tried = set[tuple[str, str]]()
        for index, (row, series) in enumerate(rows):
            effects = (row.jobs, row.sessions) if row.kind in ("node", "update") else ()
            for cause in (each.cause for each in effects if each):
                if cause and row.outcome == "not_recovered" and cause != row.outcome_cause:
                    continue  # No client setting helps while the service itself is down.
                if (
                    cause
                    and cause.code in JOB_OR_SESSION_METRIC_BY_CAUSE
                    and (cause.code, cause.where) not in tried
                ):
                    tried.add((cause.code, cause.where))
                    yield from self._find_fix(series, cause, index)

    def _find_fix(
        self, series: CaseSeries, cause: Cause, row_index: int
    ) -> Iterator[Recommendation]:
        experiment = FaultRemedyExperiment(
            series.runs[0].scenario,
            [run.record for run in series.runs],
            None,
            partial(self._simulate_fix, series.case, cause),
        )
        if fix := experiment.find_remedy(cause, 0, MAX_FIXES_TRIED_PER_ROW):
            yield fix.model_copy(
                update={
                    "goal": "failure_matrix",
                    "failover_index": None,
                    "failure_matrix_index": row_index,
                }
            )

    def _simulate_fix(
        self, case: Case, cause: Cause, scenario: Scenario, number: int
    ) -> RunRecord | None:
        """Simulate a node failure or update again in a scenario that contains a proposed fix.

        `cause` is the problem that the fix addresses, and `number` counts the repetitions from 0.
        """
        original = self.observer.model.scenario
        scenario = to_steady_state(scenario).model_copy(update={"warmup": original.warmup_ps})
        model = build_model(scenario)
        case = case.follow_tasks(model, self.observer.baseline, cause.where)
        indexes = case.iter_run_indexes(model, self.observer.runner.seed)
        index = next(islice(indexes, number, None))
        run = self.observer.observe(scenario, case, index)
        return run.record if run else None
