"""The overlay driver: a bridge on each node, joined by VXLAN tunnels.

Traffic to a VIP is load-balanced on the client's node. It enters the node's load-balancer sandbox,
where IPVS selects a task and source NAT makes the reply return the same way. With the `dsr` option
there is no source NAT, and the reply goes directly to the client. An encrypted overlay wraps the
VXLAN packets between nodes in IPsec ESP.
"""

from __future__ import annotations

from collections.abc import Iterator

from typing_extensions import override

from netsim.network.drivers.base import (
    DEFAULT_MTU_BYTES,
    MTU_OPTION,
    Driver,
    DriverProblem,
    Stages,
    conntrack_stage,
    is_option_enabled,
    parse_mtu_option,
)
from netsim.scenario.problems import format_yaml_value
from netsim.scenario.schema.networks import NetworkSpec

#: VXLAN overhead: inner Ethernet 14, VXLAN 8, UDP 8, IPv4 20. Geneve without options is the same.
TUNNEL_OVERHEAD_BYTES = 50
#: ESP overhead before padding: SPI 4, sequence 4, IV 8, pad length 1, next header 1, ICV 8.
IPSEC_ESP_OVERHEAD_BYTES = 26
ESP_ALIGNMENT_BYTES = 4
ENCAPSULATION_OPTION = "encapsulation"
TUNNEL_PROTOCOLS = ("vxlan", "geneve")
DIRECT_SERVER_RETURN_OPTION = "dsr"


class OverlayDriver(Driver):
    """Driver of overlay networks, which span all nodes that have an endpoint on them."""

    name = "overlay"
    scope = "swarm"
    supports_services = True
    has_subnet_per_node = False
    has_load_balancer = True
    scenario_keys = frozenset({"encrypted", "attachable", "ingress"})
    options = frozenset(
        {MTU_OPTION, ENCAPSULATION_OPTION, DIRECT_SERVER_RETURN_OPTION, "encrypted"}
    )
    stage_bytes = {
        "vxlan.encap": TUNNEL_OVERHEAD_BYTES,
        "vxlan.decap": -TUNNEL_OVERHEAD_BYTES,
        "geneve.encap": TUNNEL_OVERHEAD_BYTES,
        "geneve.decap": -TUNNEL_OVERHEAD_BYTES,
        "esp.encrypt": IPSEC_ESP_OVERHEAD_BYTES,
        "esp.decrypt": -IPSEC_ESP_OVERHEAD_BYTES,
    }

    @override
    def validate(self, network: NetworkSpec) -> Iterator[DriverProblem]:
        kind = get_tunnel_protocol(network)
        if kind not in TUNNEL_PROTOCOLS:
            yield DriverProblem(
                ("options", ENCAPSULATION_OPTION),
                "BAD_VALUE",
                f'unknown encapsulation "{format_yaml_value(kind)}"',
                f"use {' or '.join(TUNNEL_PROTOCOLS)}",
            )
        for key in ("internal", "attachable"):
            if network.ingress and getattr(network, key):
                problem = f"an ingress network cannot be {key}"
                yield DriverProblem((key,), "BAD_VALUE", problem, f'remove "{key}"')
        if network.ingress and is_option_enabled(network, DIRECT_SERVER_RETURN_OPTION):
            yield DriverProblem(
                ("options", DIRECT_SERVER_RETURN_OPTION),
                "BAD_VALUE",
                "an ingress network cannot use direct server return (dsr), because replies must "
                "pass through the entry node",
                'remove the "dsr" option',
            )

    @override
    def needs_gwbridge(self, network: NetworkSpec) -> bool:
        return not network.internal

    @override
    def mtu(self, network: NetworkSpec, nic_mtu_bytes: int) -> int:
        """Return the MTU inside a container on an overlay network, in bytes.

        If the network does not set `mtu`, this is the MTU between nodes minus the tunnel headers.
        Docker assumes 1500 bytes between nodes unless the MTU driver option is set (`maxMTU` in
        drivers/overlay/encryption.go).
        """
        if network.mtu is not None:
            return network.mtu
        inner = (parse_mtu_option(network) or DEFAULT_MTU_BYTES) - TUNNEL_OVERHEAD_BYTES
        if not is_encrypted(network):
            return inner
        inner -= IPSEC_ESP_OVERHEAD_BYTES
        return inner - inner % ESP_ALIGNMENT_BYTES

    @override
    def reports_path_mtu(self, network: NetworkSpec) -> bool:
        # Since Linux 5.9: skb_tunnel_check_pmtu in net/ipv4/ip_tunnel_core.c.
        return True

    @override
    def reported_mtu(self, network: NetworkSpec, nic_mtu_bytes: int) -> int:
        # This ignores the ESP overhead, because VXLAN looks up its route before the packet is
        # marked for encryption (programMangle in drivers/overlay/encryption.go).
        return nic_mtu_bytes - TUNNEL_OVERHEAD_BYTES

    @override
    def can_fragment(self, network: NetworkSpec) -> bool:
        # VXLAN does not set DF on outer packets by default. Fragmentation occurs on kernels that do
        # not report the path MTU, and when ESP enlarges a packet (docs/validation.md).
        return True

    @override
    def underlay_mtu(self, network: NetworkSpec, nic_mtu_bytes: int) -> int:
        inner = self.mtu(network, nic_mtu_bytes)
        if not is_encrypted(network):
            return inner + TUNNEL_OVERHEAD_BYTES
        # ESP pads the inner frame, the VXLAN and UDP headers and its own 2-byte trailer, but not
        # the 20-byte outer IP header.
        padded = (
            -(-(inner + TUNNEL_OVERHEAD_BYTES - 20 + 2) // ESP_ALIGNMENT_BYTES)
            * ESP_ALIGNMENT_BYTES
        )
        return padded + IPSEC_ESP_OVERHEAD_BYTES - 2 + 20

    @override
    def hides_flows(self, network: NetworkSpec) -> bool:
        # ESP has no ports, so all traffic from one node arrives in the same receive queue.
        return is_encrypted(network)

    @override
    def isolation_reason(self, network: NetworkSpec, *, same_node: bool) -> str | None:
        return None

    @override
    def local_stages(self, network: NetworkSpec) -> Stages:
        # Traffic within a node is neither encapsulated nor encrypted.
        return ("veth", "bridge", "veth")

    @override
    def transmit_stages(self, network: NetworkSpec) -> Stages:
        esp = ("gso.segment", "esp.encrypt") if is_encrypted(network) else ()
        return ("veth", "bridge", f"{get_tunnel_protocol(network)}.encap", *esp)

    @override
    def receive_stages(self, network: NetworkSpec) -> Stages:
        esp = ("esp.decrypt",) if is_encrypted(network) else ()
        return (*esp, f"{get_tunnel_protocol(network)}.decap", "bridge", "veth")

    @override
    def vip_stages(self, network: NetworkSpec, *, is_new: bool) -> Stages:
        return (*self.local_stages(network), *self.ipvs_stages(network, is_new=is_new))

    @override
    def vip_reply_stages(self, network: NetworkSpec) -> Stages:
        return (
            ()
            if is_option_enabled(network, DIRECT_SERVER_RETURN_OPTION)
            else (*self.ipvs_reply_stages(network), *self.local_stages(network))
        )

    def ipvs_stages(self, network: NetworkSpec, *, is_new: bool) -> Stages:
        """Return the stages in the load-balancer sandbox that select or look up the backend."""
        ipvs = "ipvs.new" if is_new else "ipvs.hit"
        return (
            (conntrack_stage(is_new=is_new), ipvs)
            if is_option_enabled(network, DIRECT_SERVER_RETURN_OPTION)
            else (conntrack_stage(is_new=is_new), ipvs, "nat.snat")
        )

    def ipvs_reply_stages(self, network: NetworkSpec) -> Stages:
        """Return the stages in the load-balancer sandbox that undo the NAT for a reply."""
        return ("conntrack.hit", "ipvs.hit", "nat.snat")


def is_encrypted(network: NetworkSpec) -> bool:
    """Return whether the `encrypted` key or driver option enables IPsec between nodes."""
    return network.encrypted or is_option_enabled(network, "encrypted")


def get_tunnel_protocol(network: NetworkSpec) -> str:
    """Return the overlay's tunnel protocol: "vxlan" (the default) or "geneve"."""
    return str(network.options.get(ENCAPSULATION_OPTION, "vxlan"))
