"""Cuts between two nodes, a dockerd that hangs, and the time that a node takes to boot."""

import pytest

from netsim.simulation.dataplane.commands import CommandKind
from tests.scenario.helpers import collect_codes_and_paths
from tests.simulation.controlplane.exact_swarms import (
    DOWN_S,
    ON_WORKER_1,
    THREE_MANAGER_DRAWS,
    ExactSwarm,
    faults,
    near,
    operations,
    ps,
    web,
)


def test_cut_separates_only_its_two_ends_and_swarm_notices_nothing() -> None:
    cut = faults("at: 1s, cut: [worker-1, worker-2], for: 40s")
    lab = ExactSwarm(cut, workers=3, gossip=True).run(40)
    can_deliver = lab.swarm.underlay.can_deliver
    lost = [(a, b) for a in range(4) for b in range(4) if not can_deliver(a, b)]

    assert lost == [(1, 2), (2, 1)]
    assert lab.swarm.members.has_consistent_membership(lab.swarm.underlay.live)
    assert not lab.rows("node down")
    assert lab.run(42).swarm.underlay.is_ideal


def test_node_that_is_cut_from_the_only_manager_fails() -> None:
    lab = ExactSwarm(faults("at: 1s, cut: [leader, worker-1]")).run(20)
    assert lab.subjects("node down") == ["worker-1"]
    assert lab.milestone_s("node_down_s") == near(DOWN_S - 1)


@pytest.mark.parametrize("groups", ["[[leader]]", "[[leader], [manager, worker]]"])
def test_partition_can_cut_off_the_leader(groups: str) -> None:
    event = faults(f"at: 1s, partition: {groups}")
    lab = ExactSwarm(event, managers=3, draws=THREE_MANAGER_DRAWS).run(20)
    assert lab.swarm.failovers.records[0].failed_nodes == {0}
    assert lab.subjects("leader elected") == ["manager-2"]


@pytest.mark.parametrize(
    ("fault", "expected"),
    [
        ("cut: [w-1]", ("BAD_VALUE", "faults[0].cut")),
        ("cut: [w-1, w-1]", ("BAD_VALUE", "faults[0].cut[1]")),
        ("cut: [w-1, w-9]", ("UNKNOWN_NODE", "faults[0].cut[1]")),
        ("cut: [w-1, leader]", ("NO_MANAGER", "faults[0].cut")),
        ("partition: [[leader]]", ("NO_MANAGER", "faults[0].partition")),
        ("pause_daemon: w-9", ("UNKNOWN_NODE", "faults[0].pause_daemon")),
    ],
)
def test_invalid_target_is_reported(fault: str, expected: tuple[str, str]) -> None:
    text = "netsim: 1\nnodes: {w: {count: 2}}\ncontainers: {box: {node: w-1}}\n" + faults(fault)
    assert collect_codes_and_paths(text) == [expected]


def test_short_pause_keeps_the_tasks() -> None:
    pause = faults("at: 1s, pause_daemon: worker-1, for: 2s")
    lab = ExactSwarm(web(ON_WORKER_1), pause).run(30)
    assert not lab.rows("node down")
    assert len(lab.tasks()) == 1
    assert lab.milestone_s("replaced_s") == near(2)


def test_container_outlives_a_long_pause_until_its_dockerd_goes_on() -> None:
    pause = faults("at: 1s, pause_daemon: worker-1, for: 40s")
    lab = ExactSwarm(web(ON_WORKER_1, "image: {shutdown_time: 0s}"), pause).run(50)
    assert lab.times_s("node down") == near(DOWN_S)
    assert 41 < lab.sent_s(CommandKind.TASK_EXITED)[0] < 43


def test_paused_daemon_starts_no_container() -> None:
    lines = web(ON_WORKER_1, "replicas: 0"), operations("at: 1s, scale: {web: 1}")
    lab = ExactSwarm(*lines, faults("at: 1.16s, pause_daemon: worker-1, for: 3s")).run(6)
    assert lab.sent_s(CommandKind.TASK_CREATED) == near(4.16 + 0.1)


def test_pauses_overlap() -> None:
    events = "at: 1s, pause_daemon: worker-1, for: 4s", "at: 2s, pause_daemon: worker-1, for: 1s"
    lab = ExactSwarm(faults(*events)).run(6)
    assert [x.value for x in lab.sent(CommandKind.DAEMON_PAUSED)] == [ps(4), ps(3), ps(2), 0]


@pytest.mark.parametrize("fault", ["restart_daemon", "kill_daemon", "crash"])
def test_pause_ends_with_its_daemon(fault: str) -> None:
    events = faults("at: 1s, pause_daemon: worker-1", f"at: 2s, {fault}: worker-1, for: 1s")
    assert ExactSwarm(events, boot_ps=ps(1)).run(8).swarm.underlay.live.all()


def test_each_group_has_its_own_boot_time() -> None:
    nodes = "nodes: {manager: {role: manager}, fast: {boot_time: 7s}, slow: {}}"
    events = faults("at: 1s, crash: fast-1, for: 1s", "at: 1s, crash: slow-1, for: 1s")
    assert ExactSwarm(nodes, events).run(40).sent_s(CommandKind.NODE_UP) == near(9, 32)


@pytest.mark.parametrize(
    "events",
    [
        ["at: 2s, cut: [leader, manager-1]"],
        ["at: 1s, crash: manager-1", "at: 2s, cut: [leader, worker-1]"],
        ["at: 1s, crash: manager-1", "at: 2s, cut: [worker-1, leader]"],
        ["at: 1s, crash: manager-1", "at: 2s, partition: [[leader], [worker-1]]"],
    ],
)
def test_fault_without_two_sides_separates_nothing(events: list[str]) -> None:
    lab = ExactSwarm(faults(*events)).run(3)

    assert lab.times_s("no target") == near(2)
    assert lab.swarm.underlay.can_deliver(1, 2)


def test_node_that_is_cut_from_one_of_three_managers_does_not_fail() -> None:
    cut = faults("at: 1s, cut: [manager-2, worker-1], for: 3s")
    lab = ExactSwarm(cut, managers=3, draws=THREE_MANAGER_DRAWS).run(2)
    (record,) = lab.swarm.failovers.records
    assert (record.failed_nodes, record.waits_for_fault_end) == (set(), True)
