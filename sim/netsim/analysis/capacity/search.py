"""The search for the max load: the highest at which the thresholds hold and no backlog grows.

1. Judge the current load. Calculate from it a load that must fail, and one that should pass.
2. Starting there, hold each load in a long run, until a passing and a failing load are close.
3. That bracket proposes the interval, which `acceptance` lowers until a plain verdict agrees.

Every command takes these steps, for a swarm of any size.

Near a limit, up to four runs are averaged if they are cheap. If `tcp_max_tw_buckets` caps the
sockets in TIME_WAIT, the search for a port is slow only late in each minute, so a shorter run
covers that part. Below a collapse, the low end falls by a tenth. The bottleneck is
sought at about 1.2 times the max load.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from netsim.analysis.capacity.bisection import (
    SearchPointVerdict,
    SearchResult,
    SearchSpace,
    find_pass_fail_boundary,
    summarize_points,
)
from netsim.analysis.capacity.bound import MAX_LOAD_FACTOR, compute_load_bound
from netsim.analysis.capacity.interval import estimate_max_load, lower_low_end
from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.capacity.tester import LoadTester
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.judging import judge_as
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import LOAD, StoppingRule
from netsim.network.demand import compute_demand
from netsim.results.impact.health_checks import list_unhealthy_services
from netsim.results.thresholds import work_kinds

#: The search covers loads down to this fraction of its first guess. Queues are empty there, so what
#: still fails does not depend on the load.
MIN_FRACTION_OF_GUESS = 1 / 32
#: The search ends when a load that failed is within this fraction of one that passed.
TOLERANCE = 0.15
#: The interval reaches at least this fraction of the tolerance to each side of the max load.
FINE_FRACTION = 1 / 3
#: The search starts at no more than this multiple of the load that fills the busiest resource.
MAX_GAIN_FROM_BALANCING = 1.5
#: However heavy a swarm is, the search covers loads up to this multiple of the current one.
MAX_COSTLY_LOAD = 8
#: It also goes on to a load that must fail, if that is at most this many times as high.
MAX_FACTOR_TO_BOUND = 4


class _Progress(NamedTuple):
    """The verdicts of a search so far."""

    tester: LoadTester
    space: SearchSpace
    verdicts: dict[float, SearchPointVerdict]

    def test(self, load: float) -> SearchPointVerdict:
        self.verdicts[load] = self.tester.test(load)
        return self.verdicts[load]


@dataclass
class LoadSearch:
    """A search for the max load.

    Attributes:
        runner: Decides the experiments.
        peaks: The result of `Runner.list_peaks`. All of them must have a length.
        rule: The stopping rule for each load. Costly loads get fewer runs.
        tolerance: The relative width of the bracket that is narrow enough.
        events: Yields the further evidence that a peak must pass, such as that after crashes.
        on_load: Receives each load, with all of its evidence.
        wide_after_s: Once its loads have taken this much work, a wide interval is enough.
    """

    runner: Runner
    peaks: Sequence[Experiment]
    rule: StoppingRule = LOAD
    tolerance: float = TOLERANCE
    events: Callable[[Experiment, StoppingRule], Iterable[Evidence]] | None = None
    on_load: Callable[[float, Sequence[Evidence]], None] = lambda factor, evidence: None
    wide_after_s: float | None = None
    _known: _Progress | None = field(default=None, init=False)

    def run(
        self, verdict: Sequence[Evidence] = (), *, first_load: float = 1.0, min_load: float = 0.0
    ) -> MaxLoad:
        """Search for the max load.

        Args:
            verdict: The evidence of `Runner.iter_verdict` at the first load, which saves runs.
            first_load: The load that is measured first.
            min_load: The lowest load of interest. The max load is 0 if even that fails.

        Returns:
            The max load with its interval.
        """
        tester, calculated = self._start(verdict, first_load)
        space = _build_space(tester, calculated, self.tolerance, min_load)
        known = self._known = _Progress(tester, space, {})
        if tester.is_reliable(first_load):
            known.test(first_load)
        # If the estimate is right, this load passes and leaves a bracket that is narrow enough.
        guess = calculated / (1 + self.tolerance) if calculated < math.inf else first_load
        if tester.first_evidence.point_status == "fail":  # The calculation may miss the reason.
            guess = min(guess, first_load)
        is_known = tester.is_reliable(first_load)
        start = [first_load, guess] if is_known else [guess]
        if tester.bound.factor <= space.hardest:
            start.insert(0, space.hardest)
        bracket = find_pass_fail_boundary(known.test, space, start, self._is_wide_enough)
        if not is_known and (bracket.passing_bound or 0) < first_load:
            # The summary says whether the current load passes, which only short runs have shown.
            ends = filter(None, (first_load, bracket.passing_bound, bracket.failing_bound))
            bracket = find_pass_fail_boundary(known.test, space, ends, self._is_wide_enough)

        fine = FINE_FRACTION * self.tolerance
        if (
            bracket.passing_bound
            and bracket.failing_bound
            and not (bracket.crossing or tester.is_costly)
        ):
            # No margin shows where between them the limit is, and more runs cost little.
            bounds = bracket.passing_bound, bracket.failing_bound
            bracket = find_pass_fail_boundary(
                known.test, space._replace(tolerance=fine), bounds, self._is_wide_enough
            )
        return self._conclude(tester, bracket)

    def recall(self) -> MaxLoad | None:
        """Return the max load from the loads of an unfinished search, if any has passed."""
        if self._known is None:
            return None
        tester, space, verdicts = self._known
        if not any(each.status == "pass" for each in verdicts.values()):
            return None
        return self._conclude(tester, summarize_points(space, verdicts))

    def _is_wide_enough(self) -> bool:
        assert self._known is not None
        return self.wide_after_s is not None and self._known.tester.work_s >= self.wide_after_s

    def _conclude(self, tester: LoadTester, bracket: SearchResult) -> MaxLoad:
        estimate = estimate_max_load(bracket, tester, FINE_FRACTION * self.tolerance)
        is_at_bound = (estimate.value or 0) * (1 + self.tolerance) >= tester.bound.factor
        exhausted = tester.bound.exhausted if is_at_bound else None
        found = MaxLoad(
            estimate,
            bracket,
            tester.peaks,
            tester.evidence,
            exhausted,
            tester.is_costly,
            work_s=tester.work_s,
        )
        return lower_low_end(tester, found)

    def _start(self, known: Sequence[Evidence], load: float) -> tuple[LoadTester, float]:
        """Measure the first load. Return a tester with what that shows, and the estimate."""
        peaks = [self.runner.hold(replace(peak, scope="load")) for peak in self.peaks]
        tester = LoadTester(self.runner, peaks, self.rule, self.events, self.on_load, load)
        first = [self._measure(peak.at_load(load), known) for peak in peaks]
        tester.record(load, first, self.rule.at_most(1))
        bound = min(map(compute_load_bound, first), key=lambda each: each.factor)
        tester.bound = bound._replace(factor=load * bound.factor)
        tester.fit_run_lengths(first)
        return tester, min(tester.bound.factor, load * min(map(_calculate_max_load, first)))

    def _measure(self, peak: Experiment, known: Sequence[Evidence]) -> Evidence:
        """Judge the latest known runs that fit a peak, or else simulate it once."""
        for evidence in reversed(known):
            if evidence.metrics and _can_stand_in_for(evidence.experiment, peak):
                draw = evidence.experiment.draw
                if draw is None or evidence.point_status == "fail":
                    return judge_as(peak.with_draw(draw) if draw else peak, evidence)
        return self.runner.decide(peak, self.rule.at_most(1))


def _can_stand_in_for(known: Experiment, peak: Experiment) -> bool:
    if peak.is_steady:
        return True
    return known.peak == peak.peak and known.event == "none" and known.changes == peak.changes


def _calculate_max_load(evidence: Evidence) -> float:
    """Return the multiple of a load that fills the first resource. It is no bound."""
    peak = evidence.experiment
    if not evidence.metrics or peak.scaled_share != 1 or peak.system.is_autoscaled:
        return math.inf
    # The calculation can miss a hot spot, such as the uplink of one rack.
    utilization = evidence.metrics.bottleneck.utilization.value
    measured = MAX_GAIN_FROM_BALANCING / utilization if utilization else math.inf
    demand = compute_demand(evidence.metrics.model)
    busiest = demand.resources[0].utilization if demand.resources else 0.0
    return min(measured, demand.max_load_factor, 1 / busiest if busiest else math.inf)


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
    highest = max(MAX_COSTLY_LOAD * tester.first_load, min(MAX_LOAD_FACTOR, *affordable))
    bound = tester.bound.factor
    return bound if bound <= MAX_FACTOR_TO_BOUND * highest else highest


def _list_min_loads(tester: LoadTester) -> list[float]:
    """Return, for each check that the first load misses, the lowest load that can show it."""
    current = tester.first_evidence
    # Work that ends with an overloaded task says nothing about a lower load.
    if list_unhealthy_services(current.records):
        return []
    system = tester.peaks[0].system
    return [kind.find_min_load(system, x) for kind in work_kinds.KINDS for x in current.missed]
