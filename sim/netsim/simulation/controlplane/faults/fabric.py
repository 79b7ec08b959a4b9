"""Faults of the links between switches, and the routes that avoid them.

No routing protocol runs. The routes follow each change of a carrier after `convergence`, and never
notice a silent failure or packet loss.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import product

import numpy as np

from netsim.network.devices.switch import (
    DIRECTION_DOWNLINK,
    DIRECTION_UPLINK,
    DIRECTION_WAN,
    fabric_port_name,
)
from netsim.network.model.fabric import nodes_by_rack
from netsim.network.traffic import LossClass
from netsim.scenario.fabric_parts import FabricLink, list_fabric_links
from netsim.scenario.schema.fault_spec import FaultSpec
from netsim.simulation.controlplane.faults.link_quality import combine_faults, list_directions
from netsim.simulation.controlplane.network.reachability import DIRECTION_RX, DIRECTION_TX
from netsim.simulation.controlplane.shared.context import SwarmComponent
from netsim.simulation.controlplane.swarm import SwarmCluster
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand, LinkState

#: A fault in force at a link. Unless it is a `link` fault, the link is down.
FaultsByLink = Mapping[FabricLink, Sequence[FaultSpec]]


class FabricFaults(SwarmComponent):
    """Passes the state of uplinks and WAN links to the underlay and to the data plane."""

    def __init__(self, swarm: SwarmCluster) -> None:
        super().__init__(swarm.context)
        self._swarm = swarm
        self._links = list_fabric_links(self.scenario)
        self._faults: dict[tuple[FabricLink, int], list[FaultSpec]] = {}
        self._down: set[FabricLink] = set()
        self._without_carrier: set[FabricLink] = set()
        self.underlay.fabric.hash_key = self.rng.derive_stream_key("fabric", "ecmp") >> 2

    def set_faults(self, faults: FaultsByLink) -> None:
        """Replace the faults in force. Call `SwarmCluster.on_topology_change` afterward."""
        underlay = self.underlay
        cuts = [(link, x) for link in faults for x in faults[link] if not x.link]
        self._down = {link for link, fault in cuts if not fault.one_way}
        underlay.is_rack_cut_off[:] = [bool(rack) for rack, _ in self.list_sides()]
        underlay.fabric.has_faulty_links = bool(faults)
        for (index, link), direction in product(
            enumerate(self._links), (DIRECTION_TX, DIRECTION_RX)
        ):
            affecting = [x for x in faults.get(link, ()) if direction in list_directions(x)]
            if affecting != self._faults.get((link, direction), []):
                self._faults[link, direction] = affecting
                self._update_link(index, direction, affecting)
        underlay.recompute_fault_flags()
        noticed = {link for link, fault in cuts if link.spine and not fault.silent}
        spec = self.scenario.fabric.leaf_spine
        if spec and noticed != self._without_carrier:
            self._without_carrier = noticed
            self.env.call_later(spec.convergence, partial(self._reroute, noticed))

    def list_sides(self) -> list[tuple[str, str]]:
        """Return the rack and the site of each node if they are cut off, and otherwise ""."""
        switch = self.model.switch
        connected = {link.zone for link in self._links if link.spine and link not in self._down}
        zones = ((switch.rack_of(x), switch.site_of(x)) for x in self.model.nodes.values())
        return [
            ("" if rack in connected else rack, site if FabricLink(site) in self._down else "")
            for rack, site in zones
        ]

    def _update_link(self, index: int, direction: int, faults: Sequence[FaultSpec]) -> None:
        underlay = self.underlay
        quality = combine_faults(faults)
        is_up = all(each.link for each in faults)
        underlay.fabric_loss_rate[direction, index] = quality.loss if is_up else 1
        underlay.fabric_selective_loss_rate[:, direction, index] = quality.selective_loss
        underlay.fabric_delay_ps[direction, index] = quality.delay_ps
        underlay.fabric_jitter_ps[direction, index] = quality.jitter_ps
        state = LinkState(
            is_up,
            quality.loss,
            quality.delay_ps,
            min((each.rate for each in faults if each.rate), default=None),
            jitter_ps=quality.jitter_ps,
            vxlan_loss=quality.selective_loss[LossClass.VXLAN],
            esp_loss=quality.selective_loss[LossClass.ESP],
        )
        self._send_state(self._links[index], direction, state)

    def _send_state(self, link: FabricLink, direction: int, state: LinkState) -> None:
        port = (DIRECTION_UPLINK, DIRECTION_DOWNLINK)[direction] + str(link.spine)
        name = fabric_port_name(link.zone, port if link.spine else DIRECTION_WAN)
        is_into_site = not link.spine and direction == DIRECTION_RX
        state = replace(state, direction="receives" if is_into_site else "sends")
        self.channel.send(
            DataPlaneCommand(CommandKind.LINK_STATE, name, self.env.now_ps, link=state)
        )

    def _reroute(self, avoided: set[FabricLink]) -> None:
        masks = self.underlay.unused_spine_masks
        for index, rack in enumerate(nodes_by_rack(self.model)):
            bits = sum(1 << (link.spine - 1) for link in avoided if link.zone == rack)
            if (mask := int(np.uint64(bits).view(np.int64))) != masks[index]:
                masks[index] = mask
                self.channel.send(
                    DataPlaneCommand(CommandKind.UNUSED_SPINES, rack, self.env.now_ps, mask)
                )
        self.log("rerouted", "fabric")
        self._swarm.on_connectivity_change()
