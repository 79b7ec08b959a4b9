"""The overlay driver: a bridge on each node, joined by VXLAN tunnels.

Traffic to a VIP is load-balanced on the client's node. It enters the node's load-balancer sandbox,
where IPVS selects a task and source NAT makes the reply return the same way. With the `dsr` option
there is no source NAT, and the reply goes directly to the client. An encrypted overlay wraps the
VXLAN packets between nodes in IPsec ESP.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from typing_extensions import override

from netsim.network.devices import Bridge, IpsecTunnel, Ipvs, Veth
from netsim.network.devices.base import Devices
from netsim.network.devices.nat import ConntrackLookup
from netsim.network.devices.vxlan import GeneveTunnel, VxlanTunnel
from netsim.network.drivers.base import (
    DEFAULT_MTU_BYTES,
    MTU_OPTION,
    Driver,
    DriverProblem,
    parse_mtu_option,
)
from netsim.scenario.problems import format_yaml_value, join_quoted
from netsim.scenario.schema.networks import NetworkSpec

ENCAPSULATION_OPTION = "encapsulation"
TUNNELS_BY_PROTOCOL = {"vxlan": VxlanTunnel(), "geneve": GeneveTunnel()}
DIRECT_SERVER_RETURN_OPTION = "dsr"
VNI_OPTION = "com.docker.network.driver.overlay.vxlanid_list"


class OverlayDriver(Driver):
    """Driver of overlay networks, which span all nodes that have an endpoint on them."""

    name = "overlay"
    scope = "swarm"
    supports_services = True
    has_subnet_per_node = False
    has_load_balancer = True
    scenario_keys = frozenset({"encrypted", "attachable", "ingress"})
    options = frozenset(
        {MTU_OPTION, ENCAPSULATION_OPTION, DIRECT_SERVER_RETURN_OPTION, VNI_OPTION, "encrypted"}
    )

    @override
    def validate(self, network: NetworkSpec) -> Iterator[DriverProblem]:
        kind = get_tunnel_protocol(network)
        if kind not in TUNNELS_BY_PROTOCOL:
            yield DriverProblem(
                ("options", ENCAPSULATION_OPTION),
                "BAD_VALUE",
                f"unknown encapsulation {format_yaml_value(kind)}",
                f"use {join_quoted(TUNNELS_BY_PROTOCOL, 'or')}",
            )
        if not re.fullmatch(r"(\d{1,8}(,\d{1,8})*)?", str(network.options.get(VNI_OPTION, ""))):
            problem = "the VXLAN IDs are not numbers, so no task starts on the network"
            yield DriverProblem(
                ("options", VNI_OPTION), "BAD_VALUE", problem, "write them as in 4097,4098"
            )
        for key in ("internal", "attachable"):
            if network.ingress and getattr(network, key):
                problem = f"an ingress network cannot be {key}"
                yield DriverProblem((key,), "BAD_VALUE", problem, f'remove "{key}"')
        if network.ingress and has_direct_return(network):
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
        mtu_bytes = parse_mtu_option(network) or DEFAULT_MTU_BYTES
        for device in reversed(self.underlay_devices(network)):
            mtu_bytes = device.inner_mtu_bytes(mtu_bytes)
        return mtu_bytes

    @override
    def isolation_reason(self, network: NetworkSpec, *, same_node: bool) -> str | None:
        return None

    @override
    def local_devices(self, network: NetworkSpec) -> Devices:
        # Traffic within a node is neither encapsulated nor encrypted.
        return (Veth(), Bridge(), Veth())

    @override
    def underlay_devices(self, network: NetworkSpec) -> Devices:
        # `validate` reports an unknown protocol, but other checks may need the MTU first.
        tunnel = TUNNELS_BY_PROTOCOL.get(get_tunnel_protocol(network), VxlanTunnel())
        devices = (Veth(), Bridge(), tunnel, ConntrackLookup())
        return (*devices, IpsecTunnel()) if is_encrypted(network) else devices

    @override
    def vip_devices(self, network: NetworkSpec) -> Devices:
        return (*self.local_devices(network), Ipvs(direct_return=has_direct_return(network)))


def has_direct_return(network: NetworkSpec) -> bool:
    """Return whether tasks reply past the load balancer. The option's value does not count."""
    return DIRECT_SERVER_RETURN_OPTION in network.options


def list_requested_vnis(network: NetworkSpec) -> list[int]:
    """Return the VXLAN IDs that a network asks for. It uses one for each of its subnets."""
    texts = str(network.options.get(VNI_OPTION, "")).split(",")
    return [int(text) for text in texts if text.isdecimal()][: 1 + len(network.extra_subnets)]


def without_encryption(network: NetworkSpec) -> NetworkSpec:
    """Return a network's settings with IPsec turned off."""
    options = {key: value for key, value in network.options.items() if key != "encrypted"}
    return network.replace(encrypted=False, options=options)


def is_encrypted(network: NetworkSpec) -> bool:
    """Return whether the `encrypted` key or driver option enables IPsec between nodes."""
    return network.encrypted or "encrypted" in network.options  # Its value does not count.


def get_tunnel_protocol(network: NetworkSpec) -> str:
    """Return the overlay's tunnel protocol: "vxlan" (the default) or "geneve"."""
    return str(network.options.get(ENCAPSULATION_OPTION, "vxlan"))
