"""NetworkDB: rows of tasks spread from their node to all others, tick by tick, and by bulk sync where that misses.

It is one table over all networks, since every node with a task of a swarm takes part in most of them. Only rows that somebody may not know yet are kept.
"""

# mypy: disable-error-code="no-untyped-def,no-untyped-call"
from __future__ import annotations

from collections.abc import Generator
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np
import simpy

from netsim.core.arrays import Ints
from netsim.core.jit.compiled import entry_point
from netsim.core.jit.records import Row
from netsim.simulation.controlplane.gossip import broadcasts, views
from netsim.simulation.controlplane.gossip.broadcasts import Broadcasts, longer, retransmits
from netsim.simulation.controlplane.gossip.draws import arrives
from netsim.simulation.controlplane.gossip.views import ATTACHED, NOBODY
from netsim.simulation.controlplane.managers.store import TaskRow
from netsim.simulation.controlplane.reachability import Bools, delay

if TYPE_CHECKING:
    from netsim.simulation.controlplane.swarm import Swarm

NO_ROOM = -1


class Write(Row, line=False):
    """The latest of one row: a message."""

    number: int  # of the row
    owner: int  # `NOBODY`: the message's number is free
    version: int  # counts all writes


class Table(NamedTuple):
    """All that NetworkDB's compiled steps work on."""

    queues: Broadcasts
    writes: Any  # rows of `Write`
    known: Bools  # by node and message
    learnt: Ints  # in this step: message x nodes + node


def hear(table, gossip, node, message, count):
    """A row gets to a node, which takes it if it knows its owner on the networks, and sends it on; how many are ``learnt`` then."""
    if (
        table.known[node, message]
        or views.belief(gossip, node, table.writes[message].owner).forgotten
    ):
        return count
    table.known[node, message] = True
    broadcasts.enqueue(table.queues, node, message, gossip.transmissions[-1])
    table.learnt[count] = message * len(gossip.slot) + node
    return count + 1


def send(table, gossip, node, count, now):
    """One packet to some random members: to all of them it is one transmission (MB networkdb/cluster.go gossip)."""
    queues, rules = table.queues, gossip.rules
    size = broadcasts.fill(queues, node)
    for place in range(views.choose(gossip, queues.draws, node, ATTACHED, rules.gossip_nodes, now)):
        other = gossip.chosen[place]
        broadcasts.count_sent(queues, node, rules.datagram_bytes, size)
        takes_ps = delay(gossip.links, node, other)
        for k in range(size if arrives(gossip.links, queues.draws, node, other) else 0):
            message = queues.packet[k]
            if takes_ps <= rules.gossip_step_ps:
                count = hear(table, gossip, other, message, count)
            else:
                broadcasts.postpone(
                    queues, now + takes_ps, other, message, table.writes[message].version
                )
    return count


@entry_point
def step(table, gossip, own, now):
    """What has been under way arrives, and those whose tick it is (``own``) send: how many rows were ``learnt``, or `NO_ROOM` and nothing was done."""
    queues, live, count = table.queues, gossip.links.live, 0
    if not broadcasts.has_room(queues, 0, len(own) * gossip.rules.gossip_nodes):
        return NO_ROOM
    for k in range(queues.counts.delayed):
        one = queues.delayed[k]
        if (
            one.due_ps <= now
            and live[one.node]
            and one.version == table.writes[one.message].version
        ):
            count = hear(table, gossip, one.node, one.message, count)
    broadcasts.forget_arrived(queues, now)
    for k in range(len(own)):
        if live[own[k]] and queues.waiting[own[k]] > 0:
            count = send(table, gossip, own[k], count, now)
    return count


@entry_point
def withdraw(table, message):
    """Nobody knows or sends a message any more, and its number is free."""
    table.writes[message].owner, table.writes[message].version = NOBODY, 0
    for node in range(len(table.known)):
        table.known[node, message] = False
        broadcasts.enqueue(table.queues, node, message, 0)


@entry_point
def stale(table, gossip, present):
    """Whether somebody present does not know the row of another one that is present, and that it knows on the networks."""
    for node in range(len(present)):
        for message in range(table.queues.counts.messages if present[node] else 0):
            owner = table.writes[message].owner
            lacks = not table.known[node, message] and owner != NOBODY and present[owner]
            if lacks and not views.belief(gossip, node, owner).forgotten:
                return True
    return False


@entry_point
def partner(table, gossip, node):
    """Of a node's bulk sync; `NOBODY` if there is none."""
    return views.any_member(gossip, table.queues.draws, node, ATTACHED, 0, 0)


class NetworkDB:
    """Lets the steps run while rows spread, and tells the journal who learns which. ``messages``: by the numbers of their rows."""

    def __init__(self, swarm: Swarm) -> None:
        self.swarm = swarm
        self.env, self.underlay, self.members = swarm.env, swarm.underlay, swarm.members
        self.constants = constants = swarm.table
        self.count = len(self.underlay.names)
        self.times = retransmits(constants.retransmit_multiplier, self.count)
        queues = broadcasts.broadcasts(
            swarm.chance.key("networkdb", "packets"),
            swarm.traffic.sent_bits,
            self.times,
            constants.table_packet_bytes,
            constants.table_message_bytes,
        )
        self.table = Table(
            queues, Write.array(0), np.zeros((self.count, 0), np.bool_), np.zeros(0, np.int64)
        )
        shares = swarm.chance.arrays("networkdb").random(self.count)
        self.next_sync = self.env.now + (shares * constants.bulk_sync_ps).astype(np.int64)
        self._soonest_sync = self.env.now
        self.messages: dict[int, int] = {}
        self._free: list[int] = []
        self._writes = 0
        self.awake = False

    def put(self, task: TaskRow) -> None:
        """The owner's daemon writes or deletes the rows of a task."""
        assert task.node is not None
        self.write(task.number, task.node)

    def write(self, number: int, owner: int) -> None:
        """The daemon of a node writes or deletes a row; what was said of it before is sent no more."""
        self._withdraw(number)
        counts = self.table.queues.counts
        if not self._free:
            self._free.append(counts.messages)
            counts.messages += 1
            if counts.messages > len(self.table.writes):
                self.make_room(0)
        message = self.messages[number] = self._free.pop()
        self._writes += 1
        self.table.writes[message] = number, owner, self._writes
        self.table.known[owner, message] = True
        broadcasts.enqueue(self.table.queues, owner, message, self.times)
        if not self.awake:
            self.awake = True
            self.env.process(self._run())

    def _withdraw(self, number: int) -> None:
        if number in self.messages:
            self._free.append(self.messages.pop(number))
            withdraw(self.table, self._free[-1])

    def make_room(self, nodes: int) -> None:
        """For all messages, and a step that is the tick of so many."""
        table = self.table
        queues = broadcasts.with_room(
            table.queues, table.queues.counts.messages, nodes * self.constants.gossip_nodes
        )
        room = queues.left.shape[1]
        self.table = Table(
            queues,
            longer(table.writes, room),
            longer(table.known, room, axis=1),
            longer(table.learnt, len(queues.delayed)),
        )

    def learned(self, node: int, owner: int) -> None:
        """A node has got all rows of another."""
        used = self.table.queues.counts.messages
        self.table.known[node, :used] |= self.table.writes["owner"][:used] == owner

    def stale(self, present: Bools) -> bool:
        """Whether some present node does not know yet the row of another one that it knows on the networks."""
        return bool(stale(self.table, self.members.gossip, present))

    def _run(self) -> Generator[simpy.Event, object, None]:
        ticks, live = self.swarm.ticks, self.underlay.live
        while self.messages:
            yield ticks.next_step()
            own, first = ticks.now()
            self._step(own)
            if first:
                self.sync()
                if not self.stale(live):
                    # What everyone knows needs no more simulation; copies still under way change nothing.
                    owners = self.table.writes["owner"]
                    for number in [
                        number for number, message in self.messages.items() if live[owners[message]]
                    ]:
                        self._withdraw(number)
        self.awake = False
        self._free.clear()
        self.table.queues.counts.messages = 0

    def _step(self, own: Ints) -> None:
        while (count := step(self.table, self.members.gossip, own, self.env.now)) == NO_ROOM:
            self.make_room(len(own))
        self.swarm.traffic.sent()
        if count:
            learnt = self.table.learnt[:count]
            learnt.sort()
            messages, nodes = np.divmod(learnt, self.count)
            self.swarm.journal.spread(self.table.writes["number"][messages], nodes)

    def sync(self) -> None:
        """Every 30 s each node exchanges all rows with one random member; nobody looks while all is known."""
        now, every_ps = self.env.now, self.constants.bulk_sync_ps
        if now < self._soonest_sync:
            return
        self.next_sync -= (
            np.minimum(0, (self.next_sync + self.constants.gossip_ps - now) // every_ps) * every_ps
        )
        due = ((self.next_sync <= now) & self.underlay.live).nonzero()[0]
        self.next_sync[due] += every_ps
        self._soonest_sync = int(self.next_sync.min())
        for node in due.tolist():
            other = partner(self.table, self.members.gossip, node)
            if other != NOBODY and self.underlay.both(node, other):
                self.swarm.attachments.sync(node, other)
                if self.messages:
                    self._exchange(node, other)

    def _exchange(self, a: int, b: int) -> None:
        """Each of two nodes has the rows that either has."""
        known, numbers, journal = self.table.known, self.table.writes["number"], self.swarm.journal
        either = known[a] | known[b]
        news = numbers[either & ((known[a] != known[b]) | journal.odd(numbers))]
        if len(news):
            journal.spread(news.repeat(2), np.tile((a, b), len(news)))
        known[a] = known[b] = either
