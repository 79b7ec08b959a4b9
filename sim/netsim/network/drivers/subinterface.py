"""The common base of macvlan and ipvlan, which attach containers to a parent interface of the node.

`parent: eth0.50` is an 802.1Q subinterface. An internal network may omit the parent. Docker then
uses a dummy interface, and endpoints can reach only those on their own node. Packets bypass the
node's network stack, so they pass no bridge or NAT rule and cannot reach the node itself.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from typing_extensions import override

from netsim.network.devices.base import Devices
from netsim.network.devices.subinterface import Vlan
from netsim.network.drivers.base import MTU_OPTION, Driver, DriverProblem, parse_mtu_option
from netsim.scenario.problems import format_yaml_value
from netsim.scenario.schema.networks import NetworkSpec

_PARENT_INTERFACE_PATTERN = re.compile(r"([A-Za-z][A-Za-z0-9_-]*)(?:\.([1-9][0-9]{0,3}))?")


class SubinterfaceDriver(Driver):
    """Base class of drivers that give containers addresses on the physical network."""

    supports_services = True
    has_subnet_per_node = False
    has_parent = True
    is_on_underlay = True
    options = frozenset({MTU_OPTION})
    scenario_keys = frozenset({"parent", "mode"})

    @override
    def validate(self, network: NetworkSpec) -> Iterator[DriverProblem]:
        match = _PARENT_INTERFACE_PATTERN.fullmatch(network.parent or "")
        if network.parent is None and not network.internal:
            yield DriverProblem(
                ("parent",),
                "MISSING",
                f"this {self.name} network needs a parent interface",
                'add a key such as "parent: eth0", or set "internal: true" for a network '
                "that is isolated on each node",
            )
        elif network.parent is not None and (match is None or int(match[2] or 1) > Vlan.max_id):
            yield DriverProblem(
                ("parent",),
                "BAD_VALUE",
                f"invalid parent interface {format_yaml_value(network.parent)}",
                f'use a name such as "eth0", or "eth0.50" for VLAN 50 (IDs are 1 to {Vlan.max_id})',
            )

    @override
    def provides_gateway(self, network: NetworkSpec) -> bool:
        return not uses_dummy_parent(network)

    @override
    def mtu(self, network: NetworkSpec, nic_mtu_bytes: int) -> int:
        return network.mtu or parse_mtu_option(network) or nic_mtu_bytes

    @override
    def isolation_reason(self, network: NetworkSpec, *, same_node: bool) -> str | None:
        if same_node and (network.mode or "").endswith("private"):
            return (
                f'is in mode "{network.mode}", which blocks traffic between containers on one '
                "node; use a mode that is not private"
            )
        if not same_node and uses_dummy_parent(network):
            return 'is internal, so it is isolated on each node; remove "internal" and set "parent"'
        return None

    @override
    def needs_hairpin(self, network: NetworkSpec) -> bool:
        return (network.mode or "").endswith("vepa")

    @override
    def host_isolation_reason(self, network: NetworkSpec) -> str | None:
        return (
            f'uses driver "{self.name}", which blocks traffic between a container and its own '
            "node; use a bridge network for this traffic"
        )

    @override
    def vlan(self, network: NetworkSpec) -> int | None:
        match = _PARENT_INTERFACE_PATTERN.fullmatch(network.parent or "")
        return int(match[2]) if match and match[2] and not network.internal else None

    @override
    def underlay_devices(self, network: NetworkSpec) -> Devices:
        devices = tuple(self.local_devices(network))
        return (*devices, Vlan()) if self.vlan(network) else devices

    @override
    def egress_devices(self, network: NetworkSpec) -> Devices:
        return self.underlay_devices(network)

    @override
    def published_port_devices(self, network: NetworkSpec) -> Devices:
        return self.underlay_devices(network)


def uses_dummy_parent(network: NetworkSpec) -> bool:
    """Return whether a macvlan or ipvlan network is attached to no physical NIC.

    Docker uses a dummy interface if the network is internal or names no parent interface.
    """
    return network.internal or network.parent is None


def is_bridged_to_lan(driver: Driver, network: NetworkSpec) -> bool:
    """Return whether a network's containers are in the same broadcast domain as their node."""
    if not driver.has_parent or uses_dummy_parent(network):
        return False
    is_routed = (network.mode or "").startswith("l3")
    return driver.vlan(network) is None and not is_routed


def parent_nic_name(network: NetworkSpec) -> str | None:
    """Return the NIC of a network's parent interface ("eth0" for "eth0.50"), if it is valid."""
    match = _PARENT_INTERFACE_PATTERN.fullmatch(network.parent or "")
    return match[1] if match else None
