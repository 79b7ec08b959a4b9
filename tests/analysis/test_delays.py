"""A latency threshold that is missed at any load has a cause and, if there is one, a proposal."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.inputs.loading import loads

pytestmark = pytest.mark.slow

COMMON = """netsim: 1
duration: 10s
runs: 2
thresholds: [users.latency.p95 < 80ms]
"""
#: Half of the connections make two round trips of 60 ms to the other site.
WAN = """nodes: {node: {count: 2, role: manager, cores: 1, labels: {site: [a, b]}}}
fabric: {wan: {latency: 30ms, rate: 1Gbit}}
services: {web: {mode: global, ports: ["80:80"], work: {cpu: 10ms}}}
load: {users: {from: outside, to: "web:80", rate: 20/s}}
"""
#: From a window of ten segments, 300 kB take five round trips of 20 ms.
IDLE = """warmup: 10s
nodes: {node: {role: manager, cores: 1}}
services: {web: {ports: ["80:80"], work: {cpu: 10ms}}}
load:
  users: {from: outside, to: "web:80", rate: 10/s, response_size: 300kB, connection: {pool: 30}}
"""
EXTERNAL = """nodes: {node: {role: manager}}
external: {payments: {response_time: 500ms}}
services: {web: {ports: ["80:80"], work: {workers: 64}, calls: [{to: payments}]}}
load: {users: {from: outside, to: "web:80", rate: 10/s}}
"""


@pytest.mark.full
@pytest.mark.parametrize(
    ("text", "component", "cause", "changes"),
    [
        (WAN, "wire", "wan_latency", ["change.host_mode"]),
        (IDLE, "queue:outside_window", "slow_start", ["change.keep_window"]),
        (EXTERNAL, "app.wait", "external", []),
    ],
    ids=["wan", "idle", "external"],
)
def test_largest_delay_is_named(text: str, component: str, cause: str, changes: list[str]) -> None:
    summary = netsim.run(loads(COMMON + text), effort="quick", failure_matrix=False).summary

    assert summary.slowdowns[0].params["component"] == component
    assert summary.capacity.cause.code == cause
    assert [each.title.code for each in summary.recommendations] == changes


@pytest.mark.parametrize(
    ("overrides", "component"),
    [
        ({}, "queue:outside_window"),
        ({"outside.rtt": "100us", "fabric.latency": "10ms"}, "queue:tcp_window"),
    ],
)
def test_slow_start_is_booked_to_the_slower_network(
    overrides: dict[str, str], component: str
) -> None:
    result = netsim.run(loads(COMMON + IDLE, overrides=overrides), effort="verdict")

    parts = result.workload_metrics["users"].attribution["p50"]
    assert [name for name in parts if name.endswith("window")] == [component]
    assert parts[component].value > 0.04  # At least two further round trips.
