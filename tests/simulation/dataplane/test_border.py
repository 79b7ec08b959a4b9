"""What the border promises to the control plane: who takes up what, and when."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest

from netsim.network.build import build_model
from netsim.results.records.run_record import REQUEST_OUTCOMES, RequestLog
from netsim.simulation.dataplane.command_registry import COMMAND_HANDLERS
from netsim.simulation.dataplane.commands import NEVER_PS, CommandKind, DataPlaneCommand, LinkState
from netsim.simulation.dataplane.engine import DataPlane, run_to_completion
from netsim.simulation.dataplane.setup.topology import Topology
from tests.helpers import SECOND_PS, load_scenario_text

TEXT = """
netsim: 1
duration: 4s
warmup: 0s
nodes: {m: {role: manager, cores: 4, count: 2, profile: zero.yaml, nic: {rate: 10Gbit}}}
fabric: {latency: 0s}
outside: {rtt: 0s, clients: 1, load_balancer: {nodes: [m-1]}}
networks: {net: {driver: overlay}}
services: {web: {replicas: 2, networks: [net], ports: [{published: 80, target: 80}], work: {cpu: 0s}}}
load: {users: {from: outside, to: "web:80", rate: {constant: 4/s}, connection: new, timeout: 100ms}}
"""
MS = SECOND_PS // 1000


def plane(folder: Path) -> DataPlane:
    scenario = load_scenario_text(TEXT, folder)
    return DataPlane(Topology(scenario, build_model(scenario), 1, 0, keep_requests=True))


def fates(running: DataPlane) -> list[str]:
    found: RequestLog = run_to_completion(running).workloads["users"].log
    return [REQUEST_OUTCOMES[fate] for fate in found.outcome]


def test_every_change_is_taken_up_by_somebody() -> None:
    for what in CommandKind:
        assert COMMAND_HANDLERS[what]


def test_a_change_of_a_row_reaches_each_node_at_its_own_time_or_never(tmp_path: Path) -> None:
    """web.1 is killed at 1 s, and its sandbox stands; m-1, by which all come, hears of it at 2 s, the other node never:
    of 4 requests in that second every other one is refused."""
    running = plane(tmp_path)
    times = np.array([2 * SECOND_PS, NEVER_PS], np.int64)
    running.apply(
        [
            DataPlaneCommand(CommandKind.BACKEND_REMOVE, "web.1", times_ps=times),
            DataPlaneCommand(CommandKind.TASK_EXITED, "web.1", SECOND_PS),
        ]
    )
    found = fates(running)
    assert found[:3] == ["completed"] * 3
    assert found[7:] == ["completed"] * len(found[7:])
    assert sorted(found[3:7]) == ["completed", "completed", "refused", "refused"]


def test_a_change_at_a_time_comes_before_the_request_of_that_time(tmp_path: Path) -> None:
    """Requests come every 250 ms. The entry's only node is out for one picosecond: the request that starts at 1 s
    finds nobody, the others do not notice."""
    running = plane(tmp_path)
    running.apply(
        [
            DataPlaneCommand(CommandKind.EXTERNAL_LB_REMOVE, "m-1", SECOND_PS),
            DataPlaneCommand(CommandKind.EXTERNAL_LB_ADD, "m-1", SECOND_PS + 1),
        ]
    )
    log = run_to_completion(running).workloads["users"].log
    assert log.start_ps[log.outcome != 0].tolist() == [SECOND_PS]


def test_what_is_past_takes_effect_now(tmp_path: Path) -> None:
    running = plane(tmp_path)
    running.advance(2 * SECOND_PS + MS)
    running.apply(
        [DataPlaneCommand(CommandKind.LINK_STATE, "m-1", SECOND_PS, link=LinkState(up=False))]
    )
    found = fates(running)
    assert set(found[:8]) == {"completed"}
    assert set(found[8:]) == {"timeout"}


def test_a_subject_that_does_not_exist_is_an_error(tmp_path: Path) -> None:
    running = plane(tmp_path)
    for what in (CommandKind.TASK_EXITED, CommandKind.NODE_DOWN, CommandKind.BACKEND_ADD):
        with pytest.raises(KeyError):
            running.apply([DataPlaneCommand(what, "nobody", times_ps=np.zeros(2, np.int64))])
