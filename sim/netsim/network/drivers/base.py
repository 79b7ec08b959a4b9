"""The interface that built-in and third-party network drivers implement.

A driver is a stateless object. Each method receives a network as the scenario describes it and
returns a property of that network or a tuple of stage names, in the order in which a packet passes
them. `is_new` is true for the first packet of a connection, which has no conntrack entry yet.
`netsim.testing` has contract tests for drivers.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import NamedTuple, Protocol, runtime_checkable

from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.networks import NetworkSpec

Stages = tuple[str, ...]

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


def conntrack_stage(*, is_new: bool) -> str:
    """Return the name of the conntrack stage: entry creation if `is_new`, otherwise lookup."""
    return "conntrack.new" if is_new else "conntrack.hit"


@runtime_checkable
class Driver(Protocol):
    """Base class of Docker network drivers, such as bridge and overlay.

    A driver describes a network's properties and lists the stages (kernel processing steps) that a
    packet passes. By default, a network is local to one node and adds no stages.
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
    #: Header bytes that each of its stages adds to a packet (negative: removes), by stage name.
    stage_bytes: Mapping[str, int] = {}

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
        return False

    def reported_mtu(self, network: NetworkSpec, nic_mtu_bytes: int) -> int:
        """Return the path MTU, in bytes, that senders learn if `reports_path_mtu` is true."""
        return nic_mtu_bytes - (
            self.underlay_mtu(network, nic_mtu_bytes) - self.mtu(network, nic_mtu_bytes)
        )

    def can_fragment(self, network: NetworkSpec) -> bool:
        """Return whether the sender's kernel fragments packets that exceed its NIC's MTU."""
        return False

    def underlay_mtu(self, network: NetworkSpec, nic_mtu_bytes: int) -> int:
        """Return the largest IP packet on the wire in bytes, or 0 if no packet leaves the node."""
        return 0

    def hides_flows(self, network: NetworkSpec) -> bool:
        """Return whether all traffic between two nodes looks like one flow to NICs and switches."""
        return False

    def isolation_reason(self, network: NetworkSpec, *, same_node: bool) -> str | None:
        """Explain why two endpoints of the network cannot reach each other.

        Returns:
            A phrase that continues "network NAME ...", or None if they can.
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

    def local_stages(self, network: NetworkSpec) -> Stages:
        """Return the packet processing steps between two containers on the same node."""
        return ()

    def transmit_stages(self, network: NetworkSpec) -> Stages:
        """Return the processing steps from a container to the NIC, for traffic between nodes."""
        return ()

    def receive_stages(self, network: NetworkSpec) -> Stages:
        """Return the processing steps from the NIC to a container, for traffic between nodes."""
        return ()

    def vip_stages(self, network: NetworkSpec, *, is_new: bool) -> Stages:
        """Return the processing steps from a client until IPVS on its node picks a backend."""
        return ()

    def vip_reply_stages(self, network: NetworkSpec) -> Stages:
        """Return the processing steps for a reply from a service's virtual IP (VIP).

        These steps run on the client's node and undo the load balancer's address translation.
        """
        return ()

    def egress_stages(self, network: NetworkSpec, *, is_new: bool) -> Stages:
        """Return the processing steps from a container to the NIC, for external traffic."""
        return ()

    def egress_reply_stages(self, network: NetworkSpec) -> Stages:
        """Return the processing steps from the NIC to a container, for an external reply."""
        return ()

    def published_port_stages(self, network: NetworkSpec, *, is_new: bool) -> Stages:
        """Return the processing steps from the NIC to a container, through a published port."""
        return ()

    def published_port_reply_stages(self, network: NetworkSpec) -> Stages:
        """Return the processing steps from a container to the NIC, for a published port's reply."""
        return ()

    def to_host_stages(self, network: NetworkSpec, *, is_new: bool) -> Stages:
        """Return the processing steps from a container to a process on the same node."""
        return ()

    def from_host_stages(self, network: NetworkSpec, *, is_new: bool) -> Stages:
        """Return the processing steps from a process on a node to a container on that node."""
        return ()
