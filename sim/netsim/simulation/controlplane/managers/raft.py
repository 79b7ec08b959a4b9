"""Raft among the managers as swarmkit runs it: etcd's library with CheckQuorum, without PreVote, ticks of 1 s.

What is replicated is one store for all, because a commit is seen by everyone who can act on it; what is
simulated is who leads in which term, when, and how long a commit takes. Of a log only how far it goes matters: who lacks entries
gets no votes.
"""

from __future__ import annotations

from collections.abc import Callable, Generator
from functools import partial
from typing import TYPE_CHECKING

import simpy

from netsim.simulation.controlplane.managers.peer_links import PeerLinks
from netsim.simulation.controlplane.managers.snapshots import Snapshots

if TYPE_CHECKING:
    from netsim.simulation.controlplane.swarm import Swarm

Log = tuple[int, int]
FOLLOWER, CANDIDATE, LEADER = "follower", "candidate", "leader"


class Peer:
    """One manager's Raft. ``elapsed``: whole ticks since it last heard a leader or campaigned; ``log``: term and number of the
    last entry of its log."""

    def __init__(self, raft: Raft, node: int, name: str) -> None:
        self.raft = raft
        self.node = node
        self.name = name
        self.role = FOLLOWER
        self.term = 1
        self.log: Log = (1, 0)
        self.voted: int | None = None
        self.votes: set[int] = set()
        self.refused: set[int] = set()
        self.leader: int | None = None
        self.elapsed = 0
        self.active: set[int] = set()
        self.patience = self.waited = 0
        self.reset()
        if not raft.table.lease_ticks:
            self.waited = raft.chance.below(name, "timer", self.patience)

    def reset(self) -> None:
        """A new election timeout: uniform in [election, election + spread - 1] ticks."""
        table = self.raft.table
        base = table.campaign_ticks if self.role == CANDIDATE else table.election_ticks
        self.elapsed = 0
        self.patience = base + self.raft.chance.below(self.name, "election", table.election_spread)

    def become(self, role: str, term: int, leader: int | None) -> None:
        """Change of role. A new term forgets the vote."""
        was = self.role
        if term != self.term:
            self.voted = None
        self.role, self.term, self.leader = role, term, leader
        self.raft.leading = [peer for peer in self.raft.peers.values() if peer.role == LEADER]
        self.reset()
        if role == LEADER:
            self.active = {self.node}
            self.append()
            self.raft.elected(self)
        elif was == LEADER:
            self.raft.stepped_down(self)

    def append(self) -> None:
        """A leader has one more entry in its own log."""
        self.log = (self.term, self.log[1] + 1)

    @property
    def in_lease(self) -> bool:
        """Whether it still hears a leader: then it ignores votes."""
        lease = self.raft.table.lease_ticks or self.elapsed + 1
        return self.leader is not None and self.elapsed < lease

    def loses_patience(self) -> bool:
        """Whether it campaigns at this tick. Without a lease (hashicorp/raft) a follower's timer runs on whatever it hears, and only as it ends
        the follower asks how long ago that was."""
        if self.raft.table.lease_ticks or self.role == CANDIDATE:
            return self.elapsed >= self.patience
        self.waited += 1
        if self.waited < self.patience:
            return False
        silent = self.elapsed >= self.raft.table.election_ticks
        self.waited, elapsed = 0, self.elapsed
        self.reset()
        self.elapsed = elapsed
        return silent


class Raft:
    """All managers. ``leader``: the node that leads the newest term, None without one."""

    def __init__(self, swarm: Swarm, members: list[int]) -> None:
        self.swarm = swarm
        self.env = swarm.env
        self.table = swarm.table
        self.chance = swarm.chance
        self.underlay = swarm.underlay
        self.links = PeerLinks(swarm)
        self.snapshots = Snapshots(swarm)
        self.peers: dict[int, Peer] = {}
        self.leading: list[
            Peer
        ] = []  # who takes itself for the leader: of several, the newest term is right
        self.leaders_of: dict[int, int] = {}
        self.slow: dict[
            int, float
        ] = {}  # how many times as long a node's disk takes, and how much longer
        self.late_ps: dict[int, int] = {}
        self.on_leader: list[Callable[[int | None], None]] = []
        for node in members:
            self.join(node)
        first = self.peers[members[self.chance.below("raft", "first leader", len(members))]]
        for peer in self.peers.values():
            peer.become(FOLLOWER, 1, first.node)
        first.become(LEADER, 1, first.node)

    def join(self, node: int) -> None:
        """A node becomes a manager."""
        peer = Peer(self, node, self.underlay.names[node])
        lead = self.acting
        if lead is not None:
            peer.term, peer.leader, peer.log = self.peers[lead].term, lead, self.peers[lead].log
        self.peers[node] = peer
        self.env.process(self._ticks(peer))

    def leave(self, node: int) -> None:
        """A manager becomes a worker."""
        peer = self.peers.pop(node)
        if peer in self.leading:
            self.leading.remove(peer)
            self.stepped_down(peer)

    @property
    def majority(self) -> int:
        """Members that must agree."""
        return len(self.peers) // 2 + 1

    @property
    def leader(self) -> int | None:
        """The leader of the newest term that runs."""
        newest = None
        for peer in self.leading:
            if (newest is None or peer.term > newest.term) and self.links.runs(peer.node):
                newest = peer
        return None if newest is None else newest.node

    def follows(self, node: int) -> int | None:
        """Whom a manager takes for the leader, to which it passes on what it is asked."""
        return self.peers[node].leader if node in self.peers else None

    @property
    def acting(self) -> int | None:
        """The leader, if a majority reaches it, so that it can commit."""
        lead = self.leader
        if lead is None:
            return None
        near = sum(
            self.links.usable(lead, node) and self.snapshots.counts(node) for node in self.peers
        )
        return lead if near >= self.majority else None

    def elected(self, peer: Peer) -> None:
        """Called once for each leader of a term."""
        other = self.leaders_of.setdefault(peer.term, peer.node)
        if other != peer.node:
            raise AssertionError(f"two leaders of term {peer.term}")
        for tell in self.on_leader:
            tell(peer.node)

    def stepped_down(self, peer: Peer) -> None:
        """A leader is one no more."""
        if self.leader is None:
            for tell in self.on_leader:
                tell(None)

    def died(self, node: int) -> None:
        """A manager's dockerd ended, or is about to; what is on disk stays."""
        self.links.ended.add(node)
        peer = self.peers.get(node)
        if peer is None:
            return
        self.snapshots.away(node)
        peer.leader, peer.role = None, FOLLOWER
        if peer in self.leading:
            self.leading.remove(peer)
            self.stepped_down(peer)

    def came_back(self, node: int) -> None:
        """It runs again, as a follower."""
        self.links.ended.discard(node)
        if node in self.peers:
            self.links.fresh(node)
            self.snapshots.back(node)
            self.peers[node].leader = None
            self.peers[node].reset()

    def commit(self) -> Generator[simpy.Event, object, None]:
        """Wait until a proposal is committed: a leader with a majority, its disk, a round trip, their disks.

        It waits for as long as there is no quorum, because whoever wanted the change asks again. A leader that nobody hears has
        the entry in its own log meanwhile.
        """
        asked = False
        while True:
            lead = self.acting
            if lead is not None:
                trips = sorted(
                    self._append(lead, node) + self._fsync(node)
                    for node in self.peers
                    if node != lead
                    and self.links.usable(lead, node)
                    and self.snapshots.counts(node)
                )
                needed = self.majority - 1
                remote = trips[needed - 1] if needed else 0
                yield self.env.timeout(max(1, max(self._fsync(lead), remote)))
                if self.acting == lead:
                    self._replicate(self.peers[lead])
                    return
            else:
                if not asked and self.leader is not None:
                    self.peers[self.leader].append()
                    asked = True
                yield self.env.timeout(self.table.tick_ps // 10)

    def _replicate(self, lead: Peer) -> None:
        """A new entry in the leader's log, and in those of all who hear it."""
        lead.append()
        self.snapshots.entry()
        for peer in self.peers.values():
            if peer.leader == lead.node and self.links.usable(lead.node, peer.node):
                peer.log = lead.log

    def _append(self, lead: int, node: int) -> int:
        """A proposal on its way to a follower, and the answer."""
        repeats = self.swarm.streams.repeats
        there = self.underlay.delay(lead, node) + repeats("append", lead, node)
        return there + self.underlay.delay(node, lead) + repeats("append", node, lead)

    def _fsync(self, node: int) -> int:
        draw = self.chance.exponential(self.underlay.names[node], "fsync", self.table.fsync_ps)
        return round(draw * self.slow.get(node, 1.0)) + self.late_ps.get(node, 0)

    def _send(self, src: int, dst: int, act: Callable[[Peer], None]) -> None:
        """A message between peers."""
        self.links.send(src, dst, lambda: act(self.peers[dst]) if dst in self.peers else None)

    def _ticks(self, peer: Peer) -> Generator[simpy.Event, object, None]:
        phase = self.chance.uniform(peer.name, "raft phase", 0, self.table.tick_ps)
        yield self.env.timeout(max(1, round(phase)))
        while self.peers.get(peer.node) is peer:
            if self.links.runs(peer.node):
                self._tick(peer)
            yield self.env.timeout(self.table.tick_ps)

    def _tick(self, peer: Peer) -> None:
        peer.elapsed += 1
        if peer.role != LEADER:
            if peer.loses_patience():
                self._campaign(peer)
            return
        if peer.elapsed >= self.table.election_ticks:
            peer.elapsed = 0
            if len(peer.active & set(self.peers)) < self.majority:
                peer.become(FOLLOWER, peer.term, None)
                return
            peer.active = {peer.node}
        for node in self.peers:
            if node != peer.node:
                self._send(
                    peer.node, node, partial(self._heard, leader=peer, term=peer.term, log=peer.log)
                )

    def _heard(self, peer: Peer, leader: Peer, term: int, log: Log) -> None:
        """A leader's heartbeat at a peer, and the answer."""
        if term < peer.term:
            newer = peer.term  # CheckQuorum: a stale leader is told the newer term
            self._send(peer.node, leader.node, lambda p: self._newer(p, newer))
            return
        if term > peer.term or peer.role != FOLLOWER or peer.leader != leader.node:
            peer.become(FOLLOWER, term, leader.node)
        peer.elapsed = 0
        peer.log = log

        def answer(to: Peer) -> None:
            if to.role == LEADER and to.term == term:
                to.active.add(peer.node)

        self._send(peer.node, leader.node, answer)

    def _newer(self, peer: Peer, term: int) -> None:
        if term > peer.term:
            peer.become(FOLLOWER, term, None)

    def _campaign(self, peer: Peer) -> None:
        peer.become(CANDIDATE, peer.term + 1, None)
        peer.voted, peer.votes, peer.refused = peer.node, {peer.node}, set()
        if len(peer.votes) >= self.majority:
            peer.become(LEADER, peer.term, peer.node)
            return
        for node in self.peers:
            if node != peer.node:
                self._send(
                    peer.node,
                    node,
                    partial(self._asked, candidate=peer, term=peer.term, log=peer.log),
                )

    def _asked(self, peer: Peer, candidate: Peer, term: int, log: Log) -> None:
        """A request for a vote at a peer, with how far the candidate's log went."""
        if (
            peer.in_lease
            and peer.role != CANDIDATE
            or term < peer.term
            or peer.role == LEADER
            and term == peer.term
        ):
            return
        if term > peer.term:
            peer.become(FOLLOWER, term, None)
        if peer.voted not in (None, candidate.node) or log < peer.log:
            # Also to a newer term, which everybody takes up and waits anew: who was away long holds up all others.
            self._send(peer.node, candidate.node, lambda to: self._refused(to, peer.node, term))
            return
        peer.voted = candidate.node
        peer.elapsed = 0
        self._send(peer.node, candidate.node, lambda to: self._granted(to, peer.node, term))

    def _granted(self, to: Peer, by: int, term: int) -> None:
        if to.role == CANDIDATE and to.term == term:
            to.votes.add(by)
            if len(to.votes & set(self.peers)) >= self.majority:
                to.become(LEADER, term, to.node)

    def _refused(self, to: Peer, by: int, term: int) -> None:
        """With a majority against it, a candidate waits for another one."""
        if to.role == CANDIDATE and to.term == term:
            to.refused.add(by)
            if len(to.refused & set(self.peers)) >= self.majority:
                to.become(FOLLOWER, term, None)
