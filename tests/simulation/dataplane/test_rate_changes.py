"""Tests that work in progress continues at the new speed when a CPU or link rate changes."""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.results.records.run_record import RunRecord
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand, LinkState
from tests.helpers import SECOND_PS
from tests.simulation.dataplane.planes import build_plane, run_to_completion

#: The only cost is either 1 s of CPU work or 1 s of transmission (10 MB at 80 Mbit/s).
ONE_REQUEST = """netsim: 1
duration: 8s
warmup: 0s
nodes: {node: {role: manager, cores: 1, profile: zero.yaml, nic: {rate: 80Mbit}}}
networks: {app: {}}
services: {web: {networks: [app], ports: ["8080:80"], work: {cpu: WORK}}}
load: {users: {from: outside, to: "web:8080", users: 1, think_time: 1s, response_size: SIZE,
  connection: new, timeout: 60s}}
"""


#: The handshake and the request each take an external round trip of 20 ms.
ROUND_TRIPS_S = 0.04


def measure_first_request(
    tmp_path: Path, work: str, size: str, *commands: DataPlaneCommand
) -> tuple[float, RunRecord]:
    """Return the latency in seconds of the first request, which starts at 1 s, and the record."""
    text = ONE_REQUEST.replace("WORK", work).replace("SIZE", size)
    record = run_to_completion(build_plane(text, tmp_path, commands))
    log = record.workloads["users"].log
    assert log.outcome[0] == 0
    assert sum(log.split[0].values()) == log.finish_ps[0] - log.start_ps[0]
    return float(log.finish_ps[0] - log.start_ps[0]) / SECOND_PS, record


def make_steal_command(at_s: float, steal_ppm: int) -> DataPlaneCommand:
    """Return a command that sets the CPU steal `at_s` after the request's CPU work starts."""
    return DataPlaneCommand(
        CommandKind.CPU_STEAL, "node-1", at_ps=round((1.03 + at_s) * SECOND_PS), value=steal_ppm
    )


def make_link_rate_command(at_s: float, rate_bps: int | None) -> DataPlaneCommand:
    """Return a command that sets the link rate `at_s` after the request starts."""
    return DataPlaneCommand(
        CommandKind.LINK_STATE,
        "node-1",
        at_ps=round((1 + at_s) * SECOND_PS),
        link=LinkState(rate_bps=rate_bps),
    )


@pytest.mark.parametrize(
    ("commands", "expected_s"),
    [
        ((), 1.0),
        ((make_steal_command(0.5, 500_000),), 1.5),
        ((make_steal_command(0.5, 500_000), make_steal_command(1.0, 0)), 1.25),
        ((make_steal_command(0.2, 999_999), make_steal_command(5.2, 0)), 6.0),
        (
            (
                make_steal_command(0.1, 750_000),
                make_steal_command(0.5, 500_000),
                make_steal_command(0.9, 0),
            ),
            1.5,
        ),
    ],
)
def test_cpu_steal_slows_remaining_work(
    tmp_path: Path, commands: tuple[DataPlaneCommand, ...], expected_s: float
) -> None:
    latency_s, record = measure_first_request(tmp_path, "1s", "0B", *commands)
    assert latency_s - ROUND_TRIPS_S == pytest.approx(expected_s, abs=1e-3)
    assert record.resources["node-1/cpu0"].busy_ps <= record.duration_ps


def test_link_rate_change_applies_to_remaining_bytes(tmp_path: Path) -> None:
    full_rate_s, _ = measure_first_request(tmp_path, "0s", "10MB")
    halved_s, _ = measure_first_request(
        tmp_path, "0s", "10MB", make_link_rate_command(0.5, 40_000_000)
    )
    stalled_s, record = measure_first_request(
        tmp_path,
        "0s",
        "10MB",
        make_link_rate_command(0.5, 8_000),
        make_link_rate_command(3.5, None),
    )
    assert halved_s == pytest.approx(0.5 + 2 * (full_rate_s - 0.5), rel=0.02)
    assert stalled_s == pytest.approx(3 + full_rate_s, rel=0.02)
    assert record.resources["node-1/eth0.tx"].busy_ps <= record.duration_ps
