"""Tests of hot spots, pools and balancing policies, against real kernels, clients and proxies."""

from __future__ import annotations

import math
from pathlib import Path

import numpy as np
import pytest

import netsim
from netsim.scenario.problems import ScenarioError
from tests.helpers import load_scenario_text, simulate_with_log
from validation.balancing.lab import load_cases
from validation.balancing.predict import load_measurements, predict

MESH = """netsim: 1
duration: 1s
warmup: 0s
nodes: {n: {role: manager, count: 4, cores: 4}}
outside: {load_balancer: {algorithm: round-robin}}
services: {web: {replicas: 24, ports: ['80:80']}}
load: {users: {from: outside, to: 'web:80', rate: {constant: 97/s}, connection: {pool: 24}}}
"""
CALL = """netsim: 1
duration: 200s
warmup: 5s
runs: 2
nodes: {n: {role: manager, cores: 8}}
networks: {app: {}}
services:
  front: {networks: [app], ports: ['80:80'], calls: [%s]}
  web: {networks: [app], replicas: 3, work: {io_wait: {constant: 200ms}}}
load: {users: {from: outside, to: 'front:80', rate: 10/s, timeout: 20s}}
"""
PROXY = CALL % "{to: tasks.web, discovery: once, %s}"
NFTABLES = {"swarm": "{engine: '29.10', firewall_backend: nftables}"}
HELD_OUT = [case for name in ("kept", "renewed", "cures") for case in load_cases(name)]


def count_requests(text: str, folder: Path, settings: dict[str, str], run: int = 0) -> np.ndarray:
    record = simulate_with_log(load_scenario_text(text, folder, settings), run)
    return np.array([each.requests for each in record.endpoints["web"].tasks.values()])


@pytest.mark.slow
@pytest.mark.parametrize("scheduler", ["rr", "wrr"])
def test_all_nodes_fill_the_same_tasks_which_differ_between_runs(
    scheduler: str, tmp_path: Path
) -> None:
    settings = {"services.web.ipvs.scheduler": scheduler}
    first, second = ({*count_requests(MESH, tmp_path, settings, x).nonzero()[0]} for x in (0, 1))
    assert len(first) == len(second) == 24 / 4
    assert first != second


def test_new_connections_reach_all_tasks_equally(tmp_path: Path) -> None:
    record = simulate_with_log(load_scenario_text(MESH, tmp_path, {"load.users.connection": "new"}))
    assert {record.resources[f"web.{slot}/workers"].served for slot in range(1, 25)} == {4}


@pytest.mark.full
def test_most_real_hot_spots_are_predicted_within_a_factor() -> None:
    """Each figure is one trial, and the busiest task of a random choice varies widely."""
    real = load_measurements()
    ratios = [predict(case) / real[case["name"]] for case in HELD_OUT]
    assert np.mean([1 / 1.5 < each < 1.5 for each in ratios]) >= 0.8


@pytest.mark.full
@pytest.mark.parametrize("name", ["aiohttp-one-worker", "httpx", "nginx-age", "nginx-count"])
def test_busiest_task_behind_ipvs_is_near_the_real_one(name: str) -> None:
    (case,) = (each for each in HELD_OUT if each["name"] == name)
    assert 1 / 1.5 < predict(case) / load_measurements()[name] < 1.5


@pytest.mark.slow
def test_nftables_fills_tasks_like_balls_in_bins(tmp_path: Path) -> None:
    """The count has a standard deviation of 1.5, so the tolerance is three standard errors."""
    used = [tuple(count_requests(MESH, tmp_path, NFTABLES, x).nonzero()[0]) for x in range(6)]
    assert np.mean([*map(len, used)]) == pytest.approx(24 * (1 - (23 / 24) ** 24), abs=1.9)
    assert len({*map(len, used)}) > 1


@pytest.mark.parametrize(
    ("settings", "is_reset"),
    [({}, True), (NFTABLES, False), ({"services.web.work.keepalive_timeout": "5s"}, False)],
)
def test_only_ipvs_resets_a_connection_that_both_ends_keep(
    settings: dict[str, str], tmp_path: Path, *, is_reset: bool
) -> None:
    slow = {"duration": "1h", "load.users.rate": "{constant: 1/m}"}
    record = simulate_with_log(load_scenario_text(MESH, tmp_path, slow | settings))
    assert record.workloads["users"].log.outcome.any() == is_reset


@pytest.mark.parametrize(
    ("key", "value", "code"),
    [
        ("swarm", "{engine: '29.7', firewall_backend: nftables}", "ENGINE"),
        ("services.web.ipvs.scheduler", "lc", "UNSUPPORTED"),
        ("networks", "{app: {options: {dsr: ''}}}", "UNSUPPORTED"),
    ],
)
def test_nftables_rejects_what_it_lacks(key: str, value: str, code: str, tmp_path: Path) -> None:
    with pytest.raises(ScenarioError) as caught:
        load_scenario_text(MESH, tmp_path, NFTABLES | {key: value})
    assert [each.code for each in caught.value.problems] == [code]


def test_first_free_connections_follow_erlangs_loss_formula(tmp_path: Path) -> None:
    """With 2 erlangs, B is 2/3, 2/5 and 4/19. A share of 2,000 requests varies by 0.01."""
    text = CALL % "{to: web, connection: {order: first_free}}"
    counts = np.sort(count_requests(text, tmp_path, {"services.web.replicas": "20"}))[::-1]
    assert counts[:3] / counts.sum() == pytest.approx(-np.diff([1, 2 / 3, 2 / 5, 4 / 19]), abs=0.03)


@pytest.mark.slow
@pytest.mark.parametrize("order", ["fifo", "lifo", "first_free"])
def test_request_connects_if_the_server_has_closed_all_connections(
    order: str, tmp_path: Path
) -> None:
    """That takes a gap of the timeout. The tolerance covers the few requests that overlap."""
    text = CALL % f"{{to: web, connection: {{order: {order}}}}}"
    work = {"services.web.work": "{io_wait: 1ms, keepalive_timeout: 200ms}"}
    record = simulate_with_log(load_scenario_text(text, tmp_path, work))
    (usage,) = (each for place, each in record.connections.items() if place.caller)
    assert usage.opened / usage.requests == pytest.approx(math.exp(-10 * 0.2), abs=0.03)


@pytest.mark.parametrize(
    ("client", "server", "is_warned"),
    [
        ("go-http", "node", True),
        ("node-fetch", "node", False),
        ("grpc", "node", False),
        ("requests", "uvicorn", True),
        ("requests", "go", False),
        ("null", "node", False),
    ],
)
def test_caller_that_outlasts_its_server_is_warned(
    client: str, server: str, tmp_path: Path, *, is_warned: bool
) -> None:
    text = CALL % f"{{to: web, client: {client}}}"
    scenario = load_scenario_text(text, tmp_path, {"services.web.software": server})
    assert any(each.code == "idle-race" for each in scenario.findings) == is_warned


@pytest.mark.full
@pytest.mark.parametrize(
    ("keys", "fault", "expected"),
    [
        ("algorithm: random, retries: 1", "refuse: true", 1 / 9),
        ("algorithm: random, retries: {max: 1, other_backend: true}", "refuse: true", 0),
        ("algorithm: two-choices", "delay: 300s", 0),
        ("algorithm: two-choices, distinct_choices: false", "delay: 300s", 1 / 9),
        ("algorithm: least-connections, retries: 2", "refuse: true", 0.426),  # Caddy 2.11.4.
    ],
)
def test_share_of_requests_that_end_at_a_broken_backend(
    keys: str, fault: str, expected: float, tmp_path: Path
) -> None:
    """The tolerance is three standard errors of 4,000 requests."""
    text = PROXY % keys + f"faults: [{{at: 0s, degrade_task: web.3, {fault}}}]"
    result = netsim.run(load_scenario_text(text, tmp_path), effort="verdict")
    assert result.workload_metrics["users"].error_rate.value == pytest.approx(expected, abs=0.025)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "status"),
    [
        ({}, "pass"),
        ({"services.web.work.workers": "2"}, "inconclusive"),
        ({"faults": "[{at: 0s, degrade_task: web.3, errors: 100%}]"}, "inconclusive"),
    ],
)
def test_policy_that_is_not_modeled_decides_nothing(
    settings: dict[str, str], status: str, tmp_path: Path
) -> None:
    scenario = load_scenario_text(PROXY % "approximates: ip_hash", tmp_path, settings)
    assert netsim.run(scenario, effort="verdict").status == status


@pytest.mark.slow
def test_connection_that_its_server_has_closed_frees_its_place(tmp_path: Path) -> None:
    """Of 60 callers, about 10 req/s x 1 s have a connection at a time."""
    text = (CALL % "{to: web, client: requests}").replace("duration: 200s", "duration: 30s")
    text = text.replace("front: {", "front: {replicas: 60, ").replace(
        "20s}", "20s, connection: new}"
    )
    text = text.replace("3, work: {", "1, work: {keepalive_timeout: 1s, connections: 35, ")

    result = netsim.run(load_scenario_text(text, tmp_path), effort="verdict", failure_matrix=False)

    assert {each.status for each in result.thresholds} == {"pass"}


@pytest.mark.full
@pytest.mark.parametrize(("rps", "has_capacity"), [(130, True), (170, False)])
def test_least_connections_may_keep_a_slow_backend_full(
    rps: int, tmp_path: Path, *, has_capacity: bool
) -> None:
    """The backends can serve 3 x 50 + 5 req/s."""
    text = f"""netsim: 1
duration: 60s
runs: 3
nodes: {{n: {{role: manager, cores: 8}}}}
services:
  edge:
    ports: ['80:80']
    calls: [{{to: [tasks.fast, tasks.slow], discovery: 5s, algorithm: least-connections}}]
  fast: {{replicas: 3, work: {{io_wait: 20ms, workers: 1}}}}
  slow: {{work: {{io_wait: 200ms, workers: 1}}}}
load: {{users: {{from: outside, to: 'edge:80', rate: {rps}/s}}}}
"""

    result = netsim.run(load_scenario_text(text, tmp_path), effort="verdict", failure_matrix=False)

    assert all(each.status == "pass" for each in result.thresholds) == has_capacity


@pytest.mark.slow
def test_proxies_that_get_requests_in_turn_choose_different_backends(tmp_path: Path) -> None:
    """In step, three requests in a row would go to one task, and wait for 0, 25 and 50 ms."""
    text = """netsim: 1
duration: 2s
warmup: 1s
runs: 3
nodes: {n: {role: manager, count: 3, cores: 8}}
networks: {app: {}}
outside: {rtt: 1ms}
services:
  front:
    {mode: global, networks: [app], ports: [{published: 80, target: 80, mode: host}],
     calls: [{to: tasks.web, discovery: once}]}
  web: {networks: [app], replicas: 100, work: {io_wait: {constant: 30ms}, workers: 1}}
load: {users: {from: outside, to: 'front:80', rate: {constant: 200/s}, connection: new}}
"""
    result = netsim.run(load_scenario_text(text, tmp_path), effort="verdict")

    assert result.workload_metrics["users"].latency_s["p50"].value < 0.04
