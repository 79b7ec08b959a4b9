"""Finds the events of a run after which a real swarm has failed requests that netsim served.

The comparison with real daemons in `validation/swarm_lab/pairs` has missed the overlaps. For a
replica set, elections and evictions after a partition are not simulated.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Iterator

from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model
from netsim.results.records.run_record import RunRecord, get_milestone_s
from netsim.scenario.fan_out import list_unreached_services
from netsim.scenario.findings import Finding, make_finding
from netsim.scenario.schema.fault_spec import FaultSpec


def find_unverified_events(model: Model, record: RunRecord) -> Iterator[Finding]:
    """Yield a finding for each fault of the scenario whose effect a run cannot rule out."""
    scenario = model.scenario
    end_ps = record.duration_ps
    restarted: set[str] = set()
    for index, fault in enumerate(scenario.faults):
        if not 0 <= fault.at < end_ps:
            continue
        details: list[Message] = []
        if fault.for_ and (fault.partition or fault.cut):
            details += _describe_partition(model, record, fault)
        elif fault.restart_daemon:
            managers = _list_hit_managers(model, record, fault)
            if restarted and managers - restarted:
                details.append(message("unverified.managers_in_turn"))
            restarted |= managers
        for detail in details:
            yield make_finding("unverified-event", scenario.get_location(("faults", index)), detail)


def _describe_partition(model: Model, record: RunRecord, fault: FaultSpec) -> Iterator[Message]:
    scenario = model.scenario
    unreached = list_unreached_services(scenario)
    for name, spec in scenario.replica_sets.items():
        members = {*spec.members, *spec.voting_services}
        nodes = {node for each in members for node in model.placement.get(each, ())}
        if members.difference(unreached) and _separates(model, fault, nodes):
            yield message("unverified.replica_set", replica_set=name)
    begin_s = fault.at / PS_PER_S
    end_s = begin_s + (fault.for_ or 0) / PS_PER_S
    for event in record.failovers:
        if event["kind"] != "update" or event["target"] in unreached:
            continue
        done_s = event["at_s"] + (get_milestone_s(event, "replaced_s") or math.inf)
        if event["at_s"] < end_s and begin_s < done_s:
            yield message("unverified.update", service=event["target"])


def _separates(model: Model, fault: FaultSpec, nodes: Collection[str]) -> bool:
    """Return whether some of these nodes cannot reach the others."""
    scenario = model.scenario
    groups = fault.partition or [(each.text,) for each in fault.cut or ()]
    sides = [{node for text in group for node in scenario.match_nodes(text)} for group in groups]
    if not all(sides):  # Which nodes a role such as `leader` selects differs between runs.
        return len(nodes) > 1
    hit = [side.intersection(nodes) for side in sides]
    if fault.cut:
        return all(hit)
    return any(0 < len(each) < len(nodes) for each in hit)


def _list_hit_managers(model: Model, record: RunRecord, fault: FaultSpec) -> set[str]:
    events = (x for x in record.failovers if x["kind"] == "restart_daemon")
    nodes = (n for x in events if math.isclose(x["at_s"], fault.at / PS_PER_S) for n in x["nodes"])
    return {name for name in nodes if model.nodes[name].role == "manager"}
