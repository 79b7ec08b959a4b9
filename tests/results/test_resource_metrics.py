"""The metrics of resources and nodes, and the bottleneck."""

from __future__ import annotations

from dataclasses import replace

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from tests.results.fake_results import (
    make_resource_record,
    make_result,
    make_result_from,
    make_run_record,
)
from tools.minimal_scenario import MINIMAL_SCENARIO

BONDED_NIC = """netsim: 1
duration: 1s
warmup: 0s
runs: 3
nodes: {m: {role: manager, nic: {bond: {links: 2}}}}
services: {web: {ports: ['8080:80'], work: {cpu: 10us}}}
load:
  users:
    from: outside
    to: web:8080
    rate: {constant: 50/s}
    request_size: 600B
    response_size: 20KiB
"""


@pytest.mark.slow
def test_bottleneck_is_all_cpus_of_a_node_although_one_cpu_is_busier() -> None:
    result = make_result()

    assert next(iter(result.resource_metrics)) == "worker-1/cpu0"
    assert result.bottleneck.resource == "worker-1/cpu"
    assert result.resource_metrics["worker-1/cpu"].kind == "node_cpu"
    assert result.bottleneck.utilization.value == pytest.approx(0.51)
    assert result.node_metrics["worker-1"].cpu == result.bottleneck.utilization


@pytest.mark.slow
def test_headroom_and_its_interval_follow_from_the_utilization() -> None:
    bottleneck = make_result().bottleneck

    assert bottleneck.headroom.value == pytest.approx(1 / 0.51 - 1)
    assert bottleneck.headroom.low == pytest.approx(1 / bottleneck.utilization.high - 1)
    assert bottleneck.headroom.high == pytest.approx(1 / bottleneck.utilization.low - 1)


@pytest.mark.slow
def test_bottleneck_points_to_the_scenario_line_that_sizes_it() -> None:
    assert make_result().bottleneck.line == 7


def test_idle_resources_are_no_bottleneck() -> None:
    idle = {"a/eth0.tx": make_resource_record("a/eth0.tx", "nic_tx", "a", 0.0)}

    result = make_result_from([replace(make_run_record(), resources=idle)])

    assert result.bottleneck.resource is None


@pytest.mark.slow
@pytest.mark.parametrize("runs", [1, 2])
def test_runs_without_resources_give_an_empty_table(runs: int) -> None:
    result = make_result_from([replace(make_run_record(), resources={})] * runs)

    assert len(result.all_resources) == 0
    assert result.bottleneck.resource is None


def test_resource_that_exists_in_one_run_counts_as_idle_in_the_other() -> None:
    second = make_run_record(1)
    replacement = make_resource_record("web.3/workers", "workers", "worker-2", 0.4)
    second = replace(second, resources={**second.resources, replacement.name: replacement})

    resource = make_result_from([make_run_record(0), second]).all_resources["web.3/workers"]

    assert (resource.kind, resource.node) == ("workers", "worker-2")
    assert resource.utilization.value == pytest.approx(0.2)


@pytest.mark.slow
def test_nodes_have_task_counts_nic_utilization_and_the_highest_conntrack_peak() -> None:
    nodes = make_result().node_metrics

    tasks = [(name, node.tasks) for name, node in nodes.items()]
    assert tasks == [("manager-1", 0), ("worker-1", 1), ("worker-2", 1)]
    assert nodes["worker-1"].conntrack_peak == 42
    assert nodes["worker-1"].nic_tx.value == pytest.approx(0.1)
    assert nodes["worker-1"].nic_rx.value == pytest.approx(0.05)


@pytest.mark.slow
def test_resource_has_waits_utilization_and_the_drops_of_all_runs() -> None:
    pool = make_result().resource_metrics["web.1/workers"]

    assert pool.wait_s["mean"].value == pytest.approx(0.001)
    assert pool.wait_s["p99"].value == pytest.approx(0.001, rel=0.01)
    assert pool.utilization.value == pytest.approx(0.3)
    assert pool.drops == 6


@pytest.mark.slow
def test_resources_with_too_few_waits_share_one_null_reason() -> None:
    records = [make_run_record(run) for run in range(3)]
    for record in records:
        for resource in record.resources.values():
            resource.waits = 7

    explanation = make_result_from(records).null_reasons["resources.*.wait_s.p99"]

    ((reason, count),) = explanation.params["groups"]
    assert reason.params["reason"].code == "estimate.few_waits"
    assert count == 8


def test_samples_of_a_bonded_nic_are_those_of_its_busiest_link() -> None:
    result = netsim.run(loads(BONDED_NIC))

    for direction in ("nic_tx", "nic_rx"):
        samples = result.samples[f"nodes.m-1.{direction}"]
        mean = getattr(result.node_metrics["m-1"], direction).value
        assert sum(samples) / 3 == pytest.approx(mean, rel=1e-5)


def test_bottleneck_is_the_ephemeral_ports_if_they_fill_before_the_cpu() -> None:
    """200 new connections a second spend 60 s in TIME_WAIT, on 28,232 ports."""
    text = """
    netsim: 1
    duration: 1s
    warmup: 100ms
    nodes: {node: {role: manager, cores: 4}}
    services:
      proxy: {ports: ["80:80"], calls: [{to: web, connection: new}]}
      web: {work: {cpu: 100us}}
    load: {users: {from: outside, to: "proxy:80", rate: 200/s, connection: {pool: 10}}}
    """
    bottleneck = netsim.run(loads(text), runs=1, effort="verdict").bottleneck
    assert bottleneck.resource == "proxy -> web/ephemeral_ports"
    assert bottleneck.utilization.value == pytest.approx(200 * 60 / 28_232, rel=0.02)


def test_users_who_mostly_wait_for_responses_exhaust_no_ports() -> None:
    """With 1 ms of think time and two round trips of 20 ms, a user sends 24 req/s, not 1,000."""
    scenario = loads(MINIMAL_SCENARIO, overrides={"duration": "1s"})
    result = netsim.run(scenario, runs=1, effort="verdict")
    (conntrack,) = (limit for limit in result.limits if limit.id == "conntrack")
    assert conntrack.used == pytest.approx(120 / 0.041, rel=0.03)
    assert result.status == "pass"
