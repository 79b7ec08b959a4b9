"""The host network: the container uses the node's own stack. No veth, no bridge, no NAT, no address of its own."""

from __future__ import annotations

from netsim.network.drivers.base import Driver
from netsim.scenario.schema.networks import NetworkSpec


class HostDriver(Driver):
    """Processes of the node, whether in a container or not."""

    name = "host"
    for_services = True
    addressed = False
    named = False
    exposed = True

    def gives_gateway(self, network: NetworkSpec) -> bool:
        return True

    def mtu(self, network: NetworkSpec, nic_mtu: int) -> int:
        return nic_mtu

    def underlay_mtu(self, network: NetworkSpec, nic_mtu: int) -> int:
        return nic_mtu

    def barrier(self, network: NetworkSpec, same_node: bool) -> str | None:
        return None
