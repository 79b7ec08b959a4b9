"""Searches for the max load: the highest load that passes all checks in the steady state.

The method is retrospective approximation (Chen and Schmeiser, IIE Transactions 33, 2001). Single
runs with common random numbers locate the boundary. A second search starts there with more runs
for each load. Only its verdicts, and the bound of the demand model, set the confidence interval.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import partial

from netsim.analysis.advice.bottlenecks.base import BottleneckCandidate
from netsim.analysis.advice.objectives import ServiceLevelObjectives
from netsim.analysis.advice.outcome import TrialOutcome, judge_trial
from netsim.analysis.advice.trial import Trial
from netsim.analysis.advice.trial_runner import MIN_RUNS_FOR_VERDICT, TrialRunner
from netsim.analysis.experiment.bisection import (
    SearchPointVerdict,
    SearchResult,
    SearchSpace,
    find_pass_fail_boundary,
)
from netsim.analysis.experiment.run_length import (
    PORT_SEARCH_PERIOD_PS,
    RunLength,
    find_feedback_period_ps,
    may_fail_in_bursts,
)
from netsim.analysis.experiment.steady_state import (
    compute_load_rps,
    get_peak_rates,
    list_workloads_counted_in_total_rps,
    measure_rps,
    to_steady_state,
)
from netsim.core.criteria import SATURATED_UTILIZATION
from netsim.core.messages import Message, message
from netsim.core.stats.intervals import Estimate
from netsim.network.demand import compute_demand
from netsim.results.measured_load import (
    MEASURED_RATE_TOLERANCE_FACTOR,
    compute_peak_to_measured_rate_ratios,
)
from netsim.results.thresholds.verdict import build_condition_verdict
from netsim.scenario.load_factor import scale_scenario_load
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario

# The search covers loads up to this multiple of the current load, and down to this fraction of its
# first guess. Queues are empty there, so what still fails does not depend on the load.
MAX_LOAD_FACTOR, MIN_FRACTION_OF_GUESS = 1024.0, 1 / 32
# Runs grow by at most this factor to have the same number of requests at a lower load.
MAX_RUN_STRETCH = 4
# Runs without a collapse show only that it is rare, not that a longer run has none. Its probability
# falls exponentially with the spare capacity, so the interval is extended downward by this factor.
COLLAPSE_SAFETY_FACTOR = 0.9
# A coarse search starts with the loads that give the busiest resource these expected utilizations.
# A few short runs rarely decide a load between them, so their ratio is also its tolerance.
COARSE_SEARCH_UTILIZATIONS = (0.82, 1.1)
# It judges a load after every this many runs, which are enough to show an overload.
COARSE_BATCH_RUNS = 2
ERROR_CHECKS = (".errors", ".failed", "healthy")


@dataclass(slots=True)
class CapacitySearchResult:
    """The result of a search for the maximum load. Loads are multiples of the current load.

    Attributes:
        max_load_factor: The maximum load with its 95% confidence interval. The value is 0 if every
            load failed. It is None if no load failed; `low` is then the highest load tried. It is
            also None if the loads below `high` stayed undecided.
        bracket: The loads between which the verdict changes.
        run_length: How long each load was simulated.
        outcome_by_load_factor: The verdict and measurements for each load that was simulated.
        analytically_predicted_bottleneck: The bottleneck, if a formula found it instead of the
            simulation. This applies to resources that take minutes to run out, such as ports.
        is_coarse: Whether the search tested fewer loads, because each run took several seconds.
    """

    max_load_factor: Estimate
    bracket: SearchResult
    run_length: RunLength
    outcome_by_load_factor: dict[float, TrialOutcome]
    analytically_predicted_bottleneck: BottleneckCandidate | None = None
    is_coarse: bool = False

    @property
    def sustained_load_factor(self) -> float:
        """The highest load that the system is known to sustain, as a multiple of the current load.

        This is the estimated maximum load. If no load failed, it is the highest load that passed.
        """
        return self.max_load_factor.value or self.max_load_factor.low or 0.0

    @property
    def lowest_failing_load_factor(self) -> float | None:
        """The lowest load, from the max load up, that was simulated and failed."""
        outcomes = self.outcome_by_load_factor.items()
        failing = (x for x, each in outcomes if each.trial and each.status == "fail")
        return min((x for x in failing if x >= (self.max_load_factor.value or 0)), default=None)

    def compute_capacity_rps(self, load_rps: float) -> Estimate:
        """Return the maximum load in req/s, given the current load in req/s."""
        factor, trial = self.get_highest_passing_trial()
        bound_rps = math.inf
        if trial and any(load.users is not None for load in trial.scenario.load.values()):
            # Closed-loop users slow down under load, so the rate is not proportional to them.
            load_rps = compute_load_rps(trial.scenario, trial.records) / factor
            demand = compute_demand(trial.model)
            names = list_workloads_counted_in_total_rps(trial.scenario)
            bound_rps = demand.max_load_factor * sum(demand.rps_by_workload[name] for name in names)
        return self.max_load_factor.map_increasing(lambda x: min(x * load_rps, bound_rps))

    def get_highest_passing_trial(self) -> tuple[float, Trial | None]:
        """Return the highest load factor that is known to pass and its trial, or (1.0, None)."""
        factor = self.bracket.passing_bound
        return (factor, self.outcome_by_load_factor[factor].trial) if factor else (1.0, None)


@dataclass(frozen=True, slots=True)
class LoadTester:
    """Simulates a scenario at a multiple of its load and checks the thresholds in `objectives`."""

    runner: TrialRunner
    objectives: ServiceLevelObjectives
    run_length: RunLength

    def evaluate(self, scenario: Scenario, factor: float) -> TrialOutcome:
        """Simulate one run at `factor` times the load, and return whether it sustains that."""
        scaled = self.objectives.apply_to(scale_scenario_load(scenario, factor, [*scenario.load]))
        variant = self.run_length.apply_to(scaled, factor)
        return limit_users(self.runner.evaluate(variant, self.objectives), self.objectives)

    def reevaluate_thresholds(self, outcome: TrialOutcome) -> TrialOutcome:
        """Judge earlier measurements by this tester's thresholds, without simulating again."""
        texts = self.objectives.threshold_texts
        checks = [each for each in outcome.checks if each.implicit or each.text in texts]
        return TrialOutcome.from_checks(outcome.trial, checks) if outcome.trial else outcome


def limit_users(outcome: TrialOutcome, objectives: ServiceLevelObjectives) -> TrialOutcome:
    """Add the check that defines the max load of a closed loop without a latency threshold.

    Any number of such users passes, because they build no backlog. Once a resource is saturated,
    however, more of them only wait.
    """
    trial, limits = outcome.trial, [t for t in objectives.thresholds if t.metric == "latency"]
    if (
        trial is None
        or outcome.status == "fail"
        or all(
            load.users is None or any(name in each.filter_matching_names([name]) for each in limits)
            for name, load in trial.scenario.load.items()
        )
        or not (busiest := trial.busiest_resource)
    ):
        return outcome
    margin = SATURATED_UTILIZATION - busiest.utilization
    reason = message("overload.saturated", resource=busiest.description)
    check = build_condition_verdict("saturation", reason, reason if margin < 0 else None)
    checks = [*outcome.checks, check.model_copy(update={"margin": margin})]
    return TrialOutcome.from_checks(trial, checks)


@dataclass(frozen=True, kw_only=True)
class LoadSearchOptions:
    """What a search for the max load varies, and how precise it is.

    Attributes:
        tolerance: The relative width of the confidence interval that is narrow enough.
        max_runs: The most runs for one load.
        may_be_coarse: Whether a wider interval is enough if each run takes several seconds.
        workload: The only workload to scale. None scales all of them.
        min_duration_ps: Every run has at least the requests of this time at the current load.
        review: Receives each load factor and its outcome, and returns the outcome that counts.
    """

    tolerance: float = 0.12
    max_runs: int = 8
    may_be_coarse: bool = False
    workload: str | None = None
    min_duration_ps: int = 0
    review: Callable[[float, TrialOutcome], TrialOutcome] = lambda _, outcome: outcome


def find_capacity(
    runner: TrialRunner,
    objectives: ServiceLevelObjectives,
    scenario: Scenario,
    current: Trial | None = None,
    options: LoadSearchOptions | None = None,
) -> CapacitySearchResult | None:
    """Search for the highest load at which a scenario meets `objectives` and the default checks.

    Args:
        runner: Runs the simulations.
        objectives: The thresholds to meet.
        scenario: The scenario with a constant load and without faults or operations.
        current: Measurements at the scenario's own load. If None, that load is simulated first.
        options: The precision, and the workload to scale.

    Returns:
        The max load and the outcome of each step. None if the scenario is invalid or the
        simulation of its own load was interrupted.
    """
    scenario = objectives.apply_to(scenario)
    current = current or runner.evaluate(scenario, objectives).trial
    if current is None:
        return None
    return _LoadSearch(runner, objectives, scenario, current, options or LoadSearchOptions()).run()


class _LoadSearch:
    """The state of `find_capacity`. Loads are multiples of the current load."""

    def __init__(
        self,
        runner: TrialRunner,
        objectives: ServiceLevelObjectives,
        scenario: Scenario,
        current: Trial,
        options: LoadSearchOptions,
    ) -> None:
        self.runner, self.objectives, self.options = runner, objectives, options
        self.scenario, self.current = scenario, current
        self.scaled = [options.workload] if options.workload else list(scenario.load)
        length = RunLength.from_record(scenario, current.records[0])
        self.length = replace(length, duration_ps=max(length.duration_ps, options.min_duration_ps))
        rates = {name: measure_rps(current.records[0], name) for name in scenario.load}
        #: The fraction of the current requests that the search scales.
        self.share = sum(map(rates.__getitem__, self.scaled)) / (sum(rates.values()) or 1) or 1.0
        self.outcomes: dict[float, TrialOutcome] = {}
        self.is_coarse = False
        self._record(1.0, judge_trial(current, objectives))
        self.bound, self.exhausted = self._compute_bound()

    def run(self) -> CapacitySearchResult:
        guess = min(self.bound, self.outcomes[1.0].predict_capacity(1.0) or math.inf)
        guess = guess if guess < math.inf else 1.0
        self.is_coarse = self.options.may_be_coarse and self.length.is_very_expensive(guess)
        search = self._search_coarsely if self.is_coarse else self._search_twice
        bracket, guess = search(self._build_space(guess), guess)
        estimate = self._estimate(bracket, guess)
        is_at_bound = (estimate.value or 0) * (1 + self.options.tolerance) >= self.bound
        exhausted = self.exhausted if is_at_bound else None
        return CapacitySearchResult(
            estimate, bracket, self.length, self.outcomes, exhausted, self.is_coarse
        )

    def _search_twice(self, space: SearchSpace, guess: float) -> tuple[SearchResult, float]:
        """Return the bracket from repeated runs, and the guess from the single runs before."""
        half = math.sqrt(1 + space.tolerance)
        rough = self._bisect(space, [1.0, guess / half], 1)
        ends = [x for x in (rough.passing_bound, rough.failing_bound) if x] or [guess]
        guess = rough.crossing or math.sqrt(ends[0] * ends[-1])
        start = [guess / half, guess * half] if ends[1:] else ends
        runs = self.options.max_runs
        if self.length.is_expensive(guess) and not self.options.workload:
            runs = min(runs, 3)
        known = [1.0] if self._is_reliable(1.0) else []
        bracket = self._bisect(space, [*known, *start], runs)
        if not known and self.outcomes[1.0].status == "pass" and (bracket.passing_bound or 0) < 1:
            # Only short runs say that the current load passes, and the verdict depends on that.
            ends = [x for x in (bracket.passing_bound, bracket.failing_bound) if x]
            bracket = self._bisect(space, [1.0, *ends], runs)
        return bracket, guess

    def _search_coarsely(self, space: SearchSpace, guess: float) -> tuple[SearchResult, float]:
        """Return a wider bracket, and the demand model's guess that replaces the single runs.

        The busiest of thousands of resources in one short run is partly just the unluckiest.
        """
        self.length = self.length.fit_warmup(self.current.metrics)
        resources = compute_demand(self.current.model).resources
        if resources and self.outcomes[1.0].status == "pass":
            guess = min(self.bound, 1 / resources[0].utilization)
        low, high = (guess * utilization for utilization in COARSE_SEARCH_UTILIZATIONS)
        known = [1.0] if self._is_reliable(1.0) else []
        space = space._replace(tolerance=high / low - 1)
        bracket = self._bisect(space, [*known, low, high], self.options.max_runs)
        guess *= SATURATED_UTILIZATION
        # A utilization levels off at 100%, so interpolating it over a wide bracket overshoots.
        if bracket.crossing and (bracket.passing_bound or 0) < guess < bracket.crossing:
            bracket = bracket._replace(crossing=guess)
        return bracket, guess

    def _compute_bound(self) -> tuple[float, BottleneckCandidate | None]:
        """Return the load that must fail, and its resource if that takes minutes to run out."""
        load = {name: self.scenario.load[name] for name in self.scaled}
        open_loops = self.scenario.with_workloads({k: v for k, v in load.items() if v.rate})
        bound = compute_demand(replace(self.current.model, scenario=open_loops)).max_load_factor
        for each in self.current.bottleneck_candidates if self.share == 1 else ():
            usage = each.utilization * each.is_utilization_analytical_estimate
            if usage * min(bound, MAX_LOAD_FACTOR) >= SATURATED_UTILIZATION:
                return min(bound, 1 / usage), each
        return bound or math.inf, None

    def _build_space(self, guess: float) -> SearchSpace:
        affordable = 1 + (self.length.max_load_factor - 1) / self.share
        return SearchSpace(
            min(1.0, guess) * MIN_FRACTION_OF_GUESS,
            min(MAX_LOAD_FACTOR, affordable, self.bound),
            self.options.tolerance,
            None if self.scaled[1:] else self.scenario.load[self.scaled[0]].users,
            refines_passing_end=self.options.workload is not None,
        )

    def _bisect(self, space: SearchSpace, start: list[float], runs: int) -> SearchResult:
        return find_pass_fail_boundary(partial(self._test, runs), space, start, self.runner.stop)

    def _is_reliable(self, factor: float) -> bool:
        """Return whether a load has had enough runs, of enough length, to bound the interval."""
        outcome = self.outcomes[factor]
        if outcome.trial is None or outcome.runs < min(MIN_RUNS_FOR_VERDICT, self.options.max_runs):
            return False
        needed_ps = self._build_variant(factor, outcome.trial).duration
        return outcome.status == "fail" or 2 * outcome.trial.scenario.duration > needed_ps

    def _test(self, runs: int, factor: float) -> SearchPointVerdict:
        if factor >= self.bound:
            if factor not in self.outcomes:
                self._record(factor, TrialOutcome("fail", reason=self._explain_bound()))
            return SearchPointVerdict("fail")
        if factor not in self.outcomes or (runs > 1 and not self._is_reliable(factor)):
            try:
                self._record(factor, self._simulate(factor, runs))
            except ScenarioError:  # The load is higher than a scenario allows.
                return SearchPointVerdict("inconclusive")
        verdict = self.outcomes[factor].to_search_point_verdict()
        return verdict._replace(status="fail") if self.outcomes[factor].is_saturated else verdict

    def _simulate(self, factor: float, runs: int) -> TrialOutcome:
        """Simulate a load. If it does not fail but could collapse, longer runs decide."""
        usual = self._build_variant(factor)
        evaluate = partial(self.runner.evaluate, batch_runs=self.is_coarse * COARSE_BATCH_RUNS)
        outcome = evaluate(usual, self.objectives, runs)
        longer = self._build_variant(factor, outcome.trial)
        if outcome.status == "fail" or longer.duration <= usual.duration:
            return outcome
        return evaluate(longer, self.objectives, runs)

    def _explain_bound(self) -> Message | None:
        if self.exhausted:
            return message("analysis.runs_out", resource=self.exhausted.description)
        trials = (each.trial for _, each in sorted(self.outcomes.items(), reverse=True))
        busiest = next(filter(None, trials), self.current).busiest_resource
        return message("overload.saturated", resource=busiest.description) if busiest else None

    def _record(self, factor: float, outcome: TrialOutcome) -> None:
        busiest = outcome.trial.busiest_resource if outcome.trial and outcome.is_saturated else None
        if busiest and outcome.status == "inconclusive":
            outcome.reason = message("overload.saturated", resource=busiest.description)
        self.outcomes[factor] = self.options.review(factor, limit_users(outcome, self.objectives))

    def _build_variant(self, factor: float, earlier: Trial | None = None) -> Scenario:
        length, total = self.length, 1 + (factor - 1) * self.share
        # Nothing queues far below the capacity, and each simulated second has a cost of its own.
        total = max(total, min(1.0, self.bound) / MAX_RUN_STRETCH)
        records = earlier.records if earlier else ()
        periods_ps = [find_feedback_period_ps(self.scenario, each) for each in records]
        if earlier and earlier.may_throttle_on_port_search:
            periods_ps.append(PORT_SEARCH_PERIOD_PS)
        if period_ps := max(periods_ps, default=0):
            length = length.cover_feedback(period_ps, total)
        return length.apply_to(scale_scenario_load(self.scenario, factor, self.scaled), total)

    def _lacks_requests(self, low: float, high: float) -> bool:
        """Return whether `low` may have passed only because its runs had few requests to fail."""
        check = self.outcomes[high].worst_check
        is_rare = 1 + (low - 1) * self.share < min(1.0, self.bound) / MAX_RUN_STRETCH**2
        return is_rare and check is not None and check.metric.endswith((".errors", ".failed"))

    def _may_collapse(self, low: float, high: float) -> bool:
        """Return whether a burst of errors, which few runs have, could fail the load `low`."""
        trial = self.outcomes[low].trial
        above = (c for x, each in self.outcomes.items() if low < x <= high for c in each.checks)
        return any(c.status != "pass" and c.metric.endswith(ERROR_CHECKS) for c in above) or any(
            may_fail_in_bursts(self.scenario, each) for each in (trial.records if trial else ())
        )

    def _has_collapsed(self, factor: float) -> bool:
        """Return whether a load failed in a feedback loop, a cliff that cannot be interpolated."""
        outcome = self.outcomes[factor]
        records = outcome.trial.records if outcome.trial else ()
        return any(
            each.status != "pass" and each.metric.endswith(ERROR_CHECKS) for each in outcome.checks
        ) and any(find_feedback_period_ps(self.scenario, each) for each in records)

    def _estimate(self, bracket: SearchResult, guess: float) -> Estimate:
        low, high = bracket.passing_bound, bracket.failing_bound
        if high and self.outcomes[high].status != "fail":  # It only saturates a resource.
            high = min(self.bound, high / SATURATED_UTILIZATION)
        if low and bracket.failing_bound and self._may_collapse(low, bracket.failing_bound):
            low *= COLLAPSE_SAFETY_FACTOR
        if low and high and self._lacks_requests(low, bracket.failing_bound or high):
            return Estimate(bracket.crossing or min(max(guess, low), high), 0.0, high)
        if self.exhausted and low and (high or math.inf) >= self.bound and not bracket.crossing:
            return Estimate(self.bound, low, self.bound)
        if bracket.end_reason == "all_fail":
            return Estimate(0.0, None, high)
        # Among loads that are all undecided, a crossing is only noise.
        if high is None or low is None:
            return Estimate(None, low, high or (self.bound if self.bound < math.inf else None))
        if bracket.failing_bound and self._has_collapsed(bracket.failing_bound):
            passing = bracket.passing_bound or low
            # A current load that passed must not be called too high.
            return Estimate(max(math.sqrt(low * passing), float(passing >= 1)), low, high)
        return Estimate(bracket.crossing or min(max(guess, low), high), low, high)


def list_capacity_caveats(scenario: Scenario, max_load_factor: float) -> Iterator[Message]:
    """Yield notes that qualify the reported maximum load.

    A note says that the maximum load refers to the peak rate of a varying workload, or to the
    replica count before a scaling operation, or to fewer replicas than an autoscaler allows, or how
    far it lies beyond the measured load.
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
    for name, steady in to_steady_state(scenario, may_grow=True).services.items():
        if (autoscale := scenario.services[name].autoscale) and steady.replicas < autoscale.max:
            yield message(
                "summary.below_autoscale_max",
                service=name,
                replicas=steady.replicas,
                max=autoscale.max,
            )
    for operation in scenario.operations:
        for name, replicas in (operation.scale or {}).items():
            yield message("summary.before_scaling", service=name, replicas=replicas)
