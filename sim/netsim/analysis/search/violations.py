"""How far some experiments are from passing, and the causes that their runs show."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property

from netsim.analysis.advice.bottlenecks.base import TARGET_UTILIZATION, BottleneckCandidate
from netsim.analysis.advice.bottlenecks.delays import list_delays
from netsim.analysis.advice.catalog import list_causes_of_delay
from netsim.analysis.advice.change import ScenarioChange
from netsim.analysis.advice.diagnosis import (
    MIN_CAUSE_SHARE,
    QUEUEING_CAUSES,
    Diagnosis,
    iter_event_causes,
    iter_phase_settings,
    list_main_causes,
)
from netsim.analysis.advice.remedies import propose_changes, propose_together
from netsim.analysis.advice.trial import Trial, get_trial
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.search.changes import Assessment
from netsim.analysis.search.goals import find_damage
from netsim.analysis.search.root_cause import list_watched_candidates, rank_bottleneck_candidates
from netsim.core.criteria import SATURATED_UTILIZATION
from netsim.results.metrics.causes import measure_causes
from netsim.scenario.peaks import has_constant_load

#: A change helps if the missed checks together come this many times closer to their limits, or if
#: the demand for overloaded resources falls by the second factor.
MIN_CHECK_GAIN, MIN_DEMAND_GAIN = 1.2, 1.05
#: A check counts as missing its limit by at most this factor.
MAX_MISS_FACTOR = 1e4
#: No resource stands for these causes.
CAUSES_WITHOUT_RESOURCE = ("round_trips", "timeout", "connection_reset", "dns")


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

    def improves_on(self, before: Violations) -> bool:
        """Return whether less is blocked or damaged, checks are missed by less, or demand is lower.

        With two overloaded resources, relieving one may not show in any check.
        """
        if self._blockers != before._blockers:
            return self._blockers < before._blockers
        new, old = (max(map(_measure_overload, x.evidence), default=1) for x in (self, before))
        return (
            self._miss_factor * MIN_CHECK_GAIN < before._miss_factor or new * MIN_DEMAND_GAIN < old
        )

    def has_other_cause(self, before: Violations) -> bool:
        """Return whether requests still fail, but no longer for the main reason of `before`."""
        old, new = (
            [x for each in one.unmet for x in _list_error_causes(each)] for one in (before, self)
        )
        return bool(old and new) and old[0][0] not in QUEUEING_CAUSES and old[0][0] not in dict(new)

    def propose_changes(self) -> Iterator[ScenarioChange]:
        """Yield the changes for the causes of errors, for the bottlenecks and for the delays."""
        for evidence in self.unmet or self.evidence:
            case = evidence.experiment.case
            trial = get_trial(evidence)
            scenario = case.add_to(evidence.scenario, 0) if case else evidence.scenario
            causes = [*iter_event_causes(list_causes_to_fix(evidence)), *_iter_slow_steps(evidence)]
            for code, where in dict.fromkeys(causes):
                yield from propose_changes(Diagnosis(scenario, code, where))
            if trial and not (case and "no_suitable_node" in dict(causes)):
                yield from propose_changes(Diagnosis(scenario, "overload")) if case else ()
                for parts in self._diagnose(evidence, trial):
                    yield from propose_together(parts) if parts[1:] else propose_changes(parts[0])

    def find_full_client_pool(self) -> BottleneckCandidate | None:
        """Return a load generator's connection pool that is full while the goal is missed."""
        trials = filter(None, map(get_trial, self.unmet))
        pools = (x for each in trials for x in each.bottleneck_candidates if x.is_on_load_generator)
        return next((each for each in pools if each.utilization >= SATURATED_UTILIZATION), None)

    @property
    def _blockers(self) -> tuple[float, int]:
        obstacles = sum(len(each.obstacles) or math.inf for each in self.unmet if not each.runs)
        return obstacles, len({each.where for each in map(find_damage, self.unmet) if each})

    @property
    def _miss_factor(self) -> float:
        """The product of the factors by which the checks miss their limits. 1 if none does."""
        checks = [x for each in self.evidence for x in each.checks if (x.margin or 0) < 0]
        # A backlog that may be chance varies too much to show a gain.
        margins = (x.margin or 0.0 for x in checks if x.kind != "backlog" or x.status == "fail")
        return math.prod(1 / max(1 + margin, 1 / MAX_MISS_FACTOR) for margin in margins)

    def _diagnose(self, evidence: Evidence, trial: Trial) -> Iterator[list[Diagnosis]]:
        """Yield each cause that the runs show, or the limits that are reached together."""
        missed = (c for c in evidence.checks if c.status != "pass" and not c.implicit)
        limits = [c.limit for c in missed if c.kind == "utilization" and c.limit]
        # A threshold on utilization gets the same relative margin as 100% does otherwise.
        most = min((x for x in limits if x < TARGET_UTILIZATION), default=1.0)
        known = trial.bottleneck_candidates
        seen = set[tuple[str, str]]()
        for suspect in self.suspects or _list_suspects(evidence, trial):
            limit = suspect.find_candidate_for_same_resource(known) or suspect
            seen.add((limit.cause_code, limit.owner_name))
            yield [Diagnosis.of_bottleneck(trial, each, most) for each in limit.parts or [limit]]
        errors = [
            x
            for x in _list_error_causes(evidence)
            if x[0] not in QUEUEING_CAUSES or not self.suspects
        ]
        delays = [
            (code, "") for x in list_delays(trial) for code in list_causes_of_delay(x.component)
        ]
        for code, where in dict.fromkeys((*errors, *delays)):
            # The busiest resource of its kind is the one for which requests wait.
            alike = (x for x in known if x.cause_code == code not in CAUSES_WITHOUT_RESOURCE)
            busiest = [x for x in alike if where in ("", x.owner_name, x.node)][:1]
            if not busiest and (where or code in CAUSES_WITHOUT_RESOURCE):
                yield [Diagnosis(trial.scenario, code, where, trial)]
            for each in (x for x in busiest if (code, x.owner_name) not in seen):
                if where or each.is_detected_by_errors or not self.suspects:
                    yield [Diagnosis.of_bottleneck(trial, each, most)]


def _list_suspects(evidence: Evidence, trial: Trial) -> list[BottleneckCandidate]:
    found = (
        *list_exhausted(evidence),
        *list_watched_candidates(evidence),
        *rank_bottleneck_candidates(trial),
    )
    # More client connections are no fix while the swarm is overloaded.
    may_blame_clients = _measure_overload(evidence) == 1
    # A longer timeout only turns errors into delays, unless errors are the only problem.
    may_wait = all(x.kind == "errors" for x in evidence.missed)
    return [
        each
        for each in found
        if (may_wait or each.cause_code != "timeout")
        and (may_blame_clients or not each.is_on_load_generator)
        # If an event does the harm, the busiest resource can be nearly idle.
        if each.utilization >= TARGET_UTILIZATION
        or each.is_throttling
        or not list_causes_to_fix(evidence)
    ]


def _list_error_causes(evidence: Evidence) -> list[tuple[str, str]]:
    """Return the code and place of the main causes of failed requests, if those miss a check."""
    is_missed = any(
        x.kind not in ("capacity", "cpu", "utilization")
        for x in evidence.checks
        if x.status != "pass"
    )
    causes = measure_causes(evidence.records) if evidence.metrics and is_missed else ()
    return [(x.code, x.where) for x in causes if (x.share or 0) >= MIN_CAUSE_SHARE]


def _iter_slow_steps(evidence: Evidence) -> Iterator[tuple[str, str]]:
    """Yield what makes the recovery from the scenario's own events slow."""
    is_slow = any(
        x.status != "pass" and (x.kind == "recovery" or x.metric.startswith("failover"))
        for x in evidence.checks
    )
    for event in evidence.metrics.failovers if evidence.metrics else ():
        yield from iter_phase_settings(event)
        yield from (("slow_recovery", name) for name in ("", *event.services) if is_slow)


def list_causes_to_fix(evidence: Evidence) -> list[tuple[str, str]]:
    """Return the code and place of each problem that no bottleneck shows, such as a full subnet."""
    events = evidence.metrics.failovers if evidence.metrics else ()
    causes = (find_damage(evidence), *(x for each in events for x in list_main_causes(each)))
    return list(dict.fromkeys((*evidence.obstacles, *((x.code, x.where) for x in causes if x))))


def list_exhausted(evidence: Evidence) -> list[BottleneckCandidate]:
    """Return the resources, such as ports, that run out only after a run has ended."""
    trial = get_trial(evidence) if has_constant_load(evidence.scenario) else None
    candidates = trial.bottleneck_candidates if trial else ()
    return [c for c in candidates if c.is_utilization_analytical_estimate and c.utilization > 1]


def _measure_overload(evidence: Evidence) -> float:
    trial = get_trial(evidence)
    return math.prod(max(1.0, each) for each in trial.demands.values()) if trial else 1.0
