"""Finds packets between nodes that exceed the MTU of a NIC or the fabric.

Docker ignores the NIC's MTU when it sets a network's MTU, so tunnel headers can make a full-size
packet too large. If the sender's own NIC is the limit, the tunnel reports the path MTU to TCP or
the kernel fragments the packet. If only the receiver's MTU is too small, full-size packets are
dropped silently while small ones get through.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import NamedTuple

from netsim.network.linux.sysctl import (
    PMTU_CHECKSUM_FIX_RELEASE_BY_SERIES,
    has_pmtu_checksum_bug,
    has_tunnel_pmtu_discovery,
)
from netsim.network.model.entities import INGRESS_NETWORK_NAME, DeployedNetwork, Model, SwarmNode
from netsim.network.model.problems import ModelProblems

INTERNET_MTU_BYTES = 1500


class LargestPacket(NamedTuple):
    """The largest IP packet that a network sends between nodes.

    Attributes:
        network: The network.
        node: The node whose MTU is smallest relative to the packet.
        size_bytes: The size between nodes, including tunnel headers but not those of a VPN.
    """

    network: DeployedNetwork
    node: SwarmNode
    size_bytes: int

    @property
    def is_oversize(self) -> bool:
        """Whether the packet exceeds the MTU of the node or the fabric."""
        return self.size_bytes > self.node.max_receivable_bytes


def pmtu_black_hole_threshold_bytes(
    deployed_network: DeployedNetwork, node: SwarmNode
) -> int | None:
    """Return the inner packet size above which a node's tunnel silently drops TCP packets.

    This happens on kernels that send the tunnel's ICMP errors with a bad checksum, so that TCP
    ignores them. The result is None if the kernel is not affected or all packets fit.
    """
    driver = deployed_network.driver
    network = deployed_network.spec
    relies_on_icmp = driver.reports_path_mtu(network) and driver.can_fragment(network)
    if not relies_on_icmp or not has_pmtu_checksum_bug(node.profile.kernel["version"]):
        return None
    max_bytes = driver.reported_mtu(network, node.underlay_mtu_bytes)
    return max_bytes if driver.mtu(network, node.nic.mtu) > max_bytes else None


def find_routing_mesh_path_mtu_bytes(model: Model, entry: SwarmNode | None = None) -> int | None:
    """Return the MTU that external clients must discover by ICMP to send through the routing mesh.

    Args:
        model: The swarm.
        entry: The node that the clients connect to. Defaults to the node with the smallest MTU
            among those that receive external traffic.

    Returns:
        The MTU in bytes. It is None if the mesh is unused or the clients' packets fit its tunnel.
        It is also None if the node's kernel fragments or drops large packets instead of reporting
        the path MTU.
    """
    if len(model.nodes) < 2 or not any(port.mode == "ingress" for port in model.ports):
        return None
    entry = entry or min(
        map(model.nodes.__getitem__, model.entry_nodes()), key=lambda node: node.underlay_mtu_bytes
    )
    mesh = model.networks[model.ingress_network]
    kernel = entry.profile.kernel["version"]
    if not has_tunnel_pmtu_discovery(kernel) or has_pmtu_checksum_bug(kernel):
        return None
    mtu_bytes = mesh.driver.reported_mtu(mesh.spec, entry.underlay_mtu_bytes)
    announced_bytes = min(INTERNET_MTU_BYTES, mesh.driver.mtu(mesh.spec, entry.nic.mtu))
    return mtu_bytes if mtu_bytes < announced_bytes else None


def iter_packets_needing_fragmentation(model: Model) -> Iterator[LargestPacket]:
    """Yield the largest packet of each network whose full-size packets the sender must fragment."""
    for deployed_network, nodes in _iter_networks_with_one_node_per_nic(model):
        driver = deployed_network.driver
        network = deployed_network.spec
        packets = []
        if not driver.can_fragment(network):
            continue
        for node in nodes:
            inner = driver.mtu(network, node.nic.mtu)
            nic_mtu = node.nic.mtu
            overhead = driver.underlay_mtu(network, nic_mtu) - inner
            if driver.reports_path_mtu(network) and has_tunnel_pmtu_discovery(
                node.profile.kernel["version"]
            ):
                inner = min(inner, driver.reported_mtu(network, node.underlay_mtu_bytes))
            if inner + overhead > node.max_unfragmented_bytes:
                packets.append(LargestPacket(deployed_network, node, inner + overhead))
        if packets:
            yield max(
                packets, key=lambda packet: packet.size_bytes - packet.node.max_unfragmented_bytes
            )


def _iter_networks_with_one_node_per_nic(
    model: Model,
) -> Iterator[tuple[DeployedNetwork, list[SwarmNode]]]:
    """Yield each network that sends packets between nodes, with a list of its nodes.

    Nodes with the same NIC settings behave alike, so the list includes only one of them.
    """
    for name, deployed_network in model.networks.items():
        nodes = list(map(model.nodes.__getitem__, model.endpoint_counts.get(name, ())))
        if name == model.ingress_network and nodes:
            nodes = list(model.nodes.values())
        if len(nodes) >= 2 or deployed_network.driver.is_on_underlay:
            kinds: dict[tuple[str, bool], SwarmNode] = {}
            for node in nodes:
                kinds.setdefault((node.group, node.is_virtual_machine), node)
            samples = list(kinds.values())
            if deployed_network.driver.has_parent:  # It is bound to the NIC, and bypasses a VPN.
                samples = [
                    replace(node, vpn=None, inter_node_interface_mtu_bytes=None) for node in samples
                ]
            yield deployed_network, samples


def iter_largest_packet_per_network(model: Model) -> Iterator[LargestPacket]:
    """Yield the largest packet of each network that sends packets between nodes.

    Path MTU discovery and fragmentation limit a packet to the MTU of its sender's NIC.
    """
    for deployed_network, nodes in _iter_networks_with_one_node_per_nic(model):
        sizes = [
            (deployed_network.driver.underlay_mtu(deployed_network.spec, node.nic.mtu), node)
            for node in nodes
        ]
        if sizes and (
            deployed_network.driver.reports_path_mtu(deployed_network.spec)
            or deployed_network.driver.can_fragment(deployed_network.spec)
            or nodes[0].vpn
        ):
            max_bytes = max(
                size
                if pmtu_black_hole_threshold_bytes(deployed_network, node)
                else min(size, node.max_unfragmented_bytes)
                for size, node in sizes
            )
            sizes = [(max_bytes, node) for _, node in sizes]
        packets = [LargestPacket(deployed_network, node, size) for size, node in sizes if size]
        if packets:
            yield max(
                packets, key=lambda packet: packet.size_bytes - packet.node.max_receivable_bytes
            )


def check_packet_sizes(model: Model, problems: ModelProblems) -> None:
    """Report networks whose packets exceed the MTU of a NIC or switch between nodes.

    Nothing is reported if the scenario ignores limits. The simulation then drops such packets.
    """
    for packet in iter_largest_packet_per_network(model):
        if packet.is_oversize and not model.scenario.ignores_limits:
            name = packet.network.name
            node = packet.node
            device = (
                f'node "{node.name}"' if node.effective_mtu_bytes == node.nic.mtu else "the fabric"
            )
            help = f'set "mtu: {largest_fitting_mtu(packet)}" on ' + (
                'a new network with "ingress: true"'
                if name == INGRESS_NETWORK_NAME
                else f'network "{name}"'
            )
            if pmtu_black_hole_threshold_bytes(packet.network, node) is not None:
                fixed = ", ".join(
                    f"{major}.{minor}.{patch}"
                    for (major, minor), patch in PMTU_CHECKSUM_FIX_RELEASE_BY_SERIES.items()
                )
                help += (
                    f", or upgrade from Linux {node.profile.kernel['version']}, where path MTU "
                    f"discovery fails for tunnels (fixed in {fixed} and 6.5)"
                )
            problems.report(
                ("networks", name)
                if name in model.scenario.networks
                else ("nodes", node.group, "nic", "mtu"),
                "PACKET_TOO_LARGE",
                f'network "{name}" sends packets of {packet.size_bytes + node.vpn_header_bytes} '
                f"bytes between nodes, but "
                f"the MTU of {device} is {node.effective_mtu_bytes}",
                help,
            )


def largest_fitting_mtu(packet: LargestPacket) -> int:
    """Return the largest MTU, in bytes, that a network can use without oversize packets.

    `packet` describes the network's largest packet and the node whose MTU it must fit.
    """
    driver = packet.network.driver
    network = packet.network.spec
    max_bytes = min(packet.node.max_receivable_bytes, packet.node.max_unfragmented_bytes)
    mtu = driver.mtu(network, max_bytes) - (packet.size_bytes - max_bytes)
    while driver.underlay_mtu(network.model_copy(update={"mtu": mtu}), max_bytes) > max_bytes:
        mtu -= 1
    return mtu
