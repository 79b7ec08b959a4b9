"""What the control plane sees of a data plane's cores: by hand, on idle and busy ones."""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.network.build import build_model
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.dataplane.engine import DataPlane, MeasurementArray
from netsim.simulation.dataplane.setup.topology import Topology
from tests.helpers import SECOND_PS, load_scenario_text

TEXT = """netsim: 1
duration: 4s
warmup: 1s
nodes: {m: {role: manager, cores: 2, profile: zero.yaml}, w: {cores: 2, profile: zero.yaml}}
outside: {rtt: 1ms, clients: 20}
networks: {net: {}}
services:
  web: {networks: [net], ports: ["8080:80"], placement: {constraints: [node.role == worker]}, work: {cpu: {exponential: {mean: 4ms}}, workers: 16}}
  job: {placement: {constraints: [node.role == worker]}, work: {background_threads: 2}}
load:
  users: {from: outside, to: "web:8080", rate: {poisson: 200/s}, connection: {pool: 20}}
"""


#: Three works of dockerd, too, the last of which the run's end cuts short.
CHANGES = [
    DataPlaneCommand(CommandKind.DOCKERD_WORK, "w-1", SECOND_PS, value=3 * SECOND_PS // 10),
    DataPlaneCommand(CommandKind.DOCKERD_WORK, "w-1", SECOND_PS, value=2 * SECOND_PS // 10),
    DataPlaneCommand(CommandKind.TASK_EXITED, "job.1", 2 * SECOND_PS),
    DataPlaneCommand(CommandKind.DOCKERD_WORK, "w-1", 38 * SECOND_PS // 10, value=SECOND_PS),
]


def looks(text: str, folder: Path, *at_ms: int, works: bool = False) -> list[MeasurementArray]:
    scenario = load_scenario_text(text, folder)
    plane = DataPlane(Topology(scenario, build_model(scenario), 1, 0))
    plane.apply(
        [change for change in CHANGES if works or change.kind is not CommandKind.DOCKERD_WORK]
    )
    found = []
    for at in at_ms:
        plane.advance(at * SECOND_PS // 1000)
        found.append(plane.sample_cpu_usage())
    return found


def test_threads_that_compute_have_what_requests_leave(tmp_path: Path) -> None:
    """Both cores are busy until the threads end at 2 s. From 0 on requests take 0.8 cores, of which 2 s tell
    a tenth."""
    early, start, end, late = looks(TEXT, tmp_path, -500, 0, 2000, 4000)
    assert early[1, 0] == start[1, 0] == 0  # busy time is that of the measured period
    assert 0.4 * SECOND_PS < early[1, 1] < 0.8 * SECOND_PS < start[1, 1] < 1.5 * SECOND_PS
    assert end[1, 0] == pytest.approx(4 * SECOND_PS, rel=1e-3)
    assert (end[1, 1] - start[1, 1]) / SECOND_PS == pytest.approx(2 * 1.2, rel=0.1)
    assert late[1, 1] == end[1, 1]
    assert (late[1, 0] - end[1, 0]) / SECOND_PS == pytest.approx(2 * 0.8, rel=0.15)
    assert (late[0] < 1e4).all()


def test_threads_that_want_a_core_are_counted(tmp_path: Path) -> None:
    """On a full node all workers do, and none of the job's own two threads is among them."""
    text = TEXT.replace("rate: {poisson: 200/s}", "users: 100").replace("workers: 16", "workers: 7")
    found = looks(text, tmp_path, *range(1000, 1900, 100))
    assert [look[1, 3] for look in found] == [7] * 9


def test_threads_that_compute_begin_on_cores_of_their_own(tmp_path: Path) -> None:
    """Whatever requests do there at that moment: else one core would have both, and the other be idle."""
    for seed in range(12):
        scenario = load_scenario_text(TEXT, tmp_path)
        world = Topology(scenario, build_model(scenario), seed, 0)
        world.servers["job.1"].starts_later = True
        plane = DataPlane(world)
        plane.apply([DataPlaneCommand(CommandKind.TASK_LISTENING, "job.1", SECOND_PS)])
        plane.advance(SECOND_PS)
        before = plane.sample_cpu_usage()
        plane.advance(3 * SECOND_PS)
        assert plane.sample_cpu_usage()[1, 0] - before[1, 0] == pytest.approx(
            4 * SECOND_PS, rel=1e-2
        )


def test_what_dockerd_has_is_none_of_the_loads(tmp_path: Path) -> None:
    """Nor are its threads among those that requests want a core for."""
    one, both, end = looks(TEXT, tmp_path, 900, 3000, 4000, works=True)
    assert one[1, 2] == 0
    assert both[1, 2] == SECOND_PS // 2
    assert SECOND_PS // 2 + 0.1 * SECOND_PS < end[1, 2] <= SECOND_PS // 2 + 0.2 * SECOND_PS
    text = TEXT.replace("rate: {poisson: 200/s}", "users: 100").replace("workers: 16", "workers: 7")
    (full,) = looks(text, tmp_path, 1050, works=True)
    assert full[1, 3] == 7
