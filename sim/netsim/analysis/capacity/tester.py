"""Tests the loads that a search asks for, and keeps the evidence of each.

A load passes if each peak does in its worst sample, and then each further event, such as a crash.
It is held for long enough that its values and the trend of its backlog decide, so none stays
undecided. A load at or above the calculated bound fails without a simulation.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace

from netsim.analysis.capacity.bisection import SearchPointVerdict, to_point_verdict
from netsim.analysis.capacity.bound import LoadBound
from netsim.analysis.capacity.trial import get_trial
from netsim.analysis.experiment.evidence import Evidence, find_worst, take_until_failure
from netsim.analysis.experiment.experiment import Experiment, select_held_peaks
from netsim.analysis.experiment.judging import reject
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import LOAD, StoppingRule
from netsim.core.messages import Message, message
from netsim.scenario.problems import ScenarioError

#: Runs grow by at most this factor to have the same number of requests at a lower load.
MAX_RUN_STRETCH = 4
#: Runs count for the search if they have this part of the length that it wants.
MIN_RELIABLE_LENGTH_FRACTION = 0.5


@dataclass
class LoadTester:
    """The loads that one search has tested, and the means to test more.

    Attributes:
        runner: Decides the experiments.
        peaks: The experiments that each load must pass.
        rule: The stopping rule for each of them.
        events: Yields the further evidence that a peak must pass, such as that after crashes.
        on_load: Receives each load, with all of its evidence.
        first_load: The load that is measured before the search.
        bound: The load from which nothing is simulated.
        evidence: The worst evidence at each load that was tested.
        is_costly: Whether a load got only one run, because that takes seconds.
        work_s: The work of the runs at the loads that were tested after the first.
    """

    runner: Runner
    peaks: Sequence[Experiment]
    rule: StoppingRule
    events: Callable[[Experiment, StoppingRule], Iterable[Evidence]] | None = None
    on_load: Callable[[float, Sequence[Evidence]], None] = lambda load, evidence: None
    first_load: float = 1.0
    bound: LoadBound = field(default_factory=LoadBound)
    evidence: dict[float, Evidence] = field(default_factory=dict)
    is_costly: bool = False
    work_s: float = 0.0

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
        is_new = load not in self.evidence
        if load >= self.bound.factor:
            if is_new:
                failure = reject(self.peaks[0].at_load(load), self._explain_bound())
                self.record(load, [failure], self.rule)
            return SearchPointVerdict("fail")

        if is_new or not self.is_reliable(load):
            rule = self.fit_rule(load)
            self.record(load, (self._hold(peak, load, rule) for peak in self.peaks), rule)
        evidence = self.evidence[load]
        verdict = to_point_verdict(evidence)
        # What is left open has no value, such as the percentile of a very rare workload.
        has_passed = evidence.runs and verdict.status != "fail"
        return verdict._replace(status="pass") if has_passed else verdict

    def fit_rule(self, load: float) -> StoppingRule:
        """Return the rule with the runs that fit. Costly runs vary little."""
        try:
            work_s = sum(self.runner.estimate_run_work_s(x.at_load(load)) for x in self.peaks)
        except ScenarioError:  # The evidence reports it.
            return self.rule
        max_work_s = self.runner.allowances.load_s * self.rule.runs / LOAD.runs
        runs = max(1, int(max_work_s / work_s))
        self.is_costly |= work_s > self.runner.allowances.load_s / LOAD.runs
        return self.rule.at_most(runs)

    def _hold(self, peak: Experiment, load: float, rule: StoppingRule) -> Evidence:
        """Return the evidence of a peak at a load, with runs that cover any feedback loop."""
        lower = (each.experiment for other, each in self.evidence.items() if other <= load)
        periods_ps = (each.feedback_ps for each in lower if each.peak == peak.peak)
        experiment = replace(peak.at_load(load), feedback_ps=max(periods_ps, default=0))
        evidence = self.runner.decide_worst(experiment, rule)
        if evidence.point_status == "fail" or not evidence.metrics:
            return evidence
        longer = experiment.extend(evidence.metrics, evidence.checks)
        if longer is None or _is_long_enough(evidence, longer):
            return evidence
        runs = max(1, evidence.runs * evidence.scenario.duration // longer.build().duration)
        return self.runner.decide_worst(longer, rule.at_most(2 * runs))

    def record(self, load: float, at_peaks: Iterable[Evidence], rule: StoppingRule) -> None:
        """Keep the worst evidence of a load. If no peak fails, the events are simulated too.

        `at_peaks` is read only up to its first failure.
        """
        found = take_until_failure(at_peaks)
        has_failed = found[-1].point_status == "fail"
        if not has_failed and all(each.runs for each in found):
            found += take_until_failure(self._iter_event_evidence(load, rule))
        self.evidence[load] = find_worst(found)
        if load != self.first_load:
            self.work_s += sum(self.runner.measure_work_s(each) for each in found if each.runs)
        self.on_load(load, found)

    def is_reliable(self, load: float) -> bool:
        """Return whether the runs of a load were long enough to bound the interval."""
        evidence = self.evidence[load]
        if not evidence.metrics or evidence.status == "fail":
            return True
        usual = next(x for x in self.peaks if x.peak == evidence.experiment.peak).at_load(load)
        return _is_long_enough(evidence, usual.extend(evidence.metrics, evidence.checks) or usual)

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


def _is_long_enough(evidence: Evidence, wanted: Experiment) -> bool:
    return evidence.scenario.duration > MIN_RELIABLE_LENGTH_FRACTION * wanted.build().duration
