"""The scheduler's rules: filters and ranking, as swarmkit has them."""

from __future__ import annotations

from collections import Counter

from netsim.simulation.controlplane.managers.store import TaskState
from tests.simulation.controlplane.swarms import swarm, text


def test_nodes_where_a_service_failed_five_times_go_last() -> None:
    world = swarm(text("services: {web: {replicas: 5}}\n"))
    service, here = world.store.services["web"], world.scheduler.replicas_by_node["web"]
    allowed = world.scheduler.ranking.eligible_nodes(service.spec)
    best = world.scheduler.ranking.best_nodes(allowed, allowed, service.spec, here)[0]
    service.failure_times_ps[(best.index, 0)] = [world.env.now] * 4
    assert world.scheduler._find_faulty_nodes(service, 0) == {}
    service.failure_times_ps[(best.index, 0)].append(world.env.now)
    failing = world.scheduler._find_faulty_nodes(service, 0)
    assert failing == {best.name: 5}
    assert best not in world.scheduler.ranking.best_nodes(
        allowed, allowed, service.spec, here, failing
    )
    service.failure_times_ps[(best.index, 0)] = [world.env.now - 301 * 10**12] * 9
    assert world.scheduler._find_faulty_nodes(service, 0) == {}


def test_scaling_spreads_and_scaling_down_takes_from_the_fullest() -> None:
    up = "services: {web: {replicas: 5, stop_grace_period: 1s}}\noperations:\n"
    world = swarm(
        text(
            up + "  - {at: 1s, scale: {web: 20}}\n  - {at: 30s, scale: {web: 7}}\n", duration="60s"
        )
    )
    world.env.run(until=29 * 10**12)
    assert Counter(t.node for t in world.store.services["web"].running_tasks) == dict.fromkeys(
        range(5), 4
    )
    world.env.run(until=59 * 10**12)
    counts = Counter(t.node for t in world.store.services["web"].running_tasks)
    assert sum(counts.values()) == 7
    assert max(counts.values()) - min(counts.values()) <= 1


def test_paused_nodes_keep_their_tasks_and_get_no_new_ones() -> None:
    rest = "services: {web: {replicas: 5}}\noperations:\n  - {at: 1s, pause: worker-2}\n  - {at: 3s, scale: {web: 13}}\n"
    world = swarm(text(rest, duration="40s"))
    world.env.run(until=39 * 10**12)
    counts = Counter(t.node for t in world.store.services["web"].running_tasks)
    assert counts[4] == 1
    assert [counts[k] for k in range(4)] == [3, 3, 3, 3]


def test_a_drained_node_is_empty_and_takes_tasks_after_activate() -> None:
    rest = "services: {web: {replicas: 5, stop_grace_period: 1s}}\noperations:\n  - {at: 1s, drain: worker-2}\n"
    world = swarm(
        text(
            rest + "  - {at: 20s, activate: worker-2}\n  - {at: 22s, scale: {web: 6}}\n",
            duration="40s",
        )
    )
    world.env.run(until=19 * 10**12)
    assert not world.agents.containers[4]
    assert len(world.store.services["web"].running_tasks) == 5
    world.env.run(until=39 * 10**12)
    assert Counter(t.node for t in world.store.services["web"].running_tasks)[4] == 1


def test_a_restart_policy_gives_up_after_its_attempts() -> None:
    policy = "restart_policy: {max_attempts: 2, delay: 1s}"
    kills = "".join(f"  - {{at: {t}s, kill_task: web.1}}\n" for t in (1, 8, 15, 22))
    world = swarm(
        text(f"services: {{web: {{replicas: 1, {policy}}}}}\nfaults:\n{kills}", duration="60s")
    )
    world.env.run(until=59 * 10**12)
    assert [row["what"] for row in world.timeline].count("running") == 2
    assert not world.store.services["web"].running_tasks
    assert all(
        t.state > TaskState.RUNNING for t in world.store.services["web"].tasks if t.node is not None
    )
