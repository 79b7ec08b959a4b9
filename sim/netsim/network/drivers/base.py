"""The interface that built-in and third-party network drivers implement.

A driver is a stateless object. Each method receives a network as the scenario describes it and
returns a property of that network or a chain of devices. A chain starts at the container. Outbound
packets pass it in order and inbound packets in reverse, so it describes a request and its reply.
`netsim.testing` has contract tests for drivers.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple, Protocol, runtime_checkable

from netsim.network.devices.base import Devices
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.networks import NetworkSpec

#: Docker's default. It does not depend on the NIC's MTU (daemon/config/config.go).
DEFAULT_MTU_BYTES = 1500


class DriverProblem(NamedTuple):
    """A network setting that a driver rejects.

    Attributes:
        key: The key path of the setting, relative to the network.
        code: A stable identifier, such as "BAD_VALUE".
        message: What is wrong, in lower case and without a final period.
        help: What to do about it.
    """

    key: PathTuple
    code: str
    message: str
    help: str | None = None


MTU_OPTION = "com.docker.network.driver.mtu"


def is_option_enabled(network: NetworkSpec, key: str, *, default: bool = False) -> bool:
    """Return a boolean driver option. An option that is present without a value is true."""
    value = network.options.get(key, default)
    return str(value).lower() not in ("false", "0", "no")


def parse_mtu_option(network: NetworkSpec) -> int | None:
    """Return the MTU option in bytes, or None if it is missing or not a number."""
    text = str(network.options.get(MTU_OPTION, ""))
    return int(text) if text.isascii() and text.isdigit() and len(text) < 6 else None


@runtime_checkable
class Driver(Protocol):
    """Base class of Docker network drivers, such as bridge and overlay.

    A driver describes a network's properties and composes the devices that a packet passes. Each
    chain of devices starts at the container. By default, a network is local to one node and has no
    devices.
    """

    #: The value of a network's `driver` key that selects this driver.
    name: str
    #: "swarm" if a network spans the nodes, or "node" if each node has its own instance.
    scope: str = "node"
    #: Whether services can attach, in addition to standalone containers.
    supports_services: bool = False
    #: Whether each node allocates addresses from its own copy of the subnet, as for a bridge.
    has_subnet_per_node: bool = True
    #: Whether endpoints get an IP address.
    has_addresses: bool = True
    #: Whether services get a VIP and each node gets a load-balancer sandbox.
    has_load_balancer: bool = False
    #: Whether Docker's embedded DNS server resolves the names of endpoints.
    has_dns: bool = True
    #: Whether endpoints use addresses of the physical network and so need no published port.
    is_on_underlay: bool = False
    #: Whether published ports of the node can be forwarded to endpoints.
    publishes_ports: bool = False
    #: Whether a network is bound to an interface of the node, its `parent`.
    has_parent: bool = False
    #: The network keys that it supports in addition to driver, subnet, mtu and internal.
    scenario_keys: frozenset[str] = frozenset()
    #: The keys that it supports under `options`.
    options: frozenset[str] = frozenset()
    #: The valid values of `mode`, with the default first. Empty if the driver has no modes.
    modes: tuple[str, ...] = ()

    def validate(self, network: NetworkSpec) -> Iterator[DriverProblem]:
        """Yield driver-specific problems, other than unsupported keys, options and modes."""
        return iter(())

    def provides_gateway(self, network: NetworkSpec) -> bool:
        """Return whether an endpoint can get its default route from this network."""
        return False

    def needs_gwbridge(self, network: NetworkSpec) -> bool:
        """Return whether endpoints without a default route are also attached to docker_gwbridge."""
        return False

    def mtu(self, network: NetworkSpec, nic_mtu_bytes: int) -> int:
        """Return the MTU inside a container, in bytes, given the MTU of the node's NIC."""
        return network.mtu or parse_mtu_option(network) or DEFAULT_MTU_BYTES

    def reports_path_mtu(self, network: NetworkSpec) -> bool:
        """Return whether TCP senders are notified when their own NIC's MTU is too small."""
        return any(device.reports_path_mtu for device in self.underlay_devices(network))

    def reported_mtu(self, network: NetworkSpec, nic_mtu_bytes: int) -> int:
        """Return the path MTU, in bytes, that a TCP sender learns when its packets are too large.

        This is the NIC's MTU minus the headers of the tunnels that report oversized packets.
        """
        devices = self.underlay_devices(network)
        return nic_mtu_bytes - sum(each.header_bytes for each in devices if each.reports_path_mtu)

    def can_fragment(self, network: NetworkSpec) -> bool:
        """Return whether the sender's kernel fragments packets that exceed its NIC's MTU."""
        return any(device.can_fragment for device in self.underlay_devices(network))

    def underlay_mtu(self, network: NetworkSpec, nic_mtu_bytes: int) -> int:
        """Return the largest IP packet on the wire in bytes, or 0 if no packet leaves the node."""
        if self.isolation_reason(network, same_node=False) is not None:
            return 0
        size_bytes = self.mtu(network, nic_mtu_bytes)
        for device in self.underlay_devices(network):
            size_bytes = device.outer_size_bytes(size_bytes)
        return size_bytes

    def hides_flows(self, network: NetworkSpec) -> bool:
        """Return whether all traffic between two nodes looks like one flow to NICs and switches."""
        return any(device.hides_flows for device in self.underlay_devices(network))

    def isolation_reason(self, network: NetworkSpec, *, same_node: bool) -> str | None:
        """Explain why two endpoints of the network cannot reach each other.

        Returns:
            A phrase that continues "network NAME ...", ideally with a fix after a semicolon, or
            None if they can.
        """
        return None if same_node else "is local to each node"

    def vlan(self, network: NetworkSpec) -> int | None:
        """Return the network's VLAN ID, or None if its frames are untagged."""
        return None

    def needs_hairpin(self, network: NetworkSpec) -> bool:
        """Return whether traffic between endpoints on one node must go through the switch."""
        return False

    def host_isolation_reason(self, network: NetworkSpec) -> str | None:
        """Explain why an endpoint cannot reach its own node.

        Returns:
            A phrase that continues "network NAME ...", or None if it can.
        """
        return None

    def local_devices(self, network: NetworkSpec) -> Devices:
        """Return the devices between two containers on the same node."""
        return ()

    def underlay_devices(self, network: NetworkSpec) -> Devices:
        """Return the devices from a container to the NIC, for traffic between nodes."""
        return ()

    def vip_devices(self, network: NetworkSpec) -> Devices:
        """Return the devices between a calling container and its node's IPVS, ending with IPVS."""
        return ()

    def egress_devices(self, network: NetworkSpec) -> Devices:
        """Return the devices from a container to the NIC, for its connections to external hosts."""
        return ()

    def published_port_devices(self, network: NetworkSpec) -> Devices:
        """Return the devices from a container to the NIC, for connections to a published port."""
        return ()

    def host_devices(self, network: NetworkSpec) -> Devices:
        """Return the devices from a container to a process on the same node."""
        return ()
