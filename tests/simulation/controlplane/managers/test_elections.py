"""Raft's timers, votes and commits (etcd's raft.go), its transport, snapshots and CPU work."""

import pytest

from netsim.network.model.manager_costs import get_operation_cpu_s
from netsim.simulation.dataplane.commands import CommandKind
from tests.simulation.controlplane.exact_swarms import (
    THREE_MANAGER_DRAWS,
    ExactSwarm,
    faults,
    near,
    operations,
    ps,
    web,
)


def three_managers(*lines: str, **draws: float) -> ExactSwarm:
    return ExactSwarm(*lines, managers=3, workers=1, draws=THREE_MANAGER_DRAWS | draws)


def send(lab: ExactSwarm, count: int = 1) -> list[float]:
    """Send messages between the two workers, and return the growing list of their arrivals."""
    arrivals_s: list[float] = []
    for _ in range(count):
        lab.swarm.raft.transport.send(1, 2, lambda: arrivals_s.append(lab.env.now))
    return arrivals_s


@pytest.mark.slow
@pytest.mark.parametrize(("managers", "quorum"), [(1, 1), (2, 2), (3, 2), (4, 3), (5, 3)])
def test_leader_commits_only_with_a_majority(managers, quorum) -> None:
    raft = ExactSwarm(managers=managers, draws={"first leader": 0}).swarm.raft
    for node in range(quorum, managers):
        raft.on_daemon_stop(node)
    assert (raft.quorum_size, raft.leader_with_quorum) == (quorum, 0)
    raft.on_daemon_stop(quorum - 1)
    assert raft.leader_with_quorum is None


@pytest.mark.parametrize(
    ("ticks", "elected_s", "term"),
    # After 10 ticks the other follower is one tick short of its lease, and ignores the request.
    [(12, 11.3, 2), (11, 10.3, 2), (10, 19.3, 3)],
)
def test_follower_with_the_shortest_timeout_wins_once_the_lease_is_over(
    ticks, elected_s, term
) -> None:
    draws = {"manager-2 election": (ticks - 9.5) / 10}
    lab = three_managers(faults("at: 1s, crash: manager-1"), **draws).run(elected_s + 0.5)
    assert lab.times_s("leader elected", "manager-2") == near(elected_s)
    assert lab.swarm.raft.leader_by_term == {1: 0, term: 1}
    assert lab.times_s("no leader") == near(1)
    assert lab.milestone_s("leader_elected_s") == near(elected_s - 1)


def test_isolated_leader_steps_down_at_its_second_quorum_check() -> None:
    lab = three_managers(faults("at: 1s, partition: [[manager-1]]")).run(19.09)
    raft = lab.swarm.raft
    assert [peer.role for peer in raft.peers.values()] == ["leader", "leader", "follower"]
    assert raft.leader == 1
    lab.run(19.11)
    assert (raft.peers[0].role, raft.get_known_leader(0)) == ("follower", None)
    assert lab.times_s("no leader") == []


def test_healthy_leader_keeps_its_term() -> None:
    raft = three_managers().run(21).swarm.raft
    assert [(peer.term, peer.leader) for peer in raft.peers.values()] == [(1, 0)] * 3


def test_follower_with_a_newer_term_deposes_the_leader() -> None:
    lab = three_managers()
    lab.swarm.raft.peers[2].term = 2
    assert lab.run(1).times_s("no leader") == near(0.1)
    assert lab.swarm.raft.peers[0].term == 2


@pytest.mark.parametrize(
    ("term", "log", "earlier_vote", "vote", "new_term"),
    [
        (5, (4, 7), None, 1, 5),
        (5, (4, 6), None, None, 5),
        (6, (3, 9), None, None, 6),
        (5, (4, 7), 0, 0, 5),
        (6, (4, 7), 0, 1, 6),
        (4, (4, 7), None, None, 5),
    ],
)
def test_one_vote_per_term_goes_to_a_log_that_is_as_new(
    term, log, earlier_vote, vote, new_term
) -> None:
    raft = three_managers().swarm.raft
    voter = raft.peers[2]
    voter.change_role("follower", 5, None)
    voter.last_log, voter.voted_for, voter.elapsed_ticks = (4, 7), earlier_vote, 3
    raft._handle_vote_request(1, term, log, voter)
    assert (voter.voted_for, voter.term) == (vote, new_term)
    assert voter.elapsed_ticks == (0 if vote == 1 or new_term == 6 else 3)


def test_candidate_gives_up_after_a_majority_of_rejections_in_its_own_term() -> None:
    raft = three_managers().swarm.raft
    candidate = raft.peers[1]
    candidate.change_role("candidate", 3, None)
    raft._count_vote(0, 3, candidate, granted=False)
    raft._count_vote(2, 2, candidate, granted=False)
    assert candidate.role == "candidate"
    raft._count_vote(2, 3, candidate, granted=False)
    assert (candidate.role, candidate.leader) == ("follower", None)


def test_hashicorp_follower_looks_at_the_silence_only_when_its_timer_expires() -> None:
    peer = ExactSwarm(draws={"election": 0.25}, lease_ticks=0).swarm.raft.peers[0]
    peer.role = "follower"
    peer.elapsed_ticks = 9
    assert (peer.timeout_ticks, peer.timer_ticks) == (12, 6)
    assert not any(peer.tick_election_timer() for _ in range(6))
    assert (peer.timer_ticks, peer.elapsed_ticks) == (0, 9)
    peer.elapsed_ticks = 10
    assert [peer.tick_election_timer() for _ in range(12)] == [False] * 11 + [True]
    assert peer.is_within_leader_lease
    peer.role, peer.elapsed_ticks = "candidate", 12
    assert peer.tick_election_timer()


@pytest.mark.parametrize(
    ("disks_s", "commit_s"),
    [((2,), 2), ((1, 3), 3), ((1, 3, 2), 2), ((4, 3, 2), 4), ((1, 5, 4, 3, 2), 3)],
)
def test_commit_waits_for_the_leader_and_the_fastest_majority(disks_s, commit_s) -> None:
    lab = ExactSwarm(managers=len(disks_s), draws={"first leader": 0})
    raft = lab.swarm.raft
    raft.disk_faults = {node: (1.0, ps(delay_s)) for node, delay_s in enumerate(disks_s)}
    assert lab.time_s(raft.commit()) == near(commit_s)
    assert {peer.last_log for peer in raft.peers.values()} == {(1, 2)}


def test_slow_disk_multiplies_the_sync_time_and_adds_its_delay() -> None:
    lab = ExactSwarm(draws={"fsync": 1 / 2.718281828}, fsync_ps=ps(0.1))  # This draws the mean.
    assert lab.time_s(lab.swarm.raft.commit()) == near(0.1)
    lab.swarm.raft.disk_faults[0] = 10, ps(0.5)
    assert lab.time_s(lab.swarm.raft.commit()) == near(1.5)


def test_leader_without_quorum_appends_once_and_commits_when_it_returns() -> None:
    lab = three_managers(faults("at: 0.2s, partition: [[manager-1]], for: 0.55s")).run(0.3)
    raft = lab.swarm.raft
    commit = lab.env.process(raft.commit())
    lab.run(0.89)  # The entry is sent at 0.3 s, and again after 0.2 and 0.4 s.
    assert [peer.last_log for peer in raft.peers.values()] == [(1, 2), (1, 1), (1, 1)]
    assert commit.is_alive
    lab.run(0.91)
    assert not commit.is_alive


def test_promoted_node_joins_with_the_leaders_log_and_raises_the_quorum() -> None:
    lab = ExactSwarm(operations("at: 1s, promote: worker-1", "at: 2s, demote: manager-1"))
    raft = lab.run(1.1).swarm.raft
    assert (raft.peers[1].leader, raft.quorum_size) == (0, 2)
    assert raft.peers[1].last_log == raft.peers[0].last_log
    assert lab.run(18).times_s("leader elected") == near(2)
    assert lab.subjects("leader elected") == ["worker-1"]


@pytest.mark.parametrize(
    ("fault", "dial", "arrival_s"),
    [
        ("partition: [[worker-1]], for: 0.1s", 0.5, 0.2),
        ("partition: [[worker-1]], for: 1.5s", 0.5, 3),
        ("partition: [[worker-1]], for: 13s", 0.5, 12.6 + 8),
        ("partition: [[worker-1]], for: 13s", 1, 12.6 + 9.6),
        ("partition: [[worker-1]], for: 13s", 0, 12.6 + 6.4),
        ("link_down: worker-1, for: 1.6s", 0.5, 2),
    ],
)
def test_queued_message_is_retried_with_backoff_or_every_500_ms_without_carrier(
    fault, dial, arrival_s
) -> None:
    lab = ExactSwarm(faults(f"at: 0s, {fault}"), draws={"dial": dial}).run(1e-6)
    arrivals_s = send(lab)
    transport = lab.run(arrival_s - 0.05).swarm.raft.transport
    assert not transport.is_connected(1, 2)
    assert not transport.is_connected(2, 1)
    lab.run(arrival_s + 0.05)
    assert arrivals_s == pytest.approx([arrival_s], abs=0.01)  # Each timeout has an RTT in it.
    assert transport.is_connected(1, 2)


@pytest.mark.parametrize(("restarted", "count"), [(0, 64), (1, 0), (2, 0)])
def test_broken_connection_keeps_a_full_queue_unless_an_end_restarts(restarted, count) -> None:
    lab = ExactSwarm(faults("at: 0s, partition: [[worker-1]], for: 1s"), raft_queue_messages=64)
    send(lab.run(0.1))
    arrivals_s = send(lab.run(0.11), 70)
    lab.swarm.raft.transport.reset_connections(restarted)
    lab.run(2)
    assert len(arrivals_s) == count


def test_snapshot_is_taken_after_each_interval_of_entries() -> None:
    lab = ExactSwarm("swarm: {snapshot_interval: 10}", web("replicas: 2"))
    counts = []
    for _ in range(15):  # Half an interval has passed before the start.
        lab.swarm.raft.snapshots.on_entry_committed()
        counts.append(len(lab.rows("snapshot")))
    assert counts == [0] * 4 + [1] * 10 + [2]
    assert lab.rows("snapshot")[0]["detail"].params["size_bytes"] == (2 + 1 + 3) * 2000


@pytest.mark.parametrize(("missed", "is_sent"), [(500, False), (501, True)])
def test_manager_that_missed_over_500_entries_waits_for_a_snapshot(missed, is_sent) -> None:
    lab = three_managers()
    snapshots = lab.swarm.raft.snapshots
    snapshots.on_member_stop(1)
    snapshots.snapshot_index = missed
    snapshots.send_snapshot_if_behind(1, 0)
    transfer_s = 4 * 2000 * 8 / 10e9
    lab.run(transfer_s - 1e-12)
    assert snapshots.is_caught_up(1) != is_sent
    lab.run(transfer_s)
    assert snapshots.is_caught_up(1)


@pytest.mark.parametrize(
    ("history", "attempts", "stored"), [(5, 0, 5), (0, 0, 1), (2, 3, 4), (20, 0, 8)]
)
def test_store_keeps_the_history_limit_or_one_more_than_max_attempts(
    history, attempts, stored
) -> None:
    policy = f"restart_policy: {{max_attempts: {attempts}}}"
    swarm = ExactSwarm(f"swarm: {{task_history_limit: {history}}}", web(policy)).swarm
    swarm.store.services["web"].task_count_by_slot[1] = 8
    assert swarm.raft.snapshots.count_stored_tasks() == stored


def test_manager_works_off_its_queue_in_order_and_reports_it_in_pieces() -> None:
    lab = ExactSwarm()
    work = lab.swarm.raft.work
    work.get_cores = lambda node, wanted: wanted / 2  # Two cores.
    cpu_s = 100 * get_operation_cpu_s("assign")
    assert cpu_s == pytest.approx(0.1)
    for count in (30, 70):
        lab.swarm.raft.charge("assign", count)
    assert (work.get_backlog_ps(0), work.get_backlog_ps(None)) == (ps(0.05), 0)
    assert lab.run(0.02).time_s(lab.swarm.raft.commit()) == near(0.03)
    assert lab.run(1).sent_s(CommandKind.DOCKERD_WORK) == near(0.025, 0.05)
    assert [each.value for each in lab.sent(CommandKind.DOCKERD_WORK)] == [ps(0.05)] * 2
    lab.swarm.raft.charge("assign", 100)
    work.discard(0)
    assert (work.get_backlog_ps(0), len(lab.run(2).sent(CommandKind.DOCKERD_WORK))) == (0, 2)


def test_only_connected_followers_share_the_leaders_work() -> None:
    raft = three_managers(faults("at: 0s, link_down: manager-3")).run(0.05).swarm.raft
    raft.work.total_ps.clear()
    raft.charge("create")
    leader_s, follower_s = (get_operation_cpu_s("create", is_leader=x) for x in (True, False))
    assert raft.work.total_ps == {0: ps(leader_s), 1: ps(follower_s)}


def test_message_in_flight_is_queued_if_its_link_fails() -> None:
    lab = ExactSwarm(
        faults("at: 0s, link: worker-1, delay: 1s", "at: 1s, link_down: worker-2, for: 1s")
    )
    arrivals_s = send(lab.run(0.5))
    lab.run(5)
    assert arrivals_s == near(1.5 + 2.2 + 1)  # The timeout is 0.2 s more than the round trip.


def test_heartbeat_of_the_known_leader_resets_the_timer_but_not_its_timeout() -> None:
    raft = three_managers().swarm.raft
    follower = raft.peers[1]
    follower.elapsed_ticks, follower.timeout_ticks = 5, 19
    raft._handle_heartbeat(0, 1, (1, 7), follower)
    assert (follower.elapsed_ticks, follower.timeout_ticks, follower.last_log) == (0, 19, (1, 1))
    follower.change_role("candidate", 2, None)
    assert follower.elapsed_ticks == 0
    follower.elapsed_ticks = follower.timeout_ticks
    assert follower.tick_election_timer()
    raft._handle_heartbeat(2, 2, (2, 8), follower)
    assert (follower.role, follower.leader) == ("follower", 2)


def test_only_manager_leads_as_soon_as_it_has_started() -> None:
    lab = ExactSwarm(faults("at: 1s, kill_daemon: manager-1, for: 1s")).run(5)
    assert lab.times_s("leader elected") == near(2 + 0.2 + 0.6)


def test_demoted_leader_hands_over_without_an_election() -> None:
    demotion = operations("at: 1s, demote: leader")
    lab = ExactSwarm(demotion, managers=3, draws=THREE_MANAGER_DRAWS).run(40)
    assert lab.times_s("leader elected") == near(1)
    assert lab.swarm.raft.leader_with_quorum == 1
    assert not lab.rows("no leader")
