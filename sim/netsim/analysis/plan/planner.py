"""The searches for the maximum load and the minimum node count, and the redundancy check."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from itertools import chain

from netsim.analysis.advice.bisection import (
    SearchPointVerdict,
    SearchResult,
    SearchSpace,
    find_pass_fail_boundary,
)
from netsim.analysis.advice.objectives import (
    ServiceLevelObjectives,
    parse_scenario_threshold,
)
from netsim.analysis.advice.steady_state import (
    MIN_TRIAL_REQUESTS,
    TrialDurationPolicy,
    get_peak_rates,
)
from netsim.analysis.advice.sustainability import (
    CI_HALF_WIDTH_IN_STANDARD_ERRORS,
    TrialOutcome,
    judge_whether_trial_sustained_load,
)
from netsim.analysis.advice.trial import Trial
from netsim.analysis.advice.trial_runner import (
    TrialRunner,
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
from netsim.core.time_units import PS_PER_S
from netsim.scenario.load_factor import scale_scenario_load
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario
from netsim.scenario.thresholds import ThresholdSyntaxError

# The search stays within these factors of the scenario's load and node count.
MAX_LOAD_FACTOR = 1024
MAX_NODE_COUNT_FACTOR = 64
MAX_BISECTION_EVALUATIONS = 40
#: At every load, a run has as many requests as the scenario itself, but at least this many.
MIN_REQUESTS_PER_RUN = 5000.0
#: A request rate is first screened by this many runs, each with this fraction of the requests.
SCREENING_RUN_COUNT, SCREENING_LENGTH_FRACTION = 2, 0.25
#: Their verdict is clear if the worst metric is beyond these multiples of its limit.
CLEAR_PASS_METRIC_TO_LIMIT_RATIO, CLEAR_FAIL_METRIC_TO_LIMIT_RATIO = 0.85, 1.5
#: Ordered from best to worst.
_STATUSES_BEST_FIRST = ("pass", "inconclusive", "fail")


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
    #: Whether short runs guide the search. Node counts are too coarse for that.
    allows_screening: bool = False
    #: The loads that were only screened. Any of them gets all runs before the answer rests on it.
    screened_loads: set[float | None] = field(default_factory=set)
    #: Whether screening may decide close cases too. It may until all runs first contradict it.
    trusts_screening: bool = True

    def find_max_load(self, scenario: Scenario, name: str) -> PlanSummary:
        """Find the highest rate or user count of workload `name` that meets all thresholds."""
        workload, tolerance = scenario.load[name], self.options.tolerance
        length, self.allows_screening = None, workload.rate is not None
        if workload.rate is not None:
            current = workload.rate.peak_per_s
            low, high = current / MAX_LOAD_FACTOR, min(current * MAX_LOAD_FACTOR, 1e9)
            length = TrialDurationPolicy.from_rates(scenario, MIN_REQUESTS_PER_RUN)
        elif workload.users is not None:
            current, low, high = workload.users, 1.0, 1e6
        else:
            raise EngineError(
                f'--max-load needs a workload with "rate" or "users", but {name} is a bulk transfer'
            )

        def evaluate(value: float) -> SearchPointVerdict:
            variant = scale_scenario_load(scenario, value / current, {name})
            variant = (
                variant
                if length is None
                else length.copy_scenario_with_trial_duration(variant, value / current)
            )
            outcome = self._evaluate_load_or_node_count(value, variant)
            return outcome.to_search_point_verdict(outcome.predict_capacity(value))

        is_closed_loop = workload.rate is None
        edge = self._bisect(
            evaluate,
            SearchSpace(
                low,
                high,
                larger_values_tend_to_fail=True,
                is_integer=is_closed_loop,
                relative_tolerance=tolerance,
            ),
            current,
        )
        if edge.end_reason == "all_pass":
            self.notes.append(message("analysis.search_range_exhausted"))
        return PlanSummary(
            unit="users" if is_closed_loop else "/s",
            current=current,
            # An interpolated load was never simulated and might fail in a longer run.
            value=None if edge.boundary_estimate is None else edge.passing_bound,
            low=edge.passing_bound,
            high=edge.failing_bound,
        )

    def find_min_nodes(self, scenario: Scenario, group: str) -> PlanSummary:
        """Find the smallest number of nodes in a node group that meets all thresholds."""
        current = scenario.nodes[group].count

        def evaluate(at: float) -> SearchPointVerdict:
            return self.evaluate_node_count(scenario, group, at).to_search_point_verdict()

        space = SearchSpace(
            1,
            min(current * MAX_NODE_COUNT_FACTOR, 10_000),
            larger_values_tend_to_fail=False,
            is_integer=True,
            relative_tolerance=0.0,
        )
        edge = self._bisect(evaluate, space, current)
        if edge.end_reason == "all_pass" and not edge.non_monotonic_pairs:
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

    def _bisect(
        self, evaluate: Callable[[float], SearchPointVerdict], space: SearchSpace, start: float
    ) -> SearchResult:
        """Search for the load or node count at which the scenario starts to fail its thresholds.

        This also updates the planner's `status`, `limiting_point` and `notes`.
        """
        verdicts: dict[float, SearchPointVerdict] = {}

        def evaluate_once(at: float) -> SearchPointVerdict:
            if at not in verdicts:
                verdicts[at] = evaluate(at)
            return verdicts[at]

        def search(*, check_monotonic: bool) -> SearchResult:
            """Bisect until every point that the result rests on has had all its runs."""
            edge = find_pass_fail_boundary(
                evaluate_once,
                space,
                [*verdicts] or start,
                MAX_BISECTION_EVALUATIONS,
                self.runner.stop,
                check_monotonic=check_monotonic,
            )
            decisive = (edge.passing_bound, edge.failing_bound, *chain(*edge.non_monotonic_pairs))
            at = next((each for each in decisive if each in self.screened_loads), None)
            if at is None or self.runner.stop():
                return edge
            self.evaluated_points = [point for point in self.evaluated_points if point.at != at]
            self.screened_loads.remove(at)
            self.allows_screening = False
            screened, verdicts[at] = verdicts[at], evaluate(at)
            self.trusts_screening &= screened.status == verdicts[at].status
            self.allows_screening = True
            return search(check_monotonic=check_monotonic)

        if self.allows_screening:
            search(check_monotonic=False)
        edge = search(check_monotonic=True)
        self.non_monotonic_pairs = edge.non_monotonic_pairs
        self.limiting_point = next(
            (point for point in self.evaluated_points if point.at == edge.failing_bound), None
        )
        if edge.end_reason == "all_fail":
            self.status = "impossible"
        elif edge.non_monotonic_pairs:
            passes_at, fails_at = edge.non_monotonic_pairs[0]
            self.notes.append(message("analysis.not_monotone", passes=passes_at, fails=fails_at))
        elif edge.end_reason == "found":
            self.status = "found"
        if (
            edge.end_reason == "wide"
            and edge.failing_bound is not None
            and edge.passing_bound is not None
        ):
            self.notes.append(message("analysis.too_few_runs", runs=self.options.max_runs))
        self._add_notes_about_points(edge.passing_bound)
        return edge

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
            outcomes[nodes_down] = self._simulate(variant, at)
            if outcomes[nodes_down].status == "fail" or self.runner.stop():
                break
        self.latest_trials = [each.trial for each in outcomes.values() if each.trial]
        nodes_down = max(outcomes, key=lambda nodes: _get_severity_sort_key(outcomes[nodes]))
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
        worst = outcome.worst_threshold_index
        workloads = metrics.workloads.values() if metrics else ()
        point = PlanPoint(
            at=at,
            status=outcome.status,
            nodes_down=nodes_down,
            runs=outcome.runs,
            reason=outcome.reason,
            thresholds=tuple(outcome.thresholds),
            worst_threshold=None if worst is None else outcome.thresholds[worst],
            bottleneck=metrics.bottleneck.resource if metrics else None,
            utilization=metrics.bottleneck.utilization.value if metrics else None,
            errors=sum((Counter(workload.errors) for workload in workloads), Counter[str]()),
            hostnames=hostnames,
        )
        self.evaluated_points.append(point)
        if self.options.on_point is not None:
            self.options.on_point(point)

    def _screen(self, scenario: Scenario, at: float | None) -> TrialOutcome | None:
        """Return the outcome of short runs at the load `at`, if it can guide the search."""
        nearby = {
            point.status
            for point in self.evaluated_points
            if math.isclose(point.at or 0, at or 0, rel_tol=self.options.tolerance)
        }
        if "inconclusive" in nearby:
            return None  # Even all runs could not decide a similar load.
        if nearby == {"pass", "fail"}:
            return None  # With either verdict, this load ends the search and needs all its runs.
        rates = get_peak_rates(scenario)
        requests = SCREENING_LENGTH_FRACTION * sum(rates.values()) * scenario.duration / PS_PER_S
        length = TrialDurationPolicy(rates, max(requests, MIN_TRIAL_REQUESTS))
        short = length.copy_scenario_with_trial_duration(scenario, 1.0)
        outcome = self.runner.evaluate(short, self.objectives, SCREENING_RUN_COUNT)
        if outcome.trial:
            # The runs that confirm the answer leave this margin for their own sampling noise.
            fraction = short.duration / scenario.duration / self.runner.checkpoints[0]
            noise = outcome.trial.utilization_relative_standard_error * math.sqrt(fraction)
            margin = CI_HALF_WIDTH_IN_STANDARD_ERRORS * noise
            outcome = judge_whether_trial_sustained_load(
                outcome.trial, self.objectives, margin=margin
            )
        if outcome.log_ratio_to_limit is None:
            return None
        ratio = math.exp(outcome.log_ratio_to_limit)
        if outcome.status == "fail":
            is_clear = ratio >= CLEAR_FAIL_METRIC_TO_LIMIT_RATIO
        else:
            room = (outcome.predict_capacity(1.0) or 1.0) - 1
            is_clear = ratio <= CLEAR_PASS_METRIC_TO_LIMIT_RATIO and room > self.options.tolerance
        if not (is_clear or self.trusts_screening):
            return None
        self.screened_loads.add(at)
        return outcome

    def _simulate(self, scenario: Scenario, at: float | None) -> TrialOutcome:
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
        screened = self._screen(scenario, at) if self.allows_screening else None
        outcome = screened or self.runner.evaluate(scenario, self.objectives)
        # Burst credit and ports take longer to run out than a run lasts.
        for each in outcome.trial.bottleneck_candidates if outcome.trial else ():
            is_exhausted = each.is_utilization_analytical_estimate and each.utilization > 1
            if is_exhausted and outcome.status != "fail":
                outcome.status, outcome.log_ratio_to_limit = "fail", math.log(each.utilization)
                outcome.reason = message("analysis.runs_out", resource=each.description)
        return outcome


def _get_severity_sort_key(outcome: TrialOutcome) -> tuple[int, float]:
    distance = -math.inf if outcome.log_ratio_to_limit is None else outcome.log_ratio_to_limit
    return _STATUSES_BEST_FIRST.index(outcome.status), distance
