"""Tests requests end to end: accounting, determinism, TCP round trips and failure causes."""

from __future__ import annotations

import select
import socket
import sys
import time
from contextlib import ExitStack
from pathlib import Path

import numpy as np
import pytest

from netsim.results.records.run_record import RunRecord
from tests.helpers import SECOND_PS, load_scenario_text, simulate_with_log
from tests.simulation.dataplane.planes import count_outcomes

CLUSTER = """
netsim: 1
duration: {duration}
warmup: 1s
nodes: {{host: {{role: manager, cores: 4, count: {nodes}, profile: {profile}}}}}
outside: {{rtt: 10ms, clients: 50}}
networks: {{net: {{driver: overlay, attachable: true}}}}
"""


def format_cluster(duration: str = "3s", nodes: int = 2, profile: str = "stock") -> str:
    return CLUSTER.format(duration=duration, nodes=nodes, profile=profile)


WEB_AND_DB = """
services:
  web:
    replicas: 2
    networks: [net]
    ports: [{published: 80, target: 80}]
    work: {cpu: {exponential: {mean: 2ms}}, workers: 4}
    calls: [{to: db, count: 2, request_size: 200B, response_size: 2KiB}]
  db: {networks: [net], work: {cpu: {lognormal: {mean: 1ms, cv: 1}}, workers: 8}}
load:
  users: {from: outside, to: "web:80", rate: 200/s, request_size: 600B, response_size: 12KiB,
    connection: {pool: 20}, timeout: 2s}
"""


def are_runs_identical(first: RunRecord, second: RunRecord, workload: str = "users") -> bool:
    first_log = first.workloads[workload].log
    second_log = second.workloads[workload].log
    return (
        np.array_equal(first_log.finish_ps, second_log.finish_ps)
        and first_log.split == second_log.split
        and first.events == second.events
    )


@pytest.mark.slow
def test_latency_breakdown_sums_to_latency(tmp_path: Path) -> None:
    log = (
        simulate_with_log(load_scenario_text(format_cluster() + WEB_AND_DB, tmp_path))
        .workloads["users"]
        .log
    )
    assert len(log.start_ps) > 400
    for start_ps, finish_ps, outcome, split in zip(
        log.start_ps, log.finish_ps, log.outcome, log.split, strict=True
    ):
        assert outcome == 0
        assert sum(split.values()) == finish_ps - start_ps
        assert all(ps > 0 for ps in split.values())
        assert {"app.work", "tcp.send", "core.wake"} <= set(split)


@pytest.mark.slow
def test_counters_balance_at_every_resource(tmp_path: Path) -> None:
    record = simulate_with_log(load_scenario_text(format_cluster() + WEB_AND_DB, tmp_path))
    for resource in record.resources.values():
        assert resource.arrived == resource.served + resource.dropped + resource.in_progress, (
            resource.name
        )
        assert 0 <= resource.busy_ps <= resource.servers * record.duration_ps
        assert sum(resource.busy_by_slice_ps) == resource.busy_ps


@pytest.mark.slow
def test_run_is_determined_by_seed_and_run_number(tmp_path: Path) -> None:
    scenario = load_scenario_text(format_cluster() + WEB_AND_DB, tmp_path)
    first = simulate_with_log(scenario)
    assert are_runs_identical(first, simulate_with_log(scenario))
    assert not are_runs_identical(first, simulate_with_log(scenario, replication=1))
    assert not are_runs_identical(first, simulate_with_log(scenario, seed=2))


@pytest.mark.slow
def test_unrelated_service_does_not_change_random_draws(tmp_path: Path) -> None:
    other = "  other: {networks: [net], work: {cpu: 1ms}}\n"
    other += "load:\n  more: {from: other, to: other, rate: 5/s}\n"
    alone = (
        simulate_with_log(load_scenario_text(format_cluster(nodes=1) + WEB_AND_DB, tmp_path))
        .workloads["users"]
        .log
    )
    text = (format_cluster(nodes=1) + WEB_AND_DB).replace("load:\n", other)
    both = simulate_with_log(load_scenario_text(text, tmp_path)).workloads["users"].log
    assert np.array_equal(alone.start_ps, both.start_ps)
    work = [split["app.work"] for split in alone.split]
    assert work == [split["app.work"] for split in both.split]


def test_tcp_and_tls_handshakes_add_one_round_trip_each(tmp_path: Path) -> None:
    text = format_cluster(nodes=1, profile="zero.yaml") + WEB_AND_DB.replace(
        "200/s", "{constant: 20/s}"
    )
    rtt_ps = 10 * 10**9

    def count_round_trips(connection: str) -> float:
        scenario = load_scenario_text(text.replace("{pool: 20}", connection), tmp_path)
        split = simulate_with_log(scenario).workloads["users"].log.split[10]
        network_ps = sum(
            ps for name, ps in split.items() if not name.startswith(("app.", "queue:"))
        )
        return network_ps / rtt_ps

    assert count_round_trips("{pool: 1}") == pytest.approx(1, abs=0.01)
    assert count_round_trips("new") == pytest.approx(2, abs=0.01)
    assert count_round_trips("{pool: 1000, requests: 1, tls: true}") == pytest.approx(3, abs=0.01)


@pytest.mark.slow
def test_slow_start_adds_round_trip_for_each_doubling_of_response(tmp_path: Path) -> None:
    # The window grows from 10 to 20, 40 and 80 segments of 1,398 bytes (the MSS over VXLAN).
    round_trips = []
    for kib in (12, 30, 80, 180):
        text = format_cluster(nodes=1, profile="zero.yaml") + WEB_AND_DB.replace(
            "200/s", "{constant: 10/s}"
        )
        text = text.replace("{pool: 20}", "new").replace("12KiB", f"{kib}KiB")
        log = simulate_with_log(load_scenario_text(text, tmp_path)).workloads["users"].log
        split = log.split[5]
        round_trips.append(
            round(
                sum(
                    ps
                    for name, ps in split.items()
                    if not name.startswith("app.") and name not in ("queue:cpu", "queue:workers")
                )
                / 10**10
            )
        )
    assert round_trips == [2, 3, 4, 5]


def count_user_outcomes(record: RunRecord) -> dict[str, int]:
    return dict(count_outcomes(record.workloads["users"].log))


@pytest.mark.slow
def test_retries_reduce_timeouts(tmp_path: Path) -> None:
    """The servers have room for the retries. In an overload, these would only add to it."""
    slow = (
        WEB_AND_DB.replace("mean: 2ms", "mean: 30ms")
        .replace("timeout: 2s", "timeout: 50ms")
        .replace("200/s", "20/s")
    )
    outcomes = count_user_outcomes(
        simulate_with_log(load_scenario_text(format_cluster() + slow, tmp_path))
    )
    assert outcomes["timeout"] > 10
    assert outcomes["completed"] > 1
    with_retries = slow.replace(
        "timeout: 50ms", "timeout: 50ms, retries: {max: 3, backoff: 10ms, jitter: 0.5}"
    )
    assert (
        count_user_outcomes(
            simulate_with_log(load_scenario_text(format_cluster() + with_retries, tmp_path))
        ).get("timeout", 0)
        < outcomes["timeout"]
    )


def test_service_without_replicas_fails_with_no_backend(tmp_path: Path) -> None:
    record = simulate_with_log(
        load_scenario_text(
            format_cluster() + WEB_AND_DB.replace("replicas: 2", "replicas: 0"), tmp_path
        )
    )
    assert set(count_user_outcomes(record)) == {"no_backend"}


def measure_kernel_listen_capacity(backlog: int) -> int:
    """Return how many connections this machine's kernel opens for a server that accepts none."""
    with socket.create_server(("127.0.0.1", 0), backlog=backlog) as server, ExitStack() as stack:
        clients = [stack.enter_context(socket.socket()) for _ in range(12)]
        for client in clients:
            client.settimeout(0)
            client.connect_ex(server.getsockname())
        time.sleep(0.05)
        return len(select.select([], clients, [], 0)[1])


@pytest.mark.skipif(
    sys.platform != "linux", reason="other kernels size the listen queue differently"
)
@pytest.mark.parametrize("backlog", [1, 3])
def test_listen_queue_capacity_matches_real_kernel(backlog: int, tmp_path: Path) -> None:
    """The worker accepts the first of 11 clients. Those that do not fit get no SYN-ACK."""
    text = f"""
netsim: 1
duration: 800ms
warmup: 0s
nodes: {{m: {{role: manager, cores: 8}}}}
services: {{web: {{ports: ["80:80"],
  work: {{workers: 1, backlog: {backlog}, cpu: 0s, io_wait: 60s}}}}}}
load: {{users: {{from: outside, to: "web:80", rate: {{constant: 15/s}}, connection: new,
  timeout: 900ms}}}}
"""
    outcomes = count_user_outcomes(simulate_with_log(load_scenario_text(text, tmp_path)))
    capacity = measure_kernel_listen_capacity(backlog)
    assert outcomes == {"timeout": 1 + capacity, "backlog_full": 10 - capacity}


def test_full_listen_queue_drops_syn(tmp_path: Path) -> None:
    text = format_cluster("8s") + WEB_AND_DB.replace(
        "workers: 4", "workers: 1, backlog: 2"
    ).replace("mean: 2ms", "mean: 40ms")
    text = (
        text.replace("{pool: 20}", "new")
        .replace("rate: 200/s", "rate: 60/s")
        .replace("timeout: 2s", "timeout: 6s")
    )
    record = simulate_with_log(load_scenario_text(text, tmp_path))
    assert count_user_outcomes(record).get("backlog_full", 0) > 0
    waits_ps = [
        split["syn.retry"] for split in record.workloads["users"].log.split if "syn.retry" in split
    ]
    assert waits_ps
    assert all(
        min(abs(wait_ps - k * SECOND_PS) for k in (1, 2, 3, 4, 5)) < SECOND_PS // 20
        for wait_ps in waits_ps
    )


def test_blocking_service_holds_worker_during_calls(tmp_path: Path) -> None:
    base = WEB_AND_DB.replace("workers: 4", "workers: 4, blocking: {0}").replace(
        "mean: 1ms", "mean: 10ms"
    )
    busy_ps = {}
    for blocking in ("true", "false"):
        record = simulate_with_log(
            load_scenario_text(
                format_cluster() + base.replace("{0}", blocking).replace("200/s", "40/s"), tmp_path
            )
        )
        busy_ps[blocking] = record.resources["web.1/workers"].busy_ps
    assert busy_ps["false"] < busy_ps["true"] / 2
