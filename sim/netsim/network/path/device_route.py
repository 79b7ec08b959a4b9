"""Lists the nodes that a connection's packets visit, and the devices that they pass on each."""

from __future__ import annotations

from typing import NamedTuple

from netsim.network.devices import Ipvs
from netsim.network.devices.base import Crossing, Crossings, Devices, Direction, cross
from netsim.network.devices.nat import FORWARDING_STAGE
from netsim.network.devices.proxy import DockerProxy
from netsim.network.drivers.ingress import IngressDriver
from netsim.network.model.entities import OUTSIDE_ENDPOINT, DeployedNetwork, Model, SwarmNode
from netsim.network.path.reachability import Reachability

OUTBOUND, INBOUND = Direction.OUTBOUND, Direction.INBOUND


class Chain(NamedTuple):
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

    def reverse(self) -> Chain:
        """Return the same devices with the direction in which the reply passes them.

        With direct server return, the reply bypasses them, so the result has no devices.
        """
        if any(isinstance(device, Ipvs) and device.direct_return for device in self.devices):
            return self._replace(devices=())
        is_outbound = self.is_symmetric or self.direction is INBOUND
        return self._replace(direction=OUTBOUND if is_outbound else INBOUND)


class Visit(NamedTuple):
    """The devices that a packet passes on one node.

    Attributes:
        node: The node, or None for an external host.
        chains: The chains of devices, in order.
        balancer: The chains before those, if the routing mesh selects a task on its entry node.
    """

    node: SwarmNode | None
    chains: tuple[Chain, ...]
    balancer: tuple[Chain, ...] = ()


class DeviceRoute(NamedTuple):
    """The nodes that a packet visits in order, each with the devices that it passes there.

    `entry` is the node at which the packet enters the routing mesh, if it does.
    """

    visits: tuple[Visit, ...]
    entry: SwarmNode | None

    def reverse(self) -> DeviceRoute:
        """Return the nodes and devices that the reply passes, in the opposite order."""
        visits = (
            Visit(node, tuple(chain.reverse() for chain in reversed(balancer + chains)))
            for node, chains, balancer in reversed(self.visits)
        )
        return DeviceRoute(tuple(visits), self.entry)


def cross_chains(chains: tuple[Chain, ...], *, is_new: bool) -> Crossings:
    """Return a `Crossing` for each device that a packet passes in `chains`, in order.

    `is_new` says whether the packet is the first of its connection.
    """
    return tuple(
        crossing if chain.is_forwarded else _remove_forwarding(crossing)
        for chain in chains
        for crossing in cross(chain.devices, chain.direction, chain.network, is_new=is_new)
    )


def _remove_forwarding(crossing: Crossing) -> Crossing:
    return crossing._replace(stages=tuple(s for s in crossing.stages if s != FORWARDING_STAGE))


def plan_route(
    model: Model, reachability: Reachability, src: str, dst: str, entry_node: str | None
) -> DeviceRoute:
    """Work out which nodes and network devices a request passes from `src` to `dst`.

    `build_request_packet_path` describes the arguments.
    """
    client, server = _node_of(model, src), _node_of(model, dst)
    entry = model.nodes[entry_node] if entry_node else None
    network, egress = (
        model.networks[n] for n in (reachability.network, reachability.egress_network)
    )
    name, driver, spec, kind = network.name, network.driver, network.spec, reachability.kind
    # These take a container to a port of a remote or local node. Nodes need no such devices.
    to_remote_port = Chain(egress.name, egress.driver.egress_devices(egress.spec), OUTBOUND)
    to_local_port = Chain(egress.name, egress.driver.host_devices(egress.spec), OUTBOUND)
    visits: tuple[Visit, ...]
    if kind in ("ingress", "vip") and isinstance(driver, IngressDriver):
        sandbox = Chain(name, driver.sandbox_devices(spec), INBOUND, is_forwarded=kind == "ingress")
        in_task = (Chain(name, driver.task_devices(spec), INBOUND),)
        if kind == "vip":  # The client enters the mesh on its own node.
            visits = _cross_network(network, client, server, (to_local_port, sandbox), in_task)
        else:
            visits = _cross_network(network, entry, server, (sandbox,), in_task)
            if len(visits) == 1:
                visits = (Visit(server, visits[0].chains[1:], balancer=(sandbox,)),)
            visits = (Visit(client, (to_remote_port,)), *visits)
    elif kind == "host":
        published = Chain(name, driver.published_port_devices(spec), INBOUND)
        visits = Visit(client, (to_remote_port,)), Visit(server, (published,))
    elif kind in ("vip", "direct"):
        to_ipvs = (Chain(name, driver.vip_devices(spec), OUTBOUND),) if kind == "vip" else ()
        visits = _cross_network(network, client, server, to_ipvs, ())
    elif client is not None and client is server:
        visits = (Visit(client, (to_local_port, _plan_same_node_chain(network, kind))),)
    else:
        to_nic = Chain(name, driver.egress_devices(spec), OUTBOUND)
        visits = Visit(client, (to_nic,)), Visit(server, ())
    return DeviceRoute(visits, entry)


def _cross_network(
    network: DeployedNetwork,
    sender: SwarmNode | None,
    receiver: SwarmNode | None,
    before: tuple[Chain, ...],
    after: tuple[Chain, ...],
) -> tuple[Visit, ...]:
    """Return the devices that a packet passes on each node between two endpoints of a network.

    `before` are additional devices on the sender's node, and `after` on the receiver's.
    """
    name, driver, spec = network.name, network.driver, network.spec
    if sender is not None and sender is receiver and not driver.needs_hairpin(spec):
        local = Chain(name, driver.local_devices(spec), OUTBOUND, is_symmetric=True)
        return (Visit(sender, (*before, local, *after)),)
    devices = driver.underlay_devices(spec)
    return (
        Visit(sender, (*before, Chain(name, devices, OUTBOUND))),
        Visit(receiver, (Chain(name, devices, INBOUND), *after)),
    )


def _plan_same_node_chain(network: DeployedNetwork, kind: str) -> Chain:
    """Return the devices between a process on a node and a container on the same node.

    `kind` is the `Reachability.kind` of the connection, which determines the direction.
    """
    name, driver, spec = network.name, network.driver, network.spec
    if kind == "own":
        return Chain(name, driver.published_port_devices(spec), INBOUND, is_forwarded=False)
    devices = () if kind == "loopback" else driver.host_devices(spec)
    if kind == "proxy":
        devices = (*devices, DockerProxy())
    return Chain(name, devices, INBOUND if kind in ("node", "proxy") else OUTBOUND)


def _node_of(model: Model, name: str) -> SwarmNode | None:
    """Return the node that a task runs on. A node's name returns that node itself.

    Returns None for "outside", which stands for external hosts.
    """
    if name == OUTSIDE_ENDPOINT:
        return None
    return model.nodes[name] if name in model.nodes else model.tasks[name].node
