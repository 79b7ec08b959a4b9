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
from netsim.simulation.controlplane.cpu_feedback import (
    CpuUsageRecorder,
    CpuUsageTrace,
    SpareCpuCapacityTimeline,
)
from netsim.simulation.controlplane.link_feedback import LinkLoadTrace
from netsim.simulation.controlplane.managers.autoscale import ScalingDecision
from netsim.simulation.coupling.control_events import ControlPlaneTrace
from netsim.simulation.coupling.fixed_point import ControlAndDataPlaneFixedPointSolver
from netsim.simulation.dataplane.engine import DataPlane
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


def job_under_load_yaml(load: str, workers: int = 16) -> str:
    return SCENARIO_YAML.replace("LOAD", load).replace("workers: 16", f"workers: {workers}")


class CountingIteration(ControlAndDataPlaneFixedPointSolver):
    """A fixed-point iteration that counts its data plane runs."""

    count = 0

    def run_data_plane(
        self, trace: ControlPlaneTrace
    ) -> tuple[DataPlane, LinkLoadTrace, CpuUsageRecorder, ScalingDecision | None]:
        self.count += 1
        return super().run_data_plane(trace)


def build_iteration(source: str, folder: Path, replication: int = 0) -> CountingIteration:
    model = build_model(load_scenario_text(source, folder))
    return CountingIteration(
        DataPlane, model, 3, replication, lambda now_ps: False, keep_requests=True
    )


def job_duration_s(iteration: ControlAndDataPlaneFixedPointSolver) -> float:
    """Return how long the job ran according to the latest iteration."""
    (run_ps,) = iteration.run_control_plane().machine_cpus[1][1].run_periods_ps
    return (run_ps[1] - run_ps[0]) / PS_PER_S


@pytest.mark.parametrize("rate", [100, 200, 300])
def test_job_gets_cpu_time_left_by_requests(rate: int, tmp_path: Path) -> None:
    """The job needs 16 s of CPU time on two cores, and each request takes 4 ms.

    With at least 800 requests, the remaining capacity varies by 2%. Allow three standard errors.
    """
    iteration = build_iteration(job_under_load_yaml(f"rate: {{poisson: {rate}/s}}"), tmp_path)
    iteration.run()
    assert job_duration_s(iteration) == pytest.approx(16 / (2 - 0.004 * rate), rel=0.06)
    *_, cpu_usage, _ = iteration.run_data_plane(iteration.run_control_plane())
    # CPU time that the job's threads received in the data plane.
    assert cpu_usage.samples[-1][1, 1] / PS_PER_S == pytest.approx(16, rel=0.03)
    assert iteration.count - 1 <= 3


def test_job_on_saturated_node_gets_share_by_thread_count(tmp_path: Path) -> None:
    """Two threads next to six busy workers get half a core, so 6 s of CPU time take 12 s."""
    iteration = build_iteration(
        job_under_load_yaml("users: 200", workers=6).replace(
            "job_duration: 8s", "job_duration: 3s"
        ),
        tmp_path,
    )
    iteration.run()
    assert job_duration_s(iteration) == pytest.approx(12, rel=0.05)
    assert iteration.count <= 3


def test_more_load_never_finishes_job_earlier(tmp_path: Path) -> None:
    durations_s = []
    for rate in (20, 220, 420):
        iteration = build_iteration(
            job_under_load_yaml(f"rate: {{poisson: {rate}/s}}").replace(
                "job_duration: 8s", "job_duration: 4s"
            ),
            tmp_path,
        )
        iteration.run()
        durations_s.append(job_duration_s(iteration))
    assert durations_s == sorted(durations_s)
    assert durations_s[-1] > 4 * durations_s[0]


def test_sequential_jobs_are_each_slowed_by_load(tmp_path: Path) -> None:
    """Four jobs of 4 s of CPU time take 3.3 s each on the remaining 1.2 cores.

    Only the first job starts at the same time as in the first iteration.
    """
    source = job_under_load_yaml("rate: {poisson: 200/s}").replace(
        "job_duration: 8s", "job_duration: 2s"
    )
    iteration = build_iteration(
        source.replace("replicas: 0,", "replicas: 0, max_concurrent: 1,").replace(
            "job: 1}", "job: 4}"
        ),
        tmp_path,
    )
    iteration.run()
    durations_s = [
        (end - begin) / PS_PER_S
        for begin, end in iteration.run_control_plane().machine_cpus[1][1].run_periods_ps
    ]
    assert len(durations_s) == 4
    assert sum(durations_s) == pytest.approx(16 / 1.2, rel=0.05)
    assert iteration.count <= 4


@pytest.mark.parametrize("faults", ["", "faults: [{at: 20s, kill_task: web.1}]\n"])
def test_single_iteration_suffices_when_cpu_is_not_scarce(
    faults: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The result equals that of a control plane on idle cores."""
    source = job_under_load_yaml(f"rate: {{poisson: {250 if faults else 5}/s}}") + faults
    source = source.replace("operations: [{at: 4s, scale: {job: 1}}]\n", "") if faults else source
    iteration = build_iteration(source, tmp_path)
    result = iteration.run()
    assert iteration.count == 1
    monkeypatch.setattr(CpuUsageRecorder, "would_shift_task_timing", lambda self, machines: False)
    uncoupled = build_iteration(source, tmp_path).run()
    assert result.timeline == uncoupled.timeline
    assert result.failovers == uncoupled.failovers
    assert result.resources == uncoupled.resources
    assert result.warnings == uncoupled.warnings
    assert np.array_equal(
        result.workloads["users"].log.finish_ps, uncoupled.workloads["users"].log.finish_ps
    )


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
        iterations = [build_iteration(source, tmp_path, replication) for replication in range(3)]
        replaced_s.append(
            np.mean(
                [
                    float(iteration.run().failovers[0]["replaced_s"] or 99)
                    for iteration in iterations
                ]
            )
        )
        assert all(iteration.count <= 4 for iteration in iterations)
    assert replaced_s[0] < 8
    assert replaced_s[0] + 1.5 < replaced_s[1] < 20


def test_spare_cpu_matches_hand_calculation() -> None:
    """Half of four cores are free in the first second, and none in the next.

    In that second, six threads are runnable and job threads get 0.8 of their demand.
    """
    usage = CpuUsageTrace(
        [0, PS_PER_S, 2 * PS_PER_S],
        np.array([[0.5], [0.0]]),
        np.array([[1.0], [6.0]]),
        np.array([[np.nan], [0.8]]),
    )
    spare = SpareCpuCapacityTimeline(usage, 0, 4)
    assert (
        spare.get_granted_dockerd_cpu_fraction(0, 1)
        == spare.get_granted_dockerd_cpu_fraction(0, 2)
        == 1
    )
    assert spare.get_granted_dockerd_cpu_fraction(0, 4) == 0.5
    assert spare.get_granted_dockerd_cpu_fraction(PS_PER_S, 2) == pytest.approx(2 / 8 * 4 / 2)
    assert spare.get_granted_dockerd_cpu_fraction(
        9 * PS_PER_S, 2
    ) == spare.get_granted_dockerd_cpu_fraction(PS_PER_S, 2)
    assert spare.get_granted_job_cpu_fraction(0, 4) == 0.5
    assert spare.get_granted_job_cpu_fraction(PS_PER_S, 4) == 0.8
    assert spare.get_time_to_next_interval_ps(PS_PER_S // 4) == 0.75 * PS_PER_S
    assert spare.get_time_to_next_interval_ps(2 * PS_PER_S) == float("inf")
