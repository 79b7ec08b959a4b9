"""The rules of memberlist (state.go, suspicion.go), applied to made-up beliefs of node 0."""

import numpy as np
import pytest

from netsim.core.jit.interpreted import Interpreter
from netsim.core.time_units import NEVER_PS
from netsim.simulation.controlplane.gossip import (
    broadcasts,
    draws,
    memberlist,
    probes,
    push_pull,
    suspicion,
    views,
)
from netsim.simulation.controlplane.gossip.views import MEMBER_ALIVE as ALIVE
from netsim.simulation.controlplane.gossip.views import MEMBER_DEAD as DEAD
from netsim.simulation.controlplane.gossip.views import MEMBER_SUSPECT as SUSPECT
from netsim.simulation.controlplane.gossip.views import NO_NODE
from netsim.simulation.controlplane.network.reachability import can_reach_daemon
from tests.simulation.controlplane.exact_swarms import ExactSwarm, faults, ps

#: Gives the functions that are normally compiled as plain Python.
python = Interpreter()


class Members:
    """Nodes that gossip only when a test calls a function. All but the last are tracked."""

    def __init__(self, count: int = 5) -> None:
        self.lab = ExactSwarm(workers=count - 1)
        self.members = self.lab.swarm.members
        self.underlay = self.lab.swarm.underlay
        for member in range(count - 1):
            self.members.allocate_belief_row_for_member(member)
        self.members._grow_arrays(count)
        self.state = self.members.state
        self.local = self.state.nodes[0]

    def call(self, function, *arguments):
        return python(function)(self.state, *arguments)

    def belief(self, member: int, node: int = 0):
        return self.members.get_beliefs_about_members(member)[node]

    def believe(self, member: int, state: int, incarnation: int = 0, node: int = 0) -> None:
        self.belief(member, node).state = state
        self.belief(member, node).incarnation = incarnation
        self.state.nodes[node].cluster_size -= state == DEAD

    def transmits(self, member: int, node: int = 0) -> int:
        return self.state.queues.remaining_transmit_counts[node, 1 + member]

    def delay(self, node: int, delay_s: float) -> None:
        """Add a delay to each direction of a node's link."""
        self.underlay.link_delay_ps[:, node] = ps(delay_s)

    def start_probe(self) -> None:
        """Let node 0 ping node 1 at time 0."""
        probe = self.local.probe
        probe.next_start_ps, probe.probe_order_offset, probe.members_left_in_probe_round = 0, 1, 1
        self.call(probes.start_probe, 0, 0)

    def finish_probe(self) -> float:
        """Continue the probe every 0.1 s, and return when it has ended."""
        step = 0
        while self.local.probe.target != NO_NODE:
            step += 1
            self.call(probes.continue_probe, 0, ps(step / 10))
        return step / 10


@pytest.mark.slow
@pytest.mark.parametrize(
    ("known", "message", "incarnation", "state", "is_relayed"),
    [
        (ALIVE, SUSPECT, 2, ALIVE, False),
        (ALIVE, SUSPECT, 3, SUSPECT, True),
        (ALIVE, DEAD, 2, ALIVE, False),
        (ALIVE, DEAD, 3, DEAD, True),
        (SUSPECT, ALIVE, 3, SUSPECT, False),
        (SUSPECT, ALIVE, 4, ALIVE, True),
        (DEAD, SUSPECT, 4, DEAD, False),
        (DEAD, DEAD, 4, DEAD, False),
        (DEAD, ALIVE, 4, ALIVE, True),
    ],
)
def test_bad_news_needs_the_same_incarnation_and_good_news_a_newer_one(
    known, message, incarnation, state, is_relayed
) -> None:
    nodes = Members()
    nodes.believe(1, known, 3)
    nodes.call(suspicion.handle_member_state_message, 0, 2, message, incarnation, 2, 0)
    assert (nodes.belief(1).state, nodes.belief(1).incarnation) == (
        state,
        incarnation if is_relayed else 3,
    )
    assert (nodes.transmits(1), nodes.local.cluster_size) == (4 * is_relayed, 5 - (state == DEAD))
    changes = [
        (x, dead.tolist(), alive.tolist())
        for x, dead, alive in nodes.members.pop_member_liveness_changes()
    ]
    expected = {(ALIVE, DEAD): [(1, [0], [])], (DEAD, ALIVE): [(1, [], [0])]}
    assert changes == expected.get((known, state), [])
    assert list(nodes.members.pop_member_liveness_changes()) == []


@pytest.mark.parametrize(
    ("message", "incarnation", "health", "expected"),
    [(SUSPECT, 3, 0, (4, 1)), (DEAD, 5, 7, (6, 7)), (SUSPECT, 2, 0, (3, 0)), (ALIVE, 3, 0, (3, 0))],
)
def test_node_refutes_its_own_failure_and_doubts_its_health(message, incarnation, health, expected):
    nodes = Members()
    nodes.believe(0, ALIVE, 3)
    nodes.local.local_health_score = health
    nodes.call(suspicion.handle_member_state_message, 0, 1, message, incarnation, 2, 0)
    assert (nodes.belief(0).incarnation, nodes.local.local_health_score) == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    ("count", "accusers", "timeout_s"),
    [
        (3, [0], 4),
        (4, [0], 24),
        (5, [0, 0], 24),
        (5, [2, 3, 2, 3], 24 - 20 * np.log(2) / np.log(3)),
        (5, [0, 2, 3, 4], 4),
        (20, [0, 2, 3], 4 * np.log10(20)),
    ],
)
def test_two_further_accusers_shorten_the_suspicion_to_a_sixth(count, accusers, timeout_s) -> None:
    nodes = Members(count)
    for index, accuser in enumerate(accusers):
        nodes.call(suspicion.suspect_member, 0, 1, 0, accuser, ps(1 + index))
    dead_ps = nodes.local.next_suspicion_expiry_ps
    assert dead_ps == pytest.approx(ps(1 + timeout_s), abs=10)
    assert nodes.call(memberlist.run_due_timers, dead_ps - 1) == 0
    nodes.call(suspicion.expire_suspicions, 0, dead_ps - 1)
    assert (nodes.belief(1).state, nodes.local.next_suspicion_expiry_ps) == (SUSPECT, dead_ps)
    assert nodes.call(memberlist.run_due_timers, dead_ps) == memberlist.STEP_HAS_STATE_CHANGES
    assert nodes.belief(1).state == DEAD


@pytest.mark.parametrize(("after_s", "timeout_s", "merged"), [(31, 24, DEAD), (33, 4, ALIVE)])
def test_dead_member_stays_listed_for_30_s_and_half_a_round(after_s, timeout_s, merged) -> None:
    nodes = Members(4)
    nodes.call(suspicion.mark_dead, 0, 1, 0, 0)
    nodes.call(memberlist.run_due_timers, ps(after_s))
    nodes.call(suspicion.suspect_member, 0, 2, 0, 0, 0)
    assert nodes.belief(2).dead_at_ps == ps(timeout_s)  # Three members expect no confirmations.
    nodes.call(push_pull.exchange_states, 1, 0, ps(after_s))
    assert nodes.belief(1).state == merged  # A refutation comes too late for this exchange.
    assert nodes.local.cluster_size + nodes.local.listed_dead_count == 4


def test_nodes_start_within_a_round_so_that_most_repeat_a_member_before_probing_all() -> None:
    nodes = Members(11)
    targets = [
        {nodes.call(probes.pick_probe_target, node) for _ in range(10)} for node in range(11)
    ]
    assert sum(len(each) < 10 for each in targets) > 5


def test_restarted_node_does_not_revive_a_member_that_its_peers_have_removed() -> None:
    nodes = Members()
    nodes.underlay.set_node_state(2, joined=False)
    nodes.believe(2, DEAD, views.UNKNOWN_INCARNATION, node=1)
    nodes.members.on_daemon_start(0)
    nodes.call(push_pull.exchange_states, 0, 1, 0)
    assert (nodes.belief(2).state, nodes.belief(2, node=1).state) == (DEAD, DEAD)
    assert (nodes.local.cluster_size, nodes.local.listed_dead_count) == (4, 0)


@pytest.mark.parametrize(("delay_s", "is_delayed"), [(0.02, False), (0.021, True)])
def test_packet_that_takes_longer_than_a_step_is_delivered_on_arrival(delay_s, is_delayed) -> None:
    nodes = Members()
    nodes.call(suspicion.suspect_member, 0, 1, 0, 3, 0)
    nodes.call(suspicion.send_packet, 0, 2, 100, ps(delay_s), ps(1))
    assert nodes.state.queues.sent_bits.tolist() == [8 * 170, 0, 0, 0, 0, 8 * 170]
    nodes.call(memberlist.deliver_delayed_messages, ps(1 + delay_s) - 1)
    assert nodes.belief(1, node=2).state == (ALIVE if is_delayed else SUSPECT)
    nodes.call(memberlist.deliver_delayed_messages, ps(1 + delay_s))
    assert (nodes.belief(1, node=2).state, nodes.belief(1, node=2).packed_accuser_ids) == (
        SUSPECT,
        3,
    )
    assert (nodes.transmits(1), nodes.state.queues.counters.delayed_message_count) == (3, 0)


def test_only_the_messages_that_have_not_arrived_stay_in_flight() -> None:
    queues = Members().state.queues
    for receiver, arrival_ps in enumerate([30, 10, 20, 21]):
        python(broadcasts.add_delayed_message)(queues, arrival_ps, receiver, 1, 0)

    python(broadcasts.remove_arrived_messages)(queues, 20)

    in_flight = queues.delayed_messages[: queues.counters.delayed_message_count]
    assert [(each.receiver, each.arrival_ps) for each in in_flight] == [(0, 30), (3, 21)]


def test_queues_grow_to_hold_a_packet_to_each_gossip_target() -> None:
    queues = Members(count=5).state.queues

    assert broadcasts.has_room_for_messages(queues, 1, 5 * 3)


@pytest.mark.parametrize(
    ("traffic", "expected"), [("gossip", [False, True, True]), ("vxlan", [True, True, True])]
)
def test_firewall_stops_only_the_gossip_of_its_node_with_others(traffic, expected) -> None:
    lab = ExactSwarm(faults(f"at: 1s, block: worker-1, traffic: {traffic}")).run(2)
    links = lab.swarm.members.state.links

    reached = [python(can_reach_daemon)(links, *pair) for pair in [(0, 1), (1, 1), (0, 2)]]

    assert reached == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    ("delay_s", "health", "ended_s", "state", "new_health"),
    [
        (0.24, 2, 0, ALIVE, 1),
        (0.26, 0, 0.6, ALIVE, 0),
        (0.49, 0, 1, ALIVE, 0),
        (0.51, 0, 1, SUSPECT, 0),
        (0.51, 1, 1.1, ALIVE, 0),
        (1.51, 2, 3, SUSPECT, 2),
    ],
)
def test_late_ack_counts_for_one_interval_more_than_the_health_score(
    delay_s, health, ended_s, state, new_health
) -> None:
    nodes = Members()
    nodes.delay(1, delay_s)
    nodes.local.local_health_score = health
    nodes.underlay.link_delay_ps[:, 2:] = -nodes.underlay.base_delay_ps  # The nacks are in time.
    nodes.start_probe()
    assert nodes.local.probe.next_start_ps == ps(1)
    assert nodes.finish_probe() == ended_s
    assert (nodes.belief(1).state, nodes.local.local_health_score) == (state, new_health)


@pytest.mark.parametrize(
    ("count", "down", "health", "new_health"),
    [(5, 0, 0, 3), (5, 0, 6, 7), (2, 1, 0, 1), (5, 1, 1, 1)],
)
def test_each_missing_nack_worsens_the_health_score(count, down, health, new_health) -> None:
    nodes = Members(count)
    nodes.underlay.tx_up[down] = False
    nodes.local.local_health_score = health
    nodes.start_probe()
    assert nodes.finish_probe() == 1 + health
    assert (nodes.belief(1).state, nodes.belief(1).suspected_since_ps) == (SUSPECT, ps(1 + health))
    assert nodes.local.local_health_score == new_health


def test_relays_reach_a_member_that_the_direct_ping_missed() -> None:
    nodes = Members()
    nodes.underlay.tx_up[1] = False
    nodes.start_probe()
    nodes.underlay.tx_up[1] = True
    nodes.delay(1, 0.125)
    assert (nodes.finish_probe(), nodes.belief(1).state) == (0.8, ALIVE)
    assert nodes.state.queues.sent_bits[:5].tolist() == [8 * 177, 0, 8 * 177, 8 * 177, 8 * 177]


@pytest.mark.parametrize(
    ("back_s", "delay_s", "state"),
    [(1.5, 0, ALIVE), (3.5, 0.12, ALIVE), (3.5, 0.13, SUSPECT), (3.6, 0, SUSPECT)],
)
def test_tcp_ping_is_tried_after_0_1_and_3_s_and_needs_two_round_trips(back_s, delay_s, state):
    nodes = Members()
    nodes.underlay.tx_up[1] = False
    nodes.delay(1, delay_s)
    nodes.local.local_health_score = 3
    nodes.start_probe()
    attempts_ps = set()
    for step in range(1, 41):
        nodes.underlay.tx_up[1] = step / 10 >= back_s
        nodes.call(probes.continue_probe, 0, ps(step / 10))
        attempts_ps.add(nodes.local.probe.next_tcp_attempt_ps)
    assert (nodes.local.probe.target, nodes.belief(1).state) == (NO_NODE, state)
    assert (ps(1.5) in attempts_ps, ps(3.5) in attempts_ps) == (True, back_s > 1.5)


def test_ping_to_a_suspect_lets_it_refute_in_its_ack() -> None:
    nodes = Members()
    nodes.believe(1, SUSPECT)
    assert nodes.call(probes.send_ping, 0, 1, 0) == 2 * nodes.underlay.base_delay_ps
    assert (nodes.belief(1).state, nodes.belief(1).incarnation) == (ALIVE, 1)


def test_probes_skip_the_dead_and_the_intervals_that_were_missed() -> None:
    nodes = Members(6)
    nodes.believe(2, DEAD)
    nodes.local.probe.members_left_in_probe_round = 0
    assert sorted(nodes.call(probes.pick_probe_target, 0) for _ in range(8)) == [
        1,
        1,
        3,
        3,
        4,
        4,
        5,
        5,
    ]
    nodes.underlay.tx_up[0] = False
    nodes.local.probe.next_start_ps = ps(0.3)
    nodes.call(probes.start_probe, 0, ps(2.5))
    assert (nodes.local.probe.next_start_ps, nodes.local.probe.deadline_ps) == (ps(3.3), ps(3.48))
    assert [probes.find_prime_at_least(n) for n in (1, 2, 4, 9, 11, 25)] == [2, 2, 5, 11, 11, 29]


@pytest.mark.parametrize(
    ("member_set", "now_s", "picked"),
    [
        (views.PICK_FROM_ALIVE_MEMBERS, 0, {3, 5}),
        (views.PICK_FROM_NETWORKDB_PEERS, 0, {1, 4, 5}),
        (views.PICK_FROM_GOSSIP_TARGETS, 30.9, {1, 2, 3, 4, 5}),
        (views.PICK_FROM_GOSSIP_TARGETS, 31, {1, 3, 4, 5}),
    ],
)
def test_dead_member_gets_gossip_for_30_s_and_nothing_else(member_set, now_s, picked) -> None:
    nodes = Members(6)
    nodes.believe(1, SUSPECT)
    nodes.call(suspicion.mark_dead, 0, 2, 0, ps(1))
    nodes.belief(3).forgot_member_network_attachments = 1
    nodes.local.probe.target = 4
    allowed = {
        x for x in range(6) if nodes.call(views.can_pick_member, 0, x, member_set, 0, ps(now_s))
    }
    assert allowed == picked
    count = nodes.call(
        views.pick_random_members, nodes.state.queues.rng, 0, member_set, 3, ps(now_s)
    )
    assert (
        len(picked & set(nodes.state.randomly_picked_members.tolist()))
        == count
        == min(3, len(picked))
    )


def test_node_reconnects_to_any_dead_member_but_itself() -> None:
    nodes = Members()
    assert nodes.call(views.pick_dead_member, 0) == NO_NODE
    nodes.believe(1, DEAD)
    nodes.believe(3, DEAD)
    nodes.belief(0).state = DEAD
    assert {nodes.call(views.pick_dead_member, 0) for _ in range(20)} == {1, 3}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mine", "theirs", "incarnation", "merged"),
    [
        (ALIVE, DEAD, 3, SUSPECT),
        (ALIVE, SUSPECT, 2, ALIVE),
        (ALIVE, ALIVE, 4, ALIVE),
        (SUSPECT, DEAD, 3, SUSPECT),
        (DEAD, ALIVE, 3, DEAD),
        (DEAD, ALIVE, 4, ALIVE),
    ],
)
def test_exchange_turns_a_peers_dead_into_suspects_and_relearns_the_living(
    mine, theirs, incarnation, merged
) -> None:
    nodes = Members()
    nodes.believe(1, mine, 3)
    nodes.believe(1, theirs, incarnation, node=2)
    nodes.believe(0, theirs, node=2)
    nodes.belief(1).forgot_member_network_attachments = 1
    nodes.call(push_pull.exchange_states, 0, 2, 0)
    assert (nodes.belief(1).state, nodes.belief(1).suspicion_confirmations) == (merged, 0)
    assert nodes.belief(1).forgot_member_network_attachments == (merged == DEAD)
    assert nodes.belief(0).incarnation == (theirs != ALIVE)


def test_timers_dial_a_dead_member_each_second_and_a_live_one_every_30_s() -> None:
    nodes = Members(3)
    nodes.believe(1, DEAD)
    timers = (nodes.local.reconnect, nodes.local.push_pull)
    for timer in timers:
        timer.next_start_ps = ps(5)
    nodes.call(push_pull.start_due_push_pull_syncs, 0, ps(5) - 1)
    assert [timer.next_stage_at_ps for timer in timers] == [NEVER_PS] * 2
    for now_s in (5, 6):  # No second attempt starts while one is open.
        nodes.call(push_pull.start_due_push_pull_syncs, 0, ps(now_s))
        dials = [(x.peer, x.next_stage_at_ps, x.deadline_ps, x.next_start_ps) for x in timers]
        assert dials == [(1, ps(5), ps(8), ps(6)), (2, ps(5), ps(15), ps(35))]


@pytest.mark.parametrize(
    ("suspected_s", "attempts_s"), [(1, [0, 1, 3, 7]), (-4, [0, 1, 3, *range(4, 11)])]
)
def test_dialing_backs_off_until_the_arp_entry_has_expired(suspected_s, attempts_s) -> None:
    nodes = Members()
    nodes.underlay.tx_up[1] = False
    nodes.belief(1).suspected_since_ps = ps(suspected_s)
    connection = nodes.local.push_pull
    python(push_pull.dial_peer)(connection, 1, 0, ps(10))
    assert not nodes.call(push_pull.is_push_pull_in_progress, 0, connection)
    for at_s in attempts_s:
        assert connection.next_stage_at_ps == ps(at_s)
        nodes.call(memberlist.run_due_timers, ps(at_s))
    assert connection.next_stage_at_ps == NEVER_PS


@pytest.mark.parametrize(
    ("delay_s", "merged_s"), [(0.004, 0), (0.006, 0.024), (2.5, 10), (2.6, None)]
)
def test_reconnect_merges_after_two_round_trips_and_then_asks_for_a_bulk_sync(delay_s, merged_s):
    nodes = Members()
    nodes.underlay.link_delay_ps[:, 1] = ps(delay_s) - nodes.underlay.base_delay_ps
    nodes.believe(1, DEAD)
    connection = nodes.local.reconnect
    python(push_pull.dial_peer)(connection, 1, 0, ps(3))
    assert not nodes.members.is_quiescent()
    now_ps = 0
    while nodes.belief(1, node=1).incarnation == 0 and connection.next_stage_at_ps < NEVER_PS:
        now_ps = connection.next_stage_at_ps
        assert not nodes.call(memberlist.run_due_timers, now_ps) & memberlist.STEP_HAS_SYNC_REQUESTS
    if merged_s is None:
        assert nodes.belief(1, node=1).incarnation == 0
        return
    assert now_ps == ps(merged_s)
    assert 4 / 3 <= (connection.next_stage_at_ps - now_ps) / ps(0.2) < 4 / 3 + 1
    assert (
        nodes.call(memberlist.run_due_timers, connection.next_stage_at_ps)
        & memberlist.STEP_HAS_SYNC_REQUESTS
    )
    assert [nodes.members.pop_bulk_sync_requests() for _ in range(2)] == [[(0, 1)], []]


def test_membership_is_consistent_once_all_survivors_consider_the_others_dead() -> None:
    nodes = Members(3)
    survivors = np.array([True, False, True])
    assert nodes.members.is_quiescent()
    for node in (0, 2):
        assert not nodes.members.has_consistent_membership(survivors)
        nodes.believe(1, DEAD, node=node)
    assert nodes.members.has_consistent_membership(survivors)
    assert not nodes.members.has_consistent_membership(np.array([True, False, False]))
    assert not nodes.members.is_quiescent()


@pytest.mark.parametrize(("count", "leave_s"), [(9, 0.4), (10, 0.6)])
def test_leaving_node_spreads_its_own_death_and_does_not_refute_it(count, leave_s) -> None:
    nodes = Members(count)
    assert nodes.members.leave_cluster(0) == ps(leave_s)
    assert not nodes.members.is_quiescent()
    nodes.call(memberlist.gossip_to_peers, 0, 0)
    assert nodes.members.find_nodes_considering_dead(np.array([0])).sum() == 1 + 3
    nodes.call(suspicion.refute_own_failure, 0, 0)
    assert nodes.belief(0).incarnation == 0


def test_restarted_node_forgets_its_beliefs_and_has_a_newer_incarnation() -> None:
    nodes = Members()
    nodes.call(suspicion.mark_dead, 0, 1, 0, 0)
    nodes.local.local_health_score, nodes.local.is_leaving = 5, 1
    nodes.members.on_daemon_start(0)
    local = nodes.local
    assert (nodes.belief(1).state, nodes.belief(0).incarnation, nodes.transmits(1)) == (ALIVE, 1, 0)
    assert (local.cluster_size, local.local_health_score, local.is_leaving) == (5, 0, 0)
    assert nodes.members.is_quiescent()


def test_resumed_node_refutes_its_death_and_is_dialed_by_those_who_believed_it() -> None:
    nodes = Members()
    nodes.believe(0, DEAD, 2, node=3)
    nodes.members.on_daemon_resume(0)
    assert nodes.belief(0).incarnation == 3
    assert np.flatnonzero(nodes.state.nodes["reconnect"]["next_stage_at_ps"] == 0).tolist() == [3]


def test_idle_period_keeps_the_phases_of_timers_and_heals_one_point_per_probe() -> None:
    nodes = Members()
    timers = (nodes.local.probe, nodes.local.reconnect, nodes.local.push_pull)
    for timer, due_s in zip(timers, (0.2, 4.7, 1), strict=True):
        timer.next_start_ps = ps(due_s)
    nodes.state.nodes["local_health_score"][:2] = 7, 2
    nodes.lab.run(3.5).swarm.members.fast_forward_timers(ps(3.5))
    assert [timer.next_start_ps for timer in timers] == [ps(4.2), ps(4.7), ps(31)]
    assert nodes.state.nodes["local_health_score"][:2].tolist() == [4, 0]


def test_each_node_gossips_once_per_interval_and_probes_at_one_of_those_ticks() -> None:
    lab = ExactSwarm(workers=7).run(0.199)
    ticks = lab.swarm.members.ticks
    first_probes_ps = lab.swarm.members.nodes["probe"]["next_start_ps"]
    seen, firsts = [], []
    while lab.env.run(ticks.wait_for_next_step()) or lab.env.now < 0.4:
        nodes, is_first = ticks.get_current_step()
        assert set(first_probes_ps[nodes] % ps(0.2)) == {lab.env.now_ps - ps(0.2)}
        seen += nodes.tolist()
        firsts.append(is_first)
    assert (sorted(seen), firsts) == (list(range(8)), [True] + [False] * (len(firsts) - 1))
    assert len(firsts) > 3
    assert ps(0.2) < first_probes_ps.max() < ps(1)


def test_full_packet_takes_the_freshest_messages_and_any_of_the_tied_ones() -> None:
    queues = broadcasts.create_broadcast_queues(1, np.zeros(2), 4, 399, 100)
    queues = broadcasts.grow_broadcast_queues(queues, 6, 1)
    packets = set()
    for _ in range(30):
        for message, count in enumerate((2, 1, 2, 4, 0, 2)):
            python(broadcasts.set_transmits_left)(queues, 0, message, count)
        assert python(broadcasts.fill_packet_from_broadcast_queue)(queues, 0) == 3
        packets.add(tuple(queues.message_indices_in_last_packet.tolist()))
        assert (queues.remaining_transmit_counts.sum(), queues.queue_length[0]) == (11 - 3, 5)
    assert packets == {(0, 2, 3), (0, 3, 5), (2, 3, 5)}
    has_room = python(broadcasts.has_room_for_messages)
    assert [has_room(queues, *size) for size in ((16, 1), (17, 1), (16, 2))] == [True, False, False]


def test_step_gossips_and_probes_only_from_live_nodes_whose_timers_are_due() -> None:
    nodes = Members()
    nodes.underlay.set_node_state(2, joined=False)
    nodes.state.nodes["probe"]["next_start_ps"] = 0, 1, 0, 0, 0
    for node in range(4):
        nodes.call(suspicion.suspect_member, node, 4, 0, node, 0)
    nodes.state.queues.sent_bits[:] = 0
    nodes.underlay.tx_up[:] = False
    nodes.members.run_step(np.array([0, 1, 2]))
    assert nodes.state.queues.sent_bits[1:4].tolist() == [3 * 8 * 170, 0, 0]
    assert np.flatnonzero(nodes.state.nodes["probe"]["target"] != NO_NODE).tolist() == [0]
    assert memberlist.count_member_belief_rows_needed(nodes.state) == 1 + 5 + 1 + 1


def test_gossip_is_not_quiescent_while_a_message_is_in_flight() -> None:
    nodes = Members()
    nodes.call(suspicion.send_member_state_message, 0, 1, 3, ps(1), 0)
    assert not nodes.members.is_quiescent()


def test_lone_survivor_probes_nobody() -> None:
    nodes = Members(2)
    nodes.local.cluster_size = 1
    assert nodes.call(probes.pick_probe_target, 0) == NO_NODE


def test_datagrams_are_lost_at_the_rate_of_the_link() -> None:
    """The tolerance is four standard errors."""
    nodes = Members()
    nodes.underlay.loss_rate[0, 0] = 0.2
    draw = python(draws.draw_datagram_delivery_success)
    arrived = sum(draw(nodes.state.links, nodes.state.queues.rng, 0, 1) for _ in range(100))
    assert arrived == pytest.approx(80, abs=16)
