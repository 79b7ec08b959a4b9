"""Tests for failure detection by heartbeats, Raft elections and gossip, with fixed seeds."""

from __future__ import annotations

from dataclasses import replace
from unittest.mock import patch

import numpy as np
import pytest

from netsim.core.time_units import PS_PER_S
from netsim.network.model.gossip_load import push_pull_interval_ps
from netsim.network.model.swarm_constants import load_swarm_constants
from netsim.simulation.controlplane.gossip.broadcasts import compute_retransmit_limit
from netsim.simulation.controlplane.gossip.suspicion import (
    compute_suspicion_timeout_ps,
    compute_suspicion_timeout_range_ps,
)
from tests.simulation.controlplane.swarms import (
    build_swarms,
    get_member_states,
    sample_milestone,
    scenario_yaml,
    simulate_runs,
    swarm_from_yaml,
)

SERVICE_YAML = "services: {web: {replicas: 6}}\n"


@pytest.mark.slow
def test_crashed_node_is_marked_down_after_two_to_three_heartbeat_periods() -> None:
    down_s = sample_milestone(
        scenario_yaml("faults: [{at: 3s, crash: worker-2}]"), "node_down_s", 30
    )
    assert min(down_s) > 8.9
    assert max(down_s) < 16.7
    # The random phase and period give a deviation of 1.6 s, so four standard errors are 1.2 s.
    assert np.mean(down_s) == pytest.approx(12.5, abs=1.2)


def test_node_that_is_marked_down_during_a_short_outage_registers_again() -> None:
    """The outage is longer than three heartbeat periods, but ends before the agent's timeout."""
    body = "swarm: {dispatcher_heartbeat: 1s}\nfaults: [{at: 3s, link_down: worker-2, for: 4.8s}]"
    cluster = swarm_from_yaml(scenario_yaml(body))
    cluster.env.run_until_ps(round(7.79 * PS_PER_S))
    assert cluster.store.nodes[4].state == "down"
    cluster.env.run_until_ps(12 * PS_PER_S)
    assert cluster.store.nodes[4].state == "ready"


@pytest.mark.slow
def test_detection_time_scales_with_heartbeat_period() -> None:
    scenario = scenario_yaml(
        "swarm: {dispatcher_heartbeat: 1s}\nfaults: [{at: 3s, crash: worker-2}]"
    )
    down_s = sample_milestone(scenario, "node_down_s", 20)
    # A period is 0.5 to 1.5 s. The deadline is 2 to 3 periods after the crash, plus a short delay.
    assert min(down_s) > 1.0
    assert max(down_s) < 4.6


@pytest.mark.slow
@pytest.mark.parametrize("crash_s", [0, 10, 75])
def test_detection_time_does_not_depend_on_time_of_crash(crash_s: int) -> None:
    """With a heartbeat period of 30 s +/- 0.5 s, detection takes 60 to 91 s (moby#38321)."""
    scenario = scenario_yaml(
        f"swarm: {{dispatcher_heartbeat: 30s}}\nfaults: [{{at: {crash_s}s, crash: worker-2}}]",
        duration="180s",
        warmup="1s",
    )
    down_s = sample_milestone(scenario, "node_down_s", 20)
    assert 59 < min(down_s) < 70
    assert 81 < max(down_s) < 92


@pytest.mark.slow
def test_leader_election_time_follows_raft_timeouts() -> None:
    scenario = scenario_yaml("faults: [{at: 3s, crash: leader}]", workers=1)
    elected_s = sample_milestone(scenario, "leader_elected_s", 100)
    assert 11.5 < np.median(elected_s) < 13.0
    assert min(elected_s) >= 8.0
    assert np.mean(np.array(elected_s) <= 28.8) >= 0.98
    # Vote requests are ignored during the leader lease, so some elections need a second timeout.
    assert max(elected_s) > 19.0


@pytest.mark.parametrize(
    ("members", "expected_min_s"),
    [(2, 4.0), (10, 4.0), (20, 5.2), (50, 6.8), (100, 8.0), (200, 9.2), (500, 10.8), (1000, 12.0)],
)
def test_suspicion_timeout_range_grows_with_cluster_size(
    members: int, expected_min_s: float
) -> None:
    min_ps, max_ps = compute_suspicion_timeout_range_ps(4, 6, members, PS_PER_S)
    assert min_ps / PS_PER_S == pytest.approx(expected_min_s, abs=0.01)
    assert max_ps == 6 * min_ps


def test_confirmations_shorten_suspicion_timeout() -> None:
    timeouts_s = [
        compute_suspicion_timeout_ps(4 * PS_PER_S, 24 * PS_PER_S, confirmations, 2) / PS_PER_S
        for confirmations in range(3)
    ]
    assert timeouts_s == pytest.approx([24.0, 11.38, 4.0], abs=0.01)
    assert compute_suspicion_timeout_ps(4 * PS_PER_S, 24 * PS_PER_S, 0, 0) == 4 * PS_PER_S


@pytest.mark.parametrize(
    ("members", "expected"), [(3, 4), (9, 4), (10, 8), (99, 8), (100, 12), (999, 12)]
)
def test_retransmit_limit_grows_with_cluster_size(members: int, expected: int) -> None:
    assert compute_retransmit_limit(4, members) == expected


@pytest.mark.slow
def test_gossip_removes_crashed_node_in_5_to_9_s() -> None:
    removed_s = sample_milestone(
        scenario_yaml(SERVICE_YAML + "faults: [{at: 3s, crash: worker-2}]", workers=5),
        "gossip_removed_s",
        40,
    )
    assert 5.0 <= np.median(removed_s) <= 9.0
    assert np.mean([5.0 <= x <= 9.0 for x in removed_s]) > 0.9


@pytest.mark.slow
def test_gossip_loop_sleeps_while_node_is_dead_and_readmits_it_on_return() -> None:
    """Gossip is not simulated while all live members agree on the membership."""
    cluster = swarm_from_yaml(
        scenario_yaml("faults: [{at: 3s, crash: worker-2, for: 600s}]", workers=5)
    )
    membership = cluster.membership
    dead = cluster.underlay.index["worker-2"]
    cluster.env.run_until_ps(5 * PS_PER_S)
    assert membership.is_running
    cluster.env.run_until_ps(120 * PS_PER_S)
    assert not membership.is_running
    assert (np.delete(get_member_states(cluster)[:, dead], dead) != 0).all()
    cluster.env.run_until_ps(660 * PS_PER_S)
    assert not membership.is_running
    assert (get_member_states(cluster) == 0).all()


@pytest.mark.slow
def test_gossip_removal_takes_about_10_s_with_100_nodes() -> None:
    """A real 100-node swarm took 9.4 to 13.9 s (median 10.1 s); theory estimates 11 to 13 s.

    The median of nine runs leaves the asserted range once in several hundred seeds.
    """
    removed_s = sample_milestone(
        scenario_yaml("faults: [{at: 3s, crash: worker-2}]", workers=97), "gossip_removed_s", 9
    )
    assert 9.5 < np.median(removed_s) < 12


@pytest.mark.slow
def test_longer_heartbeat_period_detects_later_with_fewer_false_alarms() -> None:
    """A 12 s link failure causes a false alarm if three heartbeat periods fit into it.

    A crash is detected after 2 to 3 periods p, where p is within 0.5 s of the setting. The mean is
    2.5 E[p^2] / E[p], because more crashes fall into longer periods. The tolerance is four standard
    errors, which fails by chance once in 5,000 seeds.
    """
    faults = "faults: [{at: 3s, link_down: worker-1, for: 12s}, {at: 30s, crash: worker-2}]"
    alarms = []
    detection_s = []
    for period in (1, 5, 8):
        scenario = scenario_yaml(
            f"swarm: {{dispatcher_heartbeat: {period}s}}\n{faults}", duration="70s"
        )
        detection_s.append(np.mean(sample_milestone(scenario, "node_down_s", 15, fault=1)))
        clusters = build_swarms(scenario, 15, gossip=False)
        alarms.append(
            sum(
                "node_down_s" in cluster.failovers.records[0].milestone_times_s
                for cluster in clusters
            )
        )
    assert alarms[0] == 15 > alarms[1] > alarms[2] == 0
    for period, mean, sd in zip((1, 5, 8), detection_s, (0.9, 0.3, 0.3), strict=True):
        assert abs(mean / period - 2.5 * (1 + 1 / (12 * period**2))) < 4 * sd / 15**0.5


@pytest.mark.full
def test_tasks_of_lost_rack_are_replaced_in_1000_node_swarm() -> None:
    """Forty nodes crash at once in a swarm with 10,000 tasks."""
    labels = ", ".join("abcdefghijklmnopqrstuvwxy")
    scenario = scenario_yaml(
        "swarm: {default_addr_pool_mask_length: 16}\nnetworks: {shop: {}}\n"
        "services: {web: {replicas: 10000, networks: [shop], "
        "placement: {constraints: [node.role == worker]}}}\n"
        "faults: [{at: 5s, crash: rack=c}]",
        managers=5,
        workers=995,
        duration="60s",
    ).replace("count: 995, cores: 2", f"count: 995, cores: 8, labels: {{rack: [{labels}]}}")
    (result,) = simulate_runs(scenario, 1)
    (row,) = result.failovers
    removed_s = row["gossip_removed_s"]
    replaced = row["replaced_s"]
    # The minimum suspicion timeout for 1,000 members is 12 s.
    assert isinstance(removed_s, float)
    assert 12 < removed_s < 30
    assert isinstance(replaced, float)
    assert 14 < replaced < 30
    # 40 nodes with 10 or 11 tasks each.
    assert 400 <= sum(r["what"] == "running" for r in result.timeline) <= 440


def count_false_deaths(fault: str, episode_s: float = 100, seed: int = 1, **constants: int) -> int:
    """Count how often a healthy member declares another healthy member dead.

    Eight of 50 members have a link fault for 100 s, in episodes of `episode_s` that are 2 s apart.
    """
    lines = []
    for k in range(1, 9):
        at = 1 + 0.37 * k
        while at < 100:
            fault_yaml = fault.replace("NODE", f"worker-{k}")
            lines.append(f"  - {{at: {at:.2f}s, {fault_yaml}, for: {episode_s}s}}\n")
            at += episode_s + 2
    table = replace(load_swarm_constants(), **constants)  # type: ignore[arg-type]
    with patch("netsim.simulation.controlplane.swarm.load_swarm_constants", lambda: table):
        cluster = swarm_from_yaml(
            scenario_yaml("faults:\n" + "".join(lines), workers=47, duration="120s"), seed
        )
    impaired = {cluster.underlay.index[f"worker-{k}"] for k in range(1, 9)}
    count = 0

    def on_member_dead(observers: np.ndarray, node: int) -> None:
        nonlocal count
        count += 0 if node in impaired else len(set(observers.tolist()) - impaired)

    with patch.object(cluster.membership, "on_member_dead", on_member_dead):
        cluster.env.run_until_ps(120 * PS_PER_S - 1)
    return count


@pytest.mark.full
@pytest.mark.parametrize(
    ("fault", "episode_s", "min_factor"),
    [
        ("link: NODE, loss: 60%", 100, 50),
        ("flap: NODE, period: 4s", 100, 20),
        ("link: NODE, delay: 4s", 4, 50),
    ],
    ids=["loss", "flap", "stalled"],
)
def test_lifeguard_causes_far_fewer_false_deaths_than_plain_swim(
    fault: str, episode_s: float, min_factor: int
) -> None:
    """Compare with plain SWIM, in which one failed probe declares a member dead.

    The gain is smaller on flapping links, which also lose the few retransmissions of a suspicion.
    Three seeds are summed because nearly every member hears of a false death, so a single one adds
    about 40 to the count. Sources: Das, Gupta and Motivala, SWIM, sections 3 and 4.2; Lifeguard,
    arXiv 1707.00788.
    """
    with_lifeguard = sum(count_false_deaths(fault, episode_s, seed) for seed in (1, 2, 3))
    plain_swim = 3 * count_false_deaths(
        fault, episode_s, 1, awareness_max=1, suspicion_multiplier=0
    )
    assert plain_swim > 3000
    assert plain_swim > min_factor * with_lifeguard


@pytest.mark.full
def test_fixed_suspicion_timeout_causes_more_false_deaths_than_lifeguard() -> None:
    """Packets are delayed by 8 s, longer than the 6.8 s minimum timeout for 50 members."""
    with_lifeguard = count_false_deaths("link: NODE, delay: 8s", 8)
    fixed_timeout = count_false_deaths(
        "link: NODE, delay: 8s", 8, 1, awareness_max=1, suspicion_max_multiplier=1
    )
    assert fixed_timeout > 100
    assert fixed_timeout > 3 * with_lifeguard


def test_member_with_slow_link_raises_its_awareness_score_and_recovers() -> None:
    """The score scales the probe timeout from 1 s up to 8 s (memberlist awareness.go)."""
    cluster = swarm_from_yaml(
        scenario_yaml("faults: [{at: 1s, link: worker-1, delay: 750ms, for: 60s}]\n")
    )
    members = cluster.members
    score = cluster.members.nodes["local_health_score"]
    slow = cluster.underlay.index["worker-1"]
    cluster.env.run_until_ps(40 * PS_PER_S)
    # The 1.5 s round trip exceeds the probe timeout, so the slow member has to refute suspicions.
    assert score[slow] >= 1
    assert members.get_beliefs_about_members(slow)["incarnation"][slow] >= 1
    assert score.max() == score[slow]
    cluster.env.run_until_ps(100 * PS_PER_S)
    cluster.membership.resume_gossip()
    assert (get_member_states(cluster) == 0).all()
    assert (score == 0).all()


@pytest.mark.parametrize(
    ("members", "interval_s"), [(5, 30), (32, 30), (33, 60), (64, 60), (65, 90), (128, 90)]
)
def test_push_pull_interval_grows_with_cluster_size(members: int, interval_s: int) -> None:
    assert push_pull_interval_ps(30 * PS_PER_S, members) == interval_s * PS_PER_S


@pytest.mark.slow
def test_few_workers_keep_choosing_a_dead_leader_until_they_are_down() -> None:
    """The 30 s of grace allow three attempts or more, of which each picks it with at most 1/3."""
    scenario = scenario_yaml("faults: [{at: 1s, crash: leader}]", workers=50, duration="70s")

    events = [each for run in simulate_runs(scenario, 4) for each in run.timeline]

    down = [each["who"] for each in events if each["what"] == "node down"]
    assert 4 <= len(down) <= 4 + 2 * 200 / 3**3
