"""Tests of Docker's order of a container's networks, for DNS and for the default route."""

from __future__ import annotations

import pytest

from netsim.network.drivers.gateway import choose_gateway_network, sort_networks_in_dns_search_order
from netsim.scenario.schema.networks import NetworkSpec

BRIDGE = NetworkSpec(driver="bridge")
OVERLAY = NetworkSpec(driver="overlay", attachable=True)
#: Observed on Docker 20.10.24 in swarm mode, with the bridges aa and zz and the overlays ov and ow.
#: Each row has a container's networks, the one that resolves a name, and that of its default route.
OBSERVED = [
    ("zz", "zz", "zz"),
    ("zz ow", "ow", "zz"),
    ("zz ow aa", "ow", "aa"),
    ("zz ow aa ov", "ov", "aa"),
    ("zz ow ov", "ov", "zz"),
    ("ow ov", "ov", "docker_gwbridge"),
    ("ov", "ov", "docker_gwbridge"),
    ("ov zz", "ov", "zz"),
]


def attachments(names: str) -> list[tuple[str, NetworkSpec, int]]:
    return [(name, OVERLAY if name.startswith("o") else BRIDGE, 0) for name in names.split()]


@pytest.mark.parametrize(("networks", "dns_network", "route_network"), OBSERVED)
def test_dns_and_default_route_match_docker(
    networks: str, dns_network: str, route_network: str
) -> None:
    assert (
        sort_networks_in_dns_search_order(attachments(networks), is_swarm_mode=True)[0]
        == dns_network
    )
    assert choose_gateway_network(attachments(networks)) == route_network


def test_dns_order_puts_high_priority_first_and_internal_networks_last() -> None:
    internal = NetworkSpec(driver="bridge", internal=True)
    networks = [("aa", BRIDGE, 0), ("bb", BRIDGE, 1), ("cc", internal, 0)]

    assert sort_networks_in_dns_search_order(networks, is_swarm_mode=True) == ["bb", "aa", "cc"]


def test_dns_order_prefers_a_gateway_to_an_overlay_without_swarm_mode() -> None:
    assert sort_networks_in_dns_search_order(attachments("ov aa"), is_swarm_mode=False) == [
        "aa",
        "ov",
    ]
