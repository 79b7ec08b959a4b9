"""Finds bridges whose containers announce larger packets than their node can receive.

Docker gives a bridge 1,500 bytes whatever the NIC has. A container's own large packets are no
problem, because its node reports the path MTU. A remote peer depends on an ICMP error from the
last router instead. A switch sends none, so the fabric and other nodes lose such packets for good.
"""

from __future__ import annotations

from dataclasses import replace
from typing import NamedTuple

from netsim.network.model.entities import (
    OUTSIDE_ENDPOINT,
    DeployedNetwork,
    Model,
    SwarmNode,
    cached_per_swarm,
)
from netsim.network.model.mtu_checks import INTERNET_MTU_BYTES
from netsim.scenario.call_graph import iter_clients
from netsim.scenario.problems import PathTuple


class OversizeBridge(NamedTuple):
    """A bridge network whose MTU exceeds that of a node on which it has containers.

    Attributes:
        network: The network.
        node: Its node with the smallest MTU.
        key_path: The scenario key that sets the network's MTU.
    """

    network: DeployedNetwork
    node: SwarmNode
    key_path: PathTuple

    @property
    def mtu_bytes(self) -> int:
        """The MTU of the containers' interfaces."""
        return self.network.driver.mtu(self.network.spec, self.node.nic.mtu)


@cached_per_swarm
def list_oversize_bridges(model: Model) -> list[OversizeBridge]:
    """Return the bridges through which containers reach other hosts with too large an MTU."""
    bridges = []
    for name, counts in model.endpoint_counts.items():
        network = model.networks[name]
        if not network.driver.publishes_ports or network.spec.internal:
            continue
        nodes = (model.nodes[each] for each in counts)
        if not _has_private_peers(model):
            nodes = (view_from_internet(model, each) for each in nodes)
        node = min(nodes, key=lambda x: x.effective_mtu_bytes)
        is_declared = name in model.scenario.networks
        path = ("networks", name, "mtu") if is_declared else ("swarm", "bridge_mtu")
        bridge = OversizeBridge(network, node, path)
        if bridge.mtu_bytes > node.effective_mtu_bytes:
            bridges.append(bridge)
    return bridges


def view_from_internet(model: Model, node: SwarmNode) -> SwarmNode:
    """Return a node with the MTU of its public interface."""
    mtu_bytes = model.scenario.nodes[node.group].public.mtu
    return replace(node, nic=node.nic.replace(mtu=mtu_bytes)) if mtu_bytes else node


@cached_per_swarm
def _has_private_peers(model: Model) -> bool:
    """Return whether a container can talk through its bridge to a host of the private network."""
    scenario = model.scenario
    for _, _, client in iter_clients(scenario):
        is_inside = getattr(client, "from_", "") != OUTSIDE_ENDPOINT
        for target in client.to.members:
            if scenario.is_external(target.name):
                if not scenario.uses_public_address(target.name):
                    return True
            elif is_inside and target.node:
                return True
    return False


def get_external_packet_bytes(network: DeployedNetwork, node: SwarmNode) -> int:
    """Return the size of the packets that an external host first sends to a container."""
    return min(INTERNET_MTU_BYTES, network.driver.mtu(network.spec, node.nic.mtu))


def depends_on_icmp(network: DeployedNetwork, node: SwarmNode) -> bool:
    """Return whether a router must make external hosts send a container smaller packets."""
    size_bytes = get_external_packet_bytes(network, node)
    return node.nic.mtu < size_bytes and not is_dropped_by_fabric(network, node)


def is_dropped_by_fabric(network: DeployedNetwork, node: SwarmNode) -> bool:
    """Return whether the fabric silently drops the packets of external hosts to a container."""
    size_bytes = get_external_packet_bytes(network, node)
    return node.fabric_mtu_bytes is not None and node.fabric_mtu_bytes < size_bytes
