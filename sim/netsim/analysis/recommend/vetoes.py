"""What no recommendation, fix or plan may change, in the order in which that is tested."""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.judging import check_deployment
from netsim.analysis.recommend.change import ScenarioChange
from netsim.analysis.recommend.evasion import find_exposed_services, list_spared_services
from netsim.analysis.recommend.memory_budget import compute_memory_shortages
from netsim.core.messages import Message, message
from netsim.network.build import build_model
from netsim.network.model.rescheduling import can_change_node, list_movable_stores
from netsim.scenario.problems import ScenarioError
from netsim.scenario.safety import list_risks_of_other_nodes, list_stores_with_local_data
from netsim.scenario.schema.placement import ResourceAmounts
from netsim.scenario.schema.root import Scenario

_CONSTRAINTS_KEY = "placement", "constraints"


class _Step(NamedTuple):
    """A change, and the swarm without and with it. `load_after` can raise `ScenarioError`."""

    change: ScenarioChange
    before: Experiment
    load_after: Callable[[], Scenario]


def find_veto(
    change: ScenarioChange, before: Experiment, load_after: Callable[[], Scenario]
) -> Message | None:
    """Return why a change must not be made, or None."""
    step = _Step(change, before, load_after)
    for veto in _VETOES:
        try:
            if reason := veto(step):
                return reason
        except ScenarioError:  # The goal decides about tasks that do not fit at all.
            continue
    return None


def _is_invalid(step: _Step) -> Message | None:
    return None if step.change.is_valid(step.before.system) else message("veto.invalid")


def _loosens_constraint(step: _Step) -> Message | None:
    """A constraint can isolate a service. It may go to end an outage, but never for capacity."""
    system = step.before.system
    for path, kept in step.change.values_by_key_path.items():
        spec = system.services.get(str(path[1])) if path[2:] == _CONSTRAINTS_KEY else None
        if spec is None or set(spec.placement.constraints) <= set(kept):
            continue
        is_for_outage = any(x.code == "change.remove_constraints" for x in step.change.instructions)
        if not is_for_outage or _lacks_room(step.before, str(path[1])):
            return message("veto.constraints")
    return None


def _lacks_room(swarm: Experiment, service: str) -> bool:
    """Return whether a service has nodes to run on, but does not fit even while all are up."""
    blocked = check_deployment(swarm)
    if not (blocked and ("no_suitable_node", service) in blocked.obstacles):
        return False
    empty = swarm.with_values(
        {("services", service, "resources", "reservations"): ResourceAmounts.defaults()}
    )
    still = check_deployment(empty)
    return not (still and ("no_suitable_node", service) in still.obstacles)


def _adds_risk(step: _Step) -> Message | None:
    """A service that needs something on its only node must not get another."""
    system = step.before.system
    risks = list_risks_of_other_nodes(system) if step.change.adds_nodes else ()
    names = [name for each in risks for name in each.subjects if name in system.services]
    if not names:
        return None
    old, new = (build_model(x, audit=True) for x in (system, step.load_after()))
    movable = [x for x in names if can_change_node(new, x) and not can_change_node(old, x)]
    return message("veto.needs_its_node", service=movable[0]) if movable else None


def _exposes_data(step: _Step) -> Message | None:
    """Swarm must not become able to move a data store that has only one node so far."""
    system = step.before.system
    if not list_stores_with_local_data(system):
        return None
    old, new = (
        list_movable_stores(build_model(x, audit=True)) for x in (system, step.load_after())
    )
    return message("veto.moves_data", service=min(new - old)) if new - old else None


def _lacks_memory(step: _Step) -> Message | None:
    is_worse = measure_memory_shortage(step.load_after()) > measure_memory_shortage(
        step.before.system
    )
    return message("veto.memory") if is_worse else None


def _evades_fault(step: _Step) -> Message | None:
    exposed = find_exposed_services(step.before.system) if step.before.event == "planned" else ()
    spared = list_spared_services(step.load_after(), exposed) if exposed else ()
    return message("veto.evades_fault", service=spared[0]) if spared else None


_VETOES = _is_invalid, _loosens_constraint, _adds_risk, _exposes_data, _lacks_memory, _evades_fault


def measure_memory_shortage(scenario: Scenario) -> float:
    """Return the highest ratio of needed to usable memory of a node that has too little, or 0."""
    if not any(group.memory for group in scenario.nodes.values()):
        return 0.0
    shortages = compute_memory_shortages(build_model(scenario, audit=True)).values()
    return max((needed / usable for needed, usable in shortages), default=0.0)
