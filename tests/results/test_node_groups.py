"""The busiest zone or node group is named with its reason, and so are expected connections."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.core.messages import Param, message
from netsim.core.stats.intervals import Estimate
from netsim.network.build import build_model
from netsim.network.limits.open_files import open_connections_per_task
from netsim.report.messages import render
from netsim.results.metrics.node_groups import explain_busiest_nodes
from netsim.results.schema.resources import NodeMetrics

SCENARIO = """netsim: 1
duration: 2s
warmup: 500ms
runs: 1
nodes:
  # Without a zone, the manager would be a fourth branch of the spread, and make it uneven.
  m: {role: manager, cores: 8, labels: {zone: a}}
  app: {count: 8, cores: 1, labels: {zone: [a, b, c, a, b, c, a, b]}}
services:
  web:
    replicas: 18
    ports: ["80:80"]
    work: {cpu: 5ms}
    placement: {constraints: [node.role == worker], preferences: [{spread: node.labels.zone}]}
load: {users: {from: outside, to: "web:80", rate: {constant: 600/s}}}
"""


def explain(overrides: dict[str, object]) -> dict[str, dict[str, Param]]:
    slowdowns = netsim.run(loads(SCENARIO, overrides=overrides), effort="verdict").summary.slowdowns
    assert all(map(render, slowdowns))
    return {each.code: each.params for each in slowdowns}


@pytest.mark.slow
def test_undersized_zone_is_named_with_the_spread_preference() -> None:
    found = explain({})["slowdown.busy_zone"]

    assert (found["group"], found["zone"], found["reason"]) == ("app", "c", "spread")
    # Each zone gets 200 req/s of 5 ms, on 2 or 3 CPUs. The network adds a few percent.
    assert (found["share"], found["other_share"]) == pytest.approx((1 / 2, 1 / 3), rel=0.1)


@pytest.mark.slow
def test_equal_zones_are_not_named() -> None:
    assert explain({"nodes.app.count": 9, "nodes.app.labels.zone": ["a", "b", "c"]}) == {}


def test_group_of_small_nodes_is_named() -> None:
    found = explain({"services.web.placement": {}})["slowdown.busy_group"]

    assert (found["group"], found["reason"]) == ("app", "cores")


@pytest.mark.parametrize(
    ("io_wait", "min_size", "low", "high"),
    [("500us", 0, 18, 18 * 4), ("500us", 10, 180, 180), ("5s", 0, 18 * 64, 18 * 64)],
)
def test_pools_count_with_the_connections_that_they_need(
    io_wait: str, min_size: int, low: int, high: int
) -> None:
    """Each of 18 callers has 33 req/s x `io_wait` calls in progress, and a pool of 64."""
    calls = [{"to": "db", "connection": {"pool": 64, "min_size": min_size}}]
    text = SCENARIO.replace("services:", f"services:\n  db: {{work: {{io_wait: {io_wait}}}}}")

    model = build_model(loads(text, overrides={"services.web.calls": calls}))

    assert low <= open_connections_per_task(model)["db"] <= high


@pytest.mark.parametrize(("noise", "is_named"), [(0.02, True), (0.3, False)])
def test_zone_that_leads_by_chance_is_not_named(noise: float, *, is_named: bool) -> None:
    model = build_model(loads(SCENARIO))
    nodes = {}
    for name, node in model.nodes.items():
        mean = 0.65 if node.labels.get("zone") == "a" else 0.5
        cpu = Estimate(mean, mean - noise, mean + noise)
        nodes[name] = NodeMetrics(cpu=cpu, nic_tx=cpu, nic_rx=cpu, tasks=2, conntrack_peak=0)

    assert [x.params["zone"] for x in explain_busiest_nodes(model, nodes)] == ["a"] * is_named


def test_group_named_node_is_not_repeated() -> None:
    params = {"node": "node-1", "group": "node", "service": None}

    assert render(message("bottleneck.node_cpu", **params)) == "CPU on the busiest node"
