"""How a Raft leader replicates its log (stepLeader and tracker.Progress in etcd's library).

An entry costs each follower two messages: the entry, and later the new commit index. The answer to
a heartbeat causes another one while the follower is behind. Each is acknowledged with a message of
its own. An append carries all entries that the follower lacks, so none is ever rejected.
"""

from __future__ import annotations

from collections import Counter, deque
from functools import partial
from typing import TYPE_CHECKING

import simpy

from netsim.simulation.controlplane.shared.context import SwarmComponent

if TYPE_CHECKING:
    from netsim.simulation.controlplane.managers.raft import LogPosition, RaftGroup, RaftPeer


class LogReplication(SwarmComponent):
    """What the leader of one term knows about the logs of all members.

    Attributes:
        match: The index of the last entry that each member has on its disk.
        commit_index: The index of the last entry that the leader and a quorum have.
    """

    def __init__(self, group: RaftGroup, leader: RaftPeer) -> None:
        super().__init__(group.context)
        self.group = group
        self.leader = leader
        self.term = leader.term
        self.match = Counter[int]()
        self.commit_index = 0
        # The followers that get only one append at a time, and whether that has been sent.
        self._probes: dict[int, bool] = {}
        self._proposals: deque[tuple[int, simpy.Event]] = deque()

    def propose(self) -> simpy.Event:
        """Append an entry. The event's value is True on its commit, and False if it is given up."""
        leader = self.leader
        leader.append_entry()
        index = leader.last_log[1]
        outcome = self.env.event()
        self._proposals.append((index, outcome))
        write_ps = max(1, self.group.draw_write_ps(leader.node))
        self.env.call_later(write_ps, partial(self._record_match, leader.node, index))
        self._broadcast()
        return outcome

    def abandon_proposals(self) -> None:
        """Give up the entries that are not committed, because their leader has been replaced."""
        while self._proposals:
            self._proposals.popleft()[1].succeed(value=False)

    def on_heartbeat_response(self, node: int) -> None:
        """Send an append to a follower that has answered a heartbeat, if it is behind."""
        if node in self._probes:
            self._probes[node] = False
        if self.match[node] < self.leader.last_log[1]:
            self._send_append(node)

    def on_unreachable(self, node: int) -> None:
        """Stop streaming entries to a follower that has not answered a message in time."""
        self._probes.setdefault(node, False)

    def commit_stored_entries(self) -> None:
        """Commit the entries that the leader and a quorum have stored, and tell the followers."""
        group = self.group
        matches = sorted((self.match[node] for node in group.peers), reverse=True)
        index = min(matches[group.quorum_size - 1], self.match[self.leader.node])
        if index <= self.commit_index or not group.transport.is_running(self.leader.node):
            return
        self.commit_index = index
        self._broadcast()
        while self._proposals and self._proposals[0][0] <= index:
            group.snapshots.on_entry_committed()
            self._proposals.popleft()[1].succeed(value=True)

    def _broadcast(self) -> None:
        for node in self.group.peers:
            if node != self.leader.node:
                self._send_append(node)

    def _send_append(self, node: int) -> None:
        if self._probes.get(node):
            return
        log = self.leader.last_log
        if node in self._probes and self.match[node] < log[1]:
            self._probes[node] = True
        self.group.send_message(self.leader.node, node, partial(self._handle_append, log))

    def _handle_append(self, log: LogPosition, peer: RaftPeer) -> None:
        group = self.group
        if not group.follow_leader(self.leader.node, self.term, peer):
            return
        if not group.snapshots.is_caught_up(peer.node):
            return
        now_ps = self.env.now_ps
        if log > peer.last_log:
            peer.last_log = log
            peer.synced_at_ps = max(peer.synced_at_ps, now_ps + group.draw_write_ps(peer.node))
        handle = partial(self._handle_append_response, peer.node, log[1])
        respond = partial(group.send_message, peer.node, self.leader.node, handle)
        if peer.synced_at_ps > now_ps:
            self.env.call_later(peer.synced_at_ps - now_ps, respond)
        else:
            respond()

    def _handle_append_response(self, node: int, index: int, leader: RaftPeer) -> None:
        if leader.replication is not self:
            return
        leader.recently_active.add(node)
        if index <= self.match[node]:
            return
        was_paused = self._probes.pop(node, False)
        commit_index = self.commit_index
        self._record_match(node, index)
        if was_paused and self.commit_index == commit_index:
            self._send_append(node)

    def _record_match(self, node: int, index: int) -> None:
        if self.leader.replication is self:
            self.match[node] = max(self.match[node], index)
            self.commit_stored_entries()
