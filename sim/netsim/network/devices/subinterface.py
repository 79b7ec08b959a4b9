"""The interfaces that attach a container directly to a NIC: macvlan, ipvlan and 802.1Q VLANs."""

from __future__ import annotations

from dataclasses import dataclass

from typing_extensions import override

from netsim.network.devices.base import Device, Direction, Stages

IPVLAN_STAGES_BY_MODE = {
    "l2": ("ipvlan",),
    "l3": ("ipvlan", "ipvlan.route"),
    "l3s": ("ipvlan", "ipvlan.route", "conntrack.hit"),
}


class Macvlan(Device):
    """An interface with its own MAC address on the parent interface.

    Handlers in `simulation.dataplane.handlers`: `skb.sum_stage_costs` (CPU time).
    """

    stages = ("macvlan",)


@dataclass(frozen=True)
class Ipvlan(Device):
    """An interface that shares the MAC address of the parent interface.

    Handlers in `simulation.dataplane.handlers`: `skb.sum_stage_costs` (CPU time).

    Attributes:
        mode: "l2" switches, "l3" routes, and "l3s" routes through the node's netfilter hooks.
    """

    mode: str = "l2"

    @override
    def list_stages(self, direction: Direction, *, is_new: bool) -> Stages:
        return IPVLAN_STAGES_BY_MODE[self.mode]


class Vlan(Device):
    """An 802.1Q subinterface of the NIC, such as eth0.50.

    Handlers in `simulation.dataplane.handlers`: `skb.sum_stage_costs` (CPU time),
    `nic_tx.enqueue_at_link` (header bytes).
    """

    header_bytes = 4  # The 802.1Q tag.
    is_header_in_mtu = False
    max_id = 4094

    @override
    def list_stages(self, direction: Direction, *, is_new: bool) -> Stages:
        return ("vlan.tag",) if direction is Direction.OUTBOUND else ("vlan.untag",)
