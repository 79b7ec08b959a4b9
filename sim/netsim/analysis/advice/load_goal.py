"""The goal of meeting the thresholds at a given load, and the changes that bottlenecks propose."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import partial

from netsim.analysis.advice.bottlenecks.base import TARGET_UTILIZATION, BottleneckCandidate
from netsim.analysis.advice.capacity import limit_users
from netsim.analysis.advice.change import ScenarioChange
from netsim.analysis.advice.objectives import ServiceLevelObjectives
from netsim.analysis.advice.outcome import TrialOutcome
from netsim.analysis.advice.remedies import propose_remedies
from netsim.analysis.advice.root_cause import rank_bottleneck_candidates
from netsim.analysis.advice.search import Assessment, Goal
from netsim.analysis.advice.trial import Trial
from netsim.analysis.advice.trial_runner import TrialRunner
from netsim.analysis.experiment.run_length import RunLength, find_feedback_period_ps
from netsim.analysis.experiment.steady_state import to_steady_state
from netsim.analysis.rejections import describe_invalid_scenario
from netsim.core.criteria import SATURATED_UTILIZATION
from netsim.network.build import build_model
from netsim.network.limits import check_limits
from netsim.scenario.load_factor import scale_scenario_load
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario

#: A change helps if the missed checks together come this many times closer to their limits, or if
#: the demand for overloaded resources falls by the second factor.
MIN_CHECK_GAIN, MIN_DEMAND_GAIN = 1.2, 1.05
#: A check counts as missing its limit by at most this factor.
MAX_MISS_FACTOR = 1e4
#: One run that is this far from the limits needs no repetition.
CLEAR_MARGIN = 0.25


@dataclass
class LoadAssessment(Assessment):
    """The verdict on a scenario at one load.

    Attributes:
        scenario: The scenario.
        outcome: The verdict. It has no trial if the scenario cannot be deployed.
        causes: The code and `where` of problems that no bottleneck shows, such as a full subnet.
        suspects: If not empty, the only bottlenecks for which changes are proposed.
    """

    scenario: Scenario
    outcome: TrialOutcome
    causes: Sequence[tuple[str, str]] = ()
    suspects: Sequence[BottleneckCandidate] = ()

    @property
    def is_met(self) -> bool:
        """Whether all checks pass, and nothing runs out in the long run."""
        return self.outcome.status == "pass" and not self.list_exhausted()

    def improves_on(self, before: LoadAssessment) -> bool:
        """Return whether the checks are missed by less, or less is overloaded.

        With two overloaded resources, relieving one may not show in any check.
        """
        if self.outcome.trial is None or before.outcome.trial is None:
            is_less_blocked = len(self.causes) < len(before.causes)
            return before.outcome.trial is None and bool(self.outcome.trial or is_less_blocked)
        return (
            self.miss_factor * MIN_CHECK_GAIN < before.miss_factor
            or self._overload * MIN_DEMAND_GAIN < before._overload
        )

    @property
    def miss_factor(self) -> float:
        """The product of the factors by which the checks miss their limits. 1 if none does."""
        margins = (min(0.0, each.margin or 0.0) for each in self.outcome.checks)
        return math.prod(1 / max(1 + margin, 1 / MAX_MISS_FACTOR) for margin in margins)

    def propose_changes(self) -> Iterator[ScenarioChange]:
        """Yield remedies for the recorded causes, and changes that relieve the bottlenecks."""
        for code, where in self.causes:
            yield from propose_remedies(self.scenario, code, where)
        if (trial := self.outcome.trial) is None:
            return
        candidates = self.suspects or [*self.list_exhausted(), *rank_bottleneck_candidates(trial)]
        # More client connections are no fix while the swarm is overloaded.
        may_blame_clients = self.suspects or self._overload == 1
        # A longer timeout only turns errors into delays, unless errors are the only problem.
        missed = (each.metric for each in self.outcome.checks if each.status == "fail")
        may_wait = self.suspects or all(x.endswith((".errors", ".failed")) for x in missed)
        for each in (c for c in candidates if may_wait or c.cause_code != "timeout"):
            if may_blame_clients or not each.is_on_load_generator:
                yield from self._size_changes(trial, each)

    def _size_changes(self, trial: Trial, suspect: BottleneckCandidate) -> Sequence[ScenarioChange]:
        """Return the changes for a bottleneck, sized for its demand.

        A measured utilization cannot exceed 1, so it does not show how large an overload is.
        """
        measured = suspect.find_candidate_for_same_resource(trial.bottleneck_candidates) or suspect
        utilization = min(1.0, measured.utilization) or 1.0
        demand = trial.get_demand(measured)
        missed = (c for c in self.outcome.checks if c.status != "pass" and not c.implicit)
        limits = [c.limit for c in missed if c.metric.endswith("utilization") and c.limit]
        # A threshold on utilization gets the same relative margin as 100% does otherwise.
        ratio = max(1.0, demand / utilization) / min(
            [1.0, *(x for x in limits if x < TARGET_UTILIZATION)]
        )
        sized = trial.find_bottlenecks_with_fixes_for_overload(ratio)
        return (measured.find_candidate_for_same_resource(sized) or measured).proposed_changes

    def find_full_client_pool(self) -> BottleneckCandidate | None:
        """Return a load generator's connection pool that is full while the goal is missed."""
        trial = None if self.is_met else self.outcome.trial
        pools = (c for c in trial.bottleneck_candidates if c.is_on_load_generator) if trial else ()
        return next((c for c in pools if c.utilization >= SATURATED_UTILIZATION), None)

    def list_exhausted(self) -> list[BottleneckCandidate]:
        """Return the resources, such as ports, that run out only after a run has ended."""
        candidates = self.outcome.trial.bottleneck_candidates if self.outcome.trial else ()
        return [c for c in candidates if c.is_utilization_analytical_estimate and c.utilization > 1]

    @property
    def _overload(self) -> float:
        assert self.outcome.trial is not None
        return math.prod(max(1.0, each) for each in self.outcome.trial.demands.values())


@dataclass(eq=False)
class LoadGoal(Goal[LoadAssessment]):
    """Meeting some thresholds in the steady state.

    Attributes:
        runner: Simulates the runs.
        objectives: The thresholds.
        factor: The load, as a multiple of the scenario's.
        max_runs: The most runs that a scenario gets if its first run does not clearly fail.
        is_estimate: Whether one run that clearly passes is enough too. The load may then be above
            that of the scenario, so users without a latency threshold must not saturate anything.
        run_length: The length of the runs. By default, the first assessment chooses it.
        min_duration_ps: The shortest duration that it may choose.
        has_control_plane: Whether to simulate health checks and control traffic too, as a plain
            run does. That is slower.
    """

    runner: TrialRunner
    objectives: ServiceLevelObjectives
    factor: float = 1.0
    max_runs: int = 1
    is_estimate: bool = False
    run_length: RunLength | None = field(default=None, repr=False)
    min_duration_ps: int = 0
    has_control_plane: bool = False

    def needs_more_runs(self, first: TrialOutcome) -> bool:
        """Return whether the outcome of a single run leaves the verdict open."""
        is_clear = first.margin < -CLEAR_MARGIN or (
            self.is_estimate and first.margin > CLEAR_MARGIN
        )
        return first.trial is not None and self.max_runs > 1 and not is_clear

    def replaces_tasks_of(self, service: str) -> bool:
        """Return False, because nothing is updated in the steady state."""
        return False

    def assess(self, scenario: Scenario) -> LoadAssessment | None:
        """Check the hard limits, and simulate the scenario if it can be deployed."""
        steady = self.objectives.apply_to(to_steady_state(scenario, may_grow=self.factor > 1))
        if blocked := assess_deployment(steady):
            return blocked
        if self.run_length is None:
            if (first := self.runner.evaluate(steady, self.objectives).trial) is None:
                return None
            length = RunLength.from_record(steady, first.records[0])
            duration_ps = max(length.duration_ps, self.min_duration_ps)
            self.run_length = replace(length, duration_ps=duration_ps)
        scaled, length = scale_scenario_load(steady, self.factor), self.run_length
        outcome = self._evaluate(length.apply_to(scaled, self.factor), 1)
        records = outcome.trial.records if outcome.trial and outcome.status != "fail" else ()
        if period_ps := max((find_feedback_period_ps(steady, r) for r in records), default=0):
            length = length.cover_feedback(period_ps, self.factor)
        if period_ps or self.needs_more_runs(outcome):
            outcome = self._evaluate(length.apply_to(scaled, self.factor), self.max_runs)
        outcome = limit_users(outcome, self.objectives) if self.is_estimate else outcome
        return None if self.runner.stop() else LoadAssessment(scenario, outcome)

    def _evaluate(self, variant: Scenario, max_runs: int) -> TrialOutcome:
        runner = self.runner
        plain = partial(runner.simulate, variant, runner.engine) if self.has_control_plane else None
        return runner.evaluate(variant, self.objectives, max_runs, plain)


def assess_deployment(scenario: Scenario) -> LoadAssessment | None:
    """Return a failing assessment if tasks fit on no node or a hard limit is exceeded."""
    try:
        model = build_model(scenario, audit=True)
    except ScenarioError as error:
        if not (unplaced := [p.path for p in error.problems if p.code == "NO_SUITABLE_NODE"]):
            raise
        causes = [("no_suitable_node", path.split(".")[1]) for path in unplaced]
        reason = describe_invalid_scenario(error)
        return LoadAssessment(scenario, TrialOutcome("fail", reason=reason), causes)
    limits = () if scenario.ignores_limits else check_limits(model)
    if exceeded := [each for each in limits if each.blocks_simulation]:
        causes = [("no_address" if x.id == "addresses" else x.id, x.where) for x in exceeded]
        return LoadAssessment(scenario, TrialOutcome("fail", reason=exceeded[0].detail), causes)
    return None
