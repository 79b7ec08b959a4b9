"""The nodes that a scenario's faults take away, whatever kind of fault does so."""

from __future__ import annotations

import math

from netsim.scenario.fabric_parts import find_fabric_links
from netsim.scenario.schema.fault_spec import FaultSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.targets import Selector


def group_lost_nodes(scenario: Scenario) -> dict[str, set[str]]:
    """Return the nodes that are gone together when each fault starts, by the fault's label.

    Targets that only a run can resolve, such as `leader`, are left out.
    """
    losses = [(fault, list_lost_nodes(scenario, fault)) for fault in scenario.faults]
    groups: dict[str, set[str]] = {}
    for fault, own in losses:
        if not own:
            continue
        ongoing = (x for other, x in losses if 0 <= fault.at - other.at < (other.for_ or math.inf))
        groups.setdefault(fault.label, set()).update(*ongoing)
    return groups


def list_lost_nodes(scenario: Scenario, fault: FaultSpec) -> list[str]:
    """Return the nodes whose tasks a fault keeps from serving the rest of the swarm."""
    is_total = (fault.loss == 1 and not fault.traffic) or fault.share == 1 or fault.freeze
    if fault.cable is not None or not (fault.kind.takes_nodes_away or is_total):
        return []
    if fault.partition:
        sides = [scenario.match_nodes(*side) for side in fault.partition]
        named = {name for side in sides for name in side}
        rest = [name for name in scenario.node_names() if name not in named]
        return _list_minority(scenario, [*sides, rest])
    if fault.cut:
        return _list_minority(scenario, [scenario.match_nodes(end.text) for end in fault.cut])
    fabric = scenario.fabric
    if fault.switch_down and fabric.leaf_spine:
        return scenario.match_nodes(f"{fabric.leaf_spine.label}={fault.switch_down}")
    sites = [link.zone for link in find_fabric_links(scenario, fault) if not link.spine]
    if sites and fabric.wan:
        return scenario.match_nodes(f"{fabric.wan.label}={sites[0]}")
    if isinstance(fault.target, Selector):
        return list(fault.target.nodes) or scenario.match_nodes(fault.target.text)
    return []


def _list_minority(scenario: Scenario, sides: list[list[str]]) -> list[str]:
    """Return the nodes of all sides but the one with the most managers, or else the most nodes."""

    def rank(side: list[str]) -> tuple[int, int]:
        roles = [scenario.nodes[name.rpartition("-")[0]].role for name in side]
        return roles.count("manager"), len(side)

    return [name for side in sorted(sides, key=rank)[:-1] for name in side]
