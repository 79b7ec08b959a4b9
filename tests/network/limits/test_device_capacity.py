"""Tests of the limits of bridges, VXLAN tables and MTUs."""

import pytest

from tests.network.limits.helpers import SHOP, find_limit, find_limits, usage

#: Arguments: the NIC MTU of the manager and of the worker, and the network's settings.
TWO_NODES = """nodes: {m: {role: manager, nic: {mtu: %d}}, w: {nic: {mtu: %d}}}
networks: {shop: {%s}}
services: {web: {mode: global, networks: [shop]}}
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("count", "status"), [(818, "ok"), (819, "near"), (1023, "near"), (1024, "exceeded")]
)
def test_bridge_has_1023_ports(count: int, status: str) -> None:
    text = "nodes: {m: {role: manager}}\nnetworks: {local: {driver: bridge}}\ncontainers:\n"
    text += "".join(f"  c{i}: {{node: m-1, networks: [local]}}\n" for i in range(count))

    assert usage(find_limit(text, "bridge-ports", "local on m-1")) == (count, 1023, status)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("ports", "used", "status"), [("", 1023, "near"), ("'80:80'", 1024, "exceeded")]
)
def test_ingress_sandbox_uses_a_port_of_docker_gwbridge(ports: str, used: int, status: str) -> None:
    text = """swarm: {default_addr_pool_mask_length: 20}
nodes: {m: {role: manager}}
networks: {shop: {subnet: 10.9.0.0/16}}
services: {web: {replicas: 1023, networks: [shop], ports: [%s]}}
"""

    limit = find_limit(text % ports, "bridge-ports", "docker_gwbridge")

    assert usage(limit) == (used, 1023, status)


def test_neighbor_table_holds_all_endpoints_on_other_nodes() -> None:
    # shop has 10 containers and 8 load balancers. The emptiest node has one of each.
    assert find_limit(SHOP % 1, "neighbors", "shop").used == 10 + 8 - 2


@pytest.mark.slow
@pytest.mark.parametrize(
    ("network", "nic_mtus", "expected"),
    [
        ("", (1500, 1500), (1500, 1500, "ok")),
        ("", (1499, 1499), (1499, 1499, "ok")),
        ("", (1400, 1400), (1400, 1400, "ok")),
        ("encrypted: true", (1500, 1500), (1500, 1500, "ok")),
        ("encrypted: true", (1400, 1400), (1400, 1400, "ok")),
        ("mtu: 1425, encrypted: true", (1500, 1500), (1500, 1500, "ok")),
        ("mtu: 8950", (9000, 9000), (9000, 9000, "ok")),
        ("mtu: 8950", (1500, 1500), (1500, 1500, "ok")),
        ("options: {com.docker.network.driver.mtu: 1400}", (1400, 1400), (1400, 1400, "ok")),
        ("", (1500, 1400), (1500, 1400, "exceeded")),
        ("", (1400, 9000), (1500, 1400, "exceeded")),
        ("mtu: 1350", (1500, 1400), (1400, 1400, "ok")),
        ("encrypted: true", (1500, 1400), (1500, 1400, "exceeded")),
    ],
)
def test_packets_adapt_to_the_senders_mtu_but_not_the_receivers(
    network: str, nic_mtus: tuple[int, int], expected: tuple[int, int, str]
) -> None:
    assert usage(find_limit(TWO_NODES % (*nic_mtus, network), "mtu", "shop on ")) == expected


def test_suggested_mtu_is_the_largest_that_fits() -> None:
    mtu = find_limit(TWO_NODES % (1500, 1400, ""), "mtu", "shop").fix.params["mtu_bytes"]

    assert find_limit(TWO_NODES % (1500, 1400, f"mtu: {mtu}"), "mtu", "shop").status == "ok"
    assert find_limit(TWO_NODES % (1500, 1400, f"mtu: {mtu + 1}"), "mtu", "shop").status != "ok"


@pytest.mark.parametrize(
    ("setting", "nic_mtu", "packet_bytes"), [("", 1400, 1426), ("mtu: 1425", 1500, 1504)]
)
def test_esp_overhead_causes_fragmentation_until_the_suggested_mtu_is_set(
    setting: str, nic_mtu: int, packet_bytes: int
) -> None:
    text = TWO_NODES % (nic_mtu, nic_mtu, "encrypted: true, %s")

    limit = find_limit(text % setting, "fragments")

    assert usage(limit) == (packet_bytes, nic_mtu, "risk")
    assert find_limits(text % f"mtu: {limit.fix.params['mtu_bytes']}", "fragments") == []


@pytest.mark.parametrize(("network", "nic_mtu"), [("", 1400), ("encrypted: true", 1500)])
def test_packets_that_fit_after_path_mtu_discovery_are_not_fragmented(
    network: str, nic_mtu: int
) -> None:
    assert find_limits(TWO_NODES % (nic_mtu, nic_mtu, network), "fragments") == []


@pytest.mark.parametrize(
    ("kernel", "is_affected"),
    [
        ("4.4", False),
        ("4.9", True),
        ("4.11", False),
        ("4.12", True),
        ("4.13", True),
        ("4.14", False),
    ],
)
def test_kernels_that_drop_encrypted_gso_packets_are_reported(
    kernel: str, *, is_affected: bool
) -> None:
    """Linux 4.13.9 fell from 113 MB/s to 262 kB/s (coreos/bugs#2294). 73b9fc49b4c0 fixed it."""
    text = """nodes: {n: {role: manager, count: 2, kernel: %s}}
networks: {safe: {encrypted: true}, open: {}}
services: {web: {networks: [safe, open], mode: global}}
"""

    limits = find_limits(text % kernel, "encrypted-gso")

    assert [limit.where for limit in limits] == (["safe on n-1"] if is_affected else [])


@pytest.mark.parametrize(("count", "status"), [(1, "ok"), (2, "exceeded")])
def test_passthru_allows_one_container_per_node(count: int, status: str) -> None:
    text = """nodes: {m: {role: manager}}
networks: {lan: {driver: macvlan, parent: eth0, mode: passthru}}
containers:
"""
    text += "".join(f"  c{i}: {{node: m-1, networks: [lan]}}\n" for i in range(count))

    assert usage(find_limit(text, "passthru", "lan")) == (count, 1, status)
