"""Tests clients that run directly on a node, and containers that publish the same port."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.network.build import build_model
from netsim.network.path.trace import trace
from netsim.scenario import Scenario
from netsim.scenario.schema.targets import Target
from netsim.scenario.target_names import list_port_publishers, resolve_target_to_endpoint
from tests.helpers import load_scenario_text

SCENARIO = """netsim: 1
duration: 2s
warmup: 100ms
runs: 1
nodes: {n: {role: manager, count: 2, cores: 4}}
networks: {br: {driver: bridge}, ov: {driver: overlay}}
services:
  web: {networks: [ov], ports: ['8080:80'], work: {cpu: 0s},
    placement: {constraints: [node.hostname == n-2]}}
containers:
  a: {node: n-1, networks: [br], ports: ['81:80'], work: {cpu: 0s}}
  b: {node: n-2, networks: [br], ports: ['81:80'], work: {cpu: 0s}}
  h: {node: n-2, networks: [host], work: {cpu: 0s}}
load:
  direct: {from: n-1, to: a, rate: {constant: 7/s}, request_size: 100B, response_size: 100B,
    connection: {pool: 1}}
  own: {from: n-1, to: 'a:81', rate: {constant: 7/s}, request_size: 100B, response_size: 100B,
    connection: {pool: 1}}
  far: {from: n-2, to: 'a:81', rate: {constant: 7/s}, request_size: 100B, response_size: 100B,
    connection: {pool: 1}}
  proxy: {from: n-2, to: 'localhost:81', rate: {constant: 7/s}, request_size: 100B,
    response_size: 100B, connection: {pool: 1}}
  mesh: {from: n-1, to: 'localhost:8080', rate: {constant: 11/s}, request_size: 100B,
    response_size: 100B, connection: {pool: 1}}
  nat: {from: a, to: h, rate: {constant: 7/s}, request_size: 100B, response_size: 100B,
    connection: {pool: 1}}
"""


@pytest.fixture
def scenario(tmp_path: Path) -> Scenario:
    return load_scenario_text(SCENARIO, tmp_path)


@pytest.mark.slow
def test_idle_latency_matches_trace(tmp_path: Path) -> None:
    """The trace counts each wake-up in full, and so does this profile."""
    (tmp_path / "asleep.yaml").write_text("base: stock\nstages: {core.wake: {idle: 0}}")
    scenario = load_scenario_text(SCENARIO.replace("cores: 4", "profile: asleep.yaml"), tmp_path)
    model = build_model(scenario)
    workloads = netsim.run(scenario, effort="verdict").to_dict()["workloads"]
    for name, load in scenario.load.items():
        total_ns = trace(model, load.from_, load.to, 100)["total_ns"]
        assert workloads[name]["completed"], name
        assert not workloads[name]["errors"], name
        # At least half of the requests find an open connection and idle nodes.
        assert workloads[name]["latency_s"]["p50"]["value"] == pytest.approx(
            total_ns / 1e9, rel=0.02
        ), name


def test_localhost_port_leads_to_container_on_same_node(scenario: Scenario) -> None:
    model = build_model(scenario)
    assert [trace(model, node, "localhost:81")["backend"] for node in ("n-1", "n-2")] == [
        "a",
        "b",
    ]
    assert list_port_publishers(scenario, 81) == ["a", "b"]
    assert resolve_target_to_endpoint(scenario, Target.parse("localhost:8080")) == "web"
    assert [
        resolve_target_to_endpoint(scenario, Target.parse("localhost:81"), node)
        for node in ("n-1", "n-2", "")
    ] == [
        "a",
        "b",
        "a",
    ]
