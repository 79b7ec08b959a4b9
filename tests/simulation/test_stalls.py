"""An event loop that makes no progress ends with an error, and Ctrl-C ends it too."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.core import watchdog
from netsim.core.errors import StalledSimulationError
from netsim.network.build import build_model
from netsim.simulation import environment
from netsim.simulation.dataplane.driver import memory
from netsim.simulation.run import SimulationRun

PACKET_LOSS_YAML = """
netsim: 1
duration: 170s
nodes: {manager: {role: manager}, worker: {count: 3}}
services:
  web:
    ports: ["80:80"]
    replicas: 2
    placement: {constraints: [node.role == worker]}
    calls: [{to: api, timeout: 1s}]
  api: {replicas: 3, placement: {constraints: [node.role == worker]}, work: {io_wait: 100ms}}
load:
  users: {from: outside, to: "web:80", rate: 10/s, timeout: 3s}
faults: [{at: 5s, link: worker-1, loss: 5%, for: 15s}]
"""
#: Runs the command with an expiry list that never becomes empty, so that a handler never returns.
STUCK_COMMAND = """
import os, signal, sys, threading
from netsim.cli.main import main
from netsim.core import watchdog
from netsim.network.linux.conntrack import layout
from netsim.simulation.dataplane.engine import DataPlane

advance = DataPlane.advance

def damage_and_advance(plane, until_ps):
    state = plane.topology.flow_tables.table.memory
    flow_id = layout.flow_expiry_queue_at(state, layout.STATE_TIME_WAIT).flows.head
    if flow_id >= 0 and until_ps > 123 * 10**12:
        layout.tracked_flow_at(state, flow_id).state = layout.STATE_UNTRACKED
        DataPlane.advance = advance
        ACTION
        until_ps *= 2
    return advance(plane, until_ps)

DataPlane.advance = damage_and_advance
sys.exit(main())
"""


@pytest.mark.slow
def test_run_outlasts_the_conntrack_entries_of_handshakes_with_packet_loss() -> None:
    result = netsim.run(loads(PACKET_LOSS_YAML), effort="verdict").to_dict()
    assert result["workloads"]["users"]["error_rate"]["value"] < 0.01


@pytest.mark.parametrize("delay_ps", [0, 1])
def test_simpy_loop_fails_only_if_its_clock_stands_still(
    monkeypatch: pytest.MonkeyPatch, delay_ps: int
) -> None:
    monkeypatch.setattr(environment, "MAX_EVENTS_PER_INSTANT", 100)
    env = environment.PicosecondEnvironment()

    def repeat() -> None:
        env.call_later(delay_ps, repeat)

    repeat()
    if delay_ps:
        env.run_until_ps(1000)
    else:
        with pytest.raises(StalledSimulationError):
            env.run_until_ps(1000)


@pytest.mark.slow
def test_data_plane_fails_if_its_clock_stands_still(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(memory, "EVENTS_BETWEEN_PROGRESS_REPORTS", 0)
    monkeypatch.setattr(watchdog, "MAX_STALL_S", 0.01)
    with pytest.raises(StalledSimulationError):
        SimulationRun(build_model(loads(PACKET_LOSS_YAML)), 1, 0).run()


@pytest.mark.full
@pytest.mark.parametrize(
    ("action", "exit_code", "text"),
    [
        ("watchdog.MAX_STALL_S = 1", 1, "makes no progress"),
        ("threading.Timer(1, os.kill, (os.getpid(), signal.SIGINT)).start()", 130, "Interrupted."),
    ],
)
def test_command_ends_although_a_compiled_handler_never_returns(
    tmp_path: Path, action: str, exit_code: int, text: str
) -> None:
    (tmp_path / "s.yaml").write_text(PACKET_LOSS_YAML)
    script = STUCK_COMMAND.replace("ACTION", action)
    command = [sys.executable, "-c", script, "run", "s.yaml", "--runs", "1", "--effort", "verdict"]
    done = subprocess.run(
        command, cwd=tmp_path, capture_output=True, text=True, timeout=300, check=False
    )
    assert (done.returncode, text in done.stderr) == (exit_code, True), done.stderr
