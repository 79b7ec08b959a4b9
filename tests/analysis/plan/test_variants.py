"""Tests of removing nodes from a scenario."""

from __future__ import annotations

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.analysis.recommend.node_counts import resize_group
from netsim.network.build import build_model
from netsim.network.model.problems import ModelError
from netsim.scenario.node_removal import choose_nodes_to_remove, remove_nodes

#: The scenario refers to w-2, w-4 and w-5 by name. w-1 and w-3 are equivalent, both in zone a.
SCENARIO = loads("""netsim: 1
nodes:
  m: {role: manager, count: 3}
  w: {count: 5, labels: {zone: [a, b]}}
outside: {load_balancer: {nodes: [w-2, w-4]}}
networks: {net: {driver: overlay}}
services:
  web: {networks: [net], placement: {constraints: [node.hostname == w-4]}, work: {}}
containers: {probe: {node: w-5, networks: [bridge]}}
""")


def test_references_follow_the_renumbered_nodes() -> None:
    scenario = remove_nodes(SCENARIO, ["w-3"])

    group = scenario.nodes["w"]
    assert [group.label("zone", index) for index in range(group.count)] == ["a", "b", "b", "a"]
    assert scenario.services["web"].placement.constraints == ("node.hostname == w-3",)
    assert scenario.containers["probe"].node == "w-4"
    assert scenario.outside.load_balancer.nodes == ("w-2", "w-3")


def test_service_pinned_to_a_removed_node_cannot_be_placed() -> None:
    with pytest.raises(ModelError):
        build_model(remove_nodes(SCENARIO, ["w-4"]))


def test_group_cannot_lose_all_nodes_of_the_load_balancer() -> None:
    balancer = SCENARIO.model_copy(update={"services": {}})

    assert resize_group(balancer, "w", 1)[0].code == "analysis.ingress_lost"
    assert resize_group(balancer, "w", 2)[1] == {"w-1": "w-2", "w-2": "w-5"}


def test_node_that_a_container_needs_cannot_be_removed() -> None:
    assert resize_group(SCENARIO, "w", 0)[0].code == "analysis.container_lost"


def test_events_hostnames_and_hypervisors_follow_the_renumbered_nodes() -> None:
    scenario = loads("""netsim: 1
nodes: {m: {role: manager}, w: {count: 3, hostnames: [ada, bob, eve]}}
hypervisors: {box: {cores: 8, nodes: [m-1, w-3]}}
services: {web: {}}
faults: [{at: 5s, crash: w-3}]
""")

    smaller, original_names = resize_group(scenario, "w", 2)

    assert (smaller.nodes["w"].hostnames, original_names) == (("ada", "eve"), {"w-2": "w-3"})
    assert smaller.faults[0].crash.text == "w-2"
    assert smaller.hypervisors["box"].nodes == ("m-1", "w-2")


@pytest.mark.parametrize(
    ("constraint", "count", "removed"),
    [
        ("node.role == worker", 2, {"w-2", "w-4"}),
        ("node.labels.zone == b", 1, {"w-1", "w-2", "w-4"}),
        ("node.labels.zone != b", 1, {"w-2", "w-3", "w-4"}),
        ("node.hostname == Joe", 1, {"w-1", "w-2", "w-3"}),
    ],
)
def test_every_zone_and_each_required_node_stays_as_long_as_possible(
    constraint: str, count: int, removed: set[str]
) -> None:
    scenario = loads(f"""netsim: 1
nodes:
  m: {{role: manager}}
  w: {{count: 4, hostnames: [ada, bob, eve, joe], labels: {{zone: [a, a, b, b]}}}}
services: {{web: {{placement: {{constraints: [{constraint}]}}}}}}
""")

    assert set(choose_nodes_to_remove(scenario, "w", count)) == removed
