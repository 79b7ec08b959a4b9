"""NetworkDB: rows of tasks spread from their node to all others, tick by tick, and by bulk sync where that misses."""

from __future__ import annotations

from collections.abc import Generator
from typing import TYPE_CHECKING

import numpy as np
import simpy

from netsim.controlplane.gossip.broadcasts import Broadcasts, retransmits, some
from netsim.controlplane.gossip.draws import luck_of
from netsim.controlplane.gossip.queues import Bools, Ints, lacking
from netsim.controlplane.managers.store import TaskRow

if TYPE_CHECKING:
    from netsim.controlplane.swarm import Swarm


class NetworkDB:
    """One table over all networks: every node with a task of a swarm takes part in most of them.

    A message is (task number, present); a newer one of a task supersedes the older.
    """

    def __init__(self, swarm: Swarm) -> None:
        self.swarm = swarm
        self.env = swarm.env
        self.table = table = swarm.table
        self.underlay = swarm.underlay
        self.count = len(self.underlay.names)
        self.luck = swarm.chance.arrays("networkdb")
        self.compiled_luck = luck_of(self.luck)
        self.spread = Broadcasts(self.count, max(1, table.table_packet_bytes // table.table_message_bytes))
        self.next_sync = (self.env.now + self.luck.random(self.count) * table.bulk_sync_ps).astype(np.int64)
        self.peers = swarm.members.peers._replace(known=swarm.attachments.known)
        self.owner: dict[int, int] = {}
        self._numbers: list[tuple[int, ...]] = []  # of which messages `_whose` is known
        self._of: tuple[Ints, Ints] = np.zeros(0, np.int64), np.zeros(0, np.int64)
        self.awake = False

    def put(self, task: TaskRow, present: bool) -> None:
        """The owner's daemon writes or deletes the rows of a task."""
        assert task.node is not None
        self.write(task.number, task.node, present)

    def write(self, number: int, owner: int, present: bool) -> None:
        """The daemon of a node writes or deletes a row."""
        self.spread.drop(lambda what: what[0] != number)
        self.owner[number] = owner
        times = retransmits(self.table.retransmit_multiplier, self.count)
        self.spread.put((number, int(present)), owner, times)
        if not self.awake:
            self.awake = True
            self.env.process(self._run())

    def learned(self, node: int, owner: int) -> None:
        """A node has got all rows of another."""
        rows = [k for k, what in enumerate(self.spread.what) if self.owner[what[0]] == owner]
        self.spread.queues.known[node, rows] = True

    def stale(self, present: Bools) -> bool:
        """Whether some present node does not know yet the row of another one that it knows on the networks."""
        return bool(lacking(self.spread.queues, self.peers.known, self._whose()[1], present))

    def _whose(self) -> tuple[Ints, Ints]:
        """Of each message the number of its row, and the node whose it is."""
        if self._numbers is not self.spread.what or len(self._of[0]) != len(self._numbers):
            self._numbers = self.spread.what
            numbers = [what[0] for what in self._numbers]
            self._of = np.array(numbers, np.int64), np.array([self.owner[n] for n in numbers], np.int64)
        return self._of

    def _run(self) -> Generator[simpy.Event, object, None]:
        ticks = self.swarm.ticks
        while True:
            yield from ticks.wait()
            live = self.underlay.live
            for turn in ticks.turns(live, self.spread.busy):
                self._gossip(turn, live)
            if not ticks.first:
                continue
            self.sync()
            if not self.stale(live):
                # What everyone knows needs no more simulation; copies still under way change nothing.
                self.spread.drop(lambda what: not self.underlay.live[self.owner[what[0]]])
            if not self.spread.what:
                self.awake = False
                return

    def _gossip(self, own: Ints, live: Bools) -> None:
        if self.spread.idle(own):
            return
        message, node = self.spread.tick(
            self.compiled_luck,
            own,
            self._members,
            lambda a, b: self.underlay.arrive(a, b, self.luck),
            live=live,
            delay=self.underlay.delays if self.underlay.slow else None,
            now=self.env.now,
            soon=self.swarm.ticks.step_ps,
        )
        self.swarm.traffic.packets(self.spread, self.table.table_message_bytes, self.table.datagram_bytes)
        if not len(message):
            return
        # Rows of whom a node does not know on the networks it does not take.
        numbers, owner = (of[message] for of in self._whose())
        takes = self.swarm.attachments.known[node, owner]
        message, node, numbers = message[takes], node[takes], numbers[takes]
        self.spread.renew(message, node, retransmits(self.table.retransmit_multiplier, self.count))
        self.swarm.journal.spread(numbers, node)

    def _members(self, of: Ints, most: int | None = None) -> Ints:
        """Random nodes that each of these knows to be on the networks, and does not hold for dead."""
        return some(self.compiled_luck, of, most or self.table.gossip_nodes, self.peers)

    def sync(self) -> None:
        """Every 30 s each node exchanges all rows with one random member; nobody looks while all is known."""
        if not np.count_nonzero(self.next_sync <= self.env.now):
            return
        late = self.env.now - self.next_sync - self.table.gossip_ps
        self.next_sync += np.where(late > 0, -(-late // self.table.bulk_sync_ps) * self.table.bulk_sync_ps, 0)
        due = np.flatnonzero((self.next_sync <= self.env.now) & self.underlay.live)
        self.next_sync[due] += self.table.bulk_sync_ps
        if not len(due) or self.count < 2:
            return
        partner, journal, known = self._members(due, 1)[:, 0], self.swarm.journal, self.spread.queues.known
        odd = np.zeros(known.shape[1], np.bool_)
        odd[: len(self.spread.what)] = [journal.odd(what[0]) for what in self.spread.what]
        for i, j in zip(due.tolist(), partner.tolist(), strict=True):
            if j >= 0 and self.underlay.both(i, j):
                self.swarm.attachments.sync(i, j)
                both = known[i] | known[j]
                numbers = self._whose()[0][np.flatnonzero(both & (odd | (known[i] != known[j])))]
                journal.spread(np.repeat(numbers, 2), np.tile((i, j), len(numbers)))
                known[i] = known[j] = both
