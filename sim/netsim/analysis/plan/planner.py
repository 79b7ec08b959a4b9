"""The searches for the maximum load and the minimum node count, and the redundancy check."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

from netsim.analysis.advice.capacity import LoadSearchOptions, find_capacity
from netsim.analysis.advice.objectives import (
    ServiceLevelObjectives,
    parse_scenario_threshold,
)
from netsim.analysis.advice.outcome import (
    TrialOutcome,
)
from netsim.analysis.advice.trial import Trial
from netsim.analysis.advice.trial_runner import (
    TrialRunner,
)
from netsim.analysis.experiment.bisection import (
    SearchPointVerdict,
    SearchResult,
    SearchSpace,
    find_pass_fail_boundary,
)
from netsim.analysis.plan.result import (
    PlanPoint,
    PlanStatus,
    PlanSummary,
)
from netsim.analysis.plan.scheduling import (
    build_runnable_variant,
)
from netsim.analysis.plan.variants import (
    add_nodes,
    choose_nodes_to_remove,
    explain_dependency_on_nodes,
    list_failed_node_combinations,
    map_surviving_nodes_to_new_names,
    remove_nodes,
)
from netsim.analysis.rejections import describe_first_exceeded_hard_limit, describe_invalid_scenario
from netsim.analysis.result_base import get_hostnames
from netsim.core.errors import EngineError
from netsim.core.messages import Message, message
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario
from netsim.scenario.thresholds import ThresholdSyntaxError

# The search stays within this factor of the scenario's node count.
MAX_NODE_COUNT_FACTOR = 64


@dataclass(frozen=True, kw_only=True)
class SearchOptions:
    """Settings of the search in `netsim.plan`.

    Attributes:
        tolerance: The search ends when the maximum load is known within this fraction.
        max_runs: The maximum number of runs for each load or node count.
        seed: The random seed, which all points share. Defaults to the scenario's seed.
        engine: The simulation engine, as for `netsim.run`.
        on_point: Receives each point as soon as it is evaluated.
    """

    tolerance: float = 0.02
    max_runs: int = 40
    seed: int | None = None
    engine: str = "auto"
    on_point: Callable[[PlanPoint], None] | None = None


@dataclass
class CapacityPlanner:
    """Runs a `netsim plan` search and collects the evaluated loads or node counts."""

    runner: TrialRunner
    objectives: ServiceLevelObjectives
    tolerated_node_failures: int
    options: SearchOptions
    status: PlanStatus = "inconclusive"
    limiting_point: PlanPoint | None = None
    evaluated_points: list[PlanPoint] = field(default_factory=list)
    non_monotonic_pairs: list[tuple[float, float]] = field(default_factory=list)
    notes: list[Message] = field(default_factory=list)
    #: The notes about pending tasks, by load or node count and by service.
    unschedulable_task_notes: dict[float | None, dict[str, Message]] = field(default_factory=dict)

    #: The simulations of the latest point: one for each set of failed nodes.
    latest_trials: list[Trial] = field(default_factory=list)

    def find_max_load(self, scenario: Scenario, name: str) -> PlanSummary:
        """Find the highest rate or user count of workload `name` that meets all thresholds."""
        workload = scenario.load[name]
        if not (current := workload.rate.peak_per_s if workload.rate else workload.users):
            raise EngineError(
                f'--max-load needs a workload with "rate" or "users", but {name} is a bulk transfer'
            )

        def scale(factor: float | None) -> float | None:
            return factor and round(factor * current, 9)

        def review(factor: float, outcome: TrialOutcome) -> TrialOutcome:
            self.evaluated_points = [p for p in self.evaluated_points if p.at != scale(factor)]
            if self.tolerated_node_failures and outcome.trial and outcome.status != "fail":
                return self._evaluate_load_or_node_count(scale(factor), outcome.trial.scenario)
            self._record_evaluated_plan_point(scale(factor), outcome, (), {})
            return outcome

        options = LoadSearchOptions(
            tolerance=self.options.tolerance,
            max_runs=self.options.max_runs,
            workload=name,
            min_duration_ps=scenario.duration,
            review=review,
        )
        summary = PlanSummary(unit="/s" if workload.rate else "users", current=current)
        if not (search := find_capacity(self.runner, self.objectives, scenario, options=options)):
            return summary
        low, high = scale(search.bracket.passing_bound), scale(search.bracket.failing_bound)
        self._conclude(search.bracket._replace(passing_bound=low, failing_bound=high))
        if search.bracket.end_reason == "all_pass":
            self.notes.append(message("analysis.search_range_exhausted"))
        # An interpolated load was never simulated and might fail in a longer run.
        return summary.model_copy(update={"value": high and low, "low": low, "high": high})

    def find_min_nodes(self, scenario: Scenario, group: str) -> PlanSummary:
        """Find the smallest number of nodes in a node group that meets all thresholds."""
        current = scenario.nodes[group].count

        def evaluate(at: float) -> SearchPointVerdict:
            return self.evaluate_node_count(scenario, group, at).to_search_point_verdict()

        space = SearchSpace(min(current * MAX_NODE_COUNT_FACTOR, 10_000), 1, 0.0, steps_per_unit=1)
        edge = find_pass_fail_boundary(evaluate, space, [current], self.runner.stop)
        self._conclude(edge)
        # The search assumes that more nodes never hurt, but they can change the placement.
        count, tried = edge.passing_bound, [point.at or 0 for point in self.evaluated_points]
        more = space.clamp(2 * (count or 0))
        if count and more > max(tried) and evaluate(more).status == "fail":
            self.non_monotonic_pairs = [(count, more)]
            self.notes.append(message("analysis.not_monotone", passes=count, fails=more))
        if edge.end_reason == "all_pass":
            self.status = "found"
        if edge.end_reason == "all_fail":
            # The largest sizes exceed limits such as the subnet size. The largest one that could
            # be simulated, or else the current size, shows what more nodes do not solve.
            simulated = [point for point in self.evaluated_points if point.runs]
            self.limiting_point = max(
                simulated, key=lambda p: p.at or 0.0, default=self.evaluated_points[0]
            )
        low = None if edge.passing_bound is None else (edge.failing_bound or 0) + 1
        return PlanSummary(
            unit="nodes",
            current=current,
            value=edge.passing_bound,
            low=low,
            high=edge.passing_bound,
        )

    def evaluate_node_count(self, scenario: Scenario, group: str, at: float) -> TrialOutcome:
        """Simulate the scenario with `at` nodes in a group, and record the outcome."""
        removed = choose_nodes_to_remove(scenario, group, round(at))
        if reason := explain_dependency_on_nodes(scenario, removed):
            outcome = TrialOutcome("fail", reason=reason)
            self._record_evaluated_plan_point(at, outcome, (), {})
        elif removed:
            new_names = map_surviving_nodes_to_new_names(scenario, removed)
            outcome = self._evaluate_load_or_node_count(
                at,
                remove_nodes(scenario, removed),
                {new: old for old, new in new_names.items()},
            )
        else:
            outcome = self._evaluate_load_or_node_count(at, add_nodes(scenario, group, round(at)))
        return outcome

    def check_node_failure_tolerance(self, scenario: Scenario) -> PlanSummary:
        """Check whether the scenario still meets its thresholds when some of its nodes are down.

        The number of failed nodes is `tolerated_node_failures`. The verdict is stored in `status`.
        """
        self._evaluate_load_or_node_count(None, scenario)
        self.limiting_point = self.evaluated_points[0]
        self.status = self.limiting_point.status
        self._add_notes_about_points(None)
        return PlanSummary(unit="nodes")

    def _conclude(self, edge: SearchResult) -> None:
        """Set `status`, `limiting_point` and `notes` from the result of a search."""
        self.limiting_point = next(
            (point for point in self.evaluated_points if point.at == edge.failing_bound), None
        )
        if edge.end_reason == "all_fail":
            self.status = "impossible"
        elif edge.end_reason == "found":
            self.status = "found"
        if (
            edge.end_reason == "wide"
            and edge.failing_bound is not None
            and edge.passing_bound is not None
        ):
            self.notes.append(message("analysis.too_few_runs", runs=self.options.max_runs))
        self._add_notes_about_points(edge.passing_bound)

    def _add_notes_about_points(self, answer: float | None) -> None:
        """Add notes to the plan about unschedulable tasks and inconclusive simulations.

        `answer` is the load or node count that the search found, if it found one.
        """
        self.notes += self.unschedulable_task_notes.get(answer, {}).values()
        for point in self.evaluated_points:
            reason, threshold = point.reason, point.worst_threshold
            if reason is None and threshold is not None:
                reason = message("analysis.undecided_threshold", threshold=threshold.text)
            if point.status == "inconclusive" and reason is not None:
                self.notes.append(message("analysis.undecided_point", reason=reason))
                break

    def _evaluate_load_or_node_count(
        self, at: float | None, scenario: Scenario, original_names: Mapping[str, str] | None = None
    ) -> TrialOutcome:
        """Simulate the scenario at one load or node count, `at`, and record the outcome.

        If the plan must tolerate node failures, each combination of failed nodes is simulated too,
        and the worst outcome counts. Nothing is simulated if one of them is certain to fail.
        `original_names` gives the user's name for each node if the scenario has been shrunk.
        """
        failures = self.tolerated_node_failures
        cases = [(), *(list_failed_node_combinations(scenario, failures) if failures else ())]
        variants: dict[tuple[str, ...], Scenario] = {}
        outcomes = {}
        for nodes_down in cases:
            variant, notes = build_runnable_variant(scenario, nodes_down)
            self.unschedulable_task_notes[at] = notes | self.unschedulable_task_notes.get(at, {})
            if isinstance(variant, Message):
                variants, outcomes = {}, {nodes_down: TrialOutcome("fail", reason=variant)}
                break
            variants[nodes_down] = variant
        for nodes_down, variant in variants.items():
            outcomes[nodes_down] = self._simulate(variant)
            if outcomes[nodes_down].status == "fail" or self.runner.stop():
                break
        self.latest_trials = [each.trial for each in outcomes.values() if each.trial]
        nodes_down = max(outcomes, key=lambda nodes: outcomes[nodes].severity)
        original_names = original_names or {}
        names = {**original_names, **get_hostnames(scenario)}
        renumbered = {
            new: names.get(old, old)
            for old, new in map_surviving_nodes_to_new_names(scenario, nodes_down).items()
            if original_names.get(old, old) != new
        }
        reported = tuple(original_names.get(name, name) for name in nodes_down)
        self._record_evaluated_plan_point(at, outcomes[nodes_down], reported, renumbered)
        return outcomes[nodes_down]

    def _record_evaluated_plan_point(
        self,
        at: float | None,
        outcome: TrialOutcome,
        nodes_down: tuple[str, ...],
        hostnames: dict[str, str],
    ) -> None:
        metrics = outcome.trial.metrics if outcome.trial else None
        workloads = metrics.workloads.values() if metrics else ()
        point = PlanPoint(
            at=at,
            status=outcome.status,
            nodes_down=nodes_down,
            runs=outcome.runs,
            reason=outcome.reason,
            thresholds=tuple(outcome.checks),
            worst_threshold=outcome.worst_check,
            bottleneck=metrics.bottleneck.resource if metrics else None,
            utilization=metrics.bottleneck.utilization.value if metrics else None,
            errors=sum((Counter(workload.errors) for workload in workloads), Counter[str]()),
            hostnames=hostnames,
        )
        self.evaluated_points.append(point)
        if self.options.on_point is not None:
            self.options.on_point(point)

    def _simulate(self, scenario: Scenario) -> TrialOutcome:
        """Simulate a modified scenario and return whether it meets the plan's thresholds.

        An invalid scenario is inconclusive, because it says nothing about the swarm. One that
        exceeds a hard limit fails without being simulated.
        """
        try:
            for text in scenario.thresholds:
                parse_scenario_threshold(scenario, text)
            reason = describe_first_exceeded_hard_limit(scenario)
        except ThresholdSyntaxError:
            raise EngineError(
                f"threshold '{text}' names a node that the plan removes: use a wildcard, as in "
                "worker-*"
            ) from None
        except ScenarioError as error:
            return TrialOutcome("inconclusive", reason=describe_invalid_scenario(error))
        if reason is not None:
            return TrialOutcome("fail", reason=reason)
        return self.runner.evaluate(scenario, self.objectives, self.options.max_runs)
