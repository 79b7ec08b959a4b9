"""A node that is down or frozen has no load, and its tasks do not serve."""

from __future__ import annotations

from functools import cache

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.results.metrics.node_groups import compute_node_group_metrics, explain_busiest_nodes
from netsim.results.metrics.run_metrics import RunMetrics, compute_run_metrics
from netsim.results.metrics.timeseries import compute_timeseries
from netsim.results.thresholds.lost_data import judge_data
from netsim.simulation.run import simulate

SWARM = """netsim: 1
duration: 60s
warmup: 30s
fabric: {wan: {label: zone, latency: 500us}}
nodes:
  manager: {role: manager, labels: {zone: a}}
  app: {count: 6, cores: 2, labels: {zone: [a, b, c]}}
services:
  web:
    replicas: 6
    ports: ["80:8000"]
    placement: {constraints: [node.role == worker]}
    work: {cpu: 300ms}
outside: {load_balancer: {nodes: manager}}
load:
  users: {from: outside, to: "web:80", rate: {constant: 10/s}, connection: new, timeout: 10s}
"""
FREEZES = ["{at: 6s, freeze: app-1, for: 30s}", "{at: 6s, freeze: app-1}"]


@cache
def measure(fault: str, swarm: str = SWARM) -> RunMetrics:
    model = build_model(loads(f"{swarm}faults: [{fault}]"))
    return compute_run_metrics(model, [simulate(model.scenario, model, 1, 0)])


@pytest.mark.parametrize("fault", FREEZES)
def test_frozen_time_is_no_load(fault: str) -> None:
    metrics = measure(fault)

    record = metrics.records[0]
    # Even a retried or abandoned request needs its 0.3 s only once.
    assert record.endpoints["web"].sum_over_tasks("cpu_ps") <= 0.3 * 10 * 61 * PS_PER_S
    node = metrics.nodes["app-1"]
    assert node.up_share == pytest.approx(0.5 if "for" in fault else 0.1)
    assert node.cpu.value < 0.5 * node.up_share
    assert "app-1" not in metrics.bottleneck.resource


@pytest.mark.parametrize("fault", FREEZES)
def test_frozen_task_does_not_serve(fault: str) -> None:
    changes = measure(fault).records[0].serving_tasks["web"]

    assert [count for _, count in changes] == [6, 5, 6]
    assert changes[1][0] == 6 * PS_PER_S


def test_failures_are_dated_by_their_start_and_not_by_their_timeout() -> None:
    rows = compute_timeseries(measure(FREEZES[0]).records)

    assert min(row.t_s for row in rows if row.failed_per_s) <= 6


def test_lost_zone_is_left_out_of_the_means() -> None:
    metrics = measure("{at: -28s, crash: zone=b}")

    groups = compute_node_group_metrics(metrics.model, metrics.nodes)
    assert {x.zone: x.up_share for x in groups if x.group == "app"} == {"a": 1, "b": 0, "c": 1}
    assert not list(explain_busiest_nodes(metrics.model, metrics.nodes))
    # 3 CPUs of work on the 8 that are left.
    names = [f"app-{number}/cpu" for number in range(1, 7)]
    assert metrics.resources.measure_mean(names) == pytest.approx([3 / 8], rel=0.05)


def test_store_without_a_volume_keeps_its_data_through_a_short_freeze(monkeypatch) -> None:
    monkeypatch.setattr("netsim.results.thresholds.lost_data.has_no_volume", lambda *_: True)
    store = SWARM.replace("replicas: 6", "replicas: 6\n    storage: local")

    assert not list(judge_data(measure("{at: 6s, freeze: app-1, for: 2s}", store)))
