"""Real swarms of 24 and 100 nodes: how a death gets about, a rack that is lost, a leader lost with its tasks, a quorum that comes
back. The rule is that of test_truth, and nothing is fitted. All nodes shared two cores, so containers start as on one machine.
"""

from __future__ import annotations

import json
from functools import cache
from unittest.mock import patch

import numpy as np
import pytest

from tests.simulation.controlplane.swarms import number_of, seen, swarm, text, worlds
from tests.simulation.controlplane.test_truth import DATA, fits

S = 10**12
FEW = 40
NODES = [f"manager-{k}" for k in (1, 2, 3)] + [f"worker-{k}" for k in range(1, 22)]
LAB = f"""
swarm: {{engine: "20.10"}}
hypervisors: {{lab: {{cores: 2, nodes: [{", ".join(NODES)}]}}}}
networks: {{shop: {{}}}}
services: {{web: {{replicas: 48, networks: [shop], endpoint_mode: dnsrr, stop_grace_period: 1s}}}}
"""
LOST = [f"worker-{k}" for k in range(5, 11)]
RACK = text(
    LAB + f"faults: [{', '.join(f'{{at: 1s, link_down: {n}}}' for n in LOST)}]\n",
    workers=21,
    duration="40s",
)
LEADER = text(
    LAB + "faults: [{at: 1s, link_down: leader, for: 50s}]\n", workers=21, duration="120s"
)
QUORUM = text(
    LAB
    + "faults: [{at: 1s, link_down: manager-2, for: 40s}, {at: 1s, link_down: manager-3, for: 40s}]\n",
    workers=21,
    duration="120s",
)


def real(series: str) -> list[dict]:  # type: ignore[type-arg]
    return [
        row for row in map(json.loads, (DATA / f"{series}.jsonl").open()) if "provenance" not in row
    ]


def found(scenario: str, number: str, fault: int = 0) -> np.ndarray:
    """Of each replication; infinite where it did not come to that."""
    rows = [number_of(world, number, fault) for world in worlds(scenario, FEW, gossip=False)]
    return np.array([np.inf if row is None else row for row in rows], float)


@cache
def burials(nodes: int) -> np.ndarray:
    """When each other node took out one whose cable was pulled: a row for each replication, ascending (s)."""
    found = []
    scenario = text(
        "swarm: {engine: '20.10'}\nfaults: [{at: 1s, link_down: worker-1}]", workers=nodes - 3
    )
    for number in range(FEW):
        world = swarm(scenario, replication=number)
        dead, when = world.underlay.index["worker-1"], []

        def buried(
            observers: np.ndarray,
            node: int,
            dead: int = dead,
            when: list[int] = when,
            env=world.env,
        ) -> None:  # type: ignore[no-untyped-def]
            when += [env.now - S] * len(observers) * (node == dead)

        with patch.object(world.membership, "on_member_dead", buried):
            while len(when) < nodes - 1:
                world.env.run(until=world.env.now + S)
        found.append(when)
    return np.array(found) / S


@pytest.mark.slow
@pytest.mark.parametrize(("nodes", "trials"), [(24, 15), (100, 20)])
def test_a_death_gets_about(nodes: int, trials: int) -> None:
    """When the first and the last node have taken it out, and how long news take in between (two ticks of gossip)."""
    gone = np.array([row["rows_gone_s"] for row in real(f"gossip-{nodes}")])
    assert gone.shape == (trials, nodes - 1)
    told = burials(nodes)
    for one, other in ((gone[:, 0], told[:, 0]), (gone[:, -1], told[:, -1])):
        fits(one, list(other), polled_s=0)
    spread, told_spread = (when[:, -1] - when[:, 0] for when in (gone, told))
    fits(spread, list(told_spread), polled_s=0)
    assert np.median(spread) < 0.4
    assert spread.max() < 0.6


@pytest.mark.slow
def test_a_rack_is_lost() -> None:
    """Tasks of the first node that is down may go to one that is not down yet, and then wait for two delays."""
    rows = real("rack")
    down = np.array([found(RACK, "node_down_s", k) for k in range(len(LOST))])
    fits(np.array([row["node_down_s"] for row in rows]).ravel(), list(down.ravel()))
    whole = np.max([found(RACK, "replaced_s", k) for k in range(len(LOST))], axis=0)
    fits(np.array([row["replicas_restored_s"] for row in rows]), list(whole))


@pytest.mark.slow
def test_a_leader_is_lost_with_its_tasks() -> None:
    """Its successor gives a node that it has not seen longer until it is down. When the old one comes back, its newer term makes
    the new one step down, it gets no votes because its log is behind, and everybody waits anew."""
    rows = real("leader-with-tasks")
    for number, name in (
        ("leader_elected_s", "leader_elected_s"),
        ("node_down_s", "node_down_s"),
        ("replicas_restored_s", "replaced_s"),
    ):
        fits(np.array([row[number] for row in rows]), list(found(LEADER, name)))
    back = [row["node_back_s_after_plugging"] for row in rows]
    fits(
        np.array([np.inf if at is None else at for at in back]),
        list(found(LEADER, "node_back_s") - 50),
    )


@pytest.mark.slow
def test_a_quorum_comes_back() -> None:
    """What candidates sent meanwhile is there when their cables are; whose log is behind is not elected."""
    elected = [
        (seen(world, "leader elected", 41) or np.inf) - 41
        for world in worlds(QUORUM, FEW, gossip=False)
    ]
    fits(
        np.array([row["leader_elected_s_after_plugging"] for row in real("quorum")]),
        elected,
        polled_s=0,
    )
