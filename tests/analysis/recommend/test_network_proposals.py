"""The proposals for links, ports, networks and the kernel."""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.analysis.inputs.loading import load
from netsim.analysis.recommend.proposals.network import propose_common_network
from tests.analysis.recommend.small_swarm import (
    HOST_PORT,
    explain,
    list_changes,
    list_values,
    propose,
    read_settings,
)
from tests.results.made_up import make_busy_run

RACKS = "{m: {role: manager, count: 2, labels: {rack: [a, b]}}}"
COPY = "{copy: {from: web, to: api, bulk: 1GB, flows: 4}}"
OVERLAY = {"web": "networks: [a]", "api": "networks: [a]", "networks": "{a: {}, unused: {}}"}


@pytest.mark.parametrize(
    ("old", "scale", "new"),
    [
        ("40Gbit", 1.1, "100Gbit"),
        ("1Gbit", 5, "5Gbit"),
        ("1Gbit", 5.1, "10Gbit"),
        ("10Mbit", 2, "100Mbit"),
    ],
)
def test_nic_gets_the_next_standard_rate_that_is_half_as_fast_again(
    old: str, scale: float, new: str
) -> None:
    assert list_values("nic_rate", "", "app-1", scale=scale, app=f"nic: {{rate: {old}}}") == [new]


@pytest.mark.parametrize(("scale", "new_gbit"), [(0.8, 6), (3.2, 12)])
def test_fabric_gets_a_whole_multiple_of_its_rate(scale: float, new_gbit: int) -> None:
    parts = {"nodes": RACKS, "fabric": "{leaf_spine: {uplink: 3Gbit}}", "scale": scale}

    settings, shown = explain("fabric_rate", where="fabric", **parts)

    assert settings == {"fabric.leaf_spine.uplink": f"{new_gbit}Gbit"}
    assert (shown["old_bps"], shown["new_bps"]) == (3e9, new_gbit * 1e9)
    assert not propose("fabric_rate", where="m-1", **parts)


def test_transfer_is_split_only_if_its_connections_were_the_limit() -> None:
    assert list_values("flows", where="api", scale=2.1, limit={}, load=COPY) == [9]
    assert not propose("flows", where="api", load=COPY)
    assert not propose("flows", where="web", limit={}, load=COPY)


def test_offloads_that_were_turned_off_come_back() -> None:
    (offloads,) = list_values("offloads", app="nic: {offloads: [lro, tso]}")

    assert {"lro", "tso", "gso", "gro", "rx-checksum", "tx-checksum"} <= set(offloads)
    assert not propose("offloads")


@pytest.mark.parametrize(
    ("web", "code", "mesh_bytes", "is_proposed"),
    [
        ("mode: global", "link", 900, True),
        ("mode: global", "link", 0, False),
        ("mode: global", "port_reuse", 0, True),
        ("mode: global", "virtual_network", 0, True),
        ("replicas: 4", "link", 900, False),
        ("replicas: 6", "link", 900, False),
    ],
)
def test_host_mode_needs_a_detour_and_one_task_on_each_of_the_five_nodes(
    web: str, code: str, mesh_bytes: int, *, is_proposed: bool
) -> None:
    run = make_busy_run(mesh_bytes={"app-1": mesh_bytes})

    ports = list_values("host_mode", web, code=code, run=run)

    assert ports == [{"published": 80, "target": 80, "mode": "host"}] * is_proposed


def test_routing_mesh_replaces_the_host_port_of_a_replicated_service() -> None:
    assert propose("routing_mesh", port=HOST_PORT) == [{"web.ports[0].mode": "ingress"}]
    assert not propose("routing_mesh", "mode: global", port=HOST_PORT)


def test_subnet_grows_in_place_up_to_a_prefix_of_8() -> None:
    parts = OVERLAY | {"networks": "{a: {subnet: 20.0.0.0/10}}"}

    assert list_values("subnet", where="a", **parts) == ["20.0.0.0/9", "20.0.0.0/8"]


def test_port_is_opened_on_all_nodes_that_block_it() -> None:
    faults = """[{at: 1s, block: app-1, traffic: vxlan}, {at: 2s, block: app-2, traffic: gossip},
        {at: 3s, block: app-3, traffic: vxlan}]"""

    (change,) = list_changes("open_firewall", where="app-1", faults=faults)

    assert list(read_settings(change).items()) == [("faults[2]", None), ("faults[0]", None)]
    assert change.title.params == {"nodes": ("app-1", "app-3"), "traffic": ("vxlan",)}


def test_nodes_behind_nat_get_endpoints_if_the_vpn_restarts() -> None:
    faults = "[{at: 1s, crash: app-1}, {at: 2s, restart_vpn: manager-1}]"
    parts = {"app": "behind_nat: true", "underlay": "{vpn: wireguard}", "faults": faults}

    assert explain("open_firewall", where="manager-1", **parts)[0] == {
        "nodes.app.behind_nat": False
    }
    assert not propose("open_firewall", where="app-1", **parts)


def test_node_without_ipvs_gets_it() -> None:
    assert {"nodes.app.ipvs": True} in propose("unblock", app="ipvs: false")


@pytest.mark.parametrize(("fault", "expected"), [("switch_down: spine-1", [4]), ("crash: m-1", [])])
def test_spine_is_added_only_if_one_fails(fault: str, expected: list[int]) -> None:
    fabric = "{leaf_spine: {spines: 3}}"

    assert (
        list_values("spines", nodes=RACKS, fabric=fabric, faults=f"[{{at: 1s, {fault}}}]")
        == expected
    )


@pytest.mark.parametrize(
    "parts",
    [
        {"app": "machine: aws/c5.large, nic: {mtu: 1500}"},
        {"underlay": "{mtu: 1500}"},
        {"underlay": "{vpn: wireguard}"},
        {"fabric": "{wan: {label: rack, latency: 5ms, rate: 1Gbit}}", "nodes": RACKS},
    ],
    ids=["cloud", "underlay", "vpn", "wan"],
)
def test_jumbo_frames_need_a_network_of_ones_own(parts: dict[str, str]) -> None:
    assert not propose("larger_mtu", where="copy", load=COPY, **OVERLAY, **parts)


def test_full_link_gets_a_larger_mtu_only_for_a_transfer_whose_nics_allow_it() -> None:
    jumbo = "{m: {role: manager, count: 2, nic: {mtu: 9000}}}"
    cause = OVERLAY | {"where": "m-1", "code": "link"}

    assert propose("larger_mtu", load=COPY, nodes=jumbo, **cause) == [{"networks.a.mtu": 8950}]
    assert not propose("larger_mtu", load=COPY, nodes=RACKS, **cause)
    assert not propose("larger_mtu", nodes=jumbo, **cause)


def test_caller_joins_the_smallest_network_of_its_callee(tmp_path: Path) -> None:
    (tmp_path / "stack.yml").write_text("""services:
  api: {image: orders, environment: {DATABASE_URL: "postgres://db/orders"}, networks: [front]}
  db: {image: postgres:17, networks: [tools, data]}
  admin: {image: admin, networks: [tools]}
networks: {front: {}, tools: {}, data: {}}
""")
    scenario = load(tmp_path / "stack.yml")

    (change,) = propose_common_network(scenario, "api")

    assert read_settings(change) == {"api.networks": ["front", "data"]}
    assert not list(propose_common_network(scenario, "admin"))
