"""The parts of compiled gossip against memberlist's rules: whom a node probes and tells, what goes into a packet, and what a message does.
Fixed seeds; each test of frequencies would raise a false alarm once in 10,000."""

from __future__ import annotations

from collections import Counter

import numpy as np
import pytest
from scipy.stats import chisquare

from netsim.core.jit.interpreted import Interpreter
from netsim.simulation.controlplane.gossip import (
    broadcasts,
    memberlist,
    networkdb,
    probes,
    suspicion,
    views,
)
from netsim.simulation.controlplane.gossip.views import ALIVE, ALIVE_MEMBERS, DEAD, SUSPECT
from netsim.simulation.controlplane.swarm import SwarmCluster
from tests.simulation.controlplane.swarms import S, swarm, text, view

plain = Interpreter()


def at_rest(members: int, *in_the_news: int) -> SwarmCluster:
    world = swarm(text("", workers=members - 3))
    for member in in_the_news:
        world.members.track_member(member)
    return world


def test_a_round_of_probes_asks_each_other_member_once_in_any_order() -> None:
    gossip, firsts = at_rest(10).members.state, Counter[tuple[int, ...]]()
    for _ in range(2000):
        gossip.nodes[4].probe.round_remaining = 0
        asked = [int(plain(probes.pick_probe_target)(gossip, 4)) for _ in range(9)]
        assert sorted(asked) == [0, 1, 2, 3, 5, 6, 7, 8, 9]
        firsts[asked[0],] += 1
    assert len(firsts) == 9
    assert chisquare(list(firsts.values())).pvalue > 1e-4


def test_random_members_are_all_as_likely_and_none_twice_however_few_fit() -> None:
    world = at_rest(40, *range(5, 40))
    gossip, chosen = world.members.state, Counter[int]()
    gossip.beliefs["state"][1:, 0] = DEAD
    for _ in range(400):
        assert plain(views.pick_members)(gossip, gossip.queues.rng, 0, ALIVE_MEMBERS, 3, 0) == 3
        assert len(set(gossip.picked.tolist())) == 3
        chosen.update(gossip.picked.tolist())
    assert sorted(chosen) == [1, 2, 3, 4]
    assert chisquare(list(chosen.values())).pvalue > 1e-4


def test_the_least_transmitted_go_first_and_each_as_often_as_it_may() -> None:
    queues = broadcasts.grow_queues(broadcasts.create_queues(1, np.zeros(2), 8, 300, 100), 10, 0)
    for message, times in enumerate([2, 8, 5, 5, 5, 8, 1]):
        broadcasts.set_transmits_left(queues, 0, message, times)
    sent = Counter[int]()
    while queues.queue_length[0]:
        before = queues.transmits_left[0].copy()
        packet = queues.packet[: plain(broadcasts.fill_packet)(queues, 0)].tolist()
        assert len(packet) == min(3, np.count_nonzero(before))
        assert before[packet].min() >= np.delete(before, packet).max()
        sent.update(packet)
    assert [sent[message] for message in range(7)] == [2, 8, 5, 5, 5, 8, 1]


def test_memberlist_counts_every_datagram_and_networkdb_every_tick() -> None:
    """state.go gossip asks the queue once for each member; networkdb/cluster.go gossip once for all of them."""
    world, own = at_rest(50, 7), np.array([0])
    gossip, rows = world.members.state, world.networkdb
    broadcasts.set_transmits_left(gossip.queues, 0, gossip.slot_by_member[7], 8)
    plain(memberlist.gossip_to_peers)(gossip, 0, 0)
    assert gossip.queues.transmits_left[0, gossip.slot_by_member[7]] == 5
    rows.write_entry(1, 0)
    rows.grow(1)
    assert networkdb.step_table(rows.table, gossip, own, 0) == 3
    assert rows.table.queues.transmits_left[0, 0] == 7


def test_only_other_accusers_shorten_a_suspicion_and_the_latest_news_alone_are_sent_on() -> None:
    world = at_rest(10, 7)
    gossip, hear = world.members.state, plain(suspicion.handle_message)
    slot, ends = int(gossip.slot_by_member[7]), []
    for accuser in (0, 0, 2, 0, 2, 3, 4):
        hear(gossip, 1, slot, SUSPECT, 0, accuser, 0)
        ends.append(round(int(gossip.beliefs[slot, 1].dead_at_ps) / S, 1))
    assert ends == [24.0, 24.0, 11.4, 11.4, 11.4, 4.0, 4.0]  # 24 - 20 log(c + 1) / log(3)
    hear(gossip, 1, slot, ALIVE, 0, 0, 0)
    assert view(world)[1, 7] == SUSPECT
    hear(gossip, 1, slot, ALIVE, 1, 0, 0)
    hear(gossip, 1, slot, DEAD, 0, 0, 0)
    assert view(world)[1, 7] == ALIVE
    assert gossip.queues.queue_length[1] == 1


@pytest.mark.parametrize("members", [10, 100, 1000])
def test_news_reach_a_member_after_about_log4_of_all_ticks(members: int) -> None:
    """Each who knows tells three others per tick, so those who know become four times as many, if all tick at once."""
    world, ticks = at_rest(members), []
    rows = world.networkdb
    for number in range(1, 31):
        rows.write_entry(number, 0)
        rows.grow(members)
        known, heard = rows.table.received[:, rows.message_by_entry[number]], np.zeros(members)
        for tick in range(1, 40):
            before = known.copy()
            networkdb.step_table(rows.table, world.members.state, np.flatnonzero(known), 0)
            heard[known & ~before] = tick
        assert known.all()
        ticks.append(np.median(heard))
    assert np.mean(ticks) == pytest.approx(np.log(members) / np.log(4), abs=0.7)


def test_beliefs_are_kept_only_of_members_in_the_news() -> None:
    world = swarm(text("faults: [{at: 1s, crash: worker-2}]", workers=997))
    world.env.run(until=30 * S)
    assert (np.delete(view(world)[:, 4], 4) == DEAD).all()
    assert world.members.state.beliefs.shape == (16, 1000)
