"""Docker's ordering of a container's networks, for the default route and for DNS lookups."""

from __future__ import annotations

from collections.abc import Iterable

from netsim.network.drivers.registry import GWBRIDGE_NAME, get_network_driver
from netsim.scenario.schema.networks import NetworkSpec


def choose_gateway_network(attachments: Iterable[tuple[str, NetworkSpec, int]]) -> str | None:
    """Choose the network that provides a container's default route.

    Docker takes the first network with a gateway, ordered by priority and then by name
    (`Endpoint.Less` in daemon/libnetwork/sandbox.go). A dual-stack network wins regardless of that
    order (moby#51999; measured on 20.10.24 and 28.5.2). If no network has a gateway, Docker adds
    docker_gwbridge for networks that need it (`needDefaultGW` in default_gateway.go).

    Args:
        attachments: The name, specification and gateway priority of each of its networks.

    Returns:
        The name of the network, or None if the container has no default route.
    """
    ranked = sorted(attachments, key=lambda item: (not item[1].ipv6, -item[2], item[0]))
    for name, network, _ in ranked:
        if get_network_driver(name, network).provides_gateway(network):
            return name
    if any(
        get_network_driver(name, network).needs_gwbridge(network) for name, network, _ in ranked
    ):
        return GWBRIDGE_NAME
    return None


def sort_networks_in_dns_search_order(
    attachments: Iterable[tuple[str, NetworkSpec, int]], *, is_swarm_mode: bool
) -> list[str]:
    """Sort a container's networks in the order in which the embedded DNS server searches them.

    The order is by priority, then non-internal first, then those with a gateway, then by name
    (`Endpoint.Less` in daemon/libnetwork/sandbox.go).

    Args:
        attachments: The name, specification and gateway priority of each of its networks.
        is_swarm_mode: Whether swarm-scoped networks come before all others (`ResolveName`).
    """

    def sort_key(item: tuple[str, NetworkSpec, int]) -> tuple[bool, int, bool, bool, str]:
        name, network, priority = item
        driver = get_network_driver(name, network)
        local = is_swarm_mode and driver.scope != "swarm"
        return local, -priority, network.internal, not driver.provides_gateway(network), name

    return [name for name, _, _ in sorted(attachments, key=sort_key)]
