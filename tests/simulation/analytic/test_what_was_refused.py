"""What the flow engine once refused, against the fast engine: rules that scale services, machines that nodes share, fabrics of several
switches, and load from tasks and nodes that end."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

import netsim
from netsim.results.result import Result
from netsim.scenario.loader import load, loads
from netsim.scenario.schema.root import Scenario

SHIPPED = Path(__file__).parents[3] / "scenarios"
#: Three times the load within 10 s, and a rule on what comes: its decisions hang on nothing but arrivals, which are the same.
SCALED = """netsim: 1
name: scaled
duration: 60s
warmup: 2s
runs: 1
nodes: {manager: {count: 1, role: manager, cores: 2}, worker: {count: 4, cores: 4}}
networks: {shop: {}}
services:
  web:
    replicas: 3
    networks: [shop]
    ports: ["8080:80"]
    placement: {constraints: [node.role == worker]}
    work: {cpu: {exponential: {mean: 5ms}}, workers: 8}
    autoscale: {target: {requests: 70/s}, min: 3, max: 14, interval: 10s, cooldown: 15s}
load:
  users: {from: outside, to: "web:8080", rate: {poisson: [[0s, 150/s], [15s, 150/s], [25s, 400/s], [60s, 400/s]]}, connection: {pool: 60}}
"""
SENT = """netsim: 1
name: sent
duration: 12s
warmup: 2s
runs: 1
nodes: {w: {role: manager, count: 4, cores: 4}}
networks: {net: {driver: overlay}}
services:
  web: {replicas: 4, networks: [net], work: {cpu: {exponential: {mean: 2ms}}, workers: 16}}
  asks: {replicas: 3, networks: [net], work: {cpu: 0s}}
load: {users: {from: SOURCE, to: web, ARRIVALS, timeout: 1s, connection: {pool: 60}}}
"""


def both(scenario: Scenario) -> tuple[Result, Result]:
    fast, flow = (netsim.run(scenario, engine=engine, runs=1) for engine in ("fast", "flow"))
    return fast, flow


def decisions(found: Result) -> list[str]:
    return [str(row) for row in found.data["timeline"] if "autoscale" in str(row)]


def throughput(found: Result) -> float:
    return float(found.data["workloads"]["users"]["throughput_per_s"]["value"])


@pytest.mark.slow
def test_rules_decide_the_same() -> None:
    """A rule reads arrivals at workers, which are a round trip late for some: its numbers may differ in a few requests of thousands."""
    fast, flow = both(loads(SCALED))
    told, known = decisions(flow), decisions(fast)
    assert len(told) == len(known) >= 1
    assert [line.split(":")[:3] for line in told] == [line.split(":")[:3] for line in known]
    assert throughput(flow) == pytest.approx(throughput(fast), rel=0.03)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "p50"), [("two-sites", 0.1), ("hypervisor", 0.1), ("leaf-spine", 0.2)]
)
def test_shipped_scenarios_are_near(name: str, p50: float) -> None:
    """A leaf's uplink that a transfer fills keeps a queue that has grown less on the fast engine; it is flagged."""
    fast, flow = both(load(SHIPPED / f"{name}.yaml"))
    assert set(flow.stations_all) == set(fast.stations_all)
    assert throughput(flow) == pytest.approx(throughput(fast), rel=0.05)
    old, new = (
        found.data["workloads"]["users"]["latency_s"]["p50"]["value"] for found in (fast, flow)
    )
    assert new == pytest.approx(old, rel=p50)
    assert p50 <= 0.1 or any("formulas are held against" in told for told in flow.warnings)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("source", "arrivals", "fault"),
    [
        ("asks", "rate: {poisson: 900/s}", "kill_task: asks.2"),
        ("asks", "rate: {poisson: 900/s}", "kill_task: web.2"),
        ("asks", "users: 100, think_time: {exponential: {mean: 100ms}}", "crash: w-2"),
        ("w-1", "rate: {poisson: 900/s}", "crash: w-1, for: 3s"),
    ],
)
def test_senders_that_are_gone_send_nothing(source: str, arrivals: str, fault: str) -> None:
    text = (
        SENT.replace("SOURCE", source).replace("ARRIVALS", arrivals)
        + f"faults: [{{at: 4s, {fault}}}]\n"
    )
    fast, flow = both(loads(text))
    assert throughput(flow) == pytest.approx(throughput(fast), rel=0.03)
    old, new = (sum(found.data["workloads"]["users"]["errors"].values()) for found in (fast, flow))
    assert new == pytest.approx(old, abs=4)


def test_a_rule_on_tasks_that_never_answer() -> None:
    """Who is never answered is left out, which is told; the rule then sees nobody at work."""
    text = SCALED.replace("{exponential: {mean: 5ms}}", "5ms, io_wait: 1h").replace(
        "duration: 60s", "duration: 2s"
    )
    text = re.sub(r"\[\[.*\]\]", "100/s", text)
    found = netsim.run(loads(text), engine="flow", advice="none")
    assert decisions(found) == []
    assert "No request of users completed even on an idle system; it is left out." in found.warnings
