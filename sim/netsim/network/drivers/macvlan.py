"""The macvlan driver: each container has its own MAC address on the node's NIC.

The mode controls traffic between containers on one node. `bridge` switches it inside the kernel,
`private` blocks it, and `vepa` sends it through a switch that supports reflective relay. In
`passthru` mode, a single container has exclusive use of the NIC.
"""

from __future__ import annotations

from typing_extensions import override

from netsim.network.devices.base import Devices
from netsim.network.devices.subinterface import Macvlan
from netsim.network.drivers.subinterface import SubinterfaceDriver
from netsim.scenario.schema.networks import NetworkSpec


class MacvlanDriver(SubinterfaceDriver):
    """Driver of macvlan networks, whose containers have their own MAC address on the LAN."""

    name = "macvlan"
    modes = ("bridge", "private", "vepa", "passthru")

    @override
    def isolation_reason(self, network: NetworkSpec, *, same_node: bool) -> str | None:
        if same_node and network.mode == "passthru":
            return (
                'is in mode "passthru", which allows only one container per node; use mode "bridge"'
            )
        return super().isolation_reason(network, same_node=same_node)

    @override
    def local_devices(self, network: NetworkSpec) -> Devices:
        return (Macvlan(),)


def is_macvlan_passthru_mode(network: NetworkSpec) -> bool:
    """Return whether a network is a macvlan that gives one container exclusive use of the NIC."""
    return network.driver == MacvlanDriver.name and network.mode == "passthru"
