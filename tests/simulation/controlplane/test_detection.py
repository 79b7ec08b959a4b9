"""Who notices, and when: heartbeats, elections, gossip, against the rules they follow. Fixed seeds."""

from __future__ import annotations

from dataclasses import replace
from unittest.mock import patch

import numpy as np
import pytest

from netsim.network.model.gossip_load import push_pull_interval_ps
from netsim.network.model.swarm_constants import swarm_table
from netsim.simulation.controlplane.gossip.broadcasts import compute_retransmit_limit
from netsim.simulation.controlplane.gossip.suspicion import (
    compute_timeout_ps,
    compute_timeout_range_ps,
)
from tests.simulation.controlplane.swarms import records, samples, swarm, text, view, worlds

S = 10**12
SERVICE = "services: {web: {replicas: 6}}\n"


def test_heartbeats_are_missed_after_two_to_three_periods() -> None:
    down = samples(text("faults: [{at: 3s, crash: worker-2}]"), "node_down_s", 30)
    assert min(down) > 8.9
    assert max(down) < 16.7
    # Mean 12.5 s; the spread of phase (5 s) and period gives 1.6 s, so 4 standard errors are 1.2 s.
    assert np.mean(down) == pytest.approx(12.5, abs=1.2)


def test_another_heartbeat_period_scales_detection() -> None:
    scenario = text("swarm: {dispatcher_heartbeat: 1s}\nfaults: [{at: 3s, crash: worker-2}]")
    down = samples(scenario, "node_down_s", 20)
    # Each period is 0.5 to 1.5 s, and 3 of it end 2 to 3 of it after the crash; the manager looks a little later.
    assert min(down) > 1.0
    assert max(down) < 4.6


@pytest.mark.parametrize("at", [0, 10, 75])
def test_a_crash_is_noticed_as_soon_in_the_first_period_as_later(at: int) -> None:
    """With heartbeats every 30 s, give or take half a second: 60 to 91 s after it, whenever it is (moby#38321)."""
    scenario = text(
        f"swarm: {{dispatcher_heartbeat: 30s}}\nfaults: [{{at: {at}s, crash: worker-2}}]",
        duration="180s",
        warmup="1s",
    )
    down = samples(scenario, "node_down_s", 20)
    assert 59 < min(down) < 70
    assert 81 < max(down) < 92


def test_a_lost_leader_is_replaced_as_the_election_rule_says() -> None:
    scenario = text("faults: [{at: 3s, crash: leader}]", workers=1)
    elected = samples(scenario, "leader_elected_s", 100)
    assert 11.5 < np.median(elected) < 13.0
    assert min(elected) >= 8.0
    assert np.mean(np.array(elected) <= 28.8) >= 0.98
    # Votes ignored in lease: some first campaigns fail and a whole timeout follows.
    assert max(elected) > 19.0


@pytest.mark.parametrize(
    ("members", "shortest"),
    [(2, 4.0), (10, 4.0), (20, 5.2), (50, 6.8), (100, 8.0), (200, 9.2), (500, 10.8), (1000, 12.0)],
)
def test_suspicion_table(members: int, shortest: float) -> None:
    least, longest = compute_timeout_range_ps(4, 6, members, S)
    assert least / S == pytest.approx(shortest, abs=0.01)
    assert longest == 6 * least


def test_confirmations_shorten_suspicion() -> None:
    left = [compute_timeout_ps(4 * S, 24 * S, confirmations, 2) / S for confirmations in range(3)]
    assert left == pytest.approx([24.0, 11.38, 4.0], abs=0.01)
    assert compute_timeout_ps(4 * S, 24 * S, 0, 0) == 4 * S


@pytest.mark.parametrize(
    ("members", "times"), [(3, 4), (9, 4), (10, 8), (99, 8), (100, 12), (999, 12)]
)
def test_retransmissions(members: int, times: int) -> None:
    assert compute_retransmit_limit(4, members) == times


def test_gossip_drops_a_dead_node_in_5_to_9_s() -> None:
    removed = samples(
        text(SERVICE + "faults: [{at: 3s, crash: worker-2}]", workers=5), "gossip_removed_s", 40
    )
    assert 5.0 <= np.median(removed) <= 9.0
    assert np.mean([5.0 <= x <= 9.0 for x in removed]) > 0.9


def test_gossip_rests_while_a_node_is_dead_and_takes_it_back() -> None:
    """Once all who run agree on the dead nothing is simulated until it starts again; then everybody learns of it."""
    world = swarm(text("faults: [{at: 3s, crash: worker-2, for: 600s}]", workers=5))
    membership, dead = world.membership, world.underlay.index["worker-2"]
    world.env.run(until=5 * S)
    assert membership.is_running
    world.env.run(until=120 * S)
    assert not membership.is_running
    assert (np.delete(view(world)[:, dead], dead) != 0).all()
    world.env.run(until=660 * S)
    assert not membership.is_running
    assert (view(world) == 0).all()


def test_gossip_takes_longer_in_a_large_swarm() -> None:
    """An estimate says 11 to 13 s for 100 nodes; a real swarm of so many took 9.4 to 13.9, in the median 10.1
    (`test_truth_large`). Of nine the median lies within 9.5 and 12 but once in some hundreds."""
    removed = samples(
        text("faults: [{at: 3s, crash: worker-2}]", workers=97), "gossip_removed_s", 9
    )
    assert 9.5 < np.median(removed) < 12


def test_a_longer_heartbeat_notices_later_and_cries_wolf_less() -> None:
    """A link that is dark for 12 s is a false alarm if three periods end within it; a death is noticed after 2 to 3 of its period, which
    is anything within 0.5 s of what is set: 2.5 E[p^2] / E[p] in the mean, since more crashes fall into longer ones. Within 4 standard errors
    (0.9, 0.3 and 0.3 of a period over the root of 15): one false alarm in 5,000."""
    faults = "faults: [{at: 3s, link_down: worker-1, for: 12s}, {at: 30s, crash: worker-2}]"
    alarms, noticed = [], []
    for period in (1, 5, 8):
        scenario = text(f"swarm: {{dispatcher_heartbeat: {period}s}}\n{faults}", duration="70s")
        noticed.append(np.mean(samples(scenario, "node_down_s", 15, fault=1)))
        runs = worlds(scenario, 15, gossip=False)
        alarms.append(
            sum("node_down_s" in world.failovers.records[0].milestones_s for world in runs)
        )
    assert alarms[0] == 15 > alarms[1] > alarms[2] == 0
    for period, mean, sd in zip((1, 5, 8), noticed, (0.9, 0.3, 0.3), strict=True):
        assert abs(mean / period - 2.5 * (1 + 1 / (12 * period**2))) < 4 * sd / 15**0.5


@pytest.mark.slow
def test_a_thousand_nodes_lose_a_rack() -> None:
    """10,000 tasks; 40 nodes die together, and their tasks are replaced."""
    labels = ", ".join("abcdefghijklmnopqrstuvwxy")
    scenario = text(
        "swarm: {default_addr_pool_mask_length: 16}\nnetworks: {shop: {}}\n"
        "services: {web: {replicas: 10000, networks: [shop], placement: {constraints: [node.role == worker]}}}\n"
        "faults: [{at: 5s, crash: rack=c}]",
        managers=5,
        workers=995,
        duration="60s",
    ).replace("count: 995, cores: 2", f"count: 995, cores: 8, labels: {{rack: [{labels}]}}")
    (found,) = records(scenario, 1)
    (row,) = found.failovers
    removed, replaced = row["gossip_removed_s"], row["replaced_s"]
    # Suspicion of 1,000 members takes at least 12 s.
    assert isinstance(removed, float)
    assert 12 < removed < 30
    assert isinstance(replaced, float)
    assert 14 < replaced < 30
    # 40 nodes with 10 or 11 tasks each.
    assert 400 <= sum(r["what"] == "running" for r in found.timeline) <= 440


def wrongly_buried(fault: str, spells: float = 100, seed: int = 1, **constants: int) -> int:
    """How often a healthy member held another healthy one for dead, while 8 of 50 have bad links for 100 s, in spells of so
    many seconds with 2 s between them."""
    lines = []
    for k in range(1, 9):
        at = 1 + 0.37 * k
        while at < 100:
            words = fault.replace("NODE", f"worker-{k}")
            lines.append(f"  - {{at: {at:.2f}s, {words}, for: {spells}s}}\n")
            at += spells + 2
    table = replace(swarm_table(), **constants)  # type: ignore[arg-type]
    with patch("netsim.simulation.controlplane.swarm.swarm_table", lambda: table):
        world = swarm(text("faults:\n" + "".join(lines), workers=47, duration="120s"), seed)
    ill = {world.underlay.index[f"worker-{k}"] for k in range(1, 9)}
    count = 0

    def buried(observers: np.ndarray, node: int) -> None:
        nonlocal count
        count += 0 if node in ill else len(set(observers.tolist()) - ill)

    with patch.object(world.membership, "on_member_dead", buried):
        world.env.run(until=120 * S - 1)
    return count


@pytest.mark.slow
@pytest.mark.parametrize(
    ("fault", "spells", "times"),
    [
        ("link: NODE, loss: 60%", 100, 50),
        ("flap: NODE, period: 4s", 100, 20),
        ("link: NODE, delay: 4s", 4, 50),
    ],
    ids=["loss", "flap", "stalled"],
)
def test_suspicion_and_awareness_spare_the_healthy(fault: str, spells: float, times: int) -> None:
    """More than 50 times fewer false deaths than by plain SWIM, in which a failed probe is a death (Das, Gupta, Motivala: SWIM,
    sections 3 and 4.2; Lifeguard, arXiv 1707.00788). Links that lose, go dark now and then, or hold packets back, as a process does that
    stands still now and then. Where a link is dark the few repetitions of a
    suspicion are lost, and with them the gain; a process that stands still keeps them. Of a false death nearly all members
    hear, so a single one more is 40 more: three seeds."""
    found = sum(wrongly_buried(fault, spells, seed) for seed in (1, 2, 3))
    plain = 3 * wrongly_buried(fault, spells, 1, awareness_max=1, suspicion_multiplier=0)
    assert plain > 3000
    assert plain > times * found


@pytest.mark.slow
def test_the_shortest_suspicion_alone_spares_fewer() -> None:
    """Packets held back for 8 s, with 2 s between: longer than the shortest suspicion of 50 members, 6.8 s."""
    found = wrongly_buried("link: NODE, delay: 8s", 8)
    suspicion = wrongly_buried(
        "link: NODE, delay: 8s", 8, 1, awareness_max=1, suspicion_max_multiplier=1
    )
    assert suspicion > 100
    assert suspicion > 3 * found


def test_a_late_answer_counts_for_those_who_wait() -> None:
    """A healthy asker gives its probe a second, an ill one up to eight (memberlist awareness.go ScaleTimeout)."""
    world = swarm(text("faults: [{at: 1s, link: worker-1, delay: 750ms, for: 60s}]\n"))
    members, score, slow = (
        world.members,
        world.members.nodes["awareness"],
        world.underlay.index["worker-1"],
    )
    world.env.run(until=40 * S)
    # A round trip to it takes 1.5 s both ways: nobody else gets an answer in time, and it learns that it is ill itself.
    assert score[slow] >= 1
    assert members.get_beliefs(slow)["incarnation"][slow] >= 1
    assert score.max() == score[slow]
    world.env.run(until=100 * S)
    world.membership.wake()
    assert (view(world) == 0).all()
    assert (score == 0).all()


@pytest.mark.parametrize(
    ("members", "interval"), [(5, 30), (32, 30), (33, 60), (64, 60), (65, 90), (128, 90)]
)
def test_full_exchanges_are_rarer_in_large_swarms(members: int, interval: int) -> None:
    assert push_pull_interval_ps(30 * S, members) == interval * S
