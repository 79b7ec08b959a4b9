"""Groups, patterns and labels wherever a scenario names nodes, and lists of targets."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.analysis.recommend.node_counts import resize_group
from netsim.network.build import build_model
from tests.helpers import simulate_with_log

SCENARIO = """
netsim: 1
duration: 5s
start: cold
nodes:
  main: {role: manager, labels: {tier: core}}
  edge: {count: 2, labels: {tier: front}}
networks: {net: {attachable: true}}
services:
  web:
    replicas: 3
    networks: {net: {aliases: [site]}}
    ports: ["8080:80", {published: 81, target: 80, mode: host}]
containers:
  proxy: {node: tier=core, networks: [net], ports: ["80:80"], calls: [{to: web, connection: new}]}
load: {users: {from: outside, to: "main:80", rate: {constant: 60/s}}}
"""
EDGES = ["edge-1", "edge-2"]


@pytest.mark.slow
@pytest.mark.parametrize("selector", ["edge", "e*", "tier=front"])
def test_selector_works_in_every_place(selector: str) -> None:
    text = (
        SCENARIO.replace("main:80", "web:8080")
        + """
hypervisors: {host: {cores: 8, nodes: [X]}}
outside: {load_balancer: {nodes: X, vrrp: {priorities: {X: 7}}}}
faults: [{at: 4s, partition: [[X], [main]]}, {at: 4s, steal: random(X)}]
operations: [{at: 1s, pause: X}]
thresholds: [nodes.X.cpu < 90%]
""".replace("X", selector)
    )

    result = netsim.run(scenario := loads(text), runs=1, effort="verdict")

    assert list(scenario.map_nodes_to_hypervisors()) == EDGES
    assert sorted(build_model(scenario).entry_nodes()) == EDGES
    assert scenario.outside.load_balancer.vrrp.priorities == dict.fromkeys(EDGES, 7)
    assert [each.who for each in result.timeline if each.what == "pause"] == EDGES
    assert result.thresholds[0].value == pytest.approx(
        max(result.node_metrics[name].cpu.value for name in EDGES)
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("to", "served"),
    [
        ('["edge-1:8080", "edge-2:8080"]', [100, 100, 100]),
        ('"edge:81"', [0, 150, 150]),
        ("[web.1, web.2]", [0, 150, 150]),
        ("[site, web.2]", [50, 50, 200]),
    ],
)
def test_list_accepts_what_a_single_target_does(to: str, served: list[int]) -> None:
    record = simulate_with_log(loads(SCENARIO.replace("to: web", f"to: {to}")))

    counts = sorted(record.resources[f"web.{k}/workers"].served for k in (1, 2, 3))

    assert [x / sum(counts) * 300 for x in counts] == pytest.approx(served, abs=2)


@pytest.mark.parametrize(
    ("old", "new", "code"),
    [
        ("tier=core", "edge", "BAD_VALUE"),
        ("tier=core", "tier=none", "UNKNOWN_NODE"),
        ("main:80", "edge:8080", "BAD_VALUE"),
        ("to: web", "to: [web, nothing]", "UNKNOWN_SERVICE"),
        ("to: web", "to: [web, edge-1]", "UNSUPPORTED"),
    ],
)
def test_selector_that_does_not_fit_is_reported(old: str, new: str, code: str) -> None:
    with pytest.raises(netsim.ScenarioError) as error:
        loads(SCENARIO.replace(old, new))

    assert error.value.problems[0].code == code


def test_workload_is_sent_from_the_node_of_a_label() -> None:
    assert loads(SCENARIO.replace("outside", "tier=core")).load["users"].from_ == "main-1"


@pytest.mark.parametrize(
    ("to", "count", "nodes"),
    [
        ('"edge:8080"', 3, [*EDGES, "edge-3"]),
        ('"tier=front:8080"', 1, ["edge-1"]),
        ('["main-1:8080", "edge-2:8080"]', 1, ["main-1", "edge-1"]),
        ('["edge-1:8080", "edge-2:8080"]', 3, EDGES),
    ],
)
def test_calls_follow_the_nodes_of_a_plan(to: str, count: int, nodes: list[str]) -> None:
    variant, _ = resize_group(loads(SCENARIO.replace("to: web", f"to: {to}")), "edge", count)

    call = variant.containers["proxy"].calls[0]
    assert [each.node for each in call.to.members] == nodes
    assert (call.discovery is None) == (len(nodes) == 1)
