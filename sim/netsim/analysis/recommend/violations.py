"""How far some experiments are from passing, and the causes that their runs show."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property

from netsim.analysis.capacity.bottlenecks.base import TARGET_UTILIZATION, BottleneckCandidate
from netsim.analysis.capacity.bottlenecks.delays import list_causes_of_delay, list_delays
from netsim.analysis.capacity.diagnosis import MIN_CAUSE_SHARE, Diagnosis
from netsim.analysis.capacity.root_cause import list_watched_candidates, rank_bottleneck_candidates
from netsim.analysis.capacity.trial import Trial, get_trial
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.improvement import is_closer, is_larger
from netsim.analysis.experiment.judging import check_deployment
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import CLEAR_MARGIN, StoppingRule
from netsim.analysis.failures.resolving import resolve_event
from netsim.analysis.goals.spares import find_damage, is_unnoticed
from netsim.analysis.recommend.change import ScenarioChange
from netsim.analysis.recommend.event_causes import (
    identify_cause,
    iter_event_causes,
    list_main_causes,
    propose_changes_for_warnings,
    propose_for_silent_connections,
    propose_shorter_phases,
)
from netsim.analysis.recommend.proposals import propose_changes, propose_together
from netsim.analysis.recommend.search import Assessment, Objective
from netsim.core.cause import Cause, has_trait
from netsim.core.criteria import SATURATED_UTILIZATION
from netsim.results.findings import collect_findings
from netsim.results.impact.causes import measure_causes
from netsim.results.impact.outcome import is_missed
from netsim.scenario.findings import Finding
from netsim.scenario.peaks import has_constant_load

#: A miss of a limit of 0 is infinite. This factor stands for it, so that other checks still count.
MAX_MISS_FACTOR = 1e4


@dataclass
class Violations(Assessment):
    """The evidence of a goal whose checks must all pass.

    Attributes:
        evidence: That of each experiment.
        suspects: If not empty, the only bottlenecks for which changes are proposed.
    """

    evidence: Sequence[Evidence]
    suspects: Sequence[BottleneckCandidate] = ()

    @cached_property
    def unmet(self) -> list[Evidence]:
        """The evidence that does not pass, the worst first."""
        missed = (x for x in self.evidence if x.point_status != "pass")
        return sorted(missed, key=lambda each: each.severity, reverse=True)

    @property
    def is_met(self) -> bool:
        """Whether all checks pass."""
        return not self.unmet

    @property
    def misses_checks(self) -> bool:
        """Whether a figure is beyond its limit, and not just too close to it to be decided."""
        return any(not each.runs or any(map(is_missed, each.checks)) for each in self.evidence)

    def improves_on(self, before: Violations) -> bool:
        """Return whether less is blocked or damaged, checks are missed by less, or demand is lower.

        With two overloaded resources, relieving one may not show in any check.
        """
        if self._blockers != before._blockers:
            return self._blockers < before._blockers
        if is_closer(before._miss_factor, self._miss_factor):
            return True
        ends_overload = self._overload == 1 < before._overload
        return ends_overload or is_larger(before._overload, self._overload)

    def has_other_cause(self, before: Violations) -> bool:
        """Return whether requests still fail, but no longer for the main reason of `before`."""
        old_codes = before._list_error_codes()
        new_codes = self._list_error_codes()
        if not old_codes or not new_codes:
            return False
        main_code = old_codes[0]
        return not has_trait(main_code, "queue") and main_code not in new_codes

    def propose_changes(self) -> Iterator[ScenarioChange]:
        """Yield the changes for the causes of errors, for the bottlenecks and for the delays."""
        for evidence in self.unmet or self.evidence:
            yield from self._propose_changes_for(evidence)

    @cached_property
    def main_cause(self) -> tuple[Cause, Diagnosis] | None:
        """The confirmed bottleneck, or else why most requests fail, or else the likeliest limit."""
        trial = get_trial(self.unmet[0]) if self.unmet else None
        if trial is None:
            return None
        evidence = self.unmet[0]
        if not self.suspects and _list_error_causes(evidence):
            cause = measure_causes(evidence.records)[0]
            return cause, Diagnosis(trial.scenario, *identify_cause(cause))
        for suspect in self.suspects or _list_suspects(evidence, trial):
            limit = suspect.find_candidate_for_same_resource(trial.bottleneck_candidates) or suspect
            if (
                self.suspects
                or limit.is_detected_by_errors
                or limit.utilization >= TARGET_UTILIZATION
            ):
                max_utilization = _find_utilization_limit(evidence)
                return limit.to_cause(), Diagnosis.of_bottleneck(trial, limit, max_utilization)
        return None

    def find_full_client_pool(self) -> BottleneckCandidate | None:
        """Return a load generator's connection pool that is full while the goal is missed."""
        for evidence in self.unmet:
            trial = get_trial(evidence)
            if trial is None:
                continue
            for candidate in trial.bottleneck_candidates:
                if (
                    candidate.is_on_load_generator
                    and candidate.utilization >= SATURATED_UTILIZATION
                ):
                    return candidate
        return None

    @property
    def _blockers(self) -> tuple[float, int]:
        """The number of obstacles to a simulation, and that of places with lasting damage."""
        # An experiment that did not run for an unknown reason is worse than any known obstacles.
        obstacles = sum(len(each.obstacles) or math.inf for each in self.unmet if not each.runs)
        damages = [find_damage(evidence) for evidence in self.unmet]
        damaged_places = {damage.where for damage in damages if damage}
        return obstacles, len(damaged_places)

    @property
    def _miss_factor(self) -> float:
        """The product of the factors by which the checks miss their limits. 1 if none does."""
        product = 1.0
        for evidence in self.evidence:
            for check in evidence.checks:
                # A backlog that may be sampling error varies too much to show a gain.
                is_uncertain = check.kind == "backlog" and check.status != "fail"
                if check.margin is not None and check.margin < 0 and not is_uncertain:
                    product *= 1 / max(1 + check.margin, 1 / MAX_MISS_FACTOR)
        return product

    @property
    def _overload(self) -> float:
        return max(map(_measure_overload, self.evidence), default=1)

    def _list_error_codes(self) -> list[str]:
        return [code for evidence in self.unmet for code, _ in _list_error_causes(evidence)]

    def _propose_changes_for(self, evidence: Evidence) -> Iterator[ScenarioChange]:
        case = evidence.experiment.case
        trial = get_trial(evidence)
        scenario = case.add_to(evidence.scenario, 0) if case else evidence.scenario
        if metrics := evidence.metrics:
            yield from propose_for_silent_connections(scenario, evidence.records)
            for event in metrics.failovers:
                yield from propose_shorter_phases(scenario, event)
                yield from propose_changes_for_warnings(scenario, metrics.model, event)
        causes = [*iter_event_causes(list_causes_to_fix(evidence)), *_iter_slow_steps(evidence)]
        for code, where in dict.fromkeys(causes):
            yield from propose_changes(Diagnosis(scenario, code, where))
        if trial is None:
            return
        if case:
            if any(code == "no_suitable_node" for code, _ in causes):
                return
            yield from propose_changes(Diagnosis(scenario, "overload"))
        for parts in self._diagnose(evidence, trial):
            if len(parts) > 1:
                yield from propose_together(parts)
            else:
                yield from propose_changes(parts[0])
        for finding in list_failed_findings(evidence):
            yield from propose_changes(Diagnosis(scenario, finding.code, trial=trial))

    def _diagnose(self, evidence: Evidence, trial: Trial) -> Iterator[list[Diagnosis]]:
        """Yield each cause that the runs show, or the limits that are reached together."""
        max_utilization = _find_utilization_limit(evidence)
        candidates = trial.bottleneck_candidates
        diagnosed = set[tuple[str, str]]()
        for suspect in self.suspects or _list_suspects(evidence, trial):
            bottleneck = suspect.find_candidate_for_same_resource(candidates) or suspect
            diagnosed.add((bottleneck.cause_code, bottleneck.owner_name))
            parts = bottleneck.parts or [bottleneck]
            yield [Diagnosis.of_bottleneck(trial, part, max_utilization) for part in parts]

        # More CPUs are a way to pay for the cost of packets.
        is_open = all(suspect.is_packet_cost for suspect in self.suspects)
        for code, where in self._list_error_and_delay_causes(evidence, trial):
            resource = _find_busiest_resource(candidates, code, where)
            if resource is None:
                if where or has_trait(code, "no_resource"):
                    yield [Diagnosis(trial.scenario, code, where, trial)]
                continue
            is_relevant = where or resource.is_detected_by_errors or is_open
            if is_relevant and (code, resource.owner_name) not in diagnosed:
                yield [Diagnosis.of_bottleneck(trial, resource, max_utilization)]

    def _list_error_and_delay_causes(
        self, evidence: Evidence, trial: Trial
    ) -> list[tuple[str, str]]:
        """Return the code and place of each distinct cause, those of errors first."""
        causes = _list_error_causes(evidence)
        if self.suspects:  # They already explain the queues.
            causes = [(code, where) for code, where in causes if not has_trait(code, "queue")]
        for delay in list_delays(trial):
            causes.extend((code, "") for code in list_causes_of_delay(delay.component))
        return list(dict.fromkeys(causes))


def _find_utilization_limit(evidence: Evidence) -> float:
    """Return the utilization that counts as full: that of the strictest unmet threshold, or 1."""
    unmet = [check for check in evidence.checks if check.status != "pass" and not check.implicit]
    limits = [check.limit for check in unmet if check.kind == "utilization" and check.limit]
    # A threshold on utilization gets the same relative margin as 100% does otherwise.
    return min((limit for limit in limits if limit < TARGET_UTILIZATION), default=1.0)


def _find_busiest_resource(
    candidates: Sequence[BottleneckCandidate], code: str, where: str
) -> BottleneckCandidate | None:
    """Return the busiest resource behind a cause, which is the one for which requests wait."""
    if has_trait(code, "no_resource"):
        return None
    for candidate in candidates:
        if candidate.cause_code == code and where in ("", candidate.owner_name, candidate.node):
            return candidate
    return None


def _list_suspects(evidence: Evidence, trial: Trial) -> list[BottleneckCandidate]:
    """Return the bottleneck candidates whose relief could meet the checks."""
    candidates = (
        *list_exhausted(evidence),
        *list_watched_candidates(evidence),
        *rank_bottleneck_candidates(trial),
    )
    is_overloaded = _measure_overload(evidence) != 1
    has_only_errors = all(check.kind == "errors" for check in evidence.missed)

    def is_suspect(candidate: BottleneckCandidate) -> bool:
        # A longer timeout only turns errors into delays, unless errors are the only problem.
        if candidate.cause_code == "timeout" and not has_only_errors:
            return False
        # More client connections do not help while the swarm is overloaded.
        if candidate.is_on_load_generator and is_overloaded:
            return False
        if candidate.utilization >= TARGET_UTILIZATION or candidate.is_throttling:
            return True
        # If an event does the harm, the busiest resource can be nearly idle.
        return not list_causes_to_fix(evidence)

    return [candidate for candidate in candidates if is_suspect(candidate)]


def _list_error_causes(evidence: Evidence) -> list[tuple[str, str]]:
    """Return the code and place of the main causes of failed requests, if those miss a check."""
    unmet = [check for check in evidence.checks if check.status != "pass"]
    is_only_busy = all(check.kind in ("capacity", "cpu", "utilization") for check in unmet)
    if not evidence.metrics or is_only_busy:
        return []
    causes = measure_causes(evidence.records)
    return [identify_cause(cause) for cause in causes if (cause.share or 0) >= MIN_CAUSE_SHARE]


def _iter_slow_steps(evidence: Evidence) -> Iterator[tuple[str, str]]:
    """Yield what makes the recovery from the scenario's own events slow."""
    if not evidence.metrics:
        return
    unmet = [check for check in evidence.checks if check.status != "pass"]
    is_slow = any(
        check.kind == "recovery" or check.metric.startswith("failover") for check in unmet
    )
    if is_slow:
        for event in evidence.metrics.failovers:
            yield from (("slow_recovery", name) for name in ("", *event.services))


def list_causes_to_fix(evidence: Evidence) -> list[tuple[str, str]]:
    """Return the code and place of each problem that no bottleneck shows, such as a full subnet."""
    problems: list[tuple[str, str]] = []
    if damage := find_damage(evidence):
        problems.append((damage.code, damage.where))
    if evidence.metrics:
        for event in evidence.metrics.failovers:
            problems.extend(map(identify_cause, list_main_causes(event)))
    noticed = (x for x in problems if not is_unnoticed(evidence, *x))
    return list(dict.fromkeys((*evidence.obstacles, *noticed)))


def list_failed_findings(evidence: Evidence) -> list[Finding]:
    """Return the findings of `netsim check` that fail a default threshold."""
    reasons = [check.reason for check in evidence.missed if check.kind == "limit"]
    if not (reasons and evidence.metrics):
        return []
    findings = collect_findings(evidence.metrics.measured_model)
    return [finding for finding in findings if finding.detail in reasons]


def list_exhausted(evidence: Evidence) -> list[BottleneckCandidate]:
    """Return the resources, such as ports, that run out only after a run has ended."""
    if not has_constant_load(evidence.scenario):
        return []
    trial = get_trial(evidence)
    if trial is None:
        return []
    return [
        candidate
        for candidate in trial.bottleneck_candidates
        if candidate.is_utilization_analytical_estimate and candidate.utilization > 1
    ]


def _measure_overload(evidence: Evidence) -> float:
    """Return the product of the demands that exceed their resource's capacity, or 1."""
    trial = get_trial(evidence)
    if trial is None:
        return 1.0
    return math.prod(max(1.0, demand) for demand in trial.demands.values())


class Misses(Violations):
    """Violations for which a wide interval alone is no reason for a further change."""

    @cached_property
    def unmet(self) -> list[Evidence]:
        """The evidence with a check that is missed, or undecided and near its limit."""
        # A confirmed bottleneck is one even if a single run happens to pass.
        unmet = (x for x in self.evidence if self.suspects or _is_unmet(x))
        return sorted(unmet, key=lambda each: each.severity, reverse=True)


def _is_unmet(evidence: Evidence) -> bool:
    checks = [each for each in evidence.checks if not (each.relative or each.is_model_caveat)]
    margins = (x.margin for x in checks if x.status == "inconclusive" and x.margin is not None)
    is_close = evidence.runs > 1 and any(each < CLEAR_MARGIN for each in margins)
    return (
        not evidence.runs
        or is_close
        or any(map(is_missed, checks))
        or any(list_exhausted(evidence))
    )


def create_goal(
    runner: Runner, experiments: Sequence[Experiment], rule: StoppingRule
) -> Objective[Misses]:
    """Return the goal that some experiments pass on a changed scenario."""

    def gather(base: Experiment, rule: StoppingRule) -> list[Evidence]:
        blocked = check_deployment(experiments[0].on(base)) if base.changes else None
        if blocked:
            return [blocked]
        changed = (resolve_event(runner.models, each.on(base)) for each in experiments)
        return [runner.decide(each, rule) for each in changed]

    return Objective(gather, Misses, rule)
