"""Tests of Docker hosts without a swarm, and of containers with a count or a range of ports."""

from __future__ import annotations

import pytest

from netsim.analysis.failures.cases import list_node_failures
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.model.required_ports import list_required_ports
from netsim.results.records.run_record import RunRecord
from netsim.simulation.run import simulate
from tests.network.limits.helpers import find_limit, usage

HOSTS = """netsim: 1
duration: 2s
warmup: 0s
nodes: {box: {count: 2}}
networks: {net: {driver: bridge}}
containers:
  game: {node: box-1, count: 4, networks: [net]}
  db: {node: box-1, networks: [net], ports: ["5000-5009:6000-6009"], restart: always}
"""


def run(text: str) -> RunRecord:
    scenario = loads(text)
    return simulate(scenario, build_model(scenario), 1, 0, keep_requests=True)


def add_load(source: str, target: str) -> str:
    rate = "rate: {constant: 100/s}, connection: new, timeout: 100ms"
    return f"{HOSTS}load: {{x: {{from: {source}, to: '{target}', {rate}}}}}\n"


def count_requests_by_game(record: RunRecord) -> list[int]:
    return [record.resources[f"game.{k}/workers"].served for k in range(1, 5)]


@pytest.mark.slow
def test_hosts_have_no_swarm_networks_ports_or_leader() -> None:
    text = add_load("box-2", "box-1:5003")
    model = build_model(loads(text))

    subnets = {name: each.subnet for name, each in model.networks.items() if each.subnet}
    assert subnets == {"bridge": "172.17.0.0/16", "net": "172.18.0.0/16"}
    assert list_required_ports(model) == []
    cases = list_node_failures(model, run(text))
    assert sorted(case.description.target for case in cases) == ["box-1", "box-2"]


def test_nothing_watches_a_host_that_reboots() -> None:
    text = HOSTS.replace("duration: 2s", "duration: 5m") + "faults: [{at: 1s, reboot: box-1}]"

    record = run(text)

    assert {row["what"] for row in record.timeline} == {"fault", "exited", "started again"}
    (failover,) = record.failovers
    assert failover["node_down_s"] is None
    assert 0 < failover["node_back_s"] <= failover["recovered_s"]
    assert [each.state for each in record.outcomes] == ["recovered"]


@pytest.mark.slow
def test_name_with_a_count_stands_for_all_its_containers() -> None:
    assert min(count_requests_by_game(run(add_load("db", "game")))) > 20
    assert count_requests_by_game(run(add_load("db", "game.3"))) == [0, 0, 199, 0]


@pytest.mark.slow
@pytest.mark.parametrize(("source", "fails"), [("game", True), ("game.1", False)])
def test_containers_with_a_count_send_and_fail_one_by_one(source: str, *, fails: bool) -> None:
    text = add_load("db", source) + "faults: [{at: 1s, kill_task: game.2}]"
    assert run(text).workloads["x"].log.outcome.any() == fails

    outcomes = run(add_load(source, "db")).workloads["x"].log.outcome
    assert (len(outcomes), outcomes.any()) == (199, False)


@pytest.mark.slow
def test_range_publishes_each_of_its_ports() -> None:
    ports = build_model(loads(HOSTS)).ports

    assert [(x.published, x.target) for x in ports] == [(5000 + k, 6000 + k) for k in range(10)]
    assert not run(add_load("outside", "db:5009")).workloads["x"].log.outcome.any()


def test_count_fills_a_bridge() -> None:
    limit = find_limit(
        "nodes: {box: {}}\ncontainers: {c: {node: box-1, count: 1100}}", "bridge-ports"
    )

    assert usage(limit) == (1100, 1023, "exceeded")
    assert limit.path == "containers.c"
