"""Bridge networks: user-defined ones, and docker0, the network of containers that name none.

A bridge belongs to one node. Its containers reach each other through it unless ``icc`` is off, the world by
masquerading unless it is internal, and are reached at the ports that they publish.
"""

from __future__ import annotations

from collections.abc import Iterator

from netsim.network.drivers.base import (
    MTU_OPTION,
    Driver,
    DriverProblem,
    Stages,
    conntrack_stage,
    is_option_enabled,
)
from netsim.scenario.schema.networks import NetworkSpec

#: A bridge numbers its ports with 10 bits and keeps 0 for itself (Linux: net/bridge/br_private.h).
MAX_BRIDGE_PORTS = 1023
ICC_OPTION = "com.docker.network.bridge.enable_icc"
MASQUERADE_OPTION = "com.docker.network.bridge.enable_ip_masquerade"
GATEWAY_MODE_OPTION = "com.docker.network.bridge.gateway_mode_ipv4"
GATEWAY_MODES = ("nat", "nat-unprotected", "routed", "isolated")


class BridgeDriver(Driver):
    """A user-defined bridge."""

    name = "bridge"
    publishes_ports = True
    scenario_keys = frozenset({"icc"})
    options = frozenset(
        {
            MTU_OPTION,
            ICC_OPTION,
            MASQUERADE_OPTION,
            GATEWAY_MODE_OPTION,
            "com.docker.network.bridge.name",
        }
    )

    def validate(self, network: NetworkSpec) -> Iterator[DriverProblem]:
        mode = gateway_mode(network)
        if mode not in GATEWAY_MODES:
            yield DriverProblem(
                ("options", GATEWAY_MODE_OPTION),
                "BAD_VALUE",
                f"one of {', '.join(GATEWAY_MODES)}",
                mode,
            )
        if mode == "isolated" and not network.internal:
            yield DriverProblem(
                ("options", GATEWAY_MODE_OPTION),
                "BAD_VALUE",
                "internal: true with the mode isolated",
                mode,
            )

    def provides_gateway(self, network: NetworkSpec) -> bool:
        return not network.internal

    def isolation_reason(self, network: NetworkSpec, same_node: bool) -> str | None:
        if not same_node:
            return "is a bridge of one node"
        open_ = network.icc and is_option_enabled(network, ICC_OPTION, True)
        return None if open_ else "has icc: false, which drops what its containers send each other"

    def host_isolation_reason(self, network: NetworkSpec) -> str | None:
        return "is isolated from its node" if gateway_mode(network) == "isolated" else None

    def local_stages(self, network: NetworkSpec) -> Stages:
        return ("veth", "bridge", "veth")

    def egress_stages(self, network: NetworkSpec, new: bool) -> Stages:
        return (
            "veth",
            "bridge",
            conntrack_stage(new),
            *self._nat(network, "nat.snat"),
            "ip.forward",
        )

    def egress_reply_stages(self, network: NetworkSpec) -> Stages:
        return ("conntrack.hit", *self._nat(network, "nat.snat"), "ip.forward", "bridge", "veth")

    def published_port_stages(self, network: NetworkSpec, new: bool) -> Stages:
        return (
            conntrack_stage(new),
            *self._nat(network, "nat.dnat"),
            "ip.forward",
            "bridge",
            "veth",
        )

    def published_port_reply_stages(self, network: NetworkSpec) -> Stages:
        return ("veth", "bridge", "conntrack.hit", *self._nat(network, "nat.dnat"), "ip.forward")

    def to_host_stages(self, network: NetworkSpec, new: bool) -> Stages:
        return ("veth", "bridge", conntrack_stage(new))

    def from_host_stages(self, network: NetworkSpec, new: bool) -> Stages:
        return (conntrack_stage(new), "bridge", "veth")

    def _nat(self, network: NetworkSpec, stage: str) -> Stages:
        """The rewriting, unless addresses are routed as they are."""
        if gateway_mode(network) == "routed":
            return ()
        return (
            ()
            if stage == "nat.snat" and not is_option_enabled(network, MASQUERADE_OPTION, True)
            else (stage,)
        )


class DefaultBridgeDriver(BridgeDriver):
    """docker0. Its containers have addresses but no names, except those that legacy links write down. A swarm lets services
    attach to it, as it is on every node under one name."""

    supports_services = True
    has_dns = False


def gateway_mode(network: NetworkSpec) -> str:
    """How the bridge passes packets to and from the outside: nat, nat-unprotected, routed or isolated."""
    return str(network.options.get(GATEWAY_MODE_OPTION, "nat"))
