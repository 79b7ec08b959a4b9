"""What Docker accepts loads, whichever names and networks netsim itself uses."""

from __future__ import annotations

import pytest

from netsim.analysis.inputs.loading import load
from netsim.scenario.overrides import Overrides
from tests.importers.stack.helpers import constrain, list_edges, write_services

WEB = "web: {image: shop, ports: ['80:8000'], environment: {DB_URL: 'postgres://%s'}, %s}"


@pytest.mark.parametrize(
    ("name", "nodes"), [("node-1", None), ("node-9", "4x4"), ("worker-1", "worker=2x4")]
)
def test_node_group_gives_way_to_a_service(name, nodes, tmp_path):
    file = write_services(tmp_path, WEB % (name, ""), f"{name}: {{image: postgres}}")

    scenario = load(file, Overrides(nodes=nodes))

    assert list_edges(scenario) == {("web", name)}
    assert name.partition("-")[0] not in scenario.nodes


def test_renamed_node_keeps_the_hostname_that_a_constraint_needs(tmp_path):
    store = f"app-2: {{image: postgres, {constrain('node.hostname == app-2')}}}"
    file = write_services(tmp_path, WEB % ("app-2", ""), store)

    assert load(file, Overrides(nodes="app=2x4")).nodes["app-node"].hostnames[1] == "app-2"


def test_networks_with_similar_names_stay_apart(tmp_path):
    services = WEB % ("db", "networks: [a.b]"), "db: {image: postgres, networks: [a-b]}"
    file = write_services(tmp_path, *services, rest="networks: {a.b: {}, a-b: {}}")

    assert len(load(file).networks) == 2


@pytest.mark.parametrize("other", ["networks: [lan]", ""])
def test_two_keys_name_one_external_network(other, tmp_path):
    external = "{external: true, name: public}"
    services = WEB % ("db", "networks: [wan, lan]"), f"db: {{image: postgres, {other}}}"
    rest = f"networks: {{wan: {external}, lan: {external}, default: {external}}}"

    scenario = load(write_services(tmp_path, *services, rest=rest))

    assert (list(scenario.networks), list_edges(scenario)) == (["wan"], {("web", "db")})


def test_call_on_a_network_without_dns_is_a_finding(tmp_path):
    web = "web: {image: shop, environment: {REDIS_HOST: cache}, networks: [bridge],"
    services = f"{web} ports: [{{target: 80, published: 80, mode: host}}]}}"
    cache = "cache: {image: redis, networks: [bridge]}"
    file = write_services(tmp_path, services, cache, rest="networks: {bridge: {external: true}}")

    assert ("no-common-network", 2) in [(each.code, each.line) for each in load(file).findings]


def test_call_that_cannot_be_simulated_is_a_finding_at_its_line(tmp_path):
    both = "a: {image: postgres, networks: {x: {aliases: [db]}, y: {}}}"
    other = "b: {image: postgres, networks: {x: {aliases: [db]}}}"
    web = WEB % ("db", "networks: [x, y]")

    scenario = load(write_services(tmp_path, both, other, web, rest="networks: {x: {}, y: {}}"))

    assert not list_edges(scenario)
    assert ("dropped-input", 4) in [(each.code, each.line) for each in scenario.findings]


def test_reserved_alias_still_reaches_its_services(tmp_path):
    store = "%s: {image: postgres, networks: {default: {aliases: [outside]}}}"

    scenario = load(write_services(tmp_path, store % "a", store % "b", WEB % ("outside", "")))

    assert list_edges(scenario) == {("web", "a"), ("web", "b")}
