"""Overlay networks: a bridge on every node, joined by VXLAN; a load-balancer sandbox on every node.

A VIP is balanced where the client is: its packets go into the node's sandbox, IPVS picks a task and the
source becomes the sandbox, so that the answer comes back through it. With the option ``dsr`` the source stays
and the answer goes straight to the client. ``is_encrypted`` puts ESP around the VXLAN packets between nodes.
"""

from __future__ import annotations

from collections.abc import Iterator

from netsim.network.drivers.base import (
    DEFAULT_MTU_BYTES,
    MTU_OPTION,
    Driver,
    DriverProblem,
    Stages,
    conntrack_stage,
    is_option_enabled,
    mtu_option,
)
from netsim.scenario.schema.networks import NetworkSpec

#: Bytes that VXLAN adds to a packet: inner Ethernet 14, VXLAN 8, UDP 8, IPv4 20. Geneve without options: the same.
ENCAP_BYTES = 50
#: Bytes that ESP adds: SPI 4, sequence 4, IV 8, pad length 1, next header 1, check value 8; the sum is then padded.
ESP_BYTES = 26
ESP_ALIGNMENT_BYTES = 4
ENCAPSULATION_OPTION = "encapsulation"
ENCAPSULATIONS = ("vxlan", "geneve")
DSR_OPTION = "dsr"


class OverlayDriver(Driver):
    """A network over all nodes of the swarm that have an endpoint on it."""

    name = "overlay"
    scope = "swarm"
    supports_services = True
    has_subnet_per_node = False
    has_load_balancer = True
    scenario_keys = frozenset({"encrypted", "attachable", "ingress"})
    options = frozenset({MTU_OPTION, ENCAPSULATION_OPTION, DSR_OPTION, "encrypted"})
    stage_bytes = {
        "vxlan.encap": ENCAP_BYTES,
        "vxlan.decap": -ENCAP_BYTES,
        "geneve.encap": ENCAP_BYTES,
        "geneve.decap": -ENCAP_BYTES,
        "esp.encrypt": ESP_BYTES,
        "esp.decrypt": -ESP_BYTES,
    }

    def validate(self, network: NetworkSpec) -> Iterator[DriverProblem]:
        kind = encapsulation(network)
        if kind not in ENCAPSULATIONS:
            yield DriverProblem(
                ("options", ENCAPSULATION_OPTION), "BAD_VALUE", " or ".join(ENCAPSULATIONS), kind
            )
        if network.ingress and network.internal:
            yield DriverProblem(
                ("internal",),
                "BAD_VALUE",
                "an ingress network with a way to the outside",
                "internal: true",
            )
        if network.ingress and network.attachable:
            yield DriverProblem(
                ("attachable",),
                "BAD_VALUE",
                "an ingress network that is not attachable",
                "attachable: true",
            )

        if network.ingress and is_option_enabled(network, DSR_OPTION):
            expected = "an ingress network whose answers pass the node that was asked, which alone has the port"
            yield DriverProblem(("options", DSR_OPTION), "BAD_VALUE", expected, "dsr")

    def needs_gwbridge(self, network: NetworkSpec) -> bool:
        return not network.internal

    def mtu(self, network: NetworkSpec, nic_mtu: int) -> int:
        """The network's own if it is given. Otherwise that of the underlay, which is taken as 1500 unless the
        option says something else, less what is put around (``maxMTU`` in drivers/overlay/encryption.go)."""
        if network.mtu is not None:
            return network.mtu
        inner = (mtu_option(network) or DEFAULT_MTU_BYTES) - ENCAP_BYTES
        if not is_encrypted(network):
            return inner
        inner -= ESP_BYTES
        return inner - inner % ESP_ALIGNMENT_BYTES

    def reports_path_mtu(self, network: NetworkSpec) -> bool:
        """``skb_tunnel_check_pmtu`` (Linux from 5.9 on: net/ipv4/ip_tunnel_core.c), seen with VXLAN in docs/validation.md."""
        return True

    def reported_mtu(self, network: NetworkSpec, nic_mtu: int) -> int:
        """Of an encrypted overlay, too, VXLAN knows the card's MTU alone: its packets get the mark that leads them to ESP after
        it has looked for their route (mangle's OUTPUT, ``programMangle`` in drivers/overlay/encryption.go)."""
        return nic_mtu - ENCAP_BYTES

    def can_fragment(self, network: NetworkSpec) -> bool:
        """DF is not set on outer packets (``df unset`` is VXLAN's default), seen in docs/validation.md: older kernels cut what
        they do not tell of, and ESP makes packets larger than what was told."""
        return True

    def underlay_mtu(self, network: NetworkSpec, nic_mtu: int) -> int:
        inner = self.mtu(network, nic_mtu)
        if not is_encrypted(network):
            return inner + ENCAP_BYTES
        # What ESP encrypts and pads is the inner frame with VXLAN and UDP headers and ESP's own two last bytes.
        padded = -(-(inner + ENCAP_BYTES - 20 + 2) // ESP_ALIGNMENT_BYTES) * ESP_ALIGNMENT_BYTES
        return padded + ESP_BYTES - 2 + 20

    def hides_flows(self, network: NetworkSpec) -> bool:
        """ESP has no ports, so one receive queue, and its core, gets all that a node sends to another."""
        return is_encrypted(network)

    def isolation_reason(self, network: NetworkSpec, same_node: bool) -> str | None:
        return None

    def local_stages(self, network: NetworkSpec) -> Stages:
        # Never encapsulated nor encrypted on the same node.
        return ("veth", "bridge", "veth")

    def transmit_stages(self, network: NetworkSpec) -> Stages:
        esp = ("gso.segment", "esp.encrypt") if is_encrypted(network) else ()
        return ("veth", "bridge", f"{encapsulation(network)}.encap", *esp)

    def receive_stages(self, network: NetworkSpec) -> Stages:
        esp = ("esp.decrypt",) if is_encrypted(network) else ()
        return (*esp, f"{encapsulation(network)}.decap", "bridge", "veth")

    def vip_stages(self, network: NetworkSpec, new: bool) -> Stages:
        return (*self.local_stages(network), *self.ipvs_stages(network, new))

    def vip_reply_stages(self, network: NetworkSpec) -> Stages:
        return (
            ()
            if is_option_enabled(network, DSR_OPTION)
            else (*self.ipvs_reply_stages(network), *self.local_stages(network))
        )

    def ipvs_stages(self, network: NetworkSpec, new: bool) -> Stages:
        """In the sandbox: IPVS picks the task for a new connection, or knows it."""
        ipvs = "ipvs.new" if new else "ipvs.hit"
        return (
            (conntrack_stage(new), ipvs)
            if is_option_enabled(network, DSR_OPTION)
            else (conntrack_stage(new), ipvs, "nat.snat")
        )

    def ipvs_reply_stages(self, network: NetworkSpec) -> Stages:
        """In the sandbox, on the way back: both rewritings undone."""
        return ("conntrack.hit", "ipvs.hit", "nat.snat")


def is_encrypted(network: NetworkSpec) -> bool:
    """Whether packets between nodes are encrypted, by the word or by Docker's option."""
    return network.encrypted or is_option_enabled(network, "encrypted")


def encapsulation(network: NetworkSpec) -> str:
    """What is put around packets between nodes."""
    return str(network.options.get(ENCAPSULATION_OPTION, "vxlan"))
