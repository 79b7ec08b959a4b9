"""A load and the events to survive at it. `Goal` is the only test of whether that is met.

To steer a search, each peak of the load is held, also in the worst placement samples, and on the
nodes that survive the worst losses. Those start steady, so only a verification has real crashes.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from netsim.analysis.experiment.case import Case
from netsim.analysis.experiment.confidence import Confidence
from netsim.analysis.experiment.evidence import Evidence, find_worst, take_until_failure
from netsim.analysis.experiment.experiment import Experiment, select_held_peaks
from netsim.analysis.experiment.judging import check_deployment
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import PROBE, SPARES, StoppingRule
from netsim.analysis.failures.cases import explain_unsupported
from netsim.analysis.failures.resolving import find_same_case
from netsim.analysis.failures.screening import Screener
from netsim.analysis.failures.thresholds import has_matrix_thresholds
from netsim.analysis.goals.spares import (
    NPlus,
    iter_certain_losses,
    iter_crashes,
    iter_n_plus,
    iter_thresholds,
    verify_matrix,
)
from netsim.analysis.goals.turns import Loss
from netsim.core.errors import Interrupted
from netsim.network.demand import compute_demand
from netsim.scenario.node_removal import explain_dependency_on_nodes
from netsim.scenario.problems import PathTuple, ScenarioError

#: The survivors of this many losses steer a search. Each is the worst for another resource.
MAX_STEERING_LOSSES = 2


class Attainment(NamedTuple):
    """The evidence on a goal, up to the first experiment that fails."""

    evidence: Sequence[Evidence]
    confidence: Confidence

    @property
    def is_met(self) -> bool:
        """Whether the goal is met with this confidence."""
        return self.confidence.accepts(self.evidence)

    @property
    def worst(self) -> Evidence:
        """The experiment that is furthest from passing."""
        unmet = [each for each in self.evidence if not self.confidence.accepts([each])]
        return find_worst(unmet or self.evidence)


@dataclass
class Goal:
    """The thresholds of the experiments that it is given, and the losses that they must survive.

    Attributes:
        runner: Decides the experiments.
        spares: The losses.
        max_runs: The most runs of one experiment.
        losses: How far the latest verification has got with each loss.
    """

    runner: Runner
    spares: NPlus = field(default_factory=NPlus)
    max_runs: int | None = None
    losses: dict[str, Loss] = field(default_factory=dict)
    _peaks: list[Experiment] = field(default_factory=list)

    def check(self, swarm: Experiment, confidence: Confidence) -> Attainment:
        """Test a swarm at the load of its experiment. All calls must have the same load."""
        if self.runner.stop():  # Runs that are known do not look at the clock.
            raise Interrupted
        if blocked := check_deployment(swarm):
            return Attainment([blocked], confidence)
        is_steering = confidence is Confidence.STEER
        found = self._iter_steering(swarm) if is_steering else self._iter_plain(swarm, confidence)
        return Attainment(take_until_failure(found), confidence)

    def verify(self, swarm: Experiment, rule: StoppingRule) -> list[Evidence]:
        """Return the evidence on a swarm with the user's own seed, up to the first that fails."""
        found = take_until_failure(iter_thresholds(self.runner, swarm, rule))
        if found[-1].point_status == "fail":
            return found
        return found + take_until_failure(self._iter_events(swarm, found[0]))

    def is_costly(self, swarm: Experiment) -> bool:
        """Return whether the plain runs of a swarm take long."""
        if check_deployment(swarm):
            return False
        work_s = swarm.system.runs * self.runner.estimate_run_work_s(swarm)
        return work_s > self.runner.allowances.experiment_s

    def check_event(self, swarm: Experiment, failed: Experiment) -> Sequence[Evidence]:
        """Repeat the loss of hardware that an experiment has failed, in a changed swarm."""
        if blocked := check_deployment(swarm):
            return [blocked]
        assert failed.case is not None
        peak = replace(failed.on(swarm), event="none", first_run=0, seed_offset=failed.seed_offset)
        case = find_same_case(failed.case, self.runner.models.get(peak.loaded), peak.pilot)
        return list(iter_crashes(self.runner, self.spares, peak, PROBE, cases=[case]))

    def _iter_plain(self, swarm: Experiment, confidence: Confidence) -> Iterator[Evidence]:
        runner = self.runner
        swarm, rule = runner.prepare(swarm, confidence)
        if self.max_runs and self.max_runs < max(rule.runs, rule.max_runs):
            rule = rule.at_most(self.max_runs)
        verdict = []
        for evidence in runner.iter_verdict(swarm, rule):
            verdict.append(evidence)
            yield evidence
        if confidence is Confidence.VERIFY and confidence.accepts(verdict):
            yield from self._iter_events(swarm, verdict[0])

    def _iter_events(self, swarm: Experiment, original: Evidence) -> Iterator[Evidence]:
        if has_matrix_thresholds(swarm.system):
            yield verify_matrix(self.runner, swarm, original)
        rule = SPARES.up_to(self.max_runs) if self.max_runs else SPARES
        self.losses = {}
        yield from iter_n_plus(self.runner, self.spares, swarm, rule, self.losses)

    def _iter_steering(self, swarm: Experiment) -> Iterator[Evidence]:
        if not self._peaks:  # One pilot sizes the runs of all swarms.
            peaks = self.runner.list_peaks(swarm)
            self._peaks = [self.runner.hold(each) if each.length else each for each in peaks]
        peaks = [peak.on(swarm) for peak in self._peaks]
        held = [each for each in select_held_peaks(peaks) if each.length and self.spares.has_events]
        for peak in held[:1]:
            yield from iter_certain_losses(self.runner, self.spares, peak)
        found = []
        for peak in [*peaks, swarm] if swarm.system.has_planned_events else peaks:
            found.append(self._steer(peak))
            yield found[-1]
        worst = find_worst(found)
        if worst.runs:
            yield from self.runner.iter_worst_samples(worst.experiment, 1)
        for peak in held:
            yield from map(self._steer, self._iter_survivors(peak))

    def _steer(self, experiment: Experiment) -> Evidence:
        try:
            return self.runner.decide(*self.runner.prepare(experiment, Confidence.STEER))
        except ScenarioError:  # The evidence reports it.
            return self.runner.decide(experiment)

    def _iter_survivors(self, peak: Experiment) -> Iterator[Experiment]:
        """Yield the swarms that the worst losses leave, by the calculated utilization."""
        model = self.runner.models.get(peak.loaded)
        if explain_unsupported(model.scenario):
            return
        screener = Screener(model, compute_demand(model))
        listed = self.spares.list_cases(model, peak.pilot)
        cases = (self.spares.spare_accepted(model, each) for each in listed)
        expected = {
            case: screener.predict(case, is_exact=False).screening
            for case in cases
            if case.subject
            and case.nodes
            and not explain_dependency_on_nodes(peak.system, case.nodes)
        }
        by_groups: dict[frozenset[str], Case] = {}
        for case in sorted(expected, key=lambda each: -expected[each].utilization):
            by_groups.setdefault(frozenset(model.nodes[x].group for x in case.nodes), case)
        for case in list(by_groups.values())[:MAX_STEERING_LOSSES]:
            left = screener.build_survivors(case)
            if left is None:
                continue
            specs = peak.system.services
            replicas: dict[PathTuple, int] = {
                ("services", name, "replicas"): len(tasks)
                for name, tasks in left.services.items()
                if specs[name].mode == "replicated" and len(tasks) < len(model.services[name])
            }
            survivors = peak.without_nodes(case.nodes).with_values(replicas)
            if not check_deployment(survivors):
                yield survivors
