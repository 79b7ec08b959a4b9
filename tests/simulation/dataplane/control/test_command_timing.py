"""Tests when the control plane's commands take effect in the data plane."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest

from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand, LinkState
from netsim.simulation.dataplane.control.command_registry import COMMAND_HANDLERS
from netsim.simulation.dataplane.engine import DataPlane
from tests.helpers import SECOND_PS
from tests.simulation.dataplane.planes import build_plane, list_outcomes, run_to_completion

SCENARIO = """
netsim: 1
duration: 4s
warmup: 0s
nodes: {m: {role: manager, cores: 4, count: 2, profile: zero.yaml, nic: {rate: 10Gbit}}}
fabric: {latency: 0s}
outside: {rtt: 0s, clients: 1, load_balancer: {nodes: [m-1]}}
networks: {net: {driver: overlay}}
services: {web: {replicas: 2, networks: [net], ports: [{published: 80, target: 80}],
  work: {cpu: 0s}}}
load: {users: {from: outside, to: "web:80", rate: {constant: 4/s}, connection: new, timeout: 100ms}}
"""
MS_PS = SECOND_PS // 1000


def run_and_list_outcomes(plane: DataPlane) -> list[str]:
    return list_outcomes(run_to_completion(plane).workloads["users"].log)


def test_every_command_kind_has_a_handler() -> None:
    for kind in CommandKind:
        assert COMMAND_HANDLERS[kind]


def test_backend_removal_reaches_each_node_at_its_own_time(tmp_path: Path) -> None:
    """web.1 exits at 1 s but keeps its sandbox, and the entry node m-1 removes it at 2 s.

    Every second one of the four requests in between is refused.
    """
    plane = build_plane(SCENARIO, tmp_path)
    plane.apply(
        [
            DataPlaneCommand(
                CommandKind.BACKEND_REMOVE, "web.1", 2 * SECOND_PS, nodes=np.array([0])
            ),
            DataPlaneCommand(CommandKind.TASK_EXITED, "web.1", SECOND_PS),
        ]
    )
    outcomes = run_and_list_outcomes(plane)
    assert outcomes[:3] == ["completed"] * 3
    assert outcomes[7:] == ["completed"] * len(outcomes[7:])
    assert sorted(outcomes[3:7]) == ["completed", "completed", "refused", "refused"]


def test_command_applies_before_request_in_same_picosecond(tmp_path: Path) -> None:
    """The only entry node is out of rotation for 1 ps, so only the request at 1 s fails."""
    plane = build_plane(SCENARIO, tmp_path)
    plane.apply(
        [
            DataPlaneCommand(CommandKind.EXTERNAL_LB_REMOVE, "m-1", SECOND_PS),
            DataPlaneCommand(CommandKind.EXTERNAL_LB_ADD, "m-1", SECOND_PS + 1),
        ]
    )
    log = run_to_completion(plane).workloads["users"].log
    assert log.start_ps[log.outcome != 0].tolist() == [SECOND_PS]


def test_command_with_past_time_applies_immediately(tmp_path: Path) -> None:
    plane = build_plane(SCENARIO, tmp_path)
    plane.advance(2 * SECOND_PS + MS_PS)
    plane.apply(
        [DataPlaneCommand(CommandKind.LINK_STATE, "m-1", SECOND_PS, link=LinkState(up=False))]
    )
    outcomes = run_and_list_outcomes(plane)
    assert set(outcomes[:8]) == {"completed"}
    assert set(outcomes[8:]) == {"timeout"}


def test_command_with_unknown_subject_raises_key_error(tmp_path: Path) -> None:
    plane = build_plane(SCENARIO, tmp_path)
    for kind in (CommandKind.TASK_EXITED, CommandKind.NODE_DOWN, CommandKind.BACKEND_ADD):
        with pytest.raises(KeyError):
            plane.apply([DataPlaneCommand(kind, "missing")])
