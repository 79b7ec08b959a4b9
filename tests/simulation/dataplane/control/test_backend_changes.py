"""Tests how IPVS treats new and open connections when backends are drained or removed."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest

from netsim.results.records.run_record import RunRecord
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from tests.helpers import SECOND_PS
from tests.simulation.dataplane.planes import build_plane, count_outcomes, run_to_completion

SCENARIO = """netsim: 1
duration: 4s
warmup: 0s
start: cold
nodes: {m: {role: manager, count: 2, cores: 4}}
outside: {rtt: 1ms, clients: 4, load_balancer: {algorithm: round-robin}}
networks: {net: {driver: overlay}}
services: {web: {replicas: 2, networks: [net], ports: ['8080:80'], work: {cpu: 10us}}}
load: {users: {from: outside, to: 'web:8080', rate: {constant: 200/s}, connection: CONNECTION}}
"""


def run_with_commands(text: str, folder: Path, *commands: DataPlaneCommand) -> RunRecord:
    return run_to_completion(build_plane(text, folder, commands, replication=1))


def count_served(record: RunRecord, task: str) -> int:
    return record.resources[f"{task}/workers"].served


@pytest.mark.slow
def test_zero_weight_diverts_new_connections_at_each_nodes_own_time(tmp_path: Path) -> None:
    """Each node gets half of the requests. One learns of the weight at 1 s, the other never."""
    command = DataPlaneCommand(
        CommandKind.BACKEND_WEIGHT, "web.1", SECOND_PS, value=0, nodes=np.array([0])
    )
    record = run_with_commands(SCENARIO.replace("CONNECTION", "new"), tmp_path, command)
    assert record.workloads["users"].outcome_counts_by_start_slice[:, 0].sum() == 799
    # web.1 gets half of the first node's first 100 requests and half of the second node's 400.
    assert count_served(record, "web.1") == pytest.approx(50 + 200, abs=2)


def test_open_connections_survive_zero_weight_and_are_reset_on_backend_removal(
    tmp_path: Path,
) -> None:
    text = SCENARIO.replace("CONNECTION", "{pool: 4}")
    drained = run_with_commands(
        text,
        tmp_path,
        DataPlaneCommand(CommandKind.BACKEND_WEIGHT, "web.1", SECOND_PS, value=0),
    )
    assert drained.workloads["users"].outcome_counts_by_start_slice[:, 0].sum() == 799
    assert count_served(drained, "web.1") == pytest.approx(400, abs=3)
    removed = run_with_commands(
        text,
        tmp_path,
        DataPlaneCommand(CommandKind.BACKEND_REMOVE, "web.1", SECOND_PS),
    )
    assert count_outcomes(removed.workloads["users"].log) == {"completed": 797, "reset": 2}
    assert count_served(removed, "web.1") == pytest.approx(100, abs=3)
    assert removed.warnings[0].code == "run_warning.ipvs_backend_removed"


def test_new_connections_fail_when_all_backends_are_removed(tmp_path: Path) -> None:
    commands = [DataPlaneCommand(CommandKind.BACKEND_REMOVE, f"web.{i}", SECOND_PS) for i in (1, 2)]
    record = run_with_commands(SCENARIO.replace("CONNECTION", "new"), tmp_path, *commands)
    outcomes = count_outcomes(record.workloads["users"].log)
    assert outcomes["no_backend"] == pytest.approx(600, abs=2)
    assert outcomes["completed"] + outcomes["no_backend"] == 799
