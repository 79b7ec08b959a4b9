"""Tests for a killed dockerd, whose containers survive its restart only with live-restore."""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.core.time_units import PS_PER_S
from netsim.results.assumptions import list_assumptions
from netsim.simulation.controlplane.managers.store import TaskState
from netsim.simulation.controlplane.swarm import SwarmCluster
from tests.simulation.controlplane.loaded_swarms import (
    failed_request_times_s,
    simulate_with_load,
    web_scenario_yaml,
)
from tests.simulation.controlplane.swarms import scenario_yaml, swarm_from_yaml

SERVICES_YAML = (
    "networks: {shop: {}}\nservices: {web: {replicas: 8, "
    "networks: [shop], "
    "image: {shutdown_time: 1s}}}\n"
)


def build_cluster(
    faults: str, *, live_restore: bool, services: str = SERVICES_YAML, duration: str = "120s"
) -> SwarmCluster:
    scenario = scenario_yaml(f"{services}faults: [{faults}]", duration=duration)
    return swarm_from_yaml(
        scenario.replace("count: 2, cores: 2}", "count: 2, cores: 2, live_restore: true}")
        if live_restore
        else scenario
    )


def count_live_containers(cluster: SwarmCluster) -> int:
    return sum(c.is_alive for containers in cluster.agents.containers for c in containers.values())


def count_events(cluster: SwarmCluster, event: str) -> int:
    return sum(row["what"] == event for row in cluster.timeline)


@pytest.mark.slow
@pytest.mark.parametrize("live_restore", [True, False])
def test_short_daemon_outage_keeps_tasks_only_with_live_restore(*, live_restore: bool) -> None:
    """Neither heartbeats nor gossip detect a 2 s outage. worker-1 runs one or two tasks."""
    cluster = build_cluster("{at: 1s, kill_daemon: worker-1, for: 2s}", live_restore=live_restore)
    worker_tasks = {
        task
        for task in cluster.store.services["web"].running_tasks
        if task.node == cluster.underlay.index["worker-1"]
    }
    cluster.env.run_until_ps(60 * PS_PER_S)
    assert count_live_containers(cluster) == 8
    assert cluster.has_converged()
    assert count_events(cluster, "node down") == 0
    assert (worker_tasks <= cluster.store.services["web"].running_tasks) == live_restore
    assert (
        count_events(cluster, "failed")
        == count_events(cluster, "running")
        == (0 if live_restore else len(worker_tasks))
    )


def test_replaced_containers_are_stopped_after_long_daemon_outage() -> None:
    """The managers replace tasks that still run, so there are extra containers for a while."""
    cluster = build_cluster("{at: 1s, kill_daemon: worker-1, for: 60s}", live_restore=True)
    worker_tasks = {
        task
        for task in cluster.store.services["web"].running_tasks
        if task.node == cluster.underlay.index["worker-1"]
    }
    cluster.env.run_until_ps(60 * PS_PER_S)
    assert count_live_containers(cluster) == 8 + len(worker_tasks)
    assert count_events(cluster, "node down") == 1
    cluster.env.run_until_ps(110 * PS_PER_S)
    assert count_live_containers(cluster) == 8
    assert cluster.has_converged()
    assert {task.state for task in worker_tasks} == {TaskState.SHUTDOWN}


@pytest.mark.parametrize("live_restore", [True, False])
def test_job_that_completes_during_daemon_outage_is_reported_as_complete(
    *, live_restore: bool
) -> None:
    job = "services: {job: {mode: replicated-job, replicas: 5, image: {job_duration: 30s}}}\n"
    cluster = build_cluster(
        "{at: 1s, kill_daemon: worker-1, for: 12s}", live_restore=live_restore, services=job
    )
    cluster.env.run_until_ps(60 * PS_PER_S)
    assert cluster.store.services["job"].job.completed_task_count == 5
    assert count_events(cluster, "failed") == 0


def test_restarted_daemon_resets_failed_health_check_count() -> None:
    """Two of the three checks have failed when dockerd is killed."""
    check = (
        "healthcheck: {interval: 4s, retries: 3}, "
        "placement: {constraints: [node.hostname == worker-1]}"
    )
    service = f"services: {{web: {{replicas: 1, {check}}}}}\n"
    cluster = build_cluster(
        "{at: 1s, unhealthy: web.1}, {at: 10s, kill_daemon: worker-1, for: 1s}",
        live_restore=True,
        services=service,
    )
    cluster.env.run_until_ps(60 * PS_PER_S)
    (unhealthy_s,) = [
        float(str(row["t_s"])) for row in cluster.timeline if row["what"] == "unhealthy"
    ][:1]
    assert 11 + 3 * 4 <= unhealthy_s < 11.5 + 3 * 4


@pytest.mark.parametrize("live_restore", [True, False])
def test_daemon_restart_fails_requests_only_without_live_restore(
    *, live_restore: bool, tmp_path: Path
) -> None:
    """The containers stop when dockerd returns at 4 s, before other nodes learn of it."""
    source = web_scenario_yaml("{at: 2s, kill_daemon: w-2, for: 2s}", duration=12)
    source = (
        source.replace("w: {count: 4,", "w: {count: 4, live_restore: true,")
        if live_restore
        else source
    )
    result = simulate_with_load(source, tmp_path)
    failed_at_s = failed_request_times_s(result.workloads["users"].log)
    if live_restore:
        for start_s in failed_at_s:  # Only one that is in flight when gossip drops the node
            assert 0 <= 2 + result.removed_by_node_s[0]["m-1"] - start_s < 0.03
    else:
        assert min(failed_at_s) > 3.9
        assert max(failed_at_s) < 5


@pytest.mark.parametrize("live_restore", [True, False])
def test_standalone_container_survives_daemon_restart_only_with_live_restore(
    *, live_restore: bool, tmp_path: Path
) -> None:
    source = """netsim: 1
duration: 10s
warmup: 1s
nodes: {w: {count: 2, role: manager, cores: 4}}
outside: {load_balancer: {nodes: [w-1], healthcheck: none}}
containers: {site: {node: w-1, ports: ["8080:80"], work: {cpu: 100us}}}
load: {users: {from: outside, to: "site:8080", rate: {constant: 50/s}, timeout: 500ms,
  connection: new}}
faults: [{at: 2s, kill_daemon: w-1, for: 3s}]
"""
    if live_restore:
        source = source.replace("cores: 4}", "cores: 4, live_restore: true}")
    result = simulate_with_load(source, tmp_path)
    failed_at_s = failed_request_times_s(result.workloads["users"].log)
    if live_restore:
        for start_s in failed_at_s:  # Only one that is in flight when gossip drops the node
            assert 0 <= 2 + result.removed_by_node_s[0]["m-1"] - start_s < 0.03
    else:
        assert len(failed_at_s) in range(235, 246)  # dockerd kills it 0.2 s after its start.
        assert min(failed_at_s) > 4.4


def test_live_restore_is_listed_as_modeling_assumption() -> None:
    for live_restore in (True, False):
        cluster = build_cluster(
            "{at: 1s, kill_daemon: worker-1, for: 2s}", live_restore=live_restore
        )
        assumptions = [
            item
            for item in list_assumptions(cluster.model, "swarm")
            if item.code == "modeling.live_restore"
        ]
        assert len(assumptions) == live_restore
        assert all(item.params["groups"] == ("worker",) for item in assumptions)
