"""Tests for CPU-bound jobs: processor sharing, CPU limits and conservation of CPU time."""

from __future__ import annotations

import numpy as np
import pytest

from netsim.analysis.inputs.loading import loads
from netsim.core.time_units import PS_PER_S
from netsim.scenario.schema.services import ServiceSpec
from netsim.simulation.controlplane.agents.cpu_bound_tasks import CpuBoundThreadScheduler
from netsim.simulation.environment import PicosecondEnvironment
from tests.simulation.controlplane.swarms import scenario_yaml, swarm_from_yaml

HEADER_YAML = "netsim: 1\nduration: 1s\nnodes: {m: {role: manager}}\nservices: {a: "


def make_busy_service(threads: int, cpus: float | None = None) -> ServiceSpec:
    limit = "" if cpus is None else f", resources: {{limits: {{cpus: {cpus}}}}}"
    return loads(f"{HEADER_YAML}{{work: {{background_threads: {threads}}}{limit}}}}}\n").services[
        "a"
    ]


def simulate_finish_times_s(
    cores: float, jobs: list[tuple[float, int, ServiceSpec, float | None]], nodes: dict[int, int]
) -> list[float]:
    """Return the finish time of each (start_s, node, service, CPU seconds per thread) job.

    A CPU time of None means that the job never finishes. `nodes` maps a node to its core count.
    """
    env = PicosecondEnvironment()
    finished_s = [float("inf")] * len(jobs)
    machine = CpuBoundThreadScheduler(env, cores, nodes)

    def run_job(k: int, start_s: float, node: int, spec: ServiceSpec, cpu_s: float | None):  # type: ignore[no-untyped-def]
        yield env.timeout_ps(round(start_s * PS_PER_S))

        def record_finish() -> None:
            finished_s[k] = env.now_ps / PS_PER_S

        machine.start_threads(
            node, spec, None if cpu_s is None else round(cpu_s * PS_PER_S), record_finish
        )

    for k, job in enumerate(jobs):
        env.process(run_job(k, *job))
    env.run_until_ps(10_000 * PS_PER_S)
    return finished_s


SINGLE_NODE_CORES = {0: 64}


def test_two_10_s_jobs_take_20_s_on_one_core() -> None:
    assert simulate_finish_times_s(
        1, [(0, 0, make_busy_service(1), 10), (0, 0, make_busy_service(1), 10)], SINGLE_NODE_CORES
    ) == [20, 20]


def test_late_job_gets_half_of_the_core_from_its_start() -> None:
    """The first job runs alone for 4 s, both share for 12 s, and the second runs alone for 4 s."""
    assert simulate_finish_times_s(
        1, [(0, 0, make_busy_service(1), 10), (4, 0, make_busy_service(1), 10)], SINGLE_NODE_CORES
    ) == [16, 20]


@pytest.mark.parametrize(
    ("cores", "threads", "limit", "expected_s"),
    [
        (4, 1, None, 10),
        (4, 4, None, 10),
        (2, 4, None, 20),
        (4, 1, 0.5, 20),
        (4, 4, 2, 20),
        (4, 2, 3, 10),
        (1, 1, 0.25, 40),
    ],
)
def test_job_duration_depends_on_threads_cores_and_cpu_limit(
    cores: int, threads: int, limit: float | None, expected_s: float
) -> None:
    assert simulate_finish_times_s(
        cores, [(0, 0, make_busy_service(threads, limit), 10)], {0: cores}
    ) == [expected_s]


def test_cpu_is_shared_by_container_before_thread() -> None:
    """A container with two threads gets no more of the core than a container with one."""
    assert simulate_finish_times_s(
        1, [(0, 0, make_busy_service(2), 5), (0, 0, make_busy_service(1), 10)], SINGLE_NODE_CORES
    ) == [20, 20]


def test_cpu_left_by_a_limited_job_goes_to_other_jobs() -> None:
    assert simulate_finish_times_s(
        1,
        [(0, 0, make_busy_service(1, 0.2), 2), (0, 0, make_busy_service(1), 8)],
        SINGLE_NODE_CORES,
    ) == [10, 10]


def test_endless_thread_takes_its_cpu_share() -> None:
    assert simulate_finish_times_s(
        1, [(0, 0, make_busy_service(1), None), (0, 0, make_busy_service(1), 10)], SINGLE_NODE_CORES
    ) == [float("inf"), 20]


def test_host_cpu_is_shared_by_vm_before_container() -> None:
    """Each VM gets one of the two cores, whether it runs one container or three."""
    jobs = [(0.0, 0, make_busy_service(1), 10.0), *[(0.0, 1, make_busy_service(1), 10 / 3)] * 3]
    assert simulate_finish_times_s(2, jobs, {0: 1, 1: 2}) == pytest.approx([10] * 4)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(20))
def test_cpu_time_is_conserved(seed: int) -> None:
    """If the jobs can always use all cores, the last one ends when the total work is done."""
    rng = np.random.default_rng(seed)
    cores = int(rng.integers(1, 9))
    specs = [(make_busy_service(cores), float(rng.uniform(0.1, 20))) for _ in range(12)]
    finished_s = simulate_finish_times_s(
        cores, [(0, 0, spec, run) for spec, run in specs], {0: cores}
    )
    assert max(finished_s) == pytest.approx(sum(run for _, run in specs), abs=1e-9)


JOB_YAML = (
    "services: {{job: {{mode: replicated-job, replicas: {replicas}, "
    "placement: {{constraints: [node.role == worker]}}, "
    "image: {{job_duration: {run}s}}, work: {{background_threads: {busy}}}{rest}}}{more}}}\n"
)


def simulate_completion_times_s(
    replicas: int,
    threads: int,
    job_settings: str = "",
    other_services: str = "",
    events: str = "",
    run_s: int = 10,
) -> list[float]:
    """Return when the managers learn of each completion, for jobs on one two-core worker.

    Times are counted from the start of the 20 s warm-up.
    """
    job = JOB_YAML.format(
        replicas=replicas, busy=threads, rest=job_settings, more=other_services, run=run_s
    )
    cluster = swarm_from_yaml(scenario_yaml(job + events, workers=1, duration="120s"))
    cluster.env.run_until_ps(119 * PS_PER_S)
    return [float(str(row["t_s"])) + 20 for row in cluster.timeline if row["what"] == "complete"]


@pytest.mark.slow
def test_swarm_jobs_take_longer_when_they_share_cores() -> None:
    """The 3 s margin covers stopping the container and batching the status report."""
    for replicas, threads, expected_s in ((2, 1, 10), (2, 2, 20), (4, 1, 20), (3, 2, 30)):
        finished_s = simulate_completion_times_s(replicas, threads)
        assert len(finished_s) == replicas
        assert all(expected_s < at < expected_s + 3 for at in finished_s), (replicas, threads)


def test_job_without_busy_threads_takes_its_configured_duration() -> None:
    assert all(10 < at < 13 for at in simulate_completion_times_s(6, 0))


def test_cpu_limit_slows_job() -> None:
    assert all(
        40 < at < 43
        for at in simulate_completion_times_s(2, 1, ", resources: {limits: {cpus: 0.25}}")
    )


def test_cpu_bound_service_slows_job() -> None:
    """The job gets one of the two cores, and the other container gets the second."""
    batch = (
        ", batch: {placement: {constraints: [node.role == worker]}, work: {background_threads: 2}}"
    )
    assert all(20 < at < 23 for at in simulate_completion_times_s(1, 2, other_services=batch))


def test_killed_task_releases_its_cpu_share() -> None:
    """The job runs at half speed for 24 s and then at full speed for 8 s."""
    batch = (
        ", batch: {restart_policy: {condition: none}, "
        "placement: {constraints: [node.role == worker]}, "
        "work: {background_threads: 2}}"
    )
    finished_s = simulate_completion_times_s(
        1, 2, other_services=batch, run_s=20, events="faults: [{at: 4s, kill_task: batch}]\n"
    )
    assert len(finished_s) == 1
    assert 32 < finished_s[0] < 35


def test_job_on_crashed_node_restarts_from_the_beginning() -> None:
    """The job reruns alone after the boot, because the competing service was scaled to zero."""
    batch = (
        ", batch: {restart_policy: {condition: none}, "
        "placement: {constraints: [node.role == worker]}, "
        "work: {background_threads: 2}}"
    )
    crash = (
        "faults: [{at: 0s, crash: worker-1, for: 10s}]\noperations: [{at: 2s, scale: {batch: 0}}]\n"
    )
    finished_s = simulate_completion_times_s(1, 2, other_services=batch, run_s=20, events=crash)
    # Power returns at 10 s, followed by a 30 s boot, a 5 s restart delay and 20 s of work.
    assert len(finished_s) == 1
    assert 20 + 65 < finished_s[0] < 20 + 72


def test_cpu_steal_slows_job() -> None:
    """A 30 s job takes 40 s: 20 s at full speed and 20 s at half speed."""
    finished_s = simulate_completion_times_s(
        1, 2, run_s=30, events="faults: [{at: 0s, steal: worker-1, share: 50%, for: 60s}]\n"
    )
    assert len(finished_s) == 1
    assert 40 < finished_s[0] < 43


def test_standalone_container_competes_with_job_until_killed() -> None:
    container = "containers: {box: {node: worker-1, work: {background_threads: 2}}}\n"
    assert all(20 < at < 23 for at in simulate_completion_times_s(1, 2, events=container))
    finished_s = simulate_completion_times_s(
        1, 2, run_s=20, events=container + "faults: [{at: 0s, kill_task: box}]\n"
    )
    assert len(finished_s) == 1
    assert 30 < finished_s[0] < 33
