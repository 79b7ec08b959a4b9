"""What a swarm lacks for a higher load, as goals for the change search."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from functools import cached_property

from netsim.analysis.capacity.bottlenecks.base import TARGET_UTILIZATION
from netsim.analysis.capacity.trial import get_trial
from netsim.analysis.experiment.evidence import Evidence, find_worst
from netsim.analysis.experiment.improvement import is_larger
from netsim.analysis.experiment.judging import check_deployment
from netsim.analysis.recommend.change import ScenarioChange, can_scale, change_replicas
from netsim.analysis.recommend.violations import Violations
from netsim.core.criteria import SATURATED_UTILIZATION
from netsim.network.model.entities import Model

#: A change makes room if it lowers the excess demand by this factor.
MIN_RELIEF = 1.05
#: A check that is undecided counts as met if its value is this fraction within its limit. Near
#: the max load, a percentile differs by about a tenth between runs, and a utilization far less.
MIN_MARGIN, MIN_CAPACITY_MARGIN = 0.2, 0.05


class CapacityDeficit(Violations):
    """Missed thresholds that more capacity can meet, preferably at a known price."""

    @property
    def is_within_limits(self) -> bool:
        """Whether no check fails, even if some are undecided."""
        return all(each.point_status != "fail" and each.margin > 0 for each in self.unmet)

    @property
    def is_met(self) -> bool:
        """Plain runs verify the step later, so a wide interval alone is no reason to buy more."""
        return self.is_within_limits

    def propose_changes(self) -> Iterator[ScenarioChange]:
        """Yield the usual changes, the cheapest first. Those without a price come last."""
        system = self.evidence[0].experiment.system

        def get_price_per_h(change: ScenarioChange) -> float:
            price = change.apply_to(system).price
            return price.per_h if price else math.inf

        changes = map(self._add_replicas_if_deployable, super().propose_changes())
        yield from sorted(changes, key=get_price_per_h)

    def _add_replicas_if_deployable(self, change: ScenarioChange) -> ScenarioChange:
        """Add replicas for a change's new nodes, unless they exceed a limit such as a subnet."""
        evidence = self.evidence[0]
        if not evidence.metrics:
            return change
        extended = _add_replicas_for_new_nodes(evidence.metrics.model, change)
        if extended is change:
            return change
        rejection = check_deployment(evidence.experiment.with_changes([extended]))
        return change if rejection else extended


class Overload(CapacityDeficit):
    """A load that needs more of some resources than there is, by calculation.

    No other change can be judged until these have room, and any change that makes room helps.
    """

    @classmethod
    def read(cls, evidence: Sequence[Evidence]) -> Overload:
        """Assess some short runs. Those that collapse have a cause in nearly every setting."""
        trial = get_trial(evidence[-1])
        candidates = trial.bottleneck_candidates if trial else ()
        full = [x for x in candidates if trial and trial.get_demand(x) >= SATURATED_UTILIZATION]
        return cls(evidence, [x for x in full if not x.is_on_load_generator])

    @property
    def is_met(self) -> bool:
        """Whether the swarm can be deployed, and passes or has room everywhere."""
        return super().is_met or (bool(self.evidence[-1].runs) and not self.suspects)

    def improves_on(self, before: Violations) -> bool:
        """Return whether less is blocked, or the resources need clearly less."""
        old, new = (_measure_excess(x.evidence[-1]) for x in (before, self))
        return MIN_RELIEF * new < old if old < math.inf else super().improves_on(before)


def _measure_excess(evidence: Evidence) -> float:
    """Return the product of the factors by which resources are beyond their target utilization."""
    trial = get_trial(evidence)
    if trial is None:
        return math.inf
    excess = (max(1.0, each / TARGET_UTILIZATION) for each in trial.demands.values())
    return math.prod(excess)


class UnprovenLoad(CapacityDeficit):
    """A load that has yet to pass its long runs, with enough margin to pass others too."""

    @cached_property
    def unmet(self) -> list[Evidence]:
        """The evidence that fails, or that is undecided and near its limit, the worst first."""
        close = (x for x in self.evidence if x.point_status != "pass" or _is_near_limit(x))
        unmet = (x for x in close if x.status != "pass")
        return sorted(unmet, key=lambda each: each.severity, reverse=True)

    @property
    def is_met(self) -> bool:
        """Whether every peak passes."""
        return not self.unmet

    def improves_on(self, before: Violations) -> bool:
        """Return whether less is missed, or the closest check has clearly gained margin."""
        old, new = (min(each.margin for each in x.evidence) for x in (before, self))
        return super().improves_on(before) or (old >= 0 and is_larger(1 + new, 1 + old))


def _is_near_limit(evidence: Evidence) -> bool:
    return evidence.margin < MIN_CAPACITY_MARGIN or any(
        each.status != "pass" and each.margin is not None and each.margin < MIN_MARGIN
        for each in evidence.checks
        if not each.implicit
    )


class InconclusiveMonth(CapacityDeficit):
    """A plain run that is undecided, although the shorter runs of the search pass more load."""

    @classmethod
    def read(cls, evidence: Sequence[Evidence]) -> InconclusiveMonth:
        """Assess a plain run. If it lacks capacity, the busiest resource counts as the cause."""
        check = evidence[0].worst_check
        trial = get_trial(evidence[0])
        lacks_capacity = check and check.kind == "capacity"
        if trial and lacks_capacity and trial.busiest_resource:
            return cls(evidence, [trial.busiest_resource])
        return cls(evidence, ())

    @classmethod
    def read_worst(cls, evidence: Sequence[Evidence]) -> InconclusiveMonth:
        """Assess the worst of the experiments of a plain run."""
        return cls.read([find_worst(evidence)])

    @property
    def is_met(self) -> bool:
        """Whether the run passes."""
        return self.evidence[0].status == "pass"

    def improves_on(self, before: Violations) -> bool:
        """Return whether less is missed, or the worst check has clearly gained margin."""
        return super().improves_on(before) or is_larger(
            1 + self.evidence[0].margin, 1 + before.evidence[0].margin
        )


def _add_replicas_for_new_nodes(model: Model, change: ScenarioChange) -> ScenarioChange:
    """Scale each service that runs on all nodes of a growing group, so that the load stays even."""
    scenario = model.scenario
    values = change.values_by_key_path
    for name, tasks in model.services.items():
        spec = scenario.services[name]
        if spec.mode != "replicated" or ("services", name, "replicas") in values:
            continue
        nodes = {task.node.name for task in tasks}
        groups = {task.node.group for task in tasks}
        if len(nodes) <= 1 or len(groups) > 1 or not can_scale(scenario, name):
            continue
        (group,) = groups
        old_count = scenario.nodes[group].count
        new_count = values.get(("nodes", group, "count"), 0)
        if len(nodes) == old_count and new_count > old_count:
            replicas = math.ceil(spec.replicas * new_count / old_count)
            change = change.combine(change_replicas(name, spec.replicas, replicas))
    return change
