"""Property tests: after any faults are repaired, the swarm converges to its desired state."""

from __future__ import annotations

from collections import Counter

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from netsim.core.time_units import PS_PER_S
from netsim.simulation.controlplane.managers.store import TaskState
from netsim.simulation.controlplane.swarm import SwarmCluster
from tests.simulation.controlplane.swarms import get_member_states, scenario_yaml, swarm_from_yaml

SERVICES_YAML = """
networks: {shop: {}}
services:
  web: {replicas: 8, networks: [shop], stop_grace_period: 2s}
  agent: {mode: global, networks: [shop], stop_grace_period: 2s}
"""
NODES = ["manager-1", "manager-2", "manager-3", "worker-1", "worker-2", "worker-3", "leader"]
NODE_FAULT_STRATEGY = st.tuples(
    st.sampled_from(["crash", "link_down", "kill_daemon", "flap", "reboot"]),
    st.sampled_from(NODES),
    st.integers(1, 25),
    st.integers(1, 30),
)
TASK_FAULT_STRATEGY = st.tuples(
    st.sampled_from(["unhealthy", "kill_task"]),
    st.sampled_from(["web.1", "web.2", "web.3", "random(web)"]),
    st.integers(1, 40),
    st.integers(1, 20),
)


def assert_converged(cluster: SwarmCluster) -> None:
    """Assert that there is a leader, all nodes are ready and each replica runs exactly once."""
    assert cluster.raft.leader_with_quorum is not None
    assert {row.state for row in cluster.store.nodes} == {"ready"}
    for service in cluster.store.services.values():
        alive = [t for t in service.tasks if t.is_runnable]
        slots = Counter(t.slot for t in alive)
        assert set(slots.values()) == {1}
        assert len(slots) == (8 if service.name == "web" else 6)
        assert all(t.state == TaskState.RUNNING for t in alive)
    on_nodes = [
        task
        for containers in cluster.agents.containers
        for task, c in containers.items()
        if c.is_alive
    ]
    assert len(on_nodes) == len(set(on_nodes)) == 8 + 6
    assert cluster.has_converged()


@pytest.mark.full
@settings(max_examples=10, deadline=None, derandomize=True)
@given(st.lists(NODE_FAULT_STRATEGY, min_size=1, max_size=3))
def test_swarm_converges_after_node_faults_are_repaired(
    faults: list[tuple[str, str, int, int]],
) -> None:
    lines = "".join(
        f"  - {{at: {at}s, {kind}: {node}, for: {duration_s}s}}\n"
        for kind, node, at, duration_s in faults
    )
    # The last repair is at 55 s. A boot takes 30 s, a new leader waits 33 s for nodes, and a
    # restart takes 5 s.
    cluster = swarm_from_yaml(
        scenario_yaml(f"{SERVICES_YAML}faults:\n{lines}", workers=3, duration="250s")
    )
    cluster.env.run_until_ps(249 * PS_PER_S)
    assert_converged(cluster)


@pytest.mark.slow
@settings(max_examples=10, deadline=None, derandomize=True)
@given(
    faults=st.lists(NODE_FAULT_STRATEGY, max_size=2),
    task_faults=st.lists(TASK_FAULT_STRATEGY, min_size=1, max_size=4),
    live_restore=st.booleans(),
)
def test_swarm_converges_after_node_and_task_faults(
    faults: list[tuple[str, str, int, int]],
    task_faults: list[tuple[str, str, int, int]],
    *,
    live_restore: bool,
) -> None:
    """Includes a dockerd that dies while it stops an unhealthy task."""
    lines = "".join(
        f"  - {{at: {at}s, {kind}: {node}, for: {duration_s}s}}\n"
        for kind, node, at, duration_s in faults + task_faults
    )
    services = SERVICES_YAML.replace(
        "replicas: 8,", "replicas: 8, healthcheck: {interval: 2s, retries: 2},"
    )
    scenario = scenario_yaml(f"{services}faults:\n{lines}", workers=3, duration="250s")
    if live_restore:
        scenario = scenario.replace("cores: 2}", "cores: 2, live_restore: true}")
    cluster = swarm_from_yaml(scenario)
    cluster.env.run_until_ps(249 * PS_PER_S)
    assert_converged(cluster)


@pytest.mark.full
@settings(max_examples=10, deadline=None, derandomize=True)
@given(faults=st.lists(NODE_FAULT_STRATEGY, min_size=1, max_size=3), live_restore=st.booleans())
def test_job_completes_each_slot_exactly_once_under_random_faults(
    faults: list[tuple[str, str, int, int]], *, live_restore: bool
) -> None:
    lines = "".join(
        f"  - {{at: {at}s, {kind}: {node}, for: {duration_s}s}}\n"
        for kind, node, at, duration_s in faults
    )
    spec = (
        "services: {job: {mode: replicated-job, replicas: 12, "
        "max_concurrent: 7, "
        "image: {job_duration: 20s}}}\n"
    )
    scenario = scenario_yaml(f"{spec}faults:\n{lines}", workers=3, duration="300s")
    if live_restore:
        scenario = scenario.replace("cores: 2}", "cores: 2, live_restore: true}")
    cluster = swarm_from_yaml(scenario)
    cluster.env.run_until_ps(299 * PS_PER_S)
    tasks = cluster.store.services["job"].tasks
    assert sorted(t.slot for t in tasks if t.state == TaskState.COMPLETE) == list(range(1, 13))
    assert all(t.state > TaskState.RUNNING for t in tasks)
    assert cluster.store.is_job_complete(cluster.store.services["job"])
    assert len([row for row in cluster.timeline if row["what"] == "job completed"]) == 1


def test_partition_creates_duplicate_tasks_until_it_heals() -> None:
    faults = (
        "faults: [{at: 1s, partition: [[worker-1, worker-2], [manager-1, "
        "manager-2, "
        "manager-3, worker-3]], for: 60s}]"
    )
    cluster = swarm_from_yaml(scenario_yaml(SERVICES_YAML + faults, workers=3, duration="200s"))
    cluster.env.run_until_ps(55 * PS_PER_S)
    alive = sum(c.is_alive for containers in cluster.agents.containers for c in containers.values())
    assert alive > 8 + 4  # both sides run tasks of the same slots
    assert (get_member_states(cluster)[0, 3:5] == 2).all()
    assert get_member_states(cluster)[3, 4] == 0
    cluster.env.run_until_ps(199 * PS_PER_S)
    assert_converged(cluster)


def test_without_quorum_tasks_are_not_replaced_but_gossip_detects_failures() -> None:
    faults = (
        "faults: [{at: 1s, crash: manager-1}, {at: 1s, crash: manager-2}, "
        "{at: 5s, "
        "crash: worker-3}]"
    )
    cluster = swarm_from_yaml(scenario_yaml(SERVICES_YAML + faults, workers=3, duration="120s"))
    cluster.env.run_until_ps(119 * PS_PER_S)
    assert cluster.raft.leader_with_quorum is None
    assert not [row for row in cluster.timeline if row["what"] in ("node down", "running")]
    assert (get_member_states(cluster)[3, [0, 1, 5]] == 2).all()


@pytest.mark.slow
def test_timeline_is_reproducible_and_differs_between_runs() -> None:
    scenario = scenario_yaml(
        SERVICES_YAML + "faults: [{at: 1s, crash: random(worker)}]", workers=3, duration="40s"
    )
    runs = []
    for replication in (0, 0, 1):
        cluster = swarm_from_yaml(scenario, replication=replication)
        cluster.env.run_until_ps(39 * PS_PER_S)
        runs.append(cluster.timeline)
    assert runs[0] == runs[1]
    assert runs[1] != runs[2]


@pytest.mark.slow
@pytest.mark.parametrize("order", ["stop-first", "start-first"])
def test_rolling_update_replaces_one_slot_at_a_time(order: str) -> None:
    config = f"update_config: {{order: {order}, delay: 3s}}"
    service = f"services: {{web: {{replicas: 4, image: {{shutdown_time: 1s}}, {config}}}}}\n"
    cluster = swarm_from_yaml(
        scenario_yaml(
            service
            + "operations: [{at: 1s, update: {web: {image: {name: two, shutdown_time: 1s}}}}]",
            duration="90s",
        )
    )
    minimum, peak = 4, 4
    while cluster.env.now_ps < 89 * PS_PER_S:
        cluster.env.run_until_ps(cluster.env.now_ps + 10**11)
        alive = sum(
            c.is_alive for containers in cluster.agents.containers for c in containers.values()
        )
        minimum = min(minimum, alive)
        peak = max(peak, alive)
    assert (minimum, peak) == ((3, 4) if order == "stop-first" else (4, 5))
    assert {t.spec.image.name for t in cluster.store.services["web"].tasks if t.is_runnable} == {
        "two"
    }
    assert "update completed" in [row["what"] for row in cluster.timeline]


def test_health_check_delays_running_state_by_one_interval() -> None:
    check = "healthcheck: {interval: 10s}, restart_policy: {delay: 1s}"
    service = f"services: {{web: {{replicas: 2, {check}}}}}\n"
    cluster = swarm_from_yaml(
        scenario_yaml(service + "faults: [{at: 1s, kill_task: web.1}]", duration="30s")
    )
    cluster.env.run_until_ps(29 * PS_PER_S)
    replaced = cluster.failovers.records[0].milestone_times_s["replaced_s"]
    assert 11.0 < replaced < 13.0
