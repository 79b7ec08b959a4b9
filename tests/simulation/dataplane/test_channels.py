"""Tests multiplexed connections, keepalives, TCP's limits for giving up, and the rules of pools.

The expected values follow from the settings and from Linux's timers (tcp(7)).
`tests/oracles/test_client_outages.py` compares the same mechanisms with real libraries.
"""

from __future__ import annotations

import random
from pathlib import Path

import numpy as np
import pytest

from netsim.network.build import build_model
from netsim.results.records.run_record import RunRecord
from netsim.scenario.schema.client_presets import list_client_presets, load_client_preset
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.run import SimulationRun
from tests.helpers import SECOND_PS, load_scenario_text
from tests.simulation.dataplane.planes import build_plane, count_outcomes, run_to_completion

SCENARIO = """
netsim: 1
duration: {duration_s}s
warmup: 0s
start: cold
nodes: {{node: {{role: manager, cores: 8}}}}
services:
  client: {{}}
  api: {{replicas: {replicas}, work: {{io_wait: {wait}}}}}
load:
  calls: {{from: client, {load}}}
"""
EXIT = CommandKind.TASK_EXITED
SILENCE = CommandKind.SANDBOX_REMOVED
STOP = CommandKind.TASK_STOPPING


def simulate(
    folder: Path, load: str, fault: CommandKind | None = None, **settings: object
) -> RunRecord:
    """Simulate a workload against `api`, whose first task has the `fault` at 2.01 s."""
    settings = {"duration_s": 10, "replicas": 1, "wait": "50ms"} | settings
    commands = [DataPlaneCommand(fault, "api.1", 201 * SECOND_PS // 100)] if fault else []
    return run_to_completion(build_plane(SCENARIO.format(load=load, **settings), folder, commands))


def count_by_task(record: RunRecord, counter: str = "requests") -> list[int]:
    return sorted(getattr(task, counter) for task in record.endpoints["api"].tasks.values())


def get_first_failure_s(record: RunRecord) -> float:
    """Return the time from the fault until the first request fails."""
    log = record.workloads["calls"].log
    return float(log.finish_ps[log.outcome > 0].min()) / SECOND_PS - 2.01


@pytest.mark.parametrize(
    ("to", "balance", "expected"),
    [
        ("api", "pick_first", [0, 0, 900]),
        ("api", "round_robin", [0, 0, 900]),
        ("tasks.api", "pick_first", [0, 0, 900]),
        ("tasks.api", "round_robin", [300, 300, 300]),
    ],
)
def test_streams_stay_with_one_task_unless_the_client_balances_over_addresses(
    tmp_path: Path, to: str, balance: str, expected: list[int]
) -> None:
    load = f"to: {to}, rate: {{constant: 90/s}}, connection: {{streams: 100, balance: {balance}}}"
    record = simulate(tmp_path, load, replicas=3)
    assert count_by_task(record) == pytest.approx(expected, abs=2)
    assert max(count_by_task(record, "accepted_connections")) == 1


def test_throughput_of_a_connection_is_its_streams_divided_by_the_response_time(
    tmp_path: Path,
) -> None:
    record = simulate(tmp_path, "to: api, users: 30, connection: {pool: 2, streams: 4}")
    assert record.workloads["calls"].completed_in_measured_period == pytest.approx(1600, rel=0.01)


def test_max_age_moves_a_connection_over_the_tasks_without_errors(tmp_path: Path) -> None:
    load = "to: api, rate: {constant: 60/s}, connection: {streams: 100, max_age: 1s}"
    record = simulate(tmp_path, load, replicas=3, duration_s=12)
    assert count_by_task(record) == pytest.approx([240] * 3, rel=0.15)
    assert set(count_outcomes(record.workloads["calls"].log)) == {"completed"}


def test_exit_fails_all_streams_in_progress_at_once(tmp_path: Path) -> None:
    load = "to: api, users: 400, think_time: 1ms, connection: {streams: 1000}"
    log = simulate(tmp_path, load, EXIT, wait="20s", duration_s=2.02).workloads["calls"].log
    assert count_outcomes(log)["reset"] == 400


def test_client_leaves_a_stopping_server_without_errors(tmp_path: Path) -> None:
    load = "to: tasks.api, rate: {constant: 20/s}, connection: {streams: 9, balance: round_robin}"
    record = simulate(tmp_path, load, STOP, replicas=2)
    assert count_by_task(record) == pytest.approx([20, 180], abs=2)
    assert set(count_outcomes(record.workloads["calls"].log)) == {"completed"}


@pytest.mark.parametrize(("on_timeout", "failed"), [("keep", 20), ("close", 1)])
def test_timeout_frees_a_client_from_a_dead_connection_only_if_it_closes_it(
    tmp_path: Path, on_timeout: str, failed: int
) -> None:
    connection = f"{{streams: 9, on_timeout: {on_timeout}, balance: round_robin}}"
    load = f"to: tasks.api, rate: {{constant: 5/s}}, timeout: 300ms, connection: {connection}"
    record = simulate(tmp_path, load, SILENCE, replicas=2)
    assert count_outcomes(record.workloads["calls"].log)["timeout"] == pytest.approx(failed, abs=1)


@pytest.mark.parametrize(
    ("connection", "wait", "expected_s"),
    [
        # 15 retransmissions, 0.2 s apart at first and at most 120 s.
        ("{pool: 1}", "0s", 924.6),
        # It counts from the first retransmission, after a tail loss probe and a timeout.
        ("{pool: 1, user_timeout: 3s}", "0s", 3.4),
        ("{pool: 1, keepalive: {interval: 5s, timeout: 2s}}", "0s", 5),
        ("{pool: 1, keepalive: {interval: 5s, timeout: 2s, tcp: true}}", "0s", 924.6),
        # The server has acknowledged the request, so only a probe can find the failure.
        ("{pool: 1, keepalive: {interval: 5s, timeout: 2s, tcp: true}}", "4s", 5),
        ("new", "0s", 131),  # Four linear SYN timeouts of 1 s, and then waits from 1 to 64 s.
    ],
)
def test_time_until_a_request_to_a_silent_server_fails(
    tmp_path: Path, connection: str, wait: str, expected_s: float
) -> None:
    load = f"to: tasks.api, users: 1, think_time: 100ms, connection: {connection}"
    record = simulate(tmp_path, load, SILENCE, wait=wait, duration_s=expected_s + 5)
    assert get_first_failure_s(record) == pytest.approx(expected_s, abs=0.5)


@pytest.mark.parametrize(("order", "connections"), [("fifo", 10), ("lifo", 3)])
def test_lifo_pool_reuses_its_last_connection_before_it_becomes_idle(
    tmp_path: Path, order: str, connections: int
) -> None:
    pool = f"{{pool: 3, max_idle: 3, min_size: 3, idle: 2s, order: {order}}}"
    record = simulate(tmp_path, f"to: api, rate: {{constant: 1/s}}, connection: {pool}")
    assert count_by_task(record, "accepted_connections") == pytest.approx([connections], abs=1)


def test_connections_that_time_out_keep_their_place_in_the_accept_queue(tmp_path: Path) -> None:
    text = SCENARIO.format(
        duration_s=20,
        replicas=1,
        wait="1s, workers: 1, backlog: 5",
        load="to: api, rate: {constant: 10/s}, timeout: 300ms",
    )
    plane = build_plane(text, tmp_path)
    lengths = []
    for second in range(1, 40):
        plane.advance(second * SECOND_PS)
        lengths.append(
            plane.memory.run.servers[plane.memory.builder.server_ids["api.1"]].accept_queue_length
        )
    assert (min(lengths), max(lengths), lengths[-1]) == (0, 6, 0)


STRESS_SCENARIO = """
netsim: 1
duration: 50s
nodes: {m: {role: manager}, w: {count: 3}}
services:
  web: {replicas: 2, ports: ["80:80"], work: {cpu: 2ms}, calls: [{to: api}]}
  api: {replicas: 3, work: {cpu: 2ms, io_wait: {exponential: {mean: 300ms}}}}
load: {users: {from: outside, to: "web:80", rate: 15/s, timeout: 4s}}
faults: [{at: 3s, kill_task: api.1}, {at: 8s, crash: w-1}, {at: 20s, kill_task: web.2}]
operations: [{at: 25s, scale: {api: 5}}, {at: 30s, update: {api: {image: {name: new}}}}]
"""


def is_call_client(client: str) -> bool:
    """Return whether a preset is for calls. The tests of sessions cover the others."""
    return not any(key.startswith("session.") for key in load_client_preset(client)["settings"])


@pytest.mark.full
@pytest.mark.parametrize("client", list(filter(is_call_client, list_client_presets())))
def test_checked_engine_finds_no_invalid_access_under_faults(tmp_path: Path, client: str) -> None:
    rng = random.Random(client)
    call = {
        "to": rng.choice(["api", "tasks.api"]),
        "client": client,
        "client_options": {
            k: v
            for fix in load_client_preset(client).get("fixes", {}).values()
            for k, v in fix.items()
        },
        "timeout": "700ms",
        "connection": {"tls": rng.random() < 0.5, "keepalive": {"interval": "1s", "timeout": "1s"}},
    }
    channel = {
        "pool": 3,
        "streams": 2,
        "max_age": "3s",
        "on_timeout": rng.choice(["keep", "close"]),
    }
    settings = {"services.web.calls": [call], "load.users.connection": channel}
    model = build_model(load_scenario_text(STRESS_SCENARIO, tmp_path, settings))
    checked, fast = (
        SimulationRun(model, 1, 0, engine=engine, keep_requests=True).run().workloads["users"].log
        for engine in ("checked", "fast")
    )
    assert np.array_equal(checked.finish_ps, fast.finish_ps)
    assert (fast.outcome >= 0).all()


def test_connection_stays_open_while_its_pings_are_answered(tmp_path: Path) -> None:
    connection = "{streams: 9, keepalive: {interval: 1s, timeout: 500ms}}"
    record = simulate(tmp_path, f"to: api, rate: {{constant: 1/s}}, connection: {connection}")
    assert count_by_task(record, "accepted_connections") == [1]
