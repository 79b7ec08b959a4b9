"""The ranking of limits agrees with the utilization law and Little's law."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.answer.resource_limits import iter_calculated_crashes
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.demand.ranking import find_saturations
from tests.analysis.experiments import allow

SHOP = """netsim: 1
duration: 3s
warmup: 1s
runs: 2
nodes:
  app: {count: 3, role: manager, cores: 2, nic: {rate: 1Gbit, pps: 20000/s}}
  data: {cores: 1}
services:
  web:
    mode: global
    ports: [{published: 80, target: 80, mode: host}]
    placement: {constraints: [node.role == manager]}
    work: {cpu: 100ms, workers: 11}
    calls: [{to: db}]
  db: {placement: {constraints: [node.role == worker]}, work: {cpu: 10ms}}
outside: {load_balancer: {nodes: [app-1, app-2, app-3]}}
load: {users: {from: outside, to: "web:80", rate: {constant: 30/s}, connection: new}}
"""


@pytest.mark.slow
@pytest.mark.usefixtures("only_max_load")
def test_limits_are_ranked_with_all_nodes_up_and_with_one_down() -> None:
    limits = netsim.run(loads(SHOP), effort="quick", failure_matrix=False).summary.capacity.limits

    assert [(x.kind, x.service) for x in limits[:3]] == [
        ("cpu", "web"),
        ("cpu", "db"),
        ("workers", "web"),
    ]
    assert [x.factor for x in limits[:3]] == pytest.approx([6 / 3, 1 / 0.3, 33 / 3.3], rel=0.02)
    assert [x.node_down_factor for x in limits[:3]] == pytest.approx([4 / 3, 0, 22 / 3.3], rel=0.02)


def calculate(overrides: dict[str, object]) -> dict[tuple[str, str], float]:
    model = build_model(loads(SHOP, overrides=overrides))
    return {key: each.factor for key, each in find_saturations(model, model).items()}


def test_bandwidth_and_packet_rate_are_separate_limits() -> None:
    factors = calculate({"services.web.calls[0].response_size": "1MB"})

    packets_per_s = 10 * 1e6 / 1398  # The MSS of an overlay network.
    assert factors["link", "app"] == pytest.approx(1e9 / (packets_per_s * 1538 * 8), rel=0.03)
    assert factors["packet_rate", "app"] == pytest.approx(20000 / packets_per_s, rel=0.03)


def test_only_new_connections_fill_a_conntrack_table() -> None:
    size = build_model(loads(SHOP)).nodes["app-1"].profile.kernel["nf_conntrack_max"]

    assert calculate({})["conntrack", "app"] == pytest.approx(size / (10 * 120), rel=0.02)
    assert calculate({"load.users.connection": "{pool: 9000}"}).get(("conntrack", "app"), 1e9) > 1e6


@pytest.mark.slow
def test_each_group_gets_a_crash_before_any_gets_a_second() -> None:
    overrides = {
        "nodes.data.count": 2,
        "services.db.replicas": 2,
        "services.web.mode": "replicated",
        "services.web.replicas": 4,
        "services.web.ports": ["80:80"],
    }
    runner = Runner(allowances=allow(ranked_tasks=2 * (6 + 5)))
    (peak,) = runner.list_peaks(Experiment(loads(SHOP, overrides=overrides)))
    model = build_model(peak.loaded)

    crashes = iter_calculated_crashes(peak, model, runner.allowances.ranked_tasks)

    assert [model.nodes[each.case.subject].group for each in crashes] == ["app", "data"]
