"""Tests of task placement against SwarmKit's filter and ranking rules."""

from __future__ import annotations

from collections import Counter

from netsim.core.time_units import PS_PER_S
from netsim.simulation.controlplane.managers.store import TaskState
from tests.simulation.controlplane.swarms import scenario_yaml, swarm_from_yaml


def test_node_with_five_recent_failures_of_service_is_ranked_last() -> None:
    cluster = swarm_from_yaml(scenario_yaml("services: {web: {replicas: 5}}\n"))
    service = cluster.store.services["web"]
    replicas_by_node = cluster.scheduler.replicas_by_node["web"]
    allowed = cluster.scheduler.ranking.eligible_nodes(service.spec)
    best = cluster.scheduler.ranking.find_best_nodes_for_next_task(
        allowed, allowed, service.spec, replicas_by_node
    )[0]
    service.failure_times_ps[(best.index, 0)] = [cluster.env.now_ps] * 4
    assert cluster.scheduler._find_nodes_with_repeated_task_failures(service, 0) == {}
    service.failure_times_ps[(best.index, 0)].append(cluster.env.now_ps)
    failing = cluster.scheduler._find_nodes_with_repeated_task_failures(service, 0)
    assert failing == {best.name: 5}
    assert best not in cluster.scheduler.ranking.find_best_nodes_for_next_task(
        allowed, allowed, service.spec, replicas_by_node, failing
    )
    service.failure_times_ps[(best.index, 0)] = [cluster.env.now_ps - 301 * PS_PER_S] * 9
    assert cluster.scheduler._find_nodes_with_repeated_task_failures(service, 0) == {}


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
