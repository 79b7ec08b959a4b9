"""The ipvlan driver: containers share the NIC's MAC address and each has its own IP address.

Mode `l2` switches, `l3` routes (without broadcast or multicast), and `l3s` routes through the
node's netfilter hooks, so conntrack sees the packets. A suffix controls traffic between containers
on one node: `-private` blocks it, and `-vepa` sends it through the switch.
"""

from __future__ import annotations

from typing_extensions import override

from netsim.network.devices.base import Devices
from netsim.network.devices.subinterface import IPVLAN_STAGES_BY_MODE, Ipvlan
from netsim.network.drivers.subinterface import SubinterfaceDriver
from netsim.scenario.schema.networks import NetworkSpec


class IpvlanDriver(SubinterfaceDriver):
    """Driver of ipvlan networks, whose containers share the NIC's MAC address on the LAN."""

    name = "ipvlan"
    modes = (
        *IPVLAN_STAGES_BY_MODE,
        *(f"{mode}-{flag}" for mode in IPVLAN_STAGES_BY_MODE for flag in ("private", "vepa")),
    )

    @override
    def local_devices(self, network: NetworkSpec) -> Devices:
        return (Ipvlan((network.mode or "l2").partition("-")[0]),)
