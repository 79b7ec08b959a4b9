"""Link failures within bonded NICs.

The bonding driver polls its links every `miimon` interval and then moves traffic off a failed link
(Linux Documentation/networking/bonding.rst). Until then, packets on that link are lost.
"""

from __future__ import annotations

from netsim.core.messages import message
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext
from netsim.simulation.dataplane.commands import CommandKind, LinkState
from netsim.simulation.environment import SimpyProcessGenerator


class BondDrivers(SwarmComponent):
    """Models Linux NIC bonding: which links of each bonded NIC are down and which are in use.

    The links of a bond are numbered from 1.
    """

    def __init__(self, context: SwarmContext) -> None:
        super().__init__(context)
        self.bonds = {n.index: n.nic.bond for n in self.model.nodes.values() if n.nic.bond}
        self.down_links: dict[int, set[int]] = {node: set() for node in self.bonds}
        self.active_links = {
            node: [1] if bond.mode == "active-backup" else list(range(1, bond.links + 1))
            for node, bond in self.bonds.items()
        }

    def set_down_links(self, node: int, links: set[int]) -> bool:
        """Set which links of a node's bond are down, and return whether its NIC still has one."""
        if node not in self.bonds:
            return True
        for link in sorted(links ^ self.down_links[node]):
            state = LinkState(link not in links)
            self.channel.record_node_event(CommandKind.BOND_CABLE_STATE, node, link, state)
            self.env.process(self._switch_links_after_miimon_check(node))
        self.down_links[node] = links
        return not links.issuperset(range(1, self.bonds[node].links + 1))

    def _switch_links_after_miimon_check(self, node: int) -> SimpyProcessGenerator:
        """Wait for the bonding driver's next link check, and then switch to the working links."""
        bond = self.bonds[node]
        name = self.underlay.names[node]
        yield self.env.timeout_ps(round(self.rng.uniform(name, "miimon", 0, bond.miimon)))
        links = [link for link in range(1, bond.links + 1) if link not in self.down_links[node]]
        if bond.mode == "active-backup":  # The driver keeps its active link while that works.
            links = self.active_links[node] if self.active_links[node][0] in links else links[:1]
        if links and links != self.active_links[node]:
            self.active_links[node] = links
            self.channel.record_node_event(
                CommandKind.BOND_ACTIVE_CABLES, node, sum(1 << (link - 1) for link in links)
            )
            self.log("bond", name, message("swarm.bond_links", links=links))
