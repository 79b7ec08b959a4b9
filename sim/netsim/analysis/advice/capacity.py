"""Searches for the maximum load: the point at which a threshold fails or a backlog grows."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace

from netsim.analysis.advice.bisection import (
    SearchPointVerdict,
    SearchSpace,
    find_pass_fail_boundary,
)
from netsim.analysis.advice.bottlenecks.base import BottleneckCandidate
from netsim.analysis.advice.objectives import ServiceLevelObjectives
from netsim.analysis.advice.steady_state import (
    TrialDurationPolicy,
    compute_load_rps,
    get_peak_rates,
)
from netsim.analysis.advice.sustainability import (
    CI_HALF_WIDTH_IN_STANDARD_ERRORS,
    OVERLOADED_UTILIZATION,
    QUEUEING_ONSET_UTILIZATION,
    TrialOutcome,
    judge_whether_trial_sustained_load,
)
from netsim.analysis.advice.trial import Trial
from netsim.analysis.advice.trial_runner import TrialRunner
from netsim.core.messages import Message, message
from netsim.core.stats.intervals import Estimate
from netsim.results.measured_load import (
    MEASURED_RATE_TOLERANCE_FACTOR,
    compute_peak_to_measured_rate_ratios,
)
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario

# The search covers loads from 1 / MAX_LOAD_FACTOR to MAX_LOAD_FACTOR times the current load.
MAX_LOAD_FACTOR = 1024.0
SEARCH_RELATIVE_TOLERANCE = 0.08
# The noise of short trials widens the interval by more than this anyway.
EXPENSIVE_SEARCH_RELATIVE_TOLERANCE = 0.15
MAX_SEARCH_TRIALS = 9
MAX_LOAD_RATIO_FOR_UTILIZATION_LAW = 1.2
# A calculated limit counts as the bottleneck unless trials fail this much earlier. A long trial
# can run into that limit itself.
ANALYTICAL_CAPACITY_MARGIN_FACTOR = 1.1
# Below this utilization, requests rarely wait, so more of a resource would hardly help.
MAX_UTILIZATION_WITHOUT_QUEUEING = 0.2


@dataclass(slots=True)
class CapacitySearchResult:
    """The result of a search for the maximum load. Loads are multiples of the current load.

    Attributes:
        max_load_factor: The maximum load with its 95% confidence interval. The value is 0 if every
            load failed. It is None if no load failed; `low` is then the highest load tried.
        duration_policy: How long each load was simulated.
        outcome_by_load_factor: The verdict and measurements for each load that was simulated.
        analytically_predicted_bottleneck: The bottleneck, if a formula found it instead of the
            simulation. This applies to resources that take minutes to run out, such as ports.
    """

    max_load_factor: Estimate
    duration_policy: TrialDurationPolicy
    outcome_by_load_factor: dict[float, TrialOutcome]
    analytically_predicted_bottleneck: BottleneckCandidate | None = None

    @property
    def sustained_load_factor(self) -> float:
        """The highest load that the system is known to sustain, as a multiple of the current load.

        This is the estimated maximum load. If no load failed, it is the highest load that passed.
        """
        return self.max_load_factor.value or self.max_load_factor.low or 0.0

    @property
    def lowest_failing_load_factor(self) -> float | None:
        """The lowest load that was tried and failed."""
        failing = (
            factor for factor, each in self.outcome_by_load_factor.items() if each.status == "fail"
        )
        return min(failing, default=None)

    @property
    def utilization_at_capacity(self) -> float:
        """The estimated utilization of the busiest resource at the maximum load, from 0 to 1.

        It is extrapolated from the highest passing load. The result falls back to 1 if the
        extrapolated value is above 1, or too low for queues to form.
        """
        utilization = self._extrapolate_utilization_to_capacity()
        return utilization if QUEUEING_ONSET_UTILIZATION < utilization < 1 else 1.0

    def estimate_overload(self) -> float:
        """Return the current load divided by the load that the resources can handle, at least 1.

        A latency threshold that fails even without queueing puts the maximum load near zero. The
        load at which the busiest resource starts to queue is then used instead.
        """
        utilization = self._extrapolate_utilization_to_capacity()
        growth = max(1.0, MAX_UTILIZATION_WITHOUT_QUEUEING / utilization) if utilization else 1.0
        return max(1.0, 1 / (self.sustained_load_factor * growth))

    def _extrapolate_utilization_to_capacity(self) -> float:
        """Return the highest utilization at the maximum load, or 0 if no load passed."""
        factor, trial = self.get_highest_passing_trial()
        return (
            trial.max_utilization * (self.max_load_factor.value or 0.0) / factor if trial else 0.0
        )

    def compute_capacity_rps(self, load_rps: float) -> Estimate:
        """Return the maximum load in req/s, given the current load in req/s."""
        factor, trial = self.get_highest_passing_trial()
        if trial and any(load.users is not None for load in trial.scenario.load.values()):
            # Closed-loop users slow down under load, so the rate is not proportional to them.
            load_rps = compute_load_rps(trial.scenario, trial.records) / factor
        ends = (self.max_load_factor.value, self.max_load_factor.low, self.max_load_factor.high)
        value, low, high = (None if end is None else end * load_rps for end in ends)
        return Estimate(value, low, high)

    def get_highest_passing_trial(self) -> tuple[float, Trial | None]:
        """Return the highest load factor that met the thresholds, and the measurements at it.

        Returns `(1.0, None)` if no load met them.
        """
        passing = {
            x: each.trial
            for x, each in self.outcome_by_load_factor.items()
            if each.status == "pass"
        }
        return (max(passing), passing[max(passing)]) if passing else (1.0, None)


@dataclass(frozen=True, slots=True)
class LoadTester:
    """Simulates a scenario at a multiple of its load and checks the thresholds in `objectives`."""

    runner: TrialRunner
    objectives: ServiceLevelObjectives
    duration_policy: TrialDurationPolicy

    def evaluate(self, scenario: Scenario, factor: float) -> TrialOutcome:
        """Simulate the scenario at `factor` times its load and check whether it sustains that."""
        variant = self.objectives.apply_to(
            self.duration_policy.scale_scenario_load_and_duration(scenario, factor)
        )
        return self.runner.evaluate(variant, self.objectives)

    def reevaluate_thresholds(self, outcome: TrialOutcome) -> TrialOutcome:
        """Judge earlier measurements by this tester's thresholds, without simulating again."""
        if outcome.trial is None:
            return outcome
        scenario = self.objectives.apply_to(outcome.trial.scenario)
        return judge_whether_trial_sustained_load(
            outcome.trial.with_thresholds_of(scenario), self.objectives
        )


def find_capacity(
    runner: TrialRunner,
    objectives: ServiceLevelObjectives,
    scenario: Scenario,
    runs: int,
    current: Trial | None = None,
    guide: CapacitySearchResult | None = None,
) -> CapacitySearchResult | None:
    """Search for the highest load at which a scenario meets the thresholds in `objectives`.

    The search is a bisection. Each step is a short simulation of the scenario at another load.

    Args:
        runner: Runs those simulations.
        objectives: The thresholds to meet.
        scenario: The scenario with a constant load and without faults or operations.
        runs: The number of runs that the user's own simulation of the scenario had. With more runs,
            each step is simulated for longer.
        current: Measurements at the scenario's own load. If None, that load is simulated first.
        guide: The search for a similar scenario, which helps to choose the loads to try. With it,
            an expensive load that must saturate the hardware fails without a trial or an outcome.

    Returns:
        The maximum load and the outcome of each step. None if the scenario is invalid or the
        simulation of its own load was interrupted.
    """
    current = current or runner.evaluate(objectives.apply_to(scenario), objectives).trial
    if current is None:
        return None
    length = TrialDurationPolicy.from_record(scenario, current.records[0], runs)
    tester = LoadTester(runner, objectives, length)
    max_utilization = guide.utilization_at_capacity if guide else 1.0
    outcomes = {1.0: judge_whether_trial_sustained_load(current, objectives)}

    def evaluate(factor: float) -> SearchPointVerdict:
        if factor not in outcomes:
            if guide and length.is_expensive and _must_saturate(outcomes, factor, objectives):
                return SearchPointVerdict("fail")
            try:
                outcomes[factor] = tester.evaluate(scenario, factor)
            except ScenarioError:  # The load is higher than a scenario allows.
                return SearchPointVerdict("pass")
        outcome = outcomes[factor]
        return outcome.to_search_point_verdict(outcome.predict_capacity(factor, max_utilization))

    # Trials beyond a calculated limit are slow, because each connection searches a full table.
    limit = next(
        (each for each in current.bottleneck_candidates if each.is_utilization_analytical_estimate),
        None,
    )
    limit_usage = limit.utilization if limit else 0.0
    highest = min(MAX_LOAD_FACTOR, length.max_load_factor)
    if limit_usage:
        highest = min(highest, max(1.0, ANALYTICAL_CAPACITY_MARGIN_FACTOR / limit_usage))
    space = SearchSpace(
        1 / MAX_LOAD_FACTOR,
        highest,
        larger_values_tend_to_fail=True,
        is_integer=False,
        relative_tolerance=SEARCH_RELATIVE_TOLERANCE,
        step_factor=4.0,
    )
    predicted = outcomes[1.0].predict_capacity(1.0, max_utilization)
    first_loads = [1.0]
    if length.is_expensive and predicted and outcomes[1.0].status == "pass":
        # The busiest of many resources looks too busy in a short run, so the prediction tends to be
        # low. It and one higher load usually end the search, and they run in parallel.
        if guide and (earlier := guide.outcome_by_load_factor[1.0].predict_capacity(1.0)):
            predicted *= max(1.0, guide.sustained_load_factor / earlier)
        space = space._replace(relative_tolerance=EXPENSIVE_SEARCH_RELATIVE_TOLERANCE)
        first_loads += map(space.clamp, (predicted, predicted * (1 + space.relative_tolerance)))
        if not guide:  # Otherwise the first of them may make the second unnecessary.
            runner.pool.map(evaluate, dict.fromkeys(first_loads[1:]))
    bracket = find_pass_fail_boundary(
        evaluate,
        space,
        first_loads,
        MAX_SEARCH_TRIALS,
        lambda: runner.stop() or runner.is_over_event_budget,
        check_monotonic=False,
    )
    low, high = bracket.passing_bound, bracket.failing_bound
    value = 0.0 if bracket.end_reason == "all_fail" else bracket.boundary_estimate
    if value and low is not None and high is not None:
        # The utilization of the last passing trial is less noisy than interpolating two trials.
        predicted = outcomes[low].predict_capacity(low)
        if predicted is not None and low < predicted < high:
            value = predicted
        # Widen the bracket by the sampling noise, which falls with the root of the requests.
        duration_s = (outcomes[low].trial or current).duration_s
        noise = CI_HALF_WIDTH_IN_STANDARD_ERRORS * current.utilization_relative_standard_error
        noise *= math.sqrt(current.duration_s / (duration_s * low))
        low, high = min(low, value / (1 + noise)), max(high, value * (1 + noise))
    outcomes = dict(sorted(outcomes.items()))  # Parallel trials finish in any order.
    search = CapacitySearchResult(Estimate(value, low, high), length, outcomes)
    return _cap_capacity_at_resource_exhaustion(search, limit) if limit and limit_usage else search


def _must_saturate(
    outcomes: Mapping[float, TrialOutcome], factor: float, objectives: ServiceLevelObjectives
) -> bool:
    """Return whether the utilization law shows that the load `factor` overloads the hardware.

    The law is applied only to a trial that passed at a slightly lower load. The noise of that trial
    is left to the caller, which widens the confidence interval by it.
    """
    return any(
        judge_whether_trial_sustained_load(
            outcome.trial, objectives, margin=OVERLOADED_UTILIZATION * factor / load - 1
        ).status
        == "fail"
        for load, outcome in outcomes.items()
        if outcome.trial
        and outcome.status == "pass"
        and 1 <= load < factor <= load * MAX_LOAD_RATIO_FOR_UTILIZATION_LAW
    )


def _cap_capacity_at_resource_exhaustion(
    search: CapacitySearchResult, limit: BottleneckCandidate
) -> CapacitySearchResult:
    """Lower the maximum load that a search found if the resource `limit` would run out sooner.

    Some resources, such as ephemeral ports, take minutes to run out. Short simulations do not show
    that, so their usage is calculated instead.
    """
    factor, found = 1 / limit.utilization, search.max_load_factor.value
    if (
        factor > MAX_LOAD_FACTOR
        if found is None
        else found * ANALYTICAL_CAPACITY_MARGIN_FACTOR <= factor
    ):
        return search
    estimate = Estimate(factor, factor / 1.02, factor * 1.02)
    return replace(search, max_load_factor=estimate, analytically_predicted_bottleneck=limit)


def list_capacity_caveats(scenario: Scenario, max_load_factor: float) -> Iterator[Message]:
    """Yield notes that qualify the reported maximum load.

    A note says that the maximum load refers to the peak rate of a varying workload, or to the
    replica count before a scaling operation, or how far it lies beyond the measured load.
    """
    ratio = max_load_factor * max(
        compute_peak_to_measured_rate_ratios(scenario).values(), default=0
    )
    if ratio > MEASURED_RATE_TOLERANCE_FACTOR:
        yield message("summary.extrapolated", ratio=ratio)
    for name, peak_rps in get_peak_rates(scenario).items():
        rate = scenario.load[name].rate
        if rate and any(rps != peak_rps for _, rps in rate.points):
            yield message("summary.at_peak", workload=name, peak_rps=peak_rps)
    for operation in scenario.operations:
        for name, replicas in (operation.scale or {}).items():
            yield message("summary.before_scaling", service=name, replicas=replicas)
