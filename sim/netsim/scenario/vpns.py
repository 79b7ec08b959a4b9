"""The VPN implementations that `underlay.vpn` can name (`data/vpns.yaml`)."""

from __future__ import annotations

from functools import cache
from typing import NamedTuple

from netsim.core.data_files import load_data_table


class VpnImplementation(NamedTuple):
    """The overhead of a VPN between nodes, such as WireGuard, from `data/vpns.yaml`.

    Attributes:
        protocols: The protocols that a firewall between the nodes must allow.
        port: The port that the firewall must allow.
        header_bytes: The bytes added to each packet, including the outer IPv4 and UDP headers.
        mtu_bytes: The default MTU of the VPN's interface. A negative value is added to the NIC's.
        per_buffer_ns: The CPU time at each end per buffer (up to 64 KiB) that crosses the
            interface.
        per_packet_ns: The CPU time at each end per packet on the wire.
        per_byte_ns: The CPU time at each end per payload byte.
        wakeup_ns: The additional CPU time at each end for a message that finds the VPN idle.
        rehandshake_s: How long a peer keeps using a session that the other side has lost.
    """

    protocols: str
    port: int
    header_bytes: int
    mtu_bytes: int
    per_buffer_ns: float
    per_packet_ns: float
    per_byte_ns: float
    wakeup_ns: float
    rehandshake_s: float

    def get_default_mtu_bytes(self, nic_mtu_bytes: int) -> int:
        """Return the MTU that the VPN gives its interface on a NIC with the given MTU."""
        return self.mtu_bytes if self.mtu_bytes > 0 else nic_mtu_bytes + self.mtu_bytes


@cache
def load_vpns() -> dict[str, VpnImplementation]:
    """Return the known VPN implementations by name."""
    return {
        name: VpnImplementation(**{key: fact["value"] for key, fact in facts.items()})
        for name, facts in load_data_table("vpns.yaml").items()
    }
