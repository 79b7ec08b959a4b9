"""Tests of the limits of published ports."""

from tests.network.limits.helpers import find_limit, usage

SCENARIO = """nodes: {m: {role: manager, count: 2}}
networks: {shop: {}}
services:
  web: {replicas: 2, networks: [shop], ports: [{published: 8080, target: 80, mode: host}]}
  api: {networks: [shop], ports: [{published: 7946, target: 80}, {target: 80}]}
containers:
  box: {node: m-2, ports: ["8080:80"]}
"""


def test_port_published_twice_on_a_node_is_a_conflict() -> None:
    limit = find_limit(SCENARIO, "published-port", "m-2:8080/tcp")

    assert limit.status == "exceeded"
    assert limit.detail.params["publishers"] == ("web", "box")


def test_gossip_port_cannot_be_published() -> None:
    limit = find_limit(SCENARIO, "reserved-port", "7946/tcp")

    assert limit.status == "exceeded"
    assert limit.detail.params["traffic"] == "gossip"
    assert limit.line == 6


def test_port_without_a_number_uses_the_dynamic_range() -> None:
    assert usage(find_limit(SCENARIO, "dynamic-ports")) == (1, 2768, "ok")


def test_ports_on_host_and_macvlan_networks_are_not_counted() -> None:
    scenario = """nodes: {box: {}}
networks: {lan: {driver: macvlan, parent: eth0}}
containers:
  bridged: {node: box-1, ports: ["80:80"]}
  shared: {node: box-1, networks: [host], ports: ["81:81"]}
  direct: {node: box-1, networks: [lan], ports: ["82:82"]}
"""
    assert find_limit(scenario, "published-ports", "box-1").used == 1
