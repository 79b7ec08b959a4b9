"""Tests of removing nodes from a scenario."""

from __future__ import annotations

import pytest

from netsim.analysis.loading import loads
from netsim.analysis.plan.variants import remove_nodes, resize_group
from netsim.network.build import build_model
from netsim.network.model.problems import ModelError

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
