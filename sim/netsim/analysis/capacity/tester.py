"""Tests the loads that a search asks for, and keeps the evidence of each.

A load passes if each of its peaks passes, and then each further event, such as a crash. The test
stops at the first failure. A load at or above the calculated bound fails without a simulation.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import partial

from netsim.analysis.capacity.bisection import (
    SearchPointVerdict,
    SearchResult,
    SearchSpace,
    find_pass_fail_boundary,
    to_point_verdict,
)
from netsim.analysis.capacity.bound import LoadBound
from netsim.analysis.capacity.trial import get_trial
from netsim.analysis.experiment.evidence import Evidence, find_worst, take_until_failure
from netsim.analysis.experiment.experiment import Experiment, select_held_peaks
from netsim.analysis.experiment.judging import reject
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import MIN_RUNS_FOR_VERDICT, StoppingRule
from netsim.core.messages import Message, message

#: Runs grow by at most this factor to have the same number of requests at a lower load.
MAX_RUN_STRETCH = 4
#: The verdict's own runs count for the search if they have this part of the length that it wants.
MIN_RELIABLE_LENGTH_FRACTION = 0.5


@dataclass
class LoadTester:
    """The loads that one search has tested, and the means to test more.

    Attributes:
        runner: Decides the experiments.
        peaks: The experiments that each load must pass.
        events: Yields the further evidence that a peak must pass, such as that after crashes.
        on_load: Receives each load, with all of its evidence.
        bound: The load from which nothing is simulated.
        evidence: The worst evidence at each load that was tested.
        first_load: The load that is measured before the search.
        stop: Returns True once the search should do no more than find a load that passes.
    """

    runner: Runner
    peaks: Sequence[Experiment]
    events: Callable[[Experiment, StoppingRule], Iterable[Evidence]] | None
    on_load: Callable[[float, Sequence[Evidence]], None]
    bound: LoadBound = field(default_factory=LoadBound)
    evidence: dict[float, Evidence] = field(default_factory=dict)
    first_load: float = 1.0
    stop: Callable[[], bool] = lambda: False

    @property
    def first_evidence(self) -> Evidence:
        """The evidence of the first load."""
        return self.evidence[self.first_load]

    @property
    def min_stretched_load(self) -> float:
        """The load below which runs grow no longer, and so have fewer requests."""
        # Nothing queues far below the capacity, and each simulated second has a fixed cost.
        return min(1.0, self.bound.factor) / MAX_RUN_STRETCH

    def fit_run_lengths(self, first: Sequence[Evidence]) -> None:
        """Suit the run length of each peak to what its first load has shown."""
        peaks = []
        for peak, evidence in zip(self.peaks, first, strict=True):
            length = peak.length
            assert length is not None
            if evidence.metrics:
                length = length.fit_warmup(evidence.metrics)
            peaks.append(replace(peak, length=replace(length, min_factor=self.min_stretched_load)))
        self.peaks = peaks

    def test(self, rule: StoppingRule, load: float) -> SearchPointVerdict:
        """Return the verdict on a load. Earlier evidence is reused if it is enough for `rule`."""
        peaks = [self._size(peak, load) for peak in self.peaks]
        if self.stop():  # An undecided load gets no further runs.
            rule = rule.within(0, 1)
        is_new = load not in self.evidence
        if load >= self.bound.factor:
            if is_new:
                self.record(load, [reject(peaks[0], self._explain_bound())], rule)
            return SearchPointVerdict("fail")

        if is_new or (rule.runs > 1 and not self.is_reliable(load, rule)):
            self.record(load, (self.runner.decide(peak, rule) for peak in peaks), rule)
        evidence = self.evidence[load]
        verdict = to_point_verdict(evidence)
        if rule.rules_out_pass(evidence):
            return verdict._replace(status="fail")
        # Only the worst peak is kept, which says nothing on whether the others nearly pass.
        if len(peaks) == 1 and rule.nearly_passes(evidence):
            return verdict._replace(status="pass")
        return verdict

    def record(self, load: float, at_peaks: Iterable[Evidence], rule: StoppingRule) -> None:
        """Keep the worst evidence of a load. If no peak fails, the events are simulated too.

        `at_peaks` is read only up to its first failure.
        """
        found = take_until_failure(at_peaks)
        has_failed = found[-1].point_status == "fail"
        if not has_failed and all(each.runs for each in found):
            found += take_until_failure(self._iter_event_evidence(load, rule))
        self.evidence[load] = find_worst(found)
        self.on_load(load, found)

    def bisect(
        self, space: SearchSpace, start: Iterable[float], rule: StoppingRule
    ) -> SearchResult:
        """Return the loads between which the verdict changes, testing those of `start` first."""
        return find_pass_fail_boundary(partial(self.test, rule), space, start, self.stop)

    def probe(self, space: SearchSpace, guess: float, rule: StoppingRule) -> float:
        """Return where single runs begin to fail."""
        start = [self.first_load, guess / math.sqrt(1 + space.tolerance)]
        bracket = self.bisect(space, start, rule.at_most(1))
        passing = bracket.passing_bound
        failing = bracket.failing_bound
        if passing and failing:
            return bracket.crossing or math.sqrt(passing * failing)
        return bracket.crossing or passing or failing or guess

    def is_reliable(self, load: float, rule: StoppingRule) -> bool:
        """Return whether a load has had enough runs, of enough length, to bound the interval."""
        evidence = self.evidence[load]
        if not evidence.metrics or evidence.runs < min(MIN_RUNS_FOR_VERDICT, rule.runs):
            return False
        if rule.runs == 1:
            return True
        usual = evidence.experiment.at_load(load)
        needed = usual.extend(evidence.metrics, evidence.checks) or usual
        if evidence.point_status == "fail":
            return True
        return evidence.scenario.duration > MIN_RELIABLE_LENGTH_FRACTION * needed.build().duration

    def _size(self, peak: Experiment, load: float) -> Experiment:
        """Return a peak at a load. Costly runs start with the length that a lower load needed."""
        experiment = peak.at_load(load)
        if not (peak.length and peak.length.is_expensive(load)):
            return experiment
        lower = (each.experiment for other, each in self.evidence.items() if other <= load)
        periods_ps = (each.feedback_ps for each in lower if each.peak == peak.peak)
        return replace(experiment, feedback_ps=max(periods_ps, default=0))

    def _iter_event_evidence(self, load: float, rule: StoppingRule) -> Iterator[Evidence]:
        if not self.events:
            return
        for peak in select_held_peaks(self.peaks):
            yield from self.events(peak.at_load(load), rule)

    def _explain_bound(self) -> Message:
        if self.bound.exhausted:
            return message("analysis.runs_out", resource=self.bound.exhausted.description)
        for load in sorted(self.evidence, reverse=True):
            trial = get_trial(self.evidence[load])
            if trial and trial.busiest_resource:
                return message("overload.saturated", resource=trial.busiest_resource.description)
        return message("overload.saturated", resource="swarm")
