"""The limits on addresses, ports of bridges, neighbor tables and published ports."""

from __future__ import annotations

import pytest

from netsim.core.messages import message
from netsim.network.limits.addresses import suggest_subnet
from netsim.network.limits.base import (
    busiest_node_per_group,
    make_limit,
    scenario_key_path_of_network,
)
from netsim.network.limits.neighbors import count_neighbor_entries
from tests.network.limits.edges import ONE_NODE, amounts, build, find, managers, row, used

#: The subnet has 14 addresses. Arguments: the nodes, and the keys of web.
SMALL = """nodes: {%s}
networks: {net: {subnet: 10.9.0.0/28}}
services: {web: {networks: [net], %s}}
"""
THREE = "m: {role: manager, count: 3}"


def test_status_follows_from_the_usage() -> None:
    text = message("limit.single_spine")
    soft, hard = (
        [
            make_limit("id", "here", n, 100, ("a", 1), text, text, is_hard=x)
            for n in (80, 81, 100, 101)
        ]
        for x in (False, True)
    )

    assert [each.status for each in soft] == ["ok", "near", "near", "risk"]
    assert [each.blocks_simulation for each in soft + hard] == [False] * 7 + [True]
    assert [each.fix for each in soft] == [None, text, text, text]
    assert (soft[0].usage, soft[0].used_at_load, soft[0].is_assumed) == (0.8, 80, False)
    assert make_limit("id", "here", 3, None, (), text).usage == 0


def test_limit_has_its_usage_at_the_worst_peak() -> None:
    text = """external: {api: {rate_limit: {rate: 50/s}}}
services: {web: {}}
load:
  early: {from: web, to: api, rate: {poisson: [[0s, 30/s], [9s, 0/s]]}}
  late: {from: web, to: api, rate: {poisson: [[0s, 0/s], [9s, 20/s]]}}
"""
    assert used(ONE_NODE + text, "external-rate") == [30]


def test_each_group_is_represented_by_its_busiest_node() -> None:
    model = build("nodes: {m: {role: manager, count: 3}, idle: {}, w: {}}")

    found = busiest_node_per_group(model, {"m-1": 1, "m-2": 5, "m-3": 2, "idle-1": 0, "w-1": 3})

    assert [(node.name, usage) for node, usage in found] == [("m-2", 5), ("w-1", 3)]


def test_built_in_network_is_located_at_something_that_uses_it() -> None:
    model = build(SMALL % (THREE, "ports: ['80:80']") + "containers: {box: {node: m-1}}")
    plain = build(ONE_NODE + "services: {web: {}}")
    names = ("net", "ingress", "docker_gwbridge", "bridge", "host")

    assert [scenario_key_path_of_network(model, name) for name in names] == [
        ("networks", "net"),
        ("services", "web", "ports"),
        ("services", "web", "networks"),
        ("containers", "box"),
        ("nodes",),
    ]
    assert scenario_key_path_of_network(plain, "bridge") == ("services", "web")


def test_only_networks_in_use_are_listed_with_their_fullest_subnet() -> None:
    limits = find(SMALL % (THREE, "replicas: 4"), "addresses")

    assert list(map(row, limits)) == [
        ("docker_gwbridge on m-1", 1 + 1 + 2, 65_534, "ok", "services.web.networks"),
        ("net", 1 + 1 + 3 + 4, 14, "ok", "networks.net.subnet"),
    ]
    assert (limits[1].detail.params["vips"], limits[1].detail.params["load_balancers"]) == (1, 3)


def test_suggested_subnet_is_the_smallest_that_fits() -> None:
    model = build(SMALL % (THREE, ""))

    fixes = [suggest_subnet(model, model.networks["net"], count) for count in (14, 15, 30, 31)]

    assert [fix and fix.params["prefix_length"] for fix in fixes] == [None, 27, 27, 26]
    pool_fix = suggest_subnet(model, model.networks["ingress"], 255)
    assert pool_fix == message("limit.fix_address_pool", prefix_length=23)


def test_update_needs_addresses_only_on_the_networks_of_its_service() -> None:
    """The service has one task, so its batch is smaller than the parallelism."""
    text = SMALL % (THREE, "update_config: {order: start-first, parallelism: 2}, ports: [%s]")
    host_port = "{published: 80, target: 80, mode: host}"

    assert list(map(row, find(text % "'80:80'", "addresses.update"))) == [
        ("ingress", 1 + 1 + 3 + 1 + 1, 254, "ok", "services.web.update_config"),
        ("net", 1 + 1 + 1 + 1 + 1, 14, "ok", "services.web.update_config"),
    ]
    assert [each.where for each in find(text % host_port, "addresses.update")] == ["net"]


def test_scaling_is_certain_to_fail_only_if_the_tasks_alone_do_not_fit() -> None:
    """At first, 4 addresses are in use. Two more nodes may need a load balancer."""
    text = SMALL % (THREE, "") + "operations: [{at: 1s, scale: {web: %d}}]"

    (limit,) = find(text % 11, "addresses.scale")

    assert row(limit) == ("net", 4 + 10 + 2, 14, "risk", "operations[0].scale.web")
    params = limit.detail.params
    assert (params["extra_tasks"], params["extra_load_balancers"]) == (10, 2)
    assert amounts(text % 12, "addresses.scale") == [(17, 14, "exceeded")]
    assert used(text % 2, "addresses.scale") == [4 + 1 + 1]
    assert not find(text % 1, "addresses.scale")
    plain = (text % 3).replace("networks: [net], ", "")
    assert not find(plain, "addresses.scale")


def test_tasks_are_replaced_after_three_heartbeats_if_a_quorum_is_left() -> None:
    text = SMALL % (THREE, "replicas: 9") + "faults: [{at: 1s, kill_task: web}, %s]"

    (limit,) = find(text % "{at: 1s, crash: m-1}", "addresses.lost")

    assert row(limit) == ("net", 14 + 3, 14, "exceeded", "faults[1]")
    assert (limit.detail.params["extra_tasks"], limit.blocks_simulation) == (3, False)
    assert amounts(text % "{crash: m-1, for: 16s}", "addresses.lost") == [(17, 14, "risk")]
    assert not find(text % "{crash: m-1, for: 15s}", "addresses.lost")
    assert not find(text % "{crash: m-1}, {crash: m-2}", "addresses.lost")
    assert not find(text.replace("replicas: 9", "mode: global") % "{crash: m-1}", "addresses.lost")
    assert not find(text % "{crash: m-1}", "single-point.addresses")


@pytest.mark.slow
def test_subnet_needs_spare_addresses_for_the_tasks_of_its_fullest_node() -> None:
    text = SMALL % (THREE, "replicas: %d")

    (limit,) = find(text % 7, "single-point.addresses")

    assert row(limit) == ("net without m-1", 5 + 7 + 3, 14, "risk", "networks.net")
    assert used(text % 9, "single-point.addresses") == [5 + 9 + 3]
    assert not find(text % 10, "single-point.addresses")  # It is too small anyway.
    no_vip = SMALL % (THREE, "replicas: 7, endpoint_mode: dnsrr")
    assert not find(no_vip, "single-point.addresses")
    no_quorum = SMALL % ("m: {role: manager, count: 2}", "replicas: 9")
    assert not find(no_quorum, "single-point.addresses")


def test_overlap_names_the_network_to_move() -> None:
    text = (SMALL % (THREE, "")).replace("10.9.0.0/28", "172.17.0.0/24")

    (limit,) = find(text, "subnet-overlap")

    assert row(limit) == ("net", 2, 1, "exceeded", "networks.net.subnet")
    assert (limit.detail.params["other"], limit.detail.params["is_overlay"]) == ("bridge", True)
    assert limit.fix.params == {"network": "net", "subnet": "10.128.0.0/24"}


def test_bridge_has_a_port_for_each_endpoint_and_for_the_tunnel() -> None:
    text = SMALL % ("m: {role: manager, count: %d}", "replicas: 3, ports: ['80:80']")

    alone, spread = ({x.where: x.used for x in find(text % n, "bridge-ports")} for n in (1, 2))

    assert alone == {"ingress on m-1": 4, "docker_gwbridge on m-1": 4, "net on m-1": 4}
    assert spread == {"ingress on m-1": 4, "docker_gwbridge on m-1": 3, "net on m-1": 4}


def test_broadcast_reaches_one_port_more_than_the_backlog_holds() -> None:
    text = "nodes: {m: {}}\ncontainers: {box: {node: m-1, count: %d}}"

    (limit,) = find(text % 11, "arp", netdev_max_backlog=9)

    assert row(limit) == ("bridge on m-1", 11, 10, "risk", "containers.box")
    assert amounts(text % 9, "arp", netdev_max_backlog=9) == [(9, 10, "near")]
    assert amounts(text % 8, "arp", netdev_max_backlog=9) == []


def test_node_has_entries_for_the_remote_endpoints_of_all_overlays() -> None:
    text = SMALL % ("m: {role: manager, count: 2}", "replicas: 3, ports: ['80:80']")

    (fdb,) = find(text, "fdb")

    assert row(fdb) == ("m-2", 2 * (2 + 1), 30_000, "ok", "networks")
    assert amounts(text, "neighbors") == [(3, 65_536, "ok")] * 2
    assert amounts(text, "neighbors", gc_thresh3=70_000) == [(3, 70_000, "ok")] * 2


#: Arguments: the settings of the network, the node of the servers, the target and the connection.
PEERS = """nodes: {m: {count: 2}}
networks: {lan: {%s}}
containers: {a: {node: m-1, count: 3, networks: [lan]}, b: {node: %s, count: 4, networks: [lan]}}
load: {calls: {from: a, to: %s, rate: 1/s, connection: %s}}
"""


@pytest.mark.parametrize(
    ("keys", "entries"),
    [
        (("driver: bridge", "m-1", "b", "new"), {"m-1": 2 * 3 * 4}),
        (("driver: bridge", "m-1", "a", "new"), {"m-1": 3 * 2}),
        (("driver: bridge", "m-1", "b", "{pool: 2}"), {"m-1": 2 * 3 * 2}),
        (("driver: bridge", "m-1", "b", "{pool: 2, idle: 1s}"), {"m-1": 24}),
        (("driver: bridge", "m-1", "b", "{pool: 2, requests: 9}"), {"m-1": 24}),
        (("driver: bridge", "m-1", "b", "{pool: 2, max_idle: 1}"), {"m-1": 24}),
        (("driver: bridge", "m-1", "b", "{balance: round_robin}"), {"m-1": 24}),
        (("driver: macvlan, parent: eth0", "m-2", "b", "new"), {"m-1": 12, "m-2": 12}),
    ],
)
def test_both_ends_need_a_neighbor_entry(keys: tuple[str, ...], entries: dict[str, int]) -> None:
    assert count_neighbor_entries(build(PEERS % keys)) == entries


def test_overlay_driver_raises_the_size_of_the_neighbor_table() -> None:
    text = PEERS % ("driver: bridge", "m-1", "b", "new")
    swarm = text.replace("count: 2", "role: manager") + "services: {web: {}}"

    (limit,) = find(text, "neighbors", gc_thresh3=23)

    assert row(limit) == ("m-1", 24, 23, "risk", "nodes.m")
    assert amounts(swarm, "neighbors") == [(24, 65_536, "ok")]


def test_ports_conflict_only_on_the_same_node_and_protocol() -> None:
    text = """services: {web: {ports: [{published: 81, target: 80, mode: host}, '80:80']}}
containers:
  box: {node: m-1, ports: ['81:81/udp', '81:81']}
  apart: {node: m-2, ports: ['81:81']}
"""
    (conflict,) = find(managers(2) + text, "published-port")
    (count,) = find(managers(2) + text, "published-ports")

    assert row(conflict) == ("m-1:81/tcp", 2, 1, "exceeded", "containers.box.ports[1]")
    assert row(count) == ("m-1", 3, 65_535, "ok", "services.web.ports[0]")
    assert count.line == 3


def test_swarm_reserves_its_own_ports() -> None:
    ports = "'2377:1', '2377:1/udp', '7946:1', '7946:1/udp', '4789:1', '4789:1/udp'"
    text = f"containers: {{box: {{node: m-1, ports: [{ports}]}}}}"

    limits = find(ONE_NODE + text, "reserved-port")

    assert [x.where for x in limits] == ["2377/tcp", "7946/tcp", "7946/udp", "4789/udp"]
    assert {(x.used, x.max, x.status) for x in limits} == {(2, 1, "exceeded")}
    assert not find("nodes: {m: {}}\n" + text, "reserved-port")


def test_dynamic_range_is_from_30000_to_32767_and_only_for_services() -> None:
    text = """services: {web: {ports: ['29999:1', '30000:2', '32767:3', '32768:4']}}
containers: {box: {node: m-1, ports: ['31000:1']}}
"""
    (limit,) = find(ONE_NODE + text, "dynamic-ports")

    assert row(limit) == ("swarm", 2, 2768, "ok", "services.web.ports[2]")


def test_only_ports_that_docker_forwards_are_counted() -> None:
    text = """networks: {closed: {internal: true}}
services: {web: {networks: [closed], ports: ['80:80']}}
containers: {box: {node: m-1, networks: [host], ports: ['81:81']}}
"""
    assert used(ONE_NODE + text, "published-ports") == [1]


def test_four_managers_need_three_for_a_quorum() -> None:
    text = SMALL % ("m: {role: manager, count: 4}", "replicas: 4")

    assert not find(text + "faults: [{crash: m-1}, {crash: m-2}]", "addresses.lost")
