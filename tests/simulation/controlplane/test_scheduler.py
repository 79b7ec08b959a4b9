"""Tests of task placement against SwarmKit's filter and ranking rules."""

from __future__ import annotations

from collections import Counter

import pytest

from netsim.core.time_units import PS_PER_S
from netsim.simulation.controlplane.managers.store import TaskState
from tests.simulation.controlplane.swarms import disable_gossip, scenario_yaml, swarm_from_yaml


@pytest.mark.parametrize(
    ("failures", "age_s", "is_avoided"), [(4, 0, False), (5, 0, True), (9, 301, False)]
)
def test_node_with_five_recent_failures_of_service_is_ranked_last(
    failures: int, age_s: int, *, is_avoided: bool
) -> None:
    cluster = swarm_from_yaml(scenario_yaml("services: {web: {replicas: 4}}\n"))
    service = cluster.store.services["web"]
    (empty,) = set(range(5)) - {task.node for task in service.tasks}
    service.failure_times_ps[empty, 0] = [cluster.env.now_ps - age_s * PS_PER_S] * failures
    task = cluster.tasks.create_task(service, 5)
    cluster.env.run_until_ps(PS_PER_S)
    assert task.node is not None
    assert (task.node != empty) == is_avoided


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4))
def test_returning_node_takes_all_tasks_of_one_service(seed: int) -> None:
    """Measured with Docker 20.10.24 in 5 of 5 trials (moby#37810)."""
    service = """{replicas: 2, placement: {constraints: [node.role == worker]},
    resources: {reservations: {memory: 1G}}}"""
    scenario = f"""netsim: 1
duration: 200s
nodes: {{manager: {{role: manager}}, worker: {{count: 2, memory: 2200M}}}}
services: {{one: {service}, two: {service}}}
faults: [{{at: 5s, crash: worker-2, for: 140s}}, {{at: 45s, crash: worker-1, for: 50s}}]
"""
    cluster = disable_gossip(swarm_from_yaml(scenario, seed=seed))
    cluster.env.run_until_ps(300 * PS_PER_S)
    services = cluster.store.services.values()
    nodes = [[task.node for task in each.running_tasks] for each in services]
    assert sorted(nodes) == [[1, 1], [2, 2]]


@pytest.mark.slow
def test_scaling_up_and_down_keeps_tasks_evenly_spread() -> None:
    body = "services: {web: {replicas: 5, stop_grace_period: 1s}}\noperations:\n"
    cluster = swarm_from_yaml(
        scenario_yaml(
            body + "  - {at: 1s, scale: {web: 20}}\n  - {at: 30s, scale: {web: 7}}\n",
            duration="60s",
        )
    )
    cluster.env.run_until_ps(29 * PS_PER_S)
    assert Counter(t.node for t in cluster.store.services["web"].running_tasks) == dict.fromkeys(
        range(5), 4
    )
    cluster.env.run_until_ps(59 * PS_PER_S)
    counts = Counter(t.node for t in cluster.store.services["web"].running_tasks)
    assert sum(counts.values()) == 7
    assert max(counts.values()) - min(counts.values()) <= 1


def test_paused_node_keeps_its_tasks_and_gets_no_new_ones() -> None:
    body = (
        "services: {web: {replicas: 5}}\noperations:\n"
        "  - {at: 1s, pause: worker-2}\n"
        "  - {at: 3s, scale: {web: 13}}\n"
    )
    cluster = swarm_from_yaml(scenario_yaml(body, duration="40s"))
    cluster.env.run_until_ps(39 * PS_PER_S)
    counts = Counter(t.node for t in cluster.store.services["web"].running_tasks)
    assert counts[4] == 1
    assert [counts[k] for k in range(4)] == [3, 3, 3, 3]


def test_drained_node_is_emptied_and_accepts_tasks_after_activation() -> None:
    body = (
        "services: {web: {replicas: 5, stop_grace_period: 1s}}\noperations:\n"
        "  - {at: 1s, drain: worker-2}\n"
    )
    cluster = swarm_from_yaml(
        scenario_yaml(
            body + "  - {at: 20s, activate: worker-2}\n  - {at: 22s, scale: {web: 6}}\n",
            duration="40s",
        )
    )
    cluster.env.run_until_ps(19 * PS_PER_S)
    assert not cluster.agents.containers[4]
    assert len(cluster.store.services["web"].running_tasks) == 5
    cluster.env.run_until_ps(39 * PS_PER_S)
    assert Counter(t.node for t in cluster.store.services["web"].running_tasks)[4] == 1


def test_restart_policy_stops_after_max_attempts() -> None:
    policy = "restart_policy: {max_attempts: 2, delay: 1s}"
    kills = "".join(f"  - {{at: {t}s, kill_task: web.1}}\n" for t in (1, 8, 15, 22))
    cluster = swarm_from_yaml(
        scenario_yaml(
            f"services: {{web: {{replicas: 1, {policy}}}}}\nfaults:\n{kills}", duration="60s"
        )
    )
    cluster.env.run_until_ps(59 * PS_PER_S)
    assert [row["what"] for row in cluster.timeline].count("running") == 2
    assert not cluster.store.services["web"].running_tasks
    assert all(
        t.state > TaskState.RUNNING
        for t in cluster.store.services["web"].tasks
        if t.node is not None
    )
