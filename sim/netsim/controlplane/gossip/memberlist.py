"""memberlist over all nodes at once: each node's own view as rows of arrays, and how it spreads (`netsim.controlplane.gossip.probes` asks who lives).

One event per step of a gossip tick (`netsim.controlplane.gossip.ticks`), and none while nothing spreads and nobody is in trouble: probes between healthy
members change nothing.
"""

from __future__ import annotations

from collections.abc import Callable, Generator
from typing import TYPE_CHECKING

import numpy as np
import simpy

from netsim.controlplane.gossip.broadcasts import Broadcasts, retransmits, some
from netsim.controlplane.gossip.draws import luck_of, one_of
from netsim.controlplane.gossip.probes import Probes
from netsim.controlplane.gossip.queues import Bools, Ints
from netsim.controlplane.gossip.suspicion import Beliefs, accuse, condemn, suspicions, suspicions_heard
from netsim.controlplane.gossip.traffic import push_pull_ps
from netsim.controlplane.gossip.views import (
    ALIVE,
    ASK,
    DEAD,
    FAR,
    GOSSIP,
    JOIN,
    NOBODY,
    PROBE,
    PUSH,
    SUSPECT,
    Agenda,
    Peers,
    agree,
    errands,
    one_dead,
)

if TYPE_CHECKING:
    from netsim.controlplane.swarm import Swarm

Dial = tuple[int, int, int, int, int, Callable[[int, int], None]]


class Memberlist:
    """memberlist: suspicion, death, and the way back. ``view[i, j]``: what i thinks of j; ``cluster_size[i]``: how many i does not hold for
    dead; ``score``: how ill each node takes
    itself to be (Lifeguard's awareness)."""

    def __init__(self, swarm: Swarm) -> None:
        self.swarm = swarm
        self.env = swarm.env
        self.table = table = swarm.table
        self.underlay = swarm.underlay
        self.count = count = len(self.underlay.names)
        self.luck = swarm.chance.arrays("memberlist")
        self.compiled_luck = luck_of(self.luck)
        self.ticks = swarm.ticks
        self.view = np.zeros((count, count), np.int8)
        self.cluster_size = np.full(count, count)
        self.heard = np.zeros((count, count), np.int32)  # incarnation of j that i knows
        self.incarnation = np.zeros(count, np.int32)
        self.dies = np.full((count, count), FAR, np.int64)
        self.lived: Bools | None = None  # who did as suspicions were looked at
        self.began = np.zeros((count, count), np.int64)
        self.confirmed = np.zeros((count, count), np.int8)
        self.dead_since = np.full((count, count), FAR, np.int64)
        transmissions = [retransmits(table.retransmit_multiplier, size) for size in range(count + 1)]
        self.beliefs = Beliefs(
            self.view, self.heard, self.dies, self.began, self.confirmed, self.dead_since, self.cluster_size,
            np.zeros(count, np.bool_), np.array([FAR]), np.array(transmissions),
            *suspicions(table.suspicion_multiplier, table.suspicion_most_multiplier, count, table.probe_ps),
        )  # fmt: skip
        #: To whom a node sends gossip, its networks or not.
        self.peers = Peers(self.view, np.ones((count, count), np.bool_), self.dead_since)
        self.score = np.zeros(count, np.int64)
        self.probes = Probes(self)
        self.next_join = (self.env.now + self.luck.random(count) * table.reconnect_ps).astype(np.int64)
        self.spread = Broadcasts(count, max(1, table.member_packet_bytes // table.member_message_bytes))
        self.push_ps = push_pull_ps(table.push_pull_ps, count)
        self.next_push = (self.env.now + self.luck.random(count) * self.push_ps).astype(np.int64)
        self.joining = np.zeros(count, np.bool_)  # who tries to reach somebody that it holds for dead
        probes = self.probes
        self.agenda = Agenda(
            probes.next_probe, probes.asked, probes.relays_at, probes.answered_at, probes.connects_at, probes.decided_at,
            self.next_join, self.joining, self.next_push,
        )  # fmt: skip
        #: Connections that are tried again: when, who, whom, until when, after what wait, what for.
        self.dials: list[Dial] = []
        self.coming: list[
            tuple[int, Callable[[], None]]
        ] = []  # what takes longer than a tick: when it is there
        self.leaving: set[int] = set()  # they do not contradict that they are gone
        self.awake, self.rests = False, 0
        self.quiet_since = self.env.now

    def wake(self) -> None:
        """Something is wrong or spreads: ticks run until all is quiet."""
        if not self.awake:
            self.awake = True
            # Each probe of the quiet time was answered.
            self.score -= np.minimum(self.score, (self.env.now - self.quiet_since) // self.table.probe_ps)
            self.probes.wake()
            for due, every in ((self.next_join, self.table.reconnect_ps), (self.next_push, self.push_ps)):
                late = self.env.now - due
                due += np.where(late > 0, -(-late // every) * every, 0)
            self.env.process(self._run())

    @property
    def quiet(self) -> bool:
        """Whether nothing spreads, no link is in trouble, and all who run agree: those who run are alive, the others dead.
        Then no probe or try to rejoin changes anything until somebody starts."""
        live = self.underlay.live
        if not (self.underlay.clear and self.agree(live)):
            return False
        return not (
            not self.spread.idle(np.flatnonzero(live))
            or self.coming
            or any(self.underlay.both(i, j) for _, i, j, *_ in self.dials)
        )

    def _rest(self) -> None:
        """All is quiet: nothing is simulated until somebody starts, but for the exchanges that tell some whose networks are whose."""
        self.awake, self.quiet_since = False, self.env.now
        self.spread.drop(lambda _: False)
        self.dials.clear()
        self.joining[:] = False
        self.rests += 1
        if self.swarm.attachments.missing(self.underlay.live):
            self.env.process(self._exchanges(self.rests))

    def _exchanges(self, rest: int) -> Generator[simpy.Event, object, None]:
        rows = self.swarm.rows
        while self.swarm.attachments.missing(self.underlay.live):
            live = np.flatnonzero(self.underlay.live)
            due = int(min(self.next_push[live].min(), rows.next_sync[live].min()))
            yield self.env.timeout(max(1, due - self.env.now))
            if self.awake or self.rests != rest:
                return
            self._push_pull(live)
            rows.sync()
            if self.coming:
                self.wake()
                return

    def agree(self, present: Bools) -> bool:
        """Whether those present hold one another for alive and all others for dead."""
        return bool(agree(self.view, present))

    def restart(self, node: int) -> None:
        """The node's daemon starts anew: it knows itself, and asks a manager for the rest."""
        self.leaving.discard(node)
        self.view[node], self.cluster_size[node] = ALIVE, self.count
        self.dies[node] = FAR
        self.incarnation[node] += 1
        self.heard[node, node] = self.incarnation[node]
        self.score[node], self.probes.asked[node] = 0, -1
        self.next_join[node], self.joining[node] = self.env.now, False
        self.swarm.chance.uniform("memberlist", "restart")
        self.wake()

    def leave(self, node: int) -> int:
        """A daemon that ends in order says so, and all who hear it hold it for dead at once (ML memberlist.go Leave); how long it
        waits until that is out (ps)."""
        self.leaving.add(node)
        times = self._times(node)
        self.spread.put((DEAD, node, int(self.heard[node, node])), node, times)
        self.wake()
        return min(self.table.leave_timeout_ps, -(-times // self.table.gossip_nodes) * self.table.gossip_ps)

    def _run(self) -> Generator[simpy.Event, object, None]:
        while True:
            yield from self.ticks.wait()
            if self.ticks.first and self.quiet:
                self._rest()
                return
            live = self.underlay.live
            self._arrive()
            due = errands(self.agenda, self.spread.queues.waiting, live, self.ticks.own, self.env.now)
            # What a probe finds at its end misses the tick of that moment: both began together.
            if due & GOSSIP or self.spread.under_way:
                for turn in self.ticks.turns(live, self.spread.busy):
                    self._gossip(turn, live)
            # The next probe begins where one ends, and tells at once what that found.
            if due & ASK:
                self.probes.pursue(live)
            own = self.ticks.own[live[self.ticks.own]] if due else self.ticks.own
            if due & PROBE:
                self.probes.tick(own)
            self._bury(live)
            if due & JOIN:
                self._rejoin(own)
            if due & PUSH:
                self._push_pull(own)
            if self.ticks.first and not self.swarm.rows.awake:
                self.swarm.rows.sync()

    def after(self, takes_ps: int, act: Callable[[], None]) -> None:
        """Something arrives: within this step, or later."""
        if takes_ps <= self.ticks.step_ps:
            act()
        else:
            self.coming.append((self.env.now + takes_ps, act))

    def _arrive(self) -> None:
        if not (self.coming or self.dials):
            return
        now = self.env.now
        there = [act for due, act in self.coming if due <= now]
        self.coming = [one for one in self.coming if one[0] > now]
        for act in there:
            act()
        again = [one for one in self.dials if one[0] <= now]
        self.dials = [one for one in self.dials if one[0] > now]
        for _, i, j, until, waited, call in again:
            self._dial(i, j, until, call, waited)

    def _times(self, node: int) -> int:
        """How often a node sends a message."""
        return int(self.beliefs.transmissions[self.cluster_size[node]])

    def suspect(self, i: int, j: int, since: int | None = None) -> None:
        """A node suspects j by itself; ``since``: when, if not now."""
        number = int(self.heard[i, j])
        what = SUSPECT, j, number, i
        message = self.spread.number(what)
        accuse(self.beliefs, self.spread.queues, message, i, j, number, since or self.env.now)
        self.spread.unsaid(what)

    def _bury(self, live: Bools) -> None:
        """Suspicions that ran out: the node is dead for these observers, and its rows are gone there."""
        if self.beliefs.soonest[0] > self.env.now and live is self.lived:
            return
        self.lived = live
        suspects = np.flatnonzero(self.beliefs.suspected)
        due: dict[tuple[int, int], list[int]] = {}
        for i, k in np.argwhere((self.dies[:, suspects] <= self.env.now) & live[:, None]).tolist():
            j = int(suspects[k])
            due.setdefault((j, int(self.heard[i, j])), []).append(i)
        for (j, number), nodes in due.items():
            what = DEAD, j, number
            self._dead(self.spread.number(what), np.array(nodes), j, number)
            self.spread.unsaid(what)
        ends = self.dies[:, suspects]
        self.beliefs.suspected[suspects] = (ends < FAR).any(axis=0)
        self.beliefs.soonest[0] = ends[live].min(initial=FAR)

    def _dead(self, message: int, nodes: Ints, j: int, number: int) -> None:
        """Nodes hear that another is dead in its incarnation ``number``; those who had not heard of a later one drop its rows."""
        found = np.empty(len(nodes), np.int64)
        count = condemn(self.beliefs, self.spread.queues, message, nodes, j, number, self.env.now, found)
        if count:
            self.swarm.buried(found[:count], j)

    def refute(self, node: int, number: int) -> None:
        """It hears that it is suspected or dead, and says otherwise with a higher incarnation."""
        if number < self.incarnation[node] or node in self.leaving:
            return
        self.incarnation[node] = number + 1
        self.heard[node, node] = number + 1
        self.view[node, node] = ALIVE
        self.score[node] = min(self.table.awareness_most - 1, self.score[node] + 1)
        self.spread.put((ALIVE, node, number + 1), node, self._times(node))

    def _alive(self, i: int, j: int, number: int) -> None:
        if i == j or number <= self.heard[i, j]:
            return
        if j in self.leaving:
            return
        was = self.view[i, j]
        self.view[i, j], self.dies[i, j], self.heard[i, j] = ALIVE, FAR, number
        self.spread.put((ALIVE, j, number), i, self._times(i))
        if was == DEAD:
            self.cluster_size[i] += 1
            self.swarm.unburied(i, j)

    def _gossip(self, own: Ints, live: Bools) -> None:
        if self.spread.idle(own):
            return
        since = self.env.now - self.table.gossip_to_dead_ps
        message, node = self.spread.tick(
            self.compiled_luck,
            own,
            lambda a: some(self.compiled_luck, a, self.table.gossip_nodes, self.peers, since),
            lambda a, b: self.underlay.arrive(a, b, self.luck),
            live=live,
            each=True,
            sure=self.underlay.sure,
            delay=self.underlay.delays if self.underlay.slow else None,
            now=self.env.now,
            soon=self.ticks.step_ps,
        )
        self.swarm.traffic.packets(self.spread, self.table.member_message_bytes, self.table.datagram_bytes)
        self._heard(message, node)

    def carried(self, senders: Ints, to: Ints, there: Bools, late: Ints) -> None:
        """A ping or its answer takes along what its sender spreads (ML net.go sendMsg), and is there so much later (ps); none
        of ``senders`` twice."""
        if self.spread.idle(senders):
            return
        message, node = self.spread.ride(
            self.compiled_luck, senders, to, there, late=late, now=self.env.now, soon=self.ticks.step_ps
        )
        self.swarm.traffic.packets(self.spread, self.table.member_message_bytes)
        self._heard(message, node)

    def _heard(self, message: Ints, node: Ints) -> None:
        """Messages (rows) that are new to nodes: pairs, those of one message together."""
        k = 0
        while (k := suspicions_heard(self.beliefs, self.spread.queues, message, node, k, self.env.now)) < len(
            node
        ):
            kind, j, number, *_ = self.spread.what[message[k]]
            if kind == SUSPECT:
                self.refute(j, number)
                k += 1
                continue
            end = int(message.searchsorted(message[k], "right"))
            nodes = node[k:end]
            if kind == ALIVE:
                for i in nodes.tolist():
                    self._alive(i, j, number)
            else:
                if np.count_nonzero(nodes == j):
                    self.refute(j, number)
                self._dead(int(message[k]), nodes, j, number)
            k = end

    def _rejoin(self, own: Ints) -> None:
        """Once a second each node tries one that it holds for dead, unless it still waits for the last one that it tried (MB
        networkdb/cluster.go reconnectNode)."""
        now = self.env.now
        due = own[(self.next_join[own] <= now) & ~self.joining[own]]
        self.next_join[due] = now + self.table.reconnect_ps
        for i in due.tolist():
            gone = one_dead(self.compiled_luck, self.view, i)
            if gone != NOBODY:
                self.joining[i] = True
                self._dial(i, gone, now + self.table.unreachable_ps, self._join)

    def _dial(self, i: int, j: int, until: int, act: Callable[[int, int], None], waited: int = 0) -> None:
        """A connection is tried again, until it is there or given up: first by repeated SYNs, after twice as long each time, and when ARP has
        forgotten who is meant, as soon as that is found again, which is asked once a second."""
        if self.underlay.both(i, j):
            self._by_stream(i, j, act)
            return
        forgotten = self.env.now >= self.began[i, j] + self.table.neighbour_ps
        wait = self.table.redial_ps if forgotten or not waited else 2 * waited
        if self.underlay.lives(i) and self.env.now + wait <= until:
            self.dials.append((self.env.now + wait, i, j, until, wait, act))
        elif act == self._join:
            self.joining[i] = False

    def _join(self, i: int, j: int) -> None:
        """A node that was held for dead answers. Who joined it tells the others so, and then asks it for its rows."""
        self._exchange(i, j)
        ticks = self._times(i) / self.table.gossip_nodes + self.luck.random()
        self.coming.append((self.env.now + round(ticks * self.table.gossip_ps), lambda: self._joined(i, j)))

    def _joined(self, i: int, j: int) -> None:
        self.joining[i] = False
        if self.underlay.both(i, j):
            self.swarm.attachments.sync(i, j)

    def _by_stream(self, i: int, j: int, act: Callable[[int, int], None]) -> None:
        """Two round trips later, if both live then and TCP has not been given up."""
        takes = 2 * (self.underlay.delay(i, j) + self.underlay.delay(j, i))
        if takes <= self.ticks.step_ps:
            act(i, j)
        elif takes <= self.table.stream_timeout_ps:
            self.after(takes, lambda: act(i, j) if self.underlay.both(i, j) else None)

    def _push_pull(self, own: Ints) -> None:
        """Now and then each node exchanges all it knows with one that it holds for alive."""
        due = own[self.next_push[own] <= self.env.now]
        self.next_push[due] = self.env.now + self.push_ps
        for i in due.tolist():
            alive = np.flatnonzero(self.view[i] == ALIVE)
            alive = alive[alive != i]
            if len(alive):
                j = int(alive[one_of(self.compiled_luck, len(alive))])
                self._dial(i, j, self.env.now + self.table.stream_timeout_ps, self._exchange)

    def _exchange(self, i: int, j: int) -> None:
        """Push and pull: what the other knows to be alive, with a newer number; whom it suspects or holds for dead becomes
        a suspect here, too (memberlist state.go mergeState)."""
        for a, b in ((i, j), (j, i)):
            for k in np.flatnonzero((self.view[b] == ALIVE) & (self.view[a] != ALIVE)).tolist():
                if k != a:
                    self._alive(a, k, int(self.heard[b, k]))
            for k in np.flatnonzero((self.view[b] != ALIVE) & (self.view[a] == ALIVE)).tolist():
                if k == a:
                    self.refute(a, int(self.heard[b, k]))
                elif self.heard[b, k] >= self.heard[a, k]:
                    self.suspect(a, k)
        self.swarm.attachments.told(i, j)
