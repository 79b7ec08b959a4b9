"""Back ends leave the nodes' lists at run time, as the kernel does it."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest

from netsim.network.build import build_model
from netsim.results.records.run_record import RunRecord
from netsim.simulation.dataplane.commands import NEVER_PS, CommandKind, DataPlaneCommand
from netsim.simulation.dataplane.engine import DataPlane, run_to_completion
from netsim.simulation.dataplane.setup.topology import Topology
from tests.helpers import SECOND_PS, load_scenario_text

TEXT = """netsim: 1
duration: 4s
warmup: 0s
nodes: {m: {role: manager, count: 2, cores: 4}}
outside: {rtt: 1ms, clients: 4, load_balancer: {algorithm: round-robin}}
networks: {net: {driver: overlay}}
services: {web: {replicas: 2, networks: [net], ports: ['8080:80'], work: {cpu: 10us}}}
load: {users: {from: outside, to: 'web:8080', rate: {constant: 200/s}, connection: CONNECTION}}
"""


def record_of(text: str, folder: Path, *changes: DataPlaneCommand) -> RunRecord:
    scenario = load_scenario_text(text, folder)
    plane = DataPlane(Topology(scenario, build_model(scenario), 1, 1))
    plane.apply(changes)
    return run_to_completion(plane)


def at(*times: int) -> np.ndarray:
    return np.array(times, np.int64)


def served(record: RunRecord, task: str) -> int:
    return record.resources[f"{task}/workers"].served


def test_weight_0_turns_new_connections_away_on_each_node_at_its_own_time(tmp_path: Path) -> None:
    """Each node has every second request; one hears after 1 s, the other never."""
    change = DataPlaneCommand(
        CommandKind.BACKEND_WEIGHT, "web.1", value=0, times_ps=at(SECOND_PS, NEVER_PS)
    )
    record = record_of(TEXT.replace("CONNECTION", "new"), tmp_path, change)
    assert record.workloads["users"].outcome_counts[:, 0].sum() == 799
    # Of 400 requests by the first node half of the first 100 go to web.1, by the second half of all 400.
    assert served(record, "web.1") == pytest.approx(50 + 200, abs=2)


def test_open_connections_outlive_weight_0_and_end_with_rst_when_the_row_goes(
    tmp_path: Path,
) -> None:
    text = TEXT.replace("CONNECTION", "{pool: 4}")
    quiet = record_of(
        text,
        tmp_path,
        DataPlaneCommand(
            CommandKind.BACKEND_WEIGHT, "web.1", value=0, times_ps=at(SECOND_PS, SECOND_PS)
        ),
    )
    assert quiet.workloads["users"].outcome_counts[:, 0].sum() == 799
    assert served(quiet, "web.1") == pytest.approx(400, abs=3)
    gone = record_of(
        text,
        tmp_path,
        DataPlaneCommand(CommandKind.BACKEND_REMOVE, "web.1", times_ps=at(SECOND_PS, SECOND_PS)),
    )
    fates = gone.workloads["users"].outcome_counts.sum(axis=0)
    assert fates[2] == 2
    assert fates[0] == 797
    assert served(gone, "web.1") == pytest.approx(100, abs=3)
    assert gone.warnings[0].code == "run_warning.ipvs_backend_removed"


def test_without_anybody_new_connections_are_refused(tmp_path: Path) -> None:
    changes = [
        DataPlaneCommand(CommandKind.BACKEND_REMOVE, f"web.{i}", times_ps=at(SECOND_PS, SECOND_PS))
        for i in (1, 2)
    ]
    record = record_of(TEXT.replace("CONNECTION", "new"), tmp_path, *changes)
    fates = record.workloads["users"].outcome_counts.sum(axis=0)
    assert fates[5] == pytest.approx(600, abs=2)
    assert fates[0] + fates[5] == 799
