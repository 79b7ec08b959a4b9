"""A constant share of a CPU, against the utilization law."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.inputs.loading import loads

pytestmark = pytest.mark.slow

SCENARIO = """netsim: 1
duration: 10s
warmup: 1s
nodes: {m: {role: manager, cores: 2}}
services:
  agent: {work: {background_cpu: 30%%}, %s}
"""


def run(settings: str = "", events: str = "") -> netsim.Result:
    return netsim.run(loads(SCENARIO % settings + events), runs=1, effort="verdict")


def test_agent_uses_its_share_without_any_request() -> None:
    result = run()

    # One period in 100 can straddle an end of the run.
    assert result.services["agent"].cpu.value == pytest.approx(0.3, rel=0.01)
    assert result.node_metrics["m-1"].cpu.value == pytest.approx(0.15, rel=0.01)


def test_cpu_limit_caps_the_share() -> None:
    result = run("resources: {limits: {cpus: 0.1}}")

    # The quota is handed out in slices, so a period can overrun it a little.
    assert result.services["agent"].cpu.value == pytest.approx(0.1, rel=0.05)


def test_work_ends_with_its_task_and_starts_with_the_next() -> None:
    # A run with events has a data plane only if it has a workload.
    events = """  web: {ports: ["80:80"]}
load: {users: {from: outside, to: "web:80", rate: 1/s}}
faults: [{at: 2s, kill_task: agent.1}]"""

    result = run("restart_policy: {delay: 4s}", events)

    # The task is missing for the delay, and for up to a second while containers stop and start.
    assert 0.3 * 0.5 < result.services["agent"].cpu.value < 0.3 * 0.61
