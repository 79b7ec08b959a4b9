"""Virtual machines that stand still for a while, as for a snapshot or a live migration: alive, and taken for dead."""

from __future__ import annotations

from collections import Counter

import pytest

import netsim
from netsim.analysis.loading import loads
from tests.simulation.controlplane.swarms import records, swarm

S = 10**12
TEXT = """
netsim: 1
duration: 90s
warmup: 1s
networks: {app: {}}
nodes: {manager: {count: 3, role: manager, cores: 2}, worker: {count: 3, cores: 4}}
services: {web: {replicas: 6, networks: [app], image: {shutdown_time: 1s}, placement: {constraints: [node.role == worker]}}}
faults: [{at: 10s, steal: NODE, share: SHARE, for: TIME}]
"""


def scenario(node: str = "worker-1", share: str = "1", time: str = "25s") -> str:
    return TEXT.replace("NODE", node).replace("SHARE", share).replace("TIME", time)


@pytest.mark.parametrize("share", ["1", "99%"])
def test_tasks_of_a_machine_that_stood_still_run_twice_until_it_is_back(share: str) -> None:
    for record in records(scenario(share=share), 5):
        (row,) = record.failovers
        assert 9 < float(row["node_down_s"] or 0) < 16.7
        assert 25 < float(row["node_back_s"] or 0) < 27
        assert record.outcomes[0].state == "recovered"
        ends = [line for line in record.timeline if line["what"] == "shutdown"]
        assert len(ends) == 2
        assert all(line["detail"].params == {"node": "worker-1"} for line in ends)
    world = swarm(scenario(share=share))
    world.env.run(until=34 * S)
    runs = Counter(
        c.task.slot for here in world.agents.containers for c in here.values() if c.is_alive
    )
    assert sorted(runs.values()) == [1, 1, 1, 1, 2, 2]
    world.env.run(until=89 * S)
    runs = Counter(
        c.task.slot for here in world.agents.containers for c in here.values() if c.is_alive
    )
    assert sorted(runs.values()) == [1] * 6


def test_a_short_standstill_and_a_slow_machine_are_not_missed() -> None:
    for text in (scenario(time="5s"), scenario(share="95%")):
        (record,) = records(text, 1)
        assert not [
            line for line in record.timeline if line["what"] in ("node down", "running", "failed")
        ]


def test_a_leader_that_stood_still_finds_another_one() -> None:
    (record,) = records(scenario("leader"), 1)
    (row,) = record.failovers
    assert 8 < float(row["leader_elected_s"] or 0) < 29
    world = swarm(scenario("leader"))
    world.env.run(until=89 * S)
    assert sum(peer.role == "leader" for peer in world.raft.peers.values()) == 1
    assert not [line for line in world.timeline if line["what"] == "failed"]


ALONE = """
netsim: 1
duration: 60s
warmup: 1s
networks: {app: {}}
nodes: {node: {role: manager, cores: 4}}
services: {web: {replicas: 3, networks: [app], image: {shutdown_time: 1s}}}
faults: [{at: 10s, steal: node-1, share: 1, for: TIME}]
"""


@pytest.mark.parametrize(("time", "new"), [("8s", 0), ("25s", 3)])
def test_a_single_manager_that_stood_still_takes_itself_for_dead(time: str, new: int) -> None:
    """It finds that three of its own heartbeats are missing, and replaces all its containers (moby#36311)."""
    (record,) = records(ALONE.replace("TIME", time), 1)
    assert [line["what"] for line in record.timeline].count("running") == new


@pytest.mark.parametrize("share", ["1", "99%"])
def test_a_node_serves_again_when_its_processors_are_free_again(share: str) -> None:
    """What stands still for managers does so for requests. Of 20 requests a second with a time-out of 2 s, those of the first 3 s of 5 fail (60, three standard deviations are 23), and nobody
    else: what waited is done in no time."""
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
    result = netsim.run(loads(text.replace("SHARE", share)), advice="none")
    rows = result.timeseries[result.timeseries["t_s"] >= 18]
    assert not rows["failed_per_s"].any()
    assert 37 <= result.to_dict()["workloads"]["users"]["failed"] <= 83


def test_requests_go_elsewhere_when_the_machine_is_taken_for_dead() -> None:
    """Gossip drops a node 5 to 9 s after it fell silent; until then a third of 60 a second goes there: 100 to 180, and five standard deviations of
    these. Those that come in by it have managers alone in front of them here. Nothing fails later, when it is back."""
    text = scenario().replace(
        "image: {shutdown_time: 1s}",
        "ports: ['8080:80'], work: {cpu: 1ms}, image: {shutdown_time: 1s}",
    )
    text += "outside: {load_balancer: {nodes: [manager-1, manager-2, manager-3]}}\n"
    text += (
        'load: {users: {from: outside, to: "web:8080", rate: 60/s, timeout: 2s, connection: new}}\n'
    )
    result = netsim.run(loads(text), advice="none", runs=1)
    rows = result.timeseries[result.timeseries["t_s"] >= 20]
    assert not rows["failed_per_s"].any()
    assert 50 <= result.to_dict()["workloads"]["users"]["failed"] <= 250
    assert any(
        line["code"] == "modeling.standstill" for line in result.to_dict()["setup"]["assumptions"]
    )


def test_a_dockerd_that_starts_many_containers_answers_late() -> None:
    """A message is one thread among those of its starts: 1 ms of processor time beside 200 starts on two cores takes 0.1 s. So with some
    thousand gossip gets no answer within half a second."""
    text = ALONE.replace("cores: 4", "cores: 2").replace("TIME", "1s")
    world = swarm(text)
    world.cpus.dockerd[0].background = None
    started = [world.env.process(world.cpus.start_container(0, 0)) for _ in range(200)]
    world.env.run(until=world.env.now + 1)
    assert world.underlay.daemon_delay_ps[0] == S // 10
    world.env.run(until=world.env.all_of(started))
    assert world.underlay.daemon_delay_ps[0] == 0
