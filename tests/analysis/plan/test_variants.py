"""Tests of removing failed nodes from a scenario."""

from __future__ import annotations

import pytest

from netsim.analysis.loading import loads
from netsim.analysis.plan.variants import (
    explain_unrecoverable_node_loss,
    list_failed_node_combinations,
    remove_nodes,
)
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


def test_equivalent_nodes_have_one_representative() -> None:
    names = sorted(name for (name,) in list_failed_node_combinations(SCENARIO, 1))

    assert names == ["m-3", "w-2", "w-3", "w-4", "w-5"]


def test_pairs_include_two_nodes_of_the_same_class() -> None:
    pairs = list_failed_node_combinations(SCENARIO, 2)

    assert {("m-3", "m-2"), ("w-3", "w-1")} <= set(pairs)
    assert len(pairs) == 12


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


@pytest.mark.parametrize(
    ("nodes_down", "code"),
    [
        (["w-3"], None),
        (["m-1"], None),
        (["m-1", "m-2"], "analysis.quorum_lost"),
        (["w-5"], "analysis.container_lost"),
        (["w-2", "w-4"], "analysis.ingress_lost"),
    ],
)
def test_unrecoverable_losses_are_detected(nodes_down: list[str], code: str | None) -> None:
    reason = explain_unrecoverable_node_loss(SCENARIO, nodes_down)

    assert (reason and reason.code) == code
