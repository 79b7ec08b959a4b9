"""Tests the loads that a search asks for, and keeps the evidence of each.

A load passes if each of its peaks passes, and then each further event, such as a crash. The test
stops at the first failure. A load at or above the calculated bound fails without a simulation.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace

from netsim.analysis.capacity.bisection import (
    SearchPointVerdict,
    to_point_verdict,
)
from netsim.analysis.capacity.bound import LoadBound
from netsim.analysis.capacity.trial import get_trial
from netsim.analysis.experiment.evidence import Evidence, find_worst, take_until_failure
from netsim.analysis.experiment.experiment import Experiment, select_held_peaks
from netsim.analysis.experiment.judging import reject
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import MIN_RUNS_FOR_VERDICT, StoppingRule
from netsim.core.criteria import MIN_RUNS_FOR_T_INTERVAL
from netsim.core.messages import Message, message
from netsim.results.schema.thresholds import Status, ThresholdResult
from netsim.scenario.problems import ScenarioError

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
        rule: The stopping rule for each of them.
        load_work_s: A load gets only the runs that fit into this work, but at least one.
        events: Yields the further evidence that a peak must pass, such as that after crashes.
        on_load: Receives each load, with all of its evidence.
        first_load: The load that is measured before the search.
        bound: The load from which nothing is simulated.
        evidence: The worst evidence at each load that was tested.
        has_saved_runs: Whether a load got fewer runs than a verdict usually has.
    """

    runner: Runner
    peaks: Sequence[Experiment]
    rule: StoppingRule
    load_work_s: float = math.inf
    events: Callable[[Experiment, StoppingRule], Iterable[Evidence]] | None = None
    on_load: Callable[[float, Sequence[Evidence]], None] = lambda load, evidence: None
    first_load: float = 1.0
    bound: LoadBound = field(default_factory=LoadBound)
    evidence: dict[float, Evidence] = field(default_factory=dict)
    has_saved_runs: bool = False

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

    def test(self, load: float) -> SearchPointVerdict:
        """Return the verdict on a load. Earlier evidence is reused if it is enough."""
        peaks = [self._size(peak, load) for peak in self.peaks]
        is_new = load not in self.evidence
        if load >= self.bound.factor:
            if is_new:
                self.record(load, [reject(peaks[0], self._explain_bound())], self.rule)
            return SearchPointVerdict("fail")

        if is_new or not self.is_reliable(load):
            rule = self._fit_rule(load)
            self.record(load, (self.runner.decide(peak, rule) for peak in peaks), rule)
        evidence = self.evidence[load]
        verdict = to_point_verdict(evidence)
        # A search with single runs gives no interval, so their values are enough for it.
        return verdict if self.rule.runs == 1 else verdict._replace(status=_judge(evidence))

    def _fit_rule(self, load: float) -> StoppingRule:
        """Return the rule with the runs that fit. Costly runs vary little."""
        try:
            work_s = sum(self.runner.estimate_run_work_s(x.at_load(load)) for x in self.peaks)
        except ScenarioError:  # The evidence reports it.
            return self.rule
        if self.rule.runs * work_s <= self.load_work_s:
            return self.rule
        runs = max(1, int(self.load_work_s / work_s))
        self.has_saved_runs |= runs < min(MIN_RUNS_FOR_VERDICT, self.rule.runs)
        return self.rule.at_most(runs)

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

    def is_reliable(self, load: float) -> bool:
        """Return whether a load has had enough runs, of enough length, to bound the interval."""
        evidence = self.evidence[load]
        if self.rule.runs == 1 or not evidence.metrics:
            return True
        if evidence.runs < min(MIN_RUNS_FOR_T_INTERVAL, self._fit_rule(load).runs):
            return False
        if evidence.status == "fail":
            return True
        usual = evidence.experiment.at_load(load)
        needed = usual.extend(evidence.metrics, evidence.checks) or usual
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


def _judge(evidence: Evidence) -> Status:
    """Return the status of a load, apart from thresholds that only lack requests or runs.

    Those would leave every load undecided, however far it is from the limit.
    """
    if evidence.status != "inconclusive":
        return evidence.status
    undecided = (each for each in evidence.checks if each.status == "inconclusive")
    return "pass" if all(map(_only_lacks_data, undecided)) else "inconclusive"


def _only_lacks_data(check: ThresholdResult) -> bool:
    has_interval = check.low is not None and check.high is not None
    return check.kind in ("latency", "errors") and not has_interval and (check.margin or 0) >= 0
