"""Tracks the faults, partitions and background traffic that currently affect the links."""

from __future__ import annotations

from netsim.core.grouping import group_by_key
from netsim.network.devices.switch import DIRECTION_WAN, fabric_port_name
from netsim.network.linux.cpu_speed import MILLION
from netsim.network.path.blockages import list_permanent_drop_rules
from netsim.simulation.dataplane.commands import DataPlaneCommand, LinkState
from netsim.simulation.dataplane.setup.topology import Topology

_HEALTHY_LINK = LinkState()


class LinkConditions:
    """The faults, partitions and background traffic that currently affect the network links.

    `apply_commands.sync_link_conditions_to_tables` copies this state into the data plane's tables.
    """

    def __init__(self, topology: Topology) -> None:
        self.nodes = topology.model.nodes
        # By node or port between switches: the sending and the receiving direction.
        self.states: dict[str, list[LinkState]] = {}
        self.partition_by_node: dict[str, int] = {}
        self.drop_rules = list_permanent_drop_rules(topology.model)
        self.faulty_links: set[str] = set()  # As of the last copy into the tables.
        self.impaired_links: set[str] = set()  # Those of them with loss, delay or jitter.
        self.down_nodes: set[str] = set()
        self.unplugged_cables: set[tuple[str, int]] = set()  # Node and cable number.
        self.cpu_steal_ppm: dict[str, int] = {}  # By node.
        self.background_bps: dict[str, int] = {}  # By link.
        links = [topology.resources.by_name[name] for name in topology.resources.links]
        self.node_and_side_by_link = {
            link.name: (link.node, link.kind == "switch")
            if link.node in self.nodes
            else (link.name, False)
            for link in links
        }
        #: By node or port between switches.
        self.links_by_owner = group_by_key(
            (owner, name) for name, (owner, _) in self.node_and_side_by_link.items()
        )
        switch = topology.model.switch
        sites = set(map(switch.site_of, self.nodes.values())) if switch.spec.wan else ()
        self.wan_ports = {fabric_port_name(site, DIRECTION_WAN) for site in sites}
        self.wan_jitter_ps = switch.spec.wan.jitter if switch.spec.wan else 0
        self.nominal_rates_bps = {
            name: link.rate_bps for name, link in topology.resources.links.items()
        }

    def set_node_link_state(self, node: str, state: LinkState) -> None:
        """Set the state of one or both directions of a node's link, or of a port between switches.

        Raises:
            KeyError: If the node does not exist.
            ValueError: If the direction or the loss probability is invalid.
        """
        if node not in self.node_and_side_by_link:
            self.nodes[node]
        if state.direction not in ("both", "sends", "receives"):
            raise ValueError(
                f"expected the direction both, sends or receives, got {state.direction}"
            )
        if not 0 <= state.loss <= 1:
            raise ValueError(f"expected a loss from 0 to 1, got {state.loss}")
        directions = self.states.setdefault(node, [LinkState(), LinkState()])
        for port, name in enumerate(("sends", "receives")):
            if state.direction in ("both", name):
                directions[port] = state

    def is_cut_off(self, node: str) -> bool:
        """Return whether a node's link loses all packets in at least one direction."""
        return any(not state.up or state.loss == 1 for state in self.states.get(node, ()))

    def set_partition(self, groups: tuple[tuple[str, ...], ...]) -> None:
        """Partition the nodes into groups. Raise `KeyError` for an unknown node."""
        for name in (name for group in groups for name in group):
            self.nodes[name]
        self.partition_by_node = {
            name: number for number, group in enumerate(groups) for name in group
        }

    def get_available_bps(self, resource: str) -> int | None:
        """Return the bit rate of a link that is left after subtracting background traffic.

        At least 1% of the link's rate is always left. Returns None if the link has no rate limit.
        """
        node, port = self.node_and_side_by_link[resource]
        states = [self.get_node_link_state(node, is_switch_port=port)]
        if len(self.wan_ports) == 2 and resource in self.wan_ports:  # It has only one receiver.
            (other,) = self.wan_ports - {resource}
            states.append(self.get_node_link_state(other, is_switch_port=True))
        rate = min(
            (x.rate_bps for x in states if x.rate_bps), default=self.nominal_rates_bps[resource]
        )
        background_bps = self.background_bps.get(resource, 0)
        return (
            max(rate // 100, rate - background_bps, 1)
            if background_bps and rate is not None
            else rate
        )

    def set_background_traffic(self, command: DataPlaneCommand) -> list[str]:
        """Set the bit rate that other traffic, such as image pulls, takes away from a link.

        `command.subject` names a node or a link between switches, and `command.value` is the rate
        in bit/s. Returns the names of the affected links.

        Raises:
            KeyError: If the subject does not exist.
            ValueError: If the direction is invalid or the rate is negative.
        """
        direction = "" if command.link is None else command.link.direction
        is_fabric_link = command.subject in self.node_and_side_by_link and command.link is None
        if direction not in ("sends", "receives") and not is_fabric_link:
            raise ValueError(f"expected the direction sends or receives, got {direction or 'none'}")
        if command.value < 0:
            raise ValueError(f"expected at least 0 bit/s of {command.subject}, got {command.value}")
        resources: tuple[str, ...] = (command.subject,)
        if not is_fabric_link:
            node = self.nodes[command.subject]
            resources = (
                node.switch_port_names_per_link
                if direction == "receives"
                else node.tx_queue_names_per_link
            )
        for resource in resources:  # The cables of a bond carry equal shares.
            self.background_bps[resource] = command.value // len(resources)
        return list(resources)

    def get_node_link_state(self, node: str, *, is_switch_port: bool) -> LinkState:
        """Return the state of a node's NIC (sending) or of its switch port (receiving)."""
        return self.states[node][is_switch_port] if node in self.states else _HEALTHY_LINK


def validate_cpu_steal(command: DataPlaneCommand) -> int:
    """Return the CPU steal that a command sets, in parts per million.

    Raise `ValueError` if it is negative or at least 100%.
    """
    if not 0 <= command.value < MILLION:
        raise ValueError(
            f"expected a CPU steal from 0 to 999999 parts per million, got {command.value}"
        )
    return command.value
