"""Tests for VMs that pause, as for a snapshot or live migration, and are presumed dead."""

from __future__ import annotations

from collections import Counter

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.core.time_units import PS_PER_S
from tests.simulation.controlplane.swarms import simulate_runs, swarm_from_yaml

PAUSED_VM_YAML = """
netsim: 1
duration: 90s
warmup: 1s
networks: {app: {}}
nodes: {manager: {count: 3, role: manager, cores: 2}, worker: {count: 3, cores: 4}}
services: {web: {replicas: 6, networks: [app], image: {shutdown_time: 1s},
  placement: {constraints: [node.role == worker]}}}
faults: [{at: 10s, steal: NODE, share: SHARE, for: TIME}]
"""


def pause_scenario_yaml(node: str = "worker-1", share: str = "1", duration: str = "25s") -> str:
    return PAUSED_VM_YAML.replace("NODE", node).replace("SHARE", share).replace("TIME", duration)


@pytest.mark.slow
@pytest.mark.parametrize("share", ["1", "99%"])
def test_tasks_of_paused_vm_are_duplicated_until_it_resumes(share: str) -> None:
    for record in simulate_runs(pause_scenario_yaml(share=share), 5):
        (row,) = record.failovers
        assert 9 < float(row["node_down_s"] or 0) < 16.7
        assert 25 < float(row["node_back_s"] or 0) < 27
        assert record.outcomes[0].state == "recovered"
        shutdowns = [line for line in record.timeline if line["what"] == "shutdown"]
        assert len(shutdowns) == 2
        assert all(line["detail"].params == {"node": "worker-1"} for line in shutdowns)
    cluster = swarm_from_yaml(pause_scenario_yaml(share=share))
    cluster.env.run_until_ps(34 * PS_PER_S)
    containers_by_slot = Counter(
        c.task.slot
        for containers in cluster.agents.containers
        for c in containers.values()
        if c.is_alive
    )
    assert sorted(containers_by_slot.values()) == [1, 1, 1, 1, 2, 2]
    cluster.env.run_until_ps(89 * PS_PER_S)
    containers_by_slot = Counter(
        c.task.slot
        for containers in cluster.agents.containers
        for c in containers.values()
        if c.is_alive
    )
    assert sorted(containers_by_slot.values()) == [1] * 6


@pytest.mark.slow
def test_short_pause_or_95_percent_steal_does_not_mark_node_down() -> None:
    for text in (pause_scenario_yaml(duration="5s"), pause_scenario_yaml(share="95%")):
        (record,) = simulate_runs(text, 1)
        assert not [
            line for line in record.timeline if line["what"] in ("node down", "running", "failed")
        ]


def test_paused_leader_is_replaced_and_steps_down() -> None:
    (record,) = simulate_runs(pause_scenario_yaml("leader"), 1)
    (row,) = record.failovers
    assert 8 < float(row["leader_elected_s"] or 0) < 29
    cluster = swarm_from_yaml(pause_scenario_yaml("leader"))
    cluster.env.run_until_ps(89 * PS_PER_S)
    assert sum(peer.role == "leader" for peer in cluster.raft.peers.values()) == 1
    assert not [line for line in cluster.timeline if line["what"] == "failed"]


SINGLE_NODE_YAML = """
netsim: 1
duration: 60s
warmup: 1s
networks: {app: {}}
nodes: {node: {role: manager, cores: 4}}
services: {web: {replicas: 3, networks: [app], image: {shutdown_time: 1s}}}
faults: [{at: 10s, steal: node-1, share: 1, for: TIME}]
"""


@pytest.mark.parametrize(("duration", "replacements"), [("8s", 0), ("25s", 3)])
def test_single_manager_replaces_its_own_tasks_after_long_pause(
    duration: str, replacements: int
) -> None:
    """The manager finds that it has missed three heartbeats to itself (moby#36311)."""
    (record,) = simulate_runs(SINGLE_NODE_YAML.replace("TIME", duration), 1)
    assert [line["what"] for line in record.timeline].count("running") == replacements


@pytest.mark.full
@pytest.mark.parametrize("share", ["1", pytest.param("99%", marks=pytest.mark.slow)])
@pytest.mark.usefixtures("fixed_timer_phases")
def test_node_serves_again_as_soon_as_pause_ends(share: str) -> None:
    """With a 2 s timeout, only requests from the first 3 s of a 5 s pause fail.

    At 20 req/s that is 60 requests, with three standard deviations of 23.
    """
    text = """
netsim: 1
duration: 40s
warmup: 1s
runs: 1
nodes: {node: {role: manager, cores: 4}}
networks: {app: {}}
services: {web: {networks: [app], ports: ["8080:80"], work: {cpu: 1ms}}}
load: {users: {from: outside, to: "web:8080", rate: 20/s, timeout: 2s, connection: new}}
faults: [{at: 10s, steal: node-1, share: SHARE, for: 5s}]
"""
    result = netsim.run(loads(text.replace("SHARE", share)), effort="verdict")
    rows = result.timeseries[result.timeseries["t_s"] >= 18]
    assert not rows["failed_per_s"].any()
    assert 37 <= result.to_dict()["workloads"]["users"]["failed"] <= 83


@pytest.mark.slow
def test_requests_avoid_paused_node_once_gossip_removes_it() -> None:
    """A third of 60 req/s fails for the 5 to 9 s until gossip removes the node.

    That is 100 to 180 requests, plus five standard deviations. Only managers receive external
    traffic, and nothing fails when the node resumes.
    """
    text = pause_scenario_yaml().replace(
        "image: {shutdown_time: 1s}",
        "ports: ['8080:80'], work: {cpu: 1ms}, image: {shutdown_time: 1s}",
    )
    text += "outside: {load_balancer: {nodes: [manager-1, manager-2, manager-3]}}\n"
    text += (
        'load: {users: {from: outside, to: "web:8080", rate: 60/s, timeout: 2s, connection: new}}\n'
    )
    result = netsim.run(loads(text), effort="verdict", runs=1)
    rows = result.timeseries[result.timeseries["t_s"] >= 20]
    assert not rows["failed_per_s"].any()
    assert 50 <= result.to_dict()["workloads"]["users"]["failed"] <= 250
    assert any(
        line["code"] == "modeling.standstill" for line in result.to_dict()["setup"]["assumptions"]
    )


@pytest.mark.slow
def test_concurrent_container_starts_delay_daemon_responses() -> None:
    """A message that needs 1 ms of CPU time takes 0.1 s next to 200 starts on two cores."""
    text = SINGLE_NODE_YAML.replace("cores: 4", "cores: 2").replace("TIME", "1s")
    cluster = swarm_from_yaml(text)
    cluster.cpus.dockerd[0].background = None
    started = [cluster.env.process(cluster.cpus.start_container(0, 0)) for _ in range(200)]
    cluster.env.run_until_ps(cluster.env.now_ps + 1)
    assert cluster.underlay.daemon_delay_ps[0] == PS_PER_S // 10
    cluster.env.run(until=cluster.env.all_of(started))
    assert cluster.underlay.daemon_delay_ps[0] == 0
