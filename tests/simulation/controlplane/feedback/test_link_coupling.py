"""Tests for the coupling of control plane and data plane through shared links.

Load delays control messages, and image pulls take bandwidth from requests. Expected values follow
from FIFO queueing, max-min fair sharing and the rules in docs/model.md.
"""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest

from netsim.analysis.inputs.loading import loads
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.network.model.resource_labels import resource_label
from netsim.results.records.run_record import RunRecord
from netsim.simulation.controlplane.feedback.link_feedback import LinkMonitor
from netsim.simulation.controlplane.simulate import collect_failovers
from netsim.simulation.controlplane.swarm import SwarmCluster
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.run import SimulationRun
from tests.helpers import load_scenario_text
from tests.simulation.controlplane.loaded_swarms import simulate_with_load
from tests.simulation.controlplane.messages import assert_contains_message
from tests.simulation.controlplane.swarms import (
    build_swarm,
    get_member_states,
    scenario_yaml,
    swarm_from_yaml,
)

PS_PER_MS = PS_PER_S // 1000


def build_congested_cluster(
    scenario: str,
    wait_ms: int,
    groups: slice | list[int],
    loss_tenths: int = 0,
    replication: int = 0,
) -> SwarmCluster:
    """Build a cluster with constant queueing delay and loss at the given transmitter groups."""
    cluster = build_swarm(build_model(loads(scenario)), 1, replication)
    delay_ps = np.zeros_like(cluster.underlay.queue_delay_ps)
    drop_rate = np.zeros(len(delay_ps))
    delay_ps[groups] = wait_ms * PS_PER_MS
    drop_rate[groups] = loss_tenths / 10
    cluster.on_congestion(delay_ps, drop_rate)
    return cluster


def run_until_first_heartbeat(cluster: SwarmCluster, node: int) -> int:
    """Return the time in picoseconds at which the node's first heartbeat reaches its manager."""
    session = cluster.sessions.sessions[node]
    before = session.heartbeat_deadline_ps
    while session.heartbeat_deadline_ps == before:
        cluster.env.step()
    return cluster.env.now_ps


@pytest.mark.slow
def test_heartbeat_is_delayed_by_each_queue_on_its_path() -> None:
    """The queues are at worker-1's NIC and at the manager's switch port."""
    scenario = scenario_yaml("", managers=1, workers=2)
    for wait_ms in (10, 1200):
        for node, queues in ((0, 0), (1, 2), (2, 1)):
            idle = swarm_from_yaml(scenario)
            congested = build_congested_cluster(scenario, wait_ms, [1, 3])
            idle_ps = run_until_first_heartbeat(idle, node)  # Its delay is below the resolution.
            path_ps = idle.underlay.get_delay_ps(node, 0) if queues else 0
            late_ps = run_until_first_heartbeat(congested, node) - idle_ps
            assert late_ps == queues * wait_ms * PS_PER_MS + path_ps


def test_queue_delay_is_capped_by_time_until_link_recovers() -> None:
    """A day's backlog at 1 kbit/s takes 86 ms at 1 Gbit/s, once the limit has ended at 3 s."""
    cluster = swarm_from_yaml(
        "netsim: 1\nnodes: {m: {role: manager, nic: {rate: 1Gbit}}, w: {}}\n"
        "faults: [{at: 0s, link: m-1, rate: 1kbit, for: 3s}]"
    )
    cluster.env.run(until=1)
    cluster.on_congestion(np.array([86_400, 86_400, 1, 0]) * PS_PER_S, np.zeros(4))
    delays_s = (cluster.underlay.queue_delay_ps / PS_PER_S).tolist()
    assert delays_s == pytest.approx([2.0864, 86_400, 1, 0], abs=1e-4)


@pytest.mark.parametrize(
    ("fault", "column"),
    [
        ("link: m-1, rate: 1Mbit", "rate_limit_bps"),
        ("link: m-1, loss: 5%", "loss_rate"),
        ("link: m-1, delay: 5ms", "link_delay_ps"),
        ("partition: [[m-1], [w-1]]", "partition_side"),
        ("steal: w-1, share: 100%", "frozen"),
    ],
)
def test_overlapping_faults_last_until_the_second_one_ends(fault: str, column: str) -> None:
    cluster = swarm_from_yaml(
        "netsim: 1\nnodes: {m: {role: manager}, w: {}}\n"
        f"faults: [{{at: 1s, {fault}, for: 3s}}, {{at: 3s, {fault}, for: 3s}}]"
    )

    cluster.env.run(until=5)
    assert getattr(cluster.underlay, column).any()
    cluster.env.run(until=7)
    assert not getattr(cluster.underlay, column).any()
    assert cluster.cpus.dockerd[1].cores == cluster.cpus.dockerd[0].cores


def test_node_is_marked_down_if_heartbeat_delay_exceeds_5_s() -> None:
    """Two queues of 2.4 s stay below the agent's timeout; two queues of 2.6 s exceed it."""
    scenario = scenario_yaml("", managers=1, workers=1)
    for wait_ms, is_down in ((2400, False), (2600, True)):
        cluster = build_congested_cluster(scenario, wait_ms, [1, 2])
        cluster.env.run_until_ps(30 * PS_PER_S)
        assert [row["who"] for row in cluster.timeline if row["what"] == "node down"] == [
            "worker-1"
        ] * is_down


def test_full_queue_loses_control_messages_in_its_direction_only() -> None:
    cluster = build_congested_cluster(
        scenario_yaml("", managers=1, workers=1), 0, [1], loss_tenths=3
    )
    cluster.env.run_until_ps(-19 * PS_PER_S)
    assert cluster.underlay.get_loss_rate(1, 0) == pytest.approx(0.3)
    assert cluster.underlay.get_loss_rate(0, 1) == 0


@pytest.mark.full
def test_more_link_load_never_speeds_up_gossip_detection() -> None:
    """Compare medians of 15 runs with increasing delay and loss on every link."""
    scenario = scenario_yaml(
        "services: {web: {replicas: 6}}\nfaults: [{at: 3s, crash: worker-2}]", workers=5
    )
    medians = []
    for wait_ms, loss_tenths in ((0, 0), (100, 0), (100, 1), (100, 3)):
        times_s = []
        for replication in range(15):
            cluster = build_congested_cluster(
                scenario, wait_ms, slice(None), loss_tenths, replication
            )
            cluster.env.run_until_ps(40 * PS_PER_S)
            removed = collect_failovers(cluster)[0]["gossip_removed_s"]
            times_s.append(37.0 if removed is None else float(removed))
        medians.append(np.median(times_s))
    assert medians == sorted(medians)
    assert medians[-1] > 1.3 * medians[0]


@pytest.mark.slow
def test_gossip_declares_node_dead_if_queue_delay_exceeds_suspicion_timeout() -> None:
    """With a 4 s suspicion timeout, a 300 ms delay is harmless, 2 s is refuted and 6 s is not."""
    for wait_ms, expected_state in ((300, 0), (2000, 1), (6000, 2)):
        # Group 10 + 4 is the switch port of worker-2.
        cluster = build_congested_cluster(scenario_yaml("", workers=7), wait_ms, [14])
        worst_state = 0
        for until_s in range(-19, 31):
            cluster.env.run_until_ps(until_s * PS_PER_S)
            worst_state = max(worst_state, int(get_member_states(cluster)[:4, 4].max()))
        assert worst_state == expected_state


SLOW_EDGE_YAML = """netsim: 1
duration: 45s
warmup: 1s
nodes:
  m: {role: manager, count: 1, cores: 4}
  w: {count: 3, cores: 4}
  edge: {cores: 4, nic: {rate: RATE}, labels: {place: edge}}
fabric: {buffer: 12MiB}
outside: {load_balancer: {nodes: [m-1], healthcheck: none}}
networks: {shop: {}}
services:
  web: {replicas: 4, networks: [shop], ports: ['8080:80'], work: {cpu: 100us}}
  store: {networks: [shop], ports: ['9000:90'],
    placement: {constraints: [node.labels.place == edge]}, work: {cpu: 100us}}
load:
  users: {from: outside, to: 'web:8080', rate: {constant: 20/s}, timeout: 500ms, connection: new}
"""
UPLOAD_YAML = "  up: {from: outside, to: 'store:9000', bulk: 20GiB, flows: 16}\n"
KILL_TASK_YAML = "faults: [{at: 40s, kill_task: web.1}]\n"


def list_down_nodes(result: RunRecord) -> list[object]:
    return [row["who"] for row in result.timeline if row["what"] == "node down"]


@pytest.mark.full
@pytest.mark.parametrize("fault", ["", KILL_TASK_YAML], ids=["no-fault", "killed-task"])
def test_node_behind_saturated_link_is_marked_down(fault: str, tmp_path: Path) -> None:
    """At 20 Mbit/s, the port buffer holds 5 s of data, which equals the heartbeat timeout.

    At 10 Gbit/s, the upload does not affect the control plane.
    """
    result = simulate_with_load(
        SLOW_EDGE_YAML.replace("RATE", "20Mbit") + UPLOAD_YAML + fault, tmp_path
    )
    assert list_down_nodes(result) == ["edge-1"]
    assert_contains_message(
        result.warnings[-1],
        "swarm.control_traffic_delayed",
        resource=resource_label("switch/edge-1"),
        delay_s=pytest.approx(5, abs=0.05),
    )
    if fault:
        fast = simulate_with_load(
            SLOW_EDGE_YAML.replace("RATE", "10Gbit") + UPLOAD_YAML.replace("16", "1") + fault,
            tmp_path,
        )
        assert list_down_nodes(fast) == []
        assert "swarm.control_traffic_delayed" not in [warning.code for warning in fast.warnings]


@pytest.mark.slow
def test_recording_light_link_load_does_not_change_results(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    source = (
        SLOW_EDGE_YAML.replace("RATE", "10Gbit").replace("20/s", "300/s")
        + "faults: [{at: 5s, crash: w-2}]\n"
    )
    recorded = simulate_with_load(source, tmp_path)
    monkeypatch.setattr(LinkMonitor, "_run", lambda self: (event for event in ()))
    unrecorded = simulate_with_load(source, tmp_path)
    assert recorded.timeline == unrecorded.timeline
    assert recorded.failovers == unrecorded.failovers
    assert recorded.resources == unrecorded.resources
    assert recorded.warnings == unrecorded.warnings
    a = recorded.workloads["users"].log
    b = unrecorded.workloads["users"].log
    assert np.array_equal(a.outcome, b.outcome)
    assert np.array_equal(a.finish_ps, b.finish_ps)


IMAGE_PULL_YAML = """netsim: 1
duration: 40s
warmup: 1s
nodes: {m: {role: manager, cores: 4}, w: {cores: 4, nic: {rate: 100Mbit}}}
outside: {load_balancer: {nodes: [w-1], healthcheck: none}, rtt: 2ms}
networks: {shop: {}}
services:
  web: {networks: [shop], ports: ['8080:80'], work: {cpu: 100us},
    placement: {constraints: [node.role == worker]}, update_config: {order: start-first}}
load: {users: {from: outside, to: 'web:8080', rate: {constant: 40/s}, request_size: SIZE,
  response_size: 1KiB, connection: {pool: 10}}}
operations: [{at: 5s, update: {web: {image: {name: two, size: 100MB}}}}]
"""


@pytest.mark.sample(every=3)
@pytest.mark.parametrize(
    ("size", "min_s", "max_s"), [("1KB", 8, 8.3), ("100KB", 11.6, 12.2), ("300KB", 15.7, 16.1)]
)
def test_image_pull_and_requests_share_link_bandwidth(
    size: str, min_s: float, max_s: float, tmp_path: Path
) -> None:
    """A 100 MB pull takes 8 s at 100 Mbit/s, and longer when requests use the link.

    Requests of 32 Mbit/s plus 4% headers leave 67 Mbit/s. At 96 Mbit/s each side gets half, so
    requests queue.
    """
    scenario = load_scenario_text(
        IMAGE_PULL_YAML.replace("SIZE", size), tmp_path, {"duration": f"{max_s + 7:.0f}s"}
    )
    run = SimulationRun(build_model(scenario), 3, 0, keep_requests=True)
    commands: list[DataPlaneCommand] = []
    run.swarm.channel.subscribe(commands.append, CommandKind.BACKGROUND_TRAFFIC)
    result = run.run()
    shares = [command for command in commands if command.at_ps > 0]
    assert len(shares) == 2
    assert shares[0].value - shares[1].value == 50_000_000
    assert shares[1].value < 10_000  # Only gossip remains.
    assert {c.subject for c in shares} == {"w-1"}
    pull_s = (shares[1].at_ps - shares[0].at_ps) / PS_PER_S
    assert min_s <= pull_s <= max_s
    requests = result.workloads["users"].log
    during = (requests.start_ps > shares[0].at_ps + PS_PER_S) & (
        requests.start_ps < shares[1].at_ps
    )
    before = requests.start_ps < shares[0].at_ps
    slowdown = np.mean((requests.finish_ps - requests.start_ps)[during]) / np.mean(
        (requests.finish_ps - requests.start_ps)[before]
    )
    assert slowdown > {"1KB": 1.0, "100KB": 1.5, "300KB": 20}[size]
