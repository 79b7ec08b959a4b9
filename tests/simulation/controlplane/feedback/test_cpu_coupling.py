"""Tests for request load that delays jobs and container starts by competing for CPU.

Expected values follow from conservation of CPU time and from equal shares per thread on a saturated
node (EEVDF).
"""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest

from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.simulation.controlplane.feedback.cpu_feedback import CpuLoad, CpuMonitor
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.run import SimulationRun
from tests.helpers import load_scenario_text

SCENARIO_YAML = """netsim: 1
duration: 40s
warmup: 1s
nodes: {m: {role: manager, profile: zero.yaml}, w: {cores: 2, profile: zero.yaml}}
outside: {rtt: 1ms, clients: 20}
networks: {net: {}}
services:
  web: {networks: [net], ports: ["8080:80"], placement: {constraints: [node.role == worker]},
    work: {cpu: {exponential: {mean: 4ms}}, workers: 16}}
  job: {mode: replicated-job, replicas: 0, placement: {constraints: [node.role == worker]},
    image: {job_duration: 8s}, work: {background_threads: 2}}
load:
  users: {from: outside, to: "web:8080", LOAD, connection: {pool: 100}}
operations: [{at: 4s, scale: {job: 1}}]
"""


def job_under_load_yaml(load: str, workers: int = 16, duration_s: int = 40) -> str:
    text = SCENARIO_YAML.replace("duration: 40s", f"duration: {duration_s}s")
    return text.replace("LOAD", load).replace("workers: 16", f"workers: {workers}")


def build_run(source: str, folder: Path, replication: int = 0) -> SimulationRun:
    model = build_model(load_scenario_text(source, folder))
    return SimulationRun(model, 3, replication, keep_requests=True)


def measure_job_durations_s(run: SimulationRun) -> list[float]:
    """Complete a run, and return how long each of its jobs ran."""
    commands: list[DataPlaneCommand] = []
    run.swarm.channel.subscribe(
        commands.append, CommandKind.TASK_LISTENING, CommandKind.TASK_EXITED
    )
    run.run()
    starts_ps = {c.subject: c.at_ps for c in commands if c.kind == CommandKind.TASK_LISTENING}
    ends_ps = {c.subject: c.at_ps for c in commands[::-1] if c.kind == CommandKind.TASK_EXITED}
    return [(ends_ps[name] - start_ps) / PS_PER_S for name, start_ps in starts_ps.items()]


@pytest.mark.slow
@pytest.mark.parametrize("rate", [100, 200, 300])
def test_job_gets_cpu_time_left_by_requests(rate: int, tmp_path: Path) -> None:
    """The job needs 16 s of CPU time on two cores, and each request takes 4 ms.

    With at least 800 requests, the remaining capacity varies by 2%. Allow three standard errors.
    """
    run = build_run(
        job_under_load_yaml(f"rate: {{poisson: {rate}/s}}", duration_s=10 + rate // 12), tmp_path
    )
    assert measure_job_durations_s(run) == [pytest.approx(16 / (2 - 0.004 * rate), rel=0.06)]
    # CPU time that the job's threads received in the data plane.
    assert run.data_plane.sample_cpu_usage()[1, 1] / PS_PER_S == pytest.approx(16, rel=0.03)


@pytest.mark.slow
def test_job_on_saturated_node_gets_share_by_thread_count(tmp_path: Path) -> None:
    """Two threads next to six busy workers get half a core, so 6 s of CPU time take 12 s."""
    source = job_under_load_yaml("users: 20", workers=6, duration_s=19)
    run = build_run(source.replace("job_duration: 8s", "job_duration: 3s"), tmp_path)
    assert measure_job_durations_s(run) == [pytest.approx(12, rel=0.05)]


@pytest.mark.slow
def test_more_load_never_finishes_job_earlier(tmp_path: Path) -> None:
    durations_s = []
    for rate in (20, 220, 420):
        source = job_under_load_yaml(f"rate: {{poisson: {rate}/s}}")
        run = build_run(source.replace("job_duration: 8s", "job_duration: 4s"), tmp_path)
        durations_s += measure_job_durations_s(run)
    assert durations_s == sorted(durations_s)
    assert durations_s[-1] > 4 * durations_s[0]


@pytest.mark.slow
def test_sequential_jobs_are_each_slowed_by_load(tmp_path: Path) -> None:
    """Four jobs of 4 s of CPU time take 3.3 s each on the remaining 1.2 cores."""
    source = (
        job_under_load_yaml("rate: {poisson: 200/s}", duration_s=23)
        .replace("job_duration: 8s", "job_duration: 2s")
        .replace("replicas: 0,", "replicas: 0, max_concurrent: 1,")
        .replace("job: 1}", "job: 4}")
    )
    durations_s = measure_job_durations_s(build_run(source, tmp_path))
    assert len(durations_s) == 4
    assert sum(durations_s) == pytest.approx(16 / 1.2, rel=0.05)


@pytest.mark.slow
def test_container_starts_as_on_an_idle_node_when_cpu_is_not_scarce(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    source = job_under_load_yaml("rate: {poisson: 50/s}", duration_s=10).replace(
        "operations: [{at: 4s, scale: {job: 1}}]", "faults: [{at: 3s, kill_task: web.1}]"
    )
    result = build_run(source, tmp_path).run()
    monkeypatch.setattr(CpuMonitor, "get_load", lambda self, machine: CpuLoad())
    uncoupled = build_run(source, tmp_path).run()
    assert result.timeline == uncoupled.timeline
    assert result.resources == uncoupled.resources


@pytest.mark.slow
def test_replacement_task_starts_later_on_saturated_node(tmp_path: Path) -> None:
    """A container start also gets its CPU share by thread count. Compare means of three runs."""
    replaced_s = []
    for users in (1, 200):
        source = job_under_load_yaml(f"users: {users}").replace(
            "{networks: [net], ports", "{replicas: 2, networks: [net], ports"
        )
        source = source.replace(
            "operations: [{at: 4s, scale: {job: 1}}]", "faults: [{at: 4s, kill_task: web.1}]"
        ).replace("duration: 40s", "duration: 25s")
        # Threads that never sleep are not moved between cores.
        source = source.replace("zero.yaml", "stock")
        records = [build_run(source, tmp_path, replication).run() for replication in range(3)]
        replaced_s.append(np.mean([float(r.failovers[0]["replaced_s"] or 99) for r in records]))
    assert replaced_s[0] < 8
    assert replaced_s[0] + 1.5 < replaced_s[1] < 20


def test_spare_cpu_matches_hand_calculation() -> None:
    """With two of four cores idle, work gets up to two. With none, it shares by thread count."""
    assert [CpuLoad(2, 1).get_granted_cpu_fraction(cores, 4) for cores in (1, 2, 4)] == [1, 1, 0.5]
    assert CpuLoad(4, 6).get_granted_cpu_fraction(2, 4) == pytest.approx(2 / 8 * 4 / 2)
    assert CpuLoad().get_granted_cpu_fraction(4, 4) == 1
