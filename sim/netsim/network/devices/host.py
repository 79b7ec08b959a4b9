"""A node with its devices, and the ways in which a packet can pass through it."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import cached_property

from netsim.network.devices.base import DeviceCrossings
from netsim.network.devices.bridge import Bridge
from netsim.network.devices.counters import CounterSource
from netsim.network.devices.cpu import Cpu
from netsim.network.devices.ipsec import IpsecTunnel
from netsim.network.devices.ipvs import Ipvs
from netsim.network.devices.nat import Nat
from netsim.network.devices.nic import Nic
from netsim.network.devices.socket import Socket
from netsim.network.devices.vpn import VpnTunnel
from netsim.network.devices.vxlan import VxlanTunnel
from netsim.network.node import SwarmNode
from netsim.network.path_builder import PathBuilder
from netsim.network.stage import StageExecutionContext


class Host:
    """One node of the swarm with its devices.

    In a simulation, each device has live counters. Totals cover the measured period, so they are 0
    during the warm-up and continue across a reboot. Reading them does not change the result.

    Handlers in `simulation.dataplane.handlers`: `packets.handle_rx_ring_arrival`,
    `changes.power_off_node`.

    Args:
        node: The node's hardware and settings.
        source: The simulation that provides the counters.
        bridged_networks: The names of the networks that use a Linux bridge.
        is_forwarding: Returns whether a node forwards packets for containers or the routing mesh.

    Attributes:
        name: The name of the node, such as "worker-1".
        nic: Its network interface.
    """

    def __init__(
        self,
        node: SwarmNode,
        source: CounterSource | None = None,
        bridged_networks: Iterable[str] = (),
        is_forwarding: Callable[[SwarmNode], bool] = lambda node: True,
    ) -> None:
        self.node = node
        self.name = node.name
        self.nic = Nic(node, source)
        self._socket = Socket(node)
        self._source = source
        self._bridged_networks = bridged_networks
        self._is_forwarding = is_forwarding

    def __repr__(self) -> str:
        return f"Host({self.name!r})"

    @cached_property
    def cpu(self) -> Cpu:
        """The node's CPUs, with their live utilization counters."""
        return Cpu(self.node, self._source)

    @cached_property
    def bridges(self) -> dict[str, Bridge]:
        """The node's Linux bridges by network name, including "docker_gwbridge" and "ingress".

        A network is listed even while it has no container on this node.
        """
        return {
            network: Bridge(network=network, node=self.name, source=self._source)
            for network in self._bridged_networks
        }

    @cached_property
    def vxlan(self) -> VxlanTunnel:
        """The VXLAN tunnels of all overlay networks on the node, counted as one device."""
        return VxlanTunnel(node=self.name, source=self._source)

    @cached_property
    def ipsec(self) -> IpsecTunnel:
        """The IPsec encryption of all encrypted overlay networks on the node, as one device."""
        return IpsecTunnel(node=self.name, source=self._source)

    @cached_property
    def vpn(self) -> VpnTunnel:
        """The VPN to the other nodes. Its counters stay 0 if the scenario has none."""
        header_bytes = self.node.vpn_header_bytes
        return VpnTunnel(header_bytes, node=self.name, source=self._source)

    @cached_property
    def nat(self) -> Nat:
        """The node's network address translation for outgoing connections and published ports."""
        return Nat(node=self.name, source=self._source)

    @cached_property
    def ipvs(self) -> Ipvs:
        """The node's IPVS load balancer for service VIPs and the routing mesh."""
        return Ipvs(node=self.name, source=self._source)

    def send(self, path: PathBuilder, crossings: DeviceCrossings, *, is_new: bool) -> None:
        """Append a packet's processing steps from the sending socket to the NIC to `path`.

        `crossings` are the devices in between, and `is_new` marks a connection's first packet. All
        steps run in the sender's thread.
        """
        self._socket.write(path, is_new=is_new)
        _add_stages_of_devices(path, crossings)
        self.nic.transmit(path)

    def send_locally(self, path: PathBuilder, crossings: DeviceCrossings, *, is_new: bool) -> None:
        """Append a packet's processing steps between two sockets on this node to `path`.

        All steps up to the receiving socket run in the sender's thread.

        Args:
            path: Collects the packet's processing steps.
            crossings: The devices that the packet passes between the two sockets.
            is_new: Whether the packet is the first of its connection.
        """
        self._socket.write(path, is_new=is_new)
        _add_stages_of_devices(path, crossings)
        self._socket.enqueue(path)
        self._socket.read(path)

    def forward(self, path: PathBuilder, crossings: DeviceCrossings) -> None:
        """Append the steps of receiving a packet and sending it on to another node to `path`.

        This is what the entry node of the routing mesh does. `crossings` are the devices in
        between.
        """
        self._accept(path, crossings)
        self.nic.transmit(path)

    def receive(
        self, path: PathBuilder, crossings: DeviceCrossings, balancer: DeviceCrossings = ()
    ) -> None:
        """Append a packet's processing steps from the NIC to the receiving socket to `path`.

        Args:
            path: Collects the packet's processing steps.
            crossings: The devices that lead to the socket.
            balancer: The routing mesh devices that the packet passes before `crossings`. They apply
                if it enters the mesh on this node and IPVS selects a local task.
        """
        charged = (each for each in crossings if not each.device.is_free_for_bulk)
        stages = tuple(stage for crossing in charged for stage in crossing.stages)
        if balancer:
            self._accept(path, balancer)
        path.set_cpu_context(self.node, StageExecutionContext.SOFTIRQ, is_destination=True)
        if not balancer:
            # Forwarding turns off LRO (dev_disable_lro in net/core/dev.c).
            has_lro = not stages and "lro" in self.node.nic.offloads
            self.nic.receive(path, uses_lro=has_lro and not self._is_forwarding(self.node))
        _add_stages_of_devices(path, crossings)
        self._socket.enqueue(path)
        self._socket.acknowledge(path, stages if balancer else ("nic.xmit", *stages))
        self._socket.read(path)

    def _accept(self, path: PathBuilder, crossings: DeviceCrossings) -> None:
        """Append the steps of receiving a packet at the NIC and passing the devices `crossings`.

        The NIC does not merge packets (LRO), because they may be forwarded to another node.
        """
        path.set_cpu_context(self.node, StageExecutionContext.SOFTIRQ)
        self.nic.receive(path, uses_lro=False)
        _add_stages_of_devices(path, crossings)


def _add_stages_of_devices(path: PathBuilder, crossings: DeviceCrossings) -> None:
    for crossing in crossings:
        crossing.add_to(path)
