"""The dispatcher's heartbeats and registrations (SwarmKit manager/dispatcher and agent)."""

from functools import partial

import pytest

from netsim.core.time_units import PS_PER_S
from netsim.simulation.controlplane.managers.remotes import Remotes
from netsim.simulation.controlplane.managers.store import TaskState
from tests.simulation.controlplane.exact_swarms import (
    DOWN_S,
    ON_WORKER_1,
    THREE_MANAGER_DRAWS,
    ExactSwarm,
    faults,
    near,
    ps,
    web,
)


def list_registrations_s(lab: ExactSwarm, node: int = 1) -> list[float]:
    return [at_ps / PS_PER_S for at_ps in lab.swarm.sessions.sessions[node].registration_times_ps]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("crash_s", "jitter", "down_s"),
    [(2.4, 0.5, 12.55), (2.6, 0.5, 17.55), (2.6, 0, 2.55 + 3 * 4.5), (2.6, 1, 2.55 + 3 * 5.5)],
)
def test_node_is_down_three_periods_after_its_last_heartbeat(crash_s, jitter, down_s) -> None:
    lab = ExactSwarm(faults(f"at: {crash_s}s, crash: worker-1"), draws={"heartbeat": jitter})
    assert lab.run(20).times_s("node down") == near(down_s)
    assert [node.state for node in lab.swarm.store.nodes] == ["ready", "down", "ready"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("back_s", "registered_s"),
    [(6.9, []), (7.6, [8.55]), (8.6, [10.55]), (10.6, [12.7]), (12.8, [13.7])],
)
def test_session_survives_5_s_and_then_redials_after_1_and_3_s(back_s, registered_s) -> None:
    lab = ExactSwarm(faults(f"at: 0s, link_down: worker-1, for: {back_s}s")).run(15)
    assert list_registrations_s(lab) == near(*registered_s)
    assert lab.swarm.sessions.sessions[1].reconnect_backoff_ps == 0
    assert lab.swarm.sessions.is_connected(1)


def test_each_outage_gets_its_own_5_s() -> None:
    outages = [f"at: {at_s}s, link_down: worker-1, for: 2s" for at_s in (2, 9)]
    assert list_registrations_s(ExactSwarm(faults(*outages)).run(15)) == []


def test_backoff_doubles_plus_100_ms_up_to_8_s_while_the_manager_refuses() -> None:
    lab = ExactSwarm(faults("at: 1s, kill_daemon: manager-1"))
    session = lab.swarm.sessions.sessions[1]
    attempt_s = 1.0
    for backoff_s in (0.1, 0.3, 0.7, 1.5, 3.1, 6.3, 8, 8):
        attempt_s += backoff_s / 2
        lab.run(attempt_s - 0.01)
        assert session.reconnect_backoff_ps == ps(backoff_s)
    assert (session.manager, session.remotes.get_weight(0)) == (None, -9)
    assert not lab.swarm.sessions.is_connected(1)


@pytest.mark.parametrize(("fourth_s", "accepted_s"), [(4, 10), (8.9, 9.1), (9.01, 9.01)])
def test_fourth_registration_within_8_s_is_refused(fourth_s, accepted_s) -> None:
    lab = ExactSwarm()
    for at_s in (1, 2, 3, fourth_s):
        lab.run(at_s).swarm.sessions.on_daemon_start(1)
    assert list_registrations_s(lab.run(11))[-1:] == near(accepted_s)


@pytest.mark.parametrize(("delay_s", "has_session"), [(0.8, True), (0.9, False)])
def test_registration_needs_three_round_trips_within_5_s(delay_s, has_session) -> None:
    lab = ExactSwarm(faults(f"at: 0s, link: worker-1, delay: {delay_s}s")).run(1)
    lab.swarm.sessions.on_daemon_start(1)
    assert list_registrations_s(lab.run(7)) == near(1 + 5 * delay_s)
    assert lab.swarm.sessions.is_connected(1) == has_session


def test_manager_registers_over_its_connection_to_the_leader() -> None:
    far = faults("at: 0s, link: manager-3, delay: 100ms")
    lab = ExactSwarm(far, managers=3, draws=THREE_MANAGER_DRAWS).run(1)
    lab.swarm.sessions.on_daemon_start(2)
    assert list_registrations_s(lab.run(2), 2) == near(1.1)


@pytest.mark.parametrize(
    ("link", "down_s"),
    [
        ("delay: 2.4s", []),
        ("delay: 2.6s", [2.5 + 2.6 + 15.05]),  # The request arrives, but the response is late.
        ("delay: 4.9s, one_way: true", []),
        ("delay: 5.1s, one_way: true", [DOWN_S]),
    ],
)
def test_heartbeat_fails_if_its_round_trip_exceeds_5_s(link, down_s) -> None:
    lab = ExactSwarm(faults(f"at: 0s, link: worker-1, {link}")).run(25)
    assert lab.times_s("node down") == near(*down_s)


def test_heartbeat_is_given_up_5_s_after_it_was_sent() -> None:
    lab = ExactSwarm(faults("at: 0s, link: worker-1, delay: 4s"))
    session = lab.swarm.sessions.sessions[1]
    assert [lab.run(at_s) and session.is_registered for at_s in (7.49, 7.51)] == [True, False]


def test_heartbeat_waits_behind_a_segment_that_is_being_retransmitted() -> None:
    # The heartbeat passes, and gRPC's ping after it is lost five times, which takes 6.2 s.
    draws = {"worker-1 data loss": [1.0, *[0.0] * 5]}
    lab = ExactSwarm(faults("at: 0s, link: worker-1, loss: 1%"), draws=draws).run(9)
    deadline_ps = lab.swarm.sessions.sessions[1].heartbeat_deadline_ps
    assert deadline_ps == pytest.approx(ps(2.5 + 6.2 + 15), abs=ps(0.01))


def test_worker_starts_at_the_leader_and_may_dial_it_again_once() -> None:
    """The first failure lowers no weight, because the address of the join has none."""
    cut = faults("at: 0s, cut: [manager-1, worker-1]")
    lab = ExactSwarm(cut, managers=3, draws=THREE_MANAGER_DRAWS | {"manager": 0.3})
    sessions = lab.swarm.sessions.sessions
    assert [each.manager for each in sessions] == [0, 1, 2, 0, 0]
    assert [lab.run(at_s) and sessions[3].manager for at_s in (7.6, 12.8)] == [0, 1]
    assert (lab.times_s("node down"), lab.times_s("node ready")) == (near(DOWN_S), near(12.7))


def test_weights_are_moving_averages_of_failures_and_registrations() -> None:
    remotes = Remotes()
    weights = []
    for step in (partial(remotes.on_session_closed, 0),) * 2 + (remotes.on_registered,) * 2:
        step()
        weights.append(remotes.get_weight(0))
    assert weights == [0, -5, 3, 7]
    assert [remotes.select([0, 1], fraction) for fraction in (0.41, 0.42)] == [0, 1]  # 7 of 17


def test_worker_is_disconnected_if_its_manager_cannot_reach_the_leader() -> None:
    cut = faults("at: 1s, partition: [[manager-2, worker-1]]")
    lab = ExactSwarm(cut, managers=3, draws=THREE_MANAGER_DRAWS)
    lab.swarm.sessions.on_daemon_start(3)  # It chooses manager-2.
    is_connected = lab.run(2).swarm.sessions.is_connected
    assert [is_connected(node) for node in range(5)] == [True, False, True, False, True]


def test_new_leader_marks_nodes_unknown_and_waits_six_periods() -> None:
    lab = ExactSwarm(faults("at: 1s, kill_daemon: manager-1, for: 1s", "at: 1s, crash: worker-1"))
    assert lab.run(30).times_s("leader elected") == near(2.8)
    assert [node.state for node in lab.swarm.store.nodes] == ["ready", "unknown", "ready"]
    assert lab.run(50).times_s("node down") == near(2.8 + 30.05)
    assert lab.times_s("node ready") == []


@pytest.mark.parametrize(("pause_s", "down_s"), [(11.4, []), (11.5, [12.5] * 3)])
def test_leader_that_was_frozen_marks_the_overdue_nodes_down(pause_s, down_s) -> None:
    lab = ExactSwarm(faults(f"at: 1s, steal: manager-1, share: 100%, for: {pause_s}s"))
    assert lab.run(12.51).times_s("node down") == near(*down_s)


@pytest.mark.parametrize(("pause_s", "registered_s"), [(3, []), (13, [14.05])])
def test_frozen_worker_registers_again_only_if_it_was_marked_down(pause_s, registered_s) -> None:
    lab = ExactSwarm(faults(f"at: 1s, steal: worker-1, share: 100%, for: {pause_s}s")).run(25)
    assert list_registrations_s(lab) == near(*registered_s)
    assert lab.times_s("node ready") == near(*registered_s)
    assert lab.swarm.sessions.is_connected(1)


def test_tasks_of_a_node_that_stays_down_are_orphaned() -> None:
    lab = ExactSwarm(web(ON_WORKER_1), faults("at: 1s, crash: worker-1"), orphaned_after_ps=ps(3))
    assert lab.run(20).times_s("orphaned") == near(DOWN_S + 3)
    assert lab.tasks()[0].state == TaskState.ORPHANED


def test_assignment_and_report_are_retransmitted_during_a_short_outage() -> None:
    lab = ExactSwarm(web(ON_WORKER_1), faults("at: 1s, link_down: worker-1, for: 2.5s")).run(2)
    lab.swarm.agents.kill_task(lab.tasks()[0])
    added = lab.swarm.tasks.create_task(lab.swarm.store.services["web"], 2)
    assert lab.run(5).times_s("failed") == near(2.15 + 3 * 0.5 + 0.05)  # Without a carrier.
    assert [added.times.assigned_ps / PS_PER_S] == near(2.15 + 0.2 + 0.4 + 0.8)


def test_node_that_is_marked_down_registers_at_its_next_heartbeat() -> None:
    lab = ExactSwarm().run(1)
    for _ in range(2):
        lab.swarm.on_node_down(1)
    assert (lab.run(3).times_s("node down"), lab.times_s("node ready")) == ([1], near(2.55))


def test_heartbeat_continues_at_once_after_a_pause() -> None:
    lab = ExactSwarm().run(1)
    lab.swarm.sessions.on_daemon_resume(1)
    assert [lab.run(5).swarm.sessions.sessions[1].heartbeat_deadline_ps / PS_PER_S] == near(1 + 15)


def test_report_is_lost_with_its_daemon_and_made_up_for_at_the_registration() -> None:
    lab = ExactSwarm(web(ON_WORKER_1), faults("at: 1s, link_down: worker-1, for: 2.5s")).run(1)
    lab.swarm.agents.kill_task(lab.tasks()[0], TaskState.COMPLETE)
    lab.run(2).faults.power.set_faults(1, ["kill_daemon"])
    lab.run(5).faults.power.set_faults(1, [])
    assert lab.run(7).times_s("complete") == near(5.8)


def test_assignment_and_report_each_take_the_delay_of_the_link() -> None:
    lab = ExactSwarm(web(ON_WORKER_1), faults("at: 0s, link: worker-1, delay: 300ms")).run(1)
    lab.swarm.tasks.create_task(lab.swarm.store.services["web"], 2)
    # The last report waits for the reply to the first one.
    assert lab.run(3).times_s("running") == near(1 + 0.15 + 0.3 + (0.6 + 0.3) + 0.05)
