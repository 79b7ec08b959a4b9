"""The bridge driver, for user-defined bridges and the default bridge docker0.

A bridge is local to one node. Its containers can reach each other unless `icc` is off. They reach
external hosts through masquerading unless the network is internal, and external hosts reach them
through published ports.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from typing_extensions import override

from netsim.network.devices import Bridge, Veth
from netsim.network.devices.base import Devices
from netsim.network.devices.nat import Conntrack, Nat, Router
from netsim.network.drivers.base import (
    MTU_OPTION,
    Driver,
    DriverProblem,
    is_option_enabled,
)
from netsim.scenario.engine_versions import get_engine_behavior_value
from netsim.scenario.problems import format_yaml_value
from netsim.scenario.schema.networks import NetworkSpec

INTER_CONTAINER_TRAFFIC_OPTION = "com.docker.network.bridge.enable_icc"
MASQUERADE_OPTION = "com.docker.network.bridge.enable_ip_masquerade"
GATEWAY_MODE_OPTION = "com.docker.network.bridge.gateway_mode_ipv4"
GATEWAY_MODES = ("nat", "nat-unprotected", "routed", "isolated")


class BridgeDriver(Driver):
    """Driver of user-defined bridge networks."""

    name = "bridge"
    publishes_ports = True
    scenario_keys = frozenset({"icc"})
    options = frozenset(
        {
            MTU_OPTION,
            INTER_CONTAINER_TRAFFIC_OPTION,
            MASQUERADE_OPTION,
            GATEWAY_MODE_OPTION,
            "com.docker.network.bridge.name",
        }
    )

    @override
    def validate(self, network: NetworkSpec) -> Iterator[DriverProblem]:
        mode = get_bridge_gateway_mode(network)
        if mode not in GATEWAY_MODES:
            yield DriverProblem(
                ("options", GATEWAY_MODE_OPTION),
                "BAD_VALUE",
                f"unknown gateway mode {format_yaml_value(mode)}",
                f"valid modes: {', '.join(GATEWAY_MODES)}",
            )
        if mode == "isolated" and not network.internal:
            yield DriverProblem(
                ("options", GATEWAY_MODE_OPTION),
                "BAD_VALUE",
                'gateway mode "isolated" is only valid for an internal network',
                'set "internal: true" on the network',
            )

    @override
    def provides_gateway(self, network: NetworkSpec) -> bool:
        return not network.internal

    @override
    def isolation_reason(self, network: NetworkSpec, *, same_node: bool) -> str | None:
        if not same_node:
            return "is a bridge, which is local to each node; use an overlay network"
        if network.icc and is_option_enabled(network, INTER_CONTAINER_TRAFFIC_OPTION, default=True):
            return None
        return 'has "icc" set to false, which blocks traffic between its containers; set it to true'

    @override
    def host_isolation_reason(self, network: NetworkSpec) -> str | None:
        return (
            'is isolated from the node; remove its gateway mode "isolated"'
            if get_bridge_gateway_mode(network) == "isolated"
            else None
        )

    @override
    def local_devices(self, network: NetworkSpec) -> Devices:
        return (Veth(), Bridge(), Veth())

    @override
    def egress_devices(self, network: NetworkSpec) -> Devices:
        return (Veth(), Bridge(), Nat("snat") if masquerades(network) else Router())

    @override
    def published_port_devices(self, network: NetworkSpec) -> Devices:
        has_nat = get_bridge_gateway_mode(network) != "routed"
        return (Veth(), Bridge(), Nat("dnat") if has_nat else Router())

    @override
    def host_devices(self, network: NetworkSpec) -> Devices:
        return (Veth(), Bridge(), Conntrack())


class DefaultBridgeDriver(BridgeDriver):
    """Driver of Docker's default bridge network (docker0).

    Containers on this network cannot resolve each other by name. Unlike other bridges, it exists on
    every node, so Swarm services can attach to it.
    """

    supports_services = True
    has_dns = False


def get_bridge_gateway_mode(network: NetworkSpec) -> str:
    """Return the bridge's IPv4 gateway mode: nat, nat-unprotected, routed or isolated."""
    return str(network.options.get(GATEWAY_MODE_OPTION, "nat"))


def masquerades(network: NetworkSpec) -> bool:
    """Return whether a bridge's containers reach other hosts with the address of their node."""
    is_enabled = is_option_enabled(network, MASQUERADE_OPTION, default=True)
    return is_enabled and get_bridge_gateway_mode(network) != "routed"


def remove_unsupported_gateway_mode(network: NetworkSpec, releases: Iterable[str]) -> NetworkSpec:
    """Return a bridge's settings without a gateway mode that Docker Engine does not support.

    `releases` are Docker Engine versions. If any of them supports the network's gateway mode, the
    settings are returned unchanged.
    """
    mode = get_bridge_gateway_mode(network)
    if mode == "nat" or any(
        mode in get_engine_behavior_value("gateway_modes", r) for r in releases
    ):
        return network
    options = {key: value for key, value in network.options.items() if key != GATEWAY_MODE_OPTION}
    return network.model_copy(update={"options": options})


def sets_gateway_mode_or_masquerade(network: NetworkSpec) -> bool:
    """Return whether a bridge's driver options set its gateway mode or IP masquerading."""
    return GATEWAY_MODE_OPTION in network.options or MASQUERADE_OPTION in network.options


def drops_replies_from_other_hosts(network: NetworkSpec, release: str) -> bool:
    """Return whether a bridge's containers get no replies because masquerading is turned off.

    Replies are then addressed to the container itself. In the gateway mode "nat", newer releases of
    Docker Engine drop such packets before conntrack sees them.
    """
    return (
        get_bridge_gateway_mode(network) == "nat"
        and not is_option_enabled(network, MASQUERADE_OPTION, default=True)
        and get_engine_behavior_value("drops_direct_access", release)
    )
