"""Where each link of the physical network is."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Literal, NamedTuple

from netsim.network.devices.switch import (
    BACKPLANE_RESOURCE_NAME,
    DIRECTION_DOWNLINK,
    DIRECTION_UPLINK,
    DIRECTION_WAN,
    fabric_port_name,
)
from netsim.network.model.entities import Model
from netsim.network.model.fabric import nodes_by_rack
from netsim.network.node import OUTSIDE_ENDPOINT, nic_tx_queue_name

LinkKind = Literal["node", "hypervisor", "rack", "site", "backplane", "outside"]


class LinkGroup(NamedTuple):
    """The parallel links out of or into a node, a hypervisor, a rack or a site."""

    kind: LinkKind
    owner: str
    direction: Literal["out", "in"]
    names: tuple[str, ...]


def iter_link_groups(model: Model) -> Iterator[LinkGroup]:
    """Yield the resource names of all links, grouped by what they connect."""
    switch = model.switch
    for name, node in model.nodes.items():
        yield LinkGroup("node", name, "out", node.tx_queue_names_per_link)
        yield LinkGroup("node", name, "in", node.switch_port_names_per_link)
    for name, hypervisor in model.scenario.hypervisors.items():
        if hypervisor.nic is not None:
            yield LinkGroup("hypervisor", name, "out", (nic_tx_queue_name(name, hypervisor.nic),))
            yield LinkGroup("hypervisor", name, "in", (f"switch/{name}",))
    for rack in nodes_by_rack(model):
        yield LinkGroup("rack", rack, "out", switch.list_spine_ports(rack, DIRECTION_UPLINK))
        yield LinkGroup("rack", rack, "in", switch.list_spine_ports(rack, DIRECTION_DOWNLINK))
    if model.fabric.wan is not None:
        for site in dict.fromkeys(map(switch.site_of, model.nodes.values())):
            yield LinkGroup("site", site, "out", (fabric_port_name(site, DIRECTION_WAN),))
    if model.fabric.rate is not None:
        yield LinkGroup("backplane", "", "out", (BACKPLANE_RESOURCE_NAME,))
    yield LinkGroup("outside", "", "out", (f"switch/{OUTSIDE_ENDPOINT}",))
