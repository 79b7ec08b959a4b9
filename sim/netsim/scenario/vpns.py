"""The VPN implementations that `underlay.vpn` can name (`data/vpns.yaml`)."""

from __future__ import annotations

from functools import cache
from typing import NamedTuple

from netsim.core.data_files import load_data_table


class VpnImplementation(NamedTuple):
    """The headers, CPU cost and timers of a VPN. `data/vpns.yaml` describes the fields."""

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
