"""The NICs and switch ports that control traffic shares with the load."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping

import numpy as np

from netsim.core.arrays import Float64Array, Int64Array
from netsim.network.devices.switch import (
    DIRECTION_DOWNLINK,
    DIRECTION_UPLINK,
    DIRECTION_WAN,
    fabric_port_name,
)
from netsim.network.model.entities import Model, nic_tx_queue_name
from netsim.network.path.routes import build_link_specs_by_resource_name
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand, LinkState


class ParallelLinkGroups:
    """The NICs and switch ports between nodes, grouped so that parallel links count as one.

    Groups are numbered: first each node's NIC, then the switch port toward each node, and then
    the uplinks and downlinks of hypervisors, racks and sites.

    Attributes:
        resources: The names of the transmitters in each group.
        rates_bps: The total rate of each group; infinite if it has no limit.
        layers: One entry for each level of the topology (node, hypervisor, rack, site), with three
            arrays by node: its zone at that level, the group that leaves the zone and the group
            that enters it. Packets cross these groups if the two nodes are in different zones.
    """

    def __init__(self, model: Model) -> None:
        nodes = list(model.nodes.values())
        self.node_names = list(model.nodes)
        self.node_count = len(nodes)
        self.slowest_nic_bps = min(node.nic.rate for node in nodes)
        self.resources: list[tuple[str, ...]] = [node.tx_queue_names_per_link for node in nodes]
        self.resources += [node.switch_port_names_per_link for node in nodes]
        indices = np.arange(len(nodes))
        self.layers: list[tuple[Int64Array, Int64Array, Int64Array]] = [
            (indices, indices, len(nodes) + indices)
        ]
        uplinks = {
            n.machine: (nic_tx_queue_name(n.machine, n.hypervisor_nic),)
            for n in nodes
            if n.hypervisor_nic
        }
        if uplinks:
            downlinks = {machine: (f"switch/{machine}",) for machine in uplinks}
            self._add_topology_layer([node.machine for node in nodes], uplinks, downlinks)
        if model.fabric.leaf_spine is not None:
            racks = [model.switch.rack_of(node) for node in nodes]
            to_spines, from_spines = (
                {rack: model.switch.list_spine_ports(rack, direction) for rack in set(racks)}
                for direction in (DIRECTION_UPLINK, DIRECTION_DOWNLINK)
            )
            self._add_topology_layer(racks, to_spines, from_spines)
        if model.fabric.wan is not None:
            sites = [model.switch.site_of(node) for node in nodes]
            self._add_topology_layer(
                sites, {site: (fabric_port_name(site, DIRECTION_WAN),) for site in sites}, {}
            )
        # For each layer and node, the fraction of the other nodes that are in another zone.
        self._remote_fractions = [
            (len(nodes) - np.bincount(zones)[zones]) / max(1, len(nodes) - 1)
            for zones, _, _ in self.layers
        ]
        specs = build_link_specs_by_resource_name(model)
        self.rates_bps = np.array(
            [sum(specs[name].rate_bps or math.inf for name in names) for names in self.resources],
            np.float64,
        )

    def _add_topology_layer(
        self,
        zones: list[str],
        egress: Mapping[str, tuple[str, ...]],
        ingress: Mapping[str, tuple[str, ...]],
    ) -> None:
        """Add the uplinks and downlinks of one topology level: hypervisors, racks or sites.

        `zones` names each node's hypervisor, rack or site. `egress` and `ingress` map each of
        those names to the links that leave it and that enter it.
        """
        zone_ids = assign_ids_to_names(zones)
        first_egress = len(self.resources)
        self.resources += [egress.get(zone, ()) for zone in dict.fromkeys(zones)]
        first_ingress = len(self.resources)
        self.resources += [ingress.get(zone, ()) for zone in dict.fromkeys(zones)]
        self.layers.append((zone_ids, first_egress + zone_ids, first_ingress + zone_ids))

    def compute_traffic_bps_by_link_group(
        self, tx_bps: Float64Array, rx_bps: Float64Array
    ) -> Float64Array:
        """Return the traffic (bit/s) on each group of parallel links, such as a rack's uplinks.

        `tx_bps` and `rx_bps` have each node's send and receive rate. Sent traffic loads the links
        that lead away from the node, and received traffic those that lead to it. Each node is
        assumed to spread its traffic evenly over all other nodes.
        """
        group_bps = np.zeros(len(self.resources))
        for (_, egress, ingress), remote in zip(self.layers, self._remote_fractions, strict=True):
            for groups, node_bps in ((egress, tx_bps), (ingress, rx_bps)):
                group_bps += np.bincount(groups, node_bps * remote, len(group_bps))
        return group_bps

    def build_background_traffic_commands(
        self, group: int, rate_bps: int, at_ps: int
    ) -> Iterator[DataPlaneCommand]:
        """Yield the data plane commands that put background traffic on a group of parallel links.

        `group` is the index of the group. The rate `rate_bps` is split evenly among its links.
        """
        if group < 2 * self.node_count:
            link = LinkState(direction="sends" if group < self.node_count else "receives")
            node = self.node_names[group % self.node_count]
            yield DataPlaneCommand(
                CommandKind.BACKGROUND_TRAFFIC, node, at_ps, value=rate_bps, link=link
            )
            return
        resources = self.resources[group]
        for resource in resources:
            yield DataPlaneCommand(
                CommandKind.BACKGROUND_TRAFFIC, resource, at_ps, value=rate_bps // len(resources)
            )


def assign_ids_to_names(names: list[str]) -> Int64Array:
    """Replace each name with an ID, counting from 0 in order of first appearance."""
    ids: dict[str, int] = {}
    return np.array([ids.setdefault(name, len(ids)) for name in names], np.int64)
