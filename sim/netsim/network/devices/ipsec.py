"""IPsec ESP in transport mode, which protects the VXLAN packets of an encrypted overlay."""

from __future__ import annotations

from typing_extensions import override

from netsim.network.devices.base import Tunnel
from netsim.network.devices.nic import IP_HEADER_BYTES
from netsim.network.linux.sysctl import has_esp_gso_bug
from netsim.network.node import SwarmNode
from netsim.network.traffic import TrafficKind

ESP_ALIGNMENT_BYTES = 4
#: ESP pads a packet's payload together with its own 2-byte trailer, but not the IP header.
BYTES_EXCLUDED_FROM_ESP_PADDING = IP_HEADER_BYTES - 2


class IpsecTunnel(Tunnel):
    """Encrypts packets between two nodes with AES-GCM (RFC 4303, RFC 4106).

    Handlers in `simulation.dataplane.handlers`: `skb.sum_stage_costs` (CPU time),
    `nic_tx.enqueue_at_link` (header bytes).
    """

    outbound_stages = ("gso.segment", "esp.encrypt")
    inbound_stages = ("esp.decrypt",)
    counter_name = "ipsec"
    traffic_kind = TrafficKind.ESP
    #: Before padding: SPI 4, sequence 4, IV 8, pad length 1, next header 1, ICV 8.
    header_bytes = 26
    # ESP has no ports, so all traffic from one node arrives in the same receive queue.
    hides_flows = True
    # The path MTU that senders learn ignores ESP, because VXLAN looks up its route before the
    # packet is marked for encryption (programMangle in drivers/overlay/encryption.go).
    reports_path_mtu = False

    @override
    def outer_size_bytes(self, inner_bytes: int) -> int:
        return (
            inner_bytes
            + (BYTES_EXCLUDED_FROM_ESP_PADDING - inner_bytes) % ESP_ALIGNMENT_BYTES
            + self.header_bytes
        )

    @override
    def inner_mtu_bytes(self, outer_mtu_bytes: int) -> int:
        inner_bytes = outer_mtu_bytes - self.header_bytes
        return inner_bytes - (inner_bytes - BYTES_EXCLUDED_FROM_ESP_PADDING) % ESP_ALIGNMENT_BYTES

    @staticmethod
    def drops_gso_packets(node: SwarmNode) -> bool:
        """Return whether a node's kernel has the bug that drops large encrypted packet buffers."""
        return has_esp_gso_bug(node.profile.kernel["version"])
