"""Simulated reactions against those of a real swarm: the same set-ups, 100 replications.

A measured value lies outside the simulated 1 to 99 % range with a probability of 2 %: the number outside is
compared with the binomial at the 0.1 % level. The measured median must lie in the 99.9 % interval of medians of
simulated samples of the same size. Measured values were polled every 50 ms, so simulated ones get that wait too.
"""

from __future__ import annotations

import json
from pathlib import Path

import numpy as np
import pytest
from scipy.stats import binom

from tests.simulation.controlplane.swarms import ONE_MACHINE, Lab, samples, text

DATA = Path(__file__).parents[2] / "data" / "swarm"
COUNT = 100
CUT = text(ONE_MACHINE + "faults: [{at: 1s, link_down: worker-2, for: 21s}]\n", duration="38s")
KILL = text(ONE_MACHINE + "faults: [{at: 1s, kill_task: random(web)}]\n", duration="12s")
DRAIN = text(ONE_MACHINE + "operations: [{at: 1s, drain: worker-2}]\n", duration="22s")
DAEMON = text(ONE_MACHINE + "faults: [{at: 1s, kill_daemon: worker-2}]\n", duration="30s")
SCALE = text(ONE_MACHINE + "operations: [{at: 1s, scale: {web: 30}}]\n", duration="22s")

#: Each series found the machine in another state: how many threads of other work it had on average, fitted to the
#: series' killed tasks alone. That of the first one is shipped.
OTHER_WORK = {"five-nodes-1": None, "five-nodes-2": 2.2, "five-nodes-3": 0.1}


def measured(
    case: str, number: str, series: str = "five-nodes-1", skip_first: bool = False
) -> np.ndarray:
    rows = [json.loads(line) for line in (DATA / f"{series}.jsonl").open()]
    found = [
        r[number] for r in rows if r.get("case") == case and not (skip_first and r["trial"] == 0)
    ]
    return np.array(found)


def fits(real: np.ndarray, simulated: list[float], polled_s: float = 0.05) -> None:
    luck = np.random.default_rng(1)
    seen = np.array(simulated) + luck.uniform(0, polled_s, len(simulated))
    low, high = np.percentile(seen, [1, 99], method="inverted_cdf")
    outside = int(((real < low) | (real > high)).sum())
    chance = max(0.02, 2 / (len(simulated) + 1))  # of few the range is from the least to the most
    assert binom.sf(outside - 1, len(real), chance) > 0.001, (low, high, sorted(real))
    medians = np.median(luck.choice(seen, (4000, len(real))), axis=1)
    least, most = np.percentile(medians, [0.05, 99.95], method="inverted_cdf")
    assert least <= np.median(real) <= most, (least, most, np.median(real))


@pytest.mark.slow
def test_cut() -> None:
    """Of the way back the result counts from the fault, the lab from the cable's return 21 s later. When the last of the
    four others dropped the node's rows is in the daemons' own logs."""
    for number, name in (("node_down_s", "node_down_s"), ("replicas_restored_s", "replaced_s")):
        fits(measured("cut", number), samples(CUT, name, COUNT))
    fits(measured("cut", "node_back_s"), [x - 21 for x in samples(CUT, "node_back_s", COUNT)])
    logged = measured("cut", "gossip_removed_s", "gossip")
    assert len(logged) >= 10
    fits(logged, samples(CUT, "gossip_removed_s", COUNT))


@pytest.mark.slow
@pytest.mark.parametrize("series", OTHER_WORK)
def test_kill_task(series: str) -> None:
    for number, name in (
        ("exit_detected_s", "exit_detected_s"),
        ("replica_restored_s", "replaced_s"),
    ):
        fits(
            measured("kill_task", number, series),
            samples(KILL, name, COUNT, lab=Lab(OTHER_WORK[series])),
        )


@pytest.mark.slow
@pytest.mark.parametrize("series", OTHER_WORK)
def test_drain_of_tasks_that_ignore_sigterm(series: str) -> None:
    """The last task that leaves removes the network from its node before it is reported."""
    fits(
        measured("drain", "replicas_restored_s", series),
        samples(DRAIN, "replaced_s", COUNT, lab=Lab(OTHER_WORK[series])),
    )


@pytest.mark.slow
@pytest.mark.parametrize("series", OTHER_WORK)
def test_scale(series: str) -> None:
    """Twenty starts share two cores. The first trial of the first series stands apart: see the third's provenance."""
    real = measured("scale", "scaled_plus20_s", series, skip_first=series != "five-nodes-3")
    fits(real, samples(SCALE, "replaced_s", COUNT, lab=Lab(OTHER_WORK[series])))


@pytest.mark.slow
def test_a_killed_daemon() -> None:
    for number, name in (("node_down_s", "node_down_s"), ("replicas_restored_s", "replaced_s")):
        real = measured("kill_daemon", number, "five-nodes-3")
        fits(real, samples(DAEMON, name, COUNT, lab=Lab(OTHER_WORK["five-nodes-3"])))


SEVEN = text(
    ONE_MACHINE.replace("worker-2]", "worker-2, worker-3, worker-4]")
    + "faults: [{at: 1s, FAULT}]\n",
    workers=4,
    duration="38s",
)
ONE = text(
    ONE_MACHINE.replace("manager-1, manager-2, manager-3, worker-1, worker-2", "manager-1")
    + "faults: [{at: 1s, kill_task: random(web)}]\n",
    managers=1,
    workers=1,
    duration="12s",
).replace("  worker: {count: 1, cores: 2}\n", "")


@pytest.mark.slow
@pytest.mark.parametrize("case", ["cut", "kill_daemon"])
def test_seven_nodes(case: str) -> None:
    """What heartbeats and the restart delay pace does not depend on the number of nodes."""
    scenario = SEVEN.replace(
        "FAULT", {"cut": "link_down: worker-4, for: 21s"}.get(case, "kill_daemon: worker-4")
    )
    for number, name in (("node_down_s", "node_down_s"), ("replicas_restored_s", "replaced_s")):
        real = measured(case, number, "other-sizes")
        fits(real, samples(scenario, name, COUNT, lab=Lab(OTHER_WORK["five-nodes-3"])))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("nodes", "scenario", "other_work"),
    [
        (1, ONE, 0.8),
        (7, SEVEN.replace("FAULT", "kill_task: random(web)"), 0.0),
    ],
    ids=["one", "seven"],
)
def test_kill_task_on_swarms_of_other_sizes(nodes: int, scenario: str, other_work: float) -> None:
    rows = [json.loads(line) for line in (DATA / "other-sizes.jsonl").open()]
    for number, name in (
        ("exit_detected_s", "exit_detected_s"),
        ("replica_restored_s", "replaced_s"),
    ):
        real = np.array(
            [r[number] for r in rows if r.get("nodes") == nodes and r["case"] == "kill_task"]
        )
        assert len(real) == 5
        fits(real, samples(scenario, name, COUNT, lab=Lab(other_work)))


@pytest.mark.slow
def test_a_lost_leader_against_the_daemons_own_logs() -> None:
    """Twelve trials with three managers; two found no number, because the swarm had not settled before."""
    rows = [json.loads(line) for line in (DATA / "leader.jsonl").open()]
    real = np.array([r["leader_elected_s"] for r in rows if "leader_elected_s" in r])
    assert len(real) == 10
    leader = text("faults: [{at: 1s, link_down: leader}]\n", workers=1, duration="60s")
    fits(real, samples(leader, "leader_elected_s", COUNT))
