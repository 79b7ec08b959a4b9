"""Tests stepping, stopping, command order and cleanup of a `DataPlane`."""

from __future__ import annotations

import gc
import weakref
from dataclasses import asdict
from pathlib import Path

import numpy as np
import pytest

from netsim.network.build import build_model
from netsim.simulation.dataplane import engine
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.dataplane.setup.topology import Topology
from netsim.simulation.dataplane.tables import NEVER
from tests.helpers import SECOND_PS, load_scenario_text
from tests.simulation.dataplane.planes import build_plane, run_to_completion

SCENARIO = """
netsim: 1
duration: 300ms
warmup: 100ms
nodes: {host: {role: manager, cores: 2, count: 2}}
outside: {rtt: 10ms, clients: 50}
networks: {net: {driver: overlay}}
services:
  web: {networks: [net], ports: [{published: 80, target: 80}],
    work: {cpu: {exponential: {mean: 6ms}}, workers: 4}}
load:
  users: {from: outside, to: "web:80", rate: 300/s, response_size: 12KiB, connection: {pool: 20},
    timeout: 40ms}
"""


@pytest.mark.slow
def test_advancing_in_steps_does_not_change_results(tmp_path: Path) -> None:
    uninterrupted = run_to_completion(build_plane(SCENARIO, tmp_path))
    stepped = build_plane(SCENARIO, tmp_path)
    assert stepped.now_ps == -SECOND_PS // 10
    for at_ps in range(-SECOND_PS // 10, 3 * SECOND_PS // 10, 7 * 10**9 + 13):
        assert stepped.advance(at_ps) == at_ps == stepped.now_ps
    record = run_to_completion(stepped)
    expected_log = uninterrupted.workloads["users"].log
    stepped_log = record.workloads["users"].log
    assert np.array_equal(expected_log.finish_ps, stepped_log.finish_ps)
    assert expected_log.split == stepped_log.split
    assert {name: asdict(resource) for name, resource in uninterrupted.resources.items()} == {
        name: asdict(resource) for name, resource in record.resources.items()
    }


def test_progress_callback_stops_run_that_advances_in_small_steps(tmp_path: Path) -> None:
    """A step of 1 ms has too few events to complete a batch, so `advance` must check by itself."""
    scenario = load_scenario_text(SCENARIO, tmp_path)
    reported_ps = list[int]()

    def progress(now_ps: int) -> bool:
        reported_ps.append(now_ps)
        return now_ps >= SECOND_PS // 20

    plane = DataPlane(Topology(scenario, build_model(scenario), 1, 0), progress)
    for at_ps in range(-SECOND_PS // 10, SECOND_PS // 10, 10**9):
        plane.advance(at_ps)
    assert plane.stopped
    assert plane.now_ps == SECOND_PS // 20 == reported_ps[-1]


def test_no_time_slice_starts_after_measured_period(tmp_path: Path) -> None:
    """Closing a slice scans every resource, so it must not be repeated after the last slice."""
    plane = build_plane(SCENARIO, tmp_path)
    slice_ends_ps = []
    for at_ps in range(-SECOND_PS // 10, 5 * SECOND_PS // 10, 10**9):
        plane.advance(at_ps)
        slice_ends_ps.append(int(plane.memory.run.timeline.slice_end_ps))
    timeline_slice_count = -(-plane.topology.scenario.duration // plane.topology.slice_ps)
    assert len(set(slice_ends_ps[1:])) == timeline_slice_count == 60
    assert slice_ends_ps[-1] == NEVER


def count_measured_requests(plane: DataPlane) -> dict[str, int]:
    """Return the numbers of started, completed and failed requests of the measured period."""
    plane.memory.flush_finished_requests()
    outcomes = plane.topology.request_stats.outcomes.sum(axis=(0, 1))
    return {
        "started": plane.memory.run.started_request_count,
        "completed": int(outcomes[0]),
        "failed": int(outcomes[1:-1].sum()),
    }


def test_started_requests_equal_completed_failed_and_open(tmp_path: Path) -> None:
    plane = build_plane(SCENARIO, tmp_path)
    plane.advance(SECOND_PS // 5)
    counts = count_measured_requests(plane)
    assert counts["started"] == counts["completed"] + counts["failed"] + plane.count_open_requests()
    assert counts["completed"] > 40
    assert counts["failed"] > 0
    log = run_to_completion(plane).workloads["users"].log
    is_finished = (log.finish_ps >= 0) & (log.finish_ps < SECOND_PS // 5)
    assert counts["completed"] == int((is_finished & (log.outcome == 0)).sum())
    assert counts["failed"] == int((is_finished & (log.outcome > 0)).sum())


def test_commands_apply_in_order_of_time(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    applied: list[tuple[int, str]] = []

    def record_command(plane: DataPlane, command: DataPlaneCommand) -> None:
        applied.append((plane.now_ps, command.subject))

    monkeypatch.setattr(
        engine,
        "COMMAND_HANDLERS",
        {CommandKind.CPU_STEAL: record_command, CommandKind.BACKEND_WEIGHT: record_command},
    )
    plane = build_plane(SCENARIO, tmp_path)
    plane.apply(
        [
            DataPlaneCommand(CommandKind.CPU_STEAL, "c", 30),
            DataPlaneCommand(CommandKind.CPU_STEAL, "a", 20),
            DataPlaneCommand(CommandKind.CPU_STEAL, "d", 30),
        ]
    )
    plane.apply(
        [
            DataPlaneCommand(CommandKind.CPU_STEAL, "past", -SECOND_PS),
            DataPlaneCommand(CommandKind.BACKEND_WEIGHT, "e", 30),
        ]
    )
    assert applied == [(-SECOND_PS // 10, "past")]
    plane.advance(40)
    assert applied[1:] == [(20, "a"), (30, "c"), (30, "d"), (30, "e")]
    assert plane.now_ps == 40


def test_memory_is_freed_without_garbage_collector(tmp_path: Path) -> None:
    """Reference cycles would waste memory, because an analysis creates many data planes."""
    gc.disable()
    try:
        plane = build_plane(SCENARIO, tmp_path)
        record = run_to_completion(plane)
        references = [
            weakref.ref(part)
            for part in (plane.topology, plane.memory.builder, plane.memory.cells.base)
        ]
        del plane
        assert record.complete
        assert [reference() is None for reference in references] == [True] * 3
    finally:
        gc.enable()
