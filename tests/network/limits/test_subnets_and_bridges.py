"""Tests of overlapping subnets, the MTU of bridges and the memory of docker-proxy."""

from __future__ import annotations

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.network.build import ModelError, build_model
from netsim.network.model.required_ports import list_required_ports
from tests.network.limits.helpers import find_limit, find_limits, model_of, usage

OVERLAY = """nodes: {m: {role: manager}}
swarm: {default_addr_pool: [%s]}
networks: {net: {%s}}
services: {web: {networks: [net]}}
"""


@pytest.mark.parametrize(
    ("pool", "subnet", "other", "path"),
    [
        ("10.0.0.0/8", "10.0.0.0/16", "ingress", "networks.net.subnet"),
        ("10.0.0.0/8", "172.18.5.0/24", "docker_gwbridge", "networks.net.subnet"),
        ("172.17.0.0/16", None, "bridge", "swarm.default_addr_pool"),
    ],
)
def test_overlap_is_a_hard_limit_that_its_fix_removes(
    pool: str, subnet: str | None, other: str, path: str
) -> None:
    text = OVERLAY % (pool, f"subnet: {subnet}" if subnet else "")
    limit = find_limit(text, "subnet-overlap", "net")
    assert (limit.blocks_simulation, limit.detail.params["other"]) == (True, other)
    assert limit.path == path
    with pytest.raises(ModelError, match="SUBNET_OVERLAP"):
        build_model(loads("netsim: 1\n" + text))

    assert limit.fix is not None
    fixed = text.replace(subnet or pool, str(limit.fix.params["subnet"]))
    assert find_limits(fixed, "subnet-overlap") == []


def test_gwbridge_moves_out_of_the_address_pool() -> None:
    """Docker 28.5.2 creates docker_gwbridge after ingress."""
    text = OVERLAY % ("172.18.0.0/16", "")

    assert model_of(text).networks["docker_gwbridge"].subnet == "172.19.0.0/16"
    assert find_limits(text, "subnet-overlap") == []


def test_own_ingress_network_frees_the_subnet_of_the_default_one() -> None:
    text = OVERLAY % ("10.0.0.0/8", "subnet: 10.0.0.0/16}, mesh: {ingress: true")

    assert model_of(text).networks["mesh"].subnet == "10.1.0.0/24"
    assert find_limits(text, "subnet-overlap") == []


@pytest.mark.parametrize(("node", "count"), [("box-1", 1), ("box-2", 0)])
def test_bridges_overlap_only_on_one_node(node: str, count: int) -> None:
    text = f"""nodes: {{box: {{count: 2}}}}
networks: {{a: {{driver: bridge}}, b: {{driver: bridge, subnet: 172.18.1.0/24}}}}
containers: {{x: {{node: box-1, networks: [a]}}, y: {{node: {node}, networks: [b]}}}}
"""
    assert len(find_limits(text, "subnet-overlap")) == count


SMALL_NIC = "nodes: {vm: {nic: {mtu: 1454}}}\ncontainers: {app: {node: vm-1}}\n"


@pytest.mark.parametrize(("fabric", "is_silent"), [("", False), ("fabric: {mtu: 1454}", True)])
def test_bridge_with_a_larger_mtu_than_the_node_is_a_risk(fabric: str, *, is_silent: bool) -> None:
    limit = find_limit(SMALL_NIC + fabric, "bridge-mtu")

    assert limit.status == "risk"
    assert (limit.detail.params["max_bytes"], limit.detail.params["is_silent"]) == (1454, is_silent)
    needed = [port.traffic for port in list_required_ports(model_of(SMALL_NIC + fabric))]
    assert needed == ([] if is_silent else ["icmp"])


def test_lower_mtu_of_the_built_in_bridges_removes_the_risk() -> None:
    assert find_limits(SMALL_NIC + "swarm: {bridge_mtu: 1454}", "bridge-mtu") == []


RELAY = """nodes: {host: {memory: 1GiB, userland_proxy: %s}}
containers: {turn: {node: host-1, networks: [%s], ports: ["60001-61000:60001-61000/udp"]}}
"""


def test_each_port_of_a_range_takes_memory() -> None:
    """A port takes 1.5 MiB."""
    assert usage(find_limit(RELAY % ("true", "bridge"), "memory.proxy")) == (1500, 1024, "exceeded")


@pytest.mark.parametrize("settings", [("false", "bridge"), ("true", "host")])
def test_ports_take_no_memory_without_docker_proxy(settings: tuple[str, str]) -> None:
    assert find_limits(RELAY % settings, "memory.proxy") == []
