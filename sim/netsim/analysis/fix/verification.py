"""Repeats the experiments of the goals on the patched files, with seeds that the search never saw.

A search keeps what happened to pass, so its own runs overstate the result.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any

from netsim.analysis.advice.advise import CompletedSimulation
from netsim.analysis.advice.client_settings import list_callers_of
from netsim.analysis.advice.load_goal import LoadAssessment, LoadGoal
from netsim.analysis.advice.placement_range import find_unlucky_placement
from netsim.analysis.advice.search import Changes, ChangeSearch, Goal
from netsim.analysis.advice.trial import Trial
from netsim.analysis.advice.trial_runner import MIN_RUNS_FOR_VERDICT, TrialRunner
from netsim.analysis.failure_matrix.build import add_failure_matrix
from netsim.analysis.failure_matrix.redundancy import MIN_RESCHEDULING_RUNS
from netsim.analysis.fix.goals import (
    MAX_RUNS,
    CaseGoal,
    RedundancyGoal,
    ScenarioGoal,
    describe_assessment,
)
from netsim.analysis.fix.result import GoalFigures
from netsim.core.messages import Message, message
from netsim.network.model.deployments import LIKELY_SHARE
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.results.schema.summary import Summary
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.thresholds.failure_matrix import evaluate_failure_matrix_threshold
from netsim.scenario.replace import replace_values
from netsim.scenario.schema.root import Scenario
from netsim.scenario.thresholds import parse_thresholds

#: An update counts as free of failures only after this many runs with new seeds. A loss in a third
#: of all updates is seen 96% of the time.
MIN_UPDATE_RUNS = 8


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
        """Return a stricter goal with which the search can go on, and the verified figures."""
        if isinstance(goal, LoadGoal):  # All of them repeat the same experiment.
            goal = self.threshold_goal
        if goal not in self._results:
            if isinstance(goal, CaseGoal):
                result = self._check_case(goal, is_required=is_required)
            elif isinstance(goal, LoadGoal):
                result = self._assess(replace(goal, runner=self.runner, has_control_plane=True))
            else:
                assert isinstance(goal, RedundancyGoal)
                longer = replace(goal, runner=self.runner, max_runs=MIN_RESCHEDULING_RUNS)
                result = self._assess(longer)
            self._results[goal] = self._results[result[0]] = result
        return self._results[goal]

    @cached_property
    def matrix(self) -> Summary:
        """A summary with only the failure matrix of the patched files."""
        if (trial := self._trial) is None:
            return Summary(failure_matrix_note=message("matrix.already_failing"))
        thresholds = parse_thresholds(self.search.apply(self.changes))
        texts = [each.text for each in thresholds if not each.relative]
        scenario, runner = trial.scenario.with_thresholds(texts), self.runner
        model = replace(trial.model, scenario=scenario)
        run = CompletedSimulation(scenario, model, trial.records[:3], runner.engine, runner.pool)
        return add_failure_matrix(Summary(), run, "none", runner.stop, lambda _: None)

    def check_unlucky_placement(self) -> Message | None:
        """Return a caveat if the thresholds fail with another placement that Swarm may choose."""
        trial = self._trial if self.check(self.threshold_goal)[1].status == "pass" else None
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

    @property
    def _trial(self) -> Trial | None:
        goal = self.check(self.threshold_goal)[0]
        load: LoadAssessment | None = self.search.assess(goal, self.changes)
        return load.outcome.trial if load else None

    def _assess(self, goal: Goal[Any]) -> tuple[Goal[Any], GoalFigures]:
        return goal, describe_assessment(self.search.assess(goal, self.changes))

    def _check_case(self, goal: CaseGoal, *, is_required: bool) -> tuple[Goal[Any], GoalFigures]:
        """Use the row of the matrix for an update, unless it shows no failure in its few runs."""
        scenario = self.search.apply(self.changes)
        runs = max(goal.runs, count_update_runs(scenario, goal.case.subject) if is_required else 1)
        searched, goal = goal, replace(goal, runner=self.runner, runs=runs)
        if (trial := self._trial) and not isinstance(self.threshold_goal, ScenarioGoal):
            goal = replace(goal, healthy=trial)  # Its first runs then repeat those of the matrix.
        row = _find_complete_row(self.matrix.failure_matrix, goal)
        figures = _describe_row(row) if row else self._assess(replace(goal, runs=1))[1]
        if is_required and figures.status == "pass":
            figures = self._assess(goal)[1]
        if figures.status == "pass" and (known := self._assess(searched)[1]).status == "fail":
            figures = known  # Clean runs do not undo a loss that the search saw.
        # Any change shuffles the runs, so in a few of them it would remove a rare loss by chance.
        return replace(goal, runs=MAX_RUNS), figures


def count_update_runs(scenario: Scenario, service: str) -> int:
    """Return how many updates of a service must fail no request.

    Docker takes a task out of its VIP before stopping it. A caller that bypasses the VIP finds out
    at its next poll, lookup or health check, which may be too late in only a few of the updates.
    """
    spec = scenario.services[service]
    bypasses_vip = (
        spec.endpoint_mode == "dnsrr"
        or any(port.mode == "host" for port in spec.ports)
        or any(caller.to.is_tasks for _, caller in list_callers_of(scenario, service))
    )
    return MAX_RUNS if bypasses_vip else MIN_UPDATE_RUNS


def _find_complete_row(rows: Sequence[FailureImpact], goal: CaseGoal) -> FailureImpact | None:
    """Return the row of an update, or that of a crash after which the errors do not stop."""
    case = goal.case.description
    for row in rows:
        is_same = (row.kind, row.target) == (case.kind, case.target)
        is_same &= row.kind == "update" or row.is_ongoing
        if is_same and row.method == "simulated" and row.simulated_fraction == 1:
            return row
    return None


def _describe_row(row: FailureImpact) -> GoalFigures:
    is_met = row.outcome in ("unaffected", "recovered") and not row.failed_requests.value
    cause = row.outcome_cause or row.cause
    return GoalFigures(
        status="pass" if is_met else "fail",
        failed_requests=row.failed_requests.value,
        has_recovered=row.outcome != "not_recovered" and not row.is_ongoing,
        reason=cause.message if cause and not is_met else None,
        services=tuple(each.where for each in row.causes),
        runs=len(row.failed_requests.samples),
    )
