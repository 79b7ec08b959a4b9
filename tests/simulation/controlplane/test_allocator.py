"""Tests for IP address allocation while tasks start and stop."""

from __future__ import annotations

from collections import Counter
from itertools import pairwise

import pytest
from hypothesis import Phase, example, given, settings
from hypothesis import strategies as st

from netsim.analysis.inputs.loading import loads
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.network.drivers.ipam import int_to_address
from netsim.simulation.controlplane.managers.store import TaskState
from netsim.simulation.controlplane.swarm import SwarmCluster
from tests.simulation.controlplane.swarms import build_swarm, scenario_yaml, swarm_from_yaml

SERVICES_YAML = """
networks: {{shop: {{subnet: 10.5.0.0/{mask}}}, back: {{subnet: 10.6.0.0/27}}}}
services:
  web: {{replicas: {web}, networks: [shop, back], stop_grace_period: 1s,
    restart_policy: {{delay: 200ms}}}}
  db: {{replicas: 2, networks: [shop], stop_grace_period: 1s, restart_policy: {{delay: 200ms}}}}
"""
#: The tasks of a global service have a node before they are scheduled.
GLOBAL_SERVICE_YAML = (
    "  agent: {mode: global, networks: [back], stop_grace_period: 1s, "
    "restart_policy: {delay: 200ms}}\n"
)


def services_yaml(prefix_length: int = 28, web_replicas: int = 3) -> str:
    return SERVICES_YAML.format(mask=prefix_length, web=web_replicas)


def assert_addresses_are_unique(cluster: SwarmCluster) -> None:
    """Assert that no address is assigned twice and that the allocator's counts are consistent."""
    allocator = cluster.allocator
    model = cluster.model
    for name, plan in model.networks.items():
        if not plan.subnet:
            continue
        reserved = [plan.gateway, *plan.vips.values()]
        task_addresses = [
            int_to_address(by_key[name])
            for by_key in allocator.swarm_addresses.values()
            if name in by_key
        ]
        node_addresses = [
            int_to_address(a)
            for (network, _), a in allocator.balancer_addresses.items()
            if network == name
        ]
        if plan.driver.scope == "swarm":
            assigned = [*reserved, *task_addresses, *node_addresses]
            assert len(set(assigned)) == len(assigned), name
            assert set(assigned) == {
                int_to_address(number) for number in allocator._get_pool(name).taken
            }
        for (network, node), count in allocator._balancer_users.items():
            local_tasks = [
                t
                for t in allocator.swarm_addresses
                if t in allocator._scheduled_tasks
                and t.node == node
                and network in allocator.swarm_addresses[t]
            ]
            assert network != name or count == len(local_tasks)
    local_addresses = [
        (task.node, *item)
        for task, by_network in allocator.local_addresses.items()
        for item in by_network.items()
    ]
    assert len(set(local_addresses)) == len(local_addresses)
    for by_key in cluster.agents.containers:
        for task, container in by_key.items():
            if (
                container.is_attached_to_networks
                and task.state <= TaskState.RUNNING
                and task.service != "agent"
            ):
                assert {"shop", "docker_gwbridge"} <= set(allocator.format_addresses(task))


FAULT_STRATEGY = st.tuples(
    st.sampled_from(["crash", "link_down", "kill_daemon", "kill_task", "kill_task", "kill_task"]),
    st.integers(0, 4),
    st.integers(1, 40),
    st.integers(1, 30),
)
NODES = ["manager-1", "manager-2", "manager-3", "worker-1", "worker-2"]
TASKS = ["web.1", "web.2", "web.3", "db.1", "db.2"]


@pytest.mark.full
@settings(max_examples=8, phases=[Phase.explicit, Phase.generate])  # Shrinking takes minutes.
@given(
    st.lists(FAULT_STRATEGY, min_size=2, max_size=8), st.sampled_from([27, 28]), st.integers(1, 5)
)
@example(  # Both scale operations wait for a quorum.
    faults=[
        ("kill_task", 0, 3, 2),
        ("crash", 2, 19, 30),
        ("kill_task", 2, 6, 25),
        ("link_down", 2, 16, 17),
        ("crash", 0, 13, 30),
        ("kill_daemon", 2, 14, 3),
        ("kill_task", 3, 7, 27),
        ("link_down", 4, 2, 14),
    ],
    prefix_length=27,
    replicas=4,
)
def test_addresses_stay_unique_under_random_faults(
    faults: list[tuple[str, int, int, int]], prefix_length: int, replicas: int
) -> None:
    lines = "".join(
        f"  - {{at: {at}s, {kind}: {TASKS[target] if kind == 'kill_task' else NODES[target]}"
        + ("}\n" if kind == "kill_task" else f", for: {duration_s}s}}\n")
        for kind, target, at, duration_s in faults
    )
    scale = (
        f"operations: [{{at: 20s, scale: {{web: {replicas}}}}}, {{at: 60s, scale: {{web: 3}}}}]\n"
    )
    cluster = swarm_from_yaml(
        scenario_yaml(
            f"{services_yaml(prefix_length)}{GLOBAL_SERVICE_YAML}{scale}faults:\n{lines}",
            duration="200s",
        )
    )
    while cluster.env.now_ps < 199 * PS_PER_S:
        cluster.env.run_until_ps(cluster.env.now_ps + PS_PER_S // 2)
        assert_addresses_are_unique(cluster)
    assert not cluster.allocator.waiting_tasks
    running = Counter(
        t.service for s in cluster.store.services.values() for t in s.tasks if t.is_runnable
    )
    assert running == {"web": 3, "db": 2, "agent": 5}
    assert cluster.has_converged()


@pytest.mark.slow
def test_allocation_wraps_to_lowest_free_address_at_end_of_subnet() -> None:
    """The replacements of db.1 get ascending addresses of a /28, then the lowest free one."""
    kills = ", ".join(f"{{at: {1 + 4 * k}s, kill_task: db.1}}" for k in range(12))
    # Both tasks run on one node, so db.2 keeps the node's load balancer address in use.
    body = (
        "networks: {shop: {subnet: 10.5.0.0/28}}\nservices:\n"
        "  db: {replicas: 2, networks: [shop], "
        "restart_policy: {delay: 200ms}, "
        "placement: {constraints: [node.role == manager]}}\n"
    )
    cluster = swarm_from_yaml(
        scenario_yaml(f"{body}faults: [{kills}]\n", managers=1, workers=1, duration="60s")
    )
    cluster.env.run_until_ps(59 * PS_PER_S)
    last_octets = [
        int(task.addresses["shop"].rpartition(".")[2]) for task in cluster.channel.runtime_tasks
    ]
    # .1 is the gateway, .2 the VIP, .3 the load balancer, .4 and .5 the tasks; .14 is the last.
    assert last_octets == [6, 7, 8, 9, 10, 11, 12, 13, 14, 4, 6, 7]


@pytest.mark.slow
def test_tasks_of_down_node_keep_their_addresses_until_it_returns() -> None:
    """Matches a real swarm (tests/data/swarm/addresses.jsonl), also after the pool wraps."""
    kills = ", ".join(f"{{at: {30 + 3 * k}s, kill_task: db.1}}" for k in range(25))
    body = services_yaml(28).replace("networks: [shop, back]", "networks: [shop]")
    cluster = swarm_from_yaml(
        scenario_yaml(
            f"{body}faults: [{{at: 1s, link_down: worker-2, for: 60s}}, {kills}]\n", duration="120s"
        )
    )
    lost_tasks = list(cluster.store.nodes[4].tasks)
    assert lost_tasks
    addresses = {
        int_to_address(cluster.allocator.swarm_addresses[task]["shop"]) for task in lost_tasks
    }
    cluster.env.run_until_ps(60 * PS_PER_S)
    assert cluster.store.nodes[4].state == "down"
    assert addresses == {
        int_to_address(cluster.allocator.swarm_addresses[task]["shop"]) for task in lost_tasks
    }
    reused_early = [
        started
        for started in cluster.channel.runtime_tasks
        if started.addresses["shop"] in addresses
    ]
    assert not reused_early
    assert len(cluster.channel.runtime_tasks) > 8
    cluster.env.run_until_ps(119 * PS_PER_S)
    assert not set(lost_tasks) & set(cluster.allocator.swarm_addresses)
    assert addresses & {started.addresses["shop"] for started in cluster.channel.runtime_tasks}


def test_task_without_address_waits_until_one_is_released() -> None:
    """The seventh task stays NEW until another task stops, as on a real swarm.

    A /28 has 14 addresses: one gateway, two VIPs, five load balancers and six tasks.
    """
    operations = "operations: [{at: 1s, scale: {web: 5}}, {at: 30s, scale: {db: 1}}]\n"
    body = (
        services_yaml(28)
        .replace("networks: [shop, back]", "networks: [shop]")
        .replace("stop_grace_period: 1s", "image: {shutdown_time: 100ms}")
    )
    cluster = swarm_from_yaml(scenario_yaml(body + operations, duration="60s"))
    cluster.env.run_until_ps(29 * PS_PER_S)
    (waiting,) = cluster.allocator.waiting_tasks
    assert (waiting.service, waiting.state, waiting.node) == ("web", TaskState.NEW, None)
    assert len(cluster.store.services["web"].running_tasks) == 4
    cluster.env.run_until_ps(59 * PS_PER_S)
    stopped_s = [float(row["t_s"]) for row in cluster.timeline if row["what"] == "shutdown"]
    started_s = [
        float(row["t_s"])
        for row in cluster.timeline
        if row["what"] == "running" and float(row["t_s"]) > 30
    ]
    assert len(stopped_s) == len(started_s) == 1
    assert 0 < started_s[0] - stopped_s[0] < 1.5
    assert not cluster.allocator.waiting_tasks
    assert len(cluster.store.services["web"].running_tasks) == 5


def test_initial_tasks_without_address_stop_waiting_after_scale_down() -> None:
    """With --ignore-limits, tasks without an address are pending from the start."""
    body = (
        services_yaml(28, web_replicas=6)
        .replace("networks: [shop, back]", "networks: [shop]")
        .replace("stop_grace_period: 1s", "image: {shutdown_time: 100ms}")
    )
    scenario = loads(
        scenario_yaml(f"{body}operations: [{{at: 5s, scale: {{db: 0}}}}]\n", duration="40s")
    )
    scenario.ignore_limits()
    model = build_model(scenario)
    assert set(model.tasks_without_address) == {"db.1", "db.2"}
    cluster = build_swarm(model, 1, 0)
    cluster.env.run_until_ps(4 * PS_PER_S)
    assert len(cluster.allocator.waiting_tasks) == 2
    cluster.env.run_until_ps(39 * PS_PER_S)
    assert not cluster.allocator.waiting_tasks


def test_node_without_load_balancer_address_rejects_task_after_30_s() -> None:
    """The third task takes the last address of a /29, leaving none for its node's load balancer.

    The gateway, two load balancers and two tasks use the other five.
    """
    body = (
        "networks: {shop: {subnet: 10.5.0.0/29}}\nservices:\n"
        "  web: {replicas: 1, networks: [shop], endpoint_mode: dnsrr}\n"
        "  db: {replicas: 1, networks: [shop], endpoint_mode: dnsrr}\n"
    )
    cluster = swarm_from_yaml(
        scenario_yaml(
            f"{body}operations: [{{at: 1s, scale: {{db: 2}}}}]\n",
            managers=1,
            workers=2,
            duration="120s",
        )
    )
    cluster.env.run_until_ps(119 * PS_PER_S)
    events = [(row["what"], float(row["t_s"])) for row in cluster.timeline]
    rejected = [at for event, at in events if event == "rejected"]
    assert rejected
    assert 31 < rejected[0] < 33
    # The end of its restart delay cancels each replacement's wait for the address.
    assert all(5 < b - a < 6 for a, b in pairwise(rejected))
