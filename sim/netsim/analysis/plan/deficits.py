"""What a month of a forecast lacks, as goals for the change search."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence

from netsim.analysis.capacity.trial import get_trial
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.improvement import is_larger
from netsim.analysis.experiment.judging import check_deployment
from netsim.analysis.recommend.change import ScenarioChange, can_scale, change_replicas
from netsim.analysis.recommend.violations import Violations
from netsim.network.model.entities import Model


class CapacityDeficit(Violations):
    """Missed thresholds that more capacity can meet, preferably at a known price."""

    @property
    def is_met(self) -> bool:
        """Whether no check fails, even if some are undecided."""
        # Plain runs verify the step later, so a wide interval alone is no reason to buy more.
        return all(each.point_status != "fail" and each.margin > 0 for each in self.unmet)

    def propose_changes(self) -> Iterator[ScenarioChange]:
        """Yield the usual changes, those with a known price first."""
        system = self.evidence[0].experiment.system

        def lacks_price(change: ScenarioChange) -> bool:
            return change.apply_to(system).price is None

        changes = map(self._add_replicas_if_deployable, super().propose_changes())
        yield from sorted(changes, key=lacks_price)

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

    @property
    def is_met(self) -> bool:
        """Whether the run passes."""
        return self.evidence[0].status == "pass"

    def improves_on(self, before: Violations) -> bool:
        """Return whether the worst check has clearly gained margin."""
        return is_larger(1 + self.evidence[0].margin, 1 + before.evidence[0].margin)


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
