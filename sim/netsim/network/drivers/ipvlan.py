"""The ipvlan driver: containers share the NIC's MAC address and each has its own IP address.

Mode `l2` switches, `l3` routes (without broadcast or multicast), and `l3s` routes through the
node's netfilter hooks, so conntrack sees the packets. A suffix controls traffic between containers
on one node: `-private` blocks it, and `-vepa` sends it through the switch.
"""

from __future__ import annotations

from typing_extensions import override

from netsim.network.drivers.base import Stages
from netsim.network.drivers.subinterface import SubinterfaceDriver
from netsim.scenario.schema.networks import NetworkSpec

_IPVLAN_LAYER_MODES = ("l2", "l3", "l3s")


class IpvlanDriver(SubinterfaceDriver):
    """Driver of ipvlan networks, whose containers share the NIC's MAC address on the LAN."""

    name = "ipvlan"
    modes = (
        *_IPVLAN_LAYER_MODES,
        *(f"{mode}-{flag}" for mode in _IPVLAN_LAYER_MODES for flag in ("private", "vepa")),
    )

    @override
    def isolation_reason(self, network: NetworkSpec, *, same_node: bool) -> str | None:
        if same_node and (network.mode or "").endswith("-private"):
            return "is in private mode, which blocks traffic between containers on one node"
        return super().isolation_reason(network, same_node=same_node)

    @override
    def needs_hairpin(self, network: NetworkSpec) -> bool:
        return (network.mode or "").endswith("-vepa")

    @override
    def device_stages(self, network: NetworkSpec) -> Stages:
        mode = (network.mode or "l2").partition("-")[0]
        if mode == "l2":
            return ("ipvlan",)
        return (
            ("ipvlan", "ipvlan.route")
            if mode == "l3"
            else ("ipvlan", "ipvlan.route", "conntrack.hit")
        )
