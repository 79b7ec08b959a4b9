"""Lists the nodes that a connection's packets visit, and the devices that they pass on each."""

from __future__ import annotations

from dataclasses import replace
from typing import NamedTuple

from netsim.network.devices import Bridge, Ipvs, Veth, VpnTunnel
from netsim.network.devices.base import DeviceCrossing, DeviceCrossings, Devices, Direction, cross
from netsim.network.devices.nat import (
    FORWARDING_STAGE,
    Conntrack,
    ConntrackLookup,
    HostConntrack,
    PortRedirect,
)
from netsim.network.devices.proxy import DockerProxy
from netsim.network.drivers.bridge import GATEWAY_MODE_OPTION
from netsim.network.drivers.gwbridge import GWBRIDGE_NAME
from netsim.network.drivers.ingress import IngressDriver
from netsim.network.model.entities import DeployedNetwork, Model, SwarmNode
from netsim.network.path.attachments import HOST_NETWORK_NAME
from netsim.network.path.reachability import Reachability

OUTBOUND = Direction.OUTBOUND
INBOUND = Direction.INBOUND


class DeviceChain(NamedTuple):
    """The virtual devices of one Docker network that a packet passes, and in which direction.

    Attributes:
        network: The name of the driver's network.
        devices: The devices, starting at the container.
        direction: The packet's direction.
        is_forwarded: False if the other end is the node itself, so that no IP forwarding occurs.
        is_symmetric: Whether both ends are containers, so that a reply is outbound too.
    """

    network: str
    devices: Devices
    direction: Direction
    is_forwarded: bool = True
    is_symmetric: bool = False

    def reverse(self) -> DeviceChain:
        """Return the same devices with the direction in which the reply passes them.

        The result has no devices if they include an IPVS load balancer that replies bypass (direct
        server return).
        """
        if any(isinstance(device, Ipvs) and device.direct_return for device in self.devices):
            return self._replace(devices=())
        is_outbound = self.is_symmetric or self.direction is INBOUND
        return self._replace(direction=OUTBOUND if is_outbound else INBOUND)


class DevicesPassedOnNode(NamedTuple):
    """The devices that a packet passes on one node.

    Attributes:
        node: The node, or None for an external host.
        chains: The chains of devices, in order.
        balancer: The chains before those, if the routing mesh selects a task on its entry node.
    """

    node: SwarmNode | None
    chains: tuple[DeviceChain, ...]
    balancer: tuple[DeviceChain, ...] = ()

    def list_conntrack_namespaces(self) -> list[str]:
        """Return the namespace of each entry that a new connection gets here, outside containers.

        That is a network for its load balancer's sandbox, or "" for the host.
        """
        return [
            chain.network if isinstance(device, Ipvs) else ""
            for chain in (*self.balancer, *self.chains)
            for device in chain.devices
            if isinstance(device, Conntrack) and not isinstance(device, PortRedirect)
        ]


class PacketRouteThroughDevices(NamedTuple):
    """The nodes that a packet visits in order, each with the devices that it passes there.

    `entry` is the node at which the packet enters the routing mesh, if it does.
    """

    visits: tuple[DevicesPassedOnNode, ...]
    entry: SwarmNode | None

    def reverse(self) -> PacketRouteThroughDevices:
        """Return the nodes and devices that the reply passes, in the opposite order."""
        visits = (
            DevicesPassedOnNode(
                node, tuple(chain.reverse() for chain in reversed(balancer + chains))
            )
            for node, chains, balancer in reversed(self.visits)
        )
        return PacketRouteThroughDevices(tuple(visits), self.entry)


def list_device_crossings(chains: tuple[DeviceChain, ...], *, is_new: bool) -> DeviceCrossings:
    """Return a `DeviceCrossing` for each device that a packet passes in `chains`, in order.

    `is_new` says whether the packet is the first of its connection.
    """
    return tuple(
        crossing if chain.is_forwarded else _without_ip_forwarding_stage(crossing)
        for chain in chains
        for crossing in cross(chain.devices, chain.direction, chain.network, is_new=is_new)
    )


def _without_ip_forwarding_stage(crossing: DeviceCrossing) -> DeviceCrossing:
    return crossing._replace(stages=tuple(s for s in crossing.stages if s != FORWARDING_STAGE))


def plan_route_through_devices(
    model: Model, reachability: Reachability, src: str, dst: str, entry_node: str | None
) -> PacketRouteThroughDevices:
    """Work out which nodes and network devices a request passes from `src` to `dst`.

    Args:
        model: The swarm.
        reachability: How the source reaches its target, such as through a VIP or the routing mesh.
        src: A task, a container, a node or "outside".
        dst: The selected backend, one of `reachability.candidates`.
        entry_node: The node at which the request enters the routing mesh, or None if it does not.
    """
    client = _node_of(model, src)
    server = _node_of(model, dst)
    entry = model.nodes[entry_node] if entry_node else None
    network, egress = (
        model.networks[n] for n in (reachability.network, reachability.egress_network)
    )
    if reachability.uses_container_address:  # There is no DNAT, as in the gateway mode "routed".
        options = {GATEWAY_MODE_OPTION: "routed"}
        network = replace(network, spec=network.spec.model_copy(update={"options": options}))
    name = network.name
    driver = network.driver
    spec = network.spec
    kind = reachability.kind
    # These take a container to a port of a remote or local node. Nodes need no such devices.
    to_remote_port = DeviceChain(egress.name, egress.driver.egress_devices(egress.spec), OUTBOUND)
    to_local_port = DeviceChain(egress.name, egress.driver.host_devices(egress.spec), OUTBOUND)
    visits: tuple[DevicesPassedOnNode, ...]
    if kind in ("ingress", "vip") and isinstance(driver, IngressDriver):
        sandbox = DeviceChain(
            name, driver.sandbox_devices(spec), INBOUND, is_forwarded=kind == "ingress"
        )
        in_task = (DeviceChain(name, driver.task_devices(spec), INBOUND),)
        if kind == "vip":  # The client enters the mesh on its own node.
            visits = _plan_devices_between_endpoints(
                network, client, server, (to_local_port, sandbox), in_task
            )
        else:
            visits = _plan_devices_between_endpoints(network, entry, server, (sandbox,), in_task)
            if len(visits) == 1:
                visits = (DevicesPassedOnNode(server, visits[0].chains[1:], balancer=(sandbox,)),)
            visits = (DevicesPassedOnNode(client, (to_remote_port,)), *visits)
    elif kind == "host":
        published = DeviceChain(name, driver.published_port_devices(spec), INBOUND)
        visits = (
            DevicesPassedOnNode(client, (to_remote_port,)),
            DevicesPassedOnNode(server, (published,)),
        )
    elif kind in ("vip", "direct"):
        to_ipvs = (DeviceChain(name, driver.vip_devices(spec), OUTBOUND),) if kind == "vip" else ()
        visits = _plan_devices_between_endpoints(network, client, server, to_ipvs, ())
        if client and driver.publishes_ports and model.filters_bridged_packets(client):
            tracked = DeviceChain(name, (Veth(), HostConntrack(), Bridge(), Veth()), OUTBOUND)
            visits = (DevicesPassedOnNode(client, (tracked._replace(is_symmetric=True),)),)
    elif client is not None and client is server:
        leaving = to_remote_port if reachability.uses_container_address else to_local_port
        visits = (
            DevicesPassedOnNode(client, (leaving, _plan_node_to_container_devices(network, kind))),
        )
    else:
        to_nic = DeviceChain(name, driver.egress_devices(spec), OUTBOUND)
        to_host = DeviceChain(HOST_NETWORK_NAME, (HostConntrack(),), INBOUND)
        visits = DevicesPassedOnNode(client, (to_nic,)), DevicesPassedOnNode(server, (to_host,))
    visits = _add_lookups_in_containers(model, visits)
    is_between_node_addresses = not (driver.has_parent or egress.driver.has_parent)
    return PacketRouteThroughDevices(
        _add_vpn_devices(visits) if is_between_node_addresses else visits, entry
    )


def _add_lookups_in_containers(
    model: Model, visits: tuple[DevicesPassedOnNode, ...]
) -> tuple[DevicesPassedOnNode, ...]:
    """Add conntrack at each end that is a container with the NAT rules of the embedded DNS."""

    def has_nat_rules(chain: DeviceChain) -> bool:
        has_dns = model.networks[chain.network].driver.has_dns or chain.network == GWBRIDGE_NAME
        return has_dns and not isinstance(chain.devices[0], PortRedirect)

    result = list(visits)
    first = next((chain for chain in result[0].chains if chain.devices), None)
    last = next((chain for chain in reversed(result[-1].chains) if chain.devices), None)
    if first and first.direction is OUTBOUND and has_nat_rules(first):
        lookup = DeviceChain(first.network, (ConntrackLookup(),), OUTBOUND)
        result[0] = result[0]._replace(chains=(lookup, *result[0].chains))
    if last and (last.direction is INBOUND or last.is_symmetric) and has_nat_rules(last):
        lookup = DeviceChain(last.network, (ConntrackLookup(),), INBOUND)
        result[-1] = result[-1]._replace(chains=(*result[-1].chains, lookup))
    return tuple(result)


def _add_vpn_devices(visits: tuple[DevicesPassedOnNode, ...]) -> tuple[DevicesPassedOnNode, ...]:
    """Add the nodes' VPN, if they have one, wherever a packet goes from one node to another."""
    result = list(visits)
    for index in range(1, len(visits)):
        sender = result[index - 1]
        receiver = result[index]
        if sender.node is None or receiver.node is None or sender.node.vpn is None:
            continue
        outbound = DeviceChain("", (VpnTunnel(sender.node.vpn_header_bytes),), OUTBOUND)
        inbound = outbound.reverse()
        result[index - 1] = sender._replace(chains=(*sender.chains, outbound))
        if receiver.balancer:
            result[index] = receiver._replace(balancer=(inbound, *receiver.balancer))
        else:
            result[index] = receiver._replace(chains=(inbound, *receiver.chains))
    return tuple(result)


def _plan_devices_between_endpoints(
    network: DeployedNetwork,
    sender: SwarmNode | None,
    receiver: SwarmNode | None,
    before: tuple[DeviceChain, ...],
    after: tuple[DeviceChain, ...],
) -> tuple[DevicesPassedOnNode, ...]:
    """Return the devices that a packet passes on each node between two endpoints of a network.

    `before` are additional devices on the sender's node, and `after` on the receiver's.
    """
    name = network.name
    driver = network.driver
    spec = network.spec
    if sender is not None and sender is receiver and not driver.needs_hairpin(spec):
        local = DeviceChain(name, driver.local_devices(spec), OUTBOUND, is_symmetric=True)
        return (DevicesPassedOnNode(sender, (*before, local, *after)),)
    devices = driver.underlay_devices(spec)
    return (
        DevicesPassedOnNode(sender, (*before, DeviceChain(name, devices, OUTBOUND))),
        DevicesPassedOnNode(receiver, (DeviceChain(name, devices, INBOUND), *after)),
    )


def _plan_node_to_container_devices(network: DeployedNetwork, kind: str) -> DeviceChain:
    """Return the devices between a process on a node and a container on the same node.

    `kind` is the `Reachability.kind` of the connection, which determines the direction.
    """
    name = network.name
    driver = network.driver
    spec = network.spec
    if kind == "own":
        return DeviceChain(name, driver.published_port_devices(spec), INBOUND, is_forwarded=False)
    devices = driver.local_devices(spec) if kind == "loopback" else driver.host_devices(spec)
    if kind == "proxy":  # The connections to docker-proxy and from it have an entry each.
        devices = (*devices, DockerProxy(), HostConntrack())
    return DeviceChain(name, devices, INBOUND if kind in ("node", "proxy") else OUTBOUND)


def _node_of(model: Model, name: str) -> SwarmNode | None:
    """Return the node that a task runs on. A node's name returns that node itself.

    Returns None for an external host.
    """
    return model.tasks[name].node if name in model.tasks else model.nodes.get(name)
