"""Queues of messages against queueing theory, and what becomes of messages that find no room, or lose their broker or consumer."""

from __future__ import annotations

import math
from pathlib import Path

import pytest

from netsim.analysis.loading import loads
from netsim.network.build import build_model
from netsim.results.records.run_record import RunRecord
from netsim.scenario import Scenario
from netsim.scenario.problems import ScenarioError
from netsim.simulation.coupling.fixed_point import simulate_with_control_plane
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.dataplane.engine import simulate as plain_run
from tests.helpers import load_scenario_text, simulate_with_log

TEXT = """
netsim: 1
duration: 400s
warmup: 20s
nodes: {node: {role: manager, cores: 16, count: 2, profile: zero.yaml}}
outside: {rtt: 0s}
networks: {net: {driver: overlay}}
services:
  web: {networks: [net], ports: ["80:80"], calls: [{publish: orders}]}
  broker: {networks: [net]}
  packer: {replicas: 2, networks: [net], consume: orders, work: {io_wait: {exponential: {mean: 20ms}}, workers: 2}}
queues: {orders: {at: broker}}
load: {users: {from: outside, to: "web:80", rate: {poisson: 160/s}, connection: {pool: 50}}}
"""


def waiting(rate: float, service_s: float, servers: int) -> float:
    """How many wait in M/M/c in the mean (Erlang C)."""
    load = rate * service_s
    terms = [load**k / math.factorial(k) for k in range(servers)]
    last = load**servers / math.factorial(servers) / (1 - load / servers)
    return last / (sum(terms) + last) * load / (servers - load)


def with_faults(text: str, folder: Path) -> RunRecord:
    scenario = load_scenario_text(text, folder)
    return simulate_with_control_plane(DataPlane, scenario, build_model(scenario), 1, 0)


def run_brief(scenario: Scenario, replication: int) -> RunRecord:
    """Without single requests."""
    return plain_run(scenario, build_model(scenario), 1, replication)


def conserved(record: RunRecord) -> bool:
    station = record.resources["orders"]
    return station.arrived == station.served + station.dropped + record.queues["orders"].depth_end


def test_a_queue_is_that_of_theory(tmp_path: Path) -> None:
    """Fifteen thousand busy periods leave a spread of 2 % (one standard deviation)."""
    record = run_brief(load_scenario_text(TEXT, tmp_path), 0)
    found = record.queues["orders"]
    wanted = waiting(160, 0.02, 4)
    assert found.depth_mean == pytest.approx(wanted, rel=0.08)
    station = record.resources["orders"]
    assert station.wait_sum_ps / station.waits / 1e12 == pytest.approx(wanted / 160, rel=0.08)
    assert found.done == pytest.approx(found.published, abs=50)
    assert found.oldest_ps < 2e12
    assert conserved(record)


@pytest.mark.slow
def test_the_depth_of_a_queue_within_two_percent(tmp_path: Path) -> None:
    """Thirty times as long: what chance leaves is 0.4 % (one standard deviation)."""
    scenario = load_scenario_text(TEXT.replace("400s", "3000s"), tmp_path)
    found = [run_brief(scenario, k).queues["orders"].depth_mean for k in range(4)]
    assert sum(found) / len(found) == pytest.approx(waiting(160, 0.02, 4), rel=0.02)


def test_several_brokers_have_a_part_each(tmp_path: Path) -> None:
    """Nothing is lost or done twice, and the same work is done as with one."""
    text = FULL.replace("broker: {", "broker: {replicas: 3, ").replace("300/s", "150/s")
    record = simulate_with_log(load_scenario_text(text, tmp_path))
    found = record.queues["orders"]
    assert conserved(record)
    assert found.published == pytest.approx(150 * 20, abs=2)
    assert found.done == pytest.approx(found.published, abs=20)


FULL = (
    TEXT.replace("400s", "20s")
    .replace("poisson: 160/s", "constant: 300/s")
    .replace("warmup: 20s", "warmup: 5s")
)


@pytest.mark.parametrize("full", ["reject", "block", "drop"])
def test_a_full_queue(full: str, tmp_path: Path) -> None:
    """300 messages a second for four workers that do 200."""
    text = FULL.replace("{at: broker}", f"{{at: broker, size: 100, overflow: {full}}}")
    record = simulate_with_log(load_scenario_text(text, tmp_path))
    found, users = record.queues["orders"], record.workloads["users"]
    assert found.depth_max == 100
    assert found.depth_mean == pytest.approx(100, abs=3)
    assert found.done == pytest.approx(200 * 20, rel=0.06)
    lost = {"reject": found.rejected, "drop": found.dropped, "block": 0}[full]
    assert found.published + found.rejected == pytest.approx(
        300 * 20 if full != "block" else 200 * 20, rel=0.06
    )
    assert lost == (0 if full == "block" else pytest.approx(100 * 20, rel=0.12))
    failed = users.outcome_counts.sum(axis=0)[1:-1].sum()
    assert failed == (found.rejected if full == "reject" else 0)
    assert conserved(record)


def test_a_dead_broker_loses_what_waits(tmp_path: Path) -> None:
    text = FULL + "faults: [{at: 10s, kill_task: broker.1}]\n"
    found = with_faults(text, tmp_path).queues["orders"]
    assert found.lost == pytest.approx(
        10 * 100 + 5 * 100, rel=0.1
    )  # since the warm-up began 100/s too many
    assert found.published > 300 * 12  # the next task goes on


def test_a_dead_consumer_loses_nothing(tmp_path: Path) -> None:
    text = FULL.replace("300/s", "150/s") + "faults: [{at: 10s, kill_task: packer.1}]\n"
    found = with_faults(text, tmp_path).queues["orders"]
    assert found.published == pytest.approx(150 * 20, abs=2)
    assert found.done + found.depth_end == pytest.approx(150 * 20, abs=10)
    assert found.lost == found.failed == found.dropped == 0
    assert found.depth_max > 100  # two workers do 100 a second


@pytest.mark.parametrize(
    ("old", "new", "told"),
    [
        ("publish: orders", "publish: order", "did you mean orders"),
        ("consume: orders", "consume: order", "did you mean orders"),
        ("at: broker", "at: brocker", "did you mean broker"),
        ("consume: orders, ", "", "a queue that somebody works off"),
        ("publish: orders", "publish: orders, to: broker", "to or publish"),
    ],
)
def test_what_is_wrong(old: str, new: str, told: str) -> None:
    with pytest.raises(ScenarioError, match=told):
        loads(TEXT.replace("profile: zero.yaml", "profile: stock").replace(old, new))
