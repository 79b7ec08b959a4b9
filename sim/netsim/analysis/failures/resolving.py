"""Resolves an event, such as "zone a" or "the node with db", in the swarm that it is tested on.

A change can add nodes and move tasks. If the event kept the names of its nodes, whatever a change
puts elsewhere would survive it, and the change would seem to help.
"""

from __future__ import annotations

from dataclasses import replace

from netsim.analysis.experiment.case import Case, list_managers
from netsim.analysis.experiment.experiment import Event, Experiment
from netsim.analysis.experiment.worst_samples import is_drawn
from netsim.analysis.failures.cases import (
    explain_lost_quorum,
    list_drains,
    list_node_failures,
    list_zone_failures,
)
from netsim.network.demand.draws import find_exposed_placement
from netsim.network.model.entities import Model
from netsim.network.model.fabric import group_nodes_by_zone
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.failure_matrix import FailureCase, PlacementSample
from netsim.results.thresholds.failure_matrix import does_threshold_cover_case
from netsim.scenario.thresholds import parse_thresholds
from netsim.simulation.runner.models import ModelCache


def resolve_event(models: ModelCache, experiment: Experiment, service: str = "") -> Experiment:
    """Return an experiment whose event means the same with its changes as without them.

    `service` decides which node crashes if a change has parted the tasks of the original one.
    """
    event = experiment.event
    if not isinstance(event, Event) or not experiment.changes:
        return experiment
    if event.case.drained and event.after:  # Its commands were timed by that run.
        return experiment
    typical = replace(experiment, event="none")
    row = event.case.description
    case = find_sampled_case(models, typical, row) if row.unlucky else None
    case = case or find_same_case(event.case, models.get(typical.loaded), typical.pilot, service)
    after = event.after and replace(event.after, case=case)
    return replace(experiment, event=replace(event, case=case, after=after))


def find_sampled_case(models: ModelCache, peak: Experiment, like: FailureCase) -> Case | None:
    """Return the worst loss of a zone or node in a placement sample, if that is clearly worse.

    Without a threshold on events that are `like` it, only the outage of a whole service counts.
    """
    if not is_drawn(peak.system):
        return None
    usual = models.get(peak.loaded)
    groups = group_nodes_by_zone(usual) if like.kind == "zone" else {x: [x] for x in usual.nodes}
    gates = [x for x in parse_thresholds(peak.system) if x.kind == "failure_matrix"]
    is_gated = any(does_threshold_cover_case(each, like) for each in gates)
    exposed = find_exposed_placement(usual, groups, only_outages=not is_gated)
    if exposed is None:
        return None
    values = exposed._asdict()
    lost = set(groups[values.pop("group")])
    model = models.get(peak.with_values({("draw",): exposed.draw}).loaded)
    cases = list_zone_failures(model) if like.kind == "zone" else _list_crashes(model, peak, *lost)
    case = max((x for x in cases if set(x.nodes) == lost), key=lambda each: each.has_leader)
    row = case.description.model_copy(update={"unlucky": PlacementSample(**values)})
    return replace(case, description=row)


def _list_crashes(model: Model, peak: Experiment, node: str) -> list[Case]:
    """Return the crashes of a node's class, with that node in place of the first."""
    cases = []
    for case in list_node_failures(model, peak.pilot):
        if node in case.members:
            target = case.description.target if case.has_leader else node
            row = case.description.model_copy(update={"target": target})
            cases.append(replace(case, description=row, subject=node))
    return cases


def find_same_case(case: Case, model: Model, baseline: RunRecord, service: str = "") -> Case:
    """Return the same event in a changed swarm with its typical placement."""
    if case.description.kind == "zone":
        return _find_same_zone(case, model)
    if case.drained:
        return replace(next(iter(list_drains(model)), case), left_out=case.left_out)
    return _find_same_crash(case, model, baseline, service) if len(case.nodes) == 1 else case


def _find_same_zone(case: Case, model: Model) -> Case:
    """Return the loss of the same zone, or of another in its class that has become worse."""
    managers = list_managers(model)

    def rate_harm(other: Case) -> tuple[int, ...]:
        return (
            bool(explain_lost_quorum(managers, other.nodes)),
            len(other.services_only_on_this_node),
            len(other.nodes),
            other.description.target == case.description.target,
            other.has_leader == case.has_leader,
        )

    same_class = (x for x in list_zone_failures(model) if x.description.target in case.members)
    return max(same_class, key=rate_harm, default=case)


def _find_same_crash(case: Case, model: Model, baseline: RunRecord, service: str) -> Case:
    """Return the crash of the node that has the same tasks.

    A change can move tasks. The node that crashes is then the one that took them over, because
    otherwise any change that empties the original node would seem to help. Services that
    are still pinned decide first, and then `service`. A node with another pinned service
    comes last, because its crash is a different problem.
    """
    old = case.description
    specs = model.scenario.services
    sole = specs.keys() & set(case.services_only_on_this_node)
    constrained = {
        name
        for name, spec in specs.items()
        if {*spec.placement.constraints} - {"node.role == worker"}
    }
    pinned = sole & constrained

    def rate_similarity(other: Case) -> tuple[int, ...]:
        shared = {*other.description.services} & {*old.services}
        return (
            len(pinned & shared),
            service in shared,
            len(sole & shared),
            (constrained - sole).isdisjoint(other.services_only_on_this_node),
            other.has_leader == case.has_leader,
            len(shared),
            other.subject == case.subject,
        )

    return max(list_node_failures(model, baseline), key=rate_similarity)
