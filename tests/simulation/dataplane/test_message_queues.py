"""Tests message queues against queueing theory, and under overflow and task failures."""

from __future__ import annotations

import math
from pathlib import Path

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.place import Place
from netsim.scenario import Scenario
from netsim.scenario.problems import ScenarioError
from netsim.simulation.run import simulate
from tests.helpers import load_scenario_text, simulate_data_plane, simulate_with_log

SCENARIO = """
netsim: 1
duration: 400s
warmup: 20s
nodes: {node: {role: manager, cores: 16, count: 2, profile: zero.yaml}}
outside: {rtt: 0s}
networks: {net: {driver: overlay}}
services:
  web: {networks: [net], ports: ["80:80"], calls: [{publish: orders}]}
  broker: {networks: [net]}
  packer: {replicas: 2, networks: [net], consume: orders,
    work: {io_wait: {exponential: {mean: 20ms}}, workers: 2}}
queues: {orders: {at: broker}}
load: {users: {from: outside, to: "web:80", rate: {poisson: 160/s}, connection: {pool: 50}}}
"""


def compute_mmc_queue_length(rate_per_s: float, service_s: float, servers: int) -> float:
    """Return the mean number of waiting customers in an M/M/c queue (Erlang C)."""
    load = rate_per_s * service_s
    terms = [load**k / math.factorial(k) for k in range(servers)]
    last = load**servers / math.factorial(servers) / (1 - load / servers)
    return last / (sum(terms) + last) * load / (servers - load)


def run_with_control_plane(text: str, folder: Path) -> RunRecord:
    scenario = load_scenario_text(text, folder)
    return simulate(scenario, build_model(scenario), 1, 0)


def run_without_log(scenario: Scenario, replication: int) -> RunRecord:
    return simulate_data_plane(scenario, build_model(scenario), 1, replication)


def is_message_count_conserved(record: RunRecord) -> bool:
    jobs = record.accounts[Place("queue", "orders")]
    return all(jobs.started == jobs.completed + jobs.failed + jobs.in_progress)


@pytest.mark.slow
def test_queue_depth_and_wait_match_erlang_c(tmp_path: Path) -> None:
    """With 15,000 busy periods, the standard deviation is 2%."""
    record = run_without_log(load_scenario_text(SCENARIO, tmp_path), 0)
    queue = record.queues["orders"]
    expected_depth = compute_mmc_queue_length(160, 0.02, 4)
    assert queue.depth_mean == pytest.approx(expected_depth, rel=0.08)
    resource = record.resources["orders"]
    assert resource.wait_sum_ps / resource.waits / 1e12 == pytest.approx(
        expected_depth / 160, rel=0.08
    )
    assert queue.done == pytest.approx(queue.published, abs=50)
    assert queue.oldest_message_age_ps < 2e12
    assert is_message_count_conserved(record)


@pytest.mark.full
def test_long_run_queue_depth_is_within_two_percent_of_erlang_c(tmp_path: Path) -> None:
    """Simulating 30 times as long reduces the standard deviation to 0.4%."""
    scenario = load_scenario_text(SCENARIO.replace("400s", "3000s"), tmp_path)
    depths = [run_without_log(scenario, k).queues["orders"].depth_mean for k in range(4)]
    assert sum(depths) / len(depths) == pytest.approx(
        compute_mmc_queue_length(160, 0.02, 4), rel=0.02
    )


@pytest.mark.slow
def test_replicated_broker_processes_each_message_once(tmp_path: Path) -> None:
    text = OVERLOADED.replace("broker: {", "broker: {replicas: 3, ").replace("300/s", "150/s")
    record = simulate_with_log(load_scenario_text(text, tmp_path))
    queue = record.queues["orders"]
    assert is_message_count_conserved(record)
    assert queue.published == pytest.approx(150 * 20, abs=2)
    assert queue.done == pytest.approx(queue.published, abs=20)


OVERLOADED = (
    SCENARIO.replace("400s", "20s")
    .replace("poisson: 160/s", "constant: 300/s")
    .replace("warmup: 20s", "warmup: 5s")
)


@pytest.mark.slow
@pytest.mark.parametrize("overflow", ["reject", "block", "drop"])
def test_full_queue_applies_overflow_policy(overflow: str, tmp_path: Path) -> None:
    """The publisher sends 300 messages per second, and the four workers process 200."""
    text = OVERLOADED.replace("{at: broker}", f"{{at: broker, size: 100, overflow: {overflow}}}")
    record = simulate_with_log(load_scenario_text(text, tmp_path))
    queue = record.queues["orders"]
    users = record.workloads["users"]
    assert queue.depth_max == 100
    assert queue.depth_mean == pytest.approx(100, abs=3)
    assert queue.done == pytest.approx(200 * 20, rel=0.06)
    lost = {"reject": queue.rejected, "drop": queue.dropped, "block": 0}[overflow]
    assert queue.published + queue.rejected == pytest.approx(
        300 * 20 if overflow != "block" else 200 * 20, rel=0.06
    )
    assert lost == (0 if overflow == "block" else pytest.approx(100 * 20, rel=0.12))
    failed = users.outcome_counts_by_start_slice.sum(axis=0)[1:-1].sum()
    assert failed == (queue.rejected if overflow == "reject" else 0)
    assert is_message_count_conserved(record)


def test_broker_failure_loses_queued_messages(tmp_path: Path) -> None:
    text = OVERLOADED.replace("300/s", "30/s").replace("{exponential: {mean: 20ms}}", "200ms")
    text += "faults: [{at: 10s, kill_task: broker.1}]\n"
    queue = run_with_control_plane(text, tmp_path).queues["orders"]
    # The backlog has grown by 10 messages per second since the start of the warm-up.
    assert queue.lost == pytest.approx(10 * 10 + 5 * 10, abs=5)
    assert queue.published > 30 * 12  # The replacement task accepts messages again.


@pytest.mark.slow
def test_consumer_failure_loses_no_messages(tmp_path: Path) -> None:
    text = OVERLOADED.replace("300/s", "150/s") + "faults: [{at: 10s, kill_task: packer.1}]\n"
    queue = run_with_control_plane(text, tmp_path).queues["orders"]
    assert queue.published == pytest.approx(150 * 20, abs=2)
    assert queue.done + queue.depth_at_end_of_run == pytest.approx(150 * 20, abs=10)
    assert queue.lost == queue.failed == queue.dropped == 0
    assert queue.depth_max > 100  # The two remaining workers process only 100 per second.


@pytest.mark.parametrize(
    ("old", "new", "path"),
    [
        ("publish: orders", "publish: order", "services.web.calls[0].publish"),
        ("consume: orders", "consume: order", "services.packer.consume"),
        ("at: broker", "at: missing", "queues.orders.at"),
        ("consume: orders,", "", "queues.orders"),
        ("publish: orders", "publish: orders, to: broker", "services.web.calls[0].publish"),
    ],
)
def test_invalid_queue_setting_is_reported_at_its_path(old: str, new: str, path: str) -> None:
    with pytest.raises(ScenarioError) as error:
        loads(SCENARIO.replace("profile: zero.yaml", "profile: stock").replace(old, new))
    assert path in [problem.path for problem in error.value.problems]
