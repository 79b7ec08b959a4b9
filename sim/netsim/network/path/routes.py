"""Joins hosts, the switch and the devices of the network drivers into request and reply paths."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from functools import partial

from netsim.network.devices import Host, Nic
from netsim.network.linux.sysctl import has_tunnel_pmtu_discovery
from netsim.network.linux.tcp import load_tcp_constants
from netsim.network.model.bridge_mtus import depends_on_icmp, view_from_internet
from netsim.network.model.entities import (
    DeployedNetwork,
    Model,
    SwarmNode,
    cached_per_swarm,
    nic_tx_queue_name,
)
from netsim.network.model.mtu_checks import (
    INTERNET_MTU_BYTES,
    find_routing_mesh_path_mtu_bytes,
    pmtu_black_hole_threshold_bytes,
)
from netsim.network.path.attachments import HOST_NETWORK_NAME
from netsim.network.path.device_route import (
    PacketRouteThroughDevices,
    list_device_crossings,
    plan_route_through_devices,
)
from netsim.network.path.frame_addresses import find_container_addresses
from netsim.network.path.reachability import Reachability
from netsim.network.path_builder import TCP_IP_HEADER_BYTES, PathBuilder
from netsim.network.stage import LinkSpec, PacketPath


def build_request_packet_path(
    model: Model,
    reachability: Reachability,
    src: str,
    dst: str,
    entry_node: str | None,
    *,
    is_new: bool = False,
    udp: bool = False,
) -> PacketPath:
    """Return the processing steps, with their costs, of a request packet from `src` to `dst`.

    Args:
        model: The swarm.
        reachability: How the source reaches its target, from `determine_how_target_is_reached`.
        src: A task, a container, a node or "outside".
        dst: The selected backend, one of `reachability.candidates`.
        entry_node: The selected entry node of the routing mesh, or None if it is not used.
        is_new: Build the path of a connection's first packet.
        udp: Build the path of a datagram.
    """
    route = plan_route_through_devices(model, reachability, src, dst, entry_node)
    return _build_path(model, reachability, route, is_new=is_new, udp=udp)


def build_reply_packet_path(
    model: Model, reachability: Reachability, src: str, dst: str, entry_node: str | None
) -> PacketPath:
    """Return the processing steps of a reply packet from the backend `dst` to the client `src`.

    `reachability` says how the request reached the backend. `entry_node` is the node at which it
    entered the routing mesh, or None if it did not.
    """
    route = plan_route_through_devices(model, reachability, src, dst, entry_node)
    return _build_path(model, reachability, route.reverse(), is_reply=True)


def _build_path(
    model: Model,
    reachability: Reachability,
    route: PacketRouteThroughDevices,
    *,
    is_new: bool = False,
    is_reply: bool = False,
    udp: bool = False,
) -> PacketPath:
    """Convert a route of nodes and devices to the list of a packet's processing steps.

    `is_new` says whether the packet is the first of its connection.
    """
    network = model.networks[reachability.network]
    route = _use_public_interface(model, reachability, route)
    visits = route.visits
    bridge = _find_receiving_bridge(model, reachability, is_reply=is_reply)
    path = PathBuilder(
        _path_mtu_bytes(model, reachability, route, bridge, udp=udp),
        udp=udp,
        can_fragment=network.driver.can_fragment(network.spec),
        find_pmtu_black_hole_bytes=partial(pmtu_black_hole_threshold_bytes, network),
    )
    addresses = find_container_addresses(model, reachability)
    path.has_container_ips = addresses.source or addresses.target
    path.has_container_macs = addresses.has_mac and path.has_container_ips
    rtt_ps = model.scenario.get_external_rtt_ps(reachability.external)
    switch = replace(model.switch, external_rtt_ps=rtt_ps)
    for index, visit in enumerate(visits):
        if index:
            switch.carry(path, visits[index - 1].node, visit.node)
        if visit.node is None:
            continue
        host = Host(visit.node, is_forwarding=partial(is_node_forwarding_packets, model))
        crossings = list_device_crossings(visit.chains, is_new=is_new)
        if len(visits) == 1:
            host.send_locally(path, crossings, is_new=is_new)
        elif index < len(visits) - 1:
            if index == 0:
                host.send(path, crossings, is_new=is_new)
            else:
                host.forward(path, crossings)
            host.nic.add_link(path, is_to_outside=visits[index + 1].node is None)
            if visits[0].node is None and find_routing_mesh_path_mtu_bytes(model, visit.node):
                path.discover_path_mtu_at_last_link()
        else:
            if visits[0].node is None and bridge and depends_on_icmp(bridge, visit.node):
                path.discover_path_mtu_at_last_link()
            host.receive(path, crossings, list_device_crossings(visit.balancer, is_new=is_new))
    return path.build()


def _use_public_interface(
    model: Model, reachability: Reachability, route: PacketRouteThroughDevices
) -> PacketRouteThroughDevices:
    """Give the node of a route to or from the internet the MTU of its public interface.

    In the routing mesh, the smaller MTU of the tunnel between the nodes decides anyway.
    """
    is_at_border = any(visit.node is None for visit in route.visits)
    is_private = reachability.external and not model.scenario.uses_public_address(
        reachability.external
    )
    if route.entry or is_private or not is_at_border:
        return route
    visits = (x._replace(node=x.node and view_from_internet(model, x.node)) for x in route.visits)
    return route._replace(visits=tuple(visits))


def is_node_forwarding_packets(model: Model, node: SwarmNode) -> bool:
    """Return whether a node forwards packets, for the routing mesh or for its containers."""
    if any(port.mode == "ingress" for port in model.ports):
        return True
    return any(
        task.node.name == node.name and set(task.networks) - {"host", "none"}
        for task in model.tasks.values()
    )


def _find_receiving_bridge(
    model: Model, reachability: Reachability, *, is_reply: bool
) -> DeployedNetwork | None:
    """Return the bridge to which the receiving node forwards a packet from another host, if any."""
    if reachability.kind in ("nat", "routed"):
        name = reachability.network if is_reply else HOST_NETWORK_NAME
    elif reachability.kind == "host":
        name = reachability.egress_network if is_reply else reachability.network
    else:
        return None
    network = model.networks[name]
    return network if network.driver.publishes_ports else None


def _list_nic_mtus(
    sender: SwarmNode | None, receiver: SwarmNode | None, bridge: DeployedNetwork | None
) -> list[int]:
    """Return the MTUs of the NICs that a sender learns of. `bridge` is behind the receiver's NIC.

    A container on a bridge announces that bridge's MTU, so only a router can report the NIC's.
    """
    mtus = [] if sender is None else [sender.nic.mtu]
    if receiver is None:
        return mtus
    has_vpn = sender is not None and sender.vpn is not None
    if bridge is None or has_vpn or (sender is None and depends_on_icmp(bridge, receiver)):
        mtus.append(receiver.nic.mtu)
    return mtus


def _path_mtu_bytes(
    model: Model,
    reachability: Reachability,
    route: PacketRouteThroughDevices,
    receiving_bridge: DeployedNetwork | None,
    *,
    udp: bool = False,
) -> int:
    """Return the largest IP packet that the sender uses.

    Both ends announce an MSS, and the smaller one applies (RFC 9293, 3.7.1). The sender also learns
    its local NIC's MTU if the packet is routed there (RFC 1191), or if a tunnel reports it.
    """
    sender = route.visits[0].node
    receiver = route.visits[-1].node
    entry = route.entry
    deployed_network = model.networks[reachability.network]
    kind = reachability.kind
    driver = deployed_network.driver
    network = deployed_network.spec
    if kind == "loopback" or (
        kind == "direct" and driver.name == HOST_NETWORK_NAME and sender is receiver
    ):
        # The loopback MTU of 65,536 bytes is larger than any GSO skb.
        return load_tcp_constants().unit_bytes + TCP_IP_HEADER_BYTES
    nodes = [node for node in (sender, receiver, entry) if node is not None]
    mtus = [driver.mtu(network, node.nic.mtu) for node in nodes]
    if sender is None or receiver is None:
        mtus.append(INTERNET_MTU_BYTES)
    if kind in ("nat", "routed", "host"):
        mtus += _list_nic_mtus(sender, receiver, receiving_bridge)
    is_tunneled = entry is None and driver.can_fragment(network)
    if sender and receiver and sender is not receiver and not (is_tunneled or driver.has_parent):
        mtus += filter(None, (node.inter_node_interface_mtu_bytes for node in nodes))
    if reachability.egress_network != HOST_NETWORK_NAME and sender is not None:
        egress = model.networks[reachability.egress_network]
        mtus.append(egress.driver.mtu(egress.spec, sender.nic.mtu))
    if entry is not None:
        mtus.append(entry.nic.mtu)
        sender = sender or entry
        receiver = receiver or entry
    if sender is not None and sender is not receiver and driver.reports_path_mtu(network):
        kernel = sender.profile.kernel["version"]
        is_reported = not driver.can_fragment(network) or has_tunnel_pmtu_discovery(kernel)
        if is_reported and (
            udp or pmtu_black_hole_threshold_bytes(deployed_network, sender) is None
        ):
            mtus.append(
                driver.reported_mtu(
                    network, sender.nic.mtu if driver.has_parent else sender.underlay_mtu_bytes
                )
            )
    return min(mtus)


@cached_per_swarm
def build_link_specs_by_resource_name(model: Model) -> Mapping[str, LinkSpec]:
    """Return the capacity of every NIC transmit queue and switch port, by resource name."""
    specs: dict[str, LinkSpec] = {}
    by_nic: dict[int, tuple[LinkSpec, LinkSpec]] = {}  # The nodes of a group share one NIC object.
    for node in model.nodes.values():
        if id(node.nic) not in by_nic:
            by_nic[id(node.nic)] = Nic.build_link_specs(node.nic, model.fabric.buffer)
        # The engines rely on the links of a bond being consecutive.
        directions = (node.tx_queue_names_per_link, node.switch_port_names_per_link)
        for names, spec in zip(directions, by_nic[id(node.nic)], strict=True):
            for number, name in enumerate(names, 1):
                specs[name] = (
                    spec if node.nic.bond is None else replace(spec, bond_link_number=number)
                )
    for name, hypervisor in model.scenario.hypervisors.items():
        if hypervisor.nic is not None:
            transmit, receive = Nic.build_link_specs(hypervisor.nic, model.fabric.buffer)
            specs |= {nic_tx_queue_name(name, hypervisor.nic): transmit, f"switch/{name}": receive}
    specs.update(model.switch.iter_port_specs(model.nodes.values()))
    return specs
