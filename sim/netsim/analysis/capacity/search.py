"""The steps of the search for the max load.

The method is retrospective approximation (Chen and Schmeiser, IIE Transactions 33, 2001):

1. Measure the current load. Calculate from it a load that must fail, and guess the max load.
2. Improve the guess cheaply: with one run whose load rises (a ramp), or else with single runs that
   share their random numbers.
3. Starting at the guess, bisect with repeated runs until a passing and a failing load are close.
4. Turn that bracket into a confidence interval. Only the verdicts of step 3 and the calculated
   bound set it, so a poor guess costs time but not correctness.

Every search takes these steps. Only its tolerance and the runs of each load differ.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace

from netsim.analysis.capacity.bisection import (
    SearchResult,
    SearchSpace,
)
from netsim.analysis.capacity.bound import MAX_LOAD_FACTOR, LoadBound, compute_load_bound
from netsim.analysis.capacity.crossing import limit_to_saturation, project_saturation
from netsim.analysis.capacity.explain import predict_capacity
from netsim.analysis.capacity.interval import estimate_from_single_runs, estimate_max_load
from netsim.analysis.capacity.ramp import (
    RAMP_FRACTIONS,
    Step,
    can_ramp,
    climb,
    find_crossing,
)
from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.capacity.tester import LoadTester
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.judging import judge_as
from netsim.analysis.experiment.run_length import EXPENSIVE_EVENTS
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import (
    EXPENSIVE_LOAD,
    MIN_PASSING_FRACTION,
    PROBE,
    StoppingRule,
)
from netsim.results.impact.health_checks import list_unhealthy_services
from netsim.results.thresholds import work_kinds
from netsim.scenario.problems import ScenarioError

#: The search covers loads down to this fraction of its first guess. Queues are empty there, so what
#: still fails does not depend on the load.
MIN_FRACTION_OF_GUESS = 1 / 32
#: The usual relative width of the max load's interval.
TOLERANCE = 0.12
#: A search that would exceed its budget gets this multiple of its tolerance.
OVER_BUDGET_TOLERANCE_FACTOR = 2
#: However heavy a swarm is, single runs look for a failure up to this multiple of its load, and
#: up to a calculated bound that is within the second factor of a load that has passed.
MAX_COSTLY_LOAD, MAX_FACTOR_TO_BOUND = 8, 4
#: A load that has been tested stands in for one within this fraction of the tolerance.
MAX_REUSE_TOLERANCES = 0.25


@dataclass
class LoadSearch:
    """A search for the max load.

    Attributes:
        runner: Decides the experiments.
        peaks: The result of `Runner.list_peaks`. All of them must have a length.
        rule: The stopping rule for the loads that set the interval. One run gives no interval.
        tolerance: The relative width of the interval that is narrow enough.
        budget_events: If a load takes more events, it gets fewer runs and the interval is wider.
        events: Yields the further evidence that a peak must pass, such as that after crashes.
        on_load: Receives each load, with all of its evidence.
        stop: Returns True once the bracket should be narrowed no further.
    """

    runner: Runner
    peaks: Sequence[Experiment]
    rule: StoppingRule
    tolerance: float
    budget_events: float = math.inf
    events: Callable[[Experiment, StoppingRule], Iterable[Evidence]] | None = None
    on_load: Callable[[float, Sequence[Evidence]], None] = lambda factor, evidence: None
    stop: Callable[[], bool] = lambda: False

    def run(
        self, known: Sequence[Evidence] = (), *, first_load: float = 1.0, min_load: float = 0.0
    ) -> MaxLoad:
        """Search for the max load.

        Args:
            known: Evidence at the first load, such as that of the verdict, which saves a run.
            first_load: The load that is measured first.
            min_load: The lowest load of interest. The max load is 0 if even that fails.

        Returns:
            The max load with its confidence interval.
        """
        tester, guess = self._start(known, first_load)
        is_over_budget = any(self._exceeds_budget(peak, guess) for peak in self.peaks)
        tolerance = self.tolerance * (OVER_BUDGET_TOLERANCE_FACTOR if is_over_budget else 1)
        rule = self._choose_rule(guess, tolerance, is_over_budget=is_over_budget)
        space = _build_space(tester, guess, tolerance, min_load)

        ramp: list[Step] = []
        if rule.runs > 1:
            ramp = _run_ramp(tester, space, guess)
            guess = find_crossing(ramp, self.tolerance) or tester.probe(space, guess, rule)
        guess = space.clamp(guess)
        bracket = _find_bracket(tester, space, guess, rule)
        if bracket.passing_bound and not bracket.failing_bound:
            bracket = _find_upper_end(tester, bracket, bracket.passing_bound)
        bracket = limit_to_saturation(tester, bracket)

        if rule.runs > 1:
            estimate = estimate_max_load(tester, bracket, guess, tolerance)
        else:
            estimate = estimate_from_single_runs(bracket, tester.bound)
        is_at_bound = (estimate.value or 0) * (1 + self.tolerance) >= tester.bound.factor
        exhausted = tester.bound.exhausted if is_at_bound else None
        is_low_precision = is_over_budget or rule.runs == 1 or self.stop()
        return MaxLoad(
            estimate, bracket, tester.peaks, tester.evidence, exhausted, is_low_precision, ramp
        )

    def _start(self, known: Sequence[Evidence], load: float) -> tuple[LoadTester, float]:
        """Measure the first load. Return a tester with what that shows, and the first guess."""
        peaks = [replace(peak, scope="load") for peak in self.peaks]
        tester = LoadTester(self.runner, peaks, self.events, self.on_load, first_load=load)
        tester.stop = self.stop
        first = [self._measure(peak.at_load(load), known) for peak in peaks]
        tester.record(load, first, PROBE)
        bound = min(map(compute_load_bound, first), key=lambda each: each.factor)
        tester.bound = bound._replace(factor=load * bound.factor)
        tester.fit_run_lengths(first)
        return tester, _predict_max_load(first, tester.bound) or load

    def _exceeds_budget(self, peak: Experiment, guess: float) -> bool:
        """Return whether the runs of one load, or those of the scenario itself, are too large."""
        length = peak.length
        assert length is not None
        shortest_ps = length.min_warmup_ps + length.min_duration_ps
        if self.rule.runs * guess * length.events_per_ps * shortest_ps > self.budget_events:
            return True
        # A large swarm also takes long to set up, and needs most of its budget for the matrix.
        system = peak.system
        own_ps = system.runs * (system.warmup_ps + system.duration)
        if length.events_per_ps * own_ps < self.budget_events:
            return False
        usual = peak.at_load(min(guess, 1.0)).build()
        return length.events_per_ps * (usual.warmup_ps + usual.duration) >= EXPENSIVE_EVENTS

    def _choose_rule(self, guess: float, tolerance: float, *, is_over_budget: bool) -> StoppingRule:
        """Return the rule for each load. Long runs vary less, so fewer of them are enough."""
        # If only one workload grows, the cost of the others says nothing about its precision.
        has_long_runs = any(
            peak.length and peak.length.is_expensive(guess) and not peak.workload
            for peak in self.peaks
        )
        rule = self.rule
        if (is_over_budget or has_long_runs) and rule.runs > EXPENSIVE_LOAD.runs:
            rule = EXPENSIVE_LOAD._replace(max_runs=min(EXPENSIVE_LOAD.max_runs, rule.runs))
        for peak in self.peaks:
            with suppress(ScenarioError):  # The guess can be more than a scenario allows.
                rule = self.runner.fit_rule(peak.at_load(guess), rule)
        # A mean utilization is not precise enough for the ends of a narrow interval.
        has_room = math.sqrt(1 + tolerance) * MIN_PASSING_FRACTION >= 1
        return rule._replace(brackets_load=has_room)

    def _measure(self, peak: Experiment, known: Sequence[Evidence]) -> Evidence:
        """Judge the latest known runs that fit a peak, or else simulate it once."""
        for evidence in reversed(known):
            if evidence.metrics and _can_stand_in_for(evidence.experiment, peak):
                return judge_as(peak, evidence)
        return self.runner.decide(peak, self.rule.at_most(1))


def _can_stand_in_for(known: Experiment, peak: Experiment) -> bool:
    if known.draw:
        return False
    if peak.is_steady:
        return True
    is_same = known.peak == peak.peak and known.event == "none" and known.changes == peak.changes
    return is_same and not peak.left_out


def _predict_max_load(current: Sequence[Evidence], bound: LoadBound) -> float | None:
    """Return the lowest max load that any peak predicts, if any does."""
    predictions = [predict_capacity(evidence) or math.inf for evidence in current]
    lowest = min(bound.factor, *predictions)
    return lowest if lowest < math.inf else None


def _build_space(
    tester: LoadTester, guess: float, tolerance: float, min_load: float
) -> SearchSpace:
    """Return the range of loads that are worth testing."""
    lowest = max(min_load, min(1.0, guess) * MIN_FRACTION_OF_GUESS, *_list_min_loads(tester))
    highest = max(lowest, _find_highest_load(tester))

    first = tester.peaks[0]
    scaled = [first.workload] if first.workload else first.list_workloads()
    # A single closed-loop workload can only grow by whole users.
    users = None if len(scaled) > 1 else first.system.workloads[scaled[0]].users
    return SearchSpace(lowest, highest, tolerance, users)


def _find_highest_load(tester: LoadTester) -> float:
    """Return the highest load that may pass and can be simulated in reasonable time."""
    # The time depends on all requests, of which the search may scale only a share.
    affordable = [
        1 + (peak.length.max_load_factor - 1) / peak.scaled_share
        for peak in tester.peaks
        if peak.length
    ]
    highest = max(tester.first_load, min(MAX_LOAD_FACTOR, *affordable))
    return min(highest, tester.bound.factor)


def _list_min_loads(tester: LoadTester) -> list[float]:
    """Return, for each check that the first load misses, the lowest load that can show it."""
    current = tester.first_evidence
    # Work that ends with an overloaded task says nothing about a lower load.
    if list_unhealthy_services(current.records):
        return []
    system = tester.peaks[0].system
    return [kind.find_min_load(system, x) for kind in work_kinds.KINDS for x in current.missed]


def _run_ramp(tester: LoadTester, space: SearchSpace, guess: float) -> list[Step]:
    """Return the steps of one run whose load rises through the guess, if it can show anything."""
    if not _is_ramp_useful(tester, space, guess):
        return []
    # The ramp ends with its first step beyond the calculated bound.
    below_bound = [each for each in RAMP_FRACTIONS if guess * each < tester.bound.factor]
    fractions = RAMP_FRACTIONS[: len(below_bound) + 1]
    try:
        return climb(tester.runner, tester.peaks[0].at_load(guess).rising(fractions))
    except ScenarioError:
        return []


def _is_ramp_useful(tester: LoadTester, space: SearchSpace, guess: float) -> bool:
    # One run shows neither other peaks, nor events, nor a resource that takes minutes to run out.
    if len(tester.peaks) > 1 or tester.events or tester.bound.is_exhausted_at(guess):
        return False
    peak = tester.peaks[0]
    if not peak.peak or not can_ramp(peak.system) or guess > space.hardest:
        return False
    # Without a load that passes, there is neither a useful guess nor a curve.
    return guess < 1 or tester.first_evidence.for_users.point_status != "fail"


def _find_bracket(
    tester: LoadTester, space: SearchSpace, guess: float, rule: StoppingRule
) -> SearchResult:
    """Return the loads between which the verdict changes."""
    first = tester.first_load
    is_first_reliable = tester.is_reliable(first, rule)
    start = _iter_expected_ends(tester, space, guess, [first] if is_first_reliable else [])
    bracket = tester.bisect(space, start, rule)

    is_pass_unconfirmed = not is_first_reliable and tester.first_evidence.point_status == "pass"
    if is_pass_unconfirmed and (bracket.passing_bound or 0) < first:
        # Only short runs say that the current load passes, and the summary depends on that.
        ends = [end for end in (bracket.passing_bound, bracket.failing_bound) if end]
        bracket = tester.bisect(space, [first, *ends], rule)
    return bracket


def _find_upper_end(tester: LoadTester, bracket: SearchResult, passing: float) -> SearchResult:
    """Return a bracket with an upper end, if the calculated bound or a single run gives one."""
    evidence = tester.evidence
    load = max(x for x in evidence if x == passing or evidence[x].point_status != "fail")
    known = min([tester.bound.factor, *(x for x in evidence if x > load)])
    is_near = known <= MAX_FACTOR_TO_BOUND * passing
    highest = known if is_near else MAX_COSTLY_LOAD * tester.first_load
    if tester.bound.exhausted and not is_near:
        return bracket
    while (failing := min(2 * load, known)) <= highest:
        if tester.test(PROBE, failing).status == "fail":
            middle = math.sqrt(load * failing) if evidence[failing].runs else None
            crossing = bracket.crossing or middle
            return bracket._replace(end_reason="wide", failing_bound=failing, crossing=crossing)
        load = failing
    return bracket


def _iter_expected_ends(
    tester: LoadTester, space: SearchSpace, guess: float, tested: Sequence[float]
) -> Iterator[float]:
    """Yield the loads that are tested already, one that should pass, and one that should fail.

    The caller tests each load before it asks for the next, so the lower end corrects the upper one.
    """
    yield from tested
    if guess in (space.easiest, space.hardest) and guess < tester.bound.factor:
        yield guess  # All loads seem to fail, or all to pass.
        return
    half_width = math.sqrt(1 + space.tolerance)
    saturation = project_saturation(tester, tester.first_load)
    if guess < saturation < guess * half_width:
        # A ramp's short steps overstate the busiest of many links, and longer runs say that it
        # saturates later. If the upper end passes, the lower one needs no runs.
        yield guess * half_width
        if not tester.stop():  # Otherwise a wide step is more likely to pass.
            yield guess / half_width
        return
    if saturation < guess and space.is_close(saturation, guess):
        # The ramp is one run, which may have had none of the hot spots that the others have.
        guess = math.sqrt(saturation * guess)
    lower = space.clamp(guess / half_width)
    lower = next((x for x in tested if space.is_close(x, lower, MAX_REUSE_TOLERANCES)), lower)
    yield lower
    yield min(lower * half_width, project_saturation(tester, lower)) * half_width
