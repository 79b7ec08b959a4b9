"""What macvlan and ipvlan have in common: interfaces of containers on an interface of the node, the parent.

``parent: eth0.50`` is an 802.1Q sub-interface. Without a parent, which only an internal network may leave out,
Docker takes a dummy interface: endpoints then reach only those on their own node. Packets go past the host's
stack, so the host itself is out of reach, and none of its bridges, NAT rules or tables is on the way.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from netsim.network.drivers.base import MTU_OPTION, Driver, DriverProblem, Stages, mtu_option
from netsim.scenario.schema.networks import NetworkSpec

VLAN_TAG_BYTES = 4
_PARENT_PATTERN = re.compile(r"([A-Za-z][A-Za-z0-9_-]*)(?:\.([1-9][0-9]{0,3}))?")


class SubinterfaceDriver(Driver):
    """Containers with addresses of the underlay, on an interface of the node."""

    supports_services = True
    has_subnet_per_node = False
    has_parent = True
    is_on_underlay = True
    stage_bytes = {"vlan.tag": VLAN_TAG_BYTES, "vlan.untag": -VLAN_TAG_BYTES}
    options = frozenset({MTU_OPTION})
    scenario_keys = frozenset({"parent", "mode"})

    def validate(self, network: NetworkSpec) -> Iterator[DriverProblem]:
        parent = network.parent
        if parent is None:
            if not network.internal:
                help = "Docker would make an isolated one on a dummy interface: write internal: true if that is meant"
                yield DriverProblem(
                    ("parent",),
                    "MISSING",
                    "a parent interface, like eth0 or eth0.50",
                    "nothing",
                    help,
                )
            return
        match = _PARENT_PATTERN.fullmatch(parent)
        if match is None or int(match[2] or 1) > 4094:
            yield DriverProblem(
                ("parent",), "BAD_VALUE", "an interface, like eth0, or eth0.50 for VLAN 50", parent
            )

    def provides_gateway(self, network: NetworkSpec) -> bool:
        return not is_isolated(network)

    def mtu(self, network: NetworkSpec, nic_mtu: int) -> int:
        return network.mtu or mtu_option(network) or nic_mtu

    def underlay_mtu(self, network: NetworkSpec, nic_mtu: int) -> int:
        return 0 if is_isolated(network) else self.mtu(network, nic_mtu)

    def isolation_reason(self, network: NetworkSpec, same_node: bool) -> str | None:
        if not same_node and is_isolated(network):
            return "stands on a dummy interface of each node"
        return None

    def host_isolation_reason(self, network: NetworkSpec) -> str | None:
        return f"is a {self.name} network, whose containers cannot reach the node that they run on"

    def transmit_stages(self, network: NetworkSpec) -> Stages:
        return (*self.device_stages(network), *(("vlan.tag",) if self.vlan(network) else ()))

    def receive_stages(self, network: NetworkSpec) -> Stages:
        return (*(("vlan.untag",) if self.vlan(network) else ()), *self.device_stages(network))

    def vlan(self, network: NetworkSpec) -> int | None:
        match = _PARENT_PATTERN.fullmatch(network.parent or "")
        return int(match[2]) if match and match[2] and not network.internal else None

    def device_stages(self, network: NetworkSpec) -> Stages:
        """Between a container and the parent."""
        return (self.name,)

    def local_stages(self, network: NetworkSpec) -> Stages:
        return self.device_stages(network)

    def egress_stages(self, network: NetworkSpec, new: bool) -> Stages:
        return self.transmit_stages(network)

    def egress_reply_stages(self, network: NetworkSpec) -> Stages:
        return self.receive_stages(network)

    def published_port_stages(self, network: NetworkSpec, new: bool) -> Stages:
        return self.receive_stages(network)

    def published_port_reply_stages(self, network: NetworkSpec) -> Stages:
        return self.transmit_stages(network)


def is_isolated(network: NetworkSpec) -> bool:
    """Whether it stands on a dummy interface: internal, or without a parent."""
    return network.internal or network.parent is None


def parent_nic_name(network: NetworkSpec) -> str | None:
    """The node's card below its parent."""
    match = _PARENT_PATTERN.fullmatch(network.parent or "")
    return match[1] if match else None
