"""The goals of `netsim fix`, and the figures that their experiments give."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import islice

from netsim.analysis.advice.change import ScenarioChange
from netsim.analysis.advice.fault_impact import (
    MIN_FAILURE_DROP_Z_SCORE,
    EventAssessment,
    FaultRemedyExperiment,
    list_main_causes,
)
from netsim.analysis.advice.load_goal import (
    MIN_CHECK_GAIN,
    LoadAssessment,
    LoadGoal,
    assess_deployment,
)
from netsim.analysis.advice.objectives import (
    ServiceLevelObjectives,
    select_load_sensitive_objectives,
)
from netsim.analysis.advice.outcome import TrialOutcome, explain_failure
from netsim.analysis.advice.remedies import propose_remedies
from netsim.analysis.advice.search import Assessment, Goal
from netsim.analysis.advice.trial import Trial
from netsim.analysis.advice.trial_runner import TrialRunner
from netsim.analysis.experiment.steady_state import has_constant_load, to_steady_state
from netsim.analysis.failure_matrix.cases import Case
from netsim.analysis.failure_matrix.observation import FailureCaseSimulator
from netsim.analysis.failure_matrix.redundancy import CrashOutcome, iter_crash_outcomes
from netsim.analysis.fix.result import GoalFigures
from netsim.core.messages import message
from netsim.network.build import build_model
from netsim.results.metrics.failovers import compute_failover_metrics
from netsim.scenario.schema.fault_spec import FaultSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.targets import Selector
from netsim.scenario.thresholds import parse_thresholds

#: A verdict on the thresholds may remain inconclusive after this many runs.
MAX_RUNS = 24


@dataclass(eq=False)
class ScenarioGoal(LoadGoal):
    """Meeting the thresholds of a scenario as it is written, with its faults and peaks."""

    def replaces_tasks_of(self, service: str) -> bool:
        """Return True, because a fault or operation may stop any task."""
        return True

    def assess(self, scenario: Scenario) -> LoadAssessment | None:
        """Simulate plain runs of the scenario."""
        variant = self.objectives.apply_to(scenario)
        if blocked := assess_deployment(variant):
            return blocked
        outcome = self._evaluate(variant, 1)
        if self.needs_more_runs(outcome):
            outcome = self._evaluate(variant, self.max_runs)
        if outcome.trial is None:
            return None if self.runner.stop() else LoadAssessment(scenario, outcome)
        events = compute_failover_metrics(outcome.trial.records)
        causes = {(c.code, c.where): None for each in events for c in list_main_causes(each)}
        return LoadAssessment(scenario, outcome, list(causes))


def create_threshold_goal(scenario: Scenario, runner: TrialRunner) -> LoadGoal:
    """Return the goal that the scenario's thresholds set, apart from those on the matrix.

    If nothing changes over time, the runs can be as long as the thresholds need.
    """
    thresholds = parse_thresholds(scenario)
    own = tuple(each for each in thresholds if not each.relative and each.kind != "failure_matrix")
    objectives = ServiceLevelObjectives(own, scenario.duration)
    has_events = scenario.has_planned_events or scenario.has_task_changes or scenario.sessions
    is_steady = has_constant_load(scenario) and not has_events
    if is_steady and select_load_sensitive_objectives(scenario) == objectives:
        return LoadGoal(runner, objectives, 1, MAX_RUNS, min_duration_ps=scenario.duration)
    return ScenarioGoal(runner, objectives, 1, MAX_RUNS, has_control_plane=True)


class _CaseAssessment(EventAssessment):
    def propose_changes(self) -> Iterator[ScenarioChange]:
        """Yield the remedies for the causes, for any update, and for an unavoidable restart."""
        yield from super().propose_changes()
        # Fewer failures than this can disappear by chance, whatever the change is.
        if self.harm * len(self.runs.records) >= MIN_FAILURE_DROP_Z_SCORE**2:
            yield from propose_remedies(self.runs.scenario, "update", "")
        for cause in self.list_causes() if self.runs.scenario.operations else ():
            if cause.code == "single_replica":
                yield from propose_remedies(self.runs.scenario, "restart", cause.where)


@dataclass(eq=False)
class CaseGoal(Goal[EventAssessment]):
    """Losing no request in one case of the failure matrix.

    Attributes:
        runner: Simulates the runs.
        healthy: Runs of the swarm without the event.
        case: The crash or the update.
        runs: The number of runs.
    """

    runner: TrialRunner
    healthy: Trial
    case: Case
    runs: int = 1

    def replaces_tasks_of(self, service: str) -> bool:
        """Return whether this is the service that is updated."""
        return self.case.description.kind == "update" and service == self.case.subject

    def assess(self, scenario: Scenario) -> EventAssessment | None:
        """Simulate the case until clients have recovered or clearly cannot."""
        warmup_ps = self.healthy.scenario.warmup_ps
        warmup_ps = max(warmup_ps, scenario.warmup_ps) if scenario.sessions else warmup_ps
        steady = to_steady_state(scenario).model_copy(update={"warmup": warmup_ps})
        model, baseline = build_model(steady), self.healthy.records[0]
        case = self.case.follow_tasks(model, baseline)
        simulator = FailureCaseSimulator(self.runner, model, baseline)
        indexes = case.iter_run_indexes(model, self.runner.seed)
        runs = self.runner.pool.map(
            partial(simulator.observe, steady, case),
            list(islice(indexes, self.runs)),
        )
        if not (runs[0] and all(runs)):
            return None
        records = [run.record for run in runs if run]
        experiment = FaultRemedyExperiment(runs[0].scenario, records, None, lambda *_: None)
        return _CaseAssessment(experiment, 0)


@dataclass
class RedundancyAssessment(Assessment):
    """The verdicts on the states after each distinct set of `size` crashes."""

    scenario: Scenario
    size: int
    crashes: Sequence[CrashOutcome]

    @property
    def failures(self) -> list[CrashOutcome]:
        """The crashes after which the thresholds are not met, the worst first."""
        missed = (each for each in self.crashes if each.outcome.status != "pass")
        return sorted(missed, key=lambda each: each.outcome.severity, reverse=True)

    @property
    def is_met(self) -> bool:
        """Whether the thresholds are met after every crash."""
        return not self.failures

    def improves_on(self, before: RedundancyAssessment) -> bool:
        """Return whether the quorum is kept, less damage lasts, or checks are missed by less."""
        (*new, new_miss), (*old, old_miss) = self._rank(), before._rank()
        return new < old or (new == old and new_miss * MIN_CHECK_GAIN < old_miss)

    def _rank(self) -> tuple[bool, int, float]:
        outcomes = [each.outcome for each in self.failures]
        return (
            any(map(_loses_quorum, outcomes)),
            len({each.damage.where for each in self.failures if each.damage}),
            math.prod(LoadAssessment(self.scenario, each).miss_factor for each in outcomes),
        )

    def propose_changes(self) -> Iterator[ScenarioChange]:
        """Yield remedies for what did not recover, and for the bottlenecks that remain."""
        for nodes, outcome, damage in self.failures:
            # With a lost quorum, `nodes` has only the managers among the crashed nodes.
            down = Selector(",".join(nodes), nodes=(nodes * self.size)[: self.size])
            fault = FaultSpec.model_construct(crash=down)
            crashed = self.scenario.model_copy(update={"faults": (fault,), "operations": ()})
            if _loses_quorum(outcome):
                yield from propose_remedies(crashed, "no_majority", "")
                continue
            if damage:
                yield from propose_remedies(crashed, damage.code, damage.where)
            if not damage or damage.code != "no_suitable_node":
                yield from LoadAssessment(crashed, outcome, [("overload", "")]).propose_changes()


def _loses_quorum(outcome: TrialOutcome) -> bool:
    return outcome.reason is not None and outcome.reason.code == "analysis.quorum_lost"


@dataclass(eq=False)
class RedundancyGoal(Goal[RedundancyAssessment]):
    """Meeting the thresholds after any `size` nodes have crashed.

    Attributes:
        runner: Simulates the runs.
        size: The number of nodes.
        max_runs: The most runs for each set of nodes.
        accepted: Services whose outage is accepted. Crashes that leave them no node are ignored.
    """

    runner: TrialRunner
    size: int
    max_runs: int
    accepted: Sequence[str]

    def replaces_tasks_of(self, service: str) -> bool:
        """Return False, because a crash gives tasks no time to stop."""
        return False

    def assess(self, scenario: Scenario) -> RedundancyAssessment | None:
        """Simulate each distinct set of crashes, and the state that it leaves behind."""
        objectives = select_load_sensitive_objectives(scenario)
        steady = objectives.apply_to(to_steady_state(scenario))
        healthy: Trial | None = self.runner.evaluate(steady, objectives).trial
        if healthy is None:
            return None
        crashes = list(
            iter_crash_outcomes(
                self.runner, objectives, healthy, self.size, self.max_runs, accepted=self.accepted
            )
        )
        return None if self.runner.stop() else RedundancyAssessment(steady, self.size, crashes)


def describe_assessment(assessment: Assessment | None) -> GoalFigures:
    """Return the figures of any goal's experiment. None stands for one that was not simulated."""
    if isinstance(assessment, LoadAssessment):
        figures = _describe_outcome(assessment.outcome)
        if figures.status == "pass" and (exhausted := assessment.list_exhausted()):
            reason = message("analysis.runs_out", resource=exhausted[0].description)
            return figures.model_copy(update={"status": "fail", "reason": reason})
        return figures.model_copy(update={"services": tuple(w for _, w in assessment.causes)})
    if isinstance(assessment, EventAssessment):
        causes = [] if assessment.is_met else assessment.list_causes()
        return GoalFigures(
            status="pass" if assessment.is_met else "fail",
            failed_requests=assessment.harm,
            has_recovered=assessment.impact.outcome != "not_recovered",
            reason=causes[0].message if causes else None,
            services=tuple(each.where for each in causes),
            runs=len(assessment.runs.records),
        )
    if isinstance(assessment, RedundancyAssessment):
        if not assessment.crashes:  # All of them were accepted.
            return GoalFigures(status="pass")
        worst = max(assessment.crashes, key=lambda each: each.outcome.severity)
        damages = filter(None, (each.damage for each in assessment.failures))
        services = (each.where for each in damages if each.code == "no_suitable_node")
        update = {"nodes_down": worst.nodes, "services": tuple(dict.fromkeys(services))}
        return _describe_outcome(worst.outcome).model_copy(update=update)
    return GoalFigures(status="inconclusive", reason=message("fix.not_simulated"))


def _describe_outcome(outcome: TrialOutcome) -> GoalFigures:
    reason = outcome.reason or (explain_failure(outcome) if outcome.status == "fail" else None)
    return GoalFigures(
        status=outcome.status, checks=tuple(outcome.checks), reason=reason, runs=outcome.runs
    )
