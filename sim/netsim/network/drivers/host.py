"""The host network: the container uses the node's own stack. No veth, no bridge, no NAT, no address of its own."""

from __future__ import annotations

from netsim.network.drivers.base import Driver
from netsim.scenario.schema.networks import NetworkSpec


class HostDriver(Driver):
    """Processes of the node, whether in a container or not."""

    name = "host"
    supports_services = True
    has_addresses = False
    has_dns = False
    is_on_underlay = True

    def provides_gateway(self, network: NetworkSpec) -> bool:
        return True

    def mtu(self, network: NetworkSpec, nic_mtu: int) -> int:
        return nic_mtu

    def underlay_mtu(self, network: NetworkSpec, nic_mtu: int) -> int:
        return nic_mtu

    def isolation_reason(self, network: NetworkSpec, same_node: bool) -> str | None:
        return None
