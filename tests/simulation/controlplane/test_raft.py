"""Raft's own rules, and what managers send while a cable is out. Fixed seeds."""

from __future__ import annotations

import numpy as np
import pytest

from tests.simulation.controlplane.swarms import seen, silent, swarm, text, worlds

S = 10**12
TWO_OUT = (
    "faults: [{at: 1s, link_down: manager-2, for: 40s}, {at: 1s, link_down: manager-3, for: 40s}]\n"
)
BUSY = "services: {web: {replicas: 6}}\noperations: [{at: 20s, scale: {web: 9}}]\n"


@pytest.mark.parametrize("replication", range(6))
def test_nobody_leads_whose_log_is_behind_those_of_a_majority(replication: int) -> None:
    """The election restriction (Ongaro and Ousterhout 2014, 5.4.1), through cuts, deaths and a quorum that comes back."""
    faults = TWO_OUT.replace(
        "}]", "}, {at: 70s, link_down: leader, for: 30s}, {at: 130s, crash: leader, for: 20s}]"
    )
    world = silent(swarm(text(BUSY + faults, duration="200s"), replication=replication))
    elected = []

    def look(leader: int | None) -> None:
        if leader is not None:
            term, number = world.raft.peers[leader].last_log
            before = (term - 1, number - 1)  # its own first entry is the newest of all
            logs = [peer.last_log for peer in world.raft.peers.values() if peer.node != leader]
            elected.append(sum(log[1] <= before[1] or log[0] < term for log in logs) + 1)

    world.raft.on_leader_change.append(look)
    world.env.run(until=200 * S)
    assert len(elected) >= 3
    assert min(elected) >= world.raft.quorum


def test_an_entry_that_only_the_old_leader_has_keeps_others_from_leading() -> None:
    world = swarm(text("services: {web: {replicas: 3}}\n"))
    world.env.run(until=5 * S)
    old = world.raft.peers[world.raft.leader]  # type: ignore[index]
    one, other = (peer for peer in world.raft.peers.values() if peer is not old)
    assert one.last_log == other.last_log == old.last_log
    old.last_log = (old.term, old.last_log[1] + 1)
    old.change_role("follower", old.term, None)
    other.elapsed_ticks = world.constants.election_ticks  # it hears no leader any more
    world.raft._campaign(one)
    world.env.run(until=world.env.now + S // 10)
    assert old.voted_for != one.node
    assert old.term == one.term
    assert one.role == "leader"  # the other one's vote is a majority with its own


def test_what_was_sent_while_a_cable_was_out_arrives_when_it_is_back() -> None:
    """A node whose own link is down tries every half second, the others at most every 8 s and a fifth."""
    world = swarm(text("faults: [{at: 1s, link_down: manager-3, for: 60s}]\n", duration="120s"))
    links, out = world.raft.transport, world.underlay.index["manager-3"]
    got: list[tuple[str, float]] = []
    world.env.run(until=30 * S)
    links.send(out, 0, lambda: got.append(("its", world.env.now / S)))
    links.send(0, out, lambda: got.append(("theirs", world.env.now / S)))
    world.env.run(until=61 * S)
    assert not got
    assert (out, 0) in links.backlogs
    assert (0, out) in links.backlogs
    world.env.run(until=75 * S)
    when = dict(got)
    assert 61 < when["its"] < 61.6
    assert 61 < when["theirs"] < 71
    assert not links.backlogs


def test_an_old_leader_makes_the_new_one_step_down() -> None:
    """After a minute's cut it mostly has a newer term, since it campaigned several times; after 5 s nothing has changed."""
    for out_s, least, most in ((60, 6, 10), (5, 0, 0)):
        scenario = text(
            f"faults: [{{at: 1s, link_down: leader, for: {out_s}s}}]\n", duration=f"{out_s + 40}s"
        )
        late = [
            seen(world, "leader elected", 1 + out_s) for world in worlds(scenario, 10, gossip=False)
        ]
        assert least <= sum(at is not None for at in late) <= most


def test_a_leader_comes_at_once_or_after_a_timeout_when_a_quorum_is_back() -> None:
    """Requests for votes that wait in the connections are there within half a second of the cables; otherwise one or two time-outs of
    10 to 19 s follow. Both happen in more than one of 40 (it would be one in 10 each, but once in 70 and 400)."""
    runs = worlds(
        text(TWO_OUT.replace("40s", "25s"), duration="86s", warmup="1s"), 40, gossip=False
    )
    after = np.array([seen(world, "leader elected", 26) or np.inf for world in runs]) - 26
    assert np.mean(after < 1) > 0.02
    assert np.mean(after > 5) > 0.02
    assert max(after) < 60
