"""The host driver: a container uses its node's network stack, without veth, bridge or NAT."""

from __future__ import annotations

from typing_extensions import override

from netsim.network.devices.base import Devices
from netsim.network.devices.nat import HostConntrack
from netsim.network.drivers.base import Driver
from netsim.scenario.schema.networks import NetworkSpec


class HostDriver(Driver):
    """Driver of the host network. It also serves processes that run directly on a node.

    One NAT rule makes a namespace track all its connections, and Docker always adds some.
    """

    name = "host"
    supports_services = True
    has_addresses = False
    has_dns = False
    is_on_underlay = True

    @override
    def provides_gateway(self, network: NetworkSpec) -> bool:
        return True

    @override
    def mtu(self, network: NetworkSpec, nic_mtu_bytes: int) -> int:
        return nic_mtu_bytes

    @override
    def isolation_reason(self, network: NetworkSpec, *, same_node: bool) -> str | None:
        return None

    @override
    def local_devices(self, network: NetworkSpec) -> Devices:
        return (HostConntrack(),)

    @override
    def underlay_devices(self, network: NetworkSpec) -> Devices:
        return (HostConntrack(),)

    @override
    def egress_devices(self, network: NetworkSpec) -> Devices:
        return (HostConntrack(),)

    @override
    def published_port_devices(self, network: NetworkSpec) -> Devices:
        return (HostConntrack(),)
