"""A run does not pass while its own state, its max load or a known gap says otherwise."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.core.errors import InternalError
from netsim.core.stats.intervals import Estimate
from netsim.results.schema.summary import Capacity, Summary
from netsim.results.thresholds.judge import judge_max_load
from netsim.simulation.controlplane.reporting import outcomes
from validation.swarm_lab.pairs.cases import build_case_model, read_cases
from validation.swarm_lab.sequences.outcomes import compare_outcomes

DATA = Path(__file__).parents[1] / "data"
SHOP = """
netsim: 1
duration: 30s
nodes: {node: {role: manager}}
services:
  shop:
    ports: ["80:3000"]
    image: {name: "shop:1", startup_time: 1s, shutdown_time: 100ms, needs: [db]}
    healthcheck: {interval: 1s, start_period: 20s}
    update_config: {order: start-first}
  db: {}
load:
  users: {from: outside, to: "shop:80", rate: 5/s, timeout: 2s}
operations:
  - {at: 5s, update: {shop: {image: "shop:2"}}}
faults:
  - {at: 4s, degrade_task: db.1, refuse: true, for: 5s}
"""
SET = """
netsim: 1
duration: 20s
nodes: {node: {count: 3, role: manager}, spare: {}}
services:
  web: {ports: ["80:80"], calls: [{to: data}], placement: {constraints: [node.role == manager]}}
  db: {replicas: 3, placement: {constraints: [node.role == manager], max_replicas_per_node: 1}}
replica_sets: {data: {members: [db], failover: 2s}}
load: {users: {from: outside, to: "web:80", rate: 5/s}}
"""


def run(text, overrides):
    return netsim.run(loads(text, overrides=overrides), runs=1, effort="verdict")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("overrides", "releases"),
    [
        ({}, [("shop:1", 1), ("shop:2", 1)]),
        ({"services.shop.update_config.failure_action": "rollback"}, [("shop:1", 1)]),
        ({"services.shop.replicas": 3}, [("shop:1", 3), ("shop:2", 1)]),
        # The new task has served, and the old one is gone, when it fails within `monitor`.
        ({"faults": [{"at": "12s", "kill_task": "shop.1"}]}, [("shop:2", 1)]),
    ],
)
def test_update_that_docker_does_not_complete_fails(overrides, releases):
    """Docker 28.5.2 had the same state and tasks in the first three cases."""
    result = run(SHOP, overrides)

    check = next(each for each in result.thresholds if each.kind == "rollout")
    assert check.status == result.status == "fail"
    assert [tuple(each) for each in check.reason.params["releases"]] == releases


@pytest.mark.slow
def test_update_without_a_failed_task_passes():
    assert run(SHOP, {"faults": []}).status == "pass"


@pytest.mark.slow
def test_audit_refuses_an_outcome_that_contradicts_the_update_state(monkeypatch):
    monkeypatch.setattr(outcomes, "apply_update_state", lambda _swarm, _record, *found: found)

    with pytest.raises(InternalError, match="paused"):
        run(SHOP, {})


@pytest.mark.slow
@pytest.mark.parametrize(
    ("values", "is_unverified"),
    [
        ({"faults": [{"at": "2s", "partition": [["node-1"], ["node-2", "node-3", "spare-1"]],
                      "for": "3s"}]}, True),
        ({"faults": [{"at": "2s", "partition": [["spare-1"], ["node-*"]], "for": "3s"}]}, False),
        ({"faults": [{"at": "2s", "partition": [["spare-1"], ["node-*"]], "for": "3s"}],
          "operations": [{"at": "3s", "update": {"web": {"image": "web:2"}}}]}, True),
        ({"faults": [{"at": "2s", "restart_daemon": "node-1"}]}, False),
        ({"faults": [{"at": "2s", "restart_daemon": "node-1"},
                     {"at": "12s", "restart_daemon": "node-2"}]}, True),
    ],
)  # fmt: skip
def test_event_that_real_swarms_survive_worse_prevents_a_pass(values, is_unverified):
    result = run(SET, values)

    effects = [each.verdict_effect for each in result.findings if each.code == "unverified-event"]
    assert set(effects) == ({"prevents_pass"} if is_unverified else set())
    assert any(each.text == "findings" for each in result.thresholds) == is_unverified


@pytest.mark.parametrize(
    ("factor", "statuses"),
    [
        (Estimate(0.8, 0.7, 0.95), ["inconclusive"]),
        (Estimate(0.9, 0.8, 1.05), []),
        (Estimate(), []),
    ],
)
def test_load_above_the_whole_range_of_the_max_load_cannot_pass(factor, statuses):
    summary = Summary.model_construct(capacity=Capacity.model_construct(factor=factor))

    assert [each.status for each in judge_max_load(loads(SET), summary)] == statuses


@pytest.mark.full
def test_outcomes_of_updates_agree_with_real_daemons():
    differences = compare_outcomes(DATA / "orchestration/outcomes.jsonl")

    # Docker had restored the earlier release of that service, but its state read "completed".
    assert [name for name, each in differences.items() if each] == ["s9182-05"]


@pytest.mark.full
@pytest.mark.parametrize("name", ["seed-5", "quorum-update", "upgrade"])
def test_recording_whose_failures_the_runs_miss_cannot_pass(name):
    case = read_cases(DATA / "swarm_lab/pairs/trials.jsonl")[name]

    result = netsim.run(build_case_model(case), runs=1, effort="verdict")

    assert ("unverified-event", "prevents_pass") in {
        (x.code, x.verdict_effect) for x in result.findings
    }
