"""What the data's load does to the control plane, and image pulls to the data: by hand, and as a fixed
point.

Sources: a message behind a queue is there when the queue has gone (FIFO); max-min shares of a link by hand; the rules of
docs/model.md.
"""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest

from netsim.analysis.loading import loads
from netsim.network.build import build_model
from netsim.network.model.resource_labels import resource_label
from netsim.results.records.run_record import RunRecord
from netsim.simulation.controlplane.link_feedback import LinkLoadRecorder, LinkLoadTrace
from netsim.simulation.controlplane.simulate import build_swarm, collect_failovers
from netsim.simulation.controlplane.swarm import SwarmCluster
from netsim.simulation.controlplane.transmitters import TransmitterGroups
from netsim.simulation.coupling.fixed_point import (
    FixedPointIteration,
    find_first_difference,
    simulate_with_control_plane,
)
from netsim.simulation.dataplane.commands import CommandKind
from netsim.simulation.dataplane.engine import DataPlane
from tests.helpers import SECOND_PS, load_scenario_text
from tests.simulation.controlplane.messages import assert_contains_message
from tests.simulation.controlplane.swarms import swarm, text, view

MS = SECOND_PS // 1000
TICK = 200 * MS


def loaded(
    scenario: str, wait_ms: int, rows: slice | list[int], tenths: int = 0, replication: int = 0
) -> SwarmCluster:
    """A swarm whose messages wait so long at each of these rows from the start on, and find it full so often."""
    model = build_model(loads(scenario))
    count = len(TransmitterGroups(model).resources)
    steps, full = np.zeros(count, np.int32), np.zeros(count, np.int8)
    steps[rows], full[rows] = wait_ms // 10, tenths
    load = LinkLoadTrace(10 * MS, TICK, [(-model.scenario.warmup_ps, steps, full)])
    return build_swarm(model, 1, replication, link_load=load)


def arrives(world: SwarmCluster, node: int) -> int:
    """When the node's first heartbeat gets to its manager."""
    session = world.sessions.sessions[node]
    before = session.deadline_ps
    while session.deadline_ps == before:
        world.env.step()
    return world.env.now


def test_a_heartbeat_is_as_late_as_the_queues_before_it_are_long() -> None:
    """worker-1's passes the queue of its own card and that of the port to its manager, worker-2's the second alone, and the
    manager's own neither."""
    scenario = text("", managers=1, workers=2)
    for wait in (10, 340, 1200):
        for node, queues in ((0, 0), (1, 2), (2, 1)):
            idle, late = swarm(scenario), loaded(scenario, wait, [1, 3])
            assert arrives(late, node) - arrives(idle, node) == queues * wait * MS


def test_what_a_slow_link_holds_is_gone_soon_after_it_is_fast_again() -> None:
    """12 MB at 1 kbit/s would take a day; the link has its rate back 3 s after the first look, and is empty 10 ms later."""
    waits, none = (8_640_000, 8_640_000, 1, 0), np.zeros(1, np.int8)
    moments = [
        (at * SECOND_PS, np.array([steps], np.int32), none)
        for at, steps in zip((0, 2, 3, 4), waits, strict=True)
    ]
    found = LinkLoadTrace(10 * MS, TICK, moments).enforce_fifo_order()
    assert [int(steps[0]) for _, steps, _ in found.changes] == [301, 101, 1, 0]


def test_an_agent_gives_up_a_heartbeat_after_5_s() -> None:
    """Two queues of 2.4 s are waited for, two of 2.6 s are not, nor is a session opened that takes two round trips of 5.2 s:
    the managers take the node for down 3 of its first periods after the start."""
    scenario = text("", managers=1, workers=1)
    for wait, down in ((2400, False), (2600, True)):
        world = loaded(scenario, wait, [1, 2])
        world.env.run(until=30 * SECOND_PS)
        assert [row["who"] for row in world.timeline if row["what"] == "node down"] == [
            "worker-1"
        ] * down


def test_what_tcp_loses_comes_again_after_its_time_outs() -> None:
    """The mean of repeats at a loss of 30 %: 0.2 s and a round trip, doubled each time, by the chance of so many losses;
    2,000 draws, of which the mean is off by 5 standard errors once in a million."""
    world = loaded(text("", managers=1, workers=1), 0, [1], tenths=3)
    world.env.run(until=-19 * SECOND_PS)
    assert world.underlay.get_loss_rate(1, 0) == pytest.approx(0.3)
    assert world.underlay.get_loss_rate(0, 1) == 0
    found = (
        np.array([world.context.tcp.draw_extra_delay_ps("test", 1, 0) for _ in range(2000)])
        / SECOND_PS
    )
    wanted = sum(0.7 * 0.3**k * 0.2 * (2**k - 1) for k in range(7)) + 0.3**7 * 0.2 * 127
    assert np.mean(found) == pytest.approx(wanted, abs=5 * np.std(found) / 2000**0.5)
    assert {round(x, 9) for x in found} <= {round(0.2 * (2**k - 1), 9) for k in range(8)}
    assert (
        world.context.tcp.draw_extra_delay_ps("test", 0, 1)
        == world.context.tcp.draw_extra_delay_ps("test", 1, 1)
        == 0
    )


@pytest.mark.slow
def test_more_load_never_lets_gossip_see_a_death_earlier() -> None:
    """In the median of 15, with waits at every link and with every link full so often."""
    scenario = text(
        "services: {web: {replicas: 6}}\nfaults: [{at: 3s, crash: worker-2}]", workers=5
    )
    medians = []
    for wait, tenths in ((0, 0), (100, 0), (100, 1), (100, 3)):
        found = []
        for replication in range(15):
            world = loaded(scenario, wait, slice(None), tenths, replication)
            world.env.run(until=40 * SECOND_PS)
            removed = collect_failovers(world)[0]["gossip_removed_s"]
            found.append(37.0 if removed is None else float(removed))
        medians.append(np.median(found))
    assert medians == sorted(medians)
    assert medians[-1] > 1.3 * medians[0]


def test_gossip_takes_a_node_for_dead_whose_answers_are_late() -> None:
    """The shortest suspicion of ten members is 4 s: a node behind a queue of 6 s hears of it too late to refute, one behind
    2 s does not. 300 ms are no reason for a suspicion."""
    for wait, worst in ((300, 0), (2000, 1), (6000, 2)):
        world = loaded(text("", workers=7), wait, [14])  # the port to worker-2 is row 10 + 4
        seen = 0
        for until in range(-19, 31):
            world.env.run(until=until * SECOND_PS)
            seen = max(seen, int(view(world)[:4, 4].max()))
        assert seen == worst


TEXT = """netsim: 1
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
  store: {networks: [shop], ports: ['9000:90'], placement: {constraints: [node.labels.place == edge]}, work: {cpu: 100us}}
load:
  users: {from: outside, to: 'web:8080', rate: {constant: 20/s}, timeout: 500ms, connection: new}
"""
UPLOAD = "  up: {from: outside, to: 'store:9000', bulk: 20GiB, flows: 16}\n"
FAULT = "faults: [{at: 40s, kill_task: web.1}]\n"


def record(written: str, folder: Path) -> RunRecord:
    scenario = load_scenario_text(written, folder)
    return simulate_with_control_plane(
        DataPlane, scenario, build_model(scenario), 3, 0, keep_requests=True
    )


def passes(written: str, folder: Path) -> FixedPointIteration:
    model = build_model(load_scenario_text(written, folder))
    return FixedPointIteration(DataPlane, model, 3, 0, lambda now_ps: False, keep_requests=True)


def downs(found: RunRecord) -> list[object]:
    return [row["who"] for row in found.timeline if row["what"] == "node down"]


@pytest.mark.parametrize("fault", ["", FAULT], ids=["nothing happens", "a task is killed"])
def test_a_swarm_takes_a_node_behind_a_full_link_for_dead(fault: str, tmp_path: Path) -> None:
    """The port to it holds 5 s of 20 Mbit/s, as long as an agent waits for the answer to a heartbeat, and no session is
    opened within that. With a link of 10 Gbit/s nobody notices the same transfers."""
    found = record(TEXT.replace("RATE", "20Mbit") + UPLOAD + fault, tmp_path)
    assert downs(found) == ["edge-1"]
    assert_contains_message(
        found.warnings[-1],
        "swarm.control_traffic_delayed",
        resource=resource_label("switch/edge-1"),
        delay_s=pytest.approx(5, abs=0.05),
    )
    if fault:
        fast = record(TEXT.replace("RATE", "10Gbit") + UPLOAD.replace("16", "1") + fault, tmp_path)
        assert downs(fast) == []
        assert "swarm.control_traffic_delayed" not in [warning.code for warning in fast.warnings]


def test_a_load_that_nobody_feels_changes_nothing(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    written = (
        TEXT.replace("RATE", "10Gbit").replace("20/s", "300/s") + "faults: [{at: 5s, crash: w-2}]\n"
    )
    watched = record(written, tmp_path)
    monkeypatch.setattr(
        LinkLoadRecorder, "advance", lambda self, plane, until_ps: plane.advance(until_ps)
    )
    plain = record(written, tmp_path)
    assert watched.timeline == plain.timeline
    assert watched.failovers == plain.failovers
    assert watched.resources == plain.resources
    assert watched.warnings == plain.warnings
    a, b = watched.workloads["users"].log, plain.workloads["users"].log
    assert np.array_equal(a.outcome, b.outcome)
    assert np.array_equal(a.finish_ps, b.finish_ps)


def test_what_comes_before_the_first_other_change_is_final(tmp_path: Path) -> None:
    """The next pass does and sees the same up to there, and the last pass the same as the one before it."""
    run = passes(TEXT.replace("RATE", "20Mbit") + UPLOAD + FAULT, tmp_path)
    first = run.run_control_plane()
    plane, run.link_load, *_ = run.run_data_plane(first)
    second = run.run_control_plane()
    since = find_first_difference(first.commands, second.commands, -SECOND_PS, 45 * SECOND_PS)
    assert since is not None
    assert 5 * SECOND_PS < since < 40 * SECOND_PS
    other, seen, *_ = run.run_data_plane(second)
    early = [
        [moment for moment in load.changes if moment[0] <= since] for load in (run.link_load, seen)
    ]
    assert len(early[0]) == len(early[1]) > 10
    assert all((a[1] == b[1]).all() and (a[2] == b[2]).all() for a, b in zip(*early, strict=True))
    logs = [plane.topology.request_stats for plane in (plane, other)]
    assert logs[0] is not logs[1]
    run.link_load = seen
    third = run.run_control_plane()
    later = find_first_difference(second.commands, third.commands, -SECOND_PS, 45 * SECOND_PS)
    assert later is None or later > since


PULL = """netsim: 1
duration: 40s
warmup: 1s
nodes: {m: {role: manager, cores: 4}, w: {cores: 4, nic: {rate: 100Mbit}}}
outside: {load_balancer: {nodes: [w-1], healthcheck: none}, rtt: 2ms}
networks: {shop: {}}
services:
  web: {networks: [shop], ports: ['8080:80'], work: {cpu: 100us}, placement: {constraints: [node.role == worker]}, update_config: {order: start-first}}
load: {users: {from: outside, to: 'web:8080', rate: {constant: 40/s}, request: SIZE, response_size: 1KiB, connection: {pool: 10}}}
operations: [{at: 5s, update: {web: {image: {name: two, size: 100MB}}}}]
"""


@pytest.mark.parametrize(
    ("size", "least", "most"), [("1KB", 8, 8.3), ("100KB", 11.6, 12.2), ("300KB", 15.7, 16.1)]
)
def test_pulls_and_data_share_a_link(size: str, least: float, most: float, tmp_path: Path) -> None:
    """100 MB are 8 s of 100 Mbit/s; beside 32 Mbit/s of requests (and headers of 4 %) 67 are left of it, and beside 96 the
    half, which the data have as well: they wait."""
    scenario = load_scenario_text(PULL.replace("SIZE", size), tmp_path)
    run = FixedPointIteration(
        DataPlane, build_model(scenario), 3, 0, lambda now_ps: False, keep_requests=True
    )
    found = run.run()
    told = [
        change
        for change in run.run_control_plane().commands
        if change.kind == CommandKind.BACKGROUND_TRAFFIC
    ]
    shares = [change for change in told if change.at_ps > -SECOND_PS]
    gossip = {
        (c.subject, c.link.direction): c.value
        for c in told
        if c.at_ps == -SECOND_PS and c.link is not None
    }
    assert [c.value - gossip["w-1", "receives"] for c in shares] == [50_000_000, 0]
    assert {c.subject for c in shares} == {"w-1"}
    took = (shares[1].at_ps - shares[0].at_ps) / SECOND_PS
    assert least <= took <= most
    requests = found.workloads["users"].log
    during = (requests.start_ps > shares[0].at_ps + SECOND_PS) & (
        requests.start_ps < shares[1].at_ps
    )
    before = requests.start_ps < shares[0].at_ps
    slower = np.mean((requests.finish_ps - requests.start_ps)[during]) / np.mean(
        (requests.finish_ps - requests.start_ps)[before]
    )
    assert slower > {"1KB": 1.0, "100KB": 1.5, "300KB": 20}[size]
