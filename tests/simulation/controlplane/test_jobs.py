"""Tests of jobs against the rules in SwarmKit's manager/orchestrator/jobs."""

from __future__ import annotations

from collections import Counter
from pathlib import Path

import numpy as np
import pytest

from netsim.core.time_units import PS_PER_S
from netsim.simulation.controlplane.managers.store import TaskState
from netsim.simulation.controlplane.swarm import SwarmCluster
from tests.simulation.controlplane.loaded_swarms import (
    failed_request_times_s,
    simulate_with_load,
    web_scenario_yaml,
)
from tests.simulation.controlplane.swarms import (
    sample_milestone,
    scenario_yaml,
    simulate_runs,
    swarm_from_yaml,
)

JOB_YAML = "services: {{job: {{mode: replicated-job, replicas: {replicas}, {rest}}}}}\n"


def job_scenario_yaml(
    replicas: int, settings: str, events: str = "", duration: str = "120s", workers: int = 2
) -> str:
    return scenario_yaml(
        JOB_YAML.format(replicas=replicas, rest=settings) + events,
        duration=duration,
        workers=workers,
    )


def run_cluster(scenario: str, until_s: int = 119) -> SwarmCluster:
    cluster = swarm_from_yaml(scenario)
    cluster.env.run_until_ps(until_s * PS_PER_S)
    return cluster


def count_task_states(cluster: SwarmCluster) -> Counter[TaskState]:
    return Counter(task.state for task in cluster.store.services["job"].tasks)


def event_times_s(cluster: SwarmCluster, event: str) -> list[float]:
    return [float(str(row["t_s"])) for row in cluster.timeline if row["what"] == event]


def test_completed_tasks_are_counted_and_not_restarted() -> None:
    """The tasks start with the warm-up, at -20 s."""
    cluster = run_cluster(job_scenario_yaml(6, "image: {job_duration: 30s}"))
    assert count_task_states(cluster) == {TaskState.COMPLETE: 6}
    assert cluster.store.services["job"].job.completed_task_count == 6
    assert len(event_times_s(cluster, "running")) == 0
    assert all(10 <= at < 13 for at in event_times_s(cluster, "complete"))
    (row,) = [row for row in cluster.timeline if row["what"] == "job completed"]
    assert row["detail"].params == {"tasks": 6}
    assert row["t_s"] == max(event_times_s(cluster, "complete"))


def test_running_tasks_never_exceed_max_concurrent() -> None:
    cluster = swarm_from_yaml(
        job_scenario_yaml(
            10, "max_concurrent: 3, image: {job_duration: {uniform: {low: 5s, high: 9s}}}"
        )
    )
    peak, alive = 0, 0
    while cluster.env.now_ps < 60 * PS_PER_S:
        cluster.env.run_until_ps(cluster.env.now_ps + PS_PER_S // 10)
        alive = sum(
            c.is_alive for containers in cluster.agents.containers for c in containers.values()
        )
        peak = max(peak, alive)
    assert peak == 3
    assert alive == 0
    assert count_task_states(cluster) == {TaskState.COMPLETE: 10}
    assert sorted(task.slot for task in cluster.store.services["job"].tasks) == list(range(1, 11))


@pytest.mark.slow
def test_job_with_max_concurrent_runs_in_consecutive_rounds() -> None:
    """Twelve 10 s tasks, four at a time, take three rounds plus scheduling and start time."""
    scenario = job_scenario_yaml(
        0,
        "max_concurrent: 4, image: {job_duration: 10s}",
        "operations: [{at: 1s, scale: {job: 12}}]",
        workers=6,
    )
    durations_s = np.array(sample_milestone(scenario, "replaced_s", 20))
    assert durations_s.min() > 31
    assert durations_s.max() < 39


def test_failed_task_restarts_after_delay_and_completes_once() -> None:
    kill = "faults: [{at: 1s, kill_task: job.2}]"
    cluster = run_cluster(
        job_scenario_yaml(3, "restart_policy: {delay: 4s}, image: {job_duration: 40s}", kill)
    )
    assert count_task_states(cluster)[TaskState.COMPLETE] == 3
    assert count_task_states(cluster)[TaskState.FAILED] == 1
    (started_s,) = event_times_s(cluster, "running")
    assert 5 < started_s < 7
    assert 45 < max(event_times_s(cluster, "complete")) < 48
    assert 4 < float(str(cluster.failovers.records[0].milestone_times_s["replaced_s"])) < 6


@pytest.mark.slow
@pytest.mark.parametrize(
    ("policy", "restarts"),
    [("condition: none", 0), ("delay: 1s, max_attempts: 2", 2), ("delay: 1s", 4)],
)
def test_restart_policy_limits_job_restarts(policy: str, restarts: int) -> None:
    kills = ", ".join(f"{{at: {at}s, kill_task: job.1}}" for at in (1, 8, 15, 22))
    cluster = run_cluster(
        job_scenario_yaml(
            1, f"restart_policy: {{{policy}}}, image: {{job_duration: 60s}}", f"faults: [{kills}]"
        )
    )
    assert len(event_times_s(cluster, "running")) == restarts
    assert len(event_times_s(cluster, "job completed")) == (restarts == 4)


def test_job_tasks_on_crashed_node_restart_only_after_it_returns() -> None:
    """The job orchestrator reacts to task events but not to node events."""
    crash = "faults: [{at: 1s, crash: worker-1, for: 60s}]"
    spec = "placement: {constraints: [node.role == worker]}, image: {job_duration: 50s}"
    cluster = run_cluster(job_scenario_yaml(4, spec, crash, duration="250s"), until_s=88)
    assert count_task_states(cluster) == {TaskState.COMPLETE: 2, TaskState.RUNNING: 2}
    assert event_times_s(cluster, "running") == []
    cluster.env.run_until_ps(249 * PS_PER_S)
    # Power returns at 61 s, followed by a 30 s boot, a 5 s restart delay and 50 s of work.
    assert count_task_states(cluster) == {TaskState.COMPLETE: 4, TaskState.FAILED: 2}
    assert min(event_times_s(cluster, "running")) > 96
    assert 146 < max(event_times_s(cluster, "complete")) < 160


def test_job_keeps_running_on_drained_node() -> None:
    cluster = run_cluster(
        job_scenario_yaml(
            4, "image: {job_duration: 40s}", "operations: [{at: 1s, drain: worker-1}]"
        )
    )
    assert count_task_states(cluster) == {TaskState.COMPLETE: 4}
    assert event_times_s(cluster, "running") == []


def test_update_reruns_job() -> None:
    operations = "operations: [{at: 5s, update: {job: {image: {name: two, job_duration: 20s}}}}]"
    cluster = run_cluster(
        job_scenario_yaml(3, "image: {job_duration: 60s, shutdown_time: 1s}", operations)
    )
    counts = Counter(
        (task.spec_version, task.state) for task in cluster.store.services["job"].tasks
    )
    assert counts[1, TaskState.COMPLETE] == 3
    assert counts[0, TaskState.COMPLETE] == 0
    assert 20 < float(str(cluster.failovers.records[0].milestone_times_s["replaced_s"])) < 23


def test_task_that_fails_just_before_new_job_iteration_is_not_restarted() -> None:
    """The update arrives after the failure is reported but before the orchestrator handles it."""
    cluster = swarm_from_yaml(
        job_scenario_yaml(
            3,
            "image: {job_duration: 60s, shutdown_time: 1s}",
            "faults: [{at: 1s, kill_task: job.2}]",
        )
    )
    service = cluster.store.services["job"]
    while not count_task_states(cluster)[TaskState.FAILED]:
        cluster.env.step()
    service.revise(service.spec)
    cluster.jobs.restart_job(service)
    cluster.env.run_until_ps(119 * PS_PER_S)
    counts = Counter((task.spec_version, task.state) for task in service.tasks)
    assert (
        counts[1, TaskState.COMPLETE]
        == len([task for task in service.tasks if task.spec_version == 1])
        == 3
    )
    assert cluster.store.is_job_complete(service)


def test_global_job_runs_once_on_each_node() -> None:
    spec = "services: {job: {mode: global-job, image: {job_duration: 25s}}}\n"
    operations = "operations: [{at: 8s, drain: worker-2}, {at: 60s, activate: worker-2}]"
    cluster = run_cluster(scenario_yaml(spec + operations, workers=3, duration="120s"))
    tasks = [
        task for task in cluster.store.services["job"].tasks if task.state == TaskState.COMPLETE
    ]
    assert sorted(task.slot for task in tasks) == list(range(6))
    assert {task.slot == task.node for task in tasks} == {True}
    assert len(event_times_s(cluster, "job completed")) == 1


@pytest.mark.slow
def test_service_task_that_exits_with_0_restarts_only_with_condition_any() -> None:
    for condition, rounds in (("any", 6), ("on-failure", 0)):
        spec = (
            f"services: {{web: {{image: {{job_duration: 15s}}, "
            f"restart_policy: {{delay: 5s, "
            f"condition: {condition}}}}}}}\n"
        )
        cluster = run_cluster(scenario_yaml(spec, duration="120s"), until_s=110)
        assert len(event_times_s(cluster, "running")) == rounds
        assert len(event_times_s(cluster, "complete")) == max(1, rounds)


@pytest.mark.full
def test_job_duration_is_sampled_for_each_task() -> None:
    """The mean of 400 exponential 10 s durations is within four standard errors of 0.5 s."""
    scenario = job_scenario_yaml(
        10, "image: {job_duration: {exponential: {mean: 10s}}}", duration="100s"
    ).replace("warmup: 20s", "warmup: 0s")
    completed_s = [
        float(str(row["t_s"]))
        for result in simulate_runs(scenario, 40)
        for row in result.timeline
        if row["what"] == "complete"
    ]
    assert len(completed_s) == 400
    # Stopping the container and batching the status report add about 0.45 s.
    assert 10 - 2.0 < np.mean(completed_s) - 0.45 < 10 + 2.0


@pytest.mark.slow
def test_requests_fail_while_self_terminating_tasks_restart(tmp_path: Path) -> None:
    """Both tasks exit after 8 s and restart 5 s later, without any fault or operation."""
    spec = "image: {name: web, job_duration: 8s}, restart_policy: {delay: 5s}, work"
    text = (
        web_scenario_yaml(duration=25, rate=10)
        .replace("image: {name: web, shutdown_time: 1s}, work", spec)
        .replace("replicas: 8", "replicas: 2")
    )
    failed_at_s = np.array(
        failed_request_times_s(simulate_with_load(text, tmp_path).workloads["users"].log)
    )
    # From -1 s, the tasks alternate between 8 s of work and a pause of just over 5 s. A request
    # takes 20 ms to arrive. The second round cannot end before 7 + 5 + 8 s.
    in_outage = (failed_at_s > 6.95) & (failed_at_s < 13.6) | (failed_at_s > 20)
    assert in_outage.all()
    assert (failed_at_s < 14).sum() > 40
