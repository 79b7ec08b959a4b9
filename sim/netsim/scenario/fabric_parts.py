"""The names by which faults refer to spines, uplinks and WAN links."""

from __future__ import annotations

from typing import NamedTuple

from netsim.scenario.schema.fault_spec import FaultSpec
from netsim.scenario.schema.root import Scenario


class FabricLink(NamedTuple):
    """The link from a rack to a spine, which count from 1, or for spine 0 a site's WAN link."""

    zone: str
    spine: int = 0

    @property
    def name(self) -> str:
        """The link as the target of a fault, such as `a/spine-1` or `east/wan`."""
        return f"{self.zone}/spine-{self.spine}" if self.spine else f"{self.zone}/wan"


def list_spines(scenario: Scenario) -> list[str]:
    """Return the names of the spine switches."""
    spec = scenario.fabric.leaf_spine
    return [f"spine-{number}" for number in range(1, spec.spines + 1)] if spec else []


def list_fabric_links(scenario: Scenario) -> list[FabricLink]:
    """Return the uplinks of each rack in turn, and then the WAN links."""
    leaf_spine = scenario.fabric.leaf_spine
    wan = scenario.fabric.wan
    links = []
    if leaf_spine:
        racks = scenario.list_label_values(leaf_spine.label)
        spines = range(leaf_spine.spines)
        links = [FabricLink(rack, 1 + index) for rack in racks for index in spines]
    return [*links, *map(FabricLink, scenario.list_label_values(wan.label) if wan else ())]


def find_fabric_links(scenario: Scenario, fault: FaultSpec) -> list[FabricLink]:
    """Return the links between switches that a fault is aimed at. A spine stands for all of its."""
    name = str(fault.target)
    links = list_fabric_links(scenario)
    is_node = fault.kind.targets_nodes and scenario.match_nodes(name)
    if is_node or fault.kind.target not in ("links", "switch"):
        return []
    if name in list_spines(scenario):
        return [link for link in links if link.name.endswith(f"/{name}")]
    return [link for link in links if link.name == name and not fault.switch_down]
