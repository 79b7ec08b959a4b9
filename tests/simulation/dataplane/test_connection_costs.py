"""Tests the packets and CPU time that it takes to open and close a connection."""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.network.linux.host_profile import load_profile
from netsim.results.records.run_record import RunRecord
from tests.helpers import SECOND_PS, load_scenario_text, simulate_with_log
from tests.simulation.dataplane.planes import build_plane
from tests.simulation.dataplane.scripts import count_by_task, list_endings, run_script

SCENARIO = """netsim: 1
duration: 1s
warmup: 0s
start: cold
runs: 1
nodes: {{n: {{role: manager, count: 2, cores: 4, profile: {profile}}}}}
networks: {{ov: {{driver: overlay, attachable: true, encrypted: {encrypted}}}}}
containers:
  a: {{node: n-1, networks: [{network}]}}
  b: {{node: n-2, networks: [{network}], work: {{cpu: 0s}}}}
load: {{x: {{from: a, to: b, rate: {{constant: 50/s}}, request_size: 100B, response_size: 100B,
  connection: {connection}, dns: {{cache: true}}}}}}
"""
REQUEST_COUNT = 50


def run_scenario(
    folder: Path,
    connection: str,
    profile: str = "stock",
    network: str = "host",
    encrypted: str = "false",
) -> RunRecord:
    text = SCENARIO.format(
        connection=connection, profile=profile, network=network, encrypted=encrypted
    )
    return simulate_with_log(load_scenario_text(text, folder))


def count_packets(record: RunRecord) -> tuple[int, int]:
    """Return the number of skbs sent to the server and to the client."""
    return record.resources["n-1/eth0.tx"].served, record.resources["n-2/eth0.tx"].served


def sum_cpu_time_s(record: RunRecord, node: str) -> float:
    return (
        sum(
            resource.busy_ps
            for name, resource in record.resources.items()
            if name.startswith(f"{node}/cpu")
        )
        / 1e12
    )


@pytest.mark.slow
def test_new_connection_adds_handshake_and_fin_packets(tmp_path: Path) -> None:
    """The client sends SYN, request and FIN, and the server sends SYN-ACK, response and FIN."""
    to_server, to_client = count_packets(run_scenario(tmp_path, "new"))
    assert to_server == pytest.approx(3 * REQUEST_COUNT, abs=3)
    assert to_client == pytest.approx(3 * REQUEST_COUNT, abs=3)
    to_server, to_client = count_packets(run_scenario(tmp_path, "{pool: 1}"))
    assert to_server == pytest.approx(REQUEST_COUNT + 1, abs=1)
    assert to_client == pytest.approx(REQUEST_COUNT + 1, abs=1)


def test_new_connection_costs_cpu_time_at_both_ends(tmp_path: Path) -> None:
    """The extra CPU time covers one socket and five packets that are sent or received."""
    socket_s = load_profile("stock").cost("tcp.socket").fixed_ps / 1e12
    new = run_scenario(tmp_path, "new")
    pooled = run_scenario(tmp_path, "{pool: 1}")
    for node in ("n-1", "n-2"):
        extra_s = (sum_cpu_time_s(new, node) - sum_cpu_time_s(pooled, node)) / REQUEST_COUNT
        assert socket_s + 5e-6 < extra_s < socket_s + 25e-6


def test_zero_cost_profile_sends_no_fin_packets(tmp_path: Path) -> None:
    to_server, to_client = count_packets(run_scenario(tmp_path, "new", "zero.yaml"))
    assert to_server == pytest.approx(2 * REQUEST_COUNT, abs=2)
    assert to_client == pytest.approx(2 * REQUEST_COUNT, abs=2)


@pytest.mark.parametrize(("encrypted", "queue_count"), [("true", 1), ("false", 4)])
def test_encrypted_traffic_between_two_nodes_uses_one_rx_queue(
    encrypted: str, queue_count: int, tmp_path: Path
) -> None:
    record = run_scenario(tmp_path, "new", network="ov", encrypted=encrypted)
    used_queues = [
        name
        for name, resource in record.resources.items()
        if name.startswith("n-2/eth0.rx") and resource.served
    ]
    assert len(used_queues) == queue_count


def test_idle_connection_holds_no_stream_and_no_congestion_state(tmp_path: Path) -> None:
    text = SCENARIO.format(
        connection="{pool: 20}", profile="stock", network="ov", encrypted="false"
    )
    plane = build_plane(text.replace("100B", "50kB"), tmp_path)
    plane.advance(SECOND_PS * 995 // 1000)
    run = plane.memory.run
    assert run.connections.rows - run.connections.left == 20
    assert 8 * run.connections.width <= 384
    for table in (run.tcp_streams, run.congestion_states, run.transfers):
        assert table.left == table.rows


def test_tls_costs_both_ends_a_handshake_per_connection_and_cpu_time_per_byte() -> None:
    """The stock profile has 600 us for a handshake, and 500 ns plus 0.3 ns per byte for records."""
    handshake_ps, records_ps = 600_000_000, 500_000 + 300 * (40_000 + 90_000)
    call = "{to: api, request_size: 40kB, response_size: 90kB, connection: {tls: %s}}"

    plain, tls = (run_script(call % uses_tls, "", [100, 200]) for uses_tls in ("false", "true"))

    splits = tls.workloads["users"].log.split
    assert [(each.get("tls.handshake", 0), each["tls.record"]) for each in splits] == [
        (2 * handshake_ps, 2 * records_ps),
        (0, 2 * records_ps),
    ]
    for service in ("web", "api"):
        (before_ps,), (after_ps,) = (count_by_task(x, "cpu_ps", service) for x in (plain, tls))
        # The system calls for the two hello messages take less than 30 us.
        assert 0 <= after_ps - before_ps - (handshake_ps + 2 * records_ps) < 30_000_000


def test_tls_adds_a_round_trip_to_the_first_request_of_a_connection() -> None:
    settings = {"outside.rtt": "100ms", "load.users.connection": "{pool: 1, tls: true}"}

    assert list_endings(run_script("", "", [100, 500], settings=settings)) == [300, 100]
