"""What memberlist and NetworkDB have in common: queues of messages that spread by random fan-out with a limit of
retransmissions, over all nodes at once."""

from __future__ import annotations

import math
from collections.abc import Callable
from functools import cache

import numpy as np

from netsim.controlplane.gossip.draws import Luck
from netsim.controlplane.gossip.queues import (
    ACTIVE,
    FOUND,
    Bools,
    Ints,
    begin,
    post,
    put,
    queues,
    renew,
    take,
)
from netsim.controlplane.gossip.views import FAR, Peers, draw

NONE: Ints = np.zeros(0, np.int64)


@cache
def retransmits(multiplier: int, members: int) -> int:
    """How often a node sends a message: multiplier x ceil(log10(n + 1))."""
    return multiplier * math.ceil(math.log10(members + 1))


def some(luck: Luck, of: Ints, most: int, peers: Peers, since: int = FAR) -> Ints:
    """For each node in ``of`` so many random others to which it sends (`netsim.controlplane.gossip.views.fits`), none twice: a row each; -1 where there
    are no more (ML util.go kRandomNodes, MB networkdb/cluster.go mRandomNodes)."""
    to = np.empty((len(of), most), np.int64)
    draw(luck, peers, since, of, to, np.empty(to.shape))
    return to


class Broadcasts:
    """Messages at nodes: who knows what, and how often each will still send it (``queues``). ``what``: the messages, by their number."""

    def __init__(self, nodes: int, per_packet: int) -> None:
        self.nodes = nodes
        self.per_packet = per_packet
        self.queues = queues(nodes, 16, per_packet)
        self.what: list[tuple[int, ...]] = []
        self.under_way: list[
            tuple[int, tuple[int, ...], int]
        ] = []  # those that arrive later: when, what, where
        self.at: dict[tuple[int, ...], int] = {}

    @property
    def busy(self) -> bool:
        """Whether anybody has something to send."""
        return bool(np.count_nonzero(self.queues.waiting))

    def idle(self, nodes: Ints) -> bool:
        """Whether none of these has anything to send, and nothing is under way."""
        return not self.under_way and not np.count_nonzero(self.queues.waiting[nodes])

    def put(self, what: tuple[int, ...], nodes: int | Ints, times: int | Ints) -> None:
        """Nodes begin to spread a message, each so many times; not those that know it already."""
        message = self.number(what)  # which may make new queues
        put(self.queues, message, np.atleast_1d(nodes), np.atleast_1d(times))

    def number(self, what: tuple[int, ...]) -> int:
        """That of a message, which may be new."""
        if what not in self.at:
            self.at[what] = len(self.what)
            self.what.append(what)
            if len(self.what) > self.queues.left.shape[1]:
                self._keep(np.arange(len(self.what) - 1), 2 * len(self.what))
            self.queues.what[len(self.what) - 1, : len(what)] = what
        return self.at[what]

    def unsaid(self, what: tuple[int, ...]) -> None:
        """The latest message is not sent by anybody, if nobody knows it."""
        if self.at[what] == len(self.what) - 1 and not self.queues.known[:, self.at[what]].any():
            del self.at[self.what.pop()]

    def renew(self, message: Ints, node: Ints, times: int) -> None:
        """Nodes know messages, and send them so many times from now on."""
        renew(self.queues, message, node, times)

    def drop(self, keep: Callable[[tuple[int, ...]], bool]) -> None:
        """Forget messages that are no longer of use."""
        rows = [k for k, what in enumerate(self.what) if keep(what)]
        if len(rows) < len(self.what):
            self._keep(np.array(rows, np.int64), self.queues.left.shape[1])
            self.what = [self.what[k] for k in rows]
            self.at = {what: k for k, what in enumerate(self.what)}

    def _keep(self, messages: Ints, room: int) -> None:
        """These alone, with room for so many."""
        old, self.queues = self.queues, queues(self.nodes, room, self.per_packet)
        self.queues.left[:, : len(messages)] = old.left[:, messages]
        self.queues.known[:, : len(messages)] = old.known[:, messages]
        self.queues.what[: len(messages)] = old.what[messages]
        self.queues.waiting[:] = np.count_nonzero(self.queues.left, axis=1)

    def tick(
        self,
        luck: Luck,
        senders: Ints,
        targets: Callable[[Ints], Ints],
        arrive: Callable[[Ints, Ints], Bools],
        *,
        live: Bools,
        each: bool = False,
        sure: bool = False,
        delay: Callable[[Ints, Ints], Ints] | None = None,
        now: int = 0,
        soon: int = 0,
    ) -> tuple[Ints, Ints]:
        """Each of ``senders`` (ascending) sends one packet to all its ``targets`` (a row for each sender, -1: nobody); (message, node)
        pairs that arrived and were new. ``each``: every member's packet is a transmission of its own, as memberlist counts, and
        not all of a tick together, as NetworkDB does. ``sure``: what arrives is no matter of chance. What takes longer than ``soon`` arrives at its own time, if the node
        is ``live`` then."""
        active = self._active(begin(self.queues, luck, senders, len(self.what)))
        if len(active):
            to = np.ascontiguousarray(targets(active).T)
            there, keys, number = np.zeros(to.shape, np.bool_), self._room(to), 0
            at_once = not each or sure and delay is None
            if at_once:
                a, b = np.concatenate([active] * len(to)), to.ravel()
                there.ravel()[:] = self._there(b, arrive(a, b), delay and delay(a, b), now, soon)
            while number < len(to) and len(active):
                last = len(to) if at_once else number + 1
                if not at_once:
                    place = self.queues.place[active]
                    b = to[number, place]
                    there[number, place] = self._there(
                        b, arrive(active, b), delay and delay(active, b), now, soon
                    )
                sending = post(
                    self.queues, luck, senders, len(self.what), each, number, last, to, there, keys
                )
                active, number = self._active(sending), last
        else:
            keys = NONE
        return self._new(keys, self._arrived(now, live) if self.under_way else NONE)

    def ride(
        self,
        luck: Luck,
        senders: Ints,
        to: Ints,
        there: Bools,
        *,
        late: Ints | None = None,
        now: int = 0,
        soon: int = 0,
    ) -> tuple[Ints, Ints]:
        """Something is sent from each of ``senders`` (ascending, none twice) to one member, and has room for messages; (message, node)
        pairs that arrived (``there``) and were new. What is ``late`` by more than ``soon`` arrives at its own time."""
        active = self._active(begin(self.queues, luck, senders, len(self.what)))
        if not len(active):
            return NONE, NONE
        at = senders.searchsorted(active)
        to = to[at]
        there = self._there(to, there[at], None if late is None else late[at], now, soon)
        keys = self._room(to)
        post(self.queues, luck, senders, len(self.what), False, 0, 1, to[None], there[None], keys)
        return self._new(keys, NONE)

    def _active(self, count: int) -> Ints:
        """Who sends now."""
        return self.queues.active[:count].copy()

    def _room(self, to: Ints) -> Ints:
        """For the numbers of all pairs that may be new."""
        return np.empty(to.size * self.per_packet, np.int64)

    def _there(self, to: Ints, there: Bools, late: Ints | None, now: int, soon: int) -> Bools:
        """Which packets of those who send are there at once; the others are under way."""
        if late is None or not np.count_nonzero(late > soon):
            return there
        q = self.queues
        for k in np.flatnonzero(there & (late > soon)).tolist():
            packet = k % int(q.now[ACTIVE])
            for message in q.contents[packet, : q.sizes[packet]].tolist():
                self.under_way.append((now + int(late[k]), self.what[message], int(to[k])))
        at_once: Bools = there & (late <= soon)
        return at_once

    def _new(self, keys: Ints, others: Ints) -> tuple[Ints, Ints]:
        """Pairs of messages and nodes by their numbers, in order: those that `post` has found, and others."""
        keys = keys[: self.queues.now[FOUND]]
        if len(others):
            keys = np.concatenate([keys, others])
        if not len(keys):
            return NONE, NONE
        keys.sort()
        message, node = np.empty((2, len(keys)), np.int64)
        take(self.queues, keys, message, node)
        return message, node

    def _arrived(self, now: int, live: Bools) -> Ints:
        """What was under way and is there now, of messages that are still of use and new there: numbers of pairs."""
        q = self.queues
        there = {
            (self.at[what], node)
            for due, what, node in self.under_way
            if due <= now and what in self.at and live[node]
        }
        self.under_way = [one for one in self.under_way if one[0] > now]
        new = [k * self.nodes + node for k, node in there if not (q.known[node, k] or q.left[node, k])]
        return np.array(new, np.int64)
