"""Tests of the rule that `trace` and `check` name when a route or a reply fails.

`tests/oracles/test_routing.py` compares which paths fail with real daemons.
"""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.path.blockages import list_traffic_blockages
from netsim.network.path.obstacles import Obstacle, Rule
from netsim.network.path.reachability import UnreachableError, determine_how_target_is_reached
from netsim.report.messages import render
from netsim.scenario.replace import replace_values
from netsim.scenario.target_names import parse_target

SCENARIO = """
netsim: 1
swarm: {engine: "%s"}
nodes: {box: {count: 2, userland_proxy: %s}}
networks:
  app: {driver: bridge}
  bare: {driver: bridge, options: {com.docker.network.bridge.enable_ip_masquerade: false}}
  lan: {driver: macvlan, parent: eth0}
  vlan: {driver: macvlan, parent: eth0.50}
containers:
  both: {node: box-1, networks: [app, lan], ports: ["8001:80"]}
  tagged: {node: box-1, networks: [app, vlan], ports: ["8002:80"]}
  unmasked: {node: box-1, networks: [bare]}
  plain: {node: box-1}
"""
REPLY_THROUGH_LAN = Obstacle(Rule.REPLY_THROUGH_LAN, "lan", "both")
BLOCKED_PATHS = [
    ("true", "box-2", "box-1:8001", REPLY_THROUGH_LAN),
    ("true", "unmasked", "box-1:8002", Obstacle(Rule.ISOLATED_BRIDGES, "bare")),
    ("false", "plain", "box-1:8002", Obstacle(Rule.ISOLATED_BRIDGES, "bridge")),
]


@pytest.mark.parametrize(("has_proxy", "source", "target", "obstacle"), BLOCKED_PATHS)
def test_trace_names_the_rule(has_proxy: str, source: str, target: str, obstacle: Obstacle) -> None:
    with pytest.raises(UnreachableError) as error:
        netsim.trace(loads(SCENARIO % ("28.5", has_proxy)), source, target)

    assert render(obstacle.explain()) in str(error.value)


@pytest.mark.parametrize(("has_proxy", "source", "target", "obstacle"), BLOCKED_PATHS)
def test_repair_opens_the_path(
    has_proxy: str, source: str, target: str, obstacle: Obstacle
) -> None:
    load = f"load: {{x: {{from: {source}, to: '{target}', rate: 1/s}}}}"
    scenario = loads(SCENARIO % ("28.5", has_proxy) + load)
    (blockage,) = list_traffic_blockages(build_model(scenario))
    assert blockage.cause.message == obstacle.explain()
    assert render(blockage.repairs[0].instruction)

    repaired = replace_values(scenario, blockage.repairs[0].values)

    assert list_traffic_blockages(build_model(repaired)) == []


@pytest.mark.parametrize(
    ("engine", "source", "target"),
    [
        ("28.5", "box-2", "box-1:8002"),  # A VLAN has another subnet than the nodes.
        ("28.5", "tagged", "box-1:8001"),
        ("29.0", "unmasked", "box-1:8002"),  # moby#49981
    ],
)
def test_similar_paths_are_open(engine: str, source: str, target: str) -> None:
    model = build_model(loads(SCENARIO % (engine, "true")))

    assert (
        determine_how_target_is_reached(
            model, source, parse_target(model.scenario, target)
        ).obstacle
        is None
    )


@pytest.mark.parametrize(("has_proxy", "is_relayed"), [("true", True), ("false", False)])
def test_only_docker_proxy_relays_localhost(has_proxy: str, *, is_relayed: bool) -> None:
    path = netsim.trace(loads(SCENARIO % ("28.5", has_proxy)), "box-1", "localhost:8002")

    assert ("proxy" in [stage.stage for stage in path.request]) == is_relayed
