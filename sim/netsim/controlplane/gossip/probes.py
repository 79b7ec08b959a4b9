"""memberlist's probes: each node asks one other a second whether it lives, in all ways that it has before it suspects it."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

import numpy as np

from netsim.controlplane.gossip.queues import Bools, Ints
from netsim.controlplane.gossip.views import (
    ALIVE,
    DEAD,
    FAR,
    NOBODY,
    NOT_YET,
    SUSPECT,
    Rounds,
    next_members,
    probes_begin,
    probes_told,
    unanswered,
)

if TYPE_CHECKING:
    pass


class Probes:
    """Those of all nodes. ``asked``: of a probe whose ping was not answered, whom it asks (-1: there is none)."""

    def __init__(self, members: Memberlist) -> None:
        self.members = members
        self.env, self.table, self.underlay = members.env, members.table, members.underlay
        self.luck = members.luck
        self.count = count = members.count
        # Probes begin with one of their node's ticks.
        ticks = members.ticks
        begun = ticks.steps * self.luck.integers(0, self.table.probe_ps // self.table.gossip_ps, count)
        self.next_probe = (
            self.env.now - self.env.now % self.table.gossip_ps + (begun + ticks.step) * ticks.step_ps
        )
        self.rounds = Rounds(
            np.empty((count, count), np.int32), np.zeros(count, np.int64), np.zeros(count, np.int64)
        )
        # When its answer is there, when others are asked, when TCP tries next and how long after that again, whether it got
        # through, when all ends, and how many nacks are missing.
        self.asked = np.full(count, -1, np.int64)
        self.answered_at = np.full(count, FAR, np.int64)
        self.relays_at = np.full(count, FAR, np.int64)
        self.connects_at = np.full(count, FAR, np.int64)
        self.connects_in = np.zeros(count, np.int64)
        self.reached = np.zeros(count, np.bool_)
        self.decided_at = np.full(count, FAR, np.int64)
        self.missing = np.zeros(count, np.int64)

    def wake(self) -> None:
        """Nothing had to be simulated for a while: each probe stands anywhere in its interval."""
        self.asked[:] = -1
        late = self.env.now - self.next_probe
        self.next_probe += np.where(late > 0, -(-late // self.table.probe_ps) * self.table.probe_ps, 0)

    def _next(self, nodes: Ints) -> Ints:
        """The next member that each node probes, shuffled round robin over those not dead; `NOBODY` if there is none."""
        asked, view = np.full(len(nodes), NOT_YET), self.members.view
        while next_members(self.rounds, view, nodes, asked):
            for k in np.flatnonzero(asked == NOT_YET).tolist():
                node, order = nodes[k], self.luck.permutation(self.count)
                others = order[(order != node) & (view[node, order] != DEAD)]
                self.rounds.order[node, : len(others)] = others
                self.rounds.at[node], self.rounds.size[node] = 0, len(others)
                if not len(others):
                    asked[k] = NOBODY
        return asked

    def pursue(self, live: Bools) -> None:
        """Probes whose pings were not answered go on."""
        found = np.empty(self.count, np.int64)
        for i in found[: unanswered(self.members.agenda, live, self.env.now, found)].tolist():
            self._pursue(i)

    def tick(self, own: Ints) -> None:
        """Each node pings one member per interval; who does not answer is asked in other ways for the rest of the time, which
        is longer the worse the asker's own health seems (memberlist state.go probeNode)."""
        due, sent = np.empty((2, len(own)), np.int64)
        agenda, table = self.members.agenda, self.table
        count = probes_begin(agenda, own, self.env.now, self.members.ticks.step_ps, table.probe_ps, due, sent)
        if not count:
            return
        asked = self._next(due[:count])
        found = np.flatnonzero(asked != NOBODY)
        if not len(found):
            return
        due, sent, asked = due[found], sent[found], asked[found]
        suspects = self.members.view[due, asked] == SUSPECT
        if np.count_nonzero(suspects):
            self._accuse(due[suspects], asked[suspects])
        took = self.underlay.round_trips(due, asked)
        comes = self._ping(due, asked, took, ~suspects)
        probes_told(
            agenda, self.members.score, due, asked, sent, took, comes, table.probe_timeout_ps, table.probe_ps
        )

    def _pursue(self, i: int) -> None:
        """A probe whose ping was not answered: through others, by TCP as long as there is time, and then its end."""
        now, j = self.env.now, int(self.asked[i])
        if self.relays_at[i] <= now:
            self.relays_at[i] = FAR
            self.connects_at[i], self.connects_in[i], self.reached[i] = now, self.table.redial_ps, False
            self._ask_others(i, j)
        if self.answered_at[i] <= min(now, int(self.decided_at[i])):
            self.asked[i] = -1
            self._well(np.array([i]))
            return
        if self.connects_at[i] <= now < self.decided_at[i]:
            self.reached[i] |= self._by_tcp(i, j)
            self.connects_at[i] = FAR if self.reached[i] else now + self.connects_in[i]
            self.connects_in[i] *= 2
        if self.decided_at[i] > now:
            return
        self.asked[i] = -1
        if self.reached[i]:
            self._well(np.array([i]))
        else:
            self.members.score[i] = min(
                self.table.awareness_most - 1, self.members.score[i] + self.missing[i]
            )
            self.members.suspect(i, j, int(self.decided_at[i]))

    def _well(self, nodes: Ints) -> None:
        """An answer by whatever way says that who asked is well."""
        self.members.score[nodes] = np.maximum(0, self.members.score[nodes] - 1)

    def _accuse(self, askers: Ints, asked: Ints) -> None:
        """A ping to a suspect says that it is one, so that it can refute (memberlist state.go probeNode)."""
        there = self.underlay.arrive(askers, asked, self.luck)
        for i, j in zip(askers[there].tolist(), asked[there].tolist(), strict=True):
            number = int(self.members.heard[i, j])
            self.members.after(self.underlay.delay(i, j), partial(self.members.refute, j, number))

    def _ping(self, due: Ints, asked: Ints, took: Ints, plain: Bools) -> Bools:
        """Whether each one's ping is answered. Both carry what their senders spread; of a suspect (not ``plain``), only the answer."""
        there = self.underlay.arrive(due, asked, self.luck)
        comes = there & self.underlay.arrive(asked, due, self.luck)
        if not self.members.spread.busy:
            return comes
        self.members.carried(due[plain], asked[plain], there[plain], took[plain] // 2)
        order = np.argsort(asked, kind="stable")
        while len(order):  # the answers of one node are datagrams of their own
            first = np.ones(len(order), np.bool_)
            first[1:] = asked[order[1:]] != asked[order[:-1]]
            now, order = order[first], order[~first]
            self.members.carried(asked[now], due[now], comes[now], took[now])
        return comes

    def _ways_to(self, a: Ints, b: Ints) -> Bools:
        return self.underlay.arrive(a, b, self.luck) & self.underlay.arrive(b, a, self.luck)

    def _ask_others(self, node: int, target: int) -> None:
        """Three others are asked to ping: an answer may come by them, and if none does, how ill the asker must be is how
        many of their nacks are missing in the end, or one if nobody could be asked."""
        others = np.flatnonzero(self.members.view[node] == ALIVE)
        others = others[(others != node) & (others != target)]
        self.missing[node] = 1
        if not len(others):
            return
        if len(others) > self.table.indirect_checks:
            others = self.luck.choice(others, self.table.indirect_checks, replace=False)
        asked = np.array([node, *others])
        self.members.swarm.traffic.datagrams(asked, np.full(len(asked), self.table.ping_bytes))
        me = np.full(len(others), node)
        there, way = self._ways_to(me, others), self.env.now + self.underlay.round_trips(me, others)
        self.missing[node] = int((~there | (way + self.table.probe_timeout_ps > self.decided_at[node])).sum())
        via = others[there]
        if len(via):
            targets = np.full(len(via), target)
            back = way[there] + self.underlay.round_trips(via, targets)
            reached = self._ways_to(via, targets)
            self.answered_at[node] = min(int(self.answered_at[node]), int(np.where(reached, back, FAR).min()))

    def _by_tcp(self, node: int, target: int) -> bool:
        """A SYN, its answer, the ping and its answer get through."""
        there_and_back = self.underlay.delay(node, target) + self.underlay.delay(target, node)
        if not self.underlay.both(node, target) or self.env.now + 2 * there_and_back > self.decided_at[node]:
            return False
        kept = (1 - self.underlay.lost(node, target)) * (1 - self.underlay.lost(target, node))
        return bool(self.luck.random() < kept**2)
