"""memberlist on all nodes: one event for each step of a gossip tick, and none while nothing spreads and nobody is in trouble, since probes between healthy members
change nothing."""

# mypy: disable-error-code="no-untyped-def,no-untyped-call"
from __future__ import annotations

from collections.abc import Generator
from functools import cache
from typing import TYPE_CHECKING, Any

import numpy as np
import simpy

from netsim.core.arrays import Ints
from netsim.core.jit.compiled import entry_point
from netsim.network.model.gossip_load import push_pull_interval_ps
from netsim.network.model.swarm_constants import SwarmTable
from netsim.simulation.controlplane.gossip import probes, push_pull, suspicion, views
from netsim.simulation.controlplane.gossip.broadcasts import (
    broadcasts,
    enqueue,
    forget_arrived,
    has_room,
    longer,
    retransmits,
    with_room,
)
from netsim.simulation.controlplane.gossip.draws import arrives
from netsim.simulation.controlplane.gossip.views import (
    ALIVE,
    BURIED,
    DEAD,
    FAR,
    NOBODY,
    REMEMBERED,
    UNBURIED,
)
from netsim.simulation.controlplane.reachability import Bools, delay

if TYPE_CHECKING:
    from netsim.simulation.controlplane.swarm import Swarm

#: What a step says: that it needs more room and has done nothing; that beliefs have news; that somebody has `Member.synced`.
NO_ROOM, NEWS, SYNCED = 1, 2, 4
#: Packets that a node causes in its tick besides its gossip: a ping and the answer.
PROBE_PACKETS = 2


def unanswered(gossip):
    """How many probes wait for an answer: so many members may be in the news after the next step."""
    count = 0
    for node in range(len(gossip.members)):
        count += int(gossip.members[node].probe.asked != NOBODY)
    return count


@entry_point
def slots_needed(gossip):
    """For the next step, or for one member more."""
    return gossip.queues.counts.messages + unanswered(gossip) + 1


def gossip_to_others(gossip, node, now):
    """A packet to each of some random members; each is a transmission of its own (ML state.go gossip)."""
    rules, draws = gossip.rules, gossip.queues.draws
    for place in range(views.choose(gossip, draws, node, REMEMBERED, rules.gossip_nodes, now)):
        other = gossip.chosen[place]
        takes_ps = (
            delay(gossip.links, node, other) if arrives(gossip.links, draws, node, other) else FAR
        )
        suspicion.send(gossip, node, other, rules.datagram_bytes, takes_ps, now)


def deliver_delayed(gossip, now):
    """Messages that have been under way get to who lives."""
    for k in range(gossip.queues.counts.delayed):
        one = gossip.queues.delayed[k]
        if one.due_ps <= now and gossip.links.live[one.node]:
            suspicion.hear(gossip, one.node, one.message, one.state, one.version, one.accuser, now)
    forget_arrived(gossip.queues, now)


@entry_point
def step(gossip, own, now):
    """What is due on all nodes; ``own``: those whose tick it is, in their order."""
    queues, members, live = gossip.queues, gossip.members, gossip.links.live
    if not has_room(
        queues, slots_needed(gossip), len(own) * (gossip.rules.gossip_nodes + PROBE_PACKETS)
    ):
        return NO_ROOM
    deliver_delayed(gossip, now)
    for k in range(len(own)):
        if live[own[k]] and queues.waiting[own[k]] > 0:
            gossip_to_others(gossip, own[k], now)
    # What a probe finds at its end misses the tick of that moment, since both began together; the next probe tells it at once.
    for node in range(len(members)):
        if live[node] and members[node].probe.asked != NOBODY:
            probes.pursue(gossip, node, now)
    for k in range(len(own)):
        if live[own[k]]:
            probe = members[own[k]].probe
            if probe.next_ps <= now and probe.asked == NOBODY:
                probes.begin(gossip, own[k], now)
            push_pull.begin(gossip, own[k], now)
    return timers(gossip, now)


def timers(gossip, now):
    """Suspicions end and connections go on whenever they are due: what `step` says."""
    said = 0
    for node in range(len(gossip.members)):
        own = gossip.members[node]
        if own.buries_ps <= now and gossip.links.live[node]:
            suspicion.end_suspicions(gossip, node, now)
        if own.join.due_ps <= now:
            push_pull.go_on(gossip, node, own.join, True, now)
            said |= SYNCED if own.synced != NOBODY else 0
        if own.push.due_ps <= now:
            push_pull.go_on(gossip, node, own.push, False, now)
    for slot in range(gossip.queues.counts.messages):
        said |= NEWS if gossip.changed[slot] else 0
    return said


@entry_point
def quiet(gossip):
    """Whether nothing spreads or is under way, and all who run agree: those who run are alive, the others dead."""
    for node in range(len(gossip.members)):
        own = gossip.members[node]
        if gossip.links.live[node] and gossip.queues.waiting[node] > 0:
            return False
        if push_pull.under_way(gossip, node, own.join) or push_pull.under_way(
            gossip, node, own.push
        ):
            return False
    return gossip.queues.counts.delayed == 0 and views.agree(gossip, gossip.links.live)


@cache
def _rules(table: SwarmTable, count: int) -> tuple[views.Rules, Ints, Ints, Ints]:
    """Of a swarm of so many: what `views.Gossip` begins and ends with."""
    named = {name: getattr(table, name) for name in views.Rules.FIELDS if hasattr(table, name)}
    rules = views.Rules.one(
        **named,
        push_ps=push_pull_interval_ps(table.push_pull_ps, count),
        round_length=probes.round_length(count),
    )
    transmissions = np.array(
        [retransmits(table.retransmit_multiplier, size) for size in range(count + 1)]
    )
    multipliers = table.suspicion_multiplier, table.suspicion_most_multiplier
    return rules, transmissions, *suspicion.suspicions(*multipliers, count, table.probe_ps)


class Memberlist:
    """Lets the steps run while anything happens, and tells the swarm what comes of them. ``gossip``: what they work on, which is another whenever it has grown."""

    def __init__(self, swarm: Swarm) -> None:
        self.swarm = swarm
        self.env, self.table, self.underlay, self.ticks = (
            swarm.env,
            swarm.table,
            swarm.underlay,
            swarm.ticks,
        )
        table, count = swarm.table, len(self.underlay.names)
        rules, transmissions, wanted, lasts_ps = _rules(table, count)
        queues = broadcasts(
            swarm.chance.key("memberlist", "packets"),
            swarm.traffic.sent_bits,
            int(transmissions[-1]),
            table.member_packet_bytes,
            table.member_message_bytes,
        )
        queues.counts.messages = 1  # see `views`
        self.nodes = self._nodes(count, rules.push_ps)
        self.gossip = views.Gossip(
            rules,
            self.underlay.links,
            queues,
            self.nodes,
            np.zeros(count, np.int64),
            np.zeros(count + 1, np.int64),
            views.Belief.array(1, count),
            np.zeros(count + 1, np.bool_),
            np.zeros(max(table.gossip_nodes, table.indirect_checks), np.int64),
            transmissions,
            wanted,
            lasts_ps,
        )
        self.awake, self.rests = False, 0
        self.quiet_since = self.env.now

    def _nodes(self, count: int, push_ps: int) -> Any:
        """Rows of `views.Member`, each anywhere in its intervals; probes begin with one of their node's ticks."""
        table, now, nodes = self.table, self.env.now, views.Member.array(count)
        shares = self.swarm.chance.arrays("memberlist").random((3, count))
        ticks = (shares[0] * (table.probe_ps // table.gossip_ps)).astype(np.int64)
        nodes["probe"]["next_ps"] = (
            now
            - now % table.gossip_ps
            + ticks * table.gossip_ps
            + self.ticks.step * self.ticks.step_ps
        )
        nodes["join"]["next_ps"] = now + shares[1] * table.reconnect_ps
        nodes["push"]["next_ps"] = now + shares[2] * push_ps
        nodes["cluster_size"], nodes["buries_ps"], nodes["synced"] = count, FAR, NOBODY
        nodes["join"]["due_ps"] = nodes["push"]["due_ps"] = FAR
        nodes["probe"]["asked"] = NOBODY
        return nodes

    def beliefs(self, members: int | Ints) -> Any:
        """Of a member, or of each of some, what each node believes: rows of `views.Belief`."""
        return self.gossip.beliefs[self.gossip.slot[members]]

    def dead(self, members: Ints) -> Bools:
        """Which nodes hold all of these for dead."""
        dead: Bools = (self.gossip.beliefs["state"][self.gossip.slot[members]] == DEAD).all(axis=0)
        return dead

    def agree(self, present: Bools) -> bool:
        """Whether those present hold one another for alive and all others for dead."""
        return bool(views.agree(self.gossip, present))

    def wake(self) -> None:
        """Something is wrong or spreads: ticks run until all is quiet."""
        if self.awake:
            return
        self.awake, nodes, rules = True, self.nodes, self.gossip.rules
        # Each probe of the quiet time was answered, and all stand anywhere in their intervals.
        nodes["score"] -= np.minimum(
            nodes["score"], (self.env.now - self.quiet_since) // rules.probe_ps
        )
        nodes["probe"]["asked"] = NOBODY
        for what, every_ps in (
            ("probe", rules.probe_ps),
            ("join", rules.reconnect_ps),
            ("push", rules.push_ps),
        ):
            due = nodes[what]["next_ps"]
            due -= np.minimum(0, (due - self.env.now) // every_ps) * every_ps
        self.env.process(self._run())

    def restart(self, node: int) -> None:
        """The node's daemon starts anew: it is in a new incarnation, and holds all for alive until its probes or others say otherwise."""
        slot, own, gossip = self.enrol(node), self.nodes[node], self.gossip
        gossip.beliefs["state"][:, node] = ALIVE
        gossip.beliefs["incarnation"][slot, node] += 1
        self._empty_queues(node)
        own.cluster_size, own.score, own.leaving, own.probe.asked = len(self.nodes), 0, 0, NOBODY
        own.join.next_ps, own.join.due_ps = self.env.now, FAR
        self.wake()

    def leave(self, node: int) -> int:
        """A daemon that ends in order says so, and all who hear it hold it for dead at once (ML memberlist.go Leave); how long it
        waits until that is out (ps)."""
        slot, own, gossip = self.enrol(node), self.nodes[node], self.gossip
        own.leaving, gossip.beliefs["state"][slot, node] = 1, DEAD
        times = int(gossip.transmissions[own.cluster_size])
        enqueue(gossip.queues, node, slot, times)
        self.wake()
        return min(
            self.table.leave_timeout_ps, -(-times // self.table.gossip_nodes) * self.table.gossip_ps
        )

    def enrol(self, node: int) -> int:
        """A member is in the news: its slot."""
        self.make_room(0)
        return int(views.enrol(self.gossip, node))

    def make_room(self, nodes: int) -> None:
        """For a step that is the tick of so many."""
        queues = with_room(
            self.gossip.queues,
            slots_needed(self.gossip),
            nodes * (self.table.gossip_nodes + PROBE_PACKETS),
        )
        room = queues.left.shape[1]
        self.gossip = self.gossip._replace(queues=queues, beliefs=longer(self.gossip.beliefs, room))

    def _empty_queues(self, nodes: int | slice) -> None:
        queues = self.gossip.queues
        queues.left[nodes] = queues.alike[nodes] = queues.waiting[nodes] = 0

    def _run(self) -> Generator[simpy.Event, object, None]:
        ticks = self.ticks
        while True:
            yield ticks.next_step()
            own, first = ticks.now()
            if first and self.underlay.clear and quiet(self.gossip):
                break
            self._step(own)
            if first and not self.swarm.rows.awake:
                self.swarm.rows.sync()
        # No probe or try to join changes anything until somebody starts.
        self.awake, self.quiet_since = False, self.env.now
        self.rests += 1
        self._empty_queues(slice(None))
        self.nodes["join"]["due_ps"] = self.nodes["push"]["due_ps"] = FAR
        yield from self._exchanges(self.rests)

    def _exchanges(self, rest: int) -> Generator[simpy.Event, object, None]:
        """While all is quiet only the exchanges are simulated, and only as long as they tell somebody whose networks are whose."""
        rows, live, next_ps = self.swarm.rows, self.underlay.live, self.nodes["push"]["next_ps"]
        while self.swarm.attachments.missing(live):
            due_ps = int(min(next_ps[live].min(), rows.next_sync[live].min()))
            yield self.env.timeout(max(1, due_ps - self.env.now))
            if self.awake or self.rests != rest:
                return
            self._step(np.flatnonzero(live & (next_ps <= self.env.now)))
            rows.sync()
            if not quiet(self.gossip):
                self.wake()
                return

    def _step(self, own: Ints) -> None:
        while (said := step(self.gossip, own, self.env.now)) == NO_ROOM:
            self.make_room(len(own))
        self.swarm.traffic.sent()
        if said & NEWS:
            self._tell_news()
        if said & SYNCED:
            synced = self.nodes["synced"]
            for node in np.flatnonzero(synced != NOBODY).tolist():
                self.swarm.attachments.sync(node, int(synced[node]))
            synced[:] = NOBODY

    def _tell_news(self) -> None:
        """Who holds whom for dead since this step, and for alive again."""
        gossip = self.gossip
        for slot in gossip.changed.nonzero()[0].tolist():
            member, news = int(gossip.subject[slot]), gossip.beliefs["news"][slot]
            buried, unburied = (news & BURIED).nonzero()[0], (news & UNBURIED).nonzero()[0]
            news[:] = gossip.changed[slot] = 0
            if len(buried):
                self.swarm.buried(buried, member)
            for node in unburied.tolist():
                self.swarm.unburied(node, member)
