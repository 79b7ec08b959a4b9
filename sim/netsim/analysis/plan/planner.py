"""The searches for the maximum load and the minimum node count, and the redundancy check."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace

from netsim.analysis.advice.capacity import (
    CapacitySearchResult,
    LoadSearchOptions,
    find_capacity,
    limit_users,
)
from netsim.analysis.advice.objectives import (
    ServiceLevelObjectives,
    parse_scenario_threshold,
)
from netsim.analysis.advice.outcome import (
    TrialOutcome,
)
from netsim.analysis.advice.root_cause import find_resource_behind_worst_check
from netsim.analysis.advice.slowdowns import explain_slowdowns
from netsim.analysis.advice.trial_runner import (
    TrialRunner,
)
from netsim.analysis.experiment.bisection import (
    SearchPointVerdict,
    SearchResult,
    SearchSpace,
    find_pass_fail_boundary,
)
from netsim.analysis.failure_matrix.redundancy import CrashOutcome, iter_crash_outcomes
from netsim.analysis.plan.result import (
    PlanPoint,
    PlanStatus,
    PlanSummary,
)
from netsim.analysis.plan.variants import reject_invalid_variant, resize_group
from netsim.analysis.rejections import describe_first_exceeded_hard_limit
from netsim.analysis.result_base import get_hostnames
from netsim.core.cause import Cause
from netsim.core.errors import EngineError
from netsim.core.messages import Message, message
from netsim.scenario.problems import ScenarioError
from netsim.scenario.safety import suggest_fix_for_stored_data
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


def get_scalable_load(scenario: Scenario, name: str) -> float:
    """Return the peak rate of a workload in req/s, or its number of users.

    Raises:
        EngineError: It has neither.
    """
    workload = scenario.load[name]
    if current := workload.rate.peak_per_s if workload.rate else workload.users:
        return current
    raise EngineError(
        f'--max-load needs a workload with "rate" or "users", but {name} is a bulk transfer'
    )


@dataclass
class CapacityPlanner:
    """Runs a `netsim plan` search and collects the evaluated loads or node counts."""

    runner: TrialRunner
    objectives: ServiceLevelObjectives
    tolerated_node_failures: int
    options: SearchOptions
    accepted: Sequence[str] = ()
    status: PlanStatus = "inconclusive"
    limiting_point: PlanPoint | None = None
    evaluated_points: list[PlanPoint] = field(default_factory=list)
    non_monotonic_pairs: list[tuple[float, float]] = field(default_factory=list)
    notes: list[Message] = field(default_factory=list)

    def find_max_load(self, scenario: Scenario, name: str) -> PlanSummary:
        """Find the highest rate or user count of workload `name` that meets all thresholds."""
        workload = scenario.load[name]
        current = get_scalable_load(scenario, name)

        def scale(factor: float | None) -> float | None:
            return factor and round(factor * current, 9)

        options = LoadSearchOptions(
            tolerance=self.options.tolerance,
            max_runs=self.options.max_runs,
            workload=name,
            min_duration_ps=scenario.duration,
        )
        summary = PlanSummary(unit="/s" if workload.rate else "users", current=current)
        if not (search := self.search_loads(scenario, options, scale)):
            return summary
        low, high = scale(search.bracket.passing_bound), scale(search.bracket.failing_bound)
        self._conclude(search.bracket._replace(passing_bound=low, failing_bound=high))
        if search.bracket.end_reason == "all_pass":
            self.notes.append(message("analysis.search_range_exhausted"))
        high = high and scale(search.max_load_factor.high)
        # An interpolated load was never simulated and might fail in a longer run.
        return summary.model_copy(update={"value": high and low, "low": low, "high": high})

    def search_loads(
        self,
        scenario: Scenario,
        options: LoadSearchOptions,
        scale: Callable[[float], float | None] = float,
    ) -> CapacitySearchResult | None:
        """Search for the max load with the tolerated crashes, and record each `scale(factor)`."""
        survived: list[tuple[float, CrashOutcome]] = []

        def review(factor: float, healthy: TrialOutcome) -> TrialOutcome:
            # A single run only guides the search, and proves nothing about lower loads.
            runs = options.max_runs if healthy.runs > 1 else 1
            known = [each for at, each in survived if at >= factor]
            crashes = [
                each._replace(outcome=limit_users(each.outcome, self.objectives))
                for each in self._crash_nodes(healthy, runs, known)
            ]
            survived.extend((factor, c) for c in crashes if runs > 1 and c.outcome.status == "pass")
            return self._record(scale(factor), healthy, [*crashes, *known], get_hostnames(scenario))

        return find_capacity(
            self.runner, self.objectives, scenario, options=replace(options, review=review)
        )

    def find_min_nodes(self, scenario: Scenario, group: str) -> PlanSummary:
        """Find the smallest number of nodes in a node group that meets all thresholds."""
        current = scenario.nodes[group].count

        def evaluate(at: float) -> SearchPointVerdict:
            return self.evaluate_node_count(scenario, group, at).to_search_point_verdict()

        most, services = min(current * MAX_NODE_COUNT_FACTOR, 10_000), scenario.services.values()
        if (spares := self.tolerated_node_failures) and not any(s.is_global for s in services):
            # Crashes in a large swarm take long to simulate, and further nodes would run no task.
            most = min(most, current + sum(s.initial_task_count for s in services) + 2 * spares)
        space = SearchSpace(most, 1, 0.0, steps_per_unit=1)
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
        return self._evaluate(at, *resize_group(scenario, group, round(at)))

    def check_node_failure_tolerance(self, scenario: Scenario) -> PlanSummary:
        """Check whether the scenario still meets its thresholds when some of its nodes are down.

        The number of failed nodes is `tolerated_node_failures`. The verdict is stored in `status`.
        """
        self._evaluate(None, scenario, {})
        self.limiting_point = self.evaluated_points[0]
        self.status = self.limiting_point.status
        self._add_notes_about_points(None)
        return PlanSummary(unit="nodes")

    def _conclude(self, edge: SearchResult) -> None:
        """Set `status`, `limiting_point` and `notes` from the result of a search."""
        self.limiting_point = next(
            (point for point in self.evaluated_points if point.at == edge.failing_bound), None
        )
        self._prefer_earlier_limit(edge)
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

    def _prefer_earlier_limit(self, edge: SearchResult) -> None:
        """Name a threshold that ends the passing range before the failing point's limit does."""
        failing = self.limiting_point
        if not (failing and failing.reason and edge.passing_bound and edge.failing_bound):
            return
        low, high = sorted((edge.passing_bound, edge.failing_bound))
        undecided = [
            (each.worst_threshold.margin or 0, each)
            for each in self.evaluated_points
            if each.status == "inconclusive" and low < (each.at or 0) < high
            if each.reason is None and each.worst_threshold
        ]
        if undecided:
            _, self.limiting_point = min(undecided, key=lambda pair: pair[0])
            self.notes.append(message("analysis.next_limit", reason=failing.reason))

    def _add_notes_about_points(self, answer: float | None) -> None:
        """Add notes to the plan about lasting effects of crashes and inconclusive simulations.

        `answer` is the load or node count that the search found, if it found one.
        """
        self.notes += (note for p in self.evaluated_points if p.at == answer for note in p.notes)
        for point in self.evaluated_points:
            reason, threshold = point.reason, point.worst_threshold
            if reason is None and threshold is not None:
                reason = message("analysis.undecided_threshold", threshold=threshold.text)
            if point.status == "inconclusive" and reason is not None:
                self.notes.append(message("analysis.undecided_point", reason=reason))
                break

    def _evaluate(
        self, at: float | None, variant: Scenario | Message, original_names: Mapping[str, str]
    ) -> TrialOutcome:
        """Simulate a result of `resize_group` and its crashes, and record the worst outcome."""
        if isinstance(variant, Message):
            return self._record(at, TrialOutcome("fail", reason=variant), [], {})
        healthy = self._simulate(variant)
        crashes = self._crash_nodes(healthy, self.options.max_runs)
        return self._record(at, healthy, crashes, get_hostnames(variant), original_names)

    def _crash_nodes(
        self, healthy: TrialOutcome, max_runs: int, known: Sequence[CrashOutcome] = ()
    ) -> list[CrashOutcome]:
        """Simulate the crashes that the plan must tolerate, except `known`, until one fails."""
        size, skip, crashes = self.tolerated_node_failures, {each.nodes for each in known}, []
        if size and healthy.trial and healthy.status != "fail":
            for each in iter_crash_outcomes(
                self.runner,
                self.objectives,
                healthy.trial,
                size,
                max_runs,
                skip,
                accepted=self.accepted,
            ):
                crashes.append(each)
                if each.outcome.status == "fail" or self.runner.stop():
                    break
        return crashes

    def _record(
        self,
        at: float | None,
        healthy: TrialOutcome,
        crashes: Sequence[CrashOutcome],
        hostnames: Mapping[str, str],
        original_names: Mapping[str, str] = {},
    ) -> TrialOutcome:
        """Record the worst outcome at a load or node count, and return it."""
        nodes_down, outcome, damage = max(
            [*crashes, CrashOutcome((), healthy)], key=lambda c: c.outcome.severity
        )
        names = {**original_names, **hostnames}
        notes = [
            message(
                "analysis.lasting_damage",
                nodes=[names.get(n, n) for n in each.nodes],
                cause=each.damage.message,
            )
            for each in crashes
            if each.damage and each.outcome.status == "pass"
        ]
        if damage and healthy.trial and outcome.status == "fail":
            notes += _list_next_steps(healthy.trial.scenario, damage)
        metrics = outcome.trial.metrics if outcome.trial else None
        workloads = metrics.workloads.values() if metrics else ()
        resource = find_resource_behind_worst_check(outcome)
        point = PlanPoint(
            at=at,
            status=outcome.status,
            nodes_down=tuple(original_names.get(name, name) for name in nodes_down),
            runs=outcome.runs,
            reason=outcome.reason,
            thresholds=tuple(outcome.checks),
            worst_threshold=outcome.worst_check,
            bottleneck=resource,
            utilization=metrics.resources.get_utilization(resource)
            if metrics and resource
            else None,
            slowdowns=explain_slowdowns(outcome.trial) if outcome.trial else (),
            errors=sum((Counter(workload.errors) for workload in workloads), Counter[str]()),
            hostnames=names,
            notes=tuple(dict.fromkeys(notes)),
        )
        self.evaluated_points = [*(p for p in self.evaluated_points if p.at != at), point]
        if self.options.on_point is not None:
            self.options.on_point(point)
        return outcome

    def _simulate(self, scenario: Scenario) -> TrialOutcome:
        """Simulate a modified scenario and return whether it meets the plan's thresholds.

        One that cannot be deployed is not simulated.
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
            return reject_invalid_variant(error)
        if reason is not None:
            return TrialOutcome("fail", reason=reason)
        return self.runner.evaluate(scenario, self.objectives, self.options.max_runs)


def _list_next_steps(scenario: Scenario, damage: Cause) -> list[Message]:
    """Return what to do about a service that has no node left to run on after a crash."""
    if damage.code != "no_suitable_node" or damage.where not in scenario.services:
        return []
    remedy = suggest_fix_for_stored_data(scenario, damage.where) or message("analysis.try_fix")
    return [remedy, message("analysis.accept_risk", service=damage.where)]
