"""Tests the CPU usage samples that the control plane reads from the data plane."""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.core.arrays import Int64Array
from netsim.network.build import build_model
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.dataplane.setup.topology import Topology
from tests.helpers import SECOND_PS, load_scenario_text, simulate_with_log
from tests.simulation.dataplane.late_tasks import create_task_like

SCENARIO = """netsim: 1
duration: 4s
warmup: 1s
nodes: {m: {role: manager, cores: 2, profile: zero.yaml}, w: {cores: 2, profile: zero.yaml}}
outside: {rtt: 1ms, clients: 20}
networks: {net: {}}
services:
  web: {networks: [net], ports: ["8080:80"], placement: {constraints: [node.role == worker]},
    work: {cpu: {exponential: {mean: 4ms}}, workers: 16}}
  job: {placement: {constraints: [node.role == worker]}, work: {background_threads: 2}}
load:
  users: {from: outside, to: "web:8080", rate: {poisson: 200/s}, connection: {pool: 20}}
"""


#: The job exits at 2 s. The end of the run cuts the third dockerd job short.
COMMANDS = [
    DataPlaneCommand(CommandKind.DOCKERD_WORK, "w-1", SECOND_PS, value=3 * SECOND_PS // 10),
    DataPlaneCommand(CommandKind.DOCKERD_WORK, "w-1", SECOND_PS, value=2 * SECOND_PS // 10),
    DataPlaneCommand(CommandKind.TASK_EXITED, "job.1", 2 * SECOND_PS),
    DataPlaneCommand(CommandKind.DOCKERD_WORK, "w-1", 38 * SECOND_PS // 10, value=SECOND_PS),
]

#: The worker's row in a sample, and the sample's columns.
WORKER = 1
BUSY_PS, BACKGROUND_PS, DOCKERD_PS, RUNNABLE = range(4)


def sample_cpu_at(
    text: str, folder: Path, *at_ms: int, with_dockerd: bool = False
) -> list[Int64Array]:
    """Run the scenario and return a CPU usage sample for each of the given times."""
    scenario = load_scenario_text(text, folder)
    plane = DataPlane(Topology(scenario, build_model(scenario), 1, 0))
    plane.apply(
        [
            command
            for command in COMMANDS
            if with_dockerd or command.kind is not CommandKind.DOCKERD_WORK
        ]
    )
    samples = []
    for time_ms in at_ms:
        plane.advance(time_ms * SECOND_PS // 1000)
        samples.append(plane.sample_cpu_usage())
    return samples


def test_background_threads_use_cpu_time_left_by_requests(tmp_path: Path) -> None:
    """Both cores are busy until the job exits at 2 s. Requests use 0.8 cores, give or take 10%."""
    early, start, end, late = sample_cpu_at(SCENARIO, tmp_path, -500, 0, 2000, 4000)
    assert early[WORKER, BUSY_PS] == start[WORKER, BUSY_PS] == 0  # Busy time excludes the warm-up.
    assert (
        0.4 * SECOND_PS
        < early[WORKER, BACKGROUND_PS]
        < 0.8 * SECOND_PS
        < start[WORKER, BACKGROUND_PS]
        < 1.5 * SECOND_PS
    )
    assert end[WORKER, BUSY_PS] == pytest.approx(4 * SECOND_PS, rel=1e-3)
    assert (end[WORKER, BACKGROUND_PS] - start[WORKER, BACKGROUND_PS]) / SECOND_PS == pytest.approx(
        2 * 1.2, rel=0.1
    )
    assert late[WORKER, BACKGROUND_PS] == end[WORKER, BACKGROUND_PS]
    assert (late[WORKER, BUSY_PS] - end[WORKER, BUSY_PS]) / SECOND_PS == pytest.approx(
        2 * 0.8, rel=0.15
    )
    assert (late[0] < 1e4).all()


def test_runnable_count_excludes_background_threads(tmp_path: Path) -> None:
    """On a saturated node, all seven workers are runnable."""
    text = SCENARIO.replace("rate: {poisson: 200/s}", "users: 100").replace(
        "workers: 16", "workers: 7"
    )
    samples = sample_cpu_at(text, tmp_path, *range(1000, 1900, 100))
    assert [sample[WORKER, RUNNABLE] for sample in samples] == [7] * 9


@pytest.mark.slow
def test_background_threads_start_on_separate_cores(tmp_path: Path) -> None:
    """If both started on the same core, the other core would be partly idle."""
    for seed in range(12):
        scenario = load_scenario_text(SCENARIO, tmp_path)
        plane = DataPlane(Topology(scenario, build_model(scenario), seed, 0))
        create_task_like(plane, "job.1", "job.1.new")
        plane.apply([DataPlaneCommand(CommandKind.TASK_EXITED, "job.1")])
        plane.apply([DataPlaneCommand(CommandKind.TASK_LISTENING, "job.1.new", SECOND_PS)])
        plane.advance(SECOND_PS)
        before = plane.sample_cpu_usage()
        plane.advance(3 * SECOND_PS)
        assert plane.sample_cpu_usage()[WORKER, BUSY_PS] - before[WORKER, BUSY_PS] == pytest.approx(
            4 * SECOND_PS, rel=1e-2
        )


@pytest.mark.slow
def test_dockerd_cpu_time_is_separate_from_workload(tmp_path: Path) -> None:
    """The threads of dockerd are also excluded from the number of runnable threads."""
    before, after_two_jobs, end = sample_cpu_at(
        SCENARIO, tmp_path, 900, 3000, 4000, with_dockerd=True
    )
    assert before[WORKER, DOCKERD_PS] == 0
    assert after_two_jobs[WORKER, DOCKERD_PS] == SECOND_PS // 2
    assert (
        SECOND_PS // 2 + 0.1 * SECOND_PS
        < end[WORKER, DOCKERD_PS]
        <= SECOND_PS // 2 + 0.2 * SECOND_PS
    )
    text = SCENARIO.replace("rate: {poisson: 200/s}", "users: 100").replace(
        "workers: 16", "workers: 7"
    )
    (saturated,) = sample_cpu_at(text, tmp_path, 1050, with_dockerd=True)
    assert saturated[WORKER, RUNNABLE] == 7


@pytest.mark.parametrize(("users", "speed"), [(2, 1), (8, 0.6)])
def test_threads_slow_down_only_when_their_smt_siblings_are_busy(
    users: int, speed: float, tmp_path: Path
) -> None:
    text = f"""netsim: 1
duration: 600ms
warmup: 100ms
nodes: {{m: {{role: manager, cores: 4, smt: 0.6, profile: zero.yaml}}}}
outside: {{rtt: 10us}}
services: {{web: {{ports: ['80:80'], work: {{cpu: 10ms}}}}}}
load: {{x: {{from: outside, to: 'web:80', users: {users}, connection: {{pool: {users}}}}}}}
"""

    log = simulate_with_log(load_scenario_text(text, tmp_path)).workloads["x"].log

    # Each user has one request in progress at either end of the run.
    assert len(log.outcome) == pytest.approx(min(users, 4) * speed * 0.6 / 0.01, abs=users)
