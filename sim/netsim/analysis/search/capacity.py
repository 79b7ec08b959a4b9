"""Searches for the max load: the highest load that passes all checks at each of its peaks.

The method is retrospective approximation (Chen and Schmeiser, IIE Transactions 33, 2001). One
run with a rising load locates the boundary, or else single runs with common random numbers do.
Plain experiments start there. Only their verdicts, and the bound of the demand model, set the
confidence interval.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from copy import copy
from dataclasses import dataclass, field, replace
from functools import partial
from statistics import fmean

from netsim.analysis.advice.bottlenecks.base import BottleneckCandidate
from netsim.analysis.advice.bottlenecks.connections import find_port_and_conntrack_limits
from netsim.analysis.advice.explain import predict_capacity
from netsim.analysis.advice.trial import Trial, get_trial
from netsim.analysis.experiment.evidence import Evidence, find_worst, take_until_failure
from netsim.analysis.experiment.experiment import Experiment, select_held_peaks
from netsim.analysis.experiment.judging import judge_as, reject
from netsim.analysis.experiment.ramp import (
    RAMP_FRACTIONS,
    SHORT_RAMP_FRACTIONS,
    Step,
    can_ramp,
    find_crossing,
)
from netsim.analysis.experiment.rates import compute_load_rps
from netsim.analysis.experiment.run_length import (
    EXPENSIVE_EVENTS,
    RunLength,
    find_feedback_period_ps,
    may_fail_in_bursts,
)
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import MIN_RUNS_FOR_VERDICT, StoppingRule
from netsim.analysis.search.bisection import (
    SearchPointVerdict,
    SearchResult,
    SearchSpace,
    find_pass_fail_boundary,
    to_point_verdict,
)
from netsim.core.criteria import MIN_RUNS_FOR_T_INTERVAL, SATURATED_UTILIZATION
from netsim.core.messages import Message, message
from netsim.core.stats.intervals import Estimate
from netsim.network.build import build_model
from netsim.network.demand import compute_demand
from netsim.network.demand.compute import find_limiting_resources
from netsim.results.measured_load import (
    MEASURED_RATE_TOLERANCE_FACTOR,
    compute_peak_to_measured_rate_ratios,
)
from netsim.results.metrics.health_checks import list_unhealthy_services
from netsim.scenario.clients import iter_approximated_policies
from netsim.scenario.load_factor import list_counted_workloads, list_request_workloads
from netsim.scenario.peaks import get_peak_rates
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario

# The search covers loads up to this multiple of the current load, and down to this fraction of its
# first guess. Queues are empty there, so what still fails does not depend on the load.
MAX_LOAD_FACTOR = 1024.0
MIN_FRACTION_OF_GUESS = 1 / 32
# Runs grow by at most this factor to have the same number of requests at a lower load.
MAX_RUN_STRETCH = 4
# Runs without a collapse show only that it is rare, not that a longer run has none. Its probability
# falls exponentially with the spare capacity, so the interval is extended downward by this factor.
COLLAPSE_SAFETY_FACTOR = 0.9
# Chance explains this part of the gap between the busiest resource of a short run and an even load,
# up to this ratio. The rest lasts, because connections are spread unevenly.
CHANCE_SHARE, MAX_CHANCE_FACTOR = 0.25, 1.1
# A coarse search tests one more load if an end of its interval is further away than this.
MAX_TOLERANCES_AWAY = 1.2
# Further from saturation, the busiest resource may be another one, or grow more slowly.
MAX_PROJECTED_MARGIN = 0.2
# Fewer sessions that keep being closed can all be connected by chance when a run ends.
MIN_SESSIONS = 20
# Below this, a request in an M/M/1 queue waits for less time than it is served.
LIGHT_UTILIZATION = 0.5
ERROR_CHECKS = ("errors", "health")


@dataclass
class MaxLoad:
    """The result of a search for the max load. Loads are multiples of the current load.

    Attributes:
        factor: The max load with its 95% confidence interval. The value is 0 if every load failed.
            It is None if no load failed; `low` is then the highest load tried. It is also None if
            the loads below `high` stayed undecided. `low` is 0 if a lower load may only make the
            failure rarer.
        bracket: The loads between which the verdict changes.
        peaks: The experiments that each load had to pass.
        evidence: The worst evidence at each load that was tested.
        exhausted: The bottleneck, if it takes minutes to run out, so that a formula found it.
        is_low_precision: Whether the search tested fewer loads, because each run took several
            seconds.
        steps: The run with a rising load, if there was one.
    """

    factor: Estimate
    bracket: SearchResult
    peaks: Sequence[Experiment]
    evidence: dict[float, Evidence]
    exhausted: BottleneckCandidate | None = None
    is_low_precision: bool = False
    steps: Sequence[Step] = ()

    @property
    def sustained(self) -> float:
        """The estimated max load or, if no load failed, the highest that passed."""
        return self.factor.value or self.factor.low or 0.0

    @property
    def highest_pass(self) -> Evidence | None:
        """The evidence of the highest load that is known to pass."""
        return self.evidence.get(self.bracket.passing_bound or 0)

    @property
    def lowest_failure(self) -> Evidence | None:
        """The evidence of the lowest load, from the max load up, that was simulated and failed."""
        above = [x for x in self.list_failing_loads() if x >= (self.factor.value or 0)]
        return self.evidence[above[0]] if above else None

    @property
    def limiting_peak(self) -> Experiment:
        """The one of `peaks` that fails first."""
        worst = (self.lowest_failure or self.highest_pass or self.evidence[1.0]).experiment
        return next((each for each in self.peaks if each.peak == worst.peak), self.peaks[0])

    def list_failing_loads(self) -> list[float]:
        """Return the loads that were simulated and failed, the lowest first."""
        return sorted(
            x for x, each in self.evidence.items() if each.runs and each.point_status == "fail"
        )

    def compute_rps(self, load_rps: float) -> Estimate:
        """Return the max load in req/s, given the current load in req/s."""
        passed = self.highest_pass
        bound_rps = math.inf
        if passed and passed.metrics and any(x.users for x in passed.scenario.load.values()):
            # Closed-loop users slow down under load, so the rate is not proportional to them.
            load_rps = (
                compute_load_rps(passed.scenario, passed.records) / passed.experiment.load_factor
            )
            demand = compute_demand(passed.metrics.model)
            names = list_counted_workloads(passed.scenario)
            bound_rps = demand.max_load_factor * sum(demand.rps_by_workload[name] for name in names)
        return self.factor.map_increasing(lambda x: min(x * load_rps, bound_rps))


@dataclass
class LoadSearch:
    """A search for the max load.

    Attributes:
        runner: Decides the experiments.
        peaks: The result of `Runner.list_peaks`. All of them must have a length.
        rule: The stopping rule for the loads that set the interval.
        tolerance: The relative width of the interval that is narrow enough.
        allows_low_precision: Whether a wider interval is enough if each run takes several seconds.
        events: Yields the further evidence that a peak must pass, such as that after crashes.
        on_load: Receives each load, with all of its evidence.
    """

    runner: Runner
    peaks: Sequence[Experiment]
    rule: StoppingRule
    tolerance: float
    allows_low_precision: bool = False
    events: Callable[[Experiment, StoppingRule], Iterable[Evidence]] | None = None
    on_load: Callable[[float, Sequence[Evidence]], None] = lambda factor, evidence: None
    _evidence: dict[float, Evidence] = field(default_factory=dict)

    def run(self, known: Sequence[Evidence] = ()) -> MaxLoad:
        """Search. `known` has evidence at the current load, such as that of the verdict."""
        self.peaks = [replace(each, scope="load") for each in self.peaks]
        current = [self._measure_current_load(each, known) for each in self.peaks]
        self._record(1.0, current, self.runner.effort.probe)
        self._bound, self._exhausted = min(map(self._compute_bound, current), key=lambda x: x[0])
        # Nothing queues far below the capacity, and each simulated second has a fixed cost.
        self._min_factor = min(1.0, self._bound) / MAX_RUN_STRETCH
        guess = min(self._bound, *(predict_capacity(each) or math.inf for each in current))
        guess = guess if guess < math.inf else 1.0
        is_low_precision = self.allows_low_precision and any(
            self._is_large(x, guess) for x in self.peaks
        )
        for index, (length, each) in enumerate(zip(self._lengths, current, strict=True)):
            length = (
                length.fit_warmup(each.metrics) if is_low_precision and each.metrics else length
            )
            length = replace(length, min_factor=self._min_factor)
            self.peaks[index] = replace(self.peaks[index], length=length)
        guess = self._discount_chance(guess) if is_low_precision else guess
        space = self._build_space(guess)
        steps = self._climb(
            space, guess, SHORT_RAMP_FRACTIONS if is_low_precision else RAMP_FRACTIONS
        )
        search = self._search_with_few_runs if is_low_precision else self._search_with_full_runs
        bracket, guess = search(space, guess, steps)
        estimate = self._estimate(bracket, guess, is_low_precision=is_low_precision)
        is_at_bound = (estimate.value or 0) * (1 + self.tolerance) >= self._bound
        exhausted = self._exhausted if is_at_bound else None
        return MaxLoad(
            estimate, bracket, self.peaks, self._evidence, exhausted, is_low_precision, steps
        )

    def locate(self, start: float, floor: float) -> MaxLoad:
        """Locate the max load with single runs, which give it no confidence interval.

        `start` is the first load. The value is 0 if even the load `floor` fails.
        """
        rule = self.rule.at_most(1)
        self._bound = math.inf
        self._exhausted = None
        self._test(rule, start)
        self._bound, self._exhausted = self._compute_bound(first := self._evidence[start])
        self._bound *= start  # It was a multiple of that load.
        hardest = min(MAX_LOAD_FACTOR, self._bound, *(x.max_load_factor for x in self._lengths))
        space = SearchSpace(floor, max(start, hardest), self.tolerance)
        further = max(predict_capacity(first) or 0, start * (1 + self.tolerance))
        bracket = self._place(self._bisect(space, [start, further], rule), start)
        low = bracket.passing_bound
        high = bracket.failing_bound
        factor = Estimate(None, low, None) if low else Estimate(0.0, None, high)
        if low and high:
            is_calculated = self._exhausted and high >= self._bound
            guess = self._bound if is_calculated else math.sqrt(low * high)
            # A load stops passing in all runs before it fails in a given one.
            factor = Estimate(min(bracket.crossing or guess, guess), None, None)
        return MaxLoad(factor, bracket, self.peaks, self._evidence, is_low_precision=True)

    @property
    def _lengths(self) -> list[RunLength]:
        return [each.length for each in self.peaks if each.length]

    def _measure_current_load(self, peak: Experiment, known: Sequence[Evidence]) -> Evidence:
        for each in reversed(known):
            is_same = each.experiment.peak == peak.peak and each.experiment.event == "none"
            is_same &= each.experiment.changes == peak.changes
            if each.metrics and (peak.is_steady or (is_same and not peak.left_out)):
                return judge_as(peak, each)
        return self.runner.decide(peak, self.rule.at_most(1))

    def _is_large(self, peak: Experiment, factor: float) -> bool:
        """Return whether each run near this load takes about a second or more."""
        length = peak.length
        system = peak.system
        assert length is not None
        events = length.events_per_ps * system.runs * (system.warmup_ps + system.duration)
        usual = peak.at_load(min(factor, 1.0)).build()
        is_long = length.events_per_ps * (usual.warmup_ps + usual.duration) >= EXPENSIVE_EVENTS
        return length.is_very_expensive(factor) or (
            is_long and events >= self.runner.effort.large_scenario_events
        )

    def _climb(self, space: SearchSpace, guess: float, fractions: Sequence[float]) -> list[Step]:
        """Return the steps of a ramp through the expected max load, if one can show it."""
        peak = self.peaks[0]
        is_calculated = self._exhausted and guess >= self._bound
        if (
            self.peaks[1:]
            or self.events
            or is_calculated
            or not (peak.peak and can_ramp(peak.system))
        ):
            return []
        # Without a load that passes, there is neither a useful guess nor a curve.
        if guess > space.hardest or (
            guess >= 1 and self._evidence[1.0].for_users.point_status == "fail"
        ):
            return []
        count = 1 + sum(guess * each < self._bound for each in fractions)
        with suppress(ScenarioError):
            return self.runner.climb(peak.at_load(guess).rising(fractions[:count]))
        return []

    def _probe(self, space: SearchSpace, guess: float, steps: Sequence[Step]) -> tuple[float, bool]:
        """Return where single runs begin to fail, and whether some passed and some failed."""
        start = [1.0, guess / math.sqrt(1 + space.tolerance)]
        if steps and all(each.margin < 0 for each in steps):
            start = [1.0, math.sqrt(steps[0].factor * space.easiest), space.easiest]
        rough = self._bisect(space, start, self.rule.at_most(1))
        ends = [x for x in (rough.passing_bound, rough.failing_bound) if x] or [guess]
        return rough.crossing or math.sqrt(ends[0] * ends[-1]), bool(ends[1:])

    def _search_with_full_runs(
        self, space: SearchSpace, guess: float, steps: Sequence[Step]
    ) -> tuple[SearchResult, float]:
        """Return the bracket from repeated runs, and the best guess before them."""
        half = math.sqrt(1 + space.tolerance)
        rule = self.rule
        crossing = find_crossing(steps)
        guess, is_between = (
            (space.clamp(crossing), True) if crossing else self._probe(space, guess, steps)
        )
        start = [guess / half, guess * half] if is_between else [guess]
        if not self.peaks[0].workload and any(x.is_expensive(guess) for x in self._lengths):
            rule = rule.at_most(self.runner.effort.expensive_runs)
        known = [1.0] if self._is_reliable(1.0, self.rule) else []
        bracket = self._bisect(space, [*known, *start], rule)
        if (
            not known
            and self._evidence[1.0].point_status == "pass"
            and (bracket.passing_bound or 0) < 1
        ):
            # Only short runs say that the current load passes, and the summary depends on that.
            ends = [x for x in (bracket.passing_bound, bracket.failing_bound) if x]
            bracket = self._bisect(space, [1.0, *ends], rule)
        return bracket, guess

    def _search_with_few_runs(
        self, space: SearchSpace, guess: float, steps: Sequence[Step]
    ) -> tuple[SearchResult, float]:
        """Return a bracket of twice the width from fewer runs, and the best guess before them."""
        away = MAX_TOLERANCES_AWAY * self.tolerance
        space = space._replace(tolerance=2 * away / (1 - away))
        rule = self.runner.effort.low_precision_load
        rule = rule._replace(max_runs=min(rule.max_runs, self.rule.runs))
        if crossing := find_crossing(steps):
            unserved = (x.factor for x in steps if x.factor > crossing and not x.is_served)
            is_only_busy = next(x.is_served for x in steps if x.factor > crossing)
            guess = min([self._discount_chance(crossing), *unserved]) if is_only_busy else crossing
        elif steps and 0 <= steps[-1].margin < self.tolerance:
            guess = steps[-1].factor / (1 - steps[-1].margin)
        else:
            guess = self._probe(space, guess, steps)[0]
        guess = space.clamp(guess)
        rough = self._bisect(space, self._iter_ends(guess, rule), rule)
        return self._narrow(rough, guess, space, rule), guess

    def _iter_ends(self, guess: float, rule: StoppingRule) -> Iterator[float]:
        """Yield the loads that should bound a coarse interval. Each result corrects the next."""
        tested = [1.0] if self._is_reliable(1.0, rule) else []
        yield from tested
        for sign in (-1, -1, 1):
            factor = min(guess, self._project_saturation()) * (1 + sign * self.tolerance)
            if all(abs(factor / x - 1) > self.tolerance / 4 for x in tested):
                tested.append(factor)
                yield factor

    def _narrow(
        self, rough: SearchResult, guess: float, space: SearchSpace, rule: StoppingRule
    ) -> SearchResult:
        """Return a bracket after one more load at each end that is far from its estimate."""
        for end, status, sign in (("passing_bound", "pass", -1), ("failing_bound", "fail", 1)):
            bound = getattr(rough, end)
            value = self._place(rough, guess).crossing
            if bound and value and abs(bound / value - 1) > MAX_TOLERANCES_AWAY * self.tolerance:
                nearer = space.clamp(value * (1 + sign * self.tolerance))
                # A load that is further out, and undecided, leaves little hope for this one.
                is_open = any((x - bound) * (x - nearer) < 0 for x in self._list_repeated())
                if not is_open and self._test(rule, nearer).status == status:
                    rough = rough._replace(**{end: nearer})  # type: ignore[arg-type]
        return self._place(rough, guess)

    def _list_repeated(self) -> list[float]:
        return [x for x, each in self._evidence.items() if each.runs >= MIN_RUNS_FOR_T_INTERVAL]

    def _project_saturation(self) -> float:
        """Return where the utilization law puts saturation, from the loads close to it, or inf."""
        spare = {x: self._evidence[x].capacity_margin or 0.0 for x in self._list_repeated()}
        found = [x / (1 - each) for x, each in spare.items() if 0 < each < MAX_PROJECTED_MARGIN]
        return fmean(found) if found else math.inf

    def _place(self, bracket: SearchResult, guess: float) -> SearchResult:
        """Return a wide bracket with a better crossing than a straight line between its ends."""
        if not (crossing := bracket.crossing):
            return bracket
        crossing = min(crossing, bracket.failing_bound or crossing)
        failed = self._evidence.get(bracket.failing_bound or 0)
        margins = to_point_verdict(failed).margins if failed else {}
        missed = {name for name, margin in margins.items() if margin < 0}
        if "capacity" in missed:
            # A utilization levels off at 100%.
            nearest = max(x for x in self._evidence if x <= crossing)
            spare = self._evidence[nearest].capacity_margin or 0.0
            full = self._project_saturation()
            full = nearest / (1 - spare) if full == math.inf and 0 < spare < 1 else full
            crossing = max(min(crossing, full), bracket.passing_bound or 0)
        if bracket.end_reason == "wide" and bracket.passing_bound and bracket.failing_bound:
            # Runs differ so much that loads stop passing long before their mean reaches a limit.
            crossing = min(crossing, math.sqrt(bracket.passing_bound * bracket.failing_bound))
        # The ramp is only one run, so it may lower the estimate but not raise it. Its steps are too
        # short to say more about a utilization.
        is_inside = (bracket.passing_bound or 0) < guess < crossing and missed != {"capacity"}
        return bracket._replace(crossing=math.sqrt(crossing * guess) if is_inside else crossing)

    def _discount_chance(self, guess: float) -> float:
        """Return a load between one that saturates a short run, and one that an even load would.

        The first is too low, because the busiest of many resources is partly just the unluckiest.
        """
        current = self._evidence[1.0]
        resources = compute_demand(current.metrics.model).resources if current.metrics else ()
        if not resources or current.point_status == "fail":
            return guess
        even = min(self._bound, SATURATED_UTILIZATION / resources[0].utilization)
        return guess * min(max(1.0, even / guess) ** CHANCE_SHARE, MAX_CHANCE_FACTOR)

    def _compute_bound(self, current: Evidence) -> tuple[float, BottleneckCandidate | None]:
        """Return the load that must fail, and its resource if that takes minutes to run out."""
        peak = current.experiment
        trial = get_trial(current)
        if not (trial and peak.peak) or peak.may_queue_peak or peak.loaded.operations:
            return math.inf, None
        model = trial.model
        candidates = trial.bottleneck_candidates
        if any(spec.autoscale for spec in peak.system.services.values()):
            try:  # The bound is that of the most replicas, which also have other tables.
                grown = peak.at_load(MAX_LOAD_FACTOR).loaded.services
                model = build_model(trial.scenario.model_copy(update={"services": grown}))
            except ScenarioError:
                return math.inf, None
            candidates = candidates if grown == trial.scenario.services else []
        scaled = [
            x for x, load in trial.scenario.load.items() if load.rate and peak.workload in (x, None)
        ]
        rates = get_peak_rates(trial.scenario)
        limiting = find_limiting_resources(
            model,
            {x: rates[x] if x in scaled else 0.0 for x in list_request_workloads(trial.scenario)},
        )
        bound = 1 / limiting[0].utilization if limiting else math.inf
        for each in candidates if peak.scaled_share == 1 else ():
            usage = each.utilization * each.is_utilization_analytical_estimate
            # Users slow down once another resource is full, so more of them use no more ports.
            if not scaled and usage < min(1.0, trial.max_utilization):
                continue
            if usage * min(bound, MAX_LOAD_FACTOR) >= SATURATED_UTILIZATION and not _is_fixed(
                each, peak, trial
            ):
                return min(bound, 1 / usage), each
        return bound, None

    def _build_space(self, guess: float) -> SearchSpace:
        first = self.peaks[0]
        affordable = (
            1 + (x.length.max_load_factor - 1) / x.scaled_share for x in self.peaks if x.length
        )
        scaled = [first.workload] if first.workload else first.list_workloads()
        unmet = {each.metric for each in self._evidence[1.0].missed}
        # Sessions that end with an overloaded task say nothing about a lower load.
        has_killed_tasks = list_unhealthy_services(self._evidence[1.0].records)
        floors = [
            min(1.0, MIN_SESSIONS / (load.sessions or 1))
            for name, load in first.system.sessions.items()
            if f"sessions.{name}.connected" in unmet and not has_killed_tasks
        ]
        return SearchSpace(
            max([min(1.0, guess) * MIN_FRACTION_OF_GUESS, *floors]),
            min(MAX_LOAD_FACTOR, self._bound, *affordable),
            self.tolerance,
            None if scaled[1:] else first.system.workloads[scaled[0]].users,
            refines_passing_end=first.workload is not None,
        )

    def _bisect(
        self, space: SearchSpace, start: Iterable[float], rule: StoppingRule
    ) -> SearchResult:
        return find_pass_fail_boundary(partial(self._test, rule), space, start)

    def _is_reliable(self, factor: float, rule: StoppingRule) -> bool:
        """Return whether a load has had enough runs, of enough length, to bound the interval."""
        found = self._evidence[factor]
        if not found.metrics or found.runs < min(MIN_RUNS_FOR_VERDICT, rule.runs):
            return False
        usual = found.experiment.at_load(factor)
        needed = usual.extend(found.metrics, found.checks) or usual
        return found.point_status == "fail" or 2 * found.scenario.duration > needed.build().duration

    def _test(self, rule: StoppingRule, factor: float) -> SearchPointVerdict:
        peaks = [each.at_load(factor) for each in self.peaks]
        if factor >= self._bound:
            if factor not in self._evidence:
                self._record(factor, [reject(peaks[0], self._explain_bound())], rule)
            return SearchPointVerdict("fail")
        if factor not in self._evidence or (rule.runs > 1 and not self._is_reliable(factor, rule)):
            self._record(factor, (self.runner.decide(each, rule) for each in peaks), rule)
        verdict = to_point_verdict(found := self._evidence[factor])
        return verdict._replace(status="fail") if rule.rules_out_pass(found) else verdict

    def _record(self, factor: float, calm: Iterable[Evidence], rule: StoppingRule) -> None:
        found = take_until_failure(calm)
        if self.events and found[-1].point_status != "fail" and all(each.runs for each in found):
            peaks = (each.at_load(factor) for each in select_held_peaks(self.peaks))
            found += take_until_failure(x for each in peaks for x in self.events(each, rule))
        self._evidence[factor] = find_worst(found)
        self.on_load(factor, found)

    def _explain_bound(self) -> Message:
        if self._exhausted:
            return message("analysis.runs_out", resource=self._exhausted.description)
        trials = (get_trial(self._evidence[x]) for x in sorted(self._evidence, reverse=True))
        busiest = next((x.busiest_resource for x in trials if x and x.busiest_resource), None)
        return message("overload.saturated", resource=busiest.description if busiest else "swarm")

    def _lacks_requests(self, low: float, high: float) -> bool:
        """Return whether `low` may have passed only because its runs had few requests to fail."""
        check = self._evidence[high].worst_check
        trial = get_trial(self._evidence[high])
        if check and trial and check.kind == "health":
            # Without a queue, a slow request blocked the health check, as it can at any load.
            return trial.max_utilization < LIGHT_UTILIZATION
        is_rare = 1 + (low - 1) * self.peaks[0].scaled_share < self._min_factor / MAX_RUN_STRETCH
        return is_rare and check is not None and check.kind == "errors"

    def _may_collapse(self, low: float, high: float) -> bool:
        """Return whether a burst of errors, which few runs have, could fail the load `low`."""
        passed = self._evidence[low]
        return any(
            _has_errors(each) for x, each in self._evidence.items() if low < x <= high
        ) or any(may_fail_in_bursts(passed.scenario, each) for each in passed.records)

    def _has_collapsed(self, factor: float) -> bool:
        """Return whether a load failed in a feedback loop, a cliff that cannot be interpolated."""
        found = self._evidence[factor]
        return _has_errors(found) and any(
            find_feedback_period_ps(found.scenario, x) for x in found.records
        )

    def _estimate(self, bracket: SearchResult, guess: float, *, is_low_precision: bool) -> Estimate:
        low = bracket.passing_bound
        high = bracket.failing_bound
        if high and self._evidence[high].point_status != "fail":  # It only saturates a resource.
            high = min(self._bound, high / SATURATED_UTILIZATION)
        if low and bracket.failing_bound and self._may_collapse(low, bracket.failing_bound):
            # A wide bracket may have that distance already, unless it ends at a cliff.
            is_smooth = is_low_precision and not self._has_collapsed(bracket.failing_bound)
            low = min(low, COLLAPSE_SAFETY_FACTOR * ((is_smooth and bracket.crossing) or low))
        if low and high and self._lacks_requests(low, bracket.failing_bound or high):
            return Estimate(bracket.crossing or min(max(guess, low), high), 0.0, high)
        if self._exhausted and low and (high or math.inf) >= self._bound and not bracket.crossing:
            return Estimate(self._bound, low, self._bound)
        if bracket.end_reason == "all_fail":
            return Estimate(0.0, None, high)
        # Among loads that are all undecided, a crossing is only noise.
        if high is None or low is None:
            return Estimate(None, low, high or (self._bound if self._bound < math.inf else None))
        if bracket.failing_bound and self._has_collapsed(bracket.failing_bound):
            passing = bracket.passing_bound or low
            # A current load that passed must not be called too high.
            return Estimate(max(math.sqrt(low * passing), float(passing >= 1)), low, high)
        value = bracket.crossing or min(max(guess, low), high)
        return Estimate(value, self._keep_distance(low, value), high)

    def _keep_distance(self, low: float, value: float) -> float:
        """Return a lower end that other runs can confirm: a pass next to the limit took luck."""
        is_current_sure = low >= 1 and self._evidence[1.0].status == "pass"
        return min(low, max(value / math.sqrt(1 + self.tolerance), float(is_current_sure)))


def _is_fixed(limit: BottleneckCandidate, peak: Experiment, trial: Trial) -> bool:
    """Return whether a table has room, and holds only pools that more load does not enlarge."""
    doubled = copy(trial)
    try:
        doubled.model = replace(trial.model, scenario=peak.at_load(2 * peak.load_factor).loaded)
    except ScenarioError:
        return False
    later = limit.find_candidate_for_same_resource([*find_port_and_conntrack_limits(doubled)])
    return later is not None and later.utilization <= limit.utilization < 1


def _has_errors(evidence: Evidence) -> bool:
    unmet = (
        evidence.missed
        if evidence.runs == 1
        else (x for x in evidence.checks if x.status != "pass")
    )
    return any(each.kind in ERROR_CHECKS for each in unmet)


def list_capacity_caveats(scenario: Scenario, found: MaxLoad) -> Iterator[Message]:
    """Yield notes that qualify the reported maximum load.

    A note says that the maximum load refers to the peak rate of a varying workload, or to the
    replica count before a scaling operation, or to fewer replicas than an autoscaler allows, or how
    far it lies beyond the measured load, or that a lower load can fail too.
    """
    if found.factor.low == 0:
        yield message("summary.rare_failure")
    for caller, policy, _ in iter_approximated_policies(scenario):
        yield message("summary.approximated_policy", caller=caller, policy=policy)
    ratio = found.sustained * max(
        compute_peak_to_measured_rate_ratios(scenario).values(), default=0
    )
    if ratio > MEASURED_RATE_TOLERANCE_FACTOR:
        yield message("summary.extrapolated", ratio=ratio)
    for name, load in scenario.load.items():
        if (rate := load.rate) and any(rps != rate.peak_per_s for _, rps in rate.points):
            peak_rps = get_peak_rates(scenario)[name]
            top_rps = None if math.isclose(peak_rps, rate.peak_per_s) else rate.peak_per_s
            yield message("summary.at_peak", workload=name, peak_rps=peak_rps, top_rps=top_rps)
    for name, steady in (found.highest_pass or found.evidence[1.0]).scenario.services.items():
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
