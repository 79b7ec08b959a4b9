"""Tests the verdict on runs that end before an event is over."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.inputs.loading import loads

pytestmark = pytest.mark.slow

SCENARIO = """
netsim: 1
duration: 20s
runs: 2
nodes: {manager: {role: manager, cores: 2}, worker: {count: 2, cores: 2}}
services:
  web:
    replicas: 2
    ports: ["80:80"]
    placement: {constraints: [node.role == worker]}
    resources: {limits: {cpus: 0.3}}
    work: {cpu: 20ms, workers: 1}
load: {users: {from: outside, to: "web:80", rate: 20/s, timeout: 5s, connection: new}}
"""


@pytest.mark.full
def test_unfinished_update_gets_the_verdict_of_a_long_run() -> None:
    scenario = loads(SCENARIO + "operations: [{at: 18s, update: {web: {force: true}}}]")
    plain = netsim.run(scenario, effort="verdict")
    result = netsim.run(scenario, effort="quick", failure_matrix=False)

    assert (plain.status, result.status) == ("inconclusive", "pass")
    assert "short-duration" in {each.code for each in result.findings}
    assert result.workload_metrics["users"].sent == plain.workload_metrics["users"].sent


def test_random_crashes_end_with_the_fault_and_are_all_repaired() -> None:
    faults = "faults: [{at: 1s, random: worker, mtbf: 2s, mttr: 5s, for: 4s}]"
    result = netsim.run(loads(SCENARIO.replace("20s", "200s") + faults), runs=1)

    assert 1 < max(each.at_s for each in result.failovers) < 5
    assert result.failovers[-1].node_back_s.value is not None
