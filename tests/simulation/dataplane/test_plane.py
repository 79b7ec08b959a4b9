"""A run in steps: stops change nothing, changes are taken up when they are due."""

from __future__ import annotations

import gc
import weakref
from dataclasses import asdict
from pathlib import Path

import numpy as np
import pytest

from netsim.network.build import build_model
from netsim.simulation.dataplane import engine as plane_module
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.dataplane.engine import DataPlane, run_to_completion
from netsim.simulation.dataplane.setup.topology import Topology
from netsim.simulation.dataplane.tables import NEVER
from tests.helpers import SECOND_PS, load_scenario_text

TEXT = """
netsim: 1
duration: 300ms
warmup: 100ms
nodes: {host: {role: manager, cores: 2, count: 2}}
outside: {rtt: 10ms, clients: 50}
networks: {net: {driver: overlay}}
services:
  web: {networks: [net], ports: [{published: 80, target: 80}], work: {cpu: {exponential: {mean: 6ms}}, workers: 4}}
load:
  users: {from: outside, to: "web:80", rate: 300/s, response_size: 12KiB, connection: {pool: 20}, timeout: 40ms}
"""


def plane(folder: Path) -> DataPlane:
    scenario = load_scenario_text(TEXT, folder)
    world = Topology(scenario, build_model(scenario), 1, 0, keep_requests=True)
    return DataPlane(world)


def test_steps_do_not_show_in_the_record(tmp_path: Path) -> None:
    whole = run_to_completion(plane(tmp_path))
    stepped = plane(tmp_path)
    assert stepped.now_ps == -SECOND_PS // 10
    for at in range(-SECOND_PS // 10, 3 * SECOND_PS // 10, 7 * 10**9 + 13):
        assert stepped.advance(at) == at == stepped.now_ps
    record = run_to_completion(stepped)
    one, other = whole.workloads["users"].log, record.workloads["users"].log
    assert np.array_equal(one.finish_ps, other.finish_ps)
    assert one.split == other.split
    assert {n: asdict(s) for n, s in whole.resources.items()} == {
        n: asdict(s) for n, s in record.resources.items()
    }


def test_who_is_looked_at_often_can_be_stopped(tmp_path: Path) -> None:
    """Steps of a millisecond have too few events to be asked in the middle of one."""
    scenario, told = load_scenario_text(TEXT, tmp_path), list[int]()

    def progress(now_ps: int) -> bool:
        told.append(now_ps)
        return now_ps >= SECOND_PS // 20

    running = DataPlane(Topology(scenario, build_model(scenario), 1, 0), progress)
    for at in range(-SECOND_PS // 10, SECOND_PS // 10, 10**9):
        running.advance(at)
    assert running.stopped
    assert running.now_ps == SECOND_PS // 20 == told[-1]


def test_slices_are_looked_for_once_each(tmp_path: Path) -> None:
    """All stations are gone through when a slice is over, so no event after the measured period may ask for one."""
    running = plane(tmp_path)
    ends = []
    for at in range(-SECOND_PS // 10, 5 * SECOND_PS // 10, 10**9):
        running.advance(at)
        ends.append(int(running.memory.run.slice_end_ps))
    slices = -(-running.topology.scenario.duration // running.topology.slice_ps)
    assert len(set(ends[1:])) == slices == 60
    assert ends[-1] == NEVER


def counters(running: DataPlane) -> dict[str, int]:
    """Of requests that started in the measured period."""
    running.memory.flush_finished_requests()
    fates = running.topology.request_stats.outcomes.sum(axis=(0, 1))
    return {
        "started": running.memory.run.started_request_count,
        "completed": int(fates[0]),
        "failed": int(fates[1:-1].sum()),
    }


def test_counters_add_up(tmp_path: Path) -> None:
    running = plane(tmp_path)
    running.advance(SECOND_PS // 5)
    counted = counters(running)
    assert (
        counted["started"]
        == counted["completed"] + counted["failed"] + running.count_open_requests()
    )
    assert counted["completed"] > 40
    assert counted["failed"] > 0
    log = run_to_completion(running).workloads["users"].log
    ended = (log.finish_ps >= 0) & (log.finish_ps < SECOND_PS // 5)
    assert counted["completed"] == int((ended & (log.outcome == 0)).sum())
    assert counted["failed"] == int((ended & (log.outcome > 0)).sum())


def test_changes_are_taken_up_in_the_order_of_their_times(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    taken: list[tuple[int, str]] = []

    def note(plane: DataPlane, change: DataPlaneCommand) -> None:
        taken.append((plane.now_ps, change.subject))

    monkeypatch.setattr(
        plane_module, "COMMAND_HANDLERS", {CommandKind.CPU_STEAL: note, CommandKind.BACKEND_WEIGHT: note}
    )
    running = plane(tmp_path)
    running.apply(
        [
            DataPlaneCommand(CommandKind.CPU_STEAL, "c", 30),
            DataPlaneCommand(CommandKind.CPU_STEAL, "a", 20),
            DataPlaneCommand(CommandKind.CPU_STEAL, "d", 30),
        ]
    )
    running.apply(
        [
            DataPlaneCommand(CommandKind.CPU_STEAL, "past", -SECOND_PS),
            DataPlaneCommand(CommandKind.BACKEND_WEIGHT, "row", 30),
        ]
    )
    assert taken == [(-SECOND_PS // 10, "past"), (-SECOND_PS // 10, "row")]
    running.advance(40)
    assert taken[2:] == [(20, "a"), (30, "c"), (30, "d")]
    assert running.now_ps == 40


def test_its_memory_is_free_as_soon_as_nobody_has_it(tmp_path: Path) -> None:
    """Python seldom looks for cycles during a run, and each pass and each trial has a data plane of its own."""
    gc.disable()
    try:
        running = plane(tmp_path)
        record = run_to_completion(running)
        parts = [
            weakref.ref(one)
            for one in (running.topology, running.memory.builder, running.memory.cells.base)
        ]
        del running
        assert record.complete
        assert [part() is None for part in parts] == [True] * 3
    finally:
        gc.enable()
