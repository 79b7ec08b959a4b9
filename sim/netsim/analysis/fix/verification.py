"""Repeats the experiments of the goals on the patched files, with seeds that the search never saw.

A search keeps what happened to pass, so its own runs overstate the result.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any

from netsim.analysis.advice.advise import CompletedSimulation
from netsim.analysis.advice.load_goal import LoadAssessment, LoadGoal
from netsim.analysis.advice.placement_range import find_unlucky_placement
from netsim.analysis.advice.search import Changes, ChangeSearch, Goal
from netsim.analysis.advice.trial_runner import MIN_RUNS_FOR_VERDICT, TrialRunner
from netsim.analysis.failure_matrix.build import add_failure_matrix
from netsim.analysis.failure_matrix.redundancy import MIN_RESCHEDULING_RUNS
from netsim.analysis.fix.goals import CaseGoal, RedundancyGoal, describe_assessment
from netsim.analysis.fix.result import GoalFigures
from netsim.core.messages import Message, message
from netsim.network.model.deployments import LIKELY_SHARE
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.results.schema.summary import Summary
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.thresholds.failure_matrix import evaluate_failure_matrix_threshold
from netsim.scenario.replace import replace_values
from netsim.scenario.thresholds import parse_thresholds

#: An update counts as free of failures only after this many runs with new seeds.
MIN_UPDATE_RUNS = 3


@dataclass
class Verification:
    """The experiments on one patch with one seed. Each is simulated when it is first needed.

    Attributes:
        search: Loads the patched files, and keeps the assessments.
        changes: The changes in the patch.
        runner: Has the new seed.
        threshold_goal: The goal of the search that the thresholds set.
    """

    search: ChangeSearch
    changes: Changes
    runner: TrialRunner
    threshold_goal: LoadGoal

    def __post_init__(self) -> None:
        """Start without results."""
        self._results: dict[Goal[Any], tuple[Goal[Any], GoalFigures]] = {}

    def check(self, goal: Goal[Any], *, is_required: bool = True) -> tuple[Goal[Any], GoalFigures]:
        """Return the same goal with the new seed and more runs, and its figures."""
        if goal not in self._results:
            if isinstance(goal, CaseGoal):
                self._results[goal] = self._check_case(goal, is_required=is_required)
            elif isinstance(goal, LoadGoal):
                plain = replace(goal, runner=self.runner, has_control_plane=True)
                self._results[goal] = self._assess(plain)
            else:
                assert isinstance(goal, RedundancyGoal)
                longer = replace(goal, runner=self.runner, max_runs=MIN_RESCHEDULING_RUNS)
                self._results[goal] = self._assess(longer)
        return self._results[goal]

    @cached_property
    def matrix(self) -> Summary:
        """A summary with only the failure matrix of the patched files."""
        load: LoadAssessment | None = self.search.assess(
            self.check(self.threshold_goal)[0], self.changes
        )
        if load is None or (trial := load.outcome.trial) is None:
            return Summary(failure_matrix_note=message("matrix.already_failing"))
        texts = [each.text for each in parse_thresholds(load.scenario) if not each.relative]
        scenario, runner = trial.scenario.with_thresholds(texts), self.runner
        model = replace(trial.model, scenario=scenario)
        run = CompletedSimulation(scenario, model, trial.records[:3], runner.engine, runner.pool)
        return add_failure_matrix(Summary(), run, "none", runner.stop, lambda _: None)

    def check_unlucky_placement(self) -> Message | None:
        """Return a caveat if the thresholds fail with another placement that Swarm may choose."""
        goal = self.check(self.threshold_goal)[0]
        load: LoadAssessment | None = self.search.assess(goal, self.changes)
        trial = load.outcome.trial if load and load.is_met else None
        if not (trial and (placement := find_unlucky_placement(trial.model))):
            return None
        tasks: dict[str, tuple[str, ...]] = dict.fromkeys(trial.model.nodes, ())
        for name, nodes in placement.items():
            for slot, node in enumerate(nodes, 1):
                tasks[node] += (f"{name}.{slot}",)
        scenario = replace_values(self.search.apply(self.changes), {("swarm", "tasks"): tasks})
        other = replace(self.threshold_goal, runner=self.runner, max_runs=MIN_RUNS_FOR_VERDICT)
        unlucky = other.assess(scenario)
        worst = unlucky.outcome.worst_check if unlucky else None
        if worst is None or (worst.status != "fail" and (worst.margin or 0) >= 0):
            return None
        return message("fix.unlucky_placement", share=LIKELY_SHARE, threshold=worst.text)

    def list_matrix_checks(self) -> list[ThresholdResult]:
        """Return the verdicts on the scenario's thresholds that refer to the failure matrix."""
        return [
            evaluate_failure_matrix_threshold(each, self.matrix)
            for each in parse_thresholds(self.search.apply(self.changes))
            if each.kind == "failure_matrix"
        ]

    def _assess(self, goal: Goal[Any]) -> tuple[Goal[Any], GoalFigures]:
        return goal, describe_assessment(self.search.assess(goal, self.changes))

    def _check_case(self, goal: CaseGoal, *, is_required: bool) -> tuple[Goal[Any], GoalFigures]:
        """Use the row of the matrix for an update, and add runs if it shows no failure."""
        row = _find_complete_row(self.matrix.failure_matrix, goal)
        done = len(row.failed_requests.samples) if row else 0
        goal = replace(goal, runner=self.runner, runs=range(max(1, done)))
        if row is None and not is_required:
            return self._assess(goal)
        if row and ((seen := _describe_row(row)).status == "fail" or not is_required):
            return goal, seen
        further, figures = self._assess(
            replace(goal, runs=range(done, max(done + 1, MIN_UPDATE_RUNS)))
        )
        runs = done + figures.runs
        failed = figures.failed_requests and figures.failed_requests * figures.runs / runs
        return further, figures.model_copy(update={"runs": runs, "failed_requests": failed})


def _find_complete_row(rows: Sequence[FailureImpact], goal: CaseGoal) -> FailureImpact | None:
    for row in rows:
        is_same = (row.kind, row.target) == ("update", goal.case.description.target)
        if is_same and row.method == "simulated" and row.simulated_fraction == 1:
            return row
    return None


def _describe_row(row: FailureImpact) -> GoalFigures:
    is_met = row.outcome in ("unaffected", "recovered") and not row.failed_requests.value
    cause = row.outcome_cause or row.cause
    return GoalFigures(
        status="pass" if is_met else "fail",
        failed_requests=row.failed_requests.value,
        has_recovered=row.outcome != "not_recovered",
        reason=cause.message if cause and not is_met else None,
        services=tuple(each.where for each in row.causes),
        runs=len(row.failed_requests.samples),
    )
