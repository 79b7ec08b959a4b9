"""Lists the ports and protocols that firewalls must allow for a swarm to work."""

from __future__ import annotations

from typing import Literal

from pydantic import BaseModel, ConfigDict, Field

from netsim.network.model.bridge_mtus import depends_on_icmp, list_oversize_bridges
from netsim.network.model.entities import Model
from netsim.network.model.mtu_checks import find_routing_mesh_path_mtu_bytes
from netsim.network.traffic import TrafficKind

CLUSTER_MANAGEMENT_PORT = 2377
GOSSIP_PORT = 7946


class RequiredPort(BaseModel):
    """A port or IP protocol that firewalls must allow."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    traffic: str = Field(description="Its name in a `block` fault, such as vxlan, or vpn.")
    protocols: tuple[str, ...] = Field(description="tcp, udp, esp or icmp.")
    port: int | None = Field(description="The destination port, or null for ESP and ICMP.")
    scope: Literal["nodes", "managers", "clients"] = Field(
        description="Between all nodes, from all nodes to the managers, or from the entry nodes to "
        "external clients."
    )
    networks: tuple[str, ...] = Field(default=(), description="The networks that depend on it.")


def list_required_ports(model: Model) -> list[RequiredPort]:
    """Return what must be open for the nodes. Only a cluster needs ports between them."""
    scenario = model.scenario
    ports = list[RequiredPort]()

    def add(traffic: str, protocols: str, port: int | None, **fields: object) -> None:
        values = {"traffic": traffic, "protocols": protocols.split(), "port": port}
        ports.append(RequiredPort.model_validate({**values, "scope": "nodes", **fields}))

    vpn = next(iter(model.nodes.values())).vpn
    has_peers = len(model.nodes) > 1
    if has_peers and vpn is not None:
        add("vpn", vpn.protocols, vpn.port)
    if has_peers and scenario.has_swarm:
        add("control", "tcp", CLUSTER_MANAGEMENT_PORT, scope="managers")
    if has_peers and scenario.has_cluster:
        add("gossip", "tcp udp", GOSSIP_PORT)
        if overlays := list_networks_by_traffic_kind(model, TrafficKind.OVERLAY):
            add("vxlan", "udp", scenario.swarm.data_path_port, networks=overlays)
        if encrypted := list_networks_by_traffic_kind(model, TrafficKind.ESP):
            add("esp", "esp", None, networks=encrypted)
    if networks := _list_networks_that_need_icmp(model):
        add("icmp", "icmp", None, scope="clients", networks=networks)
    return ports


def _list_networks_that_need_icmp(model: Model) -> list[str]:
    bridges = list_oversize_bridges(model)
    names = [each.network.name for each in bridges if depends_on_icmp(each.network, each.node)]
    if find_routing_mesh_path_mtu_bytes(model) is not None:
        names.insert(0, model.ingress_network)
    return names


def list_networks_by_traffic_kind(model: Model, traffic: int) -> list[str]:
    """Return the names of the networks that send a given kind of traffic between nodes.

    `traffic` is a `TrafficKind` mask, such as VXLAN or ESP. Networks without tasks are left out.
    """
    return [
        name
        for name, network in model.networks.items()
        if name in model.endpoint_counts and network.traffic_kind & traffic
    ]
