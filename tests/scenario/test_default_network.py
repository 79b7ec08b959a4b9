"""Services that name no network find each other where `docker stack deploy` would put them."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.loading import loads
from netsim.scenario import ScenarioError

CALLS = """
netsim: 1
duration: 2s
nodes: {m: {count: 2, role: manager}}
services:
  web: {ports: ["80:80"], calls: [{to: api}]}
  api: {%s}
  alone: {}
load:
  users: {from: outside, to: "web:80", rate: 50/s}
"""


def test_who_calls_and_who_is_called_share_the_network_of_the_stack() -> None:
    scenario = loads(CALLS % "")
    assert list(scenario.networks) == ["default"]
    assert {name: one.networks for name, one in scenario.services.items()} == {
        "web": ("default",),
        "api": ("default",),
        "alone": (),
    }
    result = netsim.run(scenario, advice="none", runs=1)
    assert result.to_dict()["workloads"]["users"]["failed"] == 0


def test_a_network_of_its_own_is_no_default_one() -> None:
    with pytest.raises(
        ScenarioError, match="a network that web and api share, got default and back"
    ):
        loads(CALLS % "networks: [back]" + "networks: {back: {}}\n")


def test_the_networks_of_a_node_are_reached_without_any() -> None:
    assert loads(CALLS % "networks: [host]").networks == {}
